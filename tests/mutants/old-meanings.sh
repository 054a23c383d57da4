#!/bin/bash
# Checks that unit tests guard the meaning of old log entries. The store compares its protocol version with a FEATURE_
# constant in many places. This script forces each such comparison to be true in turn, and a test must then fail.
# It prints the first test that does.
#
# usage: tests/mutants/old-meanings.sh [PATTERN]     (`make old-meanings` builds the tests first; PATTERN matches features or files)
# environment: B (build/release)
set -u
cd "$(dirname "$0")/../.." || exit 2
B=${B:-build/release}
work=$B/old-meanings
passed=0 failed=0

# Checks that only save work in old versions, so no test can notice that they are forced.
declare -A harmless=(
	['FEATURE_SOURCES choose_points']='no removal is noted without a job'
	['FEATURE_SOURCES store_former_choose']='store_jobs_choose() chooses nothing if no change has a job'
	['FEATURE_SOURCES set_aside']='the job is 0'
	['FEATURE_SOURCES find_remover']='set_aside() has written no job'
	['FEATURE_POINT_POLICY store_op_trim']='only chunks get the owner, and this queues none'
	['FEATURE_POINT_POLICY empty_next_dir']='only chunks get the owner, and this queues none'
	['FEATURE_RESULT_QUOTA store_op_restore']='if each step fits the quota, the result does too'
)

# Print a header that turns a feature into 0 at the place that the environment variable FORCED_CHECK names.
print_header() {
	local definition='^[[:space:]]+(FEATURE_[A-Z_]+) =.*'
	grep -rlE "$definition" src | sed "s,.*,#include \"$PWD/&\","
	echo "#include \"$PWD/src/store/records/state.h\""
	cat <<-'END'
		#include <stdlib.h>
		#include <string.h>
		#define QUOTE_TOKEN(token) #token
		#define QUOTE(macro) QUOTE_TOKEN(macro)
		#define IS_FORCED(name) (strcmp(getenv("FORCED_CHECK"), name "@" __FILE__ ":" QUOTE(__LINE__)) == 0)
	END
	grep -rhE "$definition" src | sed -E "s/$definition/#define \\1 (IS_FORCED(\"\\1\") ? 0 : \\1)/"
	# The store checks this feature through an inline function. Treat each call as a place of its own.
	echo '#define store_has_point_policy(s) store_has(s, FEATURE_POINT_POLICY)'
}

# Compile the store's files that check a feature, and link them before the library.
build() {
	local file test
	print_header >"$work/force.h"
	while read -r file; do
		gcc -std=c23 -D_GNU_SOURCE -pthread -include "$work/force.h" -c -o "$work/${file//\//_}.o" "$file" || return
	done < <(grep -rlE --include='*.c' 'FEATURE_|store_has_point_policy' src/store)
	for test in test_old_meanings test_released_logs; do
		gcc -pthread -Wl,--as-needed,--strip-debug -o "$work/$test" "$work"/*.o "$B/tests/unit/$test.o" "$B/libsupport.a" "$B/libraftfs.a" \
			-luv -lrocksdb -lisal -lxxhash -ljansson -lssl -lcrypto -larchive -lzstd -lcheck -lsubunit -lm -lstdc++ || return
	done
}

# Run one test case of a program. If a test fails, print its name and return 0. It does not count if the program fails
# without naming a test.
fails() { # CHECK PROGRAM CASE
	FORCED_CHECK=$1 CK_RUN_CASE=$3 CK_VERBOSITY=normal CK_DEFAULT_TIMEOUT=600 "$work/$2" >"$work/output" 2>&1 && return 1
	sed -n 's/.*:[FE]:[^:]*:\(test_[^:]*\):.*/\1/p' "$work/output" | grep -m1 . && return
	cat "$work/output" >&2
	return 1
}

# Print the name of the first test that fails. Returns 1 if all pass. Each log is a test case with the name of its release.
find_failure() { # CHECK
	local log
	fails "$1" test_old_meanings old_meanings && return
	for log in tests/samples/{908e144,*.*.*}/log.xz; do
		fails "$1" test_released_logs "$(basename "${log%/*}")" && return
	done
	fails "$1" test_old_meanings slow
}

# Print the feature of a check, and the function that contains it.
describe() { # FEATURE@FILE:LINE
	local place=${1#*@}
	echo "${1%@*} $(head -n "${place#*:}" "${place%:*}" | sed -nE 's/^[a-z][^(]*[ *]([a-z_0-9]+)\(.*/\1/p' | tail -1)"
}

rm -rf "$work"
mkdir -p "$work" && build || exit 2
if find_failure none; then
	echo "FAIL a test fails although no check is forced; $work/output has its message"
	exit 1
fi
while read -r check; do
	name=$(describe "$check")
	if [ -n "${harmless[$name]:-}" ]; then
		printf '%-56s harmless: %s\n' "$name" "${harmless[$name]}"
	elif test=$(find_failure "$check"); then
		passed=$((passed + 1))
		printf '%-56s %s\n' "$name" "$test"
	else
		failed=$((failed + 1))
		echo "FAIL no test notices $check. Add one to tests/unit/test_old_meanings.c"
	fi
done < <(grep -ahoE 'FEATURE_[A-Z_]+@[a-z_/]+\.c:[0-9]+' "$work"/*.o | sort -u | grep -E -- "${1:-}")
echo "old-meanings: $passed passed, $failed failed"
[ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
