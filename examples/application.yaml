# An application on Kubernetes, one cluster at each site. What the hosts of both databases list in their own files (/etc/coord/node.yaml):
#
#   kubernetes:
#     - { name: production, config: /etc/coord/kubeconfig, manifests: /srv/manifests }
#   secrets:                                                           # beside `postgres`, as in node-a1.yaml
#     - { name: aws, from: "aws:" }                                    # for the step dns: docs/route53.md
#     - { name: app-database, from: "file:/etc/coord/app-database" }   # one line: host=/run/postgresql dbname=app user=app_check password=...
#     - { name: redis, from: "file:/etc/coord/redis" }                 # one line: redis://USER:PASSWORD@10.1.0.9:6379/0, that site's own
#     - { name: chat, from: "file:/etc/coord/chat" }                   # one line: the URL of the hook
services:
  - name: app
    mode: shadow               # auto | propose (waits for `coordctl approve`) | shadow (decides everything, does nothing)
    primary: site-a
    sites:
      - site: site-a
        postgres: { host: 10.1.0.5, password: postgres }
        health: "https://a.example.org/health"
        address: 192.0.2.10
      - site: site-b
        postgres: { host: 10.2.0.5, password: postgres }
        health: "https://b.example.org/health"
        address: 198.51.100.10
    takeover:                  # steps without `after` begin together
      - step: dns
        action: route53
        with: { zone: Z2FDTNDATAQYW2, name: app.example.org, ttl: 30 }
      - step: tenants          # checks that the data are intact
        action: sql
        with: { login: app-database, statement: "SELECT count(*) FROM public.users WHERE tenant_id IS NULL", expect: "0" }
      - step: redis
        action: redis          # promote: Redis at the new site takes writes
        with: { login: redis }
      - step: api
        action: kubernetes
        with: { cluster: production, namespace: app, apply: overlays/production, workloads: [ deployment/api ] }
        after: [ redis ]
        within: 10m            # until the new pods are ready
      - step: workers          # the workers are deployed already, with no replicas
        action: kubernetes
        with: { cluster: production, namespace: app, workloads: [ deployment/worker ], replicas: 3 }
        after: [ api ]
      - step: health
        action: http
        after: [ dns, api ]
      - step: restored         # no step waits for it; after three failed attempts it is skipped, and the operation can end
        action: notify
        with: { to: chat, text: "{service} is served from {site} since {time}. We are watching it closely. Status page: https://status.example.org" }
        after: [ health ]
        on_failure: continue
