#!/bin/bash
# Tests the simulator: each patch in this directory puts one error into the code, and the simulator must find it.
# Prints the seed that has found each error. Fails if an error was not found.
#
# The file `families` has the settings with which each error is searched, from seed 1 on. Some errors need thousands of
# seeds, so the seed in the file `seeds` is tried first. $B/mutants/seeds is that file with the seeds of this search.
#
# If the simulator reaches an error too rarely, its settings are `unit:TEST`, and that unit test must find it.
#
# usage: tests/mutants/run.sh [NAME…]     (after `make check-programs`)
# environment: B (build/release), MUTANT_SEEDS (20000), MUTANT_CFLAGS
set -u
cd "$(dirname "$0")/../.." || exit 2
B=${B:-build/release} cap=${MUTANT_SEEDS:-20000}
work=$B/mutants
mkdir -p "$work" || exit 2
objects=(tests/sim/*.c) objects=("${objects[@]/#/$B/}") objects=("${objects[@]/%.c/.o}")
linker=()
! command -v mold >/dev/null || linker=(-fuse-ld=mold)
[ $# -gt 0 ] || set -- $(cd tests/mutants && ls *.patch | sed 's/\.patch$//')

# Compile the file that the patch changes, in the same way as the Makefile, and link it before the library.
build() { # NAME OBJECT…
	local name=$1 file
	shift
	file=$(sed -n 's,^+++ b/,,p' "tests/mutants/$name.patch")
	cp "$file" "$work/$name.c" &&
		patch --quiet --no-backup-if-mismatch "$work/$name.c" "tests/mutants/$name.patch" &&
		gcc -std=c23 -D_GNU_SOURCE -DRAFTFS_VERSION='"mutant"' -pthread -O2 ${MUTANT_CFLAGS:-} \
			-iquote "$(dirname "$file")" -c -o "$work/$name.o" "$work/$name.c" &&
		gcc -pthread "${linker[@]}" -Wl,--as-needed,--strip-debug -o "$work/$name" "$work/$name.o" "$@" \
			"$B/libsupport.a" "$B/libraftfs.a" \
			-luv -lrocksdb -lisal -lxxhash -lfuse3 -ljansson -ledit -lncursesw -ltinfo -lmicrohttpd -lnghttp2 -lssl -lcrypto -lm -lstdc++ \
			-larchive -lzstd -lcheck -lsubunit
}

# Print the settings of the mutant; the file explains its rules.
list_settings() { # NAME
	local pattern more settings=
	while read -r pattern more; do
		# shellcheck disable=SC2053
		[[ $pattern != \#* && $1 == @($pattern) ]] || continue
		[[ $more == ,* ]] && settings+=$more || settings=$more
	done <tests/mutants/families
	echo "$settings"
}

row() { printf '%-44s %7s  %.90s\n' "$@"; }

# Print the first failure that the mutant causes. A run that also fails without it is reported, and does not count.
search() { # NAME SETTINGS FIRST LAST
	local name=$1 settings=$2 seed=$3 line
	while [ "$seed" -le "$4" ]; do
		line=$("$work/$name" --seeds "$seed..$4" --set "$settings" --stop 2>&1 | grep -a '^seed .* FAILED') || break
		read -r _ seed _ <<<"$line"
		if "$B/simulator" --seeds "$seed" --set "$settings" >/dev/null 2>&1; then
			echo "$line"
			return
		fi
		echo "fails also without $name: simulator --seeds $seed --set $settings" >&2
		seed=$((seed + 1))
	done
	return 1
}

# Print the first failure of a unit test that passes without the mutant, in the form of a failed seed.
run_unit_test() { # NAME TEST
	"$B/tests/$2" >/dev/null 2>&1 &&
		CK_VERBOSITY=normal "$work/$1" 2>&1 | sed -n 's/.*:F:[^:]*:\([^:]*\):.*/seed 0 FAILED: the unit test \1/p' | head -1
}

# Print the row of a mutant. If it is caught, write its line for `seeds` to $work/NAME.seed.
hunt() { # NAME
	local name=$1 log=$work/$1.log line seed settings
	settings=$(list_settings "$name")
	[[ $settings != unit:* ]] || local objects=("$B/tests/unit/${settings#unit:}.o")
	if ! build "$name" "${objects[@]}" >"$log" 2>&1; then
		row "$name" - 'FAILED to build:'
		cat "$log"
		return
	fi
	seed=$(awk -v name="$name" '$1 == name { print $2 }' tests/mutants/seeds)
	if [[ $settings == unit:* ]]; then
		line=$(run_unit_test "$name" "${settings#unit:}")
	else
		line=$(search "$name" "$settings" "${seed:-1}" "${seed:-1}") || line=$(search "$name" "$settings" 1 "$cap")
	fi
	rm -f "$work/$name" "$work/$name.o" "$work/$name.c"
	read -r _ seed _ <<<"$line"
	if [ -z "$line" ]; then
		row "$name" "$cap" 'FAILED: not caught'
	else
		row "$name" "$seed" "${line#*: }"
		echo "$name $seed" >"$work/$name.seed"
	fi
}

rm -f "$work"/*.seed
row mutant seed 'how it was caught'
for name; do
	[ "$(jobs -pr | wc -l)" -lt "$(nproc)" ] || wait -n
	hunt "$name" &
done
wait
find "$work" -name '*.seed' -exec cat {} + | cat - tests/mutants/seeds | LC_ALL=C sort -u -k1,1 >"$work/seeds"
caught=$(find "$work" -name '*.seed' | wc -l)
echo "mutants: $caught passed, $(($# - caught)) failed"
[ "$caught" -eq $# ]
