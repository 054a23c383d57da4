#!/bin/bash
# Run make for each stage, also after one has failed. End with the failures and a table of the results.
# usage: scripts/stages.sh [--again] [STAGE... --] STAGE...      A stage is a target and its variables, such as 'sim SEEDS=1..100'.
# build/stages/ keeps the log of each stage. A stage that has passed runs again only with --again, or if something that
# stage-inputs.sh lists has changed.
# Stages that end with & run beside the others, one by one and with a lower priority. They begin when the stages before --
# have ended. Their place in the list is where they must have ended, and where their output appears; a failure is
# also announced at once. They must not build the same files as other stages.
# The last line is "N passed, N failed". It counts the tests of `make test` and `make test-rest`. Every other stage counts as
# one test, because most of them repeat those tests.
set -u
cd "$(dirname "$0")/.." || exit 1
unset MAKEFLAGS MFLAGS MAKELEVEL
again=''
[ "${1:-}" != --again ] || { again=yes && shift; }
logs=build/stages
mkdir -p $logs && exec 9>$logs/lock || exit 1
flock -n 9 || { echo "==== waiting for the stages of an earlier call; 'fuser -v $logs/lock' lists them" && flock 9; } || exit 1
trap 'exit 130' INT
trap 'is_stopped=yes' TERM # the running stage ends first, and its result is kept
is_stopped='' passed=0 failed=0 cpu_total=0 failures=''
table=$'result   time     cpu  stage\n'

row() { # RESULT SECONDS CPU-SECONDS STAGE COUNTS
	table+=$(printf '%-6s %3d:%02d  %3d:%02d  %-36s %s' "$1" $(($2 / 60)) $(($2 % 60)) $(($3 / 60)) $(($3 % 60)) "$4" "$5")$'\n'
}

# Prints nothing if the inputs are unknown, as outside of a git clone.
hash_inputs() { # TARGET VARIABLE...
	local inputs
	inputs=$(scripts/stage-inputs.sh "$1") && sha256sum <<<"$* $inputs" | cut -d' ' -f1
}

# Sets good and bad to the numbers of tests that the stage adds to the last line, and counts to its own numbers.
count_tests() { # STAGE
	local skipped
	read -r good bad < <(sed -En 's/^(e2e: )?([0-9]+) passed, ([0-9]+) failed(, [0-9]+ skipped)?$/\2 \3/p' "$log" | tail -1)
	counts=${good:+$good passed, $bad failed}
	skipped=$(grep -ac '^skip ' "$log") && counts+="${counts:+, }$skipped skipped"
	if [[ ${1%% *} == test || ${1%% *} == test-rest ]]; then
		[ -n "$good" ] || good=0 bad=1
	else
		bad=$((${bad:-0} > 0)) good=$((status == 0 && bad == 0))
	fi
	[ "$status" -eq 0 ] || [ "$bad" -gt 0 ] || bad=1
}

# Run a stage, unless it has passed with the same inputs. Sets result, status, seconds, cpu and log.
run() { # STAGE NICENESS
	local TIMEFORMAT='%0R %0U %0S' words user system name inputs passed_inputs
	read -ra words <<<"${1%&}"
	name=${words[*]}
	name=$logs/${name//[^A-Za-z0-9=.-]/_}
	log=$name.log
	inputs=$(hash_inputs "${words[@]}")
	if [[ -z $again && -e $name.passed && -e $log ]] && read -r seconds cpu passed_inputs <"$name.passed" &&
		[[ -n $inputs && $inputs == "$passed_inputs" ]]; then
		result=reused status=0
		return
	fi
	rm -f "$name.passed"
	# Without the subshell, `time` would also count the background stages if they ended meanwhile.
	(time nice -n "$2" make "${words[@]}" </dev/null 2>&1 3<&- 9>&- | tee "$log"; exit "${PIPESTATUS[0]}") 2>"$name.time"
	status=$?
	read -r seconds user system < <(tail -1 "$name.time")
	cpu=$((user + system))
	count_tests "$1"
	result=FAILED
	[ "$bad" -eq 0 ] || return
	result=ok
	# If a file has changed meanwhile, the stage may have seen either version.
	[ "$inputs" != "$(hash_inputs "${words[@]}")" ] || echo "$seconds $cpu $inputs" >"$name.passed"
}

run_background_stages() { # STAGE...
	trap 'exit 130' INT
	for stage; do
		[[ $stage == *'&' ]] || continue
		run "$stage" 5 >/dev/null # with 19, it would never end on a busy machine
		[ "$result" != FAILED ] || echo "==== make $stage has failed; its output is in $log" >&2
		echo "$result $status $seconds $cpu $log" || exit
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
	count_tests "$1"
	passed=$((passed + good)) failed=$((failed + bad))
	row "$result" "$seconds" "$cpu" "$1" "$counts"
	if [ "$result" = reused ]; then
		echo "passed earlier with the same files; see $log"
	else
		cpu_total=$((cpu_total + cpu))
	fi
	[ "$bad" -eq 0 ] || failures+=$(list_failures "${1% &}")$'\n\n'
}

[[ " $* " == *' -- '* ]] || set -- -- "$@"
for stage; do
	if [ "$stage" = -- ]; then
		exec 3< <(run_background_stages "$@") # a job that is started with & would ignore Ctrl-C
		continue
	fi
	echo "==== make $stage"
	if [[ $stage == *'&' ]]; then
		read -r result status seconds cpu log <&3 || result=FAILED status=1 seconds=0 cpu=0 log=/dev/null
		[ "$result" = reused ] || cat "$log"
	else
		run "$stage" 0
	fi
	add_result "$stage"
	[ -z "$is_stopped" ] || exit 143
done

row '' "$SECONDS" "$cpu_total" 'in all' ''
printf '\n%s%s' "$failures" "$table"
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
