# bash completion for raftd, raftfs and raftctl. raftctl finds its own completions; the options of the others come from their --help.

# Print the options of a help text, one per line.
_raftfs_options() { # PROGRAM
	"$@" --help 2>/dev/null | grep -oE '(^|[[:space:]\[])--?[a-z][a-z-]*' | grep -oE -- '--?[a-z][a-z-]*' | sort -u
}

# Print the mount options, without placeholders such as KEY.
_raftfs_mount_options() { # PROGRAM
	"$1" --help 2>/dev/null | sed -nE '/^  -o /{s///; s/=[[:upper:]]+/=/g; s/[,*]//g; p}'
}

# Any client may choose the name of a key. So names never pass through `compgen -W`, which would expand them, and are inserted quoted.
_raftctl() {
	local program=$1 word=$2 kind rest blank
	COMPREPLY=()
	{
		read -r kind
		while IFS= read -r rest; do
			blank=${rest#"${rest% }"} rest=${rest% }
			if [[ $kind == quoted ]]; then # bash closes the quotation
				[[ $rest == *[\'\"\`\$\\!]* ]] || COMPREPLY+=("$word$rest")
			else
				[[ -z $rest ]] || printf -v rest %q "$rest"
				COMPREPLY+=("$word$rest$blank")
			fi
		done
	} < <("${program/#\~\//$HOME/}" __complete -- "${COMP_LINE:0:COMP_POINT}" 2>/dev/null)
	if [[ $kind == files ]]; then
		compopt -o filenames
		mapfile -t COMPREPLY < <(compgen -f -- "$word")
	else
		compopt -o nospace
	fi
}

_raftd() {
	local program=$1 word=$2 before=$3
	case $before in
	--cluster | --data-dir | --ca | --cert | --key)
		compopt -o filenames
		mapfile -t COMPREPLY < <(compgen -f -- "$word")
		;;
	--log-level) mapfile -t COMPREPLY < <(compgen -W "error warn info debug" -- "$word") ;;
	--id | --listen | --advertise | --join | --metrics | --api) ;;
	*) mapfile -t COMPREPLY < <(compgen -W "$(_raftfs_options "$program")" -- "$word") ;;
	esac
}

_raftfs() {
	local program=$1 word=$2 before=$3 list last
	case $before in
	-o)
		list=${word%"${word##*,}"} last=${word##*,}
		compopt -o nospace
		mapfile -t COMPREPLY < <(compgen -P "$list" -W "$(_raftfs_mount_options "$program")" -- "$last")
		;;
	--cluster | --id | --log-level) _raftd "$@" ;;
	*)
		if [[ $word == -* ]]; then
			mapfile -t COMPREPLY < <(compgen -W "$(_raftfs_options "$program")" -- "$word")
		else
			compopt -o filenames
			mapfile -t COMPREPLY < <(compgen -d -- "$word")
		fi
		;;
	esac
}

complete -F _raftctl raftctl
complete -F _raftd raftd
complete -F _raftfs raftfs
