#!/usr/bin/env bash
# What `make tidy` checks: layers, banned calls, formatting, clang-tidy, cppcheck.
set -u
cd "$(dirname "$0")/.." || exit 1
bad=0
fail() { echo "tidy: $*" >&2; bad=1; }

# ---- layers: which folders a file of each folder may include, directly or through other headers ----
may_include() { # FILE
	case $1 in
	src/base/*) echo base ;;
	src/metrics/*) echo "base metrics" ;;
	src/raft/*) echo "base raft" ;;
	src/wal/*) echo "base metrics wal" ;;
	src/store/*) echo "base store rocksdb" ;;
	src/wire/*) echo "base raft store wire" ;;
	src/replica/*) echo "base metrics raft wal store wire replica" ;;
	src/tls/*) echo "base tls" ;;
	src/net/*) echo "base wire tls net" ;;
	src/config/*) echo "base tls config toml" ;;
	src/client/*) echo "base wire tls net config client" ;;
	src/api/*) echo "base metrics raft wal store wire replica tls config client api" ;;
	src/node/*) echo "base metrics raft wal store wire replica tls net config api node" ;;
	src/raftd/*) echo "base wire tls config client node raftd" ;;
	# These commands open the data directory of a node, or a backup.
	src/raftctl/backup_file.c | src/raftctl/cmd_backup.c | src/raftctl/cmd_check.c | src/raftctl/cmd_recover.c | \
		src/raftctl/cmd_restore.c)
		echo "base metrics raft wal store wire tls config client raftctl" ;;
	src/raftctl/*) echo "base metrics wire tls config client raftctl" ;;
	fuse/main.c) echo "base wire tls config client node fuse notify available" ;; # may also start a node
	fuse/*) echo "base wire tls config client fuse notify available" ;;
	esac
}
# Print each header that a file includes and may not know. The preprocessor follows the headers' own includes.
find_forbidden_includes() {
	local word file='' allowed folder
	gcc -MM "${flags[@]}" src/*/*.c fuse/*.c fuse/*/*.c | tr -s ' \\\n' '\n' |
		sed -E ':again; s|[^/]+/\.\./||; t again' | while read -r word; do # a/../b is b
		case $word in
		'') continue ;;
		*.o:) file='' && continue ;;
		esac
		if [ -z "$file" ]; then
			file=$word
			allowed=$(may_include "$file")
		fi
		folder=${word%/*} && folder=${folder##*/}
		[[ " $allowed " == *" $folder "* ]] || echo "$file includes $word"
	done
}
flags=(-std=c11 -D_GNU_SOURCE '-DRAFTFS_VERSION="0"')
out=$(find_forbidden_includes | sort -u)
[ -z "$out" ] || fail "includes that the layers forbid (to see through which header: gcc -H -fsyntax-only FILE):"$'\n'"$out"

# Within fuse/ the #include lines must not form a circle (fuse/mount.h lists the layers).
fuse_includes() { # pairs of files without their suffix: the one that includes, and the included one
	local f inc
	for f in fuse/*.[ch] fuse/*/*.[ch]; do
		sed -n 's/^#include "\([^"]*\)".*/\1/p' "$f" | while read -r inc; do
			inc=$(realpath -m --relative-to=. "$(dirname "$f")/$inc")
			case $inc in fuse/*) echo "${f%.*} ${inc%.*}" ;; esac
		done
	done
}
out=$(fuse_includes | tsort 2>&1 >/dev/null)
[ -z "$out" ] || fail "fuse/ includes itself in a circle:"$'\n'"$out"

# The consensus core is a pure function.
out=$(grep -nE '#include <(uv|time|pthread|unistd|stdio|sys/|rocksdb|fuse)' src/raft/*.[ch])
[ -z "$out" ] || fail "src/raft/ must stay pure:"$'\n'"$out"

# A replica has no threads, sockets, clocks or randomness of its own.
out=$(grep -nE '#include (<(uv|time|pthread|sys/|unistd)|".*base/clock)' src/replica/*.[ch])
[ -z "$out" ] || fail "src/replica/ must not know the machine it runs on:"$'\n'"$out"

# ---- calls that hide an error or a length ----
out=$(grep -nE '(^|[^_[:alnum:]])(sprintf|vsprintf|strcpy|strcat|gets|atoi|atol|atof|assert)[[:space:]]*\(' \
	src/*/*.[ch] fuse/*.[ch] fuse/*/*.[ch] vendor/*/*.[ch] | grep -vE '_Static_assert|static_assert')
[ -z "$out" ] || fail "banned calls:"$'\n'"$out"

# ---- formatting ----
if command -v clang-format >/dev/null; then
	out=$(clang-format --dry-run --Werror src/*/*.[ch] fuse/*.[ch] fuse/*/*.[ch] tests/*/*.[ch] 2>&1 | grep -E 'error:' | head -20)
	[ -z "$out" ] || fail "formatting (make format mends it):"$'\n'"$out"
fi

if command -v clang-tidy >/dev/null; then
	out=$(printf '%s\n' src/*/*.c fuse/*.c fuse/*/*.c | xargs -P 2 -n 4 sh -c \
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
