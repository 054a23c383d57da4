#!/bin/sh
# Build the programs of earlier releases from git, into build/releases/RELEASE/bin.
#
# usage: scripts/build-release.sh [--quick] RELEASE...
# A RELEASE is a number from the table of releases in docs/guide/upgrades.md, such as 1.3.0, or any commit.
# Programs that are there already are not built again.
# --quick optimizes less. Such programs would distort a benchmark, so a later call without --quick replaces them.
# RAFTFS_RELEASES names a directory that has them as RELEASE/bin. Then nothing is built.
set -eu
cd "$(dirname "$0")/.."
releases=${RAFTFS_RELEASES:-build/releases}

fail() {
	echo "scripts/build-release.sh: $*" >&2
	exit 1
}

quick=
if [ "${1:-}" = --quick ]; then
	quick=yes
	shift
fi
[ $# -gt 0 ] || fail "name at least one release"
for release in "$@"; do
	tree=$releases/$release
	if [ -z "$quick" ] && [ -e "$tree/quick" ]; then
		[ -z "${RAFTFS_RELEASES:-}" ] || fail "$tree was built with --quick. To build optimized programs, unset RAFTFS_RELEASES"
		rm -r "$tree"
	fi
	if [ -x "$tree/bin/raftd" ] && [ -x "$tree/bin/raftctl" ] && [ -x "$tree/bin/raftfs" ]; then
		continue
	fi
	[ -z "${RAFTFS_RELEASES:-}" ] || fail "$tree/bin lacks the programs. To build them, unset RAFTFS_RELEASES"
	commit=$(awk -v release="$release" '$2 == release && $3 == "|" { print $4 }' docs/guide/upgrades.md)
	commit=${commit:-$release}
	git cat-file -e "$commit^{commit}" 2>/dev/null ||
		fail "this repository does not have the commit $commit. In a shallow clone, run: git fetch --unshallow"
	echo "building $release in $tree"
	mkdir -p "$tree"
	[ -z "$quick" ] || touch "$tree/quick"
	git archive "$commit" | tar -x -C "$tree"
	[ "${INSTALL_DEPS:-1}" = 0 ] || (cd "$tree" && scripts/deps.sh build) # each release installs its own packages
	# The first releases include private headers of toml++, which its version 3.4 has renamed.
	if [ -e /usr/include/toml++/impl/preprocessor.hpp ]; then
		sed -i 's|\(<toml++/impl/[a-z_]*\)\.h>|\1.hpp>|' "$tree/vendor/toml/toml.cc"
	fi
	# A newer compiler may warn about the old code. Without debug information, ccache can use the objects for every clone.
	env -u MAKEFLAGS -u MFLAGS PATH="/usr/lib/ccache:$PATH" \
		make -s -C "$tree" -j"$(nproc)" MODE=release EXTRA_FLAGS="-Wno-error -g0${quick:+ -O1}" programs >"$tree/build.log" 2>&1 || {
		tail -20 "$tree/build.log" >&2
		fail "$release does not build; $tree/build.log has all messages"
	}
done
