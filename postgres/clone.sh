#!/bin/bash
# The server of an isolated drill: `coord-clone make DIRECTORY DATA_DIR BIN_DIR LOCAL RATE` copies the standby of this host into a new directory, promotes the copy and
# writes to it; `coord-clone drop DIRECTORY` removes the copy. LOCAL is the standby's connection string, RATE the limit for copying, in kB/s.
# coordd runs both as PostgreSQL's account. A person may run them too.
# `coord-clone run DIRECTORY PROGRAM...` runs a program in the copy's network, where it finds the copy at 127.0.0.1:5432 and no other host.
# With ADDRESS:PORT and ROLE after RATE, pods may log in to the copy. `coord-clone admit|clear DIRECTORY KUBECTL NAMESPACE [--kustomize=FOLDER]` prepares and empties their namespace.
#
#   check for room -> write the mark -> pg_basebackup from the standby, with its WAL -> write new settings -> start without a network -> promote -> a first write
#
# Why the copy cannot affect the service:
#   - the mark `coord.clone` is written first and removed last: lease_guard gives a marked server no lease, wherever its directory lies (docs/decisions/0036)
#   - only the standby is read. The WAL that the copy needs is kept by a slot that ends with its session; if the disk gets full, the copy is given up, also later
#   - the standby's configuration files are not copied, so the copy follows, archives and subscribes to nothing; and nothing that runs in the copy reaches a network
#   - `drop` deletes nothing without the mark. Both `drop` and `make` may be interrupted and started again
set -euo pipefail
[ "${1:-}" = run ] || { export LC_ALL=C PGCONNECT_TIMEOUT=10; umask 077; }
order=${1:-} home=${2:-} self=$(realpath "$0")
[ -x . ] || cd / # find fails in a directory that it may not enter
copy=$home/data run=$home/run log=$home/log mark=$home/data/coord.clone
slot=coord_drill copier= given_up='the copy was given up: the disk gets full'
fail() { echo "$*" >&2; exit 1; }

# Waits are not timed with $SECONDS: it follows the wall clock.
uptime_s() { local up; read -r up _ 2>/dev/null </proc/uptime || up=$SECONDS; echo "${up%.*}"; } # ProcSubset= hides the file
begin_wait() { wait_began=$(uptime_s); }
waited_s() { echo $(($(uptime_s) - wait_began)); }

# --- the end ---

# Prints the pids of the copy's processes, whoever started them, and of the programs that `run` has started.
processes() {
    { find /proc/[0-9]*/cwd -maxdepth 0 -lname "$copy*" || true; grep -lzxF "COORD_CLONE_DIR=$home" /proc/[0-9]*/environ || true; } 2>/dev/null | cut -d/ -f3
}
files() { find "$copy" -mindepth 1 ! -path "$mark" 2>/dev/null || true; }

drop() {
    local pids inside
    [[ -e $mark || ! -e $copy ]] || { inside=$(ls -A "$copy" 2>/dev/null) && [ -z "$inside" ]; } || fail "$copy holds a database without the mark of a drill's copy, and is left alone"
    begin_wait
    while pids=$(processes) && [ -n "$pids$(files)" ]; do
        [ "$(waited_s)" -lt 60 ] || fail "it cannot be removed: $pids $(files | head -1)"
        [ -z "$pids" ] || kill -KILL $pids 2>/dev/null || true # the copy's unwritten data does not matter
        find "$copy" -type d ! -perm -u=rwx -exec chmod u+rwx {} \; 2>/dev/null || true
        find "$copy" -mindepth 1 ! -path "$mark" -delete 2>/dev/null || sleep 0.1
    done
    rm -rf "$copy" "$run"
    [ -d "$log" ] || rm -f "$log"
}

# --- the copy ---

# Whoever owns the database may have put functions of their own first in its search path. A standby refuses every serializable query.
options='-c search_path=pg_catalog,pg_temp -c default_transaction_isolation=read\ committed -c statement_timeout=0 -c idle_session_timeout=0 -c default_transaction_read_only=off -c client_min_messages=error'
ask() { PGOPTIONS=$options "$bin/psql" -XAtq "$@"; }
at_standby() { ask -d "$standby" -c "$1"; }
at_copy() { ask -d "host=$run user=$account dbname=$database" -c "$1"; }
preloaded() { at_standby "SELECT path FROM unnest(string_to_array(current_setting('shared_preload_libraries'), ',')) item, trim(both ' \"' from item) path WHERE path ~ '(^|/)$1(\\.so)?\$' LIMIT 1"; }

