# The file of node b1. Settings that all nodes share are in services.yaml.
node: b1
site: site-b
data_dir: /var/lib/coord/b1
socket: /run/coord/coordd.sock
listen: "10.2.0.5:7400"
api: "10.2.0.5:7401"          # coordctl --server, load balancers and Prometheus connect here
timing: region                 # sets Raft's heartbeat and election times; must be the same at each node
tls:                           # `coordctl pki` makes these files; see README.md
  certificate: /etc/coord/tls/node.crt
  key: /etc/coord/tls/node.key
  authority: /etc/coord/tls/authority.crt

# The cluster's first members. This list is the same at each node.
cluster:
  - { id: 1, node: a1, site: site-a, address: "10.1.0.5:7400" }
  - { id: 2, node: b1, site: site-b, address: "10.2.0.5:7400" }
  - { id: 3, node: c1, site: site-c, address: "10.3.0.5:7400", witness: true }

# The PostgreSQL server on this host.
local:
  - service: app
    data_dir: /var/lib/postgresql/15/main
    bin_dir: /usr/lib/postgresql/15/bin
    conninfo: "host=/run/postgresql port=5432 user=coord_local dbname=coord"
    guard_socket: /run/postgresql/lease_guard.5432.sock
    start: start-postgres      # this program starts PostgreSQL after a crash, an OOM kill or a reboot
    rejoin: "host=10.1.0.5 user=replicator passfile=/var/lib/postgresql/.pgpass"     # after a move, this server streams from the other one with this login

# The cluster may run only these programs on this host.
programs:
  - { name: start-postgres, run: [ "/usr/bin/sudo", "-n", "/usr/bin/systemctl", "start", "postgresql@15-main" ] }
  - { name: start-app, run: [ "/usr/local/bin/start-application", "--site", "site-b" ] }

# This node's secrets. The node sends a secret only to the servers under `for`.
secrets:
  - { name: postgres, from: "file:/etc/coord/postgres.password", for: [ "10.1.0.5", "10.2.0.5" ] }
  - { name: tsig, from: "file:/etc/coord/tsig.key" }     # this key signs DNS updates; it is never sent
