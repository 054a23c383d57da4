#!/usr/bin/env bash
# What `make tidy` checks besides `make lint`: banned calls in all files, and cppcheck and clang-tidy's analyzer for the files that the linters check.
set -u
cd "$(dirname "$0")/.." || exit 1
bad=0
fail() { echo "tidy: $*" >&2; bad=1; }

# ---- calls that hide an error or a length ----
out=$(grep -nE '(^|[^_[:alnum:]])(sprintf|vsprintf|strcpy|strcat|gets|atoi|atol|atof|assert)[[:space:]]*\(' \
	src/*/*.[ch] src/*/*/*.[ch] src/*/*/*/*.[ch] fuse/*.[ch] fuse/*/*.[ch] fuse/*/*/*.[ch] vendor/*/*.[ch] | grep -vE '_Static_assert|static_assert')
[ -z "$out" ] || fail "banned calls:"$'\n'"$out"

# ---- cppcheck ----
out=$(scripts/lint.py --list | grep -E '^(src|fuse)/.*\.c$' |
	cppcheck --quiet --std=c23 --enable=warning,portability,performance --inline-suppr -j "$(nproc)" \
		--suppress=missingIncludeSystem --suppress=uninitvar --suppress=nullPointerRedundantCheck --suppress=ctunullpointer \
		--include=/usr/include/utlist.h --include=/usr/include/uthash.h --template='{file}:{line}: {id}: {message}' \
		-D_GNU_SOURCE '-DRAFTFS_VERSION="0"' --file-list=- 2>&1)
[ -z "$out" ] || fail "cppcheck:"$'\n'"$out"

# ---- clang-tidy's analyzer ----
scripts/lint.py --analyzer || bad=1

[ "$bad" -eq 0 ] && echo "tidy: nothing to complain about"
exit "$bad"
