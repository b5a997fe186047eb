# The file of node b1. Settings that all nodes share are in services.yaml.
node: b1
site: site-b
data_dir: /var/lib/coord/b1
socket: /run/coord/coordd.sock
listen: "10.2.0.5:7400"
api: "10.2.0.5:7401"
timing: region
tls: { certificate: /etc/coord/tls/node.crt, key: /etc/coord/tls/node.key, authority: /etc/coord/tls/authority.crt }
cluster:                       # this list is the same at each node
  - { id: 1, node: a1, site: site-a, address: "10.1.0.5:7400" }
  - { id: 2, node: b1, site: site-b, address: "10.2.0.5:7400" }
  - { id: 3, node: c1, site: site-c, address: "10.3.0.5:7400", witness: true }
local:
  - service: app
    data_dir: /var/lib/postgresql/15/main
    bin_dir: /usr/lib/postgresql/15/bin
    conninfo: "host=/run/postgresql port=5432 user=coord_local dbname=coord"
    guard_socket: /run/postgresql/lease_guard.5432.sock
    start: start-postgres
    rejoin: "host=10.1.0.5 user=replicator passfile=/var/lib/postgresql/.pgpass"
    drill_dir: /var/lib/postgresql/drill-app
    drill_listen: "10.2.0.5:5439"   # where the pods of an isolated drill reach its clone
    drill_user: app
programs:                      # the cluster may run only these programs on this host
  - { name: start-postgres, run: [ "/usr/bin/sudo", "-n", "/usr/bin/systemctl", "start", "postgresql@15-main" ] }
  - name: restore-files        # reads the bucket with this host's AWS role
    run: [ "/srv/app/scripts/restore-files", "s3://app-files-backup/", "/var/lib/app/files" ]
    show_output: true          # `coordctl status` shows the program's progress
    environment: [ "AWS_DEFAULT_REGION=eu-west-1" ]
  - { name: newest-backup, run: [ "/srv/app/scripts/newest-backup" ], environment: [ "PGBACKREST_STANZA=app" ], show_output: true }
  - { name: register-webhooks, run: [ "/srv/app/scripts/register-webhooks" ] }
  - { name: integration-tests, run: [ "/srv/app/scripts/health-check/integration-tests.sh" ], show_output: true }
  - name: restore-fetch
    run: [ "/srv/app/scripts/restore", "fetch", "/var/lib/postgresql/restore" ]
    environment: [ "PGBACKREST_STANZA=app", "PGDATABASE=app", "PGBIN=/usr/lib/postgresql/15/bin" ]
    show_output: true
  - name: restore-load
    run: [ "/srv/app/scripts/restore", "load", "/var/lib/postgresql/restore" ]
    environment: [ "PGBACKREST_STANZA=app", "PGDATABASE=app", "PGBIN=/usr/lib/postgresql/15/bin" ]
    show_output: true
kubernetes:                    # the Kubernetes cluster at this site
  - { name: production, config: /etc/coord/kubeconfig, manifests: /srv/app/k8s }
secrets:                       # each file holds one line
  - { name: postgres, from: "file:/etc/coord/postgres.password", for: [ "10.1.0.5", "10.2.0.5" ] }
  - { name: aws, from: "aws:" }                                       # Route 53 is called with this host's AWS role
  - { name: redis, from: "file:/etc/coord/redis" }                    # redis://USER:PASSWORD@10.2.0.9:6379/0, the Redis at this site
  - { name: redis-site-a, from: "file:/etc/coord/redis-site-a" }      # redis://10.1.0.9:6379, which this site's Redis follows after a move
  - { name: app-database, from: "file:/etc/coord/app-database" }      # host=/run/postgresql dbname=app user=app_check password=...
  - { name: mail, from: "file:/etc/coord/mail" }                      # smtps://USER:PASSWORD@mail.example.org
  - { name: chat, from: "file:/etc/coord/chat" }                      # https://hooks.slack.com/services/...
  - { name: pager, from: "file:/etc/coord/pager" }                    # https://events.pagerduty.com/v2/enqueue KEY
  - { name: status-page, from: "file:/etc/coord/status-page" }        # https://api.statuspage.io/v1/pages/PAGE-ID KEY
