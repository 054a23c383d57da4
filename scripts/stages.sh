#!/bin/bash
# Run make for each stage, also after one has failed. End with the failures and a table of the results.
# usage: scripts/stages.sh [STAGE... --] STAGE...      A stage is a target and its variables, such as 'sim SEEDS=1..100'.
# Stages that end with & run beside the others, one by one and with a lower priority. They begin when the stages before --
# have ended. Their place in the list is where they must have ended, and where their output appears; a failure is
# also announced at once. They must not build the same files as other stages.
# The last line is "N passed, N failed". It counts the tests of `make test` and `make test-rest`. Every other stage counts as
# one test, because most of them repeat those tests.
set -u
cd "$(dirname "$0")/.." || exit 1
unset MAKEFLAGS MFLAGS MAKELEVEL
logs=$(mktemp -d) || exit 1
trap 'rm -rf "$logs"' EXIT
trap 'exit 130' INT
passed=0 failed=0 cpu_total=0 failures=''
table=$'result   time     cpu  stage\n'

row() { # RESULT SECONDS CPU-SECONDS STAGE COUNTS
	table+=$(printf '%-6s %3d:%02d  %3d:%02d  %-36s %s' "$1" $(($2 / 60)) $(($2 % 60)) $(($3 / 60)) $(($3 % 60)) "$4" "$5")$'\n'
}

# Sets status, seconds, cpu and log.
run() { # STAGE NICENESS
	local TIMEFORMAT='%0R %0U %0S' words user system
	read -ra words <<<"${1%&}"
	log=$(mktemp -p "$logs") || exit 1
	# Without the subshell, `time` would also count the background stages if they ended meanwhile.
	(time nice -n "$2" make "${words[@]}" </dev/null 2>&1 3<&- | tee "$log"; exit "${PIPESTATUS[0]}") 2>"$log.time"
	status=$?
	read -r seconds user system < <(tail -1 "$log.time")
	cpu=$((user + system))
}

run_background_stages() { # STAGE...
	trap 'exit 130' INT
	for stage; do
		[[ $stage == *'&' ]] || continue
		run "$stage" 5 >/dev/null # with 19, it would never end on a busy machine
		[ "$status" -eq 0 ] || echo "==== make $stage has failed; its output is in $log" >&2
		echo "$status $seconds $cpu $log"
	done
}

# Print the failed tests as tests/results.py has listed them in $log, or else the end of $log.
list_failures() { # STAGE
	sed -n '/^FAILED /,/^    repeat: /{p; s/^    repeat: .*//p}' "$log" | grep -a '' && return
	echo "FAILED make $1"
	tail -30 "$log" | cut -c1-300 | sed 's/^/    /'
	printf '    repeat: make %s\n' "$1"
}

add_result() { # STAGE
	local good bad counts skipped
	read -r good bad < <(sed -En 's/^(e2e: )?([0-9]+) passed, ([0-9]+) failed(, [0-9]+ skipped)?$/\2 \3/p' "$log" | tail -1)
	counts=${good:+$good passed, $bad failed}
	skipped=$(grep -ac '^skip ' "$log") && counts+="${counts:+, }$skipped skipped"
	if [[ $1 == test || $1 == test-rest ]]; then
		[ -n "$good" ] || good=0 bad=1
	else
		bad=$((${bad:-0} > 0)) good=$((status == 0 && bad == 0))
	fi
	[ "$status" -eq 0 ] || [ "$bad" -gt 0 ] || bad=1
	passed=$((passed + good)) failed=$((failed + bad)) cpu_total=$((cpu_total + cpu))
	if [ "$bad" -eq 0 ]; then
		row ok "$seconds" "$cpu" "$1" "$counts"
	else
		row FAILED "$seconds" "$cpu" "$1" "$counts"
		failures+=$(list_failures "${1% &}")$'\n\n'
	fi
}

[[ " $* " == *' -- '* ]] || set -- -- "$@"
for stage; do
	if [ "$stage" = -- ]; then
		exec 3< <(run_background_stages "$@") # a job that is started with & would ignore Ctrl-C
		continue
	fi
	echo "==== make $stage"
	if [[ $stage == *'&' ]]; then
		read -r status seconds cpu log <&3 || status=1 seconds=0 cpu=0 log=/dev/null
		cat "$log"
	else
		run "$stage" 0
	fi
	add_result "$stage"
done

row '' "$SECONDS" "$cpu_total" 'in all' ''
printf '\n%s%s' "$failures" "$table"
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
