#!/bin/bash
# Makes an old primary a standby of the new one: `coord-rejoin DATA_DIR BIN_DIR PRIMARY LOCAL SLOTS START...`. PRIMARY and LOCAL are libpq connection strings, START is the
# program that starts the server. coordd runs it beside the server, as PostgreSQL's account, and only when the log says that another site leads. A person may run it too.
# Without START it only tries its logins at PRIMARY, which may still be a standby, checks its own settings, and changes nothing. Exit code 75: that server does not answer.
# Exit code 76: the trial has passed, but this server's files lie so that it can follow only after a clean shutdown.
# SLOTS is a list with commas: this site's replication slot, then the slots of the other sites.
#
#   stop the server without a checkpoint (which would remove WAL) -> save and list its own writes beside DATA_DIR -> pg_rewind, or a new copy -> start and stream
#
# A server that a switchover has shut down cleanly has no writes of its own, and only has to be told which primary to follow.
#
# The order of the steps keeps the data safe. A run may break off at any point and be started again:
#   - nothing is changed before the new primary has answered, is the same database, and has a checkpoint on a later timeline
#   - no row or WAL record in DATA_DIR is changed or removed before `ledger` is complete and the WAL that waits for the archive is saved
#   - while the data directory is rewritten it lies in DATA_DIR.rejoining, so nobody can start the server on it
#   - the directory comes back with standby.signal in it; a directory that a new copy replaces is deleted only when the copy streams
set -euo pipefail
callers_locale=${LC_ALL:-} callers_timeout=${PGCONNECT_TIMEOUT:-} callers_umask=$(umask)
export LC_ALL=C PGCONNECT_TIMEOUT=10
umask 077
[ -x . ] || cd / # find fails in a directory that it may not enter
# A new primary that is lost while this runs is noticed after half a minute.
data=${1%/} bin=$2 primary="keepalives_idle=10 keepalives_interval=10 tcp_user_timeout=30000 $3" local=$4
IFS=, read -ra slots <<<"${5:-}"
slot=${slots[0]:-}
start=("${@:6}")
begun=$data.rejoining lost=$data.lost
written=$begun/data copy=$begun/copy own_files=$begun/settings
settings=() # for `postgres`
wal_end=- # just after the start of the old server's last WAL record, once that is known
config_file='' # if it is not the one in DATA_DIR
parted=     # set when a standby is treated as an old primary
shared_place='' # a directory in which each of the two servers has a tablespace of its own
seal_time=946684800 # fencing/lease_guard/seal.h
unsaved='not saved, since the table was dropped, emptied or rewritten afterwards'
delayed='it follows only after its recovery_min_apply_delay: wait for that, or reset it'
fail() { echo "$*" >&2; exit 1; }

# Waits are not timed with $SECONDS: it follows the wall clock, which is often set soon after a machine has come back.
uptime_s() { local up; read -r up _ 2>/dev/null </proc/uptime || up=$SECONDS; echo "${up%.*}"; } # ProcSubset= hides the file
begin_wait() { wait_began=$(uptime_s); }
waited_s() { echo $(($(uptime_s) - wait_began)); }

# Whoever owns the database may have put functions of their own first in its search path. A standby refuses every serializable query.
options='-c search_path=pg_catalog,pg_temp -c default_transaction_isolation=read\ committed -c statement_timeout=0 -c idle_session_timeout=0'
options+=' -c client_connection_check_interval=1000' # else each trial that is killed while it waits for a lock leaves a session behind
options+=' -c jit=off' # the planner expects a thousand files in each folder, and compiling try_files then takes so long that it looks like a hung volume
ask() { PGOPTIONS=$options "$bin/psql" -XAtq "$@"; }
at_primary() { ask -d "$primary dbname=postgres" -c "$1"; }
must_answer() { # SQL. An error of the statement is told as it is, and not as a server that is away.
    local errors
    { errors=$(at_primary "$1" 2>&1 >&3); } 3>&1 || { [ $? != 2 ] || exit 75; fail "in its database postgres: $(grep -m1 ERROR <<<"$errors" || cause "$errors"); if a right is missing, grant it to the role of rejoin: at the primary"; }
}
by_replication() { ask -F ' ' -d "$primary replication=true" -c "$1"; }
cause() { sed -n '1h; /connection to .* failed: /h; $ { g; s/.*connection to server.*\(port [0-9]*\|"\) failed: *//; p }' <<<"$1"; } # of the last address that was tried
control() { "$bin/pg_controldata" -D "$1" | sed -n "s/^$2: *//p"; }
free_kilobytes() { df -Pk "$(dirname "$data")" | awk 'NR == 2 { print $4 }'; }
room() { # KILOBYTES [PURPOSE]
    local has
    has=$(free_kilobytes)
    [ "$has" -gt "$1" ] || fail "there is no room beside $data${2:+ $2}: it needs $1 kB, and has $has kB"
}
sync_tree() { find "$1" \( -type f -o -type d \) -exec sync {} +; }
number() { echo $((16#${1%/*} * 4294967296 + 16#${1#*/})); } # of a WAL position

# After pg_upgrade, bin_dir may still name the old version, whose programs misread the control file.
check_version() {
    [[ -s $data/PG_VERSION && $("$bin/pg_controldata" --version) =~ \)\ ([0-9]+) ]] || return 0
    [ "${BASH_REMATCH[1]}" = "$(<"$data/PG_VERSION")" ] ||
        fail "bin_dir has PostgreSQL ${BASH_REMATCH[1]}, but data_dir is of version $(<"$data/PG_VERSION"): correct bin_dir in the node's file, and restart coordd"
}

# --- the new primary ---

# coordd puts the address that works before the primary's name (docs/decisions/0063). In primary_conninfo that would go stale, so it stays only if the name
# does not lead to the server at once.
forget_needless_address() {
    local by_name both="^(.*host='[^,']*),[^']*' hostaddr='[^']*,('.*)\$"
    [[ $primary =~ $both ]] || return 0
    by_name=${BASH_REMATCH[1]}${BASH_REMATCH[2]}
    # pg_hba.conf may know only one address, and has a line of its own for each login.
    timeout 1 "$bin/psql" -Xw -d "$by_name replication=true" -c IDENTIFY_SYSTEM &>/dev/null || return 0
    timeout 1 "$bin/psql" -Xw -d "$by_name dbname=postgres" -c '' &>/dev/null || return 0
    primary=$by_name
}

# pg_rewind reads every file of both servers. The usual obstacles are a copy of a settings file that root has made, and the lost+found of a volume.
# PostgreSQL's own folders are left out, and a large archive is not read to its end.
try_files() {
    local answer
    answer=$(find "$data/" "$data/pg_wal/" "$data"/pg_tblspc/*/ -mindepth 1 \( -name '.*' -o -type l \) -prune -o ! -readable -print -quit \
        -o \( -name base -o -name global -o -iname 'pg_*' \) -prune 2>/dev/null) || true
    [ ! -e "$answer" ] || fail "pg_rewind could not read $answer: remove it, or let $(id -un) read it"
    answer=$(ask -v VERBOSITY=verbose -d "$primary dbname=postgres" -c "WITH RECURSIVE found(path) AS (SELECT pg_ls_dir('.', true, false) UNION SELECT 'pg_wal/lost+found'
        UNION SELECT 'pg_tblspc/' || pg_ls_dir('pg_tblspc', true, false) || '/lost+found' UNION SELECT path || '/' || pg_ls_dir(path, true, false) FROM found
        WHERE CASE WHEN path !~ '^(base|global|pg_[a-z_]*)\$' THEN (pg_stat_file(path, true)).isdir END)
        SELECT count(CASE WHEN size > 0 AND NOT isdir THEN pg_read_binary_file(path, 0, 1, true) END) FROM (TABLE found LIMIT 2000) f, pg_stat_file(path, true)" 2>&1) || true
    [[ ! $answer =~ \ 42501:\ ([^[:cntrl:]]*) ]] || fail "pg_rewind would fail at that server (${BASH_REMATCH[1]}): remove that file there, or let PostgreSQL read it"
}

# pg_rewind deletes the files that the other server lacks, also if a volume is only not mounted there. And it breaks off at a directory that this host lacks.
try_tablespaces() {
    local spaces id there place link
    spaces=$(at_primary "SELECT oid, EXISTS (SELECT FROM pg_ls_dir('pg_tblspc/' || oid, true, false) name WHERE name ^@ format('PG_%s_', current_setting('server_version_num')::int / 10000)),
        CASE WHEN oid::text IN (SELECT pg_ls_dir('pg_tblspc', true, false)) THEN pg_tablespace_location(oid) END FROM pg_tablespace WHERE oid >= 16384" 2>&1) ||
        fail "the tablespaces of that server cannot be read: $(cause "$spaces")"
    while IFS='|' read -r id there place; do
        [[ $id =~ ^[0-9]+$ ]] || continue # a warning
        link=$data/pg_tblspc/$id
        [ ! -L "$link" ] || place=$(readlink "$link")
        [[ $place != /* || -w $place ]] || fail "the directory $place of a tablespace is missing here: mount it, or create it for $(id -un)"
        [[ -L $link || -z $(find "$data/pg_tblspc/" -maxdepth 1 -lname "$place" 2>/dev/null) ]] || shared_place=$place
        [[ $there = t || -z $(find "$link/" -type f ! -path '*/pgsql_tmp/*' ! -name 't[0-9]*' -print -quit 2>/dev/null) ]] ||
            fail "that server lacks the files of the tablespace in $place, and a rewind would delete them here: mount its volume there"
    done <<<"$spaces"
}

# On an empty mount point the replay makes each table that it touches again, with zeros for the other pages, and nothing fails. Only a person may create
# the missing folder: one that is left below a mount would let every later start pass the same check of lease_guard.
check_own_volumes() {
    local link folder
    space_folders=()
    for link in "$data"/pg_tblspc/[0-9]*; do
        [[ -L $link && ${link##*/} =~ ^[0-9]+$ ]] || continue
        folder=PG_$(<"$data/PG_VERSION")_$(control "$data" 'Catalog version number')
        [ -d "$link/$folder" ] ||
            fail "the tablespace in $(readlink "$link") has no files here: mount its volume, or make a new copy; only if it held no tables, create $folder in it"
        space_folders+=("pg_tblspc/${link##*/}/$folder")
    done
}

