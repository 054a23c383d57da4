#!/bin/bash
# Write OUTDIR/raftfs-VERSION-sources.tar: this tree, and the sources of those libraries in the archives that have the LGPL.
# Section 6 of the LGPL 2.1 requires them beside statically linked programs.
# The GPL requires the source of the image's BusyBox.
# usage: scripts/dist-sources.sh OUTDIR VERSION ARCH...      (after scripts/dist-archive.sh)
set -euo pipefail
cd "$(dirname "$0")/.."
out=$1 version=${2:?usage: scripts/dist-sources.sh OUTDIR VERSION ARCH...}
name=raftfs-$version-sources

rm -rf "build/$name"
mkdir -p "build/$name"
git ls-files -z | tar --null -T - --owner=0 --group=0 --transform "s,^,raftfs-$version/,S" -czf "build/$name/raftfs-$version.tar.gz"
for arch in "${@:3}"; do
	versions=build/static-$arch/raftfs-$version-linux-$arch/share/doc/raftfs/licenses/VERSIONS
	apt=(env -C "build/$name" APT_CONFIG="$PWD/build/sysroot-$arch/apt.conf" apt-get -qq)
	grep -E '^(acl|fuse3|libmicrohttpd)=' "$versions" | xargs "${apt[@]}" source --download-only busybox >/dev/null
	"${apt[@]}" download "$(sed -n 's/^glibc=/glibc-source=/p' "$versions")" # the sources with Debian's patches and rules
done
tar -C build --owner=0 --group=0 -cf "$out/$name.tar" "$name"
echo "$out/$name.tar"
