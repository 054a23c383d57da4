# bash completion for raftd, raftfs and raftctl. It reads the options and commands from the --help of the installed programs.

# Print the options of a help text, one per line.
_raftfs_options() { # PROGRAM [COMMAND]
	"$@" --help 2>/dev/null | grep -oE '(^|[[:space:]\[])--?[a-z][a-z-]*' | grep -oE -- '--?[a-z][a-z-]*' | sort -u
}

# Print the commands of raftctl.
_raftfs_commands() { # PROGRAM
	"$1" --help 2>/dev/null | sed -n '/commands:$/,/^options/s/^  \([a-z][a-z-]*\).*/\1/p'
}

# Print the placeholder for the value of an option, such as FILE. Fails if the option has no value.
_raftfs_value() { # OPTION PROGRAM [COMMAND]
	[[ $1 == -* && $("${@:2}" --help 2>/dev/null | sed -n '/^options/,$p') =~ " $1 "([A-Z]+) ]] && echo "${BASH_REMATCH[1]}"
}

# Print the words before the current one that are neither options nor values of options.
_raftfs_operands() { # PROGRAM
	local i operands=()
	for ((i = 1; i < COMP_CWORD; i++)); do
		if [[ ${COMP_WORDS[i]} != -* ]]; then
			operands+=("${COMP_WORDS[i]}")
			printf '%s\n' "${COMP_WORDS[i]}"
		elif _raftfs_value "${COMP_WORDS[i]}" "$1" "${operands[@]:0:1}" >/dev/null; then
			((i += 1))
		fi
	done
}

# Print the keys in the directory of WORD. If no cluster answers within a second, print nothing.
_raftfs_keys() { # PROGRAM WORD
	local folder=${2%"${2##*/}"} name
	"$1" --timeout 1 ls ${folder:+"$folder"} 2>/dev/null | while IFS= read -r name; do
		printf '%s\n' "$folder$name"
	done
}

_raftfs_groups() { # PROGRAM
	"$1" --timeout 1 group list 2>/dev/null | sed '1d; s/ .*//'
}

_raftfs_snapshots() { # PROGRAM
	"$1" --timeout 1 snapshot list 2>/dev/null | sed '1d; s/ .*//'
}

_raftctl() {
	local program=$1 word=$2 before=$3 operands usage value words files=
	mapfile -t operands < <(_raftfs_operands "$program")
	if value=$(_raftfs_value "$before" "$program" "${operands[@]:0:1}"); then
		[[ $value =~ FILE|DIR|BACKUP ]] && files=1
		[[ $value == POINT ]] && words="now yesterday 1h-ago $(_raftfs_snapshots "$program")"
	elif [[ $word == -* ]]; then
		words=$(_raftfs_options "$program"; [ ${#operands[@]} -eq 0 ] || _raftfs_options "$program" "${operands[0]}")
	elif [ ${#operands[@]} -eq 0 ]; then
		words=$(_raftfs_commands "$program")
	elif [[ ${operands[0]} == access && ${#operands[@]} -gt 1 ]]; then
		case ${operands[1]}:${#operands[@]} in
		grant:2 | revoke:2 | check:2) words="everyone $(_raftfs_groups "$program")" ;;
		grant:3 | check:4) words="read write" ;;
		grant:4 | revoke:3 | check:3 | reset:2 | list:2)
			compopt -o nospace
			words=$(_raftfs_keys "$program" "$word")
			;;
		esac
	elif [[ ${operands[0]} == snapshot && ${#operands[@]} -eq 2 ]]; then
		[[ ${operands[1]} == delete ]] && words=$(_raftfs_snapshots "$program")
	elif [[ ${operands[0]} == history && ${#operands[@]} -eq 2 ]]; then
		compopt -o nospace
		words=$(_raftfs_keys "$program" "$word")
	elif [[ ${operands[0]} == group && ${#operands[@]} -eq 2 ]]; then
		words=$(_raftfs_groups "$program")
	else
		# The operands in the usage line: lowercase words are subcommands, and uppercase words are placeholders.
		usage=$("$program" "${operands[0]}" --help 2>/dev/null | sed -n '1s/^usage: raftctl [^ ]* [a-z]* //p')
		if [[ ${#operands[@]} -eq 1 && $usage =~ [[:lower:]] ]]; then
			words=$(grep -oE '[[:lower:]]+' <<<"$usage")
		elif [[ ${#operands[@]} -eq 1 && $usage =~ ^.?(KEY|PREFIX) ]]; then
			compopt -o nospace
			words=$(_raftfs_keys "$program" "$word")
		elif [[ $usage =~ FILE|DIR|BACKUP ]]; then
			files=1
		fi
	fi
	if [ -n "$files" ]; then
		compopt -o filenames
		mapfile -t COMPREPLY < <(compgen -f -- "$word")
	else
		mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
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
	--id | --listen | --join | --metrics | --api) ;;
	*) mapfile -t COMPREPLY < <(compgen -W "$(_raftfs_options "$program")" -- "$word") ;;
	esac
}

_raftfs() {
	local program=$1 word=$2 before=$3 list last
	case $before in
	-o)
		list=${word%"${word##*,}"} last=${word##*,}
		compopt -o nospace
		mapfile -t COMPREPLY < <(compgen -P "$list" -W "subdir= at= history=owner history=all history=off ro rw uid= gid= umask= read=linearizable read=available read=local
			patience= saved= saved_max= cache= commit=write commit=close id= timeout=
			logfile= ca= cert= key= notify acl noacl debug allow_other default_permissions exec noexec suid nosuid dev nodev noatime sync dirsync
			_netdev nofail noauto" -- "$last")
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
