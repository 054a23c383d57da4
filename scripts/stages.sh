#!/bin/bash
# Run make for each stage, also after one has failed, and print a table of the results.
# usage: scripts/stages.sh STAGE...      A stage is a target and its variables, such as 'sim SEEDS=1..100'.
# The last line is "N passed, N failed". It counts the tests of `make test`. Every other stage counts as one test, because
# most of them repeat those tests.
set -u
cd "$(dirname "$0")/.." || exit 1
unset MAKEFLAGS MFLAGS MAKELEVEL
log=$(mktemp) || exit 1
trap 'rm -f "$log"' EXIT
passed=0 failed=0 table='' failures='' tracebacks=''

row() { # RESULT SECONDS STAGE COUNTS
	table+=$(printf '%-6s %3d:%02d  %-36s %s' "$1" $(($2 / 60)) $(($2 % 60)) "$3" "$4")$'\n'
}

for stage; do
	echo "==== make $stage"
	began=$SECONDS
	read -ra words <<<"$stage"
	make "${words[@]}" </dev/null 2>&1 | tee "$log"
	status=${PIPESTATUS[0]}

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
		row ok $((SECONDS - began)) "$stage" "$counts"
	else
		row FAILED $((SECONDS - began)) "$stage" "$counts"
		failures+="---- make $stage:"$'\n'$({ grep -aE 'FAIL|^harness.Failure|^time limit' "$log" || tail -5 "$log"; } | head -20 | cut -c1-300)$'\n'
		tracebacks+=$(grep -a -m1 -A40 '^Traceback' "$log" | cut -c1-300)$'\n'
	fi
done

row '' "$SECONDS" 'in all' ''
printf '\n%s%s%s' "$tracebacks" "$failures" "$table"
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
