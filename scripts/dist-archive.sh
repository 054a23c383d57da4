#!/bin/bash
# Pack the static programs into OUTDIR/raftfs-VERSION-linux-ARCH.tar.gz. `make archive` builds them, and calls this.
# usage: scripts/dist-archive.sh OUTDIR VERSION ARCH
set -euo pipefail
umask 022
cd "$(dirname "$0")/.."
out=$1 version=$2 arch=${3:?usage: scripts/dist-archive.sh OUTDIR VERSION ARCH}
name=raftfs-$version-linux-$arch
work=build/static-$arch sysroot=build/sysroot-$arch
top=$work/$name
licenses=$top/share/doc/raftfs/licenses
OF_COMPILER='^lib(stdc\+\+|gcc|gcc_eh|atomic|atomic_asneeded)\.a$'

# Print "PACKAGE SOURCE VERSION" for each library of Debian that the linker has read, and for those that are only headers.
list_libraries() {
	local file
	for file in $(grep -oh '[^ ]*\.a\b' "$work"/bin/*.inputs | grep -v /libraftfs.a | sort -u) "$sysroot"/{uthash,toml}.h; do
		if [[ $file != *"$sysroot"/* ]]; then
			[[ ! ${file##*/} =~ $OF_COMPILER ]] || continue
			echo "$file is a library of this host. Add its package to scripts/dist-sysroot.sh" >&2
			exit 1
		fi
		grep "^${file##*/} " "$sysroot/files" | cut -d' ' -f2-
	done | sort -u -k2
}

add_licenses() {
	local package source release
	mkdir "$licenses"
	cp LICENSE "$licenses/raftfs"
	list_libraries | while read -r package source release; do
		cp "$sysroot/root/usr/share/doc/$package/copyright" "$licenses/$source"
		echo "$source=$release"
	done >"$licenses/VERSIONS"
	cat - vendor/static/GCC-RUNTIME-EXCEPTION >"$licenses/gcc" <<END
libstdc++ and libgcc of GCC $(cat "$sysroot/compiler")

Copyright (C) Free Software Foundation, Inc. The sources are at https://gcc.gnu.org/.
These libraries have the GNU GPL 3 (common-licenses/GPL-3), with the following exception.

END
	cp -rL /usr/share/common-licenses "$licenses/"
	cat >"$licenses/README" <<END
The programs contain the libraries that VERSIONS lists, from these source packages of Debian. Each has a file here
with its copyright and its license. common-licenses/ has the texts that these files refer to.
They also contain the compiler's libstdc++ and libgcc. The file gcc has their version and their license.

glibc, libacl, libfuse and libmicrohttpd are used under the GNU LGPL 2.1, and RocksDB under the Apache License 2.0.
You may change these libraries, link raftfs with your versions, and reverse-engineer the programs to debug them.
raftfs-$version-sources.tar, which is distributed beside this archive, has the sources for that; see ../internals/releasing.md.
END
}

rm -rf "$top"
make -s install-files STATIC="$arch" DESTDIR="$top" PREFIX= HELPERDIR=/bin UNITDIR=/lib/systemd/system \
	USERSDIR=/lib/sysusers.d TMPDIR_D=/lib/tmpfiles.d
add_licenses
install -m 0644 cluster.toml LICENSE "$top/"
install contrib/install.sh "$top/"
install contrib/install.sh "$top/share/raftfs/"
ln -s share/doc/raftfs/guide/install.md "$top/INSTALL.md"
tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner -czf "$top.tar.gz" "$name"
mkdir -p "$out"
mv "$top.tar.gz" "$out/"
echo "$out/$name.tar.gz"