# A copied foreign server may name a Unix socket of this host. A directory that holds something the copy needs stays, and only the sockets in it are covered.
sockets_to_hide() {
    local place
    { echo /run/postgresql; at_standby "SELECT trim(both ' \"' from name) FROM unnest(string_to_array(current_setting('unix_socket_directories'), ',')) name"; } |
        while read -r place; do
            place=$(cd "$data" && realpath -qe -- "$place") || continue
            if [[ $home/ = "$place"/* || $bin/ = "$place"/* || $library = "$place"/* ]]; then find "$place" -maxdepth 1 -type s; else echo "$place"; fi
        done
}

# Runs a program in new namespaces, where it cannot reach another host or the paths in $hidden, and leaves no shared memory behind.
own_network() {
    unshare --user --map-current-user --net --ipc --mount --propagation slave --keep-caps bash -ec '
        while read -r place; do
            if [ -d "$place" ]; then mount -n -t tmpfs -o ro none "$place"; elif [ -S "$place" ]; then mount -n --bind /dev/null "$place"; fi
        done <<<"$1"
        ip link set lo up
        exec setpriv --inh-caps=-all --ambient-caps=-all "${@:2}"' bash "$hidden" "$@"
}

# nsenter refuses a server that somebody has started outside a namespace.
run_inside() { # PROGRAM...
    local pid
    ! grep -qsxF "$given_up" "$log" || fail "$given_up"
    pid=$(head -1 "$copy/postmaster.pid" 2>/dev/null) && [ -e "$mark" ] && [ "/proc/$pid/cwd" -ef "$copy" ] || fail "no copy runs in $home"
    COORD_CLONE_DIR=$(realpath "$home") PGHOST=127.0.0.1 PGPORT=5432 exec nsenter --target "$pid" --user --net --ipc --preserve-credentials -- "$@"
}

# Kilobytes that may still be used beside DIRECTORY: a tenth of the disk stays free.
room() { df -Pk "$1" | awk 'NR == 2 { printf "%.0f\n", $4 - $2 / 10 }'; } # mawk's %d ends at 2 TiB

# A step may rewrite a table, and the standby may grow while the copy is kept for days. It is started in $copy, so `drop` ends it.
watch_room() {
    while [[ ! $(room "$home") =~ ^(-|0) ]]; do sleep 1; done
    cd /
    drop
    echo "$given_up" >"$log"
}

prepare() {
    local needs has pid link
    [ ${#home} -le 89 ] || fail "$home is too long for the path of a socket: give drill_dir at most 89 characters"
    pid=$(at_standby "SELECT pid FROM pg_stat_get_activity(NULL) WHERE backend_type = 'checkpointer'") ||
        fail "the standby does not answer at conninfo: start it, or see its log"
    [[ ! -O /proc/$pid || -G /proc/$pid ]] || fail "the server runs with another group than coordd: on Debian, run chgrp $(id -gn) $data and restart the server"
    [ "/proc/$pid/cwd" -ef "$data" ] ||
        fail "conninfo leads to another server than the one in data_dir: correct it under local:, and restart coordd"
    [ "$(at_standby 'SELECT pg_is_in_recovery()')" = t ] || fail "the server here is no standby: a drill does not copy a primary"
    [ "$(at_standby "SELECT count(*) FROM pg_tablespace")" = 2 ] || fail "the database has tablespaces, which cannot be copied beside their originals"
    link=$(find "$data/base" "$data/global" -name 'pgsql_tmp*' -prune -o -type l -print -quit 2>/dev/null) || true # files come and go
    [ -z "$link" ] || fail "$link is a link, which pg_basebackup would leave out"
    library=$(preloaded lease_guard)
    [ -n "$library" ] || fail "the standby does not load lease_guard, without which a copy could be taken for it"
    command -v ip >/dev/null || fail "the program ip is missing: install iproute2"
    hidden=$(sockets_to_hide)
    own_network true 2>/dev/null || fail "the clone needs a user namespace in which it may mount: see sysctl user.max_user_namespaces and kernel.unprivileged_userns_clone"
    [ -z "$listen" ] || prepare_for_pods
    needs=$(du -sk --exclude=pg_wal "$data/" | cut -f1) has=$(room "$home")
    [ "$has" -gt "$needs" ] || fail "there is no room in $home: the copy needs $needs kB, and $has kB may be used"
}

# pg_basebackup wants an empty directory, but the mark must be there first. So pg_basebackup writes a tar stream, which is unpacked beside the mark.
copy_standby() {
    local keeper said
    mkdir "$copy" "$run"
    cat >"$mark" <<END
This is a copy that coord made for a drill. It is none of the service's servers: lease_guard refuses every lease here, also when the directory is moved.
coord-clone drop $home
END
    sync "$mark" "$copy"
    coproc KEEPER { PGOPTIONS=$options "$bin/psql" -XAtq -d "$standby replication=true" 2>&1 9<&-; }
    keeper=$KEEPER_PID
    echo "CREATE_REPLICATION_SLOT $slot TEMPORARY PHYSICAL RESERVE_WAL;" >&"${KEEPER[1]}"
    read -r said <&"${KEEPER[0]}"
    [[ $said = $slot* ]] || fail "the standby keeps no WAL for the copy: $said"
    set -m # a process group of its own
    { "$bin/pg_basebackup" -d "$standby" -D - -F tar -X fetch -c fast -r "$rate" --no-manifest |
        (cd "$copy" && exec tar -x --exclude='*.conf' --exclude='*.signal' --exclude=lease_guard.break_glass --exclude=coord.clone); } 2>"$log" 9<&- &
    copier=$!
    set +m
    while kill -0 $copier 2>/dev/null; do
        [ "$(room "$data/pg_wal/")" -gt 0 ] && [ "$(room "$home")" -gt 0 ] || fail "$given_up"
        sleep 0.2
    done
    wait $copier || fail "the standby cannot be copied: $(grep -m1 '^pg_basebackup: error' "$log" || tail -1 "$log")"
    copier=
    [ -z "$(ls -A "$copy/pg_tblspc")" ] || fail "the database has got a tablespace, which cannot be copied beside its original"
    kill "$keeper" 2>/dev/null || true
}

# Settings that are needed to replay this WAL, or that clients notice, come from the standby. The rest suit a small, disposable server.
# Other libraries stay out, since their workers would run production's jobs. But without TimescaleDB, queries silently miss the compressed rows.
configure() {
    local timescale
    timescale=$(preloaded timescaledb)
    at_standby "SELECT format('%s = %L', name, setting) FROM pg_settings WHERE name IN ('max_connections', 'max_worker_processes', 'max_wal_senders',
        'max_prepared_transactions', 'max_locks_per_transaction', 'max_replication_slots', 'max_active_replication_origins', 'min_wal_size', 'max_wal_size', 'track_commit_timestamp',
        'TimeZone', 'DateStyle', 'IntervalStyle', 'default_text_search_config', 'lc_monetary', 'lc_numeric', 'lc_time', 'standard_conforming_strings', 'bytea_output',
        'dynamic_library_path')" >"$copy/postgresql.conf"
    cat >>"$copy/postgresql.conf" <<END
cluster_name = 'drill'
listen_addresses = '127.0.0.1'
unix_socket_directories = '$run'
port = 5432
shared_preload_libraries = '${timescale:+$timescale, }$library'
timescaledb.max_background_workers = 0
max_logical_replication_workers = 0
archive_mode = off
hot_standby = off
fsync = off
full_page_writes = off
shared_buffers = 64MB
dynamic_shared_memory_type = mmap
END
    printf '%s trust\n' 'local all all' 'host all all 127.0.0.1/32' >"$copy/pg_hba.conf" # only this account can reach $run or the copy's network
    touch "$copy/pg_ident.conf" "$copy/standby.signal"
}

# --- pods (docs/decisions/0054) ---

prepare_for_pods() {
    hash socat openssl 2>/dev/null || fail "drill_listen needs the programs socat and openssl: install them"
    [[ $listen != 0.0.0.0:* && $listen != '[::]:'* ]] || fail "drill_listen must be the address that pods connect to, not $listen"
    [[ $role =~ ^[A-Za-z0-9_.-]+$ ]] && [ "$(at_standby "SELECT rolcanlogin AND NOT EXISTS (SELECT FROM pg_roles r WHERE pg_has_role(own.oid, r.oid, 'MEMBER') AND
        (r.rolsuper OR r.rolcreaterole OR r.rolreplication OR r.rolname IN ('pg_execute_server_program', 'pg_read_server_files', 'pg_write_server_files')))
        FROM pg_roles own WHERE rolname = '$role'")" = t ] ||
        fail "drill_user '$role' needs LOGIN, and no superuser, CREATEROLE, REPLICATION or server file or program rights, even by membership"
}

# Connections from outside arrive from 127.0.0.2, which is not trusted.
configure_for_pods() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=drill -keyout "$copy/drill.key" -out "$copy/drill.crt" 2>/dev/null
    printf '%s\n' "ssl = on" "ssl_key_file = 'drill.key'" "ssl_cert_file = 'drill.crt'" >>"$copy/postgresql.conf"
    echo "hostssl all \"$role\" 127.0.0.2/32 scram-sha-256" >>"$copy/pg_hba.conf"
}

# Another socat may hold the port, and lead to production.
relay_listens() {
    local pid
    pid=$(ss -Hltnp "src $listen" | grep -o 'pid=[0-9]*') && pid=${pid%%$'\n'*} && [ "/proc/${pid#pid=}/cwd" -ef "$copy" ]
}

# The password is replaced before the port opens. The relays work in $copy, so `drop` ends them.
open_for_pods() {
    local password host=${listen%:*} port=${listen##*:} family=4 bits=32
    [[ $host != '['* ]] || family=6 bits=128 host=${host:1:-1}
    password=$(openssl rand -hex 24)
    echo "ALTER ROLE \"$role\" PASSWORD '$password'" | ask -v ON_ERROR_STOP=1 -d "host=$run user=$account dbname=$database" 2>/dev/null || fail "$role cannot be given a password"
    (
        cd "$copy"
        setsid -f socat "TCP$family-LISTEN:$port,bind=${listen%:*},reuseaddr,nodelay,fork,backlog=128,max-children=500" UNIX-CONNECT:../run/pods
        run_inside setsid -f socat UNIX-LISTEN:../run/pods,fork,backlog=128 TCP4:127.0.0.1:5432,bind=127.0.0.2,nodelay
    ) </dev/null >>"$log" 2>&1 9<&-
    begin_wait
    until [ -S "$run/pods" ] && relay_listens; do
        [ "$(waited_s)" -lt 20 ] && ! grep -qF 'E bind(' "$log" || fail "the clone cannot listen at $listen (drill_listen): is the port free, and the address this host's?"
        sleep 0.1
    done
    cat >"$run/pods.yaml" <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: coord-clone, annotations: { clone: "$(openssl rand -hex 8)" } }
spec:
  podSelector: {}
  policyTypes: [ Ingress, Egress ]
  ingress: [ { from: [ { podSelector: {} } ] } ]
  egress:
    - { to: [ { ipBlock: { cidr: "$host/$bits" } } ], ports: [ { port: $port } ] }
    - { to: [ { podSelector: {} } ] }
    - to: [ { namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: kube-system } } } ]
      ports: [ { port: 53, protocol: UDP }, { port: 53, protocol: TCP } ]
---
apiVersion: v1
kind: Secret
metadata: { name: coord-clone }
stringData: { PGHOST: "$host", PGPORT: "$port", PGUSER: "$role", PGPASSWORD: "$password", PGSSLMODE: require }
END
}

# kubectl ignores a missing file in KUBECONFIG, and asks another cluster.
kube() { "$kubectl" ${KUBECONFIG:+"--kubeconfig=$KUBECONFIG"} "--namespace=$space" --request-timeout=30s "$@"; }

# `leak` reads lines in the format $traits and prints the first object that reaches beyond the namespace. Policies add up, so any other rule for egress is a way out.
# The kubelet mounts volumes outside the pod's network, so no policy keeps a pod from the files that its manifest has inherited from production's.
# A claim binds any free volume of its class, also one that waits for a real failover.
traits='{.kind}/{.metadata.name}|{.metadata.namespace}|{.spec.egress}|{..hostNetwork}|{..csi.driver}|{..csi.readOnly}|'
traits+='{..hostPath.path}{..nfs.server}{..azureFile.shareName}{..azureDisk.diskURI}{..awsElasticBlockStore.volumeID}{..gcePersistentDisk.pdName}'
traits+='{..cephfs.monitors}{..rbd.image}{..glusterfs.path}{..iscsi.iqn}{..fc.lun}{..fc.wwids}{..flexVolume.driver}'
traits+='{..vsphereVolume.volumePath}{..cinder.volumeID}{..portworxVolume.volumeID}{..volumeName}|'
traits+='{..requests.storage}|{..storageClassName}{"\n"}'
leak() {
    awk -F'|' -v space="$space" '!why && NF {
        why = $2 != space ? "is outside " space : length($3) > 2 ? "has egress rules" : $4 ~ /true/ ? "has hostNetwork" : ""
        if (!why && ($7 != "" || split($5, drivers, " ") > gsub(/true/, "", $6))) why = "has a volume that production may use, too"
        if (!why && split($8, claims, " ") > gsub(/(^| )drill-/, "", $9)) why = "claims a volume whose storageClassName does not begin with drill-"
        if ($1 == "NetworkPolicy/coord-clone") why = "would replace ours"
        if (why) print $1, why }'
}
leak_in_manifests() { [ -z "$manifests" ] || kube create --dry-run=client --validate=false "$manifests" -o "jsonpath=$traits" | leak; }

admit_pods() {
    local found
    [ -e "$run/pods.yaml" ] || fail "pods cannot reach the clone: set drill_listen and drill_user"
    found=$(leak_in_manifests)
    [ -n "$found" ] || found=$(kube get networkpolicies -o "jsonpath={range .items[*]}$traits{end}" | sed '\,^NetworkPolicy/coord-clone|,d' | leak)
    [ -z "$found" ] || fail "$found: a drill must do without"
    # Applying an unchanged Job does nothing, so an old one that is complete would pass this drill.
    found=$(kube get networkpolicy/coord-clone --ignore-not-found -o 'jsonpath={.metadata.annotations.clone}')
    [ -z "$found" ] || grep -qF "$found" "$run/pods.yaml" || fail "$space holds what an earlier drill has left: empty it, with networkpolicy/coord-clone last"
    kube apply --server-side --force-conflicts "--filename=$run/pods.yaml"
}

# Manifests with a leak were never applied, and may name production's objects, so nothing is deleted by them.
# The policy is deleted after the last pod has ended; the pods get COORD_PODS_END_S seconds.
clear_pods() {
    local found
    found=$(leak_in_manifests)
    [ -z "$manifests" ] || [ -n "$found" ] || kube delete --ignore-not-found "$manifests"
    begin_wait
    while true; do
        found=$(kube get pods,persistentvolumeclaims,jobs -o name)
        [ -n "$found" ] || break
        [ "$(waited_s)" -lt "${COORD_PODS_END_S:-120}" ] || fail "$(wc -l <<<"$found") left in $space, first ${found%%$'\n'*}"
        sleep 1
    done
    kube delete --ignore-not-found networkpolicy/coord-clone secret/coord-clone
}

ends() { # CODE
    [ "$1" != 0 ] || return 0
    [ -z "$copier" ] || kill -- "-$copier" 2>/dev/null || true
    drop
    rmdir "$home"
}

# Nobody can connect before the promotion: a hot standby may wait for the end of a transaction that the copy will never see.
promote() {
    local said
    hidden+=$'\n'$copy/pg_tblspc # a CREATE TABLESPACE in the copy's WAL would link it to the standby's own files
    own_network "$bin/pg_ctl" start -w -t 86400 -D "$copy" -l "$log" -o '-c lease_guard.drill=on' >/dev/null 9<&- ||
        fail "the copy does not start: $(grep -m1 'FATAL\|PANIC' "$log" || tail -1 "$log")"
    rm "$copy/postmaster.opts" # pg_ctl restart would pass that setting on to a server outside the namespaces
    said=$("$bin/pg_ctl" promote -W -D "$copy" 2>&1) || ! "$bin/pg_ctl" status -D "$copy" >/dev/null || fail "the copy cannot be promoted: $said"
    begin_wait
    until "$bin/pg_isready" -q -h "$run" -p 5432 -U "$account" -d postgres; do
        "$bin/pg_ctl" status -D "$copy" >/dev/null || fail "the copy cannot be promoted: $(grep 'FATAL\|PANIC' "$log" | grep -vm1 'the database system is' || tail -1 "$log")"
        [ "$(waited_s)" -lt 86400 ] || fail "the copy has not finished its replay in a day"
        sleep 0.1
    done
}

make() {
    local size checkpoint_s as_of
    prepare
    copy_standby
    (cd "$copy" && exec setsid -f "$self" watch "$home") </dev/null &>/dev/null 9<&-
    size=$(du -sm "$copy" | cut -f1)
    configure
    [ -z "$listen" ] || configure_for_pods
    # Perhaps no commit follows the primary's last checkpoint.
    checkpoint_s=$(TZ=UTC "$bin/pg_controldata" -D "$copy" | sed -n 's/^Time of latest checkpoint: *//p' | date -uf - +%s)
    promote
    # An event trigger may need a library that the copy does not load, as pgaudit's does.
    at_copy 'SET session_replication_role = replica; CREATE SCHEMA coord_drill' || fail "the copy takes no writes"
    [ -z "$listen" ] || open_for_pods
    as_of=$(at_copy "SELECT to_char(greatest(pg_last_xact_replay_timestamp(), to_timestamp($checkpoint_s)) AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS')")
    echo "$size MB as of $as_of UTC, promoted, takes writes: host=$run"
}

if [ "$order" = admit ] || [ "$order" = clear ]; then
    kubectl=$3 space=$4 manifests=${5:-}
    [[ $space = drill-* ]] || fail "the namespace of a drill begins with drill-"
    "${order}_pods"
    exit
fi
[[ $home = /* ]] && [ -d "${home%/*}" ] || fail "there is no directory ${home%/*}"
[ "$order" != run ] || run_inside "${@:3}"
[ "$order" != watch ] || { watch_room; exit; }
[ "$order" = make ] || [ -d "$home" ] || [ -n "$(processes)" ] || { sync "${home%/*}/"; echo "nothing is left of it"; exit; }
borrowed=$([ ! -L "$home" ] && ! mountpoint -q "$home" || echo yes)
[[ $order != make || -z $borrowed ]] || fail "$home is a link or a mount point, and a drill removes it: name a directory below it"
mkdir -p "$home"
home=$(realpath "$home") copy=$home/data run=$home/run log=$home/log mark=$home/data/coord.clone
foreign=$(find "$home" -mindepth 1 -maxdepth 1 ! -name data ! -name run ! \( -name log -type f \))
refuse_foreign() { [ -z "$foreign" ] || fail "$home is not for drills alone: move ${foreign%%$'\n'*} away"; }
[[ $order = drop && -e $mark ]] || refuse_foreign # a step's stray file must not keep the copy running
exec 9<"$home" # one at a time
flock -n 9 || fail "another coord-clone is at work in $home"
case $order in
make)
    data=$3 bin=$4 account=$(id -un) rate=$6 listen=${7:-} role=${8:-}
    standby="$5 user=$account"
    database=$(at_standby 'SELECT current_database()') || fail "the standby does not answer, or does not let $account in: start it, or see its log"
    drop # what an earlier drill has left
    trap 'ends $?' EXIT
    trap 'exit 1' TERM INT HUP
    make
    ;;
drop)
    early=$(grep -sxF "$given_up" "$log") || true
    drop
    refuse_foreign
    [ -n "$borrowed" ] || rmdir "$home" # the teardown also follows a `make` that was refused
    sync "${home%/*}/"
    left=$([ -n "$borrowed" ] || ls -d "$home" 2>/dev/null || true; processes)
    [ -z "$left" ] || fail "this is left: $left"
    echo "nothing is left of it${early:+; $early}"
    ;;
*) fail "say make, run, admit, clear or drop" ;;
esac
