# Like alerts_test.yaml, for what takes days. The rules are evaluated once an hour.
rule_files: [ ../../examples/alerts.yaml ]
evaluation_interval: 1h
tests:
  - name: a certificate that has ended still pages on the next day, unless its node is no target any more
    interval: 1h
    input_series:
      - { series: 'coord_certificate_expiry_seconds{of="certificate",instance="a"}', values: '600 stale' }
      - { series: 'coord_certificate_expiry_seconds{of="certificate",instance="removed"}', values: '600 stale' }
      - { series: 'up{job="coord",instance="a"}', values: '1 0x50' }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing",alertname="CoordCertificateEnded"})
        eval_time: 48h
        exp_samples: [ { labels: '{instance="a"}', value: 1 } ]
