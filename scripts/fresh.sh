# shellcheck shell=bash
# Functions to create a fresh Debian for tests. Needs root and the network.
#
#   fresh_make DIR [SUITE]   create one below DIR, and set root. SUITE is the code name; the default is this machine's.
#                            The base system comes from DEBIAN_MIRROR, and is cached (cache.sh)
#   inside CMD...            run a command in it
#   install_packages NAME... install packages in it
#   provide_gcc [ARCH]       give it GCC 16 in /usr/local/bin, and a cross compiler if ARCH is foreign. Needs micromamba
#   share_objects FOLDER     let its ccache, once that is installed, use this machine's FOLDER
#   fresh_remove             unmount everything in it, and delete it

me=$(basename "$0" .sh)
say() { printf '%s\n' "$me: $*"; }
fail() { say "FAILED: $*" >&2; exit 1; }

[ "$(id -u)" = 0 ] || fail "needs root"
# Use a separate mount namespace, so that an error cannot change this machine's mounts.
[ -n "${FRESH_NAMESPACE:-}" ] || FRESH_NAMESPACE=1 exec unshare --mount "$PWD/scripts/$me.sh" "$@"
root=""

fresh_make() { # DIR [SUITE]
	local suite=${2:-$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)}
	local base
	base=$(scripts/cache.sh debian)/${suite:?cannot read the code name of this system from /etc/os-release}
	mkdir -p build
	exec 9>"$base.lock" # another test may need the same base right now
	flock 9
	[ -d "$base" ] || {
		say "debootstrap $suite"
		rm -rf "$base.new"
		debootstrap --variant=minbase "$suite" "$base.new" "${DEBIAN_MIRROR:-http://deb.debian.org/debian}" >"$base.log" 2>&1 ||
			{ tail -20 "$base.log" >&2; exit 1; }
		mv "$base.new" "$base"
	}
	exec 9>&-
	root=$(mktemp -d "$(realpath "$1")/root.XXXXXX")
	chmod 0755 "$root"
	cp -a "$base/." "$root/"
	cp /etc/resolv.conf "$root/etc/" 2>/dev/null || true
	echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/no-fsync" # this system does not have to survive a crash
	ln -sf ../proc/self/mounts "$root/etc/mtab" # fusermount3 needs it, and
	mknod -m 0666 "$root/dev/fuse" c 10 229 # /dev/fuse
	mount -t proc proc "$root/proc"
}

install_packages() { # PACKAGE...
	inside sh -c 'apt-get -qq update && apt-get -qq -y --no-install-recommends install "$@"' sh "$@" >"$root/tmp/apt.log" 2>&1 ||
		{ tail "$root/tmp/apt.log" >&2; fail "cannot install $*"; }
}

# This machine installs the compilers once (cache.sh), so the fresh system needs no micromamba.
# shellcheck disable=SC2120 # ARCH is optional
provide_gcc() { # [ARCH]
	local gcc arch
	gcc=$(scripts/cache.sh gcc)/16
	for arch in "$(uname -m)" "$@"; do
		scripts/install-gcc.sh "$arch" "$gcc" || fail "cannot install GCC for $arch"
	done
	mkdir "$root/opt/gcc"
	mount --bind -o ro "$gcc" "$root/opt/gcc"
	inside sh -c 'ln -s /opt/gcc/bin/* /usr/local/bin/'
}

share_objects() { # FOLDER
	mkdir -p "$1" "$root/ccache"
	mount --bind "$1" "$root/ccache"
	echo 'cache_dir = /ccache' >"$root/etc/ccache.conf"
}

inside() {
	chroot "$root" /usr/bin/env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C DEBIAN_FRONTEND=noninteractive "$@"
}

fresh_remove() {
	local m
	[ -n "$root" ] || return 0
	{ grep -oE " $root/[^ ]+" /proc/self/mounts || true; } | sort -r | while read -r m; do
		umount -l "$m"
	done
	rm -rf --one-file-system "$root"
}
