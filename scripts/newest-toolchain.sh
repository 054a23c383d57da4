#!/bin/sh
# Install or update the libraries for `make test-newest`, and a compiler that uses them: the newest that conda-forge has.
# DIRECTORY/versions then lists them.
#
# usage: scripts/newest-toolchain.sh DIRECTORY
set -eu

dir=${1:?usage: scripts/newest-toolchain.sh DIRECTORY}
if ! command -v micromamba >/dev/null; then
	echo "$0: the compiler and the libraries come from conda-forge, and micromamba is missing. Install micromamba." >&2
	exit 1
fi

install_newest() { # PREFIX PACKAGE...
	# `create` would replace an environment that exists.
	if [ -d "$1/conda-meta" ]; then action=update; else action=create; fi
	micromamba "$action" --yes --quiet --override-channels --channel conda-forge --prefix "$@"
}

install_newest "$dir/main" gcc gxx "sysroot_linux-$(uname -m | sed s/x86_//)" rocksdb libuv libfuse3 isa-l xxhash tomlplusplus \
	jansson libedit ncurses libmicrohttpd libnghttp2 libarchive zstd check
# In the same environment, libarchive would hold OpenSSL at the major version that it was built with.
install_newest "$dir/openssl" openssl
# conda-forge does not have uthash, which is a header-only library.
cp /usr/include/uthash.h /usr/include/utlist.h "$dir/main/include/"

cd "$dir"
printf '%s\n' */conda-meta/*.json | sed 's|/conda-meta||; s|\.json$||' >versions
grep -E '^main/(gcc-|sysroot|rocksdb|libfuse)|^openssl/openssl' versions
