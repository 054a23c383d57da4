#!/bin/sh
# The first process of the container image. It turns its arguments and its environment into a command, and
# replaces itself with that command. See docs/guide/containers.md.
set -euf

usage() {
	cat <<'END'
usage: IMAGE init [OPTION...]                      run the first node of a new cluster, and a mount
       IMAGE join [ADDRESS [TOKEN]] [OPTION...]    run another node, and a mount
       IMAGE mount [ADDRESS [TOKEN]] [OPTION...]   run only a mount
       IMAGE PROGRAM [ARGUMENT...]                 run raftctl, raftfs, raftd or sh

'IMAGE raftctl help init' and 'IMAGE raftctl help join' list the options.

environment:
  RAFTFS_COMMAND         init, join or mount, if there are no arguments
  RAFTFS_ADDRESS         the default for ADDRESS
  RAFTFS_TOKEN_FILE      a file with the token
  RAFTFS_TOKEN           the token, if there is no such file
  RAFTFS_OPTIONS         more options, separated by spaces
  RAFTFS_PRINT_TOKEN=1   a new node writes a token for the next host to the log
  RAFTFS_PERMANENT=1     for --restart always: keep the mount point immutable while the container
                         is stopped, and set nothing up again after 'raftctl leave'
END
}

fail() {
	printf 'raftfs image: %s\n' "$*" >&2
	exit 2
}

is_operand() { [ -n "$1" ] && [ "${1#--}" = "$1" ]; }

# A host that has joined needs no token, so the file may be gone at a later start.
find_token() {
	if [ -n "${RAFTFS_TOKEN:-}" ]; then
		printf '%s\n' "$RAFTFS_TOKEN"
	elif [ -e /var/lib/raftfs/cluster.toml ]; then
		echo unused
	elif [ -n "${RAFTFS_TOKEN_FILE:-}" ]; then
		# Do not print the value, which may be the token by mistake.
		fail "the file that RAFTFS_TOKEN_FILE names is missing in the container, or empty"
	else
		fail "joining needs a token: set RAFTFS_TOKEN_FILE or RAFTFS_TOKEN"
	fi
}

# raftctl gets the token on standard input, because all users of the host can read its arguments.
join_cluster() { # [ADDRESS [TOKEN]] OPTION...
	address=${RAFTFS_ADDRESS:-}
	if is_operand "$1"; then
		address=$1
		shift
	fi
	[ -n "$address" ] || fail "joining needs the address of a node: give it before the options, or set RAFTFS_ADDRESS"
	case " $* " in
	*" --token-file"[\ =]*) exec raftctl join "$address" "$@" ;;
	esac
	if is_operand "$1"; then
		token=$1
		shift
	elif [ -f "${RAFTFS_TOKEN_FILE:-}" ] && [ -s "$RAFTFS_TOKEN_FILE" ]; then
		exec raftctl join "$address" --token-file "$RAFTFS_TOKEN_FILE" "$@"
	else
		token=$(find_token)
	fi
	unset RAFTFS_TOKEN
	[ "$token" != - ] || exec raftctl join "$address" - "$@"
	exec raftctl join "$address" - "$@" <<-END
		$token
	END
}

command=${1:-${RAFTFS_COMMAND:-}}
[ $# -eq 0 ] || shift
# shellcheck disable=SC2086 # RAFTFS_OPTIONS is a list of words
case $command in
init) exec raftctl init "$@" --foreground ${RAFTFS_OPTIONS:-} ;;
join) join_cluster "$@" --foreground ${RAFTFS_OPTIONS:-} ;;
mount) join_cluster "$@" --foreground --mount-only ${RAFTFS_OPTIONS:-} ;;
help | --help | -h) usage ;;
--version) exec raftctl --version ;;
"" | -*)
	usage >&2
	exit 2
	;;
*) exec "$command" "$@" ;;
esac
