#!/bin/bash
# Tests the simulator: each patch in this directory puts one error into the code, and the simulator must find it.
# Prints the seed that has found each error. Fails if an error was not found.
# Some errors need thousands of seeds, so the file `seeds` names a seed for each one that is tried first. When the
# simulator has changed, variants of that run follow, and then a search from seed 1 on. The run that has found the error
# must pass without it. $B/mutants/seeds lists these runs, and can replace the file.
# A third column in `seeds` has settings for that seed (--set). For rights_*, the search runs only seeds with users,
# and for past_*, only seeds with editors. For handover_*, it turns handovers on. For kernel_*, it runs the seeds with walkers.
# For tentative_*, it turns tentative entries on. For past_job_*, it gives three editors a long job each.
# For rollback_*, fork_*, forge_* and clone_*, it runs the seeds with that fault. For deploy_*, it turns deployments on.
# For fleet_*, it turns fleet tokens on. For absence_*, it keeps a voter off. For recover_*, it recovers a node.
# For hog_*, it lets one program fill the history: with one file for hog_busy_*, and with short jobs for hog_jobs_*.
# For witness_*, it adds a witness: with a full disk for witness_disk_*,
# with forged states for witness_fork_*, and with managed certificates for witness_roster_*.
# For admin_*, it adds the administrator, and for admin_disk_*, idle disks that die. For queue_*, it compares locks with the model of Linux.
# For slices_*, it applies entries in slices, and for slices_slow_*, slow entries are the only fault.
# For shares_*, it runs a reader with shared locks. For local_cache_*, it gives two mounts read=local.
# For link_*, it moves files over poor lines, and for link_verdict_*, the administrator judges such lines.
# For pool_*, the disks copy on write and fill up, and for pool_size_*, they shrink.
# For holder_*, it checks the deadlines of `raftctl lock run`.
#
# usage: tests/mutants/run.sh [NAME…]     (after `make check-programs`)
# environment: B (build/release), MUTANT_VARIANTS (200), MUTANT_SEEDS (20000), MUTANT_CFLAGS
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
		gcc -std=c11 -D_GNU_SOURCE -DRAFTFS_VERSION='"mutant"' -pthread -O2 ${MUTANT_CFLAGS:-} \
			-iquote "$(dirname "$file")" -c -o "$work/$name.o" "$work/$name.c" &&
		gcc -pthread -Wl,--as-needed,--strip-debug -o "$work/$name" "$work/$name.o" "${objects[@]}" \
			"$B/libsupport.a" "$B/libraftfs.a" \
			-luv -lrocksdb -lisal -lxxhash -lfuse3 -ljansson -ledit -lncursesw -ltinfo -lssl -lcrypto -lm -lstdc++
}

