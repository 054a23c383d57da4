#!/bin/sh
# Install the missing packages of Debian 12 or 13. On a system without apt-get, install nothing.
#
# usage: scripts/deps.sh [build] [test] [heavy] [lint] [dev] [web] [recipes] [alarms] [deb] [archive] [arm64] [containers] [kernels] [platforms] [bench]      (build without arguments)
#   build  for `make all`: libraries, binutils and fuse3; the compiler is not Debian's (install-gcc.sh)
#   test   also for `make test`: the check library, tools that the tests use, and ccache and mold, which build them faster
#   heavy  also for `make heavy`: large programs that it runs on a mount
#   web    also for `make test-web`: a browser
#   recipes also for `make test-recipes`: the programs that the recipes use, and an ACME server
#   alarms for `make test-alarms`: promtool
#   deb    also for `make deb` and `make test-deb`
#   archive also for `make archive`: tools that build ISA-L from Debian's source
#   arm64  also for `make test-arm64`: QEMU
#   containers also for `make test-containers`: Podman and Compose
#   kernels also for `make test-kernels`: QEMU
#   platforms also for `make test-platforms`: QEMU, tools for file systems and for building OpenZFS, and Prometheus
#   bench  also for `make bench`: etcd, a load generator for it, etcdctl, GlusterFS, network tools, git, rsync, SQLite and time
#   lint   also for `make lint`: the linters, and the headers that the unit tests include
#   dev    also for `make tidy`, `make cov` and `make fuzz`
# With INSTALL_DEPS=0 in the environment, only names the missing packages.
# Prints nothing if no package is missing. vendor/README.md explains why each library was chosen.
set -u

BUILD="binutils make libc6-dev libuv1-dev libfuse3-dev fuse3
	librocksdb-dev libisal-dev libxxhash-dev libtomlplusplus-dev uthash-dev libjansson-dev
	libedit-dev libncurses-dev libmicrohttpd-dev libnghttp2-dev libarchive-dev libzstd-dev libssl-dev"
# These packages have only the programs. mariadb-server would add a service and a database.
MARIADB="mariadb-server-core mariadb-client-core"
TEST="acl age ccache check mold python3 sqlite3 strace rsync patch git tar attr util-linux iproute2 nftables tmux openssl faketime e2fsprogs
	btrfs-progs curl jq rclone etcd-client etcd-server patroni python3-etcd python3-etcd3gw python3-grpcio python3-yaml zsh fish
	postgresql redis-server rsyslog python3-lmdb python3-plyvel $MARIADB"
HEAVY="acl fio golang-go nfs-ganesha-vfs libnfs-utils stress-ng vim"
WEB="chromium"
RECIPES="bind9-dnsutils dnsmasq-base haproxy idn2 keepalived lego nginx openssh-server pebble procps prometheus systemd-container"
# In Debian 12, promtool is part of the server's package.
if grep -qs '^12' /etc/debian_version; then ALARMS=prometheus; else ALARMS=promtool; fi
DEB="apt-utils build-essential debhelper dpkg-dev fakeroot lintian debootstrap systemd-container iproute2 e2fsprogs"
ARCHIVE="debian-archive-keyring dpkg-dev nasm python3"
CONTAINERS="podman runc catatonit netavark aardvark-dns iptables docker-compose"
KERNELS="qemu-system-x86 kmod xz-utils e2fsprogs"
PLATFORMS="$KERNELS $ALARMS build-essential qemu-utils debootstrap debian-archive-keyring libelf-dev zstd btrfs-progs xfsprogs prometheus"
# Debian neither starts nor enables the services of glusterfs-server.
BENCH="python3 git rsync sqlite3 time etcd-client etcd-server golang-go golang-etcd-server-dev glusterfs-server iproute2 nftables"
LINT="check git python3 clang-format-22 clang-tidy-22 flake8 mypy shellcheck"
DEV="clang-22 clang-tidy-22 clang-format-22 libclang-rt-22-dev cppcheck lcov valgrind shellcheck"

fail() {
	echo "scripts/deps.sh: $*" >&2
	exit 1
}

