# A data center is lost: the customer's plan for it, as coord does it. Which line became which step: README.md.
services:
  - name: app
    profile: region
    mode: propose              # a person says yes before anything moves; auto: nobody is asked
    primary: site-a
    accept_vm_pause: true      # docs/safety.md, Limits
    objective: 30m             # what the plan promises for critical services
    max_lag: 1GiB              # for the 15 minutes of data that the plan may lose for them
    max_lag_seconds: 900
    drills: { check: daily, backup_program: newest-backup, backup_age: 5h, isolated: monthly, simulated_loss: quarterly, switchover: annually }   # the plan makes a backup every 4 hours
    sites:
      - site: site-a
        postgres: { host: 10.1.0.5, password: postgres }
        health: "https://a.example.org/health"
        address: 192.0.2.10
      - site: site-b
        postgres: { host: 10.2.0.5, password: postgres }
        health: "https://b.example.org/health"
        address: 198.51.100.10
    takeover:                  # steps without `after` begin together, with the first write at the new site
      - step: images           # pods that do nothing but make the cluster pull the images
        action: kubernetes
        with: { cluster: production, apply: pull-images.yaml, workloads: [ deployment/pull-images ] }
        early: true            # before the database moves
        on_failure: continue
      - step: dns
        action: route53
        with: { zone: Z2FDTNDATAQYW2, name: api.example.org, ttl: 30 }
      - step: sessions         # makes Redis at the new site take writes
        action: redis
        with: { login: redis }
      - step: files
        action: run
        with: { program: restore-files }
        within: 2h
      - step: tenants          # checks that the data are intact
        action: sql
        with: { login: app-database, statement: "SELECT count(*) FROM public.users WHERE tenant_id IS NULL", expect: "0" }
      - step: application
        action: kubernetes
        with: { cluster: production, apply: overlays/production, workloads: [ deployment/api, deployment/celery-worker ], replicas: 2 }   # replicas: a `stop` has left none
        after: [ sessions, files ]
        within: 15m
      - step: webhooks
        action: run
        with: { program: register-webhooks }
        once: true             # a second run would register the webhooks twice: after a failure a person decides
        after: [ dns ]
      - step: providers
        action: person
        with: { does: "Names stay, addresses change: add those of the new site where a partner's firewall lists ours (payments, mail). Log in by Google, Microsoft and GitHub once" }
        approve: true
        after: [ dns, application ]
      - step: health
        action: http           # waits for `health` of the new site
        after: [ dns, application ]
      - step: tests
        action: run
        with: { program: integration-tests }
        after: [ health ]
    on_abort: stand-down
    on_leave: stand-by
    runbooks:
      - runbook: stand-by      # runs at the site that the service has left, so that the service can come back
        steps:
          - step: stop
            action: kubernetes
            with: { cluster: production, workloads: [ deployment/api, deployment/celery-worker ], stop: true }
          - { step: sessions, action: redis, with: { login: redis, command: follow }, retry: 10s, after: [ stop ] }
      - runbook: stand-down
        steps:
          - { step: images, action: kubernetes, with: { cluster: production, delete: pull-images.yaml } }
      - runbook: restore       # corrupted data: coordctl run restore ["2026-01-15 14:30:00+00"]
        steps:
          - { step: fetch, action: run, with: { program: restore-fetch }, within: 3h, on_failure: abort }
          - step: decide
            action: person
            with: { does: "Look at /var/lib/postgresql/restore/dump. Your approval stops the application and REPLACES its data: what was written since is lost" }
            approve: true
            after: [ fetch ]
          - step: stop
            action: kubernetes
            with: { cluster: production, workloads: [ deployment/api, deployment/celery-worker ], stop: true }
            after: [ decide ]
          - { step: drain, action: wait, with: { for: 30s }, after: [ stop ] }   # the pods' grace period
          - { step: load, action: run, with: { program: restore-load }, within: 3h, on_failure: ask, after: [ drain ] }
          - step: tenants
            action: sql
            with: { login: app-database, statement: "SELECT count(*) FROM public.users WHERE tenant_id IS NULL", expect: "0" }
            on_failure: ask
            after: [ load ]
          - step: start
            action: kubernetes
            with: { cluster: production, apply: overlays/production, workloads: [ deployment/api, deployment/celery-worker ], replicas: 2 }   # replicas: a `stop` has left none
            after: [ tenants ]
      - runbook: breach
        steps:
          - { step: block, action: kubernetes, with: { cluster: production, apply: security/emergency-block.yaml } }
          - { step: sessions, action: redis, with: { login: redis, command: flush }, after: [ block ] }
          - step: assess
            action: person
            with: { does: "Read the audit logs, have the certificates renewed, and apply new secrets at both sites with kubectl" }   # by hand: an error of kubectl may quote a secret, and would enter the report
            approve: true
            after: [ sessions ]
          - step: secrets
            action: kubernetes
            with: { cluster: production, workloads: [ deployment/api, deployment/celery-worker ], restart: true }
            after: [ assess ]
      - runbook: drill-isolated   # on a clone of the standby; coord removes the name and the overlay afterwards
        steps:
          - { step: dns, action: route53, with: { zone: Z2FDTNDATAQYW2, name: drill.example.org, ttl: 30 } }
          - step: tenants
            action: sql
            with: { login: app-database, statement: "SELECT count(*) FROM public.users WHERE tenant_id IS NULL", expect: "0" }
          - step: application  # its pods take their login from the secret coord-clone
            action: kubernetes
            with: { cluster: production, namespace: drill-app, apply: overlays/drill, workloads: [ deployment/api, deployment/celery-worker ] }
            within: 15m
          - step: tests
            action: kubernetes
            with: { cluster: production, namespace: drill-app, apply: drill-tests.yaml, wait: job/tests, condition: Complete }
            after: [ dns, application ]
    notify:                    # at the start, every 30 minutes, and when all steps above have ended: docs/notify.md
      - to: chat
      - to: pager
        kind: pagerduty
      - to: status-page
        kind: statuspage
        component: 8kbf7d35c070
        after: 1m
        text: "We are experiencing a service disruption. Estimated recovery time: {eta}. Next update: {next_update}."
        resolved: "The disruption has been resolved as of {time}."
      - to: mail
        from: status@example.org
        recipients: [ customers@example.org ]
        after: 1m
        text: |
          We are currently experiencing a service disruption affecting {service}.
          Our team is actively working to resolve the issue.

          Estimated Recovery Time: {eta}
          Next Update: {next_update}

          We apologize for any inconvenience and will provide updates every 30 minutes.

          Status Page: https://status.example.org
        resolved: |
          The service disruption affecting {service} has been resolved as of {time}.

          Root Cause: {cause}
          Resolution: the service runs at {site}

          We are monitoring the system closely and will provide a detailed post-incident report within 24 hours.

          Thank you for your patience.
