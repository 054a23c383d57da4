# shellcheck shell=bash disable=SC2016,SC2154
# Hosts get new addresses. No node is rebuilt, and no file is lost.
make_cluster 3
add_mount_only 4
must 1 'for i in {1..50}; do echo $i >/mnt/raft/file$i; done'
eventually 2 'grep -qx 50 /mnt/raft/file50'
# A rebuild would replace the node's directory, and with it this file.
for n in 1 2 3; do must $n "install -o raftfs /dev/null /var/lib/raftfs/nodes/$n/same-data"; done

# Check the members, the data and the API of each node, and that every host can write and read.
is_whole_at() { # ADDRESS-OF-NODE-1 ADDRESS-OF-NODE-2 ADDRESS-OF-NODE-3
	local n color=color$RANDOM
	for n in 1 2 3; do
		eventually $n "prints 0 '^1 .* $1:7001 ' '^2 .* $2:7001 ' '^3 .* $3:7001 ' '3 of 3 voters work' -- raftctl status"
		must $n "test -e /var/lib/raftfs/nodes/$n/same-data; [ \$(ls -d /var/lib/raftfs/nodes/*/) = /var/lib/raftfs/nodes/$n/ ]"
		# curl checks that the node's certificate names the new address.
		eventually $n "cd /var/lib/raftfs/tls; curl -fsS --cacert ca.pem --cert host.pem --key host.key https://${!n}:2379/version >/dev/null"
	done
	has_voters 1 "1 2 3"
	for n in 1 2 3 4; do eventually $n "echo $color >/mnt/raft/from$n"; done
	for n in 1 2 3 4; do
		must $n "[ \$(cat /mnt/raft/from? | grep -c $color) = 4 ]; cat /mnt/raft/file{1..50} | cmp - <(seq 50)"
	done
}

say "one host boots with a new address"
stop 2
set_address 2 10.78.0.12
start 2
eventually 2 'journalctl -b -u raftd@2 | grep "raftctl move" >/dev/null'
must 2 '[ $(systemctl show -P NRestarts raftd@2) = 0 ]; journalctl -b -u raftd@2 | not grep -i rebuild
	prints 1 "raftctl move" -- raftctl doctor'
must 2 'cat /mnt/raft/file{1..50} | cmp - <(seq 50)'
must 2 'raftctl move'
is_whole_at 10.78.0.1 10.78.0.12 10.78.0.3

say "the leader gets a new address while it runs"
must 1 'raftctl transfer 3'
set_address 3 10.78.0.13
must 3 'raftctl move'
is_whole_at 10.78.0.1 10.78.0.12 10.78.0.13

say "all hosts boot in another network"
for n in 4 3 2 1; do
	stop $n
	set_address $n 10.79.0.2$n
done
for n in 1 2 3 4; do start $n; done
for n in 3 1 2 4; do must $n 'raftctl move 10.79.0.21'; done
is_whole_at 10.79.0.2{1,2,3}

say "the new addresses survive a reboot, and the mount-only host knows more than one"
for n in 4 3 2 1; do stop $n; done
for n in 4 3 2; do start $n; done
eventually 4 'echo green >/mnt/raft/color'
start 1
is_whole_at 10.79.0.2{1,2,3}

say "a host joins the moved cluster"
start 5
set_address 5 10.79.0.25
invite 2 'raftctl token' >/dev/null
must 5 "$next >/dev/null"
has_color 5 green
