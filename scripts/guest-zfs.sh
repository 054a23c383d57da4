#!/bin/bash
# Print the path of a folder with OpenZFS for a guest. Builds it from Debian's zfs-dkms, unless it is cached (cache.sh). Installs nothing.
# usage: scripts/guest-zfs.sh KERNEL      (as for guest-kernel.sh; after `scripts/deps.sh platforms`; DEBIAN_MIRROR replaces the mirror)
# The folder has:
#   modules/   the kernel's modules
#   usr/       zfs, zpool, their libraries and their units
set -euo pipefail
cd "$(dirname "$0")/.."
kernel=$(scripts/guest-kernel.sh "${1:?usage: scripts/guest-zfs.sh KERNEL}")
release=${kernel##*/linux-image-}
zfs=$(scripts/cache.sh zfs)/$release
work=$zfs.new

# ZFS is in Debian's component contrib, which this host's apt may not know.
contrib=(-o "Dir::Etc::SourceList=$work/sources.list" -o "Dir::Etc::SourceParts=$work/empty"
	-o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work/empty")

# Unpack a package into a folder, with those of its dependencies whose names match a pattern.
unpack() { # FOLDER PACKAGE PATTERN APT-OPTION...
	local deb
	apt-cache "${@:4}" depends "$2" | awk -v pattern="$3" '$1 == "Depends:" && $2 ~ pattern { print $2 }' |
		xargs apt-get -qq -o Acquire::Retries=3 -o APT::Sandbox::User=root "${@:4}" download "$2"
	mkdir -p "$1"/usr/{bin,sbin,lib}
	ln -sf usr/{bin,sbin,lib} "$1"
	for deb in ./*.deb; do
		dpkg-deb --fsys-tarfile "$deb" | tar -x --keep-directory-symlink -C "$1"
		rm "$deb"
	done
}

download() {
	mkdir -p lists/partial empty
	echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] ${DEBIAN_MIRROR:-http://deb.debian.org/debian}" \
		"$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release) contrib" >sources.list
	apt-get -qq --error-on=any -o APT::Sandbox::User=root "${contrib[@]}" update
	unpack result zfsutils-linux '^lib.*linux$' "${contrib[@]}"
	unpack source zfs-dkms '^$' "${contrib[@]}"
	unpack source "linux-headers-$release" '^linux-(headers|kbuild)'
}

build() (
	headers=$work/source/usr/src/linux-headers-$release
	sed -i "s, /usr/src/, $work/source/usr/src/," "$headers/Makefile"
	sed -i /^CONFIG_DEBUG_INFO/d "$headers/include/config/auto.conf"
	cd source/usr/src/zfs-*
	unset MAKEFLAGS
	./configure --with-config=kernel --with-linux="${headers%-amd64}-common" --with-linux-obj="$headers"
	make -C module -j"$(nproc)"
	mkdir "$work/result/modules"
	find module -name '*.ko' -exec cp -t "$work/result/modules" {} +
)

exec 9>"$zfs.lock" # another guest may need it right now
flock 9
if [ ! -d "$zfs" ]; then
	echo "Building OpenZFS for Linux $release. This takes some minutes. The log is $zfs.log" >&2
	rm -rf "$work"
	mkdir "$work"
	cd "$work"
	download >&2
	trap 'tail -20 "$zfs.log" >&2' ERR
	build >"$zfs.log" 2>&1
	mv result "$zfs"
	rm -r "$work"
fi
echo "$zfs"
