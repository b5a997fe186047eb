# Node c1: what differs by node. Everything else is replicated (services.yaml).
node: c1
site: site-c
data_dir: /var/lib/coord/c1
socket: /run/coord/coordd.sock
listen: "10.3.0.5:7400"
api: "10.3.0.5:7401"          # coordctl --server, load balancers, scrapers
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

# The secrets that this node uses, and the servers that it may send each one to.
secrets:
  - { name: postgres, from: "file:/etc/coord/postgres.password", for: [ "10.1.0.5", "10.2.0.5" ] }
