#!/bin/sh
# Mount a GlusterFS volume with three replicas and default options at DIR/mnt, print its version, and run until the input ends.
# gluster_rows.py starts this script as process 1 of new mount and PID namespaces, so all daemons are killed when it exits.
#
# usage: gluster.sh DIR [ADDRESS NETWORK]
# With ADDRESS, the network of the bricks is set up already, and the mount runs in the network namespace of the file NETWORK.
set -eu

if [ $$ -ne 1 ]; then
	echo "gluster.sh needs its own namespaces; run: make bench BENCH=gluster" >&2
	exit 2
fi
dir=$1
address=${2:-10.77.0.1} # GlusterFS rejects bricks at 127.0.0.1
network=${3:-/proc/self/ns/net}

if [ $# -eq 1 ]; then
	ip link set lo up
	ip address add "$address/32" dev lo
fi
for state in /run /var/log /var/lib/glusterd; do
	mount -t tmpfs tmpfs $state
done
mkdir /run/gluster /var/log/glusterfs "$dir/mnt"

glusterd >&2
gluster --mode=script volume create bench replica 3 "$address:$dir/1" "$address:$dir/2" "$address:$dir/3" force >/dev/null
gluster --mode=script volume start bench >/dev/null
nsenter --net="$network" glusterfs --volfile-server="$address" --volfile-id=bench "$dir/mnt" >&2

# Wait for all three replicas. The mount already works with two, but GlusterFS would then have less work to do.
until touch "$dir/mnt/probe" && [ -e "$dir/1/probe" ] && [ -e "$dir/2/probe" ] && [ -e "$dir/3/probe" ]; do
	rm -f "$dir/mnt/probe" || true
	sleep 0.2
done
glusterfs --version | sed -n '1s/^glusterfs/GlusterFS/p'
cat >/dev/null
