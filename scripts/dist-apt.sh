#!/bin/bash
# Build the Debian packages from the working tree, and write a repository for apt to OUTDIR/apt/SUITE.
# usage: scripts/dist-apt.sh OUTDIR ARCH...      (needs root, the network and micromamba)
# ARCH is amd64 or arm64. A relative OUTDIR starts at the top of the tree.
# environment: SUITES has the code names (default: bookworm trixie); KEEP=1 keeps the system of a failed build
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/fresh.sh
. scripts/fresh.sh
[ $# -ge 2 ] || fail "usage: scripts/dist-apt.sh OUTDIR ARCH..."
out=$1/apt
shift
for arch; do
	[[ $arch = amd64 || $arch = arm64 ]] || fail "unknown architecture '$arch': use amd64 or arm64"
done

logged() { # COMMAND...
	inside "$@" >"$root/tmp/log" 2>&1 || { tail -30 "$root/tmp/log" >&2; fail "$*"; }
}

# Each variant gets a fresh system, because some -dev packages of two architectures conflict.
build_packages() { # SUITE ARCH DIR
	local release
	say "building for $1 on $2"
	fresh_make build "$1"
	mkdir -p "$root/build/raftfs"
	git ls-files -co --exclude-standard -z | xargs -0 cp --parents -Pt "$root/build/raftfs"
	# With this suffix of the version, an upgrade of Debian also upgrades the packages.
	release=$(cut -d . -f 1 "$root/etc/debian_version")
	sed -i "1s/) [^;]*;/+deb$release) $1;/" "$root/build/raftfs/debian/changelog"
	logged dpkg --add-architecture "$2"
	logged apt-get update
	logged apt-get -y --no-install-recommends build-dep --host-architecture "$2" /build/raftfs
	logged apt-get -y --no-install-recommends install ccache
	provide_gcc "$2"
	share_objects "$(scripts/cache.sh "ccache-$1")"
	logged env -C /build/raftfs DEB_BUILD_OPTIONS=noautodbgsym DEB_CXXFLAGS_APPEND=-g0 \
		dpkg-buildpackage -us -uc -b --host-arch "$2" -j"$(nproc)"
	cp "$root"/build/*.deb "$3/"
	fresh_remove
}

write_index() ( # SUITE DIR
	cd "$2"
	apt-ftparchive packages . >Packages
	release=$(apt-ftparchive -o APT::FTPArchive::Release::Origin=raftfs -o "APT::FTPArchive::Release::Codename=$1" release .)
	echo "$release" >Release
)

mkdir -p "$out"
new=$(mktemp -d "$out/new.XXXXXX")
trap 'rm -rf "$new"; [ -n "${KEEP:-}" ] || fresh_remove' EXIT
for suite in ${SUITES:-bookworm trixie}; do
	mkdir "$new/$suite"
	for arch; do
		build_packages "$suite" "$arch" "$new/$suite"
	done
	write_index "$suite" "$new/$suite"
	rm -rf "${out:?}/$suite"
	mv "$new/$suite" "$out/"
	ls "$out/$suite"/*.deb
done
