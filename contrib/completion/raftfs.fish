# fish completion for raftd, raftfs and raftctl. raftctl finds its own completions; the options of the others come from their --help.

# Print the words before the one that is being completed, without their quotes.
function __raftfs_words
    for word in (commandline -opc)
        if string match -q -- '~/*' $word
            set word $HOME(string sub -s 2 -- $word)
        end
        printf '%s\n' $word
    end
end

# fish completes the argument of an unknown command as a file name.
function __raftfs_files
    set -l token (commandline -ct)
    complete -C "__raftfs_unknown_command $token"
end

# Any client may choose the name of a key. So names are only printed, and fish inserts them quoted.
function __raftfs_complete_raftctl
    set -l words (__raftfs_words)
    set -l typed (string unescape -- (commandline -ct))
    command -q -- $words[1]; or return
    set -l quoted \'(string replace -a -- \' "'\\''" $words[2..] "$typed")\'
    set -l lines (command $words[1] __complete -- "raftctl $quoted" 2>/dev/null)
    if test "$lines[1]" = files
        __raftfs_files
        return
    end
    for rest in $lines[2..]
        # fish would insert these at the start of a word without quotes, and then expand them.
        test -z "$typed"; and string match -qr -- '^(~|%self)' $rest; and continue
        printf '%s%s\n' "$typed" (string replace -r -- ' $' '' $rest)
    end
end

function __raftfs_complete_from_help -a name
    set -l words (__raftfs_words)
    set -l typed (string unescape -- (commandline -ct))
    command -q -- $words[1]; or return
    set -l help (command $words[1] --help 2>/dev/null)
    set -l option $words[-1]
    set -l start (string match -r -- '^--[a-z-]+=' "$typed")
    and set option (string trim -r -c = -- $start)
    set -l value
    string match -qr -- '^--[a-z-]+$' $option
    and set value (string match -rg -- "^  (?:--.* )?$option ([A-Z]+)" $help)

    if test "$option" = --log-level
        printf '%s\n' "$start"{error,warn,info,debug}
    else if contains -- "$value" FILE DIR
        __raftfs_files
    else if set -q value[1]
        return
    else if test $name = raftfs; and test "$option" = -o
        set -l list (string match -r -- '.*,' "$typed")
        printf '%s\n' "$list"(string replace -rf -- '^  -o ' '' $help | string replace -ra -- '(?<==)[A-Z]+|[,*]' '' | string split ' ')
    else if test $name = raftd; or string match -q -- '-*' "$typed"
        string match -rag -- '(?:^|[\s\[])(--?[a-z][a-z-]*)' $help
    else
        __raftfs_files | string match -r -- '^.*/$'
    end
end

# This file is installed once for each program, so fish may read it three times.
complete -e -c raftctl -c raftd -c raftfs
complete -f -c raftctl -a '(__raftfs_complete_raftctl)'
complete -f -c raftd -a '(__raftfs_complete_from_help raftd)'
complete -f -c raftfs -a '(__raftfs_complete_from_help raftfs)'
