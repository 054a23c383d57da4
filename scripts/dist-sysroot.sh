#!/bin/bash
# Unpack the current libraries of this Debian release for the archive. Installs nothing, and needs no root.
# usage: scripts/dist-sysroot.sh ARCH CC AR      (amd64 or arm64, and the compiler and archiver for it)
# environment: DEBIAN_MIRROR and DEBIAN_SECURITY_MIRROR replace this host's mirrors
# Writes to build/sysroot-ARCH/:
#   root/      the files of the packages
#   files      a line for each static library: its file name, package, source package and version
#   compiler   the name and version of the compiler
#   apt.conf   for APT_CONFIG, to download more
set -euo pipefail
cd "$(dirname "$0")/.."
usage='usage: scripts/dist-sysroot.sh ARCH CC AR'
arch=${1:?$usage}
cc=$(realpath -s "$(command -v "${2:?$usage}")")
ar=$(realpath -s "$(command -v "${3:?$usage}")")
dir=$PWD/build/sysroot-$arch
case $arch in
amd64) cpu=x86_64 ;;
arm64) cpu=aarch64 ;;
*) echo "scripts/dist-sysroot.sh: the architecture must be amd64 or arm64, not '$arch'" >&2 && exit 2 ;;
esac

# The packages without -dev have the copyright files.
packages=(libc6-dev linux-libc-dev libuv1-dev libfuse3-dev librocksdb-dev
	libisal-dev libxxhash-dev libtomlplusplus-dev uthash-dev libjansson-dev libedit-dev libedit2 libncurses-dev libtinfo6
	libmicrohttpd-dev libnghttp2-dev libnghttp2-14 libarchive-dev libssl-dev libsnappy-dev zlib1g-dev libbz2-dev libbz2-1.0
	liblz4-dev liblz4-1 libzstd-dev liblzma-dev libbsd-dev libmd-dev libacl1-dev check libsubunit-dev)

# Print the mirror that this host uses for a suite. apt knows the origin only after an update.
# shellcheck disable=SC2016 # a field of apt
find_mirror() { # SUITE
	local query=(apt-get indextargets --format '$(REPO_URI)' "Release: $1" 'Component: main')
	{ "${query[@]}" 'Origin: Debian' && "${query[@]}" --no-release-info; } | sed -n 1p | grep . ||
		{ echo "scripts/dist-sysroot.sh: apt has no source for $1. Set DEBIAN_MIRROR and DEBIAN_SECURITY_MIRROR" >&2 && false; }
}

configure_apt() {
	local suite options='[signed-by=/usr/share/keyrings/debian-archive-keyring.gpg]' type main security
	suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
	main=${DEBIAN_MIRROR:-$(find_mirror "$suite")}
	security=${DEBIAN_SECURITY_MIRROR:-$(find_mirror "$suite-security")}
	mkdir -p "$dir"/{lists/partial,cache,debs,empty}
	for type in deb deb-src; do
		echo "$type $options $main $suite main"
		echo "$type $options $security $suite-security main"
	done >"$dir/sources.list"
	# This host's settings, such as a proxy, without its directories and hooks.
	apt-config dump Acquire::http Acquire::https >"$dir/apt.conf"
	cat >>"$dir/apt.conf" <<END
APT { Architecture "$arch"; Architectures "$arch"; Sandbox::User "$(id -un)"; };
Acquire { Retries "5"; Languages "none"; };
Dir { State::Lists "$dir/lists"; State::Status "/dev/null"; Cache "$dir/cache"; };
Dir::Etc { SourceList "$dir/sources.list"; SourceParts "$dir/empty"; Parts "$dir/empty"; PreferencesParts "$dir/empty"; };
END
	export APT_CONFIG=$dir/apt.conf
}

unpack() { # PACKAGE-FILE
	local origin
	# shellcheck disable=SC2016 # fields of dpkg
	origin=$(dpkg-deb --show --showformat '${Package} ${source:Package} ${source:Version}' "$1")
	dpkg-deb --vextract "$1" "$dir/root" | sed -En "s,.*/([^/]*\.a|uthash\.h|toml\.h)$,\1 $origin,p; s,.*/libisal\.so$,libisal.a $origin,p"
}

# Debian has no static ISA-L.
build_isal() {
	mkdir "$dir/isal"
	cd "$dir/isal"
	apt-get -qq source libisal-dev
	MAKEFLAGS='' make -C ./*/ -f Makefile.unx -j"$(nproc)" lib units='crc igzip' host_cpu="$cpu" arch="${cpu#x86_64}" \
		CC="$cc --sysroot=$dir/root" AR="$ar" DEBUG= have_threads=n
	cp ./*/bin/isa-l.a "$dir/root/usr/lib/$cpu-linux-gnu/libisal.a"
}

configure_apt
apt-get -qq --error-on=any update
wanted=$(cd "$dir/empty" && apt-get -qq --print-uris download "${packages[@]}" | cut -d' ' -f2 | sort)
compiler=$(LC_ALL=C "$cc" -v 2>&1 | sed -n 's/ *$//; s/^gcc version //p')
if [ "$wanted" = "$(cat "$dir/unpacked" 2>/dev/null)" ] && [ "$compiler" = "$(cat "$dir/compiler" 2>/dev/null)" ]; then
	exit 0
fi

echo "  GET  the libraries for $arch"
rm -rf "${dir:?}"/{root,isal,unpacked}
(cd "$dir/debs" && apt-get -qq download "${packages[@]}")
for file in $wanted; do unpack "$dir/debs/$file"; done >"$dir/files"
build_isal >"$dir/isal.log"
echo "$compiler" >"$dir/compiler"
echo "$wanted" >"$dir/unpacked"
