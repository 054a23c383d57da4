# Prometheus alerting rules for raftfs. Each cluster needs its own job, whose name begins with "raftfs".
# docs/guide/monitoring.md shows the settings for prometheus.yml, and docs/reference/alerts.md lists the same alerts.
groups:
  - name: raftfs
    rules:
      - alert: RaftfsNoLeader
        expr: max by (job) (raftfs_has_leader) == 0
        for: 10s
        labels:
          severity: critical
        annotations:
          summary: No node has a leader, because no majority of the nodes is connected. Reads and writes wait.
          description: >-
            `raftctl status` shows which nodes are missing. Run `raftctl doctor` on their hosts.

      # Each node that is in contact with enough other nodes exports the same assessment that `raftctl status` prints.
      - alert: RaftfsNoWrites
        expr: max by (job) (raftfs_takes_writes) == 0 and max by (job) (raftfs_has_leader) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The cluster has a leader, but too few voters can store writes.
          description: >-
            `raftctl status` names the voters. Run `raftctl doctor` on their hosts.

      - alert: RaftfsNoFailover
        expr: max by (job) (raftfs_survives_failures and raftfs_takes_writes == 1 and raftfs_voters > 2) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: One more failure can stop the cluster, because a voter or a link between two voters does not work.
          description: >-
            `raftctl status` names the voter or the link. Run `raftctl doctor` on the affected hosts.

      - alert: RaftfsAllNodesDown
        expr: max by (job) (up{job=~"raftfs.*"}) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No node responds. The cluster is down, or Prometheus cannot reach it.
          description: >-
            Run `raftctl doctor` on the hosts of the nodes.

      - alert: RaftfsNodeDown
        expr: up{job=~"raftfs.*"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A node does not respond. With three nodes, one more failure stops the cluster.
          description: >-
            Run `raftctl doctor` on its host. If the host is unreachable, `raftctl status` on another host shows what
            still works.

      - alert: RaftfsOneCopy
        expr: raftfs_witness_needed == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: >-
            In a cluster of two servers and a witness, one server is down or behind. The witness stores no data, so new
            writes are on only one disk.
          description: >-
            `raftctl doctor` names the server. Do not stop the working server until the other one has caught up.

      - alert: RaftfsConnectionLost
        expr: raftfs_peer_up == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A node cannot reach another node.
          description: >-
            `raftctl doctor` on both hosts names the address and the error.

      - alert: RaftfsMountLost
        expr: max by (job) (raftfs_mounts{state="lost"} and on (job, instance) raftfs_has_leader == 1) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A mount has died or is cut off. Programs on its host get errors, or wait.
          description: >-
            `raftctl status` names the host. Run `raftctl doctor` there.

      # The programs are not a label of this alert, because each change of a label would restart the alert.
      - alert: RaftfsProgramsWait
        expr: max by (job, mount_host, mount_point) (raftfs_waiting_calls) > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Programs wait, because their mount cannot reach a majority of the nodes.
          description: >-
            The labels `mount_host` and `mount_point` name the mount, and the annotation `programs` names the programs. Run `raftctl doctor` on that host.
          programs: >-
            {{ range printf "topk(1, raftfs_waiting_calls{job=%q, mount_host=%q, mount_point=%q})"
            $labels.job $labels.mount_host $labels.mount_point | query }}{{ .Labels.programs }}{{ end }}

      - alert: RaftfsLockLost
        expr: max by (job) (raftfs_open_lost_locks) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A program has lost a lock, and still has the file open. All its changes in that mount fail.
          description: >-
            `raftctl status` names the host, the program and the file. Restart the program.

      - alert: RaftfsFrequentElections
        expr: increase(raftfs_elections_total[10m]) > 3
        labels:
          severity: warning
        annotations:
          summary: >-
            Leader elections are frequent. Possible causes are packet loss, a slow disk, or timeouts that are too short
            for the network.
          description: >-
            `raftctl doctor` measures the disk. If the disks are fast, raise `election_timeout_ms` on every host, and
            restart the nodes one by one.

      - alert: RaftfsPoorLink
        expr: max_over_time(raftfs_link_poor[2m]) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The link between two nodes is degraded. It has an MTU black hole, loses packets, keeps breaking, or is too slow.
          description: >-
            The labels `peer` and `cause` name the link and its fault. `raftctl doctor` shows how to examine it.

      - alert: RaftfsSlowDisk
        expr: histogram_quantile(0.99, rate(raftfs_fsync_seconds_bucket[5m])) > 0.05
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The disk of a node syncs slowly. Writes are delayed only if the disks of a majority are this slow.
          description: >-
            `iostat -x 1` shows the load. Move other programs away from this disk.

      - alert: RaftfsSlowWrites
        expr: histogram_quantile(0.99, rate(raftfs_commit_seconds_bucket[5m])) > 0.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            Writes are slow. Possible causes are a slow disk, a slow network, or more changes than the cluster can process.
          description: >-
            `raftctl top` shows the busiest programs and files, and `raftctl monitor` shows all nodes.

      - alert: RaftfsFollowerBehind
        expr: raftfs_peer_lag_entries > 10000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A follower cannot keep up with the changes, because its disk or its network is too slow.
          description: >-
            `raftctl status` shows the node. Run `iostat -x 1` on its host.

      # A node that is cut off from the standby reports too high a value, so the rule uses the minimum.
      - alert: RaftfsStandbyBehind
        expr: min by (job, standby) (raftfs_standby_behind_seconds) > 60
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A standby is more than a minute behind, or is unreachable. A takeover would lose the changes that it is missing.
          description: >-
            `raftctl status` shows the node. Run `raftctl doctor` on its host.

      - alert: RaftfsFrequentSnapshots
        expr: increase(raftfs_snapshots_needed_total[1h]) > 2
        labels:
          severity: warning
        annotations:
          summary: >-
            A follower has repeatedly missed more changes than the log keeps. Each time, the leader had to send it a
            copy of all data.
          description: >-
            Raise both `keep_bytes` and `keep_entries` under `[log]` on every host, because the lower limit applies. Then
            restart the nodes one by one.

      # The first condition leaves space for a second store, which a repair needs. The second uses the largest size in
      # 7 days, because a ZFS dataset shrinks as its pool fills. The third uses the trend, once there are 30 minutes
      # of samples.
      - alert: RaftfsDiskFillsUp
        expr: >-
          raftfs_disk_free_bytes < 2 * raftfs_disk_reserve_bytes + raftfs_store_bytes
          or raftfs_disk_free_bytes < clamp_min(0.1 * max_over_time(raftfs_disk_size_bytes[7d]), 64 * 1024 * 1024)
          or (raftfs_disk_free_bytes and raftfs_disk_free_bytes offset 30m
          and predict_linear(raftfs_disk_free_bytes[1h], 4 * 3600) < 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The disk of a node has little free space, or will be full within four hours at the current rate.
          description: >-
            `du -sh /var/lib/raftfs` shows how much raftfs uses. Delete files or snapshots of the disk, or enlarge the disk.

      - alert: RaftfsDiskFull
        expr: raftfs_disk_room < 3
        labels:
          severity: critical
        annotations:
          summary: A node has no space for new data. If a majority is full, writes fail with ENOSPC, but deleting still works.
          description: >-
            `raftctl doctor` on its host names the disk. Delete files there. The node recovers automatically.

      - alert: RaftfsNodesDiffer
        expr: raftfs_diverged == 1 or raftfs_differing_peers > 0
        for: 10s
        labels:
          severity: critical
        annotations:
          summary: >-
            The data of the nodes differs, for example because virtual machines were rolled back. Acknowledged changes
            may be missing.
          description: >-
            `raftctl doctor` shows the last change in each version of the data. It prints the commands to back up both
            versions, and to continue with one.

      - alert: RaftfsSplitBrain
        expr: raftfs_split_serving_nodes > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Possible split brain. After a takeover or recovery, the other side's nodes still run and may accept writes.
          description: >-
            `raftctl doctor` on either side shows how to continue with only one side.

      - alert: RaftfsSplitOpen
        expr: raftfs_split_open == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A takeover or recovery left out nodes that are unreachable, or whose changes are not merged.
          description: >-
            `raftctl doctor` shows the next step. If the nodes are permanently lost, run `raftctl split close`.

      - alert: RaftfsNodeRolledBack
        expr: raftfs_rolled_back == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            A node lost changes that it once had, for example because its virtual machine was rolled back. Until it has
            caught up, it votes only if it is in contact with all voters.
          description: >-
            `raftctl doctor` says whether you must start other nodes so that this one can catch up.

      - alert: RaftfsStoreDamaged
        expr: raftfs_store_damaged == 1
        labels:
          severity: critical
        annotations:
          summary: >-
            The store of a node is damaged. The node does not serve clients until the leader has sent it an intact copy.
          description: >-
            `raftctl doctor` on its host says whether the repair is automatic, or which command to run.

      - alert: RaftfsStoreReplaced
        expr: raftfs_store_repairs_total > 0 and (increase(raftfs_store_repairs_total[1d]) > 0 or raftfs_uptime_seconds < 86400)
        labels:
          severity: warning
        annotations:
          summary: A node replaced its damaged store in the last 24 hours. Its disk may be failing.
          description: >-
            `raftctl doctor` on its host names the damage, and the directory with the old store.

      - alert: RaftfsStoreNotChecked
        expr: time() - raftfs_store_checked_seconds > 2 * 86400 and raftfs_uptime_seconds > 6 * 3600
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            A node has not checked its store for damage for two days, or has run for six hours without a check.
          description: >-
            `raftctl status` shows the last successful checks. Make sure that the setting `check_interval_s` is not 0 or too
            long, and read the node's messages in the journal.

      # A timestamp far in the future comes from a wrong clock, and is treated as old.
      - alert: RaftfsBackupOld
        expr: >-
          min by (job) (abs(time() - raftfs_backup_last_success_seconds)) > 36 * 3600 and max by (job)
          (abs(time() - (raftfs_backup_enabled_since_seconds > 0))) > 36 * 3600
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: No host has made a successful backup for 36 hours.
          description: >-
            `raftctl backups` on a host shows why, and `raftctl backups now` makes one.

      - alert: RaftfsBackupFails
        expr: raftfs_backup_failing == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: The last daily backup of a host failed.
          description: >-
            `raftctl backups` on that host shows why, and `raftctl backups now` tries again.

      - alert: RaftfsBackupCopyOld
        expr: >-
          min by (job) (abs(time() - raftfs_backup_copy_last_success_seconds)) > 36 * 3600 and max by (job)
          (abs(time() - (raftfs_backup_copy_enabled_since_seconds > 0))) > 36 * 3600
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: No backup of the last 36 hours has a copy at another site.
          description: >-
            `raftctl status` shows why, and `raftctl backups now` tries again.

      - alert: RaftfsBackupCopyFails
        expr: raftfs_backup_copy_failing == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: A host could not copy its last backup to the other site.
          description: >-
            `raftctl status` shows why, and `raftctl backups now` tries again.

      - alert: RaftfsCertificateExpires
        expr: raftfs_tls_certificate_expiry_seconds - time() < 30 * 86400
        labels:
          severity: warning
        annotations:
          summary: The certificate of a node expires within 30 days. The other nodes will then refuse the node.
          description: >-
            `raftctl doctor` on its host says how to renew the certificate.

      - alert: RaftfsVersionRejected
        expr: max by (job) (raftfs_sync_rejected) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The hosts that sync a directory have rejected its newest version, and keep an older one.
          description: >-
            `raftctl rollout` shows why. Correct the files, or undo the change.

      - alert: RaftfsHostBehind
        expr: max by (job) (raftfs_sync_hosts_behind) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: A host that syncs a directory does not have the version that it should have.
          description: >-
            `raftctl rollout` shows the host and the reason. `raftctl rollout forget` removes a retired host.

      - alert: RaftfsHostUnhealthy
        expr: max by (job) (raftfs_sync_hosts_unhealthy) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: On a host that syncs a directory, the service is failing, or the host was lost during its health check.
          description: >-
            `raftctl doctor` names the host and the next step.

      - alert: RaftfsRolloutBlocked
        expr: max by (job) (raftfs_sync_blocked) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A broken or lost host is blocking all changes to a synced directory.
          description: >-
            `raftctl rollout` names the host. Repair it, or remove it with `raftctl rollout forget`.

      - alert: RaftfsRolloutUnreadable
        expr: max by (job) (raftfs_sync_unreadable) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A node cannot read all rollouts, so the other alerts can miss a failure.
          description: >-
            `raftctl status` says what cannot be read, and why.

      - alert: RaftfsRequestDenied
        expr: increase(raftfs_denied_total[10m]) > 0
        labels:
          severity: info
        annotations:
          summary: A client's request was denied, because its certificate does not allow it.
          description: >-
            `journalctl -u 'raftd@*' -g refused` names the client.

      - alert: RaftfsHistoryTooShort
        expr: raftfs_history_limited_by_bytes == 1
        for: 1h
        labels:
          severity: info
        annotations:
          summary: The history has reached its size limit, so it drops old versions early.
          description: >-
            `raftctl history` shows what uses the space.
