#!/bin/sh
# Fail if a compiler is missing or too old, and say how to get GCC 16. make runs this before it installs or compiles anything.
# usage: scripts/check-compiler.sh COMPILER...      (each may have flags, such as 'gcc --sysroot=DIR')
set -u

refuse() { # NEEDED PROBLEM
	echo "raftfs needs $1 or newer, but $2." >&2
	case $1 in
	GCC*) echo "Debian 12 and 13 do not have it. To get it from conda-forge, install micromamba (https://mamba.readthedocs.io), and run:

    scripts/install-gcc.sh

That installs GCC 16 into .gcc/ in this tree, where make finds it. To use another GCC 16: make CC=gcc-16 CXX=g++-16" >&2 ;;
	esac
	exit 1
}

for compiler; do
	name=${compiler%% *}
	case $($compiler --version 2>/dev/null || echo "${name##*/}") in
	*clang*) family=clang needed=22 ;; # for the fuzzers
	*) family=GCC needed=16 ;;
	esac
	found=$($compiler -dumpversion 2>/dev/null) || refuse "$family $needed" "$name is not installed"
	case "$family $(uname -m) $($compiler -dumpmachine)" in
	"GCC x86_64 aarch64-"*) needed=15 ;; # the newest cross compiler of conda-forge
	esac
	[ "${found%%.*}" -ge "$needed" ] || refuse "$family $needed" "$name has the version $found"
done
