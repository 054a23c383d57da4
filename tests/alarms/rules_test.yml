# For `promtool test rules`. The job raftfs-ill has the problems, and raftfs-well comes close to each one.
rule_files: [../../contrib/prometheus/raftfs.rules.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'raftfs_has_leader{job="raftfs-ill"}', values: 0x99}
      - {series: 'up{job="raftfs-ill"}', values: 0x99}
      - {series: 'raftfs_witness_needed{job="raftfs-ill"}', values: 1x99}
      - {series: 'raftfs_peer_up{job="raftfs-ill"}', values: 0x99}
      - {series: 'raftfs_elections_total{job="raftfs-ill"}', values: 0+1x99}
      - {series: 'raftfs_fsync_seconds_bucket{job="raftfs-ill", le="0.01"}', values: 0x99}
      - {series: 'raftfs_fsync_seconds_bucket{job="raftfs-ill", le="1"}', values: 0+9x99}
      - {series: 'raftfs_fsync_seconds_bucket{job="raftfs-ill", le="+Inf"}', values: 0+9x99}
      - {series: 'raftfs_commit_seconds_bucket{job="raftfs-ill", le="0.1"}', values: 0x99}
      - {series: 'raftfs_commit_seconds_bucket{job="raftfs-ill", le="1"}', values: 0+9x99}
      - {series: 'raftfs_commit_seconds_bucket{job="raftfs-ill", le="+Inf"}', values: 0+9x99}
      - {series: 'raftfs_peer_lag_entries{job="raftfs-ill"}', values: 20000x99}
      - {series: 'raftfs_snapshots_needed_total{job="raftfs-ill"}', values: 0+1x99}
      - {series: 'raftfs_disk_free_bytes{job="raftfs-ill"}', values: 9000000000x99}
      - {series: 'raftfs_disk_size_bytes{job="raftfs-ill"}', values: 100000000000x99}
      - {series: 'raftfs_disk_room{job="raftfs-ill"}', values: 2x99}
      - {series: 'raftfs_backup_failing{job="raftfs-ill"}', values: 1x99}
      - {series: 'raftfs_backup_copy_failing{job="raftfs-ill"}', values: 1x99}
      - {series: 'raftfs_tls_certificate_expiry_seconds{job="raftfs-ill"}', values: 1000000x99}
      - {series: 'raftfs_denied_total{job="raftfs-ill"}', values: 0x95 1x4}
      - {series: 'raftfs_history_limited_by_bytes{job="raftfs-ill"}', values: 1x99}
      - {series: 'raftfs_store_damaged{job="raftfs-ill"}', values: 1x99}

      - {series: 'raftfs_has_leader{job="raftfs-well"}', values: 1x99}
      - {series: 'up{job="raftfs-well"}', values: 1x99}
      - {series: 'raftfs_witness_needed{job="raftfs-well"}', values: 0x98 1}
      - {series: 'raftfs_peer_up{job="raftfs-well"}', values: 1x98 0}
      - {series: 'raftfs_elections_total{job="raftfs-well"}', values: 5x95 6x4}
      - {series: 'raftfs_fsync_seconds_bucket{job="raftfs-well", le="0.01"}', values: 0+9x99}
      - {series: 'raftfs_fsync_seconds_bucket{job="raftfs-well", le="+Inf"}', values: 0+9x99}
      - {series: 'raftfs_commit_seconds_bucket{job="raftfs-well", le="0.1"}', values: 0+9x99}
      - {series: 'raftfs_commit_seconds_bucket{job="raftfs-well", le="+Inf"}', values: 0+9x99}
      - {series: 'raftfs_peer_lag_entries{job="raftfs-well"}', values: 500x99}
      - {series: 'raftfs_snapshots_needed_total{job="raftfs-well"}', values: 3x80 4x19}
      - {series: 'raftfs_disk_free_bytes{job="raftfs-well"}', values: 11000000000x99}
      - {series: 'raftfs_disk_size_bytes{job="raftfs-well"}', values: 100000000000x99}
      - {series: 'raftfs_disk_room{job="raftfs-well"}', values: 3x99}
      - {series: 'raftfs_backup_failing{job="raftfs-well"}', values: 0x99}
      - {series: 'raftfs_backup_copy_failing{job="raftfs-well"}', values: 0x99}
      - {series: 'raftfs_tls_certificate_expiry_seconds{job="raftfs-well"}', values: 2700000x99}
      - {series: 'raftfs_denied_total{job="raftfs-well"}', values: 7x99}
      - {series: 'raftfs_history_limited_by_bytes{job="raftfs-well"}', values: 0x80 1x19}
      - {series: 'raftfs_has_leader{job="raftfs-well", instance="cut-off"}', values: 0x99}
      - {series: 'raftfs_store_damaged{job="raftfs-well"}', values: 0x99}
      - {series: 'up{job="raftfs-well", instance="restarting"}', values: 1x98 0}
      - {series: 'raftfs_mounts{job="raftfs-well", instance="cut-off", state="lost"}', values: 3x99}
      - {series: 'raftfs_mounts{job="raftfs-well", state="lost"}', values: 0x97 1x1}
      - {series: 'raftfs_mounts{job="raftfs-well", state="unmounted"}', values: 1x99}
      - {series: 'up{job="another-program"}', values: 0x99}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 99m
        exp_samples:
          - {labels: '{alertname="RaftfsNoLeader", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsAllNodesDown", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsNodeDown", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsOneCopy", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsConnectionLost", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsFrequentElections", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsSlowDisk", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsSlowWrites", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsFollowerBehind", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsFrequentSnapshots", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsDiskFillsUp", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsDiskFull", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsBackupFails", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsBackupCopyFails", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsCertificateExpires", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsRequestDenied", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsHistoryTooShort", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsStoreDamaged", job="raftfs-ill"}', value: 1}

  # In the job raftfs-down, the diverged node does not answer.
  - interval: 1m
    input_series:
      - {series: 'raftfs_diverged{job="raftfs-alone"}', values: 1x9}
      - {series: 'raftfs_differing_peers{job="raftfs-down"}', values: 1x9}
      - {series: 'raftfs_rolled_back{job="raftfs-stuck"}', values: 1x9}
      - {series: 'raftfs_diverged{job="raftfs-well"}', values: 0x9}
      - {series: 'raftfs_differing_peers{job="raftfs-well"}', values: 0x9}
      - {series: 'raftfs_rolled_back{job="raftfs-well"}', values: 0x8 1}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="RaftfsNodesDiffer", job="raftfs-alone"}', value: 1}
          - {labels: '{alertname="RaftfsNodesDiffer", job="raftfs-down"}', value: 1}
          - {labels: '{alertname="RaftfsNodeRolledBack", job="raftfs-stuck"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'raftfs_split_open{job="raftfs-open"}', values: 1x9}
      - {series: 'raftfs_split_serving_nodes{job="raftfs-open"}', values: 0x9}
      - {series: 'raftfs_split_serving_nodes{job="raftfs-two"}', values: 0x7 3 3}
      - {series: 'raftfs_split_open{job="raftfs-two"}', values: 0x7 1 1}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="RaftfsSplitOpen", job="raftfs-open"}', value: 1}
          - {labels: '{alertname="RaftfsSplitBrain", job="raftfs-two"}', value: 1}

  # Node b has restarted, and has forgotten the lost mount.
  - interval: 1m
    input_series:
      - {series: 'raftfs_has_leader{job="raftfs", instance="a"}', values: 1x9}
      - {series: 'raftfs_has_leader{job="raftfs", instance="b"}', values: 1x9}
      - {series: 'raftfs_mounts{job="raftfs", instance="a", state="lost"}', values: 1x9}
      - {series: 'raftfs_mounts{job="raftfs", instance="b", state="lost"}', values: 0x9}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="RaftfsMountLost", job="raftfs"}', value: 1}

  # Only a program that keeps its file open causes an alert, even if the mount reaches only node a.
  - interval: 1m
    input_series:
      - {series: 'raftfs_open_lost_locks{job="raftfs-open", instance="a"}', values: 2x9}
      - {series: 'raftfs_open_lost_locks{job="raftfs-open", instance="b"}', values: 0x9}
      - {series: 'raftfs_open_lost_locks{job="raftfs-restarted"}', values: 1x7 0x1}
      - {series: 'raftfs_open_lost_locks{job="raftfs-recent"}', values: 0x7 1x1}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="RaftfsLockLost", job="raftfs-open"}', value: 1}

  # On web, the waiting programs change in the last scrape, and two nodes report them. On db, an election delays one call.
  - interval: 15s
    input_series:
      - {series: 'raftfs_waiting_calls{job="raftfs", instance="a"}', values: 0x12}
      - {series: 'raftfs_waiting_calls{job="raftfs", instance="a", mount_host="web", mount_point="/mnt/\"a\"", programs="nginx"}', values: 1x11 stale}
      - {series: 'raftfs_waiting_calls{job="raftfs", instance="a", mount_host="web", mount_point="/mnt/\"a\"", programs="nginx, cron"}', values: _x12 2}
      - {series: 'raftfs_waiting_calls{job="raftfs", instance="b", mount_host="web", mount_point="/mnt/\"a\"", programs="nginx, cron"}', values: _x12 2}
      - {series: 'raftfs_waiting_calls{job="raftfs", instance="a", mount_host="db", mount_point="/mnt/raft", programs="postgres"}', values: _x12 5}
    promql_expr_test:
      - expr: count by (alertname, mount_host) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="RaftfsProgramsWait", mount_host="web"}', value: 1}
    alert_rule_test:
      - alertname: RaftfsProgramsWait
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: raftfs, severity: critical, mount_host: web, mount_point: '/mnt/"a"'}
            exp_annotations:
              summary: Programs wait, because their mount cannot reach a majority of the nodes.
              description: >-
                The labels `mount_host` and `mount_point` name the mount, and the annotation `programs` names the programs. Run `raftctl doctor` on that host.
              programs: nginx, cron

  # After 40 hours. Time begins at 0.
  - interval: 5m
    input_series:
      - {series: 'raftfs_backup_last_success_seconds{job="raftfs-old", instance="a"}', values: 3600x480}
      - {series: 'raftfs_backup_copy_last_success_seconds{job="raftfs-old", instance="a"}', values: 3600x480}
      - {series: 'raftfs_backup_enabled_since_seconds{job="raftfs-old", instance="a"}', values: 1x480}
      - {series: 'raftfs_backup_copy_enabled_since_seconds{job="raftfs-old", instance="a"}', values: 1x480}
      - {series: 'raftfs_backup_last_success_seconds{job="raftfs-never", instance="a"}', values: 0x480}
      - {series: 'raftfs_backup_enabled_since_seconds{job="raftfs-never", instance="a"}', values: 1x480}
      - {series: 'raftfs_backup_last_success_seconds{job="raftfs-one-recent", instance="a"}', values: 0x480}
      - {series: 'raftfs_backup_copy_last_success_seconds{job="raftfs-one-recent", instance="a"}', values: 0x480}
      - {series: 'raftfs_backup_enabled_since_seconds{job="raftfs-one-recent", instance="a"}', values: 1x480}
      - {series: 'raftfs_backup_copy_enabled_since_seconds{job="raftfs-one-recent", instance="a"}', values: 1x480}
      - {series: 'raftfs_backup_last_success_seconds{job="raftfs-one-recent", instance="b"}', values: 90000x480}
      - {series: 'raftfs_backup_copy_last_success_seconds{job="raftfs-one-recent", instance="b"}', values: 90000x480}
      - {series: 'raftfs_backup_enabled_since_seconds{job="raftfs-one-recent", instance="b"}', values: 1x480}
      - {series: 'raftfs_backup_copy_enabled_since_seconds{job="raftfs-one-recent", instance="b"}', values: 1x480}
      - {series: 'raftfs_backup_last_success_seconds{job="raftfs-just-enabled", instance="a"}', values: 0x480}
      - {series: 'raftfs_backup_enabled_since_seconds{job="raftfs-just-enabled", instance="a"}', values: 90000x480}
      - {series: 'raftfs_backup_last_success_seconds{job="raftfs-future", instance="a"}', values: 31536000x480}
      - {series: 'raftfs_backup_enabled_since_seconds{job="raftfs-future", instance="a"}', values: 31536000x480}
      - {series: 'raftfs_backup_last_success_seconds{job="raftfs-off", instance="a"}', values: 0x480}
      - {series: 'raftfs_backup_copy_last_success_seconds{job="raftfs-off", instance="a"}', values: 0x480}
      - {series: 'raftfs_backup_enabled_since_seconds{job="raftfs-off", instance="a"}', values: 0x480}
      - {series: 'raftfs_backup_copy_enabled_since_seconds{job="raftfs-off", instance="a"}', values: 0x480}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 40h
        exp_samples:
          - {labels: '{alertname="RaftfsBackupOld", job="raftfs-old"}', value: 1}
          - {labels: '{alertname="RaftfsBackupCopyOld", job="raftfs-old"}', value: 1}
          - {labels: '{alertname="RaftfsBackupOld", job="raftfs-never"}', value: 1}
          - {labels: '{alertname="RaftfsBackupOld", job="raftfs-future"}', value: 1}

  # After 72 hours. Only the node of raftfs-young has restarted, an hour ago.
  - interval: 5m
    input_series:
      - {series: 'raftfs_uptime_seconds{job="raftfs-ill"}', values: 0+300x864}
      - {series: 'raftfs_store_checked_seconds{job="raftfs-ill"}', values: 60x864}
      - {series: 'raftfs_store_repairs_total{job="raftfs-ill"}', values: 0x800 1x64}
      - {series: 'raftfs_uptime_seconds{job="raftfs-well"}', values: 0+300x864}
      - {series: 'raftfs_store_checked_seconds{job="raftfs-well"}', values: 60x287 86460x287 172860x288}
      - {series: 'raftfs_store_repairs_total{job="raftfs-well"}', values: 0x100 1x764}
      - {series: 'raftfs_uptime_seconds{job="raftfs-young"}', values: _x852 0+300x12}
      - {series: 'raftfs_store_checked_seconds{job="raftfs-young"}', values: _x852 0x12}
      - {series: 'raftfs_store_repairs_total{job="raftfs-young"}', values: _x852 1x12}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 72h
        exp_samples:
          - {labels: '{alertname="RaftfsStoreNotChecked", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsStoreReplaced", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsStoreReplaced", job="raftfs-young"}', value: 1}

  # The verdict: full disks, a broken link, two voters, and five of which one is cut off.
  - interval: 1m
    input_series:
      - {series: 'raftfs_has_leader{job="raftfs-full", instance="a"}', values: 1x9}
      - {series: 'raftfs_takes_writes{job="raftfs-full", instance="a"}', values: 0x9}
      - {series: 'raftfs_survives_failures{job="raftfs-full", instance="a"}', values: 0x9}
      - {series: 'raftfs_voters{job="raftfs-full", instance="a"}', values: 3x9}
      - {series: 'raftfs_has_leader{job="raftfs-link", instance="a"}', values: 1x9}
      - {series: 'raftfs_takes_writes{job="raftfs-link", instance="a"}', values: 1x9}
      - {series: 'raftfs_survives_failures{job="raftfs-link", instance="a"}', values: 0x9}
      - {series: 'raftfs_voters{job="raftfs-link", instance="a"}', values: 3x9}
      - {series: 'raftfs_has_leader{job="raftfs-two", instance="a"}', values: 1x9}
      - {series: 'raftfs_takes_writes{job="raftfs-two", instance="a"}', values: 1x9}
      - {series: 'raftfs_survives_failures{job="raftfs-two", instance="a"}', values: 0x9}
      - {series: 'raftfs_voters{job="raftfs-two", instance="a"}', values: 2x9}
      - {series: 'raftfs_has_leader{job="raftfs-five", instance="a"}', values: 1x9}
      - {series: 'raftfs_takes_writes{job="raftfs-five", instance="a"}', values: 1x9}
      - {series: 'raftfs_survives_failures{job="raftfs-five", instance="a"}', values: 1x9}
      - {series: 'raftfs_voters{job="raftfs-five", instance="a"}', values: 5x9}
      - {series: 'raftfs_has_leader{job="raftfs-five", instance="cut-off"}', values: 0x9}
      - {series: 'raftfs_takes_writes{job="raftfs-five", instance="cut-off"}', values: 0x9}
      - {series: 'raftfs_survives_failures{job="raftfs-five", instance="cut-off"}', values: 0x9}
      - {series: 'raftfs_voters{job="raftfs-five", instance="cut-off"}', values: 5x9}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="RaftfsNoWrites", job="raftfs-full"}', value: 1}
          - {labels: '{alertname="RaftfsNoFailover", job="raftfs-link"}', value: 1}

  # Standby 4 is dead. Only node b cannot reach standby 5.
  - interval: 1m
    input_series:
      - {series: 'raftfs_standby_behind_seconds{job="raftfs", instance="a", standby="4"}', values: 1+60x9}
      - {series: 'raftfs_standby_behind_seconds{job="raftfs", instance="a", standby="5"}', values: 1x9}
      - {series: 'raftfs_standby_behind_seconds{job="raftfs", instance="b", standby="5"}', values: 1+60x9}
    promql_expr_test:
      - expr: count by (standby) (ALERTS{alertname="RaftfsStandbyBehind", alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{standby="4"}', value: 1}

  # A link that loses packets most of the time, and one that was slow for one large file.
  - interval: 1m
    input_series:
      - {series: 'raftfs_link_poor{job="raftfs", instance="a", peer="2", cause="loses packets"}', values: 1 1 0 1 1 1 0 1 1 1}
      - {series: 'raftfs_link_poor{job="raftfs", instance="a", peer="3", cause="too slow"}', values: 0 0 0 0 0 0 0 1 0 0}
    promql_expr_test:
      - expr: count by (peer, cause) (ALERTS{alertname="RaftfsPoorLink", alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{peer="2", cause="loses packets"}', value: 1}

  # ZFS datasets, whose size shrinks with the free space. Nodes of release 1.0.0 report no reserve.
  - interval: 1m
    input_series:
      - {series: 'raftfs_disk_free_bytes{instance="shrunk"}', values: 100e9x9 6e9x89}
      - {series: 'raftfs_disk_size_bytes{instance="shrunk"}', values: 100e9x9 6.2e9x89}
      - {series: 'raftfs_disk_free_bytes{instance="near-reserve"}', values: 1e9x99}
      - {series: 'raftfs_disk_size_bytes{instance="near-reserve"}', values: 1.1e9x99}
      - {series: 'raftfs_disk_reserve_bytes{instance="near-reserve"}', values: 5e8x99}
      - {series: 'raftfs_store_bytes{instance="near-reserve"}', values: 1e8x99}
      - {series: 'raftfs_disk_free_bytes{instance="began-in-full-pool"}', values: 15e6x99}
      - {series: 'raftfs_disk_size_bytes{instance="began-in-full-pool"}', values: 16e6x99}
      - {series: 'raftfs_disk_reserve_bytes{instance="began-in-full-pool"}', values: 2e6x99}
      - {series: 'raftfs_store_bytes{instance="began-in-full-pool"}', values: 1e6x99}
      - {series: 'raftfs_disk_free_bytes{instance="falls-fast"}', values: 200e9-1e9x99}
      - {series: 'raftfs_disk_size_bytes{instance="falls-fast"}', values: 201e9-1e9x99}
      - {series: 'raftfs_disk_free_bytes{instance="falls-slowly"}', values: 200e9-1e8x99}
      - {series: 'raftfs_disk_size_bytes{instance="falls-slowly"}', values: 201e9-1e8x99}
      - {series: 'raftfs_disk_reserve_bytes{instance="falls-slowly"}', values: 5e8x99}
      - {series: 'raftfs_store_bytes{instance="falls-slowly"}', values: 1e9x99}
      - {series: 'raftfs_disk_free_bytes{instance="just-started"}', values: _x89 100e9-1e9x10}
      - {series: 'raftfs_disk_size_bytes{instance="just-started"}', values: _x89 200e9x10}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="RaftfsDiskFillsUp", alertstate="firing"})
        eval_time: 99m
        exp_samples:
          - {labels: '{instance="shrunk"}', value: 1}
          - {labels: '{instance="near-reserve"}', value: 1}
          - {labels: '{instance="began-in-full-pool"}', value: 1}
          - {labels: '{instance="falls-fast"}', value: 1}

  # In raftfs-well, a rejected deployment is undone at once, and a host misses a rollout while it reboots.
  - interval: 1m
    input_series:
      - {series: 'raftfs_sync_rejected{job="raftfs-ill", instance="a"}', values: 1x40}
      - {series: 'raftfs_sync_rejected{job="raftfs-ill", instance="b"}', values: 1x40}
      - {series: 'raftfs_sync_hosts_behind{job="raftfs-ill"}', values: 2x40}
      - {series: 'raftfs_sync_rejected{job="raftfs-well"}', values: 0x39 1}
      - {series: 'raftfs_sync_hosts_behind{job="raftfs-well"}', values: 0x25 1x14}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="RaftfsVersionRejected", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsHostBehind", job="raftfs-ill"}', value: 1}

  # In raftfs-well, each state has lasted for only three minutes.
  - interval: 1m
    input_series:
      - {series: 'raftfs_sync_hosts_unhealthy{job="raftfs-ill"}', values: 1x20}
      - {series: 'raftfs_sync_blocked{job="raftfs-ill"}', values: 1x20}
      - {series: 'raftfs_sync_unreadable{job="raftfs-ill"}', values: 1x20}
      - {series: 'raftfs_sync_hosts_unhealthy{job="raftfs-well"}', values: 0x16 1x3}
      - {series: 'raftfs_sync_blocked{job="raftfs-well"}', values: 0x16 1x3}
      - {series: 'raftfs_sync_unreadable{job="raftfs-well"}', values: 0x16 1x3}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RaftfsHostUnhealthy", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsRolloutBlocked", job="raftfs-ill"}', value: 1}
          - {labels: '{alertname="RaftfsRolloutUnreadable", job="raftfs-ill"}', value: 1}