# A rewind removes a folder that the new primary lacks. It held only temporary files (try_tablespaces). The list is known to this run
# alone, so the folders are made before the directory comes back.
restore_space_folders() {
    local folder
    for folder in "${space_folders[@]}"; do
        [[ -d $written/$folder || ! -d $written/${folder%/*} ]] || { mkdir -m 700 "$written/$folder"; sync "$written/${folder%/*}/"; }
    done
}

try_logins() {
    local answer refused_tls='certificate|private key|SSL error.*alert|support SSL'
    if ! answer=$(by_replication IDENTIFY_SYSTEM 2>&1); then
        # To pg_isready, a handshake that fails is a server that is away.
        [[ $answer =~ $refused_tls ]] || "$bin/pg_isready" -q -t 10 -d "$primary dbname=postgres" || exit 75
        fail "no replication connection: $(cause "$answer")"
    fi
    answer=$(at_primary "SELECT bool_and(has_function_privilege(f, 'EXECUTE')) FROM unnest(ARRAY['pg_ls_dir(text, boolean, boolean)', 'pg_stat_file(text, boolean)',
        'pg_read_binary_file(text)', 'pg_read_binary_file(text, bigint, bigint, boolean)']) f" 2>&1) || fail "no login to its database postgres: $(cause "$answer")"
    [ "${answer##*$'\n'}" = t ] || fail "the role may not read files for pg_rewind: repeat that GRANT of setup.sql at the primary"
    must_answer "SELECT set_config('search_path', '', true), pg_current_wal_insert_lsn() LIMIT 0" >/dev/null # pg_rewind calls these, and hardening may have revoked them
    # Nothing ends a backend that waits for a volume, so each trial would leave one more.
    answer=$(must_answer "SELECT count(*) FROM pg_stat_get_activity(NULL) WHERE state = 'active' AND query ~ 'pg_ls_dir..pg_tblspc' AND query_start < now() - interval '5 s'") || exit
    [ "$answer" = 0 ] || fail "a volume of that server may hang: an earlier look at its files has not ended"
    try_files
    try_tablespaces
    answer=$(must_answer "SELECT count(*) FILTER (WHERE slot_name <> '$slot') < current_setting('max_replication_slots')::int FROM pg_replication_slots") || exit
    [ "$answer" = t ] || fail "it has no replication slot left for this site: raise max_replication_slots there"
}

ask_primary() {
    local directory=$data answer
    [ -d "$data" ] || directory=$written
    [ -d "$directory" ] || fail "there is no directory $data"
    # An error begins with its reason; an answer comes last, after any warnings.
    answer=$(by_replication IDENTIFY_SYSTEM 2>&1) || fail "the new primary does not answer a replication connection: $(cause "$answer")"
    read -r system timeline _ <<<"${answer##*$'\n'}"
    [ "$system" = "$(control "$directory" 'Database system identifier')" ] || fail "the new primary holds another database than $directory"
    answer=$(at_primary 'SELECT pg_is_in_recovery()' 2>&1) || fail "the new primary does not answer in its database postgres: $(cause "$answer")"
    [ "${answer##*$'\n'}" = f ] || fail "the server that should be the new primary is a standby"
    # A recovery of the cluster, or a promotion by hand, may have left the log without the last failover.
    own_timeline=$(control "$directory" "\(Latest checkpoint's TimeLineID\|Min recovery ending loc's timeline\)" | sort -n | tail -1)
    [ "$own_timeline" -le "$timeline" ] ||
        fail "this server is on timeline $own_timeline and the primary on $timeline, so this one may be the newer one: compare their data before you copy it anew by hand"
    if [[ $own_timeline -eq $timeline && $directory = "$data" ]] && ! is_standby; then
        [ ! -e "$data/backup_label" ] || fail "this is a backup of the primary's timeline, so it is no old primary: if it should follow, create its standby.signal"
        fail "it is on the primary's timeline: either a copy, or two promotions use one number for two timelines. Keep the directory, and make a new copy"
    fi
}

# Prints where the new primary's history leaves that timeline. Nothing: it does not pass through it, or the server does not answer.
end_of_timeline() { by_replication "TIMELINE_HISTORY $timeline" 2>/dev/null | sed '1s/^[^ ]* //' | awk -v line="$1" '$1 == line { print $2 }' || true; }

# Fails if the directory cannot be moved aside, or if a rewind would delete what is not this server's.
check_layout() {
    local path real own mounts by_hand='after a failover this server is made a standby by hand'
    [ -e "$data/PG_VERSION" ] || fail "$data is no data directory"
    real=$(realpath "$data")
    mounts=$(findmnt -rno TARGET) || fail "findmnt cannot tell what is mounted in $data: install util-linux"
    ! mountpoint -q --nofollow "$data" || fail "$data is a mount point and cannot be moved aside: $by_hand"
    while IFS= read -r path; do # a volume for pg_wal goes along and comes back, unless a new copy is needed
        printf -v path %b "$path"
        [[ $path != "$real"/* || $path = "$real/pg_wal" ]] || fail "$path is a mount point and cannot be moved aside: $by_hand"
    done <<<"$mounts"
    for path in "$data" "$data/pg_wal" "$data"/pg_tblspc/*; do
        [ -L "$path" ] || continue
        [[ $(readlink "$path") = /* ]] || fail "$path is a relative link and cannot be moved aside: make the link absolute"
        # It would be taken for this server's own files, and be put back as it was before the rewind.
        [[ $(realpath "$path") != "$real"/* ]] || fail "$path leads into the data directory: move what it points to out of there, and correct the link"
    done
    # Servers of different major versions may share the directory of a tablespace.
    own=PG_$(<"$data/PG_VERSION")_$(control "$data" 'Catalog version number')
    path=$(find -H "$data"/pg_tblspc/[0-9]* -mindepth 1 -maxdepth 1 ! -name "$own" ! -name lost+found ! \( -type f -empty -writable \) -print -quit 2>/dev/null) || true
    [ -z "$path" ] || fail "a rewind would delete $(realpath "${path%/*}")/${path##*/}: move it out of the tablespace's directory"
    path=$(find "$data/base" "$data/global" -maxdepth 1 -name 'pgsql_tmp*' -prune -o -type l -print -quit 2>/dev/null) || true
    [ -z "$path" ] || fail "$path is a link, which neither pg_rewind nor pg_basebackup follows: $by_hand"
}

# Until the new primary has a checkpoint on its own timeline, pg_rewind of PostgreSQL 15 finds nothing to do, and the old server keeps rows that no other has.
# coord orders a checkpoint after each promotion.
may_rewrite() {
    local checkpointed
    check_layout
    try_tablespaces
    begin_wait
    while checkpointed=$(at_primary 'SELECT timeline_id FROM pg_control_checkpoint()') && [[ $checkpointed != "$timeline" && $(waited_s) -lt 600 ]]; do
        echo "waits up to ten minutes for the new primary's first checkpoint: CHECKPOINT there ends that" >"$begun/progress"
        sleep 1
    done
    [ "$checkpointed" = "$timeline" ] || fail "the new primary has not finished its first checkpoint, or does not answer"
}

# --- the old server, and what only it has ---

# Prints /proc/PID for each process whose working directory is DATA_DIR. Others may stand on a mount that hangs, so only the cache is asked, if stat can do that.
standing_in_data() {
    local cached=--cached=always
    stat $cached / &>/dev/null || cached=
    { stat $cached -Lc '%d:%i %n' /proc/[0-9]*/cwd 2>/dev/null || true; } | sed -n "s|^$(stat -Lc %d:%i "$data") \(.*\)/cwd\$|\1|p"
}

# A start that was killed at a bad moment leaves postmaster.pid empty, and then no server starts there again.
# After a power cut the number in it may be another process's, which pg_ctl would take for the server and end.
# A server, also one that is starting right now, is recognised by its working directory, which is DATA_DIR.
forget_stale_lock() {
    local lock=$data/postmaster.pid pid
    pid=$(head -1 "$lock" 2>/dev/null) || return 0
    pid=${pid#-} # a single-user server writes it negative
    [[ ! -s $lock || (-d /proc/$pid && ! /proc/$pid/cwd -ef $data) ]] || return 0
    # From another group or namespace the server's working directory cannot be seen.
    [[ ! -s $lock || -d /proc/$pid/cwd ]] || ! grep -q '(\(postgres\|postmaster\)) [^Z]' "/proc/$pid/stat" || return 0
    [ -z "$(standing_in_data)" ] || fail "somebody is starting the old server"
    rm "$lock"
}

# A backend that only computes outlives a killed postmaster, and no server starts while it holds the shared memory.
end_orphans() {
    local process
    for process in $(standing_in_data); do
        # It is looked for again, since its number may have passed to another server's process meanwhile.
        [[ $(standing_in_data)$'\n' = *$process$'\n'* ]] && grep -qsa '^postgres: ' "$process/cmdline" && kill -KILL "${process##*/}" 2>/dev/null || continue
        begin_wait
        while [[ -e $process/cwd && $(waited_s) -lt 10 ]]; do sleep 0.1; done
    done
}

last_start() { stat -c %y "$1/postmaster.opts" 2>/dev/null || true; } # a single-user server does not write that file

# coordd looks for the file before it starts this script, but a run can wait for hours at a new primary that hangs. So each stop or change asks again.
spare_broken_glass() { [ ! -e "$data/lease_guard.break_glass" ] || fail "lease_guard.break_glass is in $data, so this server may be serving clients"; }

stop_server() {
    spare_broken_glass
    if "$bin/pg_ctl" status -D "$data" >/dev/null; then
        kill -CONT "$(head -1 "$data/postmaster.pid")" # a postmaster that stands still would not hear the order to stop
        "$bin/pg_ctl" stop -w -t 60 -m immediate -D "$data" >/dev/null
    fi
    stopped_start=$(last_start "$data")
    end_orphans
    # wal_keep_size keeps our own checkpoints from removing WAL that pg_rewind has to read.
    settings+=(-c statement_timeout=0 -c temp_file_limit=-1 -c wal_keep_size=1TB -c lc_messages=C -c log_min_messages=error -c 'search_path=pg_catalog,pg_temp' -c default_transaction_read_only=off)
    # The saved rows must read back as they were. SQL_ASCII leaves them in their database's encoding.
    settings+=(-c standard_conforming_strings=on -c client_encoding=SQL_ASCII -c DateStyle=ISO -c IntervalStyle=postgres -c extra_float_digits=3)
    [ "$(<"$data/PG_VERSION")" -lt 17 ] || settings+=(-c transaction_timeout=0)
    # pg_rewind must learn whether hint bits were logged, not whether the files say so now.
    settings+=(-c "wal_log_hints=$(control "$data" 'wal_log_hints setting')")
    rm -f "$data/recovery.signal" # with it the server would promote itself
    alone template1 </dev/null
    # Only lease_guard lifts a seal for the single-user runs that follow.
    [[ -z $parted || $("$bin/postgres" -C shared_preload_libraries -D "$data" "${settings[@]}") != *lease_guard* ]] || touch -d "@$seal_time" "$data/standby.signal"
}

# Runs the SQL on standard input in the old server, in single-user mode: nobody can connect, and nothing is committed.
# It exits with 0 after an error, so only its output tells. That goes into no file, which a full disk would leave empty.
alone() { # DATABASE [ERROR]. With that error it returns 1; any other ends the rejoin.
    local log
    log=$("$bin/postgres" --single -j -D "$data" "${settings[@]}" -- "$1" 2>&1 >/dev/null) && [[ $log != *'ERROR: '* ]] && return
    [[ -z ${2:-} || $log != *"$2"* ]] || return 1
    fail "the old server cannot be read: $(sed -n '/ERROR: \|FATAL\|PANIC/ { p; q }; $p' < <(echo "$log"))"
}

# Prints "TIMELINE BEGIN END" for each of this server's timelines since its history parted from the new primary's. END is "-" for the last timeline.
branch() { # HISTORY of the new primary
    local own
    own=$(control "$data" "Latest checkpoint's TimeLineID")
    { sed '1s/^[^ ]* //; s/^/new /' <<<"$1"
      echo "new $timeline -"
      sed 's/^/old /' "$data/pg_wal/$(printf %08X $own).history" 2>/dev/null || true
      echo "old $own -"; } | awk '
        function number(lsn, part) { if (lsn == "-") return 2 ^ 64; split(lsn, part, "/"); return hex(part[1]) * 2 ^ 32 + hex(part[2]) }
        function hex(text, i, n) { for (i = 1; i <= length(text); i++) n = n * 16 + index("0123456789ABCDEF", toupper(substr(text, i, 1))) - 1; return n }
        $2 !~ /^[0-9]+$/ { next }
        $1 == "new" { ends[$2] = $3; next }
        { count++; line[count] = $2; end[count] = $3 }
        $2 in ends { if (common && ends[line[common]] != end[common]) twice = 1; common = count } # twice: two promotions have taken one number
        END {
            if (!common || twice) { print "none"; exit }
            begin = number(ends[line[common]]) < number(end[common]) ? ends[line[common]] : end[common]
            for (i = common; i <= count; i++) { if (begin != end[i]) print line[i], begin, end[i]; begin = end[i] }
        }'
}

find_parts() {
    local history=''
    [ "$timeline" = 1 ] || history=$(by_replication "TIMELINE_HISTORY $timeline") || fail "the new primary does not answer any more"
    mapfile -t parts < <(branch "$history")
}

# pg_waldump takes the size of a segment from the first one that its directory lists, and gives up if that one was made ahead and holds only zeros.
# So it gets a directory without those. A promotion may have renamed the last segment of a timeline to .partial.
link_written_segments() {
    local file first
    mkdir "$save/wal"
    for file in "$data/pg_wal/"????????????????????????; do
        ! read -rd '' -n1 first <"$file" || [ -z "$first" ] || printf '%s\0' "$file"
    done | xargs -0r ln -srt "$save/wal"
    for file in "$data/pg_wal/"*.partial; do
        [[ ! -e $file || -e $save/wal/$(basename "$file" .partial) ]] || ln -sr "$file" "$save/wal/$(basename "$file" .partial)"
    done
}
waldump() { "$bin/pg_waldump" -p "$save/wal" "$@"; }

# Prints the old server's WAL records since the histories parted. The options choose their kinds: some kinds print a user's text, which may look like a record.
own_records() { # OPTION...
    local part line begin end
    for part in "${parts[@]}"; do
        read -r line begin end <<<"$part"
        end=${end/#-/$wal_end}
        if [ "$end" != - ]; then
            waldump -t "$line" -s "$begin" -e "$end" "$@" || return
        else
            waldump -t "$line" -s "$begin" "$@" 2>"$save/end" || true # pg_waldump reports the end of the WAL as an error
        fi
    done
}

# Prints the transactions that the WAL records on standard input commit. The position of the last record goes to the file $1. An id stays text, since awk rounds large numbers.
committed() {
    awk -v file="$1" '
        function done(x) { if (!(x in printed)) print x; printed[x] }
        match($0, /lsn: [0-9A-F\/]+/) { last = substr($0, RSTART + 5, RLENGTH - 5) }
        /rmgr: Transaction/ && /desc: (COMMIT|PREPARE)/ {
            if (!match($0, /COMMIT_PREPARED [0-9]+/)) match($0, /tx: +[0-9]+/)
            split(substr($0, RSTART, RLENGTH), word, " "); done(word[2] "")
            if (match($0, /subxacts: [0-9 ]+/)) for (i = split(substr($0, RSTART + 10, RLENGTH - 10), word, " "); i > 0; i--) done(word[i] "")
        }
        END { print last > file }'
}

# A transaction whose commit was lost may have written its rows long before. Prints the records before BEGIN, from a moment on at which none of the saved transactions had
# begun. Fails when the WAL does not reach that far back.
earlier_records() { # TIMELINE BEGIN
    local size at from=$2 to next status=1
    size=$(control "$data" 'Bytes per WAL segment') at=$(number "$2")
    [ -s "$save/transactions" ] || return 0
    while at=$(((at - 1) / size * size)) && [[ $status = 1 && -e $save/wal/$(printf %08X "$1")$(segment $at "$size") ]]; do
        to=$from from=$(printf %X/%X $((at >> 32)) $((at % 4294967296)))
        next=$(waldump -t "$1" -s "$from" -e "$to" -r Standby 2>/dev/null | # it complains of a record that crosses the end
            awk '!found && match($0, /nextXid [0-9]+/) { found = 1; print substr($0, RSTART + 8, RLENGTH - 8) }') || true
        [ -z "$next" ] || ! awk -v n="$next" '($1 - n + 2 ^ 32) % 2 ^ 32 >= 2 ^ 31 { exit 1 }' "$save/transactions" || status=0 # ids wrap around
    done
    waldump -t "$1" -s "$from" -e "$2" -r Heap -r Heap2 2>/dev/null && return $status
}

# Prints "DATABASE TABLESPACE FILE BLOCKS ROWS" for the WAL records on standard input that belong to the transactions in the file $1.
# BLOCKS is an array of the blocks that hold new rows, or {} when there are 10000 or more.
changes() {
    awk -v transactions="$1" '
        BEGIN { while ((getline x < transactions) > 0) done[x ""] }
        /rmgr: Heap/ && match($0, /tx: +[0-9]+/) && split(substr($0, RSTART, RLENGTH), word, " ") && (word[2] "") in done &&
        match($0, /desc: (INSERT|UPDATE|HOT_UPDATE|DELETE|MULTI_INSERT)/) {
            operation = substr($0, RSTART + 6, RLENGTH - 6); sub(/HOT_/, "", operation); count = 1
            if (operation == "MULTI_INSERT") { match($0, /MULTI_INSERT[^0-9]*[0-9]+/); count = substr($0, RSTART, RLENGTH); gsub(/[^0-9]/, "", count); operation = "INSERT" }
            if (!match($0, /rel [0-9]+\/[0-9]+\/[0-9]+ blk [0-9]+/)) next
            split(substr($0, RSTART + 4, RLENGTH - 4), place, /[\/ ]/); file = place[2] " " place[1] " " place[3]
            sum[file, operation] += count; files[file]
            if (!((file, place[5]) in seen) && many[file] < 10000) { seen[file, place[5]] = 1; many[file]++; blocks[file] = blocks[file] "," place[5] }
        }
        END {
            for (file in files) {
                text = ""
                for (i = split("DELETE UPDATE INSERT", operations, " "); i > 0; i--) if ((file, operations[i]) in sum) text = text ", " sum[file, operations[i]] " " operations[i]
                print file, "{" (many[file] < 10000 ? substr(blocks[file], 2) : "") "}", substr(text, 3)
            }
        }' | sort
}

# In the state "shut down" everything is written. The postmaster may still wait for an archive or another receiver, possibly for ever, so it gets only 20 s.
was_ended_in_order() {
    spare_broken_glass
    [ "$(control "$data" 'Database cluster state')" = 'shut down' ] || return 1
    "$bin/pg_ctl" status -D "$data" >/dev/null || return 0
    "$bin/pg_ctl" stop -w -t 20 -m fast -D "$data" >/dev/null 2>&1 || "$bin/pg_ctl" stop -w -t 60 -m immediate -D "$data" >/dev/null 2>&1 || true
    ! "$bin/pg_ctl" status -D "$data" >/dev/null && [ "$(control "$data" 'Database cluster state')" = 'shut down' ] # and nobody was just starting it
}

# True when the old server's last record is part of the new primary's history, and the new primary still has the WAL from there on.
has_nothing_of_its_own() {
    local begin last size name offset ours
    was_ended_in_order || return 1
    find_parts
    read -r _ begin _ <<<"${parts[0]:-}"
    last=$(control "$data" 'Latest checkpoint location')
    [[ ${#parts[@]} -eq 1 && $begin = */* ]] && [ "$(number "$last")" -lt "$(number "$begin")" ] || return 1
    # Its position does not prove that: a server that came back from a snapshot writes a checkpoint of its own before the fork.
    size=$(control "$data" 'Bytes per WAL segment')
    name=$(segment "$(number "$last")" "$size") offset=$(($(number "$last") % size))
    ours=$(od -An -v -tx1 -j "$offset" -N 64 "$data/pg_wal/$(printf %08X "$own_timeline")$name" | tr -d ' \n')
    [ -n "$(at_primary "SELECT 1 FROM pg_ls_dir('pg_wal', true, false) f WHERE CASE WHEN right(f, 16) = '$name'
        THEN encode(pg_read_binary_file('pg_wal/' || f, $offset, 64, true), 'hex') = '$ours' END LIMIT 1")" ]
}

# Copies the segments of one timeline from one position to another.
save_segments() { # TIMELINE BEGIN END
    local size from to file name
    size=$(control "$data" 'Bytes per WAL segment')
    from=$(segment "$(number "$2")" "$size") to=$(segment "$(number "$3")" "$size")
    for file in "$data/pg_wal/$(printf %08X "$1")"*; do
        name=${file##*/} name=${name%.partial}
        [[ ${#name} -ne 24 || ${name:8} < $from || ${name:8} > $to ]] || cp -a "$file" "$save/"
    done
}
segment() { printf %08X%08X $(($1 / 4294967296)) $(($1 % 4294967296 / $2)); }

fork_segment() { # DIRECTORY
    local begin
    read -r _ begin _ <<<"${parts[0]}"
    segment "$(number "$begin")" "$(control "$1" 'Bytes per WAL segment')"
}

# The old timeline's segment at the fork must not be archived later: the archive may have another server's version of it. Nor does any restore need it.
spare_fork_segment() { # DIRECTORY
    local name
    name=$(printf %08X "${parts[0]%% *}")$(fork_segment "$1")
    [[ ! -e $1/pg_wal/$name ]] || touch "$1/pg_wal/archive_status/$name.done"
}

# A rewind removes the segments that still wait for the archive, and so does a standby. The new primary archives only from the segment on in which the histories parted.
save_unarchived() {
    local name status fork mode waiting=()
    fork=$(fork_segment "$data")
    mode=$("$bin/postgres" -C archive_mode -D "$data" "${settings[@]}" 2>/dev/null) || mode=off # only its start program may know where its settings are
    for name in "$data/pg_wal/"*; do
        name=${name##*/} status=$data/pg_wal/archive_status/$name
        # A .ready file is not synced, so a power cut may have lost the last one.
        [[ -e $status.ready || ($mode != off && ${#name} -eq 24 && ! -e $status.done) ]] || continue
        [[ -e $lost/unarchived/$name || (${#name} -eq 24 && ! ${name:8} < $fork) ]] || waiting+=("$name")
    done
    [ ${#waiting[@]} -gt 0 ] || return 0
    room $((${#waiting[@]} * $(control "$data" 'Bytes per WAL segment') / 1024 + 65536)) "for ${#waiting[@]} WAL files that still wait for the archive (make room, or archive them and give each a .done file in pg_wal/archive_status in place of its .ready)"
    mkdir -p "$lost/unarchived"
    for name in "${waiting[@]}"; do
        cp -a "$data/pg_wal/$name" "$begun/part"
        sync "$begun/part"
        mv "$begun/part" "$lost/unarchived/$name"
    done
    sync "$lost/unarchived" "$lost"
}

# A rewind or a new copy deletes whatever else lies in pg_wal, such as an archive that somebody keeps on that volume. Backup tools fill their caches again.
find_own_files_in_wal() {
    local file wal='^[0-9A-F]{8}([0-9A-F]{16}(\.partial|\.[0-9A-F]{8}\.backup)?|\.history)$'
    in_wal=()
    for file in "$data/pg_wal/"*; do
        case ${file##*/} in archive_status | summaries | lost+found | RECOVERY* | xlogtemp.* | walg_data | pbk_prefetch) continue ;; esac
        [[ ! -e $file || ${file##*/} =~ $wal ]] || in_wal+=("$file")
    done
    [ ${#in_wal[@]} = 0 ] || room "$(du -csk "${in_wal[@]}" | tail -1 | cut -f1)" "for ${in_wal[0]}, which a rewind would delete (you can also move it out)"
}

# move_aside gives the copy its final place. Until then the originals are in place, and a try that breaks off may be repeated.
save_own_files_in_wal() {
    rm -rf "$begun/from_wal"
    find_own_files_in_wal
    [ ${#in_wal[@]} -gt 0 ] || return 0
    mkdir "$begun/from_wal"
    cp -a "${in_wal[@]}" "$begun/from_wal/"
    sync_tree "$begun/from_wal"
}

list_unread() { # OID of a database
    awk -v oid="$1" '$1 == oid { rows = $0; sub(/^[^}]*} /, "", rows); print "not saved, since the database lacks plpgsql: database " oid ", file " $3 ": " rows }' "$save/changes"
}

# Asks the old server for the names of its tables and for the rows that the saved transactions wrote. The shell puts no table name into SQL: any user may have chosen the name.
# Planning a query may call functions of the table's owner. So indexes and statistics, whose expressions do that, are hidden; and in case there are others, the query runs as a
# role that may read this one table. All of that is rolled back.
save_rows() {
    local database name
    settings+=(-c coord.save="$save" -c coord.unsaved="$unsaved" -c constraint_exclusion=off -c lock_timeout=5s) # a prepared transaction may hold a lock, and nobody can connect to end it
    # A connection limit of -2 marks a database whose DROP was interrupted.
    alone template1 3>"$save/databases" <<<"COPY (SELECT oid, datname FROM pg_database WHERE datconnlimit <> -2) TO '/dev/fd/3'"
    while IFS=$'\t' read -r database name; do
        printf -v name %b "$name"
        grep -q "^$database " "$save/changes" || { [ $? = 1 ] || fail "cannot read $save/changes"; continue; }
        alone "$name" 'language "plpgsql" does not exist' <<'SQL' || list_unread "$database" >"$save/$database.list"
DO $do$
DECLARE
    saved text := current_setting('coord.save');
    reader text := 'coord ' || gen_random_uuid();
    changed record;
    tables text[];
    scripts text[] := '{}';
    script text;
    place text;
    columns text;
BEGIN
    FOR changed IN
        SELECT c.oid::regclass AS name, c.relnamespace::regnamespace AS schema, d.oid || '-' || word[3] AS key, word[3] AS file, word[4] AS blocks, word[5] AS rows
        FROM string_to_table(pg_read_file(saved || '/changes'), E'\n') line CROSS JOIN regexp_match(line, '^(\d+) (\d+) (\d+) (\S+) (.*)') word
            JOIN pg_database d ON d.datname = current_database() AND word[1]::oid = d.oid
            LEFT JOIN pg_class c ON c.oid = pg_filenode_relation(word[2]::oid, word[3]::oid)
        WHERE c.oid IS NULL OR (c.relkind = 'r' AND c.relnamespace <> 'pg_catalog'::regnamespace) OR c.oid = 'pg_largeobject'::regclass
    LOOP
        IF changed.name IS NULL THEN
            tables := tables || format('%s: %s, file %s: %s', current_setting('coord.unsaved'), current_database(), changed.file, changed.rows);
            CONTINUE;
        END IF;
        tables := tables || format('%s %s: %s', current_database(), changed.name, changed.rows);
        place := CASE WHEN changed.blocks <> '{}' THEN format($where$ctid = ANY (ARRAY(SELECT format('(%%s,%%s)', block, item)::tid
            FROM unnest(%L::bigint[]) block, generate_series(1, current_setting('block_size')::int / 28) item)) AND $where$, changed.blocks) END;
        -- A virtual column is computed when it is read, and that may fail for a row that could be written.
        SELECT string_agg(CASE attgenerated WHEN 'v' THEN 'NULL::' || format_type(atttypid, atttypmod) ELSE quote_ident(attname) END, ', ' ORDER BY attnum)
            INTO columns FROM pg_attribute WHERE attrelid = changed.name AND attnum > 0 AND NOT attisdropped;
        scripts := scripts || format($script$
            UPDATE pg_class SET relhasindex = false WHERE oid = %3$L::regclass; DELETE FROM pg_statistic_ext WHERE stxrelid = %3$L::regclass;
            CREATE ROLE %1$I BYPASSRLS; GRANT USAGE ON SCHEMA %2$s TO %1$I; GRANT SELECT ON %3$s TO %1$I;
            CREATE FUNCTION pg_temp.saved(text[]) RETURNS SETOF %3$s LANGUAGE plpgsql SECURITY DEFINER AS %4$L; ALTER FUNCTION pg_temp.saved OWNER TO %1$I;
            COPY (SELECT * FROM pg_temp.saved(string_to_array(pg_read_file(%5$L), E'\n'))) TO %6$L CSV HEADER$script$,
            reader, changed.schema, changed.name,
            format('BEGIN RETURN QUERY EXECUTE %L USING $1; END', format('SELECT %s FROM ONLY %s WHERE %s xmin::text = ANY ($1)', columns, changed.name, place)),
            saved || '/transactions', format('%s/%s.%s.csv', saved, left(translate(current_database() || '.' || changed.name, '/', '_'), 50), changed.key));
    END LOOP;
    tables := tables || ARRAY(SELECT format('not saved, since the transaction was only prepared: %s, %L', database, gid) FROM pg_prepared_xacts
        WHERE database = current_database() AND transaction::text = ANY (string_to_array(pg_read_file(saved || '/transactions'), E'\n')));
    FOREACH script IN ARRAY scripts LOOP
        EXECUTE script;
        ROLLBACK; -- also undoes whatever the owner's functions have prepared for the superuser to run into
    END LOOP;
    EXECUTE format('COPY (SELECT unnest(%L::text[])) TO %L', tables, saved || '/' || (SELECT oid FROM pg_database WHERE datname = current_database()) || '.list');
END $do$
SQL
    done <"$save/databases"
    awk -v unsaved="$unsaved" 'NR == FNR { known[$1]; next } # database 0 is the shared catalogs
        $1 != 0 && !($1 in known) { rows = $0; sub(/^[^}]*} /, "", rows); print unsaved ": dropped database " $1 ", file " $3 ": " rows }' "$save"/{databases,changes} >"$save/0.list"
}

# A transaction whose PREPARE has reached the new primary still waits there. One that was prepared later does not, and its id may be another's there.
still_prepared() {
    local ids
    ids=$(own_records -r Transaction | awk '
        /desc: PREPARE/ { match($0, /tx: +[0-9]+/); split(substr($0, RSTART, RLENGTH), word, " "); own[word[2] ""]; next }
        match($0, /desc: COMMIT_PREPARED [0-9]+/) && !((id = substr($0, RSTART + 22, RLENGTH - 22)) in own) { print id }' | paste -sd,)
    [ -z "$ids" ] || at_primary "SELECT format('still prepared at the new primary. Do not enter its rows again; run there in database %I: COMMIT PREPARED %L', database, gid)
        FROM pg_prepared_xacts WHERE transaction::text = ANY ('{$ids}')"
}

save_tail() {
    local line begin end part last doubt=
    wal_end=-
    find_parts
    [ "${parts[0]:-none}" != none ] || fail "its history and the new primary's have nothing in common, or use one number for two timelines"
    read -r line begin _ <<<"${parts[0]}"
    save=$lost/timeline-$line-from-${begin/\//-}
    ln -sfn "$save" "$begun/saved"
    echo "$timeline" >"$begun/timeline"
    [ ! "$save/ledger" -nt "$data/postmaster.opts" ] || return 0 # and the server has not run since
    # The server may have removed WAL since an earlier try, so what that try has saved stays until this one is complete.
    [ ! -e "$save/ledger" ] || { rm -rf "$save.earlier"; mv -T "$save" "$save.earlier"; }
    rm -rf "$save"
    last=$(control "$data" 'Latest checkpoint location')
    room $((($(number "$last") - $(number "$begin")) / 512 + 65536)) # the WAL, and as much for the rows
    mkdir -p "$save"
    for part in "${parts[@]}"; do
        read -r line begin end <<<"$part"
        save_segments "$line" "$begin" "${end/#-/$last}"
    done
    link_written_segments
    own_records -r Transaction -r XLOG | committed "$save/last" >"$save/transactions"
    end=$(cat "$save/last") # empty when no record could be read
    [ "$(number "${end:-0/0}")" = "$(number "$last")" ] || fail "what only it has cannot be read to its end: $(tail -1 "$save/end")"
    # From here on the end is known, so each error of pg_waldump counts. Without a transaction there may be no record before that end.
    # A range that ends at a segment's first record is an error to pg_waldump, so this one includes that record's header of 24 bytes.
    end=$(($(number "$last") + 24))
    [ ! -s "$save/transactions" ] || printf -v wal_end %X/%X $((end >> 32)) $((end % 4294967296))
    read -r line begin _ <<<"${parts[0]}"
    { earlier_records "$line" "$begin" || : >"$save/doubt"; own_records -r Heap -r Heap2; } | changes "$save/transactions" >"$save/changes"
    [ ! -e "$save/doubt" ] || doubt=" (rows that they wrote before $begin may be missing: that WAL is gone)"
    save_rows
    still_prepared >"$save/prepared.list"
    [ ! -s "$save/prepared.list" ] || doubt+=" (some are still prepared at the new primary)"
    ! grep -q '^not saved, ' "$save"/*.list || doubt+=" (some rows are only in the saved WAL)"
    [[ -z $doubt || ! -d $save.earlier || -e $save.first ]] || mv -T "$save.earlier" "$save.first"
    [ ! -d "$save.first" ] || doubt+=" (an earlier try may have saved more, in $save.first)"
    { echo "$(wc -l <"$save/transactions") transactions that only $data had, from ${parts[*]/%-/$last}$doubt: see $save"; cat "$save"/*.list; } >"$save/ledger.new"
    rm -rf "$save"/{changes,databases,doubt,end,last,wal} "$save"/*.list
    sync "$save"/*
    mv "$save/ledger.new" "$save/ledger"
    sync "$save" "$lost"
    rm -rf "$save.earlier"
}

# --- the directory ---

# Keeps this server's settings, and any other files that somebody has put beside PostgreSQL's own.
keep_own_files() {
    local name file
    rm -rf "$own_files.new" "$own_files"
    mkdir "$own_files.new"
    for name in "$data"/{*,.[!.]*}; do
        [[ ${name##*/} != .* || -r $name ]] || continue # also an editor's swap file that belongs to root
        name=${name##*/}
        case $name in
        pg_commit_ts | pg_dynshmem | pg_logical | pg_multixact | pg_notify | pg_replslot | pg_serial | pg_snapshots | pg_stat | pg_stat_tmp) continue ;;
        pg_subtrans | pg_tblspc | pg_twophase | pg_wal | pg_xact | pg_tde) continue ;; # the last is an extension's, and follows the WAL
        base | global | PG_VERSION | postmaster.* | .s.PGSQL.* | *.signal | backup_label* | backup_manifest | tablespace_map | current_logfiles) continue ;;
        esac
        file=$(find "$data/$name" -type d ! -writable ! -empty -print -quit) || file=$data/$name
        [ -z "$file" ] || fail "pg_rewind may have to write into $file: let $(id -un) do so, or move it out of the data directory"
        [ ! -d "$data/$name" ] || room $((2 * $(du -sk "$data/$name" | cut -f1))) "for two copies of its folder $name"
        cp -a "$data/$name" "$own_files.new/"
        # The copy of root's key belongs to us, and PostgreSQL takes a key of its own only if the group cannot read it.
        find "$data/$name" -type f ! -uid "$UID" ! -perm -o=r -print0 | while IFS= read -rd '' file; do chmod g= "$own_files.new/${file#"$data"/}"; done
    done
    sync_tree "$own_files.new" # a rewind overwrites the originals
    mv "$own_files.new" "$own_files"
    sync "$begun"
}

# From the last start's command line, by the same rules as fencing/preload.c. Its -D may name a directory that holds only settings.
find_settings() {
    local options libraries name named='config[-_]file=([^"]*)' directory='"-D" "(/[^"]*)'
    options=$(cat "$data/postmaster.opts" 2>/dev/null) || true
    if [[ $options =~ $named ]]; then
        config_file=${BASH_REMATCH[1]}
    elif [[ $options =~ $directory && -e ${BASH_REMATCH[1]}/postgresql.conf && (! -e ${BASH_REMATCH[1]}/PG_VERSION || ! -e $data/postgresql.conf) ]]; then
        config_file=${BASH_REMATCH[1]}/postgresql.conf
    fi
    [ -z "$config_file" ] || settings+=(-c "config_file=$config_file")
    # Crash recovery fails with less than the server had when it made its slots, origins and prepared transactions.
    for name in wal_level max_replication_slots max_active_replication_origins max_prepared_transactions max_locks_per_transaction; do
        [[ ! $options =~ .*(${name//_/[-_]}=[^\"]*) ]] || settings+=(-c "${BASH_REMATCH[1]}")
    done
    [[ $options =~ .*(shared[-_]preload[-_]libraries=.*)\" ]] || return 0
    libraries=${BASH_REMATCH[1]}
    settings+=(-c "${libraries%%'" "'*}")
}

# Prints the value at the next start. Nothing: there is none, or the files are in a place that only the start program knows.
setting() { [[ -z $config_file && ! -e $data/postgresql.conf ]] || "$bin/postgres" -C "$1" -D "$data" "${settings[@]}" "${@:2}"; }

# `sed -i` renames a file that is not on the disk yet, so a power cut could leave it empty, and lose every ALTER SYSTEM.
filter_auto_conf() { # in DIRECTORY, through COMMAND...
    local file=$1/postgresql.auto.conf
    # has_parted is a condition, and `set -e` does not act in what it calls.
    cp -p "$file" "$file.new" && "${@:2}" <"$file" >"$file.new" && sync "$file.new" && mv -T "$file.new" "$file" || fail "cannot write $file.new"
}

# A primary ignores the target of a restore of long ago. A standby would stop there, promote itself, and put a false timeline into the archive.
# A line that only overrides a target in another file stays.
no_target="= *'\(latest\)\?'"
own_targets() { sed -n "/$no_target/d; /^recovery_target/p" "$data/postgresql.auto.conf" 2>/dev/null; }
forget_recovery_target() { [ -z "$(own_targets)" ] || filter_auto_conf "$data" sed "/$no_target/b; /^recovery_target/d"; }

# Fails for a setting that keeps a standby from following, or from taking logins. What forget_recovery_target will remove at a primary does not count.
check_settings() {
    local name value
    for name in recovery_target{,_lsn,_name,_time,_xid,_timeline}; do
        if is_standby || ! grep -q "^$name\b" <<<"$(own_targets)"; then
            value=$(setting "$name")
        else # that line may hide another file's, which shows in a directory without postgresql.auto.conf
            value=$(setting "$name" -c "data_directory=$data/global" -c log_min_messages=fatal)
        fi
        [ "${value:-latest}" = latest ] || fail "as a standby it would stop following: remove $name from its settings"
    done
    [ "$(setting hot_standby)" != off ] || grep -qs 'hot[-_]standby=' "$data/postmaster.opts" || fail "as a standby it would take no logins: set hot_standby = on"
}

# A primary ignores a delay. A standby starts no WAL receiver while it waits one out, and a synchronous service then takes no writes.
# Only the trial objects, so that a site with a delay on purpose still gets its standby back.
check_delay() {
    local delay_ms
    delay_ms=$(setting recovery_min_apply_delay)
    is_standby || [ "${delay_ms:-0}" -lt 10000 ] || fail "as a standby it would lag by $((delay_ms / 1000)) s: reset its recovery_min_apply_delay"
}

# A reload passes over a pg_hba.conf with a bad line, but a start does not. A line that has both a type and an error only never matches.
check_hba() {
    local line right='' sql='SELECT coalesce(min(line_number), 0) FROM pg_hba_file_rules() WHERE type IS NULL'
    local -x PGCONNECT_TIMEOUT=2
    line=$(at_standby "$sql")
    [ -n "$line" ] || right=$(at_standby "SELECT has_function_privilege('pg_hba_file_rules()', 'EXECUTE')")
    [ "$right" != f ] || fail "the role of conninfo may not execute pg_hba_file_rules(): repeat that GRANT of setup.sql at the primary"
    if [ "$right" = t ]; then
        line=$(at_standby "$sql") # the first login may only have been slow
        [ -n "$line" ] || fail "it would not start again: let its account read pg_hba.conf (see pg_hba_file_rules)"
    fi
    [ "${line:-0}" = 0 ] || fail "it would not start again: correct line $line of its pg_hba.conf (see pg_hba_file_rules)"
}

# A standby does not start with a lower limit than its primary runs with. A value on the command line is known only to the start program.
check_limits() {
    local limits name theirs own
    limits=$(must_answer "SELECT name, setting FROM pg_settings WHERE name IN ('max_connections', 'max_worker_processes', 'max_wal_senders',
        'max_prepared_transactions', 'max_locks_per_transaction')") || exit
    while IFS='|' read -r name theirs; do
        ! grep -qs "${name//_/[-_]}=\|\"-N" "$data/postmaster.opts" || continue
        own=$(setting "$name")
        [ "${own:-$theirs}" -ge "$theirs" ] || fail "as a standby it needs $name = $theirs, but its next start has $own"
    done <<<"$limits"
}

# The interval is the one that a sever or a promotion has left (postgres/sever.h). The last line may lack its end.
# Without a dbname, sync_replication_slots copies nothing, and the copies that exist keep WAL and cannot be dropped.
name_primary() {
    local conninfo="dbname=postgres ${primary//\\/\\\\}"
    sed -e "/^primary_conninfo\|^primary_slot_name\|^wal_retrieve_retry_interval = '99ms'/d" -e '$a\' || return
    printf "primary_conninfo = '%s'\nprimary_slot_name = '%s'\n" "${conninfo//\'/\'\'}" "$slot"
}

follow_primary() { # in DIRECTORY
    local name
    spare_broken_glass
    if [ "$1" != "$data" ]; then
        [ ! -d "$own_files" ] || find "$1/" -maxdepth 1 -type f -name '*.conf' -delete # include_if_exists would find those that only the other site has
        for name in "$own_files"/{*,.[!.]*}; do
            [[ -e $name || -L $name ]] || continue
            rm -rf "${1:?}/${name##*/}" # a directory of settings must not keep the other site's files
            cp -a "$name" "$1/"
            sync_tree "$1/${name##*/}"
        done
    fi
    touch "$1/postgresql.auto.conf"
    filter_auto_conf "$1" name_primary
    touch "$1/standby.signal"
    sync "$1/standby.signal" "$1"
}

# Nobody streams from here any more, so the other sites' slots would keep WAL until the disk is full. The server is stopped, and removes *.tmp when it starts.
drop_slots() {
    local name
    for name in "${slots[@]}"; do
        [ ! -f "$data/pg_replslot/$name/state" ] || mv -T "$data/pg_replslot/$name" "$data/pg_replslot/$name.tmp"
    done
}

# The new primary would compile the query that lists its files, which takes half a second, far longer than running it.
# The session is idle while pg_rewind reads this server's WAL.
rewind() { PGOPTIONS="-c jit=off -c idle_session_timeout=0" "$bin/pg_rewind" -D "$1" --source-server="$primary dbname=postgres" "${@:2}"; }

# pg_rewind sees a link here, but at the new primary only what the link points to. It says so once it knows that a rewind is needed.
other_type='file "([^"]*)" is of different type in source and target'

# True if the dry run ended at a link that can be taken away. It has read no file then, so try_files makes up for that. Behind a link to a
# directory may lie a whole archive, which pg_rewind would fetch and pg_basebackup does not.
only_links_are_in_the_way() { # PLAN
    [[ $1 =~ $other_type && -L $own_files/${BASH_REMATCH[1]} ]] || return 1
    local link
    while IFS= read -rd '' link; do [ ! -d "$data/$link" ] || return 1; done < <(find "$own_files" -type l -printf '%P\0')
    try_files
}

# From now on nobody can start a server in DATA_DIR; a server that was started a moment ago goes on running.
# A new copy takes hours. A server that has run and ended in that time may hold writes that are not saved.
move_aside() {
    spare_broken_glass
    [ ! -d "$begun/from_wal" ] || { mkdir -p "$lost"; mv -T --backup=numbered "$begun/from_wal" "$from_wal"; sync "$lost"; }
    mv -T --backup=numbered "$data" "$written" # an earlier rejoin that a person completed has left its directory there
    if [[ -e $written/postmaster.pid || $(last_start "$written") != "$stopped_start" ]]; then
        mv -T "$written" "$data"
        fail "somebody has started the old server again meanwhile"
    fi
    sync "$begun" "$(dirname "$data")" # or a power cut could bring a half rewound server back to DATA_DIR
}

# The rewound server replays from where the last common checkpoint began. pg_rewind removes that WAL unless the new primary still has it, so links keep it.
# If pg_wal is on another file system, the newest segments are copied, into at most half of the room that the rewind leaves. has_wal judges the result.
rewind_keeping_wal() { # PLAN
    local plan=$1 file fork size copies=0 needed='need to copy ([0-9]+) MB'
    fork=$(fork_segment "$written") size=$(control "$written" 'Bytes per WAL segment')
    rm -rf "$begun/wal"
    mkdir "$begun/wal"
    for file in "$own_files"/{*,.[!.]*}; do # pg_rewind would break off at a link or a read-only file, and follow_primary puts these back
        file=$written/${file##*/}
        [[ ! -e $file && ! -L $file ]] || find "$file" \( -type l -o ! -writable \( -type f -o -type d -empty \) \) -delete
    done
    [[ $plan =~ $needed ]] || plan=$(rewind "$written" --dry-run --progress 2>&1) || true # such a link has ended the first dry run early
    [[ ! $plan =~ $needed ]] || copies=$((($(free_kilobytes) - BASH_REMATCH[1] * 1024) * 512 / size))
    while IFS= read -rd '' file; do
        [[ ! ${file: -16} < $fork ]] || ln "$file" "$begun/wal/" 2>/dev/null || { ((copies-- > 0)) && cp -p "$file" "$begun/wal/"; } || break
    done < <(printf '%s\0' "$written/pg_wal/"???????????????????????? | sort -rz)
    cp -r "$written/pg_wal/archive_status" "$begun/wal/.status"
    rewind "$written" >/dev/null
    for file in "$begun/wal/"*; do # pg_rewind empties a file before it fetches it, and the new primary may have removed it by then
        [[ ! -e $file || -e $written/pg_wal/${file##*/} || $(stat -c %s "$file") != "$size" ]] || { mv "$file" "$written/pg_wal/"; sync "$written/pg_wal/${file##*/}"; }
        # Else it would be archived again after a failback, and a command that refuses to overwrite would fail on it for ever.
        [[ ! -e $begun/wal/.status/${file##*/}.done || ! -e $written/pg_wal/${file##*/} || -e $written/pg_wal/archive_status/${file##*/}.ready ]] ||
            touch "$written/pg_wal/archive_status/${file##*/}.done"
    done
    spare_fork_segment "$written"
    sync "$written/pg_wal/"{,archive_status}
    rm -r "$begun/wal"
}

# A standby needs all WAL from the start of that checkpoint up to where its slot takes over. pg_rewind checks none of it, and passes over a segment that the
# new primary removes meanwhile.
has_wal() { # POSITION from which the slot keeps WAL
    local line fork size at end file
    read -r line fork _ <<<"${parts[0]}"
    size=$(control "$written" 'Bytes per WAL segment')
    read -r at file < <(sed -n 's/^START WAL LOCATION: \(.*\) (file \(.*\))/\1 \2/p' "$written/backup_label")
    [ -f "$written/pg_wal/$file" ] || return 1
    at=$(($(number "$at") / size)) fork=$(($(number "$fork") / size)) end=$(($(number "$1") / size))
    for (( ; at <= fork || at <= end; at++)); do
        for file in "$written/pg_wal/"????????"$(segment $((at * size)) "$size")"; do :; done # the last has the highest timeline
        [[ -e $file && ($at -lt $fork || ${file##*/} > $(printf %08X "$line")z) ]] || return 1
    done
}

links_of() { find "$1" "$1/pg_wal" "$1/pg_tblspc/"* -maxdepth 0 -type l -printf '%p ' 2>/dev/null || true; }

# For the trial: where copy_anew would refuse, the settings must let pg_rewind work.
check_rewind() {
    local only="and with links or a volume in $data no new copy is made"
    [ -n "$(links_of "$data")" ] || mountpoint -q --nofollow "$data/pg_wal" || return 0
    [[ $(control "$data" 'wal_log_hints setting') != off || $(control "$data" 'Data page checksum version') != 0 ]] ||
        fail "pg_rewind needs wal_log_hints = on at every server, $only"
    [ "$(at_primary 'SHOW full_page_writes' 2>/dev/null)" != off ] || fail "pg_rewind needs full_page_writes = on at every server, $only"
}

copy_anew() { # from DIRECTORY, which stays until the copy streams
    local elsewhere
    elsewhere=$(links_of "$1")
    [ -z "$elsewhere" ] || fail "pg_rewind cannot do it ($why), and a new copy has to be made by hand, since these are links: $elsewhere"
    ! mountpoint -q --nofollow "$1/pg_wal" || fail "pg_rewind cannot do it ($why), and a new copy has to be made by hand, since $1/pg_wal is a mount point: unmount it there first"
    # Servers side by side would each count the same free space as their own. The lock lasts until the old directory is gone.
    exec 8<"${data%/*}/"
    echo "waits up to an hour for the copy of another server in ${data%/*}" >"$begun/progress"
    flock -w 3600 8 || fail "another server in ${data%/*} has been copying for an hour, and this one waits its turn: see the progress file of each *.rejoining there"
    room "$(du -sk "$1" | cut -f1)"
    PGOPTIONS='-c client_min_messages=warning' "$bin/pg_basebackup" -D "$copy" -c fast -S "$slot" -d "$primary" --progress >"$begun/progress" 2>&1 ||
        fail "$(grep -m1 error: "$begun/progress" || tail -1 "$begun/progress")"
    # pg_basebackup leaves a link out with only a warning, in the server's language, and such a copy starts and streams.
    ! elsewhere=$(grep -Eom1 '\./(base|global)/[[:alnum:]_./]+' "$begun/progress") ||
        fail "the copy lacks $elsewhere, which is a link at the new primary: copy that server by hand, with what its links point to"
    follow_primary "$copy"
    [ "$1" = "$written" ] || move_aside
    mv -T "$copy" "$data"
}

# Prints the query for the timeline that the standby receives. A receiver is `streaming` from its login on, also while it asks for WAL that is gone.
# So it must have got a message, which makes its two times differ; unless the new primary has nothing to send.
streamed_timeline() {
    local end
    end=$(at_primary 'SELECT pg_current_wal_flush_lsn()') || fail "the new primary does not answer any more"
    echo "SELECT received_tli FROM pg_stat_wal_receiver WHERE status = 'streaming' AND (last_msg_send_time <> last_msg_receipt_time OR receive_start_lsn = '$end')"
}

# Prints the standby's answer, or nothing if it gives none. Another server's answer would have the old directory deleted before its copy streams.
at_standby() {
    local pid answer
    { read -r pid && read -r answer; } < <(ask -F ' ' -d "$local" -c "SELECT max(pid) FROM pg_stat_get_activity(NULL) WHERE backend_type = 'checkpointer'" -c "$1" 2>/dev/null) || true
    [ -n "$pid" ] || return 0
    [[ ! -O /proc/$pid || -G /proc/$pid ]] || fail "the server runs with another group than coordd: on Debian, run chgrp $(id -gn) $data and restart the server"
    [ "/proc/$pid/cwd" -ef "$data" ] || fail "conninfo leads to another server than the one in data_dir: correct it under local:, and restart coordd"
    echo "${answer:-}"
}

await_streaming() {
    local seen query
    begin_wait
    while "$bin/pg_ctl" status -D "$data" >/dev/null; do
        query=$(streamed_timeline)
        seen=$(at_standby "SELECT CASE WHEN pg_is_in_recovery() THEN ($query) ELSE -1 END")
        [ "$seen" != "$timeline" ] || return 0
        [ "$seen" != -1 ] || fail "somebody has started the old server again meanwhile"
        [[ $(waited_s) -lt 20 || $(replay_waits_for) != RecoveryApplyDelay ]] || fail "$delayed"
        [ "$(waited_s)" -lt 900 ] || fail "it runs as a standby, and receives nothing: see its own log; if WAL 'has already been removed', make a new copy"
        sleep 0.5
    done
    check_limits
    fail "the server has ended again: its own log has the reason, or the journal of its unit"
}

# The server would keep this script's variables for its life, and give its own connections that timeout.
run_start() (
    LC_ALL=$callers_locale PGCONNECT_TIMEOUT=$callers_timeout
    umask "$callers_umask"
    [ -n "$LC_ALL" ] || unset LC_ALL
    [ -n "$PGCONNECT_TIMEOUT" ] || unset PGCONNECT_TIMEOUT
    exec "${start[@]}" 8<&- 9>&- >&2
)

# The start program may give up waiting while the server still replays.
start_server() {
    "$bin/pg_ctl" status -D "$data" >/dev/null || run_start || "$bin/pg_ctl" status -D "$data" >/dev/null || { check_limits; exit 1; }
}

replay_waits_for() { at_standby "SELECT coalesce(wait_event, '-') FROM pg_stat_get_activity(NULL) WHERE backend_type = 'startup'"; }

# True when the server runs and for 20 s neither streams nor replays. 2 s are enough once it has replayed past the end of its timeline and finds no more WAL:
# writes may be waiting for it. A standby that follows through a slow archive is past that end, too.
stands_still() {
    local seen query position before='' patience=20 fork
    fork=$(end_of_timeline "$own_timeline")
    begin_wait
    while [ "$(waited_s)" -lt $patience ]; do
        query=$(streamed_timeline) || exit
        seen=$(at_standby "SELECT coalesce(($query), 0), pg_last_wal_replay_lsn()") || exit
        read -r seen position <<<"$seen"
        [ "${seen:-0}" != "$timeline" ] || return 1
        [ "${position:-}" = "$before" ] || { begin_wait; before=${position:-} patience=20; }
        [[ -z $fork || -z $before || $(number "$before") -le $(number "$fork") || $(replay_waits_for) != RecoveryRetrieveRetryInterval ]] || patience=2
        sleep 0.5
    done
    [ -n "$before" ]
}

# A person holds the replay up to rescue rows. A restart would end a pause, and a rewind would pass over a delay.
spare_held_replay() {
    case $(replay_waits_for) in
    RecoveryPause) fail "its replay is paused, and a restart would resume it: SELECT pg_wal_replay_resume() there" ;;
    RecoveryApplyDelay) fail "$delayed" ;;
    '') fail "the standby does not say whether a person holds its replay up" ;;
    esac
}

# A standby that has received more than the new primary can never follow it. A dry run of pg_rewind tells that case from other reasons for standing still.
has_parted() {
    local plan
    spare_broken_glass
    "$bin/pg_ctl" stop -w -t 60 -m fast -D "$data" >/dev/null || fail "the standby does not stop"
    ! plan=$(rewind "$data" --dry-run 2>&1) || { ! grep -q 'no rewind required' <<<"$plan"; return; }
    ! grep -q 'could not find previous WAL record' <<<"$plan" || fail "its WAL is not the primary's, as after a restore there: make a new copy"
    [[ ! $plan =~ $other_type ]] || return 0
    forget_recovery_target
    start_on_own_timeline
    ! stands_still || fail "it does not follow, and pg_rewind cannot tell why: $(tail -1 <<<"$plan")"
    return 1
}

# lease_guard keeps a seal only at a server that is out of recovery, so stop_server writes it. If the run fails before that, the server is a standby again.
treat_as_old_primary() {
    spare_broken_glass
    parted=1
    trap '[[ ! -d $data || -e $data/standby.signal || -e $data/lease_guard.break_glass ]] || touch "$data/standby.signal"' EXIT
    rm -f "$data/recovery.signal" # alone it would make coordd take this for a person's restore
    rm "$data/standby.signal"
}

# A standby that knows the new timeline aims at it from its start. If it has parted, it then fails to start, or passes over what only it has.
# Without the file it replays all that it has, and then fetches the file again; unless a restore_command brings it back first.
start_on_own_timeline() {
    local file
    for file in "$data"/pg_wal/*.history; do
        [[ ! -e $file || ! ${file##*/} > $(printf %08X.history "$own_timeline") ]] || rm "$file"
    done
    start_server
}

# Its writes were saved from where it had parted from an earlier new primary. If this one has less, the rest is only in the directory that was moved aside.
has_more_than_was_saved() { # SAVE
    local end
    ! grep -qsx "$timeline" "$begun/timeline" || return 1
    [[ -d $written && $1 =~ /timeline-([0-9]+)-from-([0-9A-F]+)-([0-9A-F]+)$ ]] || return 1
    end=$(end_of_timeline "${BASH_REMATCH[1]}")
    [ "$(number "${end:-0/0}")" -lt "$(number "${BASH_REMATCH[2]}/${BASH_REMATCH[3]}")" ]
}

# A primary has a standby.signal too, its seal; the file's modification time tells the two apart.
is_standby() { [ -e "$data/standby.signal" ] && [ "$(stat -c %Y "$data/standby.signal")" != "$seal_time" ]; }

check_version
[[ ! -e $data/postgresql.auto.conf || -w $data/postgresql.auto.conf ]] || fail "it could not be pointed at a primary: let $(id -un) write $data/postgresql.auto.conf"
[ ${#start[@]} -gt 0 ] || { try_logins; find_settings; check_settings; check_limits; check_delay; check_hba; (check_layout; check_rewind; find_own_files_in_wal) || exit 76; exit; }
forget_needless_address
ask_primary
from_wal=$lost/pg_wal-before-timeline-$timeline
mkdir -p "$begun"
exec 9>"$begun/lock"
flock -n 9 || fail "another coord-rejoin is at work in $data"
rm -rf "$copy" # of a try that broke off: it takes the room that this one needs
forget_stale_lock
# The slot keeps the WAL from now on. A slot without a position, or one that was invalidated, keeps none, and may never do so again.
at_primary "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '$slot' AND NOT active AND (restart_lsn IS NULL OR wal_status = 'lost');
    SELECT pg_create_physical_replication_slot('$slot', true) WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = '$slot')" >/dev/null
check_own_volumes
why='an earlier try broke off' how=copied
# Somebody may have started it as a primary just before an earlier run gave it the file.
! is_standby || [ "$(at_standby 'SELECT pg_is_in_recovery()')" != f ] || treat_as_old_primary
if is_standby; then # an earlier run got this far, perhaps following another primary
    how='it is a standby'
    follow_primary "$data"
    "$bin/pg_ctl" reload -D "$data" >/dev/null 2>&1 || start_on_own_timeline
    if stands_still; then
        spare_held_replay
        at_standby CHECKPOINT >/dev/null # else a start after a crash would take the new timeline, and pass over what only it has
        may_rewrite
        if has_parted; then treat_as_old_primary; else forget_recovery_target; fi
    fi
fi
find_settings
is_standby || [ ! -d "$data" ] || { forget_recovery_target; check_settings; }
if is_standby; then
    :
elif [ -d "$data" ] && has_nothing_of_its_own; then
    how='not rewound: it had nothing of its own'
    spare_broken_glass
    save_unarchived
    spare_fork_segment "$data"
    drop_slots
    follow_primary "$data"
elif [ -d "$data" ]; then
    may_rewrite
    stop_server
    save_tail
    save_unarchived
    save_own_files_in_wal
    keep_own_files
    # pg_rewind copies the primary's control file, and every page without a checksum would then count as damaged.
    checksums=$(at_primary 'SHOW data_checksums') || fail "the new primary does not answer in its database postgres"
    if [ "$checksums" = on ] && [ "$(control "$data" 'Data page checksum version')" != 1 ]; then
        why='only the new primary has data checksums'
        copy_anew "$data"
    elif plan=$(rewind "$data" --dry-run --progress 2>&1) || only_links_are_in_the_way "$plan"; then
        how=rewound
        if ! grep -q 'no rewind required' <<<"$plan"; then
            [ -z "$shared_place" ] || fail "the two servers have different tablespaces in $shared_place, and pg_rewind would break off: make a new copy"
            slot_begins=$(at_primary "SELECT coalesce(min(restart_lsn), pg_current_wal_flush_lsn() - 1) FROM pg_replication_slots WHERE slot_name = '$slot'") ||
                fail "the new primary does not answer any more"
            move_aside
            rewind_keeping_wal "$plan"
            if has_wal "$slot_begins"; then
                restore_space_folders
                follow_primary "$written"
                mv -T "$written" "$data"
            else
                how=copied why='the new primary has removed WAL that it needs'
                copy_anew "$written"
            fi
        else
            spare_broken_glass
            spare_fork_segment "$data"
            drop_slots
            follow_primary "$data"
        fi
    else
        why=$(tail -1 <<<"$plan")
        # A new copy would not cure a missing privilege, a network failure or a shortage of this host. The server's own words may be in any language.
        ! grep -qi 'permission denied\|could not fetch\|while fetching\|connection to server\|on source server' <<<"$plan" || fail "pg_rewind: $why"
        ! shortage=$(grep -im1 'too many open files\|out of memory\|cannot allocate\|temporarily unavailable' <<<"$plan") || fail "$shortage"
        copy_anew "$data"
    fi
else
    copy_anew "$written"
fi
# After an error in $(( )), bash leaves the whole `if` and goes on here, whatever `set -e` says.
is_standby || fail "it was not made a standby, so it is not started; run coord-rejoin by hand to see why"
start_server
await_streaming
save=$(readlink "$begun/saved" || true) # an earlier run may have saved it
kept=
! has_more_than_was_saved "$save" || kept=$save.directory
[ -f "$save/ledger" ] || save=           # unless that run failed, and a person has done the rest
said=$([ -z "$save" ] || head -1 "$save/ledger")
[[ $said != '0 transactions '* ]] || { rm -rf "$save"; said=${said%%: see *}; }
! mountpoint -q --nofollow "$written/pg_wal" || fail "it streams, but a volume is still mounted at $written/pg_wal: unmount it there"
[ -z "$kept" ] || { mkdir -p "$lost"; mv -T --backup=numbered "$begun" "$kept"; said+="${said:+; }this primary lacks older writes, too: their WAL is in $kept, with all else that is left of the old directory"; }
# status warns while a file `unread` exists. The canary's row is lost in most failovers, and nobody misses it.
[ ! -f "$save/ledger" ] || awk 'NR > 1 && !/ coord\.canary: / { exit 1 }' "$save/ledger" || touch "$save/unread"
[ -z "$kept" ] || touch "$kept/unread"
rm -rf "$begun"
rmdir "$lost" 2>/dev/null || true
[ ! -d "$lost/unarchived" ] || said+="${said:+; }WAL that it had not archived is in $lost/unarchived: archive it, or take a new base backup"
[ ! -d "$from_wal" ] || said+="${said:+; }your own files from pg_wal are in $from_wal"
[ "$how" != copied ] || said+="${said:+; }why it was not rewound: $why"
echo "$how; it streams on timeline $timeline${said:+; $said}"