wanted=
[ $# -gt 0 ] || set -- build
for group in "$@"; do
	case $group in
	build) wanted="$wanted $BUILD" ;;
	test) wanted="$wanted $TEST" ;;
	heavy) wanted="$wanted $HEAVY" ;;
	web) wanted="$wanted $WEB" ;;
	recipes) wanted="$wanted $RECIPES" ;;
	alarms) wanted="$wanted $ALARMS" ;;
	deb) wanted="$wanted $DEB" ;;
	archive) wanted="$wanted $ARCHIVE" ;;
	arm64) wanted="$wanted qemu-user-static qemu-system-arm" ;;
	containers) wanted="$wanted $CONTAINERS" ;;
	kernels) wanted="$wanted $KERNELS" ;;
	platforms) wanted="$wanted $PLATFORMS" ;;
	bench) wanted="$wanted $BENCH" ;;
	lint) wanted="$wanted $LINT" ;;
	dev) wanted="$wanted $DEV" ;;
	*)
		echo "usage: scripts/deps.sh [build] [test] [heavy] [lint] [dev] [web] [recipes] [alarms] [deb] [archive] [arm64] [containers] [kernels] [platforms] [bench]" >&2
		exit 2
		;;
	esac
done

# Packages of the list that are not installed. dpkg-query names only those it knows.
missing() {
	# shellcheck disable=SC2086 # a list of words
	dpkg-query -W -f '${db:Status-Status} ${Package}\n' $wanted 2>/dev/null |
		awk -v wanted="$wanted" '
			$1 == "installed" { have[$2] = 1 }
			END {
				n = split(wanted, w, /[ \t\n]+/)
				for (i = 1; i <= n; i++)
					if (w[i] != "" && !have[w[i]]++)
						printf "%s ", w[i]
			}'
}

if ! command -v dpkg-query >/dev/null || ! command -v apt-get >/dev/null; then
	# The build itself names the missing libraries (check-libraries.sh).
	[ "$*" = build ] || echo "scripts/deps.sh: this system has no apt-get. If something is missing, install the equivalent of:
$(echo "${wanted#" $BUILD"}" | tr -s ' \t\n' ' ')" >&2
	exit 0
fi
packages=$(missing)
[ -n "$packages" ] || exit 0

case ${INSTALL_DEPS:-1} in
0)
	# The libraries may come from elsewhere. If they do not, check-libraries.sh stops the build.
	echo "scripts/deps.sh: INSTALL_DEPS=0, so these missing packages are not installed: $packages" >&2
	exit 0
	;;
1) ;;
*) fail "INSTALL_DEPS must be 0 or 1, not '$INSTALL_DEPS'" ;;
esac

if [ "$(id -u)" -eq 0 ]; then
	as_root=
elif command -v sudo >/dev/null; then
	as_root=sudo
else
	fail "some packages are missing, and installing them needs root. As root, run:
  apt-get install $packages
To continue without them, run make with INSTALL_DEPS=0."
fi

# shellcheck disable=SC2086 # $as_root may be empty, $packages is a list
install() {
	$as_root env DEBIAN_FRONTEND=noninteractive apt-get -qq update >"$log" 2>&1
	$as_root env DEBIAN_FRONTEND=noninteractive apt-get -qq -y \
		-o DPkg::Lock::Timeout=120 --no-install-recommends install $packages >>"$log" 2>&1
}

# Debian starts and enables a server when it installs it. The tests start their own servers.
stop_new_servers() {
	for package in $packages; do
		case $package in
		etcd-server | haproxy | keepalived | nginx | patroni | postgresql | prometheus)
			$as_root invoke-rc.d "${package%-server}" stop
			$as_root update-rc.d "${package%-server}" disable
			$as_root systemctl disable "${package%-server}"
			;;
		redis-server | rsyslog)
			$as_root invoke-rc.d "$package" stop
			$as_root update-rc.d "$package" disable
			$as_root systemctl disable --now "$package"
			;;
		openssh-server)
			$as_root update-rc.d ssh disable
			$as_root systemctl disable ssh.service ssh.socket
			;;
		esac
	done >/dev/null 2>&1
}

# A new sshd must not accept logins even for a moment. It does not start while this file exists.
NO_SSHD=/etc/ssh/sshd_not_to_be_run
case " $packages" in
*" openssh-server "*)
	{ $as_root mkdir -p /etc/ssh && $as_root touch "$NO_SSHD"; } || fail "cannot create $NO_SSHD"
	echo "sshd stays off on this machine. To use it, remove $NO_SSHD, and enable ssh.service."
	;;
esac

log=$(mktemp) || fail "no temporary file"
trap 'rm -f "$log"' EXIT
echo "Installing these missing packages with '${as_root:+sudo }apt-get install': $packages
To install nothing, run make with INSTALL_DEPS=0."
# Try twice, because mirrors sometimes fail for a moment.
install || { sleep 2 && install; } || {
	tail -15 "$log" >&2
	fail "apt-get could not install: $packages
See its messages above. Then run 'make' again."
}
stop_new_servers
packages=$(missing)
[ -z "$packages" ] || fail "apt-get succeeded, but these packages are still missing: $packages"
