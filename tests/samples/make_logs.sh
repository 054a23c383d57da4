#!/bin/sh
# Record RELEASE/log.xz, the log of random commands for tests/unit/test_released_logs.c.
#
# usage: tests/samples/make_logs.sh RELEASE [SEED]
# RELEASE/record_log.patch adds the recording program to the sources of that release.
set -eu
cd "$(dirname "$0")/../.."
wanted=${1:?name a release}
seed=${2:-1}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

record() { # RELEASE COMMANDS CHECK_EVERY [MORE TO LINK...]
	release=$1 commands=$2 every=$3
	shift 3
	[ "$release" = "$wanted" ] || return 0
	is_known=yes
	scripts/build-release.sh "$release"
	patch -s "$work/$release.c" "tests/samples/$release/record_log.patch"
	(cd "${RAFTFS_RELEASES:-build/releases}/$release" &&
		gcc -O1 -D_GNU_SOURCE -I. -o "$work/$release" "$work/$release.c" "$@" -lrocksdb -lisal -lxxhash -luv -lstdc++)
	"$work/$release" "$seed" "$commands" "$every" >"$work/log"
	xz <"$work/log" >"tests/samples/$release/log.xz"
}

record 5a7681b 4000 200 build/release/libraftfs.a -lprotobuf-c
record 908e144 8000 50 tests/support/any_op.c build/release/libraftfs.a
record 0.2.0 12000 50 tests/support/any_op.c tests/support/engine_mem.c tests/support/kvmap.c build/release/libraftfs.a
record 0.3.0 12000 50 tests/support/any_op.c tests/support/engine_mem.c tests/support/kvmap.c build/release/libraftfs.a
record 0.4.0 12000 50 tests/support/any_op.c tests/support/engine_mem.c tests/support/kvmap.c build/release/libraftfs.a
record 1.0.0 12000 50 tests/support/any_op.c tests/support/engine_mem.c tests/support/kvmap.c build/release/libraftfs.a
record 1.1.0 12000 50 tests/support/any_op.c tests/support/engine_mem.c tests/support/kvmap.c build/release/libraftfs.a
record 1.2.0 12000 50 tests/support/any_op.c tests/support/engine_mem.c tests/support/kvmap.c build/release/libraftfs.a
record 1.3.0 12000 50 tests/support/any_op.c tests/support/engine_mem.c tests/support/kvmap.c build/release/libraftfs.a
[ -n "${is_known:-}" ] || { echo "tests/samples/make_logs.sh: $wanted is no release" >&2; exit 1; }
