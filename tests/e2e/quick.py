"""The end-to-end tests of `make test`. `make test-all` also runs all others.

An entry is the name of a file without "test_", or FILE.BEGINNING for the tests of that file whose names begin so.
"""

# The numbers are those of docs/reference/guarantees.md.
GUARANTEES = {
    1: ["failover.acknowledged_changes_survive", "failover.killing_all_nodes_under_load", "witness.the_certificate"],
    2: ["failover.no_mount_reads_an_old_value", "leases.every_kind_of_change", "leases.a_frozen_mount"],
    3: ["failover.many_processes_append"],
    4: ["atomic.a_write_of_1_mib_is_seen", "overwrites", "atomic.a_file_replaced_by_rename"],
    5: ["quorum.a_change_refused_with_erofs", "quorum.without_quorum_calls_fail_in_time_and_the_mount_recovers_when_the_leader"],
    6: ["failover.no_write_fails_during_a_rolling_restart", "quorum.status_is_readable"],
    7: ["locks.an_exclusive_lock", "locks.locks_of_a_killed_mount", "lost_locks", "kept_ranges.another_host", "kept_ranges.readers",
        "fence.each_kind_of_change"],
    8: ["atomic.a_file_open_on_one_mount", "in_use.paths_never_give_estale"],
    9: ["mount_rights"],
    10: ["history_log", "mount_history"],
    11: ["handover", "stays_mounted.after_a_crash"],
    12: ["sync_turns.a_broken_host", "sync_turns.a_late_failure"],
}

# test_raftctl_every.py runs all other commands of raftctl, and fails if a command is in neither place.
COMMANDS = {
    "access revoke": "raftctl_rights.rules_groups_and_refusals",
    "backups": "daily_backups.a_file_is_extracted",
    "bench": "raftctl_bench.each_workload",
    **dict.fromkeys(["cert init", "cert node", "cert client", "cert reader", "cert admin", "cert show"], "tls.raftctl_cert_makes"),
    **dict.fromkeys(["cert create", "cert renew"], "services.the_owner_of_a_directory"),
    "cert revoke": "certificates.a_revoked_client",
    **dict.fromkeys(["cert list", "token"], "certificates.wrong_tokens"),
    **dict.fromkeys(["cluster start", "cluster stop", "cluster restart"], "raftctl_cluster.a_cluster_in_the_foreground"),
    "demo": "raftctl_demo.the_demo_kills_a_leader",
    "doctor": "doctor.nodes_fail_one_after_the_other",
    "drill": "sites.a_drill",
    "hold": "raftctl_hold.the_key_exists",
    **dict.fromkeys(["init", "join", "leave"], "setup.a_failed_interrupted_or_killed_join"),
    "lock break": "locks.raftctl_breaks_a_lock",
    "member promote": "member.a_learner_becomes_a_voter",
    **dict.fromkeys(["mount add", "mount list", "mount remove"], "further_mounts.a_mount_lasts"),
    "move": "move.a_single_node_moves",
    "prefer": "sites.only_members_with_data",
    **dict.fromkeys(["rebuild", "upgrade"], "setup.rebuild_upgrade"),
    "reconfigure": "emergencies.lost_settings",
    "recover": "recover.one_of_three_nodes",
    "revert": "undo.random_trees",
    **dict.fromkeys(["switchover", "takeover", "rejoin", "split"], "sites.a_single_host"),
    "sync": "sync_settings.settings_as_people",
    "top": "top.a_reader_a_writer",
    "undo": "undo.undo_takes_back_one_command",
}

# The manual, the promises to users, and files whose tests check much in little time.
OTHERS = """
    manual released_interfaces samples.908e144_cluster_commits samples.1_3_0_backup samples.1_3_0_cluster_protocol_8_is_refused
    updown.up_and_down_twice raftctl_every raftctl raftctl_config raftctl_exec raftctl_start raftctl_txn raftctl_watch typed_input
    posix syscalls reading truncation truncation_order processes own_changes quota old_kernels keys keys_as_files
    bad_config bad_wire api.keys_are etcdctl.urls grpc_methods deploy.a_deployment_is_one_change deploy.mistakes
    backup.the_restored_state notify.replacing_a_watched_file available.a_host_that_reboots_alone snapshot.a_restart_reads
    member.a_node_joins history_cluster.a_new_cluster work_budgets plan poor_links.a_large_file_crosses
    screens.only_a_person runtime_libraries all_there.an_empty_operand all_there.a_source_without large_snapshots
""".split()


def choose(names, entries=(*sum(GUARANTEES.values(), []), *COMMANDS.values(), *OTHERS)):
    """The set of the tests that the entries name. `names` must be those of all tests."""
    chosen = set()
    for entry in entries:
        file, _, beginning = entry.partition(".")
        found = {name for name in names if name.startswith(f"test_{file}.test_{beginning}")}
        if not found:
            raise SystemExit(f"quick.py or long.py names {entry}, but there is no such test")
        chosen |= found
    return chosen
