# shellcheck shell=bash disable=SC2016,SC2154
# Removing the packages without `raftctl leave`: the advice is right, no data is lost, and no immutable directory is left.
make_cluster 2
start 3
must 3 'mkdir -p /srv/größe-1/raft.d'
must 3 "$next --mount /srv/größe-1/raft.d --data-dir /srv/data --backup-dir /srv/backups >/dev/null"
add_mount_only 4

has_no_units() { must "$1" '! find /etc/systemd/system /var/lib/systemd | grep raft'; } # NUMBER
reinstall() { must "$1" 'dpkg -i /srv/*.deb >/dev/null'; }                              # NUMBER

say "a purge of both packages explains once what is left, also while the mount is in use"
must 2 'systemctl start raftfs-backup.service
	cd /mnt/raft; exec 3<color
	(cd /; apt-get -qq -y purge raftfs raftd >/tmp/said 2>&1 3<&-)'
must 2 'prints 0 "host2 has not left" "counts node 2 as a member" "node is stopped" "raftctl member remove 2$" \
		"data in /var/lib/raftfs/nodes$" "keys in /var/lib/raftfs/tls$" "backups in /var/backups/raftfs$" -- cat /tmp/said
	[ $(grep -c "has not left" /tmp/said) = 1 ]
	test ! -e /mnt/raft; not pgrep raft; ls /var/lib/raftfs/nodes/2/wal /var/backups/raftfs/*.backup >/dev/null'
has_no_units 2
must 1 'echo green >/mnt/raft/color'

say "the host returns as advised"
reinstall 2
must 2 'raftctl upgrade >/dev/null; systemctl -q is-enabled raftd@2; systemctl -q is-enabled raftfs@mnt-raft
	systemctl -q is-enabled raftfs-backup.timer'
has_color 2 green
has_voters 2 "1 2 3"

say "remove, then purge, with other directories"
must 3 'systemctl start raftfs-backup.service
	prints 0 "still counts the node" -- apt-get -qq -y remove raftfs raftd
	not mountpoint -q /srv/größe-1/raft.d; not touch /srv/größe-1/raft.d/local 2>/dev/null
	prints 0 "raftctl member remove 3$" "data in /srv/data/nodes$" "keys in /srv/data/tls$" "backups in /srv/backups$" \
		-- dpkg --purge raftd raftfs
	rmdir /srv/größe-1/raft.d'
has_no_units 3
must 1 'raftctl member remove 3 --yes'
has_voters 1 "1 2"

say "updatedb leaves the mount out, also if plocate comes later"
must 4 'mkdir -p /tmp/locate/{DEBIAN,etc}; cd /tmp/locate; echo /etc/updatedb.conf >DEBIAN/conffiles
	printf "%s\n" "Package: plocate" "Version: 1" "Architecture: all" "Maintainer: nobody" "Description: only its settings" >DEBIAN/control
	printf "%s\n" "PRUNEPATHS=\"/tmp\"" "PRUNEFS=\"NFS afs\"" >etc/updatedb.conf
	dpkg-deb --build . ../locate.deb >/dev/null; dpkg -i ../locate.deb >/dev/null
	grep -qx "PRUNEFS=\"NFS afs fuse.raftfs\"" /etc/updatedb.conf'

say "a host with only the package raftfs, a second mount that was enabled by hand, and a mount that has crashed"
must 4 'mkdir "/srv/by hand"; chattr +i "/srv/by hand"
	systemctl -q enable "$(systemd-escape --path --template raftfs@.service "/srv/by hand")"'
must 4 'dpkg --purge raftd >/tmp/said 2>&1; not grep -e warning -e kept /tmp/said; grep -q green /mnt/raft/color
	mkdir -p /run/systemd/system/raftfs@.service.d; printf "[Service]\nRestart=no\n" >/run/systemd/system/raftfs@.service.d/no.conf
	systemctl daemon-reload; kill -9 $(main_pid raftfs@mnt-raft)
	prints 0 "host4 has not left" "raftctl cert revoke host4$" "keys in /var/lib/raftfs/tls$" -- dpkg --purge raftfs
	not grep raftfs /proc/mounts; test ! -e /mnt/raft; rmdir "/srv/by hand"; cmp {/tmp/locate,}/etc/updatedb.conf'
has_no_units 4
must 1 'raftctl cert revoke host4'

say "purging one package leaves the other one's service running"
must 2 'node=$(main_pid raftd@2)
	prints 0 "counts node 2 as a member" -- dpkg --purge raftfs
	test ! -e /mnt/raft; [ $(main_pid raftd@2) = $node ]; systemctl -q is-enabled raftd@2'
must 1 'echo red >/mnt/raft/color'
reinstall 2
must 2 'raftctl upgrade >/dev/null; mount=$(main_pid raftfs@mnt-raft)
	prints 0 "node is stopped" -- dpkg --purge raftd
	[ $(main_pid raftfs@mnt-raft) = $mount ]; systemctl -q is-enabled raftfs@mnt-raft'

say "one of two nodes leaves as advised, and then a purge warns of nothing"
reinstall 2
must 2 'raftctl upgrade >/dev/null; raftctl leave --yes >/dev/null
	dpkg --purge raftfs raftd >/tmp/said 2>&1; not grep warning /tmp/said; grep -q "backups in /var/backups/raftfs$" /tmp/said'
has_voters 1 1
has_color 1 red
