#!/bin/bash
# Test the Debian packages in DIR in a fresh Debian. First without systemd: install them, run a node and a mount, and
# remove them. Then boot systemd, and test the units, a reboot, an upgrade and the removal with three nodes.
# usage: scripts/test-deb.sh DIR      (root, network, /dev/fuse)
set -euo pipefail
cd "$(dirname "$0")/.."
debs=$(realpath "${1:?usage: scripts/test-deb.sh DIR}")
# shellcheck source=scripts/fresh.sh
. scripts/fresh.sh
# shellcheck source=scripts/machine.sh
. scripts/machine.sh

node=""
clean() {
	[ -z "$node" ] || kill -9 "$(cat "$root/var/lib/raftfs/nodes/1/LOCK")" 2>/dev/null || true
	power_off
	remove_cgroups
	fresh_remove
}
trap clean EXIT
fresh_make "$debs"
cp "$debs"/raft{fs,d}_*.deb "$root/srv/"
packages=("$root"/srv/*.deb)
packages=("${packages[@]#"$root"}")

# ---- without systemd ----

files() { inside find / -xdev \( -path /proc -o -path /dev -o -path /tmp -o -path /srv -o -path /var/cache \) -prune -o -print | sort; }

nothing_is_left() {
	local left
	[ -d "$root/var/lib/raftfs/nodes/1" ] || fail "purging the packages deleted the data"
	rm -r "$root/var/lib/raftfs" "$root/etc/raftfs"
	left=$(files | comm -13 "$debs/before" - | grep raft | grep -vx /mnt/raft || true)
	[ -z "$left" ] || fail "left behind: $left"
}

files >"$debs/before"
say "installing"
inside apt-get -qq update
apt install.log install "${packages[@]}"
for p in raftd raftfs raftctl; do
	inside $p --version >/dev/null || fail "$p does not run"
done
[ "$(inside readlink -f /sbin/mount.raftfs)" = /usr/bin/raftfs ] || fail "mount.raftfs is not where mount(8) looks"
inside getent passwd raftfs >/dev/null || fail "no user raftfs"
[ "$(inside stat -c %U:%a /var/lib/raftfs)" = raftfs:750 ] || fail "/var/lib/raftfs: $(inside stat -c %U:%a /var/lib/raftfs)"

cluster_file() { # PORT...
	local id=0 port
	printf '%s\n' '[cluster]' 'name = "packaged"' 'data_directory = "/var/lib/raftfs/nodes"'
	for port; do
		id=$((id + 1))
		printf '%s\n' '[[node]]' "id = $id" 'host = "127.0.0.1"' "port = $port"
	done
}

say "a node and a mount"
cluster_file $((20000 + RANDOM % 10000)) >"$root/etc/raftfs/cluster.toml"
inside install -d -o raftfs -g raftfs /var/lib/raftfs/nodes # raftctl only trusts a node of the owner of this directory
inside setpriv --reuid raftfs --regid raftfs --clear-groups raftd --id 1 >"$debs/node.log" 2>&1 &
node=$!
inside raftctl --timeout 10 leader >/dev/null || fail "no leader: $(cat "$debs/node.log")"
inside mkdir -p /mnt/raft
inside mount -t raftfs /etc/raftfs/cluster.toml /mnt/raft -o noexec || fail "mount -t raftfs"
inside sh -c 'echo blue >/mnt/raft/color'
[ "$(inside raftctl get color)" = blue ] || fail "the written value is missing"
inside umount /mnt/raft || fail "umount"
kill "$(cat "$root/var/lib/raftfs/nodes/1/LOCK")"
wait "$node" || fail "raftd ended with $?"
node=""

say "removing"
apt remove.log purge raftfs raftd
apt remove.log autoremove --purge
nothing_is_left

# ---- with systemd ----

say "booting systemd"
apt systemd.log install systemd systemd-sysv dbus
files >"$debs/before"
apt install.log install "${packages[@]}"
cluster_file 7001 7002 7003 >"$root/etc/raftfs/cluster.toml"
cp "$root/usr/share/doc/raftfs/examples/mnt-raft.mount" "$root/etc/systemd/system/"
umount "$root/proc"
boot --private-network

say "units"
unit -q enable raftd@1
unit start --no-block multi-user.target
! unit show -P After multi-user.target | grep raftd@ || fail "the boot waits for a majority"
until_true "raftd@1 to say that it waits" is raftd@1 StatusText "waits for a majority"
is raftd@1 ActiveState activating || fail "raftd@1 is $(unit is-active raftd@1) without a leader"
unit start raftd@2 || fail "systemctl start raftd@2"
until_true "raftd@1 to be active" is raftd@1 ActiveState active
unit start raftd@3
unit show -P StatusText raftd@{1,2,3} | grep -qx leads || fail "no node says that it leads"
booted journalctl --no-pager -u raftd@1 | grep -q 'leader of term' || fail "the journal does not show the election"
unit start mnt-raft.mount || fail "systemctl start mnt-raft.mount"
booted sh -c 'echo green >/mnt/raft/color'
[ "$(booted raftctl get color)" = green ] || fail "the written value is missing"
unit kill -s KILL raftd@1
until_true "raftd@1 to be started again" is raftd@1 NRestarts 1
until_true "raftd@1 to be active again" is raftd@1 ActiveState active
unit stop raftd@1
{ is raftd@1 Result success && is raftd@1 ExecMainStatus 0 && is raftd@1 ActiveState inactive; } || fail "raftd@1 did not stop cleanly"
echo 'surely = "not a key"' >>"$root/etc/raftfs/cluster.toml"
! unit start raftd@1 2>/dev/null || fail "raftd@1 starts with a wrong configuration"
sleep 2
is raftd@1 NRestarts 0 || fail "raftd@1 is started again and again with a wrong configuration"
sed -i '$d' "$root/etc/raftfs/cluster.toml"
unit reset-failed raftd@1
unit start raftd@1

say "upgrade"
pids=$(unit show -P MainPID raftd@{1,2,3})
booted apt-get -qq -y install --reinstall "${packages[@]}" >"$debs/upgrade.log" 2>&1 || { cat "$debs/upgrade.log" >&2; fail "reinstalling"; }
[ "$(unit show -P MainPID raftd@{1,2,3})" = "$pids" ] || fail "an upgrade restarts nodes"
[ "$(booted cat /mnt/raft/color)" = green ] || fail "the mount does not work after an upgrade"

say "reboot"
unit -q enable raftd@{1,2,3} mnt-raft.mount
since=$(booted date +%T)
shut_down
boot --private-network
until_true "the mount to start" is mnt-raft.mount ActiveState active
[ "$(booted cat /mnt/raft/color)" = green ] || fail "the written value is lost after a reboot"
order() { # FIRST THEN JOURNALCTL-ARGUMENT...: whether all lines with FIRST precede those with THEN
	local first=$1 then=$2
	shift 2
	booted journalctl --no-pager -o cat "$@" |
		awk -v a="$first" -v b="$then" 'index($0, a) == 1 { last = NR } index($0, b) == 1 && !next_one { next_one = NR } END { exit !(last && last < next_one) }'
}
order "Unmounted mnt-raft" "Stopping raftd@" -b -1 --since "$since" || fail "nodes were stopped before the mount was gone"
order "Started raftd@" "Mounted mnt-raft" -b 0 || fail "mounted before the nodes had started"

say "removing"
unit disable -q raftd@{1,2,3} mnt-raft.mount
unit stop mnt-raft.mount
rm "$root/etc/systemd/system/mnt-raft.mount"
booted apt-get -qq -y purge raftfs raftd >"$debs/remove.log" 2>&1 || { tail -30 "$debs/remove.log" >&2; fail "apt-get purge"; }
! unit is-active -q raftd@1 || fail "a node still runs after the purge"
shut_down
mount -t proc proc "$root/proc"
nothing_is_left
say "installed, used and removed; booted, rebooted, upgraded and removed"
