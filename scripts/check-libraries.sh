#!/bin/sh
# Fail if the headers of a library are missing or too old. The build runs this before it compiles.
# usage: scripts/check-libraries.sh [COMPILER FLAG...]
set -u
[ $# -gt 0 ] || set -- g++
compiler=$*
status=0

# Convert a version as a header defines it to MAJOR.MINOR.PATCH.
dotted() {
	case $1 in
	0x*) echo "$1" | sed -E 's/0x(..)(..)(..)../\1.\2.\3/; s/\b0([0-9])/\1/g' ;; # decimal digits
	*) echo "$1" | tr -d '"' | tr ' ' . ;;
	esac
}

check() { # NAME NEEDED HEADER MACROS
	# shellcheck disable=SC2086 # a list of words
	if ! text=$(printf '#include <%s>\nversion: %s\n' "$3" "$4" |
		$compiler -DFUSE_USE_VERSION=31 -D_FILE_OFFSET_BITS=64 -w -E -P -x c++ -); then
		echo "raftfs needs $1 $2 or newer, but the compiler cannot read <$3>." >&2
		status=1
		return
	fi
	found=$(dotted "$(printf '%s\n' "$text" | sed -n 's/^version: //p')")
	printf '%s\n' "$2" "$found" | sort -C -V && return
	echo "$1 is too old: found $found, but raftfs needs $2 or newer." >&2
	status=1
}

# The versions of Debian 12. Older ones are not tested.
check libfuse 3.14 fuse3/fuse_lowlevel.h 'FUSE_MAJOR_VERSION FUSE_MINOR_VERSION'
check libuv 1.44 uv/version.h 'UV_VERSION_MAJOR UV_VERSION_MINOR'
check RocksDB 7.8 rocksdb/version.h 'ROCKSDB_MAJOR ROCKSDB_MINOR'
check ISA-L 2.30 isa-l.h 'ISAL_MAJOR_VERSION ISAL_MINOR_VERSION'
check xxHash 0.8 xxhash.h 'XXH_VERSION_MAJOR XXH_VERSION_MINOR'
check toml++ 3.3 toml++/toml.h 'TOML_LIB_MAJOR TOML_LIB_MINOR'
check uthash 2.3 uthash.h UTHASH_VERSION
check jansson 2.14 jansson.h JANSSON_VERSION
check libedit 2.11 histedit.h 'LIBEDIT_MAJOR LIBEDIT_MINOR'
check ncurses 6.4 curses.h NCURSES_VERSION
check libmicrohttpd 0.9.75 microhttpd.h MHD_VERSION
check nghttp2 1.52 nghttp2/nghttp2ver.h NGHTTP2_VERSION
check libarchive 3.6 archive.h ARCHIVE_VERSION_ONLY_STRING
check zstd 1.5 zstd.h 'ZSTD_VERSION_MAJOR ZSTD_VERSION_MINOR'
check OpenSSL 3.0 openssl/opensslv.h OPENSSL_VERSION_STR
case ${found:-} in 4.0.[012])
	echo "warning: OpenSSL $found rejects the certificates that link a cluster's old authority to a new one (OpenSSL's issue 32793).
For a cluster with TLS, use OpenSSL 3, or a version after 4.0.2." >&2
	;;
esac

[ $status = 0 ] || echo "Debian 12 and 13 have all libraries in versions that work. For other systems, see docs/guide/install.md.
A compiler in a conda environment does not see this system's libraries. scripts/install-gcc.sh installs one that does." >&2
exit $status
