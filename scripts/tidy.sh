#!/usr/bin/env bash
# What `make tidy` checks: layers, banned calls, formatting, clang-tidy, cppcheck.
set -u
cd "$(dirname "$0")/.." || exit 1
bad=0
fail() { echo "tidy: $*" >&2; bad=1; }

flags=(-std=c11 -D_GNU_SOURCE '-DRAFTFS_VERSION="0"')

scripts/layers.sh || bad=1

# ---- calls that hide an error or a length ----
out=$(grep -nE '(^|[^_[:alnum:]])(sprintf|vsprintf|strcpy|strcat|gets|atoi|atol|atof|assert)[[:space:]]*\(' \
	src/*/*.[ch] src/*/*/*.[ch] fuse/*.[ch] fuse/*/*.[ch] vendor/*/*.[ch] | grep -vE '_Static_assert|static_assert')
[ -z "$out" ] || fail "banned calls:"$'\n'"$out"

# ---- formatting ----
if command -v clang-format >/dev/null; then
	out=$(clang-format --dry-run --Werror src/*/*.[ch] src/*/*/*.[ch] fuse/*.[ch] fuse/*/*.[ch] tests/*/*.[ch] 2>&1 | grep -E 'error:' | head -20)
	[ -z "$out" ] || fail "formatting (make format mends it):"$'\n'"$out"
fi

if command -v clang-tidy >/dev/null; then
	out=$(printf '%s\n' src/*/*.c src/*/*/*.c fuse/*.c fuse/*/*.c | xargs -P 2 -n 4 sh -c \
		'clang-tidy --quiet "$@" -- '"$(printf '%q ' "${flags[@]}")"' 2>/dev/null' sh |
		grep -E 'warning:|error:' | sort -u)
	[ -z "$out" ] || fail "clang-tidy:"$'\n'"$out"
fi
if command -v cppcheck >/dev/null; then
	out=$(cppcheck --quiet --std=c11 --enable=warning,portability,performance --inline-suppr -j 2 \
		--suppress=missingIncludeSystem --suppress=uninitvar --suppress=nullPointerRedundantCheck --suppress=ctunullpointer \
		--include=/usr/include/utlist.h --include=/usr/include/uthash.h --template='{file}:{line}: {id}: {message}' \
		"${flags[@]:1}" src fuse 2>&1)
	[ -z "$out" ] || fail "cppcheck:"$'\n'"$out"
fi

[ "$bad" -eq 0 ] && echo "tidy: nothing to complain about"
exit "$bad"
