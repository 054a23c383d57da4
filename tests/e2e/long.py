"""The end-to-end tests that mostly wait for timeouts, or repeat other tests at a larger scale.
CI skips them. The release check runs them, without sanitizers.

The entries have the same form as those of quick.py. After `make test-rest`, build/release/times-rest.tsv has the time of each test.
"""

TESTS = """
    api_bursts.bursts_beside_a api_limits.clients_that_stop certificates.a_removed_member certificates.a_voter_whose clones.a_clone_of_a
    cut_links damaged_store.a_large_store damaged_store.nodes_without_a disk_full.each_node_on disk_full.three_nodes_on emergencies
    disk_full.a_node_that_has_used_up
    failover.no_operation_fails fleet.only_an_ephemeral freeing.other_clients history_shares.undo_beside_jobs_of_raftctl
    idle_disks.an_idle_follower idle_disks.an_idle_witness idle_disks.the_others_remember in_use.a_replaced_file large_dir
    lock_run.a_command_outlasts lock_run.rounds lock_sweep.all_points
    long_entries.a_long_entry long_entries.nodes_that_stop move.one_host_and networks
    open_split.a_client_of open_split.doctor_finds open_split.rejoin_continues open_split.the_old_site_gives
    old_data.a_former_node outage_table.postgresql outage_table.programs_with_locks outage_table.the_whole_table
    own_address.a_join_that own_address.doctor_advises_move paths_as_keys.each_command_takes poor_links
    raftctl_rights.the_example_of rollback samples.0_2_0_cluster_drops samples.0_3_0_cluster_drops samples.0_4_0_cluster_drops
    samples.1_0_0_cluster_drops samples.1_1_0_cluster_drops samples.1_2_0_cluster_drops samples.1_1_0_sync_links_survive
    samples.0_4_0_embedded samples.1_0_0_embedded samples.1_1_0_embedded samples.1_2_0_embedded
    samples.1_0_0_backup_with samples.1_1_0_backup_with samples.1_2_0_backup_with
    setup.leave_never_deletes sites.a_takeover_the_return sites.doctor_leads sites.of_two_takeovers
    sites.rejoin sites.the_leadership_returns slow_disk.an_idle_leader snapshot.a_follower_gets snapshot.a_node_can
    snapshot.a_snapshot_continues split status.the_life_of surviving_locks.an_idle_holder
    sync_crashes.each_step tools.thousands waiting_calls.no_call_times_out_in_a_minute
    witness.a_third_node witness.a_witness_gets witness.each_server_fails witness.the_cluster_waits witness.the_server_that
""".split()
