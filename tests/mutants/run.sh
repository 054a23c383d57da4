#!/bin/bash
# Tests the simulator: each patch in this directory puts one error into the code, and the simulator must find it.
# Prints the seed that has found each error. Fails if an error was not found.
# Some errors need thousands of seeds, so the file `seeds` names a seed for each one that is tried first. When the
# simulator has changed, the search begins at 1 again. The first two columns of the output can then replace that file.
# A third column in `seeds` has settings for that seed (--set). For rights_*, the search runs only seeds with users,
# and for past_*, only seeds with editors. For handover_*, it turns handovers on. For kernel_*, it runs the seeds with walkers.
# For tentative_*, it turns tentative entries on. For past_job_*, it runs the seeds with long jobs.
# For rollback_*, fork_*, forge_* and clone_*, it runs the seeds with that fault. For deploy_*, it turns deployments on.
# For fleet_*, it turns fleet tokens on.
#
# usage: tests/mutants/run.sh [NAME…]     (after `make check-programs`)
# environment: B (build/release), MUTANT_SEEDS (20000), MUTANT_CFLAGS
set -u
cd "$(dirname "$0")/../.." || exit 2
B=${B:-build/release} cap=${MUTANT_SEEDS:-20000}
work=$B/mutants
mkdir -p "$work" || exit 2
objects=(tests/sim/*.c) objects=("${objects[@]/#/$B/}") objects=("${objects[@]/%.c/.o}")
[ $# -gt 0 ] || set -- $(cd tests/mutants && ls *.patch | sed 's/\.patch$//')

# Compile the file that the patch changes, in the same way as the Makefile, and link it before the library.
build() { # NAME
	local name=$1 file
	file=$(sed -n 's,^+++ b/,,p' "tests/mutants/$name.patch")
	cp "$file" "$work/$name.c" &&
		patch --quiet --no-backup-if-mismatch "$work/$name.c" "tests/mutants/$name.patch" &&
		gcc -std=c11 -D_GNU_SOURCE -DRAFTFS_VERSION='"mutant"' -pthread -O2 -g ${MUTANT_CFLAGS:-} \
			-iquote "$(dirname "$file")" -c -o "$work/$name.o" "$work/$name.c" &&
		gcc -pthread -Wl,--as-needed -o "$work/$name" "$work/$name.o" "${objects[@]}" \
			"$B/libsupport.a" "$B/libraftfs.a" \
			-luv -lrocksdb -lisal -lxxhash -lfuse3 -ljansson -lstdc++
}

missed=0 n=0
printf '%-44s %7s  %s\n' mutant seed 'how it was caught'
for name; do
	n=$((n + 1))
	if ! build "$name" >"$work/$name.log" 2>&1; then
		printf '%-44s %7s  %s\n' "$name" - 'does not build:'
		cat "$work/$name.log"
		missed=$((missed + 1))
		continue
	fi
	listed=$(awk -v name="$name" '$1 == name { print "--seeds " $2 ".." $2 ($3 ? " --set " $3 : "") }' tests/mutants/seeds)
	search="--seeds 1..$cap"
	[[ $name != rights_* ]] || search+=' --only rights_every_us'
	[[ $name != lease_reader_* ]] || search+=' --only rights_every_us'
	[[ $name != lease_prefetch_1_* ]] || search="--seeds 2000100..$((2000100 + cap)) --only mounts"
	[[ $name != fleet_* ]] || search+=' --only errand_every_us --set fleet=1'
	[[ $name != past_* ]] || search+=' --only editors'
	[[ $name != past_job_* ]] || search="--seeds 1..$cap --only burst"
	[[ $name != kernel_* ]] || search="--seeds 3000000..$((3000000 + cap))"
	[[ $name != handover_* ]] || search+=' --only mounts --set handover_us=300000'
	[[ $name != deploy_* ]] || search+=' --set deploys=1'
	[[ $name != tentative_* ]] || search+=' --only mounts --set tentative=2'
	[[ ! $name =~ ^(rollback|fork|forge|clone)_ ]] || search="--seeds 4000000..$((4000000 + cap)) --only ${name%%_*}"
	for options in ${listed:+"$listed"} "$search"; do
		# shellcheck disable=SC2086
		"$work/$name" $options --stop >"$work/$name.log" 2>/dev/null
		line=$(grep -a '^seed .* FAILED' "$work/$name.log") && break
	done
	if [ -z "$line" ]; then
		printf '%-44s %7s  %s\n' "$name" "$cap" 'NOT CAUGHT'
		missed=$((missed + 1))
	else
		seeds=${line#seed } seeds=${seeds%% *}
		printf '%-44s %7s  %s\n' "$name" "$seeds" "$(echo "${line#*: }" | cut -c1-90)"
	fi
	rm -f "$work/$name" "$work/$name.o" "$work/$name.c"
done
echo "mutants: $((n - missed)) passed, $missed failed"
[ "$missed" -eq 0 ]
