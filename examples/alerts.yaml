# Alerting rules for Prometheus (rule_files), explained in docs/alerts.md. `page`: somebody gets up; `ticket`: somebody looks in the morning.
# All nodes report the same about a service, unless one is cut off. So most rules take the best value of the nodes. Health takes the worst: some findings are known only beside the server.
groups:
  - name: coord
    rules:
      # The nodes that know no leader, and have missed a later epoch of the service.
      - record: coord:left_behind
        expr: >
          (coord_service_epoch and on (instance) coord_leader_known == 0)
          < on (service) group_left max by (service) (coord_service_epoch and on (instance) coord_leader_known == 1)
      - alert: CoordServiceCritical
        expr: max by (service) (coord_service_health unless on (instance, service) coord:left_behind) == 2
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.service }}: clients may be unable to write"
          action: "coordctl status {{ $labels.service }}; docs/runbook.md"
      # It lasts until the network is mended. You may silence it without silencing the new primary.
      - alert: CoordCutOffNodeCritical
        expr: coord_service_health == 2 and on (instance, service) coord:left_behind
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.service }}: the others have gone on without {{ $labels.instance }}, which is cut off and calls it critical"
          action: "coordctl status {{ $labels.service }} there: its server must take no writes"
      - alert: CoordNodeDoubled
        expr: coord_node_doubled == 1
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }}: two processes may connect as one node, which can make two primaries"
          action: "coordctl status there names the node; if a copy of its machine runs, switch the copy off"
      - alert: CoordNoLeader
        expr: max(coord_leader_known) == 0 or absent(coord_leader_known)
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "no coordinator leads, or none can be scraped: no failover is possible"
          action: "start coordd until more than half of the nodes run; coordctl status names them. If they run, the scraper's certificate may have expired (docs/alerts.md)"
      - alert: CoordFailoverImpossible
        expr: max by (service) (coord_failover_possible) == 0 unless on (service) (coord_service_mode{mode="shadow"} and on (instance) coord_leader_known == 1)
        for: 10m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.service }}: if its primary is lost now, nothing moves by itself"
          action: "coordctl why {{ $labels.service }}"
      - alert: CoordFailoverOftenImpossible  # each good minute begins the ten minutes above anew
        expr: changes((max by (service) (coord_failover_possible))[1h:1m]) >= 8
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.service }}: a failover has been impossible several times within an hour"
          action: "coordctl events {{ $labels.service }}"
      - alert: CoordServiceWarning
        expr: max by (service) (coord_service_health unless on (instance) coord_leader_known == 0) == 1 and max by (service) (coord_failover_possible) == 1
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.service }}: a failover would start, but status has a warning, and it may not work"
          action: "coordctl status {{ $labels.service }}"
      - alert: CoordOperationWaits
        expr: max by (service) (coord_operation_active unless on (instance) coord_leader_known == 0) == 1
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.service }}: a failover or promotion does not come to its end"
          action: "coordctl status {{ $labels.service }} says what it waits for, and the way out"
      # The count is the cluster's. A node that restarts or joins reports a lower one until it has caught up, which increase() would take for new moves.
      - alert: CoordMoved
        expr: >
          max(coord_operations_ended_total unless on (instance) coord_leader_known == 0)
          > min_over_time(max(coord_operations_ended_total unless on (instance) coord_leader_known == 0)[10m:1m])
        labels: { severity: ticket }
        annotations:
          summary: "a move, a drill or a runbook has ended"
          action: "coordctl incidents; after a move, the old primary is to be made a standby again (docs/rejoin.md)"
      - alert: CoordStandbyNotReady
        expr: max by (service, site) (coord_standby_ready unless on (instance) coord_leader_known == 0) == 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.service }}: {{ $labels.site }} cannot take over"
          action: "coordctl why {{ $labels.service }}"
      - alert: CoordNotSynchronous
        expr: min by (service) (coord_sync_missing unless on (instance) coord_leader_known == 0) == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.service }} has no standby that confirms its writes"
          action: "coordctl status {{ $labels.service }}"
      - alert: CoordStandbyLags
        expr: min by (service, site) (coord_standby_lag_seconds) > 5
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.service }}: {{ $labels.site }} is {{ $value | humanizeDuration }} behind: up to so much would be lost"
          action: "look at the load and the network between the two servers; compare with max_lag_seconds"
      - alert: CoordNodeSilent
        expr: coord_node_heard == 0 and on (instance) coord_leads == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "the leader does not hear node {{ $labels.node }}"
          action: "start coordd there, or mend its network; lost for good: docs/members.md"
      - alert: CoordNodeNotScraped
        expr: up{job="coord"} == 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped, so what only that node sees raises no alert"
          action: "Prometheus's page of targets has the error; docs/alerts.md"
      # Nobody can scrape the node from then on, and load balancers refuse its checks. The other nodes still hear it.
      - alert: CoordCertificateEnded
        expr: >
          last_over_time(coord_certificate_expiry_seconds[1d]) < time()
          or (last_over_time(coord_certificate_expiry_seconds[15d]) < time() and on (instance) up{job="coord"} == 0)
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }}: its {{ $labels.of }} has ended"
          action: "docs/certificates.md"
      - alert: CoordCertificateEnds
        expr: coord_certificate_expiry_seconds - time() < 14 * 86400
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }}: its {{ $labels.of }} ends in {{ $value | humanizeDuration }}"
          action: "docs/certificates.md, Replace them in time"
      - alert: CoordDiskFull
        expr: coord_disk_free_bytes < 256 * 1024 * 1024
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanize1024 }}B free for its log; a full disk ends the node"
          action: "make room on the disk of data_dir"
      - alert: CoordNamesMissing
        expr: coord_names_missing > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }}: its node file lacks a program or secret or does not fit the cluster, or a step would fail here"
          action: "coordctl status there says what to mend"
      - alert: CoordAmazonKeys
        expr: coord_aws_identity_ok == 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} gets no keys for Amazon's services: a failover could not move a name at Route 53"
          action: "coordctl status there says why"
      - alert: CoordDrillOverdue
        expr: min by (service, mode) (coord_drill_overdue unless on (instance) coord_leader_known == 0) == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.service }}: the {{ $labels.mode }} drill is overdue"
          action: "coordctl drill schedule {{ $labels.service }}"
      - alert: CoordCheckFinds
        expr: max by (service) (coord_check_score unless on (instance) coord_leader_known == 0) < 100
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.service }}: the last check scores {{ $value }} of 100"
          action: "coordctl drill check {{ $labels.service }}"
      - alert: CoordStrangeMessages
        expr: increase(coord_node_messages_refused_total[1h]) > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} was sent messages that no coordd sends: somebody may have a node's key"
          action: "docs/certificates.md says who holds which key; its log: event=raft_message_refused"
