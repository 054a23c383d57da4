#!/bin/bash
# Test the packages in DIR on several hosts with systemd. Each file tests/deb/TOPIC.sh gets fresh hosts (hosts.sh).
# usage: scripts/test-deb-hosts.sh DIR [TOPIC...]      (root, network, /dev/fuse; the default is all topics)
# The journals of the hosts are saved as DIR/TOPIC-HOST.log.
set -euo pipefail
cd "$(dirname "$0")/.."
debs=$(realpath "${1:?usage: scripts/test-deb-hosts.sh DIR [TOPIC...]}")
# shellcheck source=scripts/fresh.sh
. scripts/fresh.sh
# shellcheck source=scripts/machine.sh
. scripts/machine.sh
# shellcheck source=scripts/hosts.sh
. scripts/hosts.sh

topics=("${@:2}")
[ $# -gt 1 ] || mapfile -t topics < <(basename -s .sh tests/deb/*.sh)
for topic in "${topics[@]}"; do
	[ -f "tests/deb/$topic.sh" ] || fail "tests/deb/$topic.sh does not exist"
done

# Copy a package, and give the copy a higher version.
make_newer() { # PACKAGE-FILE DIR
	dpkg-deb --raw-extract "$1" "$2/tree"
	sed -i 's/^Version: .*/&+newer/' "$2/tree/DEBIAN/control"
	dpkg-deb -Znone --build "$2/tree" "$2" >/dev/null
	rm -r "$2/tree"
}

# Each host has the packages installed, their files in /srv, and newer ones in /srv/newer.
make_image() {
	local file packages=()
	fresh_make "$debs"
	mkdir "$root/srv/newer"
	for file in "$debs"/raft{fs,d}_*.deb; do
		cp "$file" "$root/srv/"
		make_newer "$file" "$root/srv/newer"
		packages+=("/srv/${file##*/}")
	done
	inside apt-get -qq update
	apt hosts.log install systemd systemd-sysv dbus age attr curl jq procps strace "${packages[@]}"
	inside apt-get clean
	rm "$root"/var/lib/apt/lists/*_* # the hosts reach no mirror, and apt starts faster without the lists
	echo 'Dpkg::Use-Pty "false";' >"$root/etc/apt/apt.conf.d/plain-output"
	umount "$root/proc"
	: >"$root/etc/machine-id"
	image=$root
}

run_topic() ( # TOPIC
	set -e
	me=$1 root=""
	create_network
	trap 'remove_hosts "$debs/$me"' EXIT
	# shellcheck source=/dev/null
	. "tests/deb/$1.sh"
)

trap fresh_remove EXIT
say "installing"
make_image
failed=()
set +e # `run_topic || ...` would turn off `set -e` in the topic
for topic in "${topics[@]}"; do
	run_topic "$topic"
	code=$?
	[ $code = 0 ] || failed+=("$topic")
done
[ ${#failed[@]} = 0 ] || fail "${failed[*]}"
say "passed: ${topics[*]}"