# Print the simulator's options for each attempt.
list_attempts() { # NAME
	local name=$1 search
	awk -v name="$name" -v n="${MUTANT_VARIANTS:-200}" '$1 == name {
		print "--seeds " $2 ".." $2 ($3 ? " --set " $3 : "")
		for (i = 1; i <= n; i++)
			print "--seeds " $2 ".." $2 " --set " ($3 ? $3 "," : "") "variant=" i
	}' tests/mutants/seeds
	search="--seeds 1..$cap"
	[[ $name != rights_* ]] || search+=' --only rights_every_us'
	[[ $name != lease_reader_* ]] || search+=' --only rights_every_us'
	[[ $name != lease_prefetch_1_* ]] || search="--seeds 2000100..$((2000100 + cap)) --only mounts"
	[[ $name != fleet_* ]] || search+=' --only errand_every_us --set fleet=1'
	[[ $name != absence_* ]] || search+=' --only errand_every_us --set absence=1,switch_off=0,nodes=7,run_us=15000000'
	[[ $name != recover_* ]] || search="--seeds 4000000..$((4000000 + cap)) --only fork --set recover=1"
	[[ $name != admin_* ]] || search="--seeds 4000000..$((4000000 + cap)) --set admin=1"
	[[ $name != admin_disk_* ]] || search+=,idle_disks=1
	[[ $name != past_* ]] || search+=' --only editors'
	[[ $name != past_job_* ]] || search="--seeds 1..$cap --only editors --set editors=3,jobs=1,burst=5,upgrade_us=0"
	[[ $name != hog_* ]] || search+=' --only editors --set hog=1,history_bytes=65536,keep_s=2592000,long_pause=0,modes=0,secret_bytes=0,upgrade_us=0'
	[[ $name != hog_busy_* ]] || search+=,hog=2,burst=22,name_hashes=0
	[[ $name != hog_jobs_* ]] || search+=,hog=5,burst=22,name_hashes=0
	[[ $name != kernel_* ]] || search="--seeds 3000000..$((3000000 + cap))"
	[[ $name != handover_* ]] || search+=' --only mounts --set handover_us=300000'
	[[ $name != deploy_* ]] || search+=' --set deploys=1'
	[[ $name != maps_* ]] || search+=' --set maps=1'
	[[ $name != queue_* ]] || search+=' --set locks=1'
	[[ $name != shares_* ]] || search+=' --set shares=1,anonymous=0'
	[[ $name != local_cache_* ]] || search+=' --only mounts --set locals=2'
	[[ $name != pool_* ]] || search+=' --set pool=1'
	[[ $name != pool_size_* ]] || search="--seeds 1..$cap --only editors --set pool=2"
	[[ $name != holder_* ]] || search+=' --set holds=1'
	[[ $name != link_* ]] || search+=' --set links=2'
	[[ $name != link_verdict_* ]] || search="--seeds 4000000..$((4000000 + cap)) --set admin=1,links=1"
	[[ $name != slices_* ]] || search+=' --set slices=1'
	[[ $name != slices_slow_* ]] || search="--fresh $cap:slow-entries"
	[[ $name != witness_* ]] || search+=' --set witness=1'
	[[ $name != witness_disk_* ]] || search="--seeds 1..$cap --only editors --set full_witness=1"
	[[ $name != witness_fork_* ]] || search="--seeds 4000000..$((4000000 + cap)) --only forge --set witness=1"
	[[ $name != witness_roster_* ]] || search+=' --only errand_every_us'
	[[ $name != tentative_* ]] || search+=' --only mounts --set tentative=2'
	[[ ! $name =~ ^(rollback|fork|forge|clone)_ ]] || search="--seeds 4000000..$((4000000 + cap)) --only ${name%%_*}"
	echo "$search"
}

row() { printf '%-44s %7s  %.90s\n' "$@"; }

# Print the row of a mutant. If it is caught, write its line for `seeds` to $work/NAME.seed.
hunt() { # NAME
	local name=$1 log=$work/$1.log options line seed settings
	if ! build "$name" >"$log" 2>&1; then
		row "$name" - 'FAILED to build:'
		cat "$log"
		return
	fi
	while read -ra options; do
		"$work/$name" "${options[@]}" --stop >"$log" 2>/dev/null
		line=$(grep -a '^seed .* FAILED' "$log") && break
	done <<<"$(list_attempts "$name")"
	rm -f "$work/$name" "$work/$name.o" "$work/$name.c"
	read -r _ seed _ <<<"$line"
	settings=$(sed -n 's/^  replay: .* --set //p' "$log")
	if [ -z "$line" ]; then
		row "$name" "$cap" 'FAILED: not caught'
	elif ! "$B/simulator" --seeds "$seed..$seed" --set "$settings" >/dev/null 2>&1; then
		row "$name" "$seed" "FAILED also without the error: see $log"
	else
		row "$name" "$seed" "${line#*: }"
		echo "$name $seed${settings:+ $settings}" >"$work/$name.seed"
	fi
}

rm -f "$work"/*.seed
row mutant seed 'how it was caught'
for name; do
	[ "$(jobs -pr | wc -l)" -lt "$(nproc)" ] || wait -n
	hunt "$name" &
done
wait
find "$work" -name '*.seed' -exec cat {} + | LC_ALL=C sort >"$work/seeds"
caught=$(wc -l <"$work/seeds")
echo "mutants: $caught passed, $(($# - caught)) failed"
[ "$caught" -eq $# ]
