# Node b1: what differs by node. Everything else is replicated (services.yaml).
node: b1
site: site-b
data_dir: /var/lib/coord/b1
socket: /run/coord/coordd.sock
listen: "10.2.0.5:7400"
api: "10.2.0.5:7401"          # coordctl --server, load balancers, scrapers
timing: region                 # Raft's heartbeat and election; the same at each node
tls:                           # made by `coordctl pki`; see README.md
  certificate: /etc/coord/tls/node.crt
  key: /etc/coord/tls/node.key
  authority: /etc/coord/tls/authority.crt

# The first members, the same list at each node.
cluster:
  - { id: 1, node: a1, site: site-a, address: "10.1.0.5:7400" }
  - { id: 2, node: b1, site: site-b, address: "10.2.0.5:7400" }
  - { id: 3, node: c1, site: site-c, address: "10.3.0.5:7400", witness: true }

# The PostgreSQL server on this host.
local:
  - service: app
    data_dir: /var/lib/postgresql/15/main
    bin_dir: /usr/lib/postgresql/15/bin
    conninfo: "host=/run/postgresql port=5432 user=coord_local dbname=postgres"
    guard_socket: /run/postgresql/lease_guard.sock
    start: start-postgres      # starts PostgreSQL when it is gone: after a crash, an OOM kill, a reboot
    rejoin: "host=10.1.0.5 user=replicator passfile=/var/lib/postgresql/.pgpass"     # how this server follows the other one after a move

# What the cluster may run on this host, and nothing else.
programs:
  - { name: start-postgres, run: [ "/usr/bin/sudo", "-n", "/usr/bin/systemctl", "start", "postgresql@15-main" ] }
  - { name: start-app, run: [ "/usr/local/bin/start-application", "--site", "site-b" ] }

# The secrets that this node uses, and the servers that it may send each one to.
secrets:
  - { name: postgres, from: "file:/etc/coord/postgres.password", for: [ "10.1.0.5", "10.2.0.5" ] }
  - { name: tsig, from: "file:/etc/coord/tsig.key" }     # signs DNS updates, and is never sent
