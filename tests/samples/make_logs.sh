#!/bin/sh
# Record COMMIT/log.xz, the log of random commands for tests/unit/test_released_logs.c.
#
# usage: tests/samples/make_logs.sh COMMIT [SEED]
# COMMIT/record_log.patch adds the recording program to the sources of that release.
set -eu
cd "$(dirname "$0")/../.."
wanted=${1:?name the commit of a release}
seed=${2:-1}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

record() { # COMMIT COMMANDS CHECK_EVERY [MORE TO LINK...]
	commit=$1 commands=$2 every=$3
	shift 3
	[ "$commit" = "$wanted" ] || return 0
	is_known=yes
	scripts/build-release.sh "$commit"
	patch -s "$work/$commit.c" "tests/samples/$commit/record_log.patch"
	(cd "${RAFTFS_RELEASES:-build/releases}/$commit" &&
		gcc -O1 -D_GNU_SOURCE -I. -o "$work/$commit" "$work/$commit.c" "$@" -lrocksdb -lisal -lxxhash -luv -lstdc++)
	"$work/$commit" "$seed" "$commands" "$every" >"$work/log"
	xz <"$work/log" >"tests/samples/$commit/log.xz"
}

record 5a7681b 4000 200 build/release/libraftfs.a -lprotobuf-c
record 908e144 8000 50 tests/support/any_op.c build/release/libraftfs.a
record bc91218 12000 50 tests/support/any_op.c tests/support/engine_mem.c tests/support/kvmap.c build/release/libraftfs.a
record 71556b54 12000 50 tests/support/any_op.c tests/support/engine_mem.c tests/support/kvmap.c build/release/libraftfs.a
record 9b0f3cb4 12000 50 tests/support/any_op.c tests/support/engine_mem.c tests/support/kvmap.c build/release/libraftfs.a
[ -n "${is_known:-}" ] || { echo "tests/samples/make_logs.sh: $wanted is no release" >&2; exit 1; }
