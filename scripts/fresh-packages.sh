#!/bin/bash
# Build the packages of the last commit with `make deb` in a fresh Debian, unless build/deb-SUITE has them.
# usage: scripts/fresh-packages.sh SUITE      (a code name, such as trixie; needs root, the network and micromamba)
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/fresh.sh
. scripts/fresh.sh
suite=${1:?usage: scripts/fresh-packages.sh SUITE}
out=build/deb-$suite
commit=$(git rev-parse HEAD)
[ "$(cat "$out/commit" 2>/dev/null)" != "$commit" ] || exit 0

trap fresh_remove EXIT
fresh_make build "$suite"
say "make deb in Debian $(cat "$root/etc/debian_version")"
install_packages git make ccache
provide_gcc
git clone -q --no-hardlinks . "$root/root/raftfs"
share_objects "$(scripts/cache.sh "ccache-$suite")"
inside make -sC /root/raftfs WERROR=1 deb || fail "make deb"
rm -rf "$out"
mv "$root/root/raftfs/build/deb" "$out"
echo "$commit" >"$out/commit"
