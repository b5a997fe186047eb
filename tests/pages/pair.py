"""What is there before coord comes: a primary and its standby, made by Debian's tools for one direction only, and a name server."""
from __future__ import annotations

from lab.postgres import BIN

VERSION = BIN.parent.name  # the pages speak of 15
PASSWORD = "not so secret"
LIBRARY = "auto_explain"  # one that the servers load already

SERVER = f"""
pg_createcluster {VERSION} main
echo "listen_addresses = '*'" > /etc/postgresql/{VERSION}/main/conf.d/own.conf
echo "shared_preload_libraries = '{LIBRARY}'" > /etc/postgresql/{VERSION}/main/conf.d/before.conf
echo 'host all app 10.0.0.0/8 scram-sha-256' >> /etc/postgresql/{VERSION}/main/pg_hba.conf
"""
PRIMARY = SERVER + f"""
echo 'host replication replicator 10.2.0.5/32 scram-sha-256' >> /etc/postgresql/{VERSION}/main/pg_hba.conf
pg_ctlcluster {VERSION} main start
runuser -u postgres -- psql -Xq -v ON_ERROR_STOP=1 <<'SQL'
CREATE ROLE replicator LOGIN REPLICATION PASSWORD '{PASSWORD}';
CREATE ROLE app LOGIN PASSWORD '{PASSWORD}';
CREATE TABLE ledger (id int PRIMARY KEY);
GRANT SELECT, INSERT ON ledger TO app;
SELECT pg_create_physical_replication_slot('site_b');
SQL
start-application
"""
STANDBY = SERVER + f"""
install -o postgres -m 0600 /dev/null /var/lib/postgresql/.pgpass
echo '10.1.0.5:*:replication:replicator:{PASSWORD}' > /var/lib/postgresql/.pgpass
cd /var/lib/postgresql/{VERSION}
rm -r main
runuser -u postgres -- pg_basebackup -D main -R -S site_b -c fast -d 'host=10.1.0.5 user=replicator passfile=/var/lib/postgresql/.pgpass'
pg_ctlcluster {VERSION} main start
"""
NAME_SERVER = """
mkdir -p /etc/knot /run/knot /var/lib/knot
cat > /etc/knot/knot.conf <<'END'
server:
    listen: 10.3.0.53@53
log:
  - target: stderr
    any: info
template:
  - id: default
    storage: /var/lib/knot
    file: "%s.zone"
    zonefile-load: difference-no-serial
    journal-content: all
include: /srv/coord/knot.conf
END
cat > /var/lib/knot/example.test.zone <<'END'
@      60 IN SOA ns hostmaster 1 3600 600 86400 1
@      60 IN NS  ns
ns     60 IN A   10.3.0.53
app    30 IN A   10.1.0.5
END
setsid knotd </dev/null >/var/log/knot.log 2>&1 &
"""
