#!/bin/sh
# Fail unless the user can write to each DIRECTORY, or can create it. `make install` runs this before it changes anything.
# usage: scripts/check-writable.sh DIRECTORY...
set -u

fail() {
	echo "cannot install into $dir: $1" >&2
	exit 1
}

for dir; do
	case $dir in
	'~'*) fail "the shell did not expand the ~; give the full path" ;;
	/*) existing=$dir ;;
	*) existing=$PWD/$dir ;;
	esac
	while [ ! -e "$existing" ] && [ ! -L "$existing" ]; do
		existing=${existing%/*}
		existing=${existing:-/}
	done
	[ -d "$existing" ] || fail "$existing is not a directory"
	if [ ! -w "$existing" ] || [ ! -x "$existing" ]; then fail "$existing is not writable"; fi
done
