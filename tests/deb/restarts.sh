# shellcheck shell=bash disable=SC2016,SC2154
# Upgrades, restarts and crashes of the mount, beside programs that use it (tests/deb/bystander).
make_cluster 3
for n in 1 2; do install tests/deb/bystander "${roots[n]}/usr/bin/"; done

start_bystander() { # NUMBER KIND
	must "$1" "systemd-run -q --unit bystander-$2 bystander $2"
	eventually "$1" "[ -s /run/bystander.$2 ]"
}

# Wait until a bystander has made new steps, and print its longest step since the last call.
longest_step() { # NUMBER KIND
	local file=/run/bystander.$2 lines
	lines=$(must "$1" "wc -l <$file")
	eventually "$1" "[ \$(wc -l <$file) -gt $((lines + 3)) ] || not systemctl -q is-active bystander-$2"
	must "$1" "systemctl -q is-active bystander-$2 || { journalctl -o cat -u bystander-$2 >&2; false; }"
	must "$1" "sort -n $file | tail -1; : >$file"
}

# Run a script on host 1. The bystanders must notice only a short pause.
unnoticed() { # WHAT SCRIPT
	local bystander ms longest=0
	must 1 "$2"
	for bystander in 1:{reader,writer,container,holder} 2:rival; do
		ms=$(longest_step "${bystander%:*}" "${bystander#*:}")
		longest=$((ms > longest ? ms : longest))
	done
	say "$1: the longest pause took $longest ms"
	[ $longest -lt 1000 ] || fail "a pause must be shorter than a second"
}

for kind in reader writer container holder; do start_bystander 1 $kind; done
start_bystander 2 rival

unnoticed "newer packages" 'state() { systemctl show -P InvocationID -P MainPID raftd@1 raftfs@mnt-raft raftfs-backup.timer; grep raftfs /proc/self/mountinfo; }
	before=$(state); apt-get -qq -y install /srv/newer/*.deb >/tmp/said 2>&1; [ "$(state)" = "$before" ]
	[ $(systemctl show -P NeedDaemonReload raftfs@mnt-raft) = no ]; test ! -e /var/backups/raftfs/*'

runs_installed='[ /proc/$(main_pid raftfs@mnt-raft)/exe -ef /usr/bin/raftfs ]'
unnoticed "raftctl upgrade of the leader" "raftctl transfer 1 >/dev/null; not $runs_installed; raftctl upgrade; $runs_installed
	[ /proc/\$(main_pid raftd@1)/exe -ef /usr/bin/raftd ]"
for verb in reload restart restart; do
	unnoticed "systemctl $verb" "old=\$(main_pid raftfs@mnt-raft); systemctl $verb raftfs@mnt-raft; [ \$(main_pid raftfs@mnt-raft) != \$old ]"
done

# strace kills the new process at its third message, which would complete the handover. It then has the state and /dev/fuse.
cat >"${roots[1]}/root/doomed" <<'SCRIPT'
#!/bin/sh
case "$*" in
*--check*) exec /root/raftfs "$@" ;;
*) exec strace -f -y -o /run/doomed.trace -e trace=recvmsg,sendmsg -e inject=sendmsg:error=EIO:signal=KILL:when=3 /root/raftfs "$@" ;;
esac
SCRIPT
unnoticed "a kill of the new process" 'old=$(main_pid raftfs@mnt-raft); mv /usr/bin/raftfs /root/; install /root/doomed /usr/bin/raftfs
	not raftctl upgrade; mv /root/raftfs /usr/bin/
	grep -q "SCM_RIGHTS.*/dev/fuse" /run/doomed.trace; grep -q "killed by SIGKILL" /run/doomed.trace
	[ $(main_pid raftfs@mnt-raft) = $old ]; systemctl -q is-active raftfs@mnt-raft'
unnoticed "the next upgrade" 'raftctl upgrade >/dev/null'
must 2 'systemctl stop bystander-rival'
must 1 'systemctl stop "bystander-*"'

# Calls may fail during a crash, but the directory must never look empty.
must 1 'cat >/root/look <<"SCRIPT"
while :; do
	said=$(ls /mnt/raft 2>&1) && [[ $said != *color* ]] && echo "empty: $said"
	said=$(cat /mnt/raft/color 2>&1)
	[[ $said != *"No such file"* ]] || echo "$said"
done >/run/absent
SCRIPT
	systemd-run -q --unit look bash /root/look
	systemd-run -q --unit box unshare --mount --propagation private sh -c "mount --bind /mnt/raft /media && exec sleep infinity"'
eventually 1 'test -e /run/absent; grep -q blue /proc/$(main_pid box)/root/media/color'

has_new_mount() { eventually 1 "[ \$(systemctl show -P NRestarts raftfs@mnt-raft) = $1 ]; systemctl -q is-active raftfs@mnt-raft; grep -q blue /mnt/raft/color"; }
for crashes in 1 2 3 4 5 6; do # more often than systemd's usual start limit
	must 1 'kill -9 $(main_pid raftfs@mnt-raft)'
	within 3000 "the directory is back after kill -9" has_new_mount $crashes
done

must 1 'kill -STOP $(main_pid raftfs@mnt-raft)'
within 30000 "the watchdog replaces a mount that hangs" has_new_mount 7
must 1 'journalctl -u raftfs@mnt-raft | grep -i "watchdog timeout" >/dev/null
	systemctl -q is-active look; systemctl stop look; not grep . /run/absent
	grep -q blue /proc/$(main_pid box)/root/media/color; [ $(grep -c fuse.raftfs /proc/mounts) = 1 ]'

say "a stop unmounts, and leaves a directory that takes no files"
must 1 'systemctl reload raftfs@mnt-raft; systemctl stop raftfs@mnt-raft; not grep raftfs /proc/mounts; not touch /mnt/raft/local 2>/dev/null; systemctl start raftfs@mnt-raft'
has_color 1 blue
