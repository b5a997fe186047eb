# The file of node c1. Settings that all nodes share are in services.yaml.
node: c1
site: site-c
data_dir: /var/lib/coord/c1
socket: /run/coord/coordd.sock
listen: "10.3.0.5:7400"
api: "10.3.0.5:7401"
timing: region
tls: { certificate: /etc/coord/tls/node.crt, key: /etc/coord/tls/node.key, authority: /etc/coord/tls/authority.crt }
cluster:                       # this list is the same at each node
  - { id: 1, node: a1, site: site-a, address: "10.1.0.5:7400" }
  - { id: 2, node: b1, site: site-b, address: "10.2.0.5:7400" }
  - { id: 3, node: c1, site: site-c, address: "10.3.0.5:7400", witness: true }
secrets:
  - { name: postgres, from: "file:/etc/coord/postgres.password", for: [ "10.1.0.5", "10.2.0.5" ] }
  - { name: mail, from: "file:/etc/coord/mail" }                      # smtps://USER:PASSWORD@mail.example.org
  - { name: chat, from: "file:/etc/coord/chat" }                      # https://hooks.slack.com/services/...
  - { name: pager, from: "file:/etc/coord/pager" }                    # https://events.pagerduty.com/v2/enqueue KEY
  - { name: status-page, from: "file:/etc/coord/status-page" }        # https://api.statuspage.io/v1/pages/PAGE-ID KEY
