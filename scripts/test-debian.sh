#!/bin/bash
# Clone the last commit of this tree into a fresh Debian, and run `make up`, `make test` and `make deb` there.
# usage: scripts/test-debian.sh SUITE [unit] [golden] [sim] [e2e]      (needs root, the network, micromamba and /dev/fuse)
# SUITE is a code name, such as trixie. The other words choose the tests; the default is all.
# environment: E2E_JOBS as for `make test`; KEEP=1 keeps the system in build/ afterwards
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/fresh.sh
. scripts/fresh.sh
suite=${1:?usage: scripts/test-debian.sh SUITE [TEST...]}
shift

# Mount /sys, /dev and /proc, as a boot does. Its root must be a mount, so that tests can create mount namespaces.
mount_system() {
	mount --bind "$root" "$root"
	mount -t sysfs -o ro sysfs "$root/sys"
	mount --rbind /dev "$root/dev" # tests need loop devices and terminals
	mount -t proc proc "$root/proc"
	printf '127.0.0.1 localhost %s\n::1 localhost\n' "$(uname -n)" >"$root/etc/hosts"
	printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d" # packages must not start servers
	chmod +x "$root/usr/sbin/policy-rc.d"
}

# Run a command in the clone. All processes and mounts that it leaves end with it. With chroot, a program
# that enters a mount namespace would find itself in this machine's files.
step() { # COMMAND [UNSHARE-OPTION...]
	say "$1"
	# shellcheck disable=SC2016 # the inner shell expands them
	unshare --pid --fork --kill-child --mount-proc="$root/proc" "${@:2}" \
		sh -ec 'cd "$0"; pivot_root . .; umount -l .; cd /; exec "$@"' "$root" \
		/usr/bin/env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LANG=C.UTF-8 \
		DEBIAN_FRONTEND=noninteractive E2E_JOBS="${E2E_JOBS:-}" \
		bash -ec "cd /root/raftfs; $1; exit" </dev/null || fail "$1"
}

clean_up() {
	[ -n "$root" ] || return 0
	if [ -n "${KEEP:-}" ]; then
		say "kept $root"
	else
		! mountpoint -q "$root" || umount -l "$root"
		fresh_remove
	fi
}

trap clean_up EXIT
fresh_make build "$suite"
mount_system
say "Debian $(cat "$root/etc/debian_version"), commit $(git rev-parse --short HEAD)"
inside apt-get -qq update
inside apt-get -qq -y --no-install-recommends install git make >"$root/tmp/apt.log" 2>&1 ||
	{ tail "$root/tmp/apt.log" >&2; fail "cannot install git and make"; }
provide_gcc
git clone -q --no-hardlinks . "$root/root/raftfs"
share_objects "$(scripts/cache.sh "ccache-$suite")" # from `make test` on; the first build has no ccache

step "make -j$(nproc)"
# The nodes get their own network, because their ports may be in use on this machine.
inside apt-get -qq -y --no-install-recommends install iproute2 >/dev/null 2>&1 || fail "cannot install iproute2"
step 'ip link set lo up; make up; echo blue > mnt/color; bin/raftctl get color | grep -x blue; make down' --net
step "make test TESTS='$*'"
step "make deb"
step 'apt-get -qq -y --no-install-recommends install ./build/deb/*.deb >/dev/null; raftd --version; raftfs --version'
say "make up, make test and make deb work in a fresh $suite"
