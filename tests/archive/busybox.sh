#!/bin/sh
# Test names, the libraries that README's examples do not reach, and install.sh. scripts/test-readme.sh runs this
# in the unpacked archive, in a root that has only busybox and its own network.
set -eux
[ ! -e /usr/lib ] || exit 2 # this script overwrites files in /etc
refused() { # MESSAGE COMMAND...
	message=$1
	shift
	if "$@" 2>/tmp/error; then exit 1; fi
	grep "$message" /tmp/error
}

# ---- installing ----

refused 'no archive is installed' ./install.sh --remove
refused 'absolute path' ./install.sh --prefix 'a b'
refused 'absolute path' ./install.sh --prefix
mkdir /small
mount -t tmpfs -o size=1m tmpfs /small
refused 'No space' ./install.sh --prefix /small
[ -z "$(find /small -type f)" ]

./install.sh --prefix /opt/raftfs
grep '^ExecStart=/opt/raftfs/bin/raftd ' /etc/systemd/system/raftd@.service
/opt/raftfs/share/raftfs/install.sh --remove
[ -z "$(find /opt /etc/systemd -type f)" ]

touch share/raftfs/obsolete
./install.sh
rm share/raftfs/obsolete
./install.sh
[ ! -e /usr/local/share/raftfs/obsolete ]
(cd /usr/local/share && ls man/man1/raftctl.1 bash-completion/completions/raftctl zsh/site-functions/_raftctl \
	fish/vendor_completions.d/raftctl.fish doc/raftfs/licenses/glibc)
grep -E '^libstdc\+\+ and libgcc of GCC (1[6-9]|[2-9][0-9])\.' share/doc/raftfs/licenses/gcc
if grep '^gcc' share/doc/raftfs/licenses/VERSIONS; then exit 1; fi # Debian's GCC has no part in the programs
PATH=/usr/local/bin:$PATH

# ---- names ----

# The modules are FIFOs, so a program that tries to load one hangs.
printf '%s\n' 'passwd: compat sss' 'group: compat sss' 'hosts: resolve' >/etc/nsswitch.conf
mkdir /lib
mkfifo /lib/libnss_compat.so.2 /lib/libnss_sss.so.2 /lib/libnss_resolve.so.2
echo '127.0.0.1 in-file' >/etc/hosts
echo 'nameserver 127.0.0.1' >/etc/resolv.conf # with_dns.py
ip link set lo up

mkdir -p /names/mnt
cd /names
cat >cluster.toml <<END
[cluster]
name = "names"
data_directory = "./data"
[[node]]
id = 1
host = "in-file"
port = 7001
metrics_port = 9001
[[node]]
id = 2
host = "in-dns.test"
port = 7002
END
raftctl cluster start -d --no-auto-restart
/sbin/mount.raftfs "$PWD/cluster.toml" mnt
mkdir mnt/app
raftctl set app/color blue --owner raftfs:raftfs
[ "$(stat -c %U:%G mnt/app/color)" = raftfs:raftfs ]

# ---- libmicrohttpd, libarchive, ISA-L and OpenSSL ----

wget -qO- http://127.0.0.1:9001/metrics | grep -c ^raft
raftctl export app.tar.gz app
raftctl import app.tar.gz copy
grep blue mnt/copy/color
raftctl cert init --all tls

umount mnt
raftctl cluster stop
/usr/local/share/raftfs/install.sh --remove
[ -z "$(find /usr/local /sbin ! -type d)" ]
