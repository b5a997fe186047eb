# The file of node c1. Settings that all nodes share are in services.yaml.
node: c1
site: site-c
data_dir: /var/lib/coord/c1
socket: /run/coord/coordd.sock
listen: "10.3.0.5:7400"
api: "10.3.0.5:7401"          # coordctl --server, load balancers and Prometheus connect here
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

# This node's secrets. The node sends a secret only to the servers under `for`.
secrets:
  - { name: postgres, from: "file:/etc/coord/postgres.password", for: [ "10.1.0.5", "10.2.0.5" ] }
