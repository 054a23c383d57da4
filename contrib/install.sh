#!/bin/sh
# Install raftfs from the unpacked archive that contains this script, or remove it (docs/guide/install.md).
set -eu
umask 022
PATH=$PATH:/usr/sbin:/sbin
USAGE='usage: install.sh [--prefix DIR] [--remove]      (as root; the default DIR is /usr/local)'

warn() { printf 'install.sh: %s\n' "$*" >&2; }
fail() { warn "$@" && exit 1; }
has() { command -v "$1" >/dev/null; }
has_systemd() { [ -d /run/systemd/system ]; }

# Print the files of the archive that are installed.
list_files() { find bin share lib/systemd -type f; }

target_of() { # FILE
	case $prefix:$1 in
	/usr/local:share/fish/*) # Debian's fish does not search /usr/local
		if [ -d /etc/fish/completions ]; then echo "/etc/fish/completions/${1##*/}"; else echo "$prefix/$1"; fi
		;;
	/usr:* | /usr/local:*) echo "$prefix/$1" ;;
	*:lib/systemd/*) echo "/etc/${1#lib/}" ;; # systemd searches no other prefix
	*) echo "$prefix/$1" ;;
	esac
}

create_user() {
	if id raftfs >/dev/null 2>&1; then
		grep -q '^raftfs:' /etc/passwd || fail "the user raftfs must be in /etc/passwd, because these programs read no other source"
	elif has systemd-sysusers; then
		systemd-sysusers "$PWD/lib/sysusers.d/raftfs.conf"
	elif has useradd; then
		useradd --system --user-group --home-dir /var/lib/raftfs --shell /sbin/nologin raftfs
	else
		free=$(awk -F: '{ used[$3] } END { for (id = 999; id in used; id--) continue; print id }' /etc/passwd /etc/group)
		grep -q '^raftfs:' /etc/group || echo "raftfs:x:$free:" >>/etc/group
		echo "raftfs:*:$free:$(grep '^raftfs:' /etc/group | cut -d: -f3):raftfs nodes:/var/lib/raftfs:/sbin/nologin" >>/etc/passwd
	fi
	mkdir -p /etc/raftfs /var/lib/raftfs
	chown raftfs:raftfs /var/lib/raftfs
	chmod 0750 /var/lib/raftfs
}

# Copy all files before the first one is replaced, so that a full disk leaves the installed version whole.
# Renaming does not disturb programs that run.
copy_files() {
	mkdir -p "${manifest%/*}"
	trap 'while read -r file; do rm -f "$file.new"; done <"$manifest.new"; rm "$manifest.new"' EXIT
	list_files | while read -r file; do target_of "$file"; done >"$manifest.new"
	list_files | while read -r file; do
		target=$(target_of "$file")
		mkdir -p "${target%/*}"
		case $file in
		lib/systemd/*) sed "s|/bin/raft|$prefix&|" "$file" ;;
		*) cat "$file" ;;
		esac >"$target.new"
		[ ! -x "$file" ] || chmod 0755 "$target.new"
	done
	sed 's/$/.new/' "$manifest.new" | xargs sync
	while read -r file; do mv -f "$file.new" "$file"; done <"$manifest.new"
	[ ! -f "$manifest" ] || grep -Fxvf "$manifest.new" "$manifest" | xargs rm -f # files that only the old version has
	mv "$manifest.new" "$manifest"
	trap - EXIT
}

# The programs also run without the services, so these are only warnings. `raftctl init` and `join` refuse.
check_versions() {
	has_systemd || return 0
	found=$(systemctl --version | awk 'NR == 1 { print $2 + 0 }')
	[ "$found" -ge 246 ] || warn "the services need systemd 246 or newer, but this host has $found. Give init or join the option --foreground"
	uname -r | awk -F. '{ exit $1 * 1000 + $2 < 5003 }' ||
		warn "the services need Linux 5.3 or newer, but this host has $(uname -r). Give init or join the option --foreground"
}

install_all() {
	[ -f bin/raftctl ] || fail "$PWD is not an unpacked archive of raftfs"
	version=$(bin/raftctl --version) || fail "the programs of this archive do not run on this host ($(uname -m))"
	for file in /usr/bin/raftctl /usr/bin/raftd; do
		[ ! -e $file ] || grep -Fxqs $file "$manifest" || fail "$file belongs to another installation. First remove its package"
	done
	check_versions
	create_user
	copy_files
	ln -sf "$prefix/bin/raftfs" /sbin/mount.raftfs || warn "without /sbin/mount.raftfs, /etc/fstab cannot mount raftfs"
	! has_systemd || systemctl daemon-reload
	if [ -f /etc/updatedb.conf ] && ! grep -qF fuse.raftfs /etc/updatedb.conf; then
		warn "add fuse.raftfs to PRUNEFS in /etc/updatedb.conf. Otherwise updatedb reads the whole directory each night"
	fi
	echo "Installed raftfs ${version#* } in $prefix."
	if [ -f /etc/raftfs/host.json ]; then
		echo "To run this version, run: raftctl upgrade"
	else
		echo "To start a cluster, run: raftctl init"
	fi
}

remove_all() {
	[ -f "$manifest" ] || fail "no archive is installed in $prefix"
	if has_systemd && systemctl --quiet is-active 'raftd@*' 'raftfs@*' 'raftfs-sync@*'; then
		fail "raftfs still runs. To take this host out of its cluster, run: raftctl leave
To keep it a member, run: systemctl stop 'raftfs-sync@*' 'raftfs-backup.*' 'raftfs@*' 'raftd@*'"
	fi
	[ "$(readlink /sbin/mount.raftfs)" != "$prefix/bin/raftfs" ] || rm /sbin/mount.raftfs
	xargs rm -f <"$manifest"
	rm "$manifest"
	find "$prefix/share/raftfs" "$prefix/share/doc/raftfs" -depth -type d -exec rmdir {} + || true
	! has_systemd || systemctl daemon-reload
	echo "Removed raftfs from $prefix. Settings, data, backups and the user raftfs stay."
}

cd "$(dirname "$0")"
action=install_all prefix=/usr/local
[ ! -f installed-files ] || prefix=${PWD%/share/raftfs} # this is the installed copy of the script
while [ $# -gt 0 ]; do
	case $1 in
	--remove) action=remove_all ;;
	--prefix=*) prefix=${1#*=} ;;
	--prefix) prefix=${2:-} && [ $# -gt 1 ] && shift ;;
	-h | --help) echo "$USAGE" && exit ;;
	*) warn "unknown argument '$1'; $USAGE" && exit 2 ;;
	esac
	shift
done
prefix=${prefix%/}
case $prefix in
'' | [!/]* | *[!A-Za-z0-9/._-]*) warn "--prefix needs an absolute path of letters, digits and ._-" && exit 2 ;;
esac
manifest=$prefix/share/raftfs/installed-files
[ "$(id -u)" = 0 ] || fail "this needs root. The programs in $PWD/bin also run without an installation"
$action
