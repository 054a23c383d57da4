# shellcheck shell=bash disable=SC2016,SC2154
# The life of a cluster: init, join, reboots, a replaced host, rebuild, restore and leave.
for n in 1 2 3 4; do start $n; done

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
must 4 'raftctl leave --yes; test ! -e /srv/new/data; test ! -e /srv/shared-files'
is_clean 4

say "a reload checks the certificate"
must 2 'systemctl reload raftfs@mnt-raft raftd@2'
must 2 'mount --bind /etc/hostname /var/lib/raftfs/tls/host.pem
	! systemctl reload raftfs@mnt-raft && umount /var/lib/raftfs/tls/host.pem'
has_color 2 blue

say "all hosts reboot, and one comes up alone"
invite 1 "raftctl token"
must 4 "$next --mount-only"
must 4 '! grep -rq blue /var/lib/raftfs'
for n in 4 1; do must $n 'raftctl mount add /srv/copy -o ro,read=available'; done
eventually 4 'grep -rq blue /var/lib/raftfs'
awk '/^    \[Unit\]/ { on = 1 } on && /^[^ ]/ { exit } on { print substr($0, 5) }' docs/guide/mount.md |
	sed 's|^ExecStart=.*|ExecStart=/bin/cp /mnt/raft/color /run/color|; /^Restart=/d' >"${roots[1]}/etc/systemd/system/app.service"
must 1 'systemctl -q enable app'
for n in 4 3 2 1; do stop $n; done
for n in 4 1; do
	start $n
	eventually $n 'grep -q blue /srv/copy/color'
	must $n 'getfattr --absolute-names -n user.raft.stale /srv/copy/color'
	must $n 'timeout 2 cat /mnt/raft/color; [ $? = 124 ]'
done
start 2
eventually 1 'grep -q blue /run/color'
eventually 1 'echo green >/mnt/raft/color && ! getfattr -n user.raft.stale /srv/copy/color'
eventually 4 'grep -q green /mnt/raft/color'
must 4 'raftctl leave --yes'
is_clean 4

say "a dead host is replaced with two commands"
invite 1 "raftctl token"
must 4 "$next --replace 3 --yes"
has_voters 1 "1 2 5"
has_color 4 green
start 3
must 3 'raftctl leave --yes; ls -d /var/lib/raftfs/nodes.left-*/3'

say "rebuild and restore"
must 2 'systemctl stop raftd@2; rm -r /var/lib/raftfs/nodes/2/wal; systemctl start raftd@2; raftctl rebuild'
has_voters 1 "1 2 5"
on 1 'raftctl backup -' >"${roots[3]}/root/backup"
must 3 'raftctl init --restore /root/backup'
has_color 3 green

say "all hosts leave"
for n in 1 2; do
	must $n 'raftctl leave --yes'
	is_clean $n
done
must 4 '! raftctl leave --yes && grep -q green /mnt/raft/color && raftctl leave --force'
