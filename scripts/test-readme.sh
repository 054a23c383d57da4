#!/bin/bash
# Run the commands of the examples that need only one machine in a fresh Debian, and check their output.
# usage: scripts/test-readme.sh [USER]      (needs root, the network, micromamba, /dev/fuse; ports 7001 to 7003 free)
#        scripts/test-readme.sh --packages SUITE
#        scripts/test-readme.sh --archive FILE
# Runs the commands as root, or as an ordinary USER with sudo. They clone the last commit of this tree.
# --packages installs the packages of scripts/fresh-packages.sh in a fresh SUITE, such as trixie. The commands then use the
# installed programs. That system has no checkout, no compiler and its own ports.
# --archive uses the archive of `make archive` in a root that has only busybox, and then runs tests/archive/busybox.sh there.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/fresh.sh
. scripts/fresh.sh
user=${1:-root} suite='' archive='' shell=bash network=()
[ "$user" != --archive ] || user=root archive=${2:?usage: scripts/test-readme.sh --archive FILE} shell=sh network=(--net)
[ "$user" != --packages ] || user=root suite=${2:?usage: scripts/test-readme.sh --packages SUITE} network=(--net)

# Print the code blocks that contain `make up`, without their comments.
# They start in a fresh checkout, and one more command checks the result of the undo.
commands() {
	echo 'git clone /srv/raftfs.git raftfs && cd raftfs'
	awk -v RS= '/(^|\n)    make up/' README.md docs/guide/install.md | cut -c5- |
		sed 's/[[:space:]]*#.*//; /undo app$/a cat mnt/app/port'
}

# Print the expected output of a command as an extended regular expression. Fails for an unknown command.
wanted() { # COMMAND
	case $1 in
	"git clone "* | "make down") echo '.*' ;;
	"bin/raftctl demo") echo '.*60 of 60 keys have the right values.*' ;;
	"make up") echo '.*The cluster .demo. is up.*' ;;
	"echo blue > mnt/color") ;;
	"bin/raftctl get color") echo 'blue' ;;
	"ls mnt") echo 'color' ;;
	"bin/raftctl status") echo '(.*yes){3} .*3 of 3 voters work' ;;
	"leader="*) echo '[123] 127.0.0.1:700[123]' ;;
	"kill -9 "* | "mkdir mnt/app "* | "rm -r mnt/app") ;;
	"bin/raftctl log app" | "bin/raftctl undo app") echo '.*app.*' ;;
	"cat mnt/app/port") echo '5432' ;;
	"echo green > mnt/color && cat mnt/color") echo 'green' ;;
	*) return 1 ;;
	esac
}

# Print shell functions that replace the checkout with the installed packages.
without_checkout() {
	cat <<'END'
ip link set lo up
git() { mkdir raftfs raftfs/mnt && cp /usr/share/doc/raftd/examples/cluster.toml raftfs && ln -s /usr/bin raftfs/bin; }
make() {
	if [ "$1" = up ]; then
		raftctl cluster start -d --no-auto-restart && { mountpoint -q mnt || mount -t raftfs "$PWD/cluster.toml" mnt; } &&
			echo "The cluster 'demo' is up."
	else
		umount mnt && raftctl cluster stop && timeout 20 sh -c 'while readlink /proc/[0-9]*/exe | grep -q raft; do sleep 0.1; done'
	fi
}
END
}

# Print shell functions that replace the checkout with the archive, as docs/guide/install.md does.
with_archive() {
	cat <<'END'
ip link set lo up
mountpoint() { grep -q " $PWD/$2 " /proc/mounts; }
git() { tar -xzf /srv/raftfs-*.tar.gz && mv raftfs-*-linux-* raftfs && mkdir raftfs/mnt; }
make() {
	if [ "$1" = up ]; then
		bin/raftctl cluster start -d --no-auto-restart && { mountpoint -q mnt || bin/raftfs mnt --cluster cluster.toml; } &&
			echo "The cluster 'demo' is up."
	else
		umount mnt && bin/raftctl cluster stop && timeout 20 sh -c 'while ls -l /proc/[0-9]*/exe | grep -q raft; do sleep 0.1; done'
	fi
}
END
}

