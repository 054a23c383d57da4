# shellcheck shell=bash disable=SC2154
# Functions to boot the Debian in $root (fresh.sh) with systemd-nspawn. Logs go to $debs.
#
#   boot OPTION...    boot it, and set machine and init to the ids of its processes
#   booted CMD...     run a command in it
#   shut_down         shut it down cleanly
#   power_off         kill it

machine="" init=""

apt() { # LOG ARGUMENT...
	local log=$debs/$1
	shift
	inside apt-get -qq -y --no-install-recommends "$@" >"$log" 2>&1 || { tail -30 "$log" >&2; fail "apt-get $*"; }
}

# systemd-nspawn expects a systemd on this machine. Without one, create what it needs: a tmpfs at /run/systemd, and a cgroup.
stand_in() {
	local at
	mkdir -p /run/systemd
	mount -t tmpfs tmpfs /run/systemd
	for at in /sys/fs/cgroup /sys/fs/cgroup/systemd /sys/fs/cgroup/unified; do
		[ -w $at/cgroup.procs ] || continue
		mkdir -p "$at/raftfs-test-${root##*/}"
		echo $BASHPID >"$at/raftfs-test-${root##*/}/cgroup.procs"
	done
}

boot() { # NSPAWN-OPTION...
	local alone=()
	[ -d /run/systemd/system ] || alone=(--register=no --keep-unit)
	{
		[ -d /run/systemd/system ] || stand_in
		exec systemd-nspawn -q -b -D "$root" "${alone[@]}" "$@" --bind=/dev/fuse --console=read-only
	} </dev/null >"$root.console.log" 2>&1 &
	machine=$!
	until_true "the system to be up" is_up
}

shut_down() {
	booted poweroff
	wait "$machine" || fail "the machine ended with $?"
	machine="" init=""
}

# Find the first process of the machine, which changes at each boot.
find_init() {
	init=$(cat "/proc/$machine/task/$machine/children" 2>/dev/null) && init=${init%% *} && [ -n "$init" ]
}
booted() {
	nsenter -t "$init" -m -u -i -n -p -r -w /usr/bin/env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C DEBIAN_FRONTEND=noninteractive "$@"
}
unit() { booted systemctl "$@"; }
is() { [ "$(unit show -P "$2" "$1")" = "$3" ]; } # UNIT PROPERTY VALUE

until_true() { # WHAT COMMAND...
	local what=$1 end=$((SECONDS + 60))
	shift
	until "$@" 2>/dev/null; do
		[ $SECONDS -lt $end ] || { tail -15 "$root.console.log" >&2; booted journalctl -n 30 --no-pager >&2 || true; fail "timed out waiting for $what"; }
		kill -0 "$machine" 2>/dev/null || { tail "$root.console.log" >&2; fail "the machine ended while waiting for $what"; }
		sleep 0.1
	done
}
is_up() { find_init && case $(unit is-system-running) in running | degraded) ;; *) false ;; esac; }

power_off() {
	[ -n "$machine" ] || return 0
	if find_init; then kill -9 "$init"; fi
	wait "$machine" || true
	machine="" init=""
}

remove_cgroups() { find /sys/fs/cgroup -depth -path "*/raftfs-test-${root##*/}*" -type d -exec rmdir {} + 2>/dev/null || true; }
