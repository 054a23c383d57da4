#!/usr/bin/env bash
# Run the tests. The last line is the total: "N passed, N failed".
# usage: scripts/test.sh [unit] [golden] [sim] [e2e]     (default: all)
# environment (set by the Makefile): B build directory, RAFTFS_BIN directory of the programs, MODE
# E2E_JOBS: how many end-to-end tests run in parallel (default: 3, because they mostly wait)
# E2E_ONLY: a regular expression for the names of the end-to-end tests to run; SIM_SEEDS=a..b: the seeds to run
# EMULATOR: a program that runs the unit tests and the simulator of another architecture; UNIT_EXCEPT: unit tests to leave out
set -u
cd "$(dirname "$0")/.." || exit 1
B=${B:-build/release}
RAFTFS_BIN=${RAFTFS_BIN:-$PWD/bin}
MODE=${MODE:-release}
SIM_SEEDS=${SIM_SEEDS:-}
export RAFTFS_BIN MODE E2E_DISK="${E2E_DISK:-memory}" CK_DEFAULT_TIMEOUT="${CK_DEFAULT_TIMEOUT:-120}"
[[ $MODE != ?san ]] || export CK_TIMEOUT_MULTIPLIER="${CK_TIMEOUT_MULTIPLIER:-3}" # like E2E_SLOW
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

list_unit() { basename -s .c tests/unit/test_*.c | grep -Fxv "$(tr ' ' '\n' <<<"${UNIT_EXCEPT:-}")"; }

# A test that runs in a loop counts once, and fails if one iteration fails. A program that cannot run exits with 77 and says why.
run_unit() {
	local t status total bad log
	# shellcheck disable=SC2016 # the inner shell expands them
	list_unit | xargs -P 3 -n 1 \
		sh -c ': >"$2/$3.results"; CK_LOG_FILE_NAME=$2/$3.results ${EMULATOR:-} "$1/tests/$3" >"$2/$3" 2>&1; echo $? >"$2/$3.status"' sh "$B" "$logs"
	for t in $(list_unit); do
		log=$logs/$t
		status=$(cat "$log.status")
		if [ "$status" -eq 77 ]; then
			echo "skip $t: $(cat "$log")" | tee -a "$logs/skipped"
			continue
		fi
		# A result is FILE:LINE:P|F|E:CASE:TEST:ITERATION: MESSAGE.
		read -r total bad < <(awk -F: '$3 ~ /^[PFE]$/ { total += !seen[$5]++; if ($3 != "P") bad += !failed[$5]++ }
			END { print total + 0, bad + 0 }' "$log.results")
		echo "unit $t: $((total - bad)) of $total"
		[ "$status" -eq 0 ] || { tail -40 "$log"; echo "FAIL $t"; }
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
	grep -a '^skip ' "$log" >>"$logs/skipped"
}

# Count a program as one test, however many seeds or rows it has checked.
count_once() { # NAME STATUS
	count "$1" "$2" $(($2 == 0)) 0
}

# The simulator computes for minutes and has no deadlines, while the other tests mostly wait. So it runs beside them, with
# the lowest priority.
start_sim() {
	nice -n 19 ${EMULATOR:+"$EMULATOR"} "$B/simulator" ${SIM_SEEDS:+--seeds "$SIM_SEEDS"} --quick >"$logs/sim" 2>&1 &
	sim_pid=$!
}

finish_sim() {
	local status
	wait "$sim_pid"
	status=$? sim_pid=''
	cat "$logs/sim"
	count_once sim "$status"
}

[[ " $* " != *" sim "* ]] || start_sim
for tier in "$@"; do
	case $tier in
	unit) run_unit ;;
	golden)
		run_counting golden "$B/golden" tests/golden/*.txt
		tests/mutants/known-bugs.sh --check
		count_once known-bugs $?
		;;
	sim) ;;
	e2e) run_counting e2e /usr/bin/python3 tests/e2e/run.py -j "${E2E_JOBS:-3}" -k "${E2E_ONLY:-}" ;;
	*)
		echo "scripts/test.sh: no tier named $tier" >&2
		exit 2
		;;
	esac
done
[ -z "$sim_pid" ] || finish_sim
[ ! -s "$logs/skipped" ] || echo "$(wc -l <"$logs/skipped") skipped; the lines that begin with 'skip' say why"
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