make_busybox_root() {
	root=$(mktemp -d "$PWD/build/root.XXXXXX")
	chmod 0755 "$root"
	mkdir "$root"/{bin,sbin,dev,etc,proc,root,run,srv,tmp}
	env -C "$root/tmp" APT_CONFIG="$PWD/build/sysroot-$(dpkg --print-architecture)/apt.conf" apt-get -qq download busybox-static
	dpkg-deb --fsys-tarfile "$root"/tmp/*.deb | tar -xO --wildcards '*/bin/busybox' >"$root/bin/busybox"
	chmod 0755 "$root/bin/busybox"
	chroot "$root" /bin/busybox --install -s /bin
	echo 'root:x:0:0::/root:/bin/sh' >"$root/etc/passwd"
	echo 'root:x:0:' >"$root/etc/group"
	mknod -m 0666 "$root/dev/null" c 1 3
	mknod -m 0666 "$root/dev/urandom" c 1 9
	mknod -m 0666 "$root/dev/fuse" c 10 229
	mount -t proc proc "$root/proc"
	cp "$archive" tests/archive/busybox.sh "$root/srv/"
}

make_debian_root() {
	fresh_make build
	say "git, make and GCC 16, which a reader has"
	install_packages git make sudo ccache
	provide_gcc
	# Reuse the objects of earlier runs. test-debian.sh builds without a cache.
	share_objects "$(scripts/cache.sh "ccache-$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)")"
	[ "$user" = root ] || printf '%s\n' 'read_only = true' 'stats = false' 'temporary_dir = /tmp' >>"$root/etc/ccache.conf"
	[ "$user" = root ] || {
		inside useradd -m -s /bin/bash "$user"
		echo "$user ALL=(ALL) NOPASSWD: ALL" >"$root/etc/sudoers.d/reader"
	}
	git clone -q --bare . "$root/srv/raftfs.git"
	chroot "$root" chown -R "$user" /srv/raftfs.git
}

make_root_with_packages() {
	local packages
	say "installing the packages in a fresh $suite"
	fresh_make build "$suite"
	cp "build/deb-$suite"/raft{fs,d}_*.deb "$root/srv/"
	packages=("$root"/srv/*.deb)
	install_packages iproute2 "${packages[@]#"$root"}"
}

as_user() { # SCRIPT [WRAPPER...]
	unshare "${network[@]}" --mount --pid --fork --kill-child --mount-proc="$root/proc" "${@:2}" chroot "$root" /bin/su - "$user" -c "$1"
}

trap fresh_remove EXIT
if [ -n "$archive" ]; then
	make_busybox_root
elif [ -n "$suite" ]; then
	make_root_with_packages
else
	make_debian_root
fi

# One shell runs all commands. The output and the exit code of each go to files.
{
	echo 'cd; mkdir /tmp/said'
	[ -z "$suite" ] || without_checkout
	[ -z "$archive" ] || with_archive
	n=0
	commands | while IFS= read -r command; do
		wanted "$command" >/dev/null || fail "scripts/test-readme.sh does not know what '$command' should print"
		n=$((n + 1))
		printf '%s\n' "echo '  \$ $command'" "{ $command"$'\n'"} >/tmp/said/$n 2>&1 </dev/null"
		printf '%s\n' "echo \$? >/tmp/said/$n.code; [ \$(cat /tmp/said/$n.code) = 0 ] || exit 1"
	done
	printf '%s\n' 'make down >/tmp/said/down 2>&1 || exit 1' '! mountpoint -q mnt && ! ls -l /proc/[0-9]*/exe 2>/dev/null | grep raft'
} >"$root/srv/typed"
say "as $user:"
status=0
as_user "$shell /srv/typed" || status=$?

n=0
while IFS= read -r command; do
	n=$((n + 1))
	said=$(tr '\n' ' ' <"$root/tmp/said/$n" | sed 's/ *$//') || fail "'$command' was not reached"
	[ "$(cat "$root/tmp/said/$n.code")" = 0 ] || { tail -20 "$root/tmp/said/$n" >&2; fail "'$command' failed"; }
	grep -qxE -- "$(wanted "$command")" <<<"$said" || { tail -20 "$root/tmp/said/$n" >&2; fail "'$command' did not print '$(wanted "$command")'"; }
done < <(commands)
[ "$n" -gt 10 ] || fail "only $n commands were found in README.md"
[ $status = 0 ] || { cat "$root/tmp/said/down" >&2; fail "make down left something behind"; }
say "$n commands did what the README says"
[ -n "$archive" ] || exit 0
as_user 'cd raftfs && timeout 180 sh /srv/busybox.sh; exit' /usr/bin/python3 tests/archive/with_dns.py >"$root/tmp/log" 2>&1 ||
	{ tail -30 "$root/tmp/log" >&2; fail tests/archive/busybox.sh; }
say "tests/archive/busybox.sh passed"
