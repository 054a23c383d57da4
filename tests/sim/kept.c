/* See kept.h. */
#include "kept.h"

const struct kept_plan kept_plans[] = {
        /* The history samples files that only programs write. */
        {"samples", 1,
         "plain,editors=2,founders=1,long_pause=700,run_us=20000000,upgrade_us=600000000,old_"
         "version=4",
         "samples"},
        /* A damaged node is repaired at a new address. */
        {"damaged_node_moves", 1,
         "plain,clients=2,witness=1,move_every_us=1000000,spoil=1,fault_every_us=300000",
         "repaired stores"},
        /* The new process of a mount finds nodes that have moved. */
        {"handover_beside_moves", 1,
         "plain,workstations=2,mounts=2,handover_us=150000,move_every_us=600000", "moves of nodes"},
        /* Rolled-back voters elect a leader beside a learner. */
        {"rollback_beside_learners", 1,
         "plain,clients=2,rollback=1,change=1,fault_every_us=300000,nodes=4,disk_max_us=30000",
         "rollbacks noticed"},
        /* Rolled-back voters elect a leader, although a voter has lost its certificate since. */
        {"rollback_beside_removals", 1, "plain,clients=1,rollback=1,errand_every_us=100000",
         "hosts removed"},
        /* A session lasts while full disks refuse its changes. */
        {"session_beside_full_disks", 5574,
         "plain,clients=3,founders=1,run_us=6000000,flush_entries=3,keep_entries=0,drop=129,"
         "short_us=3000000,fault_every_us=170000,crash=1,partition=7,one_way=8,pause=9,eio=3,"
         "session_ms=2662",
         NULL},
        /* A client survives if full disks refuse its session. */
        {"session_refused_by_full_disks", 1587,
         "plain,rights_every_us=170654,founders=4,run_us=5500000,flush_entries=3,"
         "keep_entries=120,drop=144,slow_disk=20,fault_every_us=690000,crash=9,crash_all=2,"
         "disk_crash=7,pause=2,full=5,change=17,nodes=7",
         NULL},
        /* An UNLOCK of an ended session ends after a late refusal. */
        {"unlock_of_ended_session", 3819,
         "plain,clients=5,workstations=3,founders=5,run_us=3400000,flush_entries=3,"
         "keep_entries=359,drop=67,old_message=23,short_us=415921,fault_every_us=260000,"
         "disk_crash=6,one_way=5,pause=13,transfer=26,wipe=3,expire=4,scripts=488",
         NULL},
        /* Full disks do not prevent the removal of an owned file. */
        {"owned_file_beside_full_disks", 56039,
         "plain,clients=4,workstations=3,founders=4,run_us=3300000,flush_entries=1,"
         "keep_entries=1,drop=187,old_message=13,slow_disk=6,fault_every_us=520000,crash=4,"
         "partition=3,link=2,full=6,scripts=503",
         NULL},
        /* An older node that was just removed does not get the new protocol version. */
        {"old_node_leaves", 10172,
         "plain,editors=3,jobs=3,long_pause=264,founders=5,run_us=3100000,flush_entries=3,"
         "keep_entries=215,fault_every_us=310000,disk_crash=3,partition=5,pause=5,transfer=11,"
         "full=4,change=19,expire=9,upgrade_us=607230,old_version=3,nodes=6",
         NULL},
        /* A leader does not take the entries of a lost disk for those of the new one. */
        {"lost_disk_in_upgrade", 3017,
         "plain,editors=2,jobs=3,keep_s=7200,long_pause=414,founders=3,run_us=3400000,"
         "flush_entries=12,keep_entries=352,fault_every_us=170000,disk_crash=6,pause=8,"
         "transfer=1,full=5,change=4,wipe=4,upgrade_us=1023258,nodes=3",
         NULL},
        /* A failed write and a restart do not bring back a removed node's incarnation. */
        {"incarnation_of_removed_node", 1293,
         "plain,errand_every_us=175916,founders=1,run_us=6000000,flush_entries=4,"
         "keep_entries=54,drop=136,fault_every_us=710000,crash=4,disk_crash=6,pause=1,"
         "transfer=2,eio=5,nodes=3",
         NULL},
        /* A late hello does not move a node back to an old address for good. */
        {"late_hello", 1638852,
         "plain,clients=6,founders=5,run_us=5200000,flush_entries=9,keep_entries=0,drop=191,"
         "old_message=29,slow_disk=1,fault_every_us=380000,crash=1,disk_crash=8,link=5,"
         "pause=2,transfer=8,move_every_us=340659",
         NULL},
        /* A witness does not wait for the snapshot of a dead leader. */
        {"witness_snapshot_of_dead_leader", 302760,
         "plain,clients=6,founders=3,witness=1,run_us=2700000,flush_entries=4,keep_entries=2,"
         "drop=3,fault_every_us=420000,crash=1,disk_crash=8,partition=5,link=4,transfer=6,"
         "eio=5",
         NULL},
        /* A name that comes and goes in one entry does not hide who has removed it before. */
        {"passing_name", 12181,
         "plain,editors=1,burst=23,jobs=3,founders=4,run_us=5500000,flush_entries=682,"
         "keep_entries=36",
         NULL},
        /* The leader's steady clock is not behind its own commands. */
        {"steady_clock", 322324,
         "plain,editors=1,jobs=3,keep_s=600,long_pause=173,founders=4,run_us=4200000,"
         "flush_entries=354,keep_entries=8,drop=189,slow_disk=37,fault_every_us=820000,crash=6,"
         "disk_crash=2,partition=7,pause=9,transfer=3,upgrade_us=1299749",
         NULL},
        /* A change pays for its points once, however often a full log refuses it. */
        {"hog_with_full_log", 307870,
         "plain,editors=1,hog=1,burst=11,jobs=4,uncommitted_bytes=251,founders=3,"
         "run_us=3400000,flush_entries=5,keep_entries=306,fault_every_us=490000,crash=9,"
         "disk_crash=5,partition=6,pause=1,session_ms=1542",
         NULL},
        /* A directory that is removed later has its names between two points. */
        {"hog_removes_tree", 216808,
         "plain,editors=2,hog=1,burst=11,founders=4,run_us=5800000,flush_entries=1,"
         "keep_entries=0,drop=68,change=20,nodes=4",
         NULL},
        /* A peer that cannot see a difference does not overwrite a diverged node. */
        {"unseen_difference", 4000052,
         "plain,fork=1,clients=4,founders=5,run_us=4500000,flush_entries=2,keep_entries=2,"
         "fault_every_us=530000,crash=4,crash_all=2,disk_crash=4,partition=6,one_way=2,"
         "transfer=19",
         NULL},
        /* A node remembers a difference after a restart. */
        {"difference_after_restart", 4000393,
         "plain,forge=1,clients=3,founders=3,run_us=4800000,flush_entries=15,keep_entries=5,"
         "slow_disk=17,fault_every_us=420000,crash=6,one_way=8,link=4,transfer=3",
         NULL},
        /* A node that restarts below its difference notices that it is alone. */
        {"restart_below_difference", 4000926,
         "plain,forge=1,clients=5,founders=3,run_us=3100000,flush_entries=18,keep_entries=2,"
         "drop=146,fault_every_us=890000,crash=4,disk_crash=7,one_way=4",
         NULL},
        /* A node of the majority that restarts with an empty state does not stay diverged. */
        {"restart_with_empty_state", 4001239,
         "plain,fork=1,clients=1,founders=3,run_us=2500000,flush_entries=2,keep_entries=1,"
         "drop=28,slow_disk=39,fault_every_us=250000,crash=8,partition=6,link=8,pause=7,"
         "transfer=10",
         NULL},
        /* Two peers with entries of the same later term cause no false difference. */
        {"same_later_term", 4000680,
         "plain,fork=1,clients=1,founders=3,run_us=2500000,flush_entries=7,keep_entries=2,"
         "drop=36,fault_every_us=960000,one_way=3,link=4,pause=1",
         NULL},
        /* The rolled-back node with the newest log begins an election. */
        {"newest_log_rolled_back", 4000192,
         "plain,fork=1,clients=2,founders=4,run_us=3800000,flush_entries=8,keep_entries=7,"
         "old_message=1",
         NULL},
        /* A rolled-back node does not demand the log of a diverged one. */
        {"newest_log_diverged", 252673230,
         "plain,fork=1,clients=2,founders=3,run_us=6000000,flush_entries=1,keep_entries=1,"
         "drop=74,fault_every_us=780000,crash=3,disk_crash=6,partition=8,one_way=8,transfer=4,"
         "eio=2",
         NULL},
        /* A follower catches up although its leader uses a term again. */
        {"term_used_again", 420790055,
         "plain,fork=1,clients=2,founders=3,run_us=6000000,flush_entries=59,keep_entries=184,"
         "drop=42,slow_disk=28,fault_every_us=1680000,crash=4,disk_crash=9,one_way=9",
         NULL},
        /* A former leader catches up with a second leader of its term. */
        {"two_leaders_in_a_term", 4001125,
         "plain,fork=1,clients=1,founders=3,run_us=2500000,flush_entries=4,keep_entries=5,"
         "fault_every_us=370000,crash=1,disk_crash=5,partition=2,one_way=7,transfer=1",
         NULL},
        /* A transfer ends in time although other connections fill the line of the leader. */
        {"leader_on_filled_line", 446858, "plain,transfers=1,founders=3", NULL},
        /* A firewall drops a connection whose round trips take a second. */
        {"stuck_behind_queue", 403438973342, "transfers", NULL},
        /* Jitter must not open the window of a slow link. */
        {"quick_receipt_on_slow_line", 277, "transfers", NULL},
        /* The first bursts to four followers fill the line of the leader. */
        {"four_first_bursts", 366, "transfers,founders=5", NULL},
        /* Other voters receive an entry while the leader hands over without it. */
        {"hurried_handover", 319, "transfers,founders=5", NULL},
        /* All lines are equally slow, so a handover would only do harm. */
        {"successor_is_as_slow", 385, "transfers,founders=5", NULL},
        /* Jitter lets one probe show a slow successor as fast. */
        {"probe_meets_jitter", 158748700583, "transfers,founders=5", NULL},
        /* The heartbeats wait behind the first large entry on a slow line. */
        {"heartbeats_behind_first_entry", 353202396982, "transfers,founders=5", NULL},
        {"election_during_first_entry", 353202399010, "transfers,founders=5", NULL},
        /* An urgent version that fails everywhere interrupts the rollout of a good one. */
        {"urgent_version_fails", 228, "plain,sync_turns,sync_edits=0,history,founders=1",
         "returns to the last good version"},
        /* A new host fails the version on which the others have settled. */
        {"new_host_fails", 10088, "loads=0,sync_turns,sync_edits=0",
         "returns to the last good version"},
        /* A version is rejected after one host has settled on it. */
        {"settled_version_is_rejected", 20143, "sync_turns,sync_edits=0",
         "returns to the last good version"},
        /* After a jump of its clock, a host on a large board still polls for its turn. */
        {"poll_after_clock_jump", 160523795569, "loads=0,sync_turns,sync_edits=0",
         "turns of syncing hosts"},
        {"poll_after_clock_jump_with_clone", 160523795716, "loads=0,sync_turns,sync_edits=0",
         "turns of syncing hosts"},
        /* A person starts a dead unit just after the reload of its cure has failed. */
        {"unit_starts_beside_reload", 115918720091,
         "plain,sync_turns,sync_edits=0,history,founders=1",
         "services that stay broken after a rollback"},
        /* A host falls sick just after it has rolled back a late failure. */
        {"sick_after_rollback", 160523795611, "loads=0,sync_turns,sync_edits=0",
         "returns to the last good version"},
        /* The old site returns as standbys, and the administrator switches back. */
        {"takeover_and_way_back", 1, "plain,clients=2,standbys=2,takeover=1", "takeovers"},
        /* A standby takes over with a roster that is newer than its log. */
        {"takeover_with_newer_roster", 1279, "takeover", NULL},
        /* A removed file is truncated while the whole tree has a quota. */
        {"truncated_lingering_file", 564595959883, "crowd", NULL},
        /* One end of a lossy link measures the loss, and the other one sees only its breaks. */
        {"loss_looks_like_breaks", 106, "admin,pool", "poor links named"},
        /* A node drops a comparison, because its disk fails just after a Raft snapshot. */
        {"comparison_meets_failing_disk", 820892175117, "", NULL},
        /* A snapshot is taken while the only voter has not yet stored the addition of a second one. */
        {"snapshot_of_only_voter", 142,
         "loads=0,clients,certs=0,history=0,fork=0,forge=0,recover=0,rollback=0,clone=0,links=0,"
         "slow_entries=0,lose_decision=0,rollback,clients=2,change=100,fault_every_us=300000,nodes="
         "4,founders=3,disk_max_us=30000,faults=0",
         NULL},
        /* A follower's snapshot is older than the leader, which lacks the authority's key. */
        {"snapshot_older_than_leader", 413,
         "loads=0,hog=0,lose_decision=0,client_think_us=100000,rollback,wipe=20,errand_every_us="
         "100000",
         NULL},
        /* A server with a spoiled store is elected by the witness while the other server is cut off. */
        {"spoiled_server_beside_witness", 90,
         "loads=0,clients,certs=0,history=0,fork=0,forge=0,recover=0,rollback=0,clone=0,"
         "links=0,slow_entries=0,clients=1,mounts=3,locals=0,first_version=0,lose_decision",
         "spoiled stores"},
        /* An outage leaves two dozen changes of one key without an answer. */
        {"many_unanswered_changes", 820892180155, "", NULL},
        /* The only voter's disk hangs while it stores the new address of its standby. */
        {"standby_moves_before_takeover", 916848728909,
         "plain,nodes=2,founders=1,certs=1,history=1,idle_disks=1,sorting=1,clients=2,copies=1,"
         "crowd=1,any_key=1,jobs=2,scripts=17,slow_disk=42,mount_fault=14,host_fault=24,move_every_"
         "us=865639,standbys=1,takeover=1,disk_crash=4,partition=3,full=1,hang=2,rot=1,expire=4,"
         "fault_every_us=807888,run_us=6000000,client_timeout_ms=424,delay_min_us=36,delay_max_us="
         "9539,disk_max_us=13380,job_us=31405,chunk_bytes=3463,flush_entries=4,keep_entries=0,"
         "lease_ms=430,lease_quiet_ms=430,keep_s=5,history_bytes=65536,past_steps=27,old_version=4",
         "takeovers"},
        /* The old site removes its standby while that takes over. */
        {"standby_removed_before_takeover", 72,
         "plain,clients=1,standbys=1,takeover,change=1,fault_every_us=1000000,client_think_us="
         "200000",
         "takeovers"},
        /* The winner is lost, and the stopped nodes are a majority. */
        {"stopped_majority_recovers", 39, "disaster=1", NULL},
        /* Two recoveries have the same term, and the loser's roster lacks a kept member. */
        {"loser_revokes_kept_member", 21, "disaster=1", NULL},
        /* A side that is lost has revoked the recovered node, with a clock that was ahead. */
        {"recovered_node_stays_revoked", 884886546728, "disaster=1", NULL},
        /* The loser revokes a kept member, and the next recovery keeps all members. */
        {"kept_member_stays_revoked", 884886544756, "disaster=1", NULL},
        {"kept_member_is_revoked_again", 884886546600, "disaster=1", NULL},
        /* Only a client of the old side reaches the standby that this side has removed. */
        {"client_finds_removed_standby", 884886545220, "disaster=1", NULL},
        {"client_finds_removed_founder", 884886547223, "disaster=1", NULL},
        /* A node was last seen serving, and its host has joined with new data. */
        {"serving_node_has_left", 884886547114, "disaster=1", NULL},
        /* The recovered node has a roster that is ahead of its log. */
        {"left_out_id_is_free", 530542193321, "disaster=1", NULL},
        /* Without certificates, both sides move after the second recovery. */
        {"both_sides_move", 530542193747, "disaster=1", NULL},
        /* The side that has kept a diverged node gives way to a third one. */
        {"winner_of_member_yields", 530542194334, "disaster=1", NULL},
        /* A new member moves before it has any data. */
        {"empty_member_moves", 530542194463, "disaster=1", NULL},
        /* A node learns that it is revoked, but gets no report, because both sides have moved. */
        {"revoked_without_report", 721362844289, "disaster=1", NULL},
        /* Only an empty member, and perhaps a witness, are left of the winner. */
        {"winner_with_only_an_empty_node", 835624166632, "disaster=1", NULL},
        {"winner_without_data", 721362845058, "disaster=1", NULL},
        /* A node that was last seen serving is lost, with changes of an earlier split. */
        {"lost_rival_has_changes", 83763051025, "disaster=1", NULL},
        {"lost_member_has_changes", 83763051152, "disaster=1", NULL},
        /* A member of the winner serves a side without a quorum, which has removed the winner. */
        {"rival_is_a_member", 835624167693, "disaster=1", NULL},
        /* A side without a quorum has an outdated record. */
        {"split_brain_without_quorum", 48, "disaster=1", NULL},
        /* A stopped witness returns to a single server. */
        {"witness_after_takeover", 88, "disaster=1", NULL},
        /* Only the witness has heard of a recovery whose node is lost. */
        {"only_witness_stops", 100, "disaster=1", NULL},
        /* The old side moves after it has revoked the new one. */
        {"old_side_moves_away", 227, "disaster=1", NULL},
        /* The old side revokes the new one, and then loses its quorum. */
        {"old_side_cannot_record", 379, "disaster=1", NULL},
        /* A kept standby has the roster of a side that loses in turn. */
        {"kept_standby_of_loser", 458, "disaster=1", NULL},
        /* The losing side has the higher log indexes, and the winner has no leader. */
        {"loser_has_newer_members", 702, "disaster=1", NULL},
        /* A stopped node meets a rebuilt member of the winner. */
        {"stopped_node_compares", 831, "disaster=1", NULL},
        /* The founder is lost while a kept standby still lists the old voters. */
        {"founder_lost_early", 1035, "disaster=1", NULL},
        /* A removed node has stopped for a side that then yields to the first epoch. */
        {"rejoin_to_own_epoch", 1342, "disaster=1", NULL},
        /* A recovered node has no quorum, and the left-out nodes refuse it. */
        {"left_out_nodes_refuse", 1503, "disaster=1", NULL},
        /* Two nodes with slow clocks recover against the same winner. */
        {"same_epoch_twice", 2872, "disaster=1", NULL},
        /* A node stops for one side and rejoins it, and that side then yields. */
        {"stopped_node_is_inherited", 2873, "disaster=1", NULL},
        /* Only a hello has revealed the winner, whose clock is ahead. */
        {"winner_has_fast_clock", 183506043356, "disaster", NULL},
        /* A stopped node has got the winner's roster, and is recovered. */
        {"recovery_with_winners_roster", 183506043760, "disaster", NULL},
        /* The old side replaces a lost standby that the new side has kept. */
        {"id_is_in_both_sides", 183506044251, "disaster", NULL},
        /* Two standbys take over, and the loser removes the winner. */
        {"loser_removes_winner", 183506045778, "disaster", NULL},
        /* A node has stopped for a side that is then lost, and returns to a third one. */
        {"winner_is_not_the_cluster", 218474813653, "disaster", NULL},
        /* The founder of a takeover is lost before another standby votes. */
        {"standby_waits_for_lost_founder", 218474813047, "disaster", NULL},
        /* A recovery keeps a member that has moved on another side. */
        {"kept_member_has_moved", 218474814514, "disaster", NULL},
        /* Only a standby without a vote has the data of a takeover. */
        {"heir_has_no_vote", 138877047992, "disaster", NULL},
        /* A recovered node has the loser's newer roster on its disk. */
        {"losers_roster_keeps_ids", 138877049280, "disaster", NULL},
#include "kept/links.def"
#include "kept/certs.def"
#include "kept/history.def"
#include "kept/disks.def"
#include "kept/rollbacks.def"
#include "kept/admin.def"
#include "kept/mounts.def"
#include "kept/clients.def"
};
const size_t n_kept_plans = sizeof(kept_plans) / sizeof(kept_plans[0]);
