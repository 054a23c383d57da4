#compdef raftctl raftd raftfs
# zsh completion for raftd, raftfs and raftctl. raftctl finds its own completions; the options of the others come from their --help.

# Any client may choose the name of a key. So names only pass through compadd, which inserts them quoted.
_raftfs_complete_raftctl() { # PROGRAM
	local quote=$compstate[quote] typed start name
	local -a before lines names directories
	typed=${(Q)${:-$quote$PREFIX${quote#\$}}}
	before=("${(@Q)${(@)words[2,CURRENT-1]/#\~\//${(q)HOME}/}}")
	lines=(${(f)"$($1 __complete -- "raftctl ${before:+${(j: :)${(@qq)before}}} ${(qq)typed}" 2>/dev/null)"})
	if [[ $lines[1] == files ]]; then
		compset -P 1 '-*='
		_files
		return
	fi
	# List only the last part of a key, and only the value of an option. compset would drop the backslash before a "!".
	start=${(M)typed##(*/|-*=)} typed=${typed##(*/|-*=)}
	for name in "${(@)lines[2,-1]}"; do
		if [[ $name == *' ' ]]; then
			names+=("$typed${name% }")
		else
			directories+=("$typed$name")
		fi
	done
	compadd -p "$start" -S '' -a directories
	compadd -p "$start" -a names || (( $#directories ))
}

# Complete an option of raftd or raftfs, or its value. Returns 2 if the word is neither.
_raftfs_complete_option() { # HELP
	local option=$words[CURRENT-1]
	compset -P 1 '--*=' && option=${IPREFIX%=}
	if [[ $option == --log-level ]]; then
		compadd error warn info debug
	elif [[ $option == --* && $1 == *" $option "(FILE|DIR)* ]]; then
		_files
	elif [[ $option == --* && $1 == *"  $option "[A-Z]* ]]; then
		return 1
	elif [[ $PREFIX == -* || $service == raftd ]]; then
		compadd -- ${(f)"$(print -r -- $1 | grep -oE '(^|[[:space:]\[])--?[a-z][a-z-]*' | grep -oE -- '--?[a-z][a-z-]*')"}
	else
		return 2
	fi
}

_raftfs_complete_raftfs() { # HELP
	local -a mount_options
	if [[ $words[CURRENT-1] == -o ]]; then
		mount_options=($(print -r -- $1 | sed -nE '/^  -o /{s///; s/=[[:upper:]]+/=/g; s/[,*]//g; p}'))
		compset -P '*,'
		compadd -S '' -a mount_options
		return
	fi
	_raftfs_complete_option $1
	case $? in
	0) ;;
	2) _files -/ ;;
	*) return 1 ;;
	esac
}

local program=${(Q)${words[1]/#\~\//${(q)HOME}/}}
case $service in
raftctl) _raftfs_complete_raftctl $program ;;
raftd) _raftfs_complete_option "$($program --help 2>/dev/null)" ;;
raftfs) _raftfs_complete_raftfs "$($program --help 2>/dev/null)" ;;
esac
