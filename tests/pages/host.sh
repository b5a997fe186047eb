#!/bin/bash
# The first process of a host: `host.sh NAME INSTALLED FILES LOG`, in namespaces of its own. The host is a copy of this machine in memory, with empty places for
# PostgreSQL and coord, what `cmake --install` put into INSTALLED, the example FILES as its working directory, and its logs in LOG. All of it ends with this process.
set -euo pipefail
name=$1 installed=$2 files=$3 log=$4 pages=$(dirname "$(readlink -f "$0")")
hostname "$name"
ip link set lo up
mount -t tmpfs host /mnt
mkdir /mnt/{upper,work,root}
mount -t overlay host -o lowerdir=/,upperdir=/mnt/upper,workdir=/mnt/work /mnt/root
cd /mnt/root
for place in etc/postgresql var/lib/postgresql run tmp; do mount -t tmpfs "$place" "$place"; done
chmod 1777 tmp
mkdir -p srv/coord
install -d -o postgres -g postgres -m 2775 run/postgresql
install -d -o postgres -g postgres var/lib/postgresql etc/postgresql
mount --bind "$log" var/log
install -d -o root -g postgres -m 1775 var/log/postgresql
cp -r "$installed/." .
cp "$files"/* srv/coord/
install -m 0755 "$pages/systemctl" usr/bin/
install -m 0755 "$pages/start-application" usr/local/bin/
mount --rbind /dev dev
mount -t tmpfs shm dev/shm
mount -t proc proc proc
# It must collect whoever is orphaned here: PostgreSQL does not start beside a dead postmaster that nobody has collected.
exec chroot . /bin/bash -c 'cd /srv/coord && { sleep infinity & } && echo ready && wait'
