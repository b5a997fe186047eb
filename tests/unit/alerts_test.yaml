# `promtool test rules`: what wakes somebody, and what must not. Three nodes are scraped.
rule_files: [ ../../examples/alerts.yaml ]
evaluation_interval: 1m
tests:
  - name: a healthy cluster and a service in shadow wake nobody
    interval: 1m
    input_series:
      - { series: 'coord_service_health{service="app",instance="a"}', values: '0x30' }
      - { series: 'coord_leader_known{instance="a"}', values: '1x30' }
      - { series: 'coord_failover_possible{service="app",instance="a"}', values: '1x30' }
      - { series: 'coord_service_health{service="new",instance="a"}', values: '1x30' }
      - { series: 'coord_failover_possible{service="new",instance="a"}', values: '0x30' }
      - { series: 'coord_service_mode{service="new",mode="shadow",instance="a"}', values: '1x30' }
      - { series: 'coord_standby_ready{service="app",site="site-b",instance="a"}', values: '1x30' }
      - { series: 'coord_standby_lag_seconds{service="app",site="site-b",instance="a"}', values: '0.2x30' }
      - { series: 'coord_operations_ended_total{instance="a"}', values: '3x30' }
      - { series: 'coord_node_heard{node="b1",instance="a"}', values: '1x30' }
      - { series: 'coord_leads{instance="a"}', values: '1x30' }
    alert_rule_test: &nobody
      - { eval_time: 25m, alertname: CoordServiceCritical }
      - { eval_time: 25m, alertname: CoordServiceWarning }
      - { eval_time: 25m, alertname: CoordNoLeader }
      - { eval_time: 25m, alertname: CoordFailoverImpossible }
      - { eval_time: 25m, alertname: CoordStandbyNotReady }
      - { eval_time: 25m, alertname: CoordStandbyLags }
      - { eval_time: 25m, alertname: CoordNodeSilent }
      - { eval_time: 25m, alertname: CoordMoved }
      - { eval_time: 25m, alertname: CoordOperationWaits }

  - name: a node that was cut off while the service was in shadow hides no page
    interval: 1m
    input_series:
      - { series: 'coord_leader_known{instance="a"}', values: '1x30' }
      - { series: 'coord_leader_known{instance="cut-off"}', values: '0x30' }
      - { series: 'coord_failover_possible{service="app",instance="a"}', values: '0x30' }
      - { series: 'coord_service_mode{service="app",mode="shadow",instance="cut-off"}', values: '1x30' }
    alert_rule_test:
      - eval_time: 25m
        alertname: CoordFailoverImpossible
        exp_alerts:
          - exp_labels: { severity: page, service: app }
            exp_annotations: { summary: "app: if its primary is lost now, nothing moves by itself", action: "coordctl why app" }

  - name: a node that is cut off says nothing about the service
    interval: 1m
    input_series:
      - { series: 'coord_service_health{service="app",instance="a"}', values: '0x30' }
      - { series: 'coord_service_health{service="app",instance="cut-off"}', values: '1x30' }
      - { series: 'coord_leader_known{instance="a"}', values: '1x30' }
      - { series: 'coord_leader_known{instance="cut-off"}', values: '0x30' }
      - { series: 'coord_failover_possible{service="app",instance="a"}', values: '1x30' }
      - { series: 'coord_failover_possible{service="app",instance="cut-off"}', values: '0x30' }
      - { series: 'coord_standby_ready{service="app",site="site-b",instance="a"}', values: '1x30' }
      - { series: 'coord_node_heard{node="a1",instance="cut-off"}', values: '0x30' }
      - { series: 'coord_leads{instance="cut-off"}', values: '0x30' }
      - { series: 'coord_operation_active{service="app",instance="a"}', values: '1 0x30' }
      - { series: 'coord_operation_active{service="app",instance="cut-off"}', values: '1x30' }
    alert_rule_test: *nobody

  - name: a node that restarts and catches up has moved nothing
    interval: 1m
    input_series:
      - { series: 'coord_leader_known{instance="a"}', values: '1x30' }
      - { series: 'coord_operations_ended_total{instance="a"}', values: '3x30' }
      - { series: 'coord_operations_ended_total{instance="b"}', values: '3x19 2 3x10' }
    alert_rule_test: *nobody

  - name: a standby that is ready only now and then is a ticket
    interval: 1m
    input_series:
      - { series: 'coord_failover_possible{service="app",instance="a"}', values: '0x8 1 0x8 1 0x8 1 0x8 1 0x8' }
      - { series: 'coord_failover_possible{service="app",instance="cut-off"}', values: '0x50' }
    alert_rule_test:
      - { eval_time: 25m, alertname: CoordFailoverOftenImpossible }
      - { eval_time: 45m, alertname: CoordFailoverImpossible }
      - eval_time: 45m
        alertname: CoordFailoverOftenImpossible
        exp_alerts:
          - exp_labels: { severity: ticket, service: app }
            exp_annotations: { summary: "app: a failover has been impossible several times within an hour", action: "coordctl events app" }

  - name: a lockout or a forgotten pause is told before the next failure, not by it
    interval: 1m
    input_series:
      - { series: 'coord_leader_known{instance="a"}', values: '1x30' }
      - { series: 'coord_failover_possible{service="app",instance="a"}', values: '1x5 0x30' }
    alert_rule_test:
      - { eval_time: 10m, alertname: CoordFailoverImpossible }
      - eval_time: 20m
        alertname: CoordFailoverImpossible
        exp_alerts:
          - exp_labels: { severity: page, service: app }
            exp_annotations:
              summary: "app: if its primary is lost now, nothing moves by itself"
              action: coordctl why app

  - name: a warning that no gate knows of, such as a broken postgresql.conf at the standby, is a ticket, also if only one node sees it
    interval: 1m
    input_series:
      - { series: 'coord_service_health{service="app",instance="c"}', values: '0x30' }
      - { series: 'coord_service_health{service="app",instance="a"}', values: '1x30' }
      - { series: 'coord_failover_possible{service="app",instance="a"}', values: '1x30' }
    alert_rule_test:
      - eval_time: 20m
        alertname: CoordServiceWarning
        exp_alerts:
          - exp_labels: { severity: ticket, service: app }
            exp_annotations:
              summary: "app: a failover would start, but status has a warning, and it may not work"
              action: coordctl status app

  - name: a failover of seconds pages nobody and leaves a ticket; one that waits does page
    interval: 1m
    input_series:
      - { series: 'coord_leader_known{instance="a"}', values: '1x30' }
      - { series: 'coord_service_health{service="app",instance="a"}', values: '0 2 0x30' }
      - { series: 'coord_operation_active{service="app",instance="a"}', values: '0 1 0x30' }
      - { series: 'coord_service_health{service="web",instance="a"}', values: '0 2x30' }
      - { series: 'coord_operation_active{service="web",instance="a"}', values: '0 1x30' }
      - { series: 'coord_operations_ended_total{instance="a"}', values: '0 0 1x30' }
      - { series: 'coord_operations_ended_total{instance="left-out-by-a-recovery"}', values: '9x30' }
      - { series: 'coord_leader_known{instance="left-out-by-a-recovery"}', values: '0x30' }
    alert_rule_test:
      - eval_time: 8m
        alertname: CoordServiceCritical
        exp_alerts:
          - exp_labels: { severity: page, service: web }
            exp_annotations: { summary: "web: clients may be unable to write", action: "coordctl status web; docs/runbook.md" }
      - eval_time: 8m
        alertname: CoordOperationWaits
        exp_alerts:
          - exp_labels: { severity: page, service: web }
            exp_annotations:
              summary: "web: a failover or promotion does not come to its end"
              action: coordctl status web says what it waits for, and the way out
      - eval_time: 8m
        alertname: CoordMoved
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: a move, a drill or a runbook has ended
              action: "coordctl incidents; after a move, the old primary is to be made a standby again (docs/rejoin.md)"

  - name: coordinators that are all down are noticed, although nobody tells
    interval: 1m
    input_series: []
    alert_rule_test:
      - eval_time: 5m
        alertname: CoordNoLeader
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: "no coordinator leads, or none can be scraped: no failover is possible"
              action: start coordd until more than half of the nodes run; coordctl status names them. If they run, the scraper's certificate may have expired (docs/alerts.md)

  - name: a standby that lags, a silent node, an old certificate
    interval: 1m
    input_series:
      - { series: 'coord_standby_lag_seconds{service="app",site="site-b",instance="a"}', values: '90x30' }
      - { series: 'coord_node_heard{node="b1",instance="a"}', values: '0x30' }
      - { series: 'coord_leads{instance="a"}', values: '1x30' }
      - { series: 'coord_certificate_expiry_seconds{of="certificate",instance="a"}', values: '864600x30' }
    alert_rule_test:
      - eval_time: 10m
        alertname: CoordStandbyLags
        exp_alerts:
          - exp_labels: { severity: ticket, service: app, site: site-b }
            exp_annotations:
              summary: "app: site-b is 1m 30s behind: up to so much would be lost"
              action: look at the load and the network between the two servers; compare with max_lag_seconds
      - eval_time: 10m
        alertname: CoordNodeSilent
        exp_alerts:
          - exp_labels: { severity: ticket, node: b1, instance: a }
            exp_annotations:
              summary: the leader does not hear node b1
              action: "start coordd there, or mend its network; lost for good: docs/members.md"
      - eval_time: 10m
        alertname: CoordCertificateEnds
        exp_alerts:
          - exp_labels: { severity: ticket, of: certificate, instance: a }
            exp_annotations: { summary: "a: its certificate ends in 10d 0h 0m 0s", action: "docs/certificates.md, Replace them in time" }

  - name: a synchronous service that goes on without its standby is told, a short restart is not
    interval: 1m
    input_series:
      - { series: 'coord_sync_missing{service="app",instance="a"}', values: '0 1 1 0 0 1x20' }
    alert_rule_test:
      - { eval_time: 8m, alertname: CoordNotSynchronous }
      - eval_time: 15m
        alertname: CoordNotSynchronous
        exp_alerts:
          - exp_labels: { severity: ticket, service: app }
            exp_annotations:
              summary: "app has no standby that confirms its writes"
              action: "coordctl status app"
  - name: the old state of a node that is cut off hides no ticket
    interval: 1m
    input_series:
      - { series: 'coord_leader_known{instance="b"}', values: '0x30' }
      - { series: 'coord_sync_missing{service="app",instance="a"}', values: '1x30' }
      - { series: 'coord_sync_missing{service="app",instance="b"}', values: '0x30' }
      - { series: 'coord_standby_ready{service="app",site="site-b",instance="a"}', values: '0x30' }
      - { series: 'coord_standby_ready{service="app",site="site-b",instance="b"}', values: '1x30' }
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing",alertname=~"CoordNotSynchronous|CoordStandbyNotReady"})
        eval_time: 15m
        exp_samples: [ { value: 2 } ]
  - name: a certificate that ends does not silence its node
    interval: 1m
    input_series:
      - { series: 'coord_certificate_expiry_seconds{of="certificate",instance="a"}', values: '600x9 stale' }
      - { series: 'coord_certificate_expiry_seconds{of="certificate",instance="renewed"}', values: '600x8 99999999x30' }
      - { series: 'up{job="coord",instance="a"}', values: '1x9 0x30' }
      - { series: 'up{job="coord",instance="renewed"}', values: '1x40' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing",alertname=~"CoordCertificateEnded|CoordNodeNotScraped"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="CoordCertificateEnded",instance="a"}', value: 1 }
          - { labels: '{alertname="CoordNodeNotScraped",instance="a"}', value: 1 }
  - name: an overdue drill and a finding are tickets
    interval: 1m
    input_series:
      - { series: 'coord_drill_overdue{service="app",mode="switchover",instance="a"}', values: '1x30' }
      - { series: 'coord_drill_overdue{service="app",mode="check",instance="a"}', values: '0x30' }
      - { series: 'coord_check_score{service="app",instance="a"}', values: '90x30' }
    alert_rule_test:
      - eval_time: 10m
        alertname: CoordDrillOverdue
        exp_alerts:
          - exp_labels: { severity: ticket, service: app, mode: switchover }
            exp_annotations: { summary: "app: the switchover drill is overdue", action: coordctl drill schedule app }
      - eval_time: 10m
        alertname: CoordCheckFinds
        exp_alerts:
          - exp_labels: { severity: ticket, service: app }
            exp_annotations: { summary: "app: the last check scores 90 of 100", action: coordctl drill check app }
  - name: a node that is cut off hides neither, and what it says of the old primary has a name of its own
    interval: 1m
    input_series:
      - { series: 'coord_leader_known{instance="a"}', values: '1x30' }
      - { series: 'coord_leader_known{instance="cut-off"}', values: '0x30' }
      - { series: 'coord_drill_overdue{service="app",mode="switchover",instance="a"}', values: '1x30' }
      - { series: 'coord_drill_overdue{service="app",mode="switchover",instance="cut-off"}', values: '0x30' }
      - { series: 'coord_check_score{service="app",instance="a"}', values: '70x30' }
      - { series: 'coord_check_score{service="app",instance="cut-off"}', values: '100x30' }
      - { series: 'coord_service_health{service="moved",instance="a"}', values: '0x30' }
      - { series: 'coord_service_epoch{service="moved",instance="a"}', values: '2x30' }
      - { series: 'coord_service_health{service="moved",instance="cut-off"}', values: '2x30' }
      - { series: 'coord_service_epoch{service="moved",instance="cut-off"}', values: '1x30' }
      - { series: 'coord_service_health{service="stays",instance="a"}', values: '0x30' }
      - { series: 'coord_service_epoch{service="stays",instance="a"}', values: '1x30' }
      - { series: 'coord_service_health{service="stays",instance="cut-off"}', values: '2x30' }
      - { series: 'coord_service_epoch{service="stays",instance="cut-off"}', values: '1x30' }
    promql_expr_test:
      - expr: count by (alertname, service) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="CoordDrillOverdue",service="app"}', value: 1 }
          - { labels: '{alertname="CoordCheckFinds",service="app"}', value: 1 }
          - { labels: '{alertname="CoordCutOffNodeCritical",service="moved"}', value: 1 }
          - { labels: '{alertname="CoordServiceCritical",service="stays"}', value: 1 }
  - name: a doubled node pages
    interval: 1m
    input_series:
      - { series: 'coord_node_doubled{instance="a"}', values: '1x2 0x30' }
      - { series: 'coord_node_doubled{instance="b"}', values: '1x30' }
    promql_expr_test:
      - expr: count by (instance) (count_over_time(ALERTS{alertstate="firing",alertname="CoordNodeDoubled"}[10m]))
        eval_time: 10m
        exp_samples: [ { labels: '{instance="b"}', value: 1 } ]
