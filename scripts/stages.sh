#!/bin/bash
# Run make for each stage, also after one has failed, and print a table of the results.
# usage: scripts/stages.sh STAGE...      A stage is a target and its variables, such as 'sim SEEDS=1..100'.
# Stages that end with & run beside the others from the start, one by one and with the lowest priority. Their place in the
# list is where they must have ended, and where their output appears. They must not build the same files as other stages.
# The last line is "N passed, N failed". It counts the tests of `make test`. Every other stage counts as one test, because
# most of them repeat those tests.
set -u
cd "$(dirname "$0")/.." || exit 1
unset MAKEFLAGS MFLAGS MAKELEVEL
logs=$(mktemp -d) || exit 1
trap 'rm -rf "$logs"' EXIT
passed=0 failed=0 table='' failures='' tracebacks=''

row() { # RESULT SECONDS STAGE COUNTS
	table+=$(printf '%-6s %3d:%02d  %-36s %s' "$1" $(($2 / 60)) $(($2 % 60)) "$3" "$4")$'\n'
}

# Sets status, seconds and log.
run() { # STAGE NICENESS
	local began=$SECONDS words
	read -ra words <<<"${1%&}"
	log=$(mktemp -p "$logs") || exit 1
	nice -n "$2" make "${words[@]}" </dev/null 2>&1 3<&- | tee "$log"
	status=${PIPESTATUS[0]} seconds=$((SECONDS - began))
}

run_background_stages() { # STAGE...
	for stage; do
		[[ $stage == *'&' ]] || continue
		run "$stage" 19 >/dev/null
		echo "$status $seconds $log"
	done
}

# A job that is started with & would ignore Ctrl-C.
exec 3< <(run_background_stages "$@")
for stage; do
	echo "==== make $stage"
	if [[ $stage == *'&' ]]; then
		read -r status seconds log <&3 || status=1 seconds=0 log=/dev/null
		cat "$log"
	else
		run "$stage" 0
	fi

	read -r good bad < <(sed -n 's/^\([0-9]\+\) passed, \([0-9]\+\) failed$/\1 \2/p' "$log" | tail -1)
	counts=${good:+$good passed, $bad failed}
	skipped=$(grep -ac '^skip ' "$log") && counts+="${counts:+, }$skipped skipped"
	if [ "$stage" = test ]; then
		passed=$((passed + ${good:-0}))
		[ -n "$good" ] || bad=1
	else
		bad=$((${bad:-0} > 0))
	fi
	[ "$status" -eq 0 ] || [ "$bad" -gt 0 ] || bad=1
	failed=$((failed + bad))
	if [ "$bad" -eq 0 ]; then
		[ "$stage" = test ] || passed=$((passed + 1))
		row ok "$seconds" "$stage" "$counts"
	else
		row FAILED "$seconds" "$stage" "$counts"
		failures+="---- make $stage:"$'\n'$({ grep -aE 'FAIL|^harness.Failure|^time limit' "$log" || tail -5 "$log"; } | head -20 | cut -c1-300)$'\n'
		tracebacks+=$(grep -a -m1 -A40 '^Traceback' "$log" | cut -c1-300)$'\n'
	fi
done

row '' "$SECONDS" 'in all' ''
printf '\n%s%s%s' "$tracebacks" "$failures" "$table"
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
