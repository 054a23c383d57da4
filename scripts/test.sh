#!/usr/bin/env bash
# Run the tests. The last line is the total: "N passed, N failed".
# usage: scripts/test.sh [unit] [golden] [sim] [e2e]     (default: all)
# environment (set by the Makefile): B build directory, RAFTFS_BIN directory of the programs, MODE
# E2E_JOBS: how many end-to-end tests run in parallel (default: 3, because they mostly wait)
set -u
cd "$(dirname "$0")/.." || exit 1
B=${B:-build/release}
RAFTFS_BIN=${RAFTFS_BIN:-$PWD/bin}
MODE=${MODE:-release}
SIM_SEEDS=${SIM_SEEDS:-}
export RAFTFS_BIN MODE CK_DEFAULT_TIMEOUT="${CK_DEFAULT_TIMEOUT:-120}"
[ $# -gt 0 ] || set -- unit golden sim e2e

passed=0 failed=0 sim_pid=''
logs=$(mktemp -d)
log=$logs/last
trap '[ -z "$sim_pid" ] || kill "$sim_pid" 2>/dev/null; rm -rf "$logs"' EXIT

# Add the counts of a program. A program that ended without counts is one failure.
count() { # NAME STATUS PASSED FAILED
	passed=$((passed + $3))
	failed=$((failed + $4))
	if [ "$2" -ne 0 ] && [ "$4" -eq 0 ]; then
		failed=$((failed + 1))
		echo "FAIL $1: ended with status $2"
	elif [ "$3" -eq 0 ] && [ "$4" -eq 0 ]; then
		failed=$((failed + 1))
		echo "FAIL $1: ran no test"
	fi
}

run_unit() {
	local t status total bad log
	# shellcheck disable=SC2016 # the inner shell expands them
	basename -s .c tests/unit/test_*.c |
		xargs -P 3 -n 1 sh -c '"$1/tests/$3" >"$2/$3" 2>&1; echo $? >"$2/$3.status"' sh "$B" "$logs"
	for t in $(basename -s .c tests/unit/test_*.c); do
		log=$logs/$t
		status=$(cat "$log.status")
		total=$(sed -n 's/.*Checks: \([0-9]*\), Failures: \([0-9]*\), Errors: \([0-9]*\).*/\1/p' "$log" | tail -1)
		bad=$(sed -n 's/.*Checks: \([0-9]*\), Failures: \([0-9]*\), Errors: \([0-9]*\).*/\2 + \3/p' "$log" | tail -1)
		total=${total:-0} bad=$((${bad:-0}))
		echo "unit $t: $((total - bad)) of $total"
		[ "$status" -eq 0 ] || tail -40 "$log"
		count "$t" "$status" $((total - bad)) "$bad"
	done
}

# Add the counts of a program whose last line in $log is "NAME: N passed, N failed".
count_log() { # NAME STATUS
	local name=$1 status=$2 p f
	p=$(sed -n 's/^'"$name"': \([0-9]*\) passed, \([0-9]*\) failed.*/\1/p' "$log" | tail -1)
	f=$(sed -n 's/^'"$name"': \([0-9]*\) passed, \([0-9]*\) failed.*/\2/p' "$log" | tail -1)
	count "$name" "$status" "${p:-0}" "${f:-0}"
}

run_counting() { # NAME COMMAND…
	local name=$1
	shift
	"$@" 2>&1 | tee "$log"
	count_log "$name" "${PIPESTATUS[0]}"
}

# The simulator computes for minutes and has no deadlines, while the other tests mostly wait. So it runs beside them, with
# the lowest priority.
start_sim() {
	nice -n 19 "$B/simulator" ${SIM_SEEDS:+--seeds "$SIM_SEEDS"} --quick >"$logs/sim" 2>&1 &
	sim_pid=$!
}

finish_sim() {
	local status
	wait "$sim_pid"
	status=$? sim_pid=''
	tee "$log" <"$logs/sim"
	count_log sim "$status"
}

[[ " $* " != *" sim "* ]] || start_sim
for tier in "$@"; do
	case $tier in
	unit) run_unit ;;
	golden)
		run_counting golden "$B/golden" tests/golden/*.txt
		run_counting known-bugs tests/mutants/known-bugs.sh --check
		;;
	sim) ;;
	e2e) run_counting e2e /usr/bin/python3 tests/e2e/run.py -j "${E2E_JOBS:-3}" ;;
	*)
		echo "scripts/test.sh: no tier named $tier" >&2
		exit 2
		;;
	esac
done
[ -z "$sim_pid" ] || finish_sim
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
