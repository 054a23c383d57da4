# shellcheck shell=bash disable=SC2154
# Functions for tests with several hosts on a private network. Each host is a machine (machine.sh) whose files are an overlay
# on the Debian in $image. Host N has the name hostN and the address 10.78.0.N.
#
#   start N                  boot host N unless it runs; the first call creates it
#   on N SCRIPT              run a bash script on host N; the script ends at its first error
#   must N SCRIPT            the same, and fail the test after an error
#   eventually N SCRIPT      repeat the script until it succeeds
#   remove_hosts LOG-PREFIX  save the journals, and delete all hosts

roots=() machines=() inits=() current=0

# Make the functions of machine.sh act on another host.
use() { # NUMBER
	roots[current]=$root machines[current]=$machine inits[current]=$init
	current=$1
	root=${roots[current]:-} machine=${machines[current]:-} init=${inits[current]:-}
}

set_address() { # NUMBER ADDRESS
	printf '%s\n' "addr flush dev eth0" "addr add $2/24 dev eth0" "route replace default via ${2%.*}.254" | ip -n "host$1" -batch -
}

create_network() {
	mkdir -p /run/netns
	mount -t tmpfs tmpfs /run/netns # the namespaces end with this mount
	ip netns add bridge
	ip -n bridge link add br0 up type bridge
}

create_host() { # NUMBER
	root=$image-$1
	mkdir "$root" "$root.changes" "$root.work"
	mount -t overlay -o "lowerdir=$image,upperdir=$root.changes,workdir=$root.work" overlay "$root"
	echo "host$1" >"$root/etc/hostname"
	printf '%s\n' "127.0.0.1 localhost" "127.0.1.1 host$1" >"$root/etc/hosts" # as Debian's installer writes it
	ip netns add "host$1"
	ip -n bridge link add "port$1" up master br0 type veth peer name eth0 netns "host$1"
	printf '%s\n' "link set lo up" "link set eth0 up" | ip -n "host$1" -batch -
	set_address "$1" "10.78.0.$1"
}

start() { # NUMBER
	use "$1"
	[ -z "$machine" ] || return 0
	[ -n "$root" ] || create_host "$1"
	boot --network-namespace-path="/run/netns/host$1" --resolv-conf=off -M "raftfs-test-$1"
}
stop() { use "$1" && shut_down; } # NUMBER

remove_hosts() { # LOG-PREFIX
	local n
	for n in {1..9}; do
		use "$n"
		[ -n "$root" ] || continue
		[ -z "$init" ] || booted journalctl --no-pager >"$1-$n.log" || true
		power_off
		remove_cgroups
		umount -l "$root"
		rm -rf --one-file-system "$root" "$root".{changes,work,console.log}
	done
	umount -R /run/netns
}

# ---- running commands ----

# These functions are for the scripts on the hosts. `not` is needed because `set -e` ignores the result of `! COMMAND`.
not() { ! "$@"; }
# Run a command, and check its exit code and its output. Each pattern must match a line of stdout or stderr.
prints() { # EXIT-CODE PATTERN... -- COMMAND...
	local wanted=$1 code=0 patterns=() pattern output
	shift
	while [ "$1" != -- ]; do
		patterns+=("$1")
		shift
	done
	output=$("${@:2}" 2>&1) || code=$?
	for pattern in "${patterns[@]}"; do
		grep -qE -e "$pattern" <<<"$output" || code="$code, but no line matches '$pattern'"
	done
	[ "$code" = "$wanted" ] || { printf '%s\n' "$output" "${*:2}: exit code $code" >&2; false; }
}
main_pid() { systemctl show -P MainPID "$1"; } # UNIT

on() { # NUMBER SCRIPT
	use "$1"
	booted bash -ec "$(declare -f not prints main_pid); trap 'echo \"host $1: failed: \$BASH_COMMAND\" >&2' ERR; $2"
}
must() { on "$1" "$2" || fail "on host $1: $2"; }                   # NUMBER SCRIPT
eventually() { use "$1" && until_true "host $1: $2" on "$1" "$2"; } # NUMBER SCRIPT

within() { # MILLISECONDS WHAT COMMAND...
	local began=${EPOCHREALTIME//[.,]/} ms
	"${@:3}"
	ms=$(((${EPOCHREALTIME//[.,]/} - began) / 1000))
	say "$2: $ms ms"
	[ $ms -le "$1" ] || fail "$2 may take $1 ms"
}

# ---- clusters ----

# Run a command that prints the command for the next host, and set `next` to that command.
invite() { # NUMBER SCRIPT
	must "$1" "$2" | tee "$debs/invite.log"
	next=$(grep '^raftctl join ' "$debs/invite.log")
}

# Start hosts with nodes, and write "blue" into the file color. The options are for init and join.
make_cluster() { # HOSTS [OPTIONS]
	local n
	next="raftctl init"
	for n in $(seq "$1"); do
		start "$n"
		invite "$n" "$next ${2:-}" >/dev/null
	done
	must 1 'echo blue >/mnt/raft/color'
}

add_mount_only() { # NUMBER [OPTIONS]
	start "$1"
	invite 1 'raftctl token' >/dev/null
	must "$1" "$next --mount-only ${2:-} >/dev/null"
}

has_color() { must "$1" "[ \$(cat /mnt/raft/color) = $2 ]"; } # NUMBER COLOR
has_voters() {                                                # NUMBER IDS
	must "$1" "[ \"\$(raftctl member list | awk '/ voter/ { print \$1 }' | sort | xargs)\" = '$2' ]"
}
is_clean() { must "$1" '! find /etc/raftfs /var/lib/raftfs /etc/systemd/system /mnt -mindepth 1 | grep raft'; }
