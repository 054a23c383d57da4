# shellcheck shell=bash disable=SC2016,SC2154
# The timer makes encrypted backups, and one command gets a file back.
start 3 # has the secret key, and belongs to no cluster
recipient=$(must 3 'age-keygen -o /root/key 2>/dev/null; age-keygen -y /root/key')
make_cluster 2 "--encrypt-to $recipient --backup-keep 2"
must 1 'mkdir /mnt/raft/app; echo plain-password >/mnt/raft/app/secret'

last_success() { must "$1" "curl -fsS http://127.0.0.1:17001/metrics | awk '/^raftfs_backup_last_success_seconds/ { print \$2 }'"; }

say "init and join enable the timer"
for n in 1 2; do must $n 'systemctl -q is-enabled raftfs-backup.timer; systemctl -q is-active raftfs-backup.timer'; done
[ "$(last_success 1)" = 0 ] || fail "the metric shows a backup before the first one"

say "a host that was off during the night makes up for the backup"
stop 1
touch -d '2 days ago' "$root/var/lib/systemd/timers/stamp-raftfs-backup.timer"
mkdir "$root/etc/systemd/system/raftfs-backup.timer.d"
printf '%s\n' '[Timer]' 'RandomizedDelaySec=0' >"$root/etc/systemd/system/raftfs-backup.timer.d/now.conf"
start 1
eventually 1 'ls /var/backups/raftfs/*.backup.age >/dev/null; not systemctl -q is-active raftfs-backup.service'
must 1 '[ $(systemctl show -P Result raftfs-backup.service) = success ]; not grep -r plain-password /var/backups/raftfs
	[ $(stat -c %U:%a /var/backups/raftfs) = root:700 ]'
eventually 2 'prints 0 "^backup: " -- raftctl status; raftctl status --json | jq -e .backup.encrypted >/dev/null'
[ "$(last_success 1)" != 0 ] || fail "the metric does not show the backup"

say "one command extracts a deleted file"
must 1 'cat >/root/key' <"${roots[3]}/root/key"
must 1 'rm /mnt/raft/app/secret; [ $(raftctl extract latest app/secret --identity /root/key) = plain-password ]
	prints 0 app/secret color -- raftctl extract latest --list --identity /root/key
	not raftctl extract latest app/secret 2>/tmp/said; grep -q -e --identity /tmp/said'

say "old backups are deleted"
must 1 'first=$(ls /var/backups/raftfs/*.age)
	for i in 1 2; do sleep 1; systemctl start raftfs-backup.service; done # the name has the time in seconds
	[ $(ls /var/backups/raftfs/*.age | wc -l) = 2 ]; test ! -e $first'

say "a failed backup is reported, and deletes no good one"
must 1 'mv /usr/bin/age /root/; not systemctl start raftfs-backup.service 2>/dev/null; mv /root/age /usr/bin/
	[ $(ls /var/backups/raftfs | wc -l) = 2 ]'
eventually 1 'curl -fsS http://127.0.0.1:17001/metrics | grep -E "^raftfs_backup_failing.* 1$" >/dev/null'
must 1 'raftctl doctor | grep -iE "^(warn|fail).*backup" >/dev/null'

say "the service makes a backup without a majority, and another host restores it"
must 1 'echo green >/mnt/raft/color'
stop 2
must 1 'systemctl start raftfs-backup.service; cat /var/backups/raftfs/*.no-majority.backup.age' >"${roots[3]}/root/backup.age"
must 3 'raftctl init --restore /root/backup.age --identity /root/key >/dev/null'
has_color 3 green
