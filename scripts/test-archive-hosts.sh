#!/bin/bash
# Set up, upgrade and remove three hosts with systemd (hosts.sh) from an archive. The hosts have none of raftfs's packages.
# usage: scripts/test-archive-hosts.sh ARCHIVE      (root, network, /dev/fuse; the logs are saved in build/archive-hosts/)
# shellcheck disable=SC2016 # the hosts expand the scripts
set -euo pipefail
cd "$(dirname "$0")/.."
archive=${1:?usage: scripts/test-archive-hosts.sh ARCHIVE}
debs=$PWD/build/archive-hosts
# shellcheck source=scripts/fresh.sh
. scripts/fresh.sh
# shellcheck source=scripts/machine.sh
. scripts/machine.sh
# shellcheck source=scripts/hosts.sh
. scripts/hosts.sh

make_image() {
	mkdir -p "$debs"
	fresh_make "$debs"
	inside apt-get -qq update
	apt hosts.log install systemd systemd-sysv dbus libnss-systemd libnss-myhostname
	tar -C "$root/srv" --strip-components=1 -xf "$archive"
	umount "$root/proc"
	: >"$root/etc/machine-id"
	image=$root
}

test_hosts() (
	root=""
	create_network
	trap 'remove_hosts "$debs/host"' EXIT

	say "install.sh, init and join"
	for n in 1 2 3; do
		start $n
		# `on` does not search /usr/local/bin.
		must $n 'prints 0 "raftctl init" -- /srv/install.sh; ln -s /usr/local/bin/raftctl /usr/sbin/'
	done
	make_cluster 3
	has_voters 1 "1 2 3"
	has_color 3 blue
	must 1 'systemctl start raftfs-backup.service; ls /var/backups/raftfs/*'

	say "an upgrade replaces the processes, and keeps an open file"
	for n in 1 2 3; do
		must $n "n=$n"'
			is_current() { [ /proc/$(main_pid $1@$2)/exe -ef /usr/local/bin/$1 ]; }
			exec 7</mnt/raft/color
			prints 0 "raftctl upgrade" -- /srv/install.sh
			not is_current raftd $n; not is_current raftfs mnt-raft
			raftctl upgrade
			is_current raftd $n; is_current raftfs mnt-raft
			grep -q blue <&7'
	done

	say "a reboot"
	stop 2
	must 1 'echo green >/mnt/raft/color'
	start 2
	eventually 2 'grep -q green /mnt/raft/color'

	say "removing"
	must 3 'prints 1 "still runs" -- /srv/install.sh --remove
		raftctl leave --yes; /srv/install.sh --remove; [ -z "$(find /usr/local -name "*raft*")" ]'
	is_clean 3
)

trap fresh_remove EXIT
make_image
test_hosts
say passed
