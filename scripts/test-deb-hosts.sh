#!/bin/bash
# Test raftctl init, join, leave, rebuild and upgrade with systemd: four fresh machines with the packages in DIR, on a
# private network.
# usage: scripts/test-deb-hosts.sh DIR      (root, network, /dev/fuse)
# shellcheck disable=SC2016
set -euo pipefail
cd "$(dirname "$0")/.."
debs=$(realpath "${1:?usage: scripts/test-deb-hosts.sh DIR}")
# shellcheck source=scripts/fresh.sh
. scripts/fresh.sh
# shellcheck source=scripts/machine.sh
. scripts/machine.sh

# ---- four machines ----

roots=() machines=() inits=() current=0

# Make the functions of machine.sh act on another machine.
use() { # NUMBER
	roots[current]=$root machines[current]=$machine inits[current]=$init
	current=$1
	root=${roots[current]:-} machine=${machines[current]:-} init=${inits[current]:-}
}
on() { use "$1" && booted bash -ec "$2"; }                                       # NUMBER SCRIPT
must() { on "$1" "$2" || fail "on host $1: $2"; }                                # NUMBER SCRIPT
eventually() { use "$1" && until_true "host $1: $2" on "$1" "$2"; }              # NUMBER SCRIPT
start() { use "$1" && boot --network-namespace-path="/run/netns/host$1" -M "raftfs-test-$1"; } # NUMBER
within() { # MILLISECONDS WHAT COMMAND...
	local began=${EPOCHREALTIME//[.,]/} ms
	"${@:3}"
	ms=$(((${EPOCHREALTIME//[.,]/} - began) / 1000))
	say "$2: $ms ms"
	[ $ms -le "$1" ] || fail "$2 may take $1 ms"
}

clean() {
	local n
	for n in 0 1 2 3 4; do
		use $n
		[ -n "$root" ] || continue
		[ -z "$init" ] || booted journalctl --no-pager >"$debs/journal-$n.log" || true
		power_off
		chattr -f -i "$root/mnt/raft" "$root/srv/shared-files" || true
		fresh_remove
	done
	remove_cgroups
}
trap clean EXIT

say "installing"
fresh_make "$debs"
cp "$debs"/raft{fs,d}_*.deb "$root/srv/"
packages=("$root"/srv/*.deb)
inside apt-get -qq update
apt hosts.log install systemd systemd-sysv dbus attr "${packages[@]#"$root"}"
inside apt-get clean
umount "$root/proc"
: >"$root/etc/machine-id"

mkdir -p /run/netns
mount -t tmpfs tmpfs /run/netns # the namespaces end with this script's mount namespace
ip netns add bridge
ip -n bridge link add br0 up type bridge
for n in 1 2 3 4; do
	roots[n]=$root-$n
	cp -a "$root" "$root-$n"
	echo host$n >"$root-$n/etc/hostname"
	ip netns add host$n
	ip -n bridge link add port$n up master br0 type veth peer name eth0 netns host$n
	printf '%s\n' "link set lo up" "link set eth0 up" "addr add 10.78.0.$n/24 dev eth0" "route add default via 10.78.0.254" |
		ip -n host$n -batch -
done
sync -f "$root"
for n in 1 2 3 4; do start $n; done

# Run a command that prints the command for the next host, and set `next` to that command.
invite() { # NUMBER SCRIPT
	must "$1" "$2" | tee "$debs/invite.log"
	next=$(grep '^raftctl join ' "$debs/invite.log")
}
has_color() { must "$1" "[ \$(cat /mnt/raft/color) = $2 ]"; }                     # NUMBER COLOR
has_voters() { must "$1" "[ \"\$(raftctl member list | awk '/voter/ { print \$1 }' | sort | xargs)\" = '$2' ]"; } # NUMBER IDS
is_clean() { must "$1" '! find /etc/raftfs /var/lib/raftfs /etc/systemd/system /mnt -mindepth 1 | grep raft'; }

# ---- the tests ----

say "a failed init leaves nothing behind"
must 1 'mount --bind /bin/false /usr/bin/raftfs; ! raftctl init && umount /usr/bin/raftfs'
is_clean 1

say "one command on each host"
invite 1 "raftctl init"
invite 2 "$next"
invite 3 "$next"
must 1 'echo blue >/mnt/raft/color'
has_color 2 blue
has_color 3 blue
has_voters 1 "1 2 3"
must 1 'raftctl init && raftctl --cluster /var/lib/raftfs/cluster.toml status'
must 2 '! find /var/lib/raftfs/tls ! -user raftfs -o -perm /077 | grep .'

say "a fourth host joins while 16 writers work"
must 1 'for i in {1..16}; do
		(n=0; until [ -e /tmp/stop ]; do echo $((++n)) >/mnt/raft/writer$i; [ $(</mnt/raft/writer$i) = $n ]; done) & pids+=($!)
	done
	for pid in ${pids[@]}; do wait $pid; done' &
writers=$!
eventually 2 '[ $(ls /mnt/raft/writer* | wc -l) = 16 ]'
must 4 "$next --data-dir /srv/new/data --mount /srv/shared-files; grep -q blue /srv/shared-files/color"
has_voters 4 "1 2 3 4"
must 1 'touch /tmp/stop'
wait $writers || fail "a writer got an error"
must 4 'raftctl leave; test ! -e /srv/new/data; test ! -e /srv/shared-files'
is_clean 4

say "the mount is supervised"
for _ in 1 2 3 4 5 6; do # more often than systemd's usual start limit
	must 2 'kill -9 $(systemctl show -P MainPID raftfs@mnt-raft)'
	within 3000 "the directory is back after kill -9" eventually 2 'grep -q blue /mnt/raft/color'
done
must 2 'systemctl stop raftfs@mnt-raft; ! touch /mnt/raft/local && systemctl start raftfs@mnt-raft'
must 2 'journalctl -u raftfs@mnt-raft | grep -q "is mounted at"; systemctl reload raftfs@mnt-raft raftd@2'
must 2 'mount --bind /etc/hostname /var/lib/raftfs/tls/host.pem
	! systemctl reload raftfs@mnt-raft && umount /var/lib/raftfs/tls/host.pem'
has_color 2 blue

say "all hosts reboot, and one comes up alone"
invite 1 "raftctl token"
must 4 "$next --mount-only"
eventually 4 'grep -rq blue /var/lib/raftfs/saved'
awk '/^    \[Unit\]/ { on = 1 } on && /^[^ ]/ { exit } on { print substr($0, 5) }' docs/services.md |
	sed 's|^ExecStart=.*|ExecStart=/bin/cp /mnt/raft/color /run/color|; /^Restart=/d' >"${roots[1]}/etc/systemd/system/app.service"
must 1 'systemctl -q enable app'
for n in 4 3 2 1; do use $n && shut_down; done
for n in 4 1; do
	start $n
	within 2000 "a read without a quorum" has_color $n blue
	must $n 'getfattr --absolute-names -n user.raft.stale /mnt/raft/color'
	within 2000 "a write without a quorum" must $n '(echo red >/mnt/raft/color) 2>&1 | grep -q "Read-only file system"'
done
eventually 1 'grep -q blue /run/color'
start 2
eventually 1 'echo green >/mnt/raft/color && ! getfattr -n user.raft.stale /mnt/raft/color'
eventually 4 'grep -q green /mnt/raft/color'
must 4 'raftctl leave'
is_clean 4

say "a dead host is replaced with two commands"
invite 1 "raftctl token"
must 4 "$next --replace 3"
has_voters 1 "1 2 5"
has_color 4 green
start 3
must 3 'raftctl leave; ls -d /var/lib/raftfs/nodes.left-*/3'

say "rebuild, upgrade and restore"
must 2 'systemctl stop raftd@2; rm -r /var/lib/raftfs/nodes/2/wal; systemctl start raftd@2; raftctl rebuild'
must 1 'pids=$(systemctl show -P MainPID raftd@1 raftfs@mnt-raft | grep .)
	dpkg -i /srv/*.deb >/dev/null; kill -0 $pids; raftctl upgrade; ! kill -0 $pids 2>/dev/null'
has_voters 1 "1 2 5"
on 1 'raftctl backup -' >"${roots[3]}/root/backup"
must 3 'raftctl init --restore /root/backup'
has_color 3 green

say "all hosts leave"
for n in 1 2; do
	must $n 'raftctl leave'
	is_clean $n
done
must 4 '! raftctl leave && grep -q green /mnt/raft/color && raftctl leave --force'
must 3 'dpkg --purge raftfs raftd >/dev/null; ! mountpoint -q /mnt/raft'
say "set up, joined under load, rebooted, replaced, rebuilt, upgraded, restored and left"
