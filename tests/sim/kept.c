/* See kept.h. */
#include "kept.h"

const struct kept_plan kept_plans[] = {
        /* A damaged node is repaired at a new address. */
        {"damaged_node_moves", 1,
         "plain,clients=2,witness=1,move_every_us=1000000,spoil=1,fault_every_us=300000",
         "node $a: moves {$a is spoiled};"
         "{$a runs, not $a is spoiled};"
         "repaired stores"},
        /* The new process of a mount finds nodes that have moved. */
        {"handover_beside_moves", 1,
         "plain,workstations=2,mounts=2,handover_us=150000,move_every_us=600000",
         "node $a: moves;"
         "mount $N: hands over {soon};"
         "mount $N: sends request * to node $a"},
        /* Rolled-back voters elect a leader beside a learner. */
        {"rollback_beside_learners", 12,
         "plain,clients=2,rollback=1,change=1,fault_every_us=300000,nodes=4,disk_max_us=30000",
         "node $a: leader in {$b is rolled back, $b has voted for $a, $a has the learner $_}"},
        /* Rolled-back voters elect a leader, although a voter has lost its certificate since. */
        {"rollback_beside_removals", 28,
         "plain,clients=1,client_think_us=200000,rollback=1,errand_every_us=50000,founders=4,"
         "nodes=5",
         "node $b: goes back {$b has the voter $c, $_ distrusts $c};"
         "node $a: leader in {$b is rolled back, $b has voted for $a}"},
        /* A session lasts while full disks refuse its changes. */
        {"session_beside_full_disks", 1,
         "plain,clients=2,founders=1,short_us=1500000,session_ms=1000",
         "client $M: sends request *, session $N,;"
         "of client $M with -28 {soon};"
         "of client $M with -28 {a session later};"
         "entry *: write * by session $N: 0"},
        /* A client survives if full disks refuse its session. */
        {"session_refused_by_full_disks", 13,
         "plain,clients=3,founders=1,full=5,expire=5,fault_every_us=200000",
         "client $M: sends request $N (session-open;"
         "answers request $N of client $M with -28;"
         "client $M: worker *: result 0"},
        /* An UNLOCK of an ended session ends after a late refusal. */
        {"unlock_of_ended_session", 4,
         "plain,clients=3,workstations=2,founders=1,expire=4,fault_every_us=100000,"
         "short_us=415921",
         "$M: sends request $N (unlock;"
         "answers request $N of * $M with -1007"},
        /* Full disks do not prevent the removal of an owned file. */
        {"owned_file_beside_full_disks", 22,
         "plain,workstations=3,scripts,founders=1,full=6,fault_every_us=500000",
         "sends request $N (remove-owned, * to node $a {$a has a full disk};"
         "entry *: remove-owned *: 0"},
        /* An older node that was just removed does not get the new protocol version. */
        {"old_node_leaves", 18,
         "plain,clients=1,client_think_us=200000,founders=4,nodes=5,change=19,"
         "fault_every_us=150000,upgrade_us=1000000",
         "{$a leads, $b is old, $a still sends to the removed $b, not $a has an old member}"},
        /* A leader does not take the entries of a lost disk for those of the new one. */
        {"lost_disk_in_upgrade", 5,
         "plain,clients=1,client_think_us=200000,founders=5,wipe=4,fault_every_us=100000,"
         "upgrade_us=2000000",
         "node $a: loses its disk {$_ is old};"
         "{$b leads, $b counts entries that $a lacks};"
         "node $a: is a member again"},
        /* A failed write and a restart do not bring back a removed node's incarnation. */
        {"incarnation_of_removed_node", 2,
         "plain,clients=1,client_think_us=200000,nodes=5,change=10,eio=5,fault_every_us=100000",
         "{$a runs, $a has the member $b, not $a has had a disk error};"
         "{soon, $a has had a disk error, not $a has the member $b};"
         "{not $a runs};"
         "{$a runs}"},
        /* A late hello does not move a node back to an old address for good. */
        {"late_hello", 1638853,
         "plain,clients=6,founders=5,run_us=5200000,flush_entries=9,keep_entries=0,drop=191,"
         "old_message=29,slow_disk=1,fault_every_us=380000,crash=1,disk_crash=8,link=5,"
         "pause=2,transfer=8,move_every_us=340659",
         "node $b: moves;"
         "node $b: reaches node $a;"
         "{$a gets an old address from $b}"},
        /* A witness does not wait for the snapshot of a dead leader. */
        {"witness_snapshot_of_dead_leader", 38,
         "plain,clients=2,witness=1,flush_entries=2,keep_entries=0,crash=5,"
         "fault_every_us=400000",
         "{$a is the witness, $a is receiving a snapshot from $b, not $b runs};"
         "node $c: leader in {not $b runs}"},
        /* A name that comes and goes in one entry does not hide who has removed it before. */
        {"passing_name", 12188,
         "plain,editors=1,burst=23,jobs=3,founders=4,run_us=5500000,flush_entries=682,"
         "keep_entries=36",
         "the entry creates a name and removes it again;"
         "points read"},
        /* The leader's steady clock is not behind its own commands. */
        {"steady_clock", 322324,
         "plain,editors=1,jobs=3,keep_s=600,long_pause=173,founders=4,run_us=4200000,"
         "flush_entries=354,keep_entries=8,drop=189,slow_disk=37,fault_every_us=820000,"
         "crash=6,disk_crash=2,partition=7,pause=9,transfer=3,old_state=1",
         "{$a leads, not $a has a steady clock};"
         "{soon, $a leads, $a has a steady clock, $a has uncommitted entries}"},
        /* A change pays for its points once, however often a full log refuses it. */
        {"hog_with_full_log", 307870,
         "plain,editors=1,hog=1,burst=11,jobs=4,uncommitted_bytes=251,founders=3,"
         "run_us=3400000,flush_entries=5,keep_entries=306,fault_every_us=490000,crash=9,"
         "disk_crash=5,partition=6,pause=1,session_ms=1542",
         "editor *: sends request * to node $a {$a leads, $a has a full log};"
         "versions found beside a hog"},
        /* A directory that is removed later has its names between two points. */
        {"hog_removes_tree", 216810,
         "plain,editors=2,hog=1,burst=11,founders=4,run_us=5800000,flush_entries=1,"
         "keep_entries=0,drop=68,change=20,nodes=4",
         "point * of kind;"
         "the entry removes a directory with names in it;"
         "point * of kind;"
         "points read"},
        /* A peer that cannot see a difference does not overwrite a diverged node. */
        {"unseen_difference", 57,
         "plain,forge=1,clients=1,founders=5,flush_entries=2,keep_entries=2,crash=4,"
         "partition=6,transfer=19,fault_every_us=300000",
         "{$a has diverged, $b leads, $a gets a comparison from $b, "
         "not $b knows a difference from $a, not $a knows a difference from $b}"},
        /* A node remembers a difference after a restart. */
        {"difference_after_restart", 4000393,
         "plain,forge=1,clients=3,founders=3,run_us=4800000,flush_entries=15,keep_entries=5,"
         "slow_disk=17,fault_every_us=420000,crash=6,one_way=8,link=4,transfer=3",
         "{$a knows a difference from $b};"
         "{not $a runs};"
         "{$a knows a difference from $b, not $b is connected to $a}"},
        /* A node that restarts below its difference notices that it is alone. */
        {"restart_below_difference", 167,
         "plain,forge=1,clients=2,flush_entries=100,crash=4,fault_every_us=900000,"
         "run_us=8000000",
         "{$a knows a difference from $b};"
         "{not $a runs};"
         "{$a is below its difference from $b, $a has diverged}"},
        /* A node of the majority that restarts with an empty state does not stay diverged. */
        {"restart_with_empty_state", 68,
         "plain,forge=1,clients=1,client_think_us=200000,flush_entries=1000,crash=8,"
         "fault_every_us=1000000,run_us=12000000",
         "{$a knows a difference from $b, $b has diverged};"
         "{not $a runs};"
         "{$a has applied nothing, $a knows a difference from $b};"
         "{$a runs, not $a has applied nothing, not $a has diverged}"},
        /* Two peers with entries of the same later term cause no false difference. */
        {"same_later_term", 4000683,
         "plain,fork=1,clients=1,founders=3,run_us=2500000,flush_entries=7,keep_entries=2,"
         "drop=36,fault_every_us=960000,one_way=3,link=4,pause=1",
         "node $a: goes back;"
         "{$a gets a comparison from $b, $b has a later last term than $a, "
         "$c has a later last term than $a, not $b has a later last term than $c, "
         "not $c has a later last term than $b}"},
        /* The rolled-back node with the newest log begins an election. */
        {"newest_log_rolled_back", 27,
         "plain,fork=1,clients=1,client_think_us=200000,founders=3,crash=4,partition=4,"
         "transfer=9,fault_every_us=500000,run_us=12000000",
         "node $a: candidate in {$a is rolled back, $a has a newer log than $_, "
         "not $_ has a newer log than $a}"},
        /* A rolled-back node does not demand the log of a diverged one. */
        {"newest_log_diverged", 328,
         "plain,fork=1,clients=1,client_think_us=200000,founders=3,crash=4,partition=4,"
         "transfer=9,fault_every_us=500000,run_us=12000000",
         "{$a is rolled back, $b has diverged, $b has a newer log than $a, not $_ leads};"
         "leader in term"},
        /* A follower catches up although its leader uses a term again. */
        {"term_used_again", 32,
         "plain,fork=1,clients=1,client_think_us=200000,run_us=3000000,flush_entries=2,"
         "keep_entries=2,crash=2,transfer=9,fault_every_us=400000",
         "node $a: leader in term $N;"
         "node $a: goes back;"
         "node $a: leader in term $N;"
         "{$a leads, $b follows $a, not $a has a newer log than $b}"},
        /* A former leader catches up with a second leader of its term. */
        {"two_leaders_in_a_term", 2,
         "plain,fork=1,clients=1,client_think_us=200000,run_us=3000000,flush_entries=2,"
         "keep_entries=2,crash=2,transfer=9,fault_every_us=400000",
         "node $a: leader in term $N;"
         "node $b: leader in term $N;"
         "{$a follows $b, not $b has a newer log than $a}"},
        /* A transfer ends in time although other connections fill the line of the leader. */
        {"leader_on_filled_line", 19, "plain,transfers=1,founders=3",
         "mover 0: sends request * (read, * to node $a {$a leads, $a has a slow line, "
         "$a sends a large entry to $_};"
         "the read has taken"},
        /* A firewall drops a connection whose round trips take a second. */
        {"stuck_behind_queue", 2889, "plain,transfers=1,founders=2",
         "line $a: drops its open connections {$a leads, $a has a full line};"
         "connection to node $a:"},
        /* Jitter must not open the window of a slow link. */
        {"quick_receipt_on_slow_line", 48, "plain,transfers=1,founders=3",
         "{$a leads, $a has a slow line, $a has jitter, $a sends a large entry to $_};"
         "the write has taken"},
        /* The first bursts to four followers fill the line of the leader. */
        {"four_first_bursts", 376, "transfers,founders=5",
         "{$a has a full line, $a sends a large entry to $b, $a sends a large entry to $c, "
         "$a sends a large entry to $d, $a sends a large entry to $e};"
         "the write has taken"},
        /* Other voters receive an entry while the leader hands over without it. */
        {"hurried_handover", 201, "plain,transfers=1,founders=3",
         "{$a hurries a handover to $b, $a has a newer log than $b, "
         "$c has part of a frame from $a};"
         "node $b: leader in"},
        /* All lines are equally slow, so a handover would only do harm. */
        {"successor_is_as_slow", 214, "plain,transfers=1,founders=3",
         "{$a leads, $a has a slow line, not $_ has a faster line than $a, "
         "$a sends a large entry to $b, $b has probed its speed to $_};"
         "the write has taken {$a leads}"},
        /* Jitter lets one probe show a slow successor as fast. */
        {"probe_meets_jitter", 158748700589, "transfers,founders=5,untuned=0",
         "{$a leads, $a has a slow line, $a sends a large entry to $b, "
         "not $b has a faster line than $a, $b has jitter, $b has probed its speed to $_}"},
        /* The heartbeats wait behind the first large entry on a slow line. */
        {"heartbeats_behind_first_entry", 353202396986, "transfers,founders=5",
         "{$a has a full line, $b misses the heartbeats of $a, "
         "$b has part of a frame from $a};"
         "the write has taken"},
        {"election_during_first_entry", 353202399014, "transfers,founders=5",
         "{$a has a full line, $b misses the heartbeats of $a, "
         "$c misses the heartbeats of $a, $d misses the heartbeats of $a, "
         "$b has part of a frame from $a};"
         "the write has taken"},
        /* An urgent version that fails everywhere interrupts the rollout of a good one. */
        {"urgent_version_fails", 76,
         "plain,sync_turns=2,founders=1,history=1,run_us=12000000,delay_max_us=1000,"
         "disk_max_us=1000",
         "version $M has passed;"
         "has version $N (*), with flaw [1-9] on ff? an order is given;"
         "syncer $a: error: version $N has failed;"
         "syncer $b: error: version $N has failed;"
         "loading version $M"},
        /* A new host fails the version on which the others have settled. */
        {"new_host_fails", 30,
         "plain,sync_turns=2,founders=1,history=1,run_us=12000000,delay_max_us=1000,"
         "disk_max_us=1000",
         "syncer $a: version $N has passed;"
         "syncer $b: version $N has passed;"
         "syncer $M: error: version $N has failed;"
         "syncer $M: error: version $N is not loaded"},
        /* A version is rejected after one host has settled on it. */
        {"settled_version_is_rejected", 31, "plain,sync_turns,sync_edits=0,history,founders=1",
         "syncer $M: version $N has passed;"
         "version $N has failed;"
         "syncer $M: *version $N is rejected, so this host uses"},
        /* A host without files can use only earlier versions, and the history has lost them. */
        {"earlier_versions_are_lost", 929,
         "plain,sync_turns=2,founders=1,history=1,keep_s=1,host_fault=60,run_us=9000000,"
         "delay_max_us=1000,disk_max_us=1000",
         "syncer $M: loses its copies;"
         "syncer $M: *is rejected, so this host uses;"
         "syncer $M: error: cannot fetch version"},
        /* After a jump of its clock, a host on a large board still polls for its turn. */
        {"poll_after_clock_jump", 43, "plain,sync_turns,sync_edits=0,history,founders=1",
         "the board has a shortlist;"
         "syncer $M: its clock jumps {soon};"
         "the board has a shortlist;"
         "syncer $M: loading version {soon}"},
        {"poll_after_clock_jump_with_clone", 30,
         "plain,sync_turns=2,founders=1,history=1,run_us=12000000,delay_max_us=1000,"
         "disk_max_us=1000",
         "is cloned as;"
         "the board has a shortlist;"
         "syncer $M: its clock jumps {soon};"
         "the board has a shortlist;"
         "syncer $M: loading version {soon}"},
        /* A person starts a dead unit just after the reload of its cure has failed. */
        {"unit_starts_beside_reload", 52,
         "plain,sync_turns=2,founders=1,history=1,run_us=12000000,delay_max_us=1000,"
         "disk_max_us=1000",
         "syncer $M: reloads its dead unit with version $N for a trial;"
         "syncer $M: a person repairs {soon};"
         "syncer $M: reloads its running unit with version $N for a trial {soon}"},
        /* A host falls sick just after it has rolled back a late failure. */
        {"sick_after_rollback", 92,
         "plain,sync_turns=2,founders=1,history=1,run_us=12000000,delay_max_us=1000,"
         "disk_max_us=1000",
         "syncer $M: error: version $N has failed: step 2;"
         "syncer $M: rolled back to version {soon};"
         "syncer $M: the service falls sick {soon}"},
        /* The old site returns as standbys, and the administrator switches back. */
        {"takeover_and_way_back", 32,
         "plain,clients=1,client_think_us=200000,certs=1,standbys=2,takeover=1",
         "the main site is cut off {$a has the voter $b, $a is a learner};"
         "node $a: takes over;"
         "{$b is on the side of $a, $a has the learner $b};"
         "{$b leads, $b has the learner $a}"},
        /* A standby takes over with a roster that is newer than its log. */
        {"takeover_with_newer_roster", 51,
         "plain,certs=1,founders=2,standbys=1,takeover=1,errand_every_us=130000,drop=100,"
         "flush_entries=1,keep_entries=0",
         "node $a: begins epoch;"
         "{soon, not $a leads, $a has a roster ahead of its store};"
         "takeovers"},
        /* A removed file is truncated while the whole tree has a quota. */
        {"truncated_lingering_file", 95,
         "plain,founders=1,rights_every_us=20000,editors=3,history=1",
         "the entry leaves a removed file empty, under a quota"},
        /* One end of a lossy link measures the loss, and the other one sees only its breaks. */
        {"loss_looks_like_breaks", 82, "plain,admin=1,links=1,certs=0,standbys=0",
         "{$a reports heavy loss to $b, $b reports breaks to $a};"
         "poor links named"},
        /* A node drops a comparison, because its disk fails just after a Raft snapshot. */
        {"comparison_meets_failing_disk", 3402,
         "plain,clients=2,client_think_us=200000,fork=1,nodes=7,change=2,eio=5,full=3,"
         "flush_entries=2,keep_entries=0,fault_every_us=100000,job_us=2000,chunk_bytes=4096,"
         "run_us=2500000",
         "{$a is receiving a snapshot from $_};"
         "node $a: drops a comparison {soon}"},
        /* A snapshot is taken while the only voter has not yet stored the addition of a second one. */
        {"snapshot_of_only_voter", 142,
         "loads=0,clients,certs=0,history=0,fork=0,forge=0,recover=0,rollback=0,clone=0,"
         "links=0,slow_entries=0,lose_decision=0,rollback,clients=2,change=100,"
         "fault_every_us=300000,nodes=4,founders=3,disk_max_us=30000,faults=0,untuned=0",
         "in its snapshot, it is the only voter on its disk"},
        /* A server with a spoiled store is elected by the witness while the other server is cut off. */
        {"spoiled_server_beside_witness", 4,
         "plain,clients=1,witness=1,spoil=9,partition=9,fault_every_us=200000",
         "node $a: leader in {$a is spoiled, $b is the witness, $b has voted for $a, "
         "$a is cut off from $c}"},
        /* An outage leaves two dozen changes of one key without an answer. */
        {"many_unanswered_changes", 1,
         "plain,clients=6,founders=1,client_timeout_ms=20,client_think_us=4000,"
         "run_us=12000000,pause=3,fault_every_us=1000000",
         "is unanswered change 24 of its key"},
        /* The only voter's disk hangs while it stores the new address of its standby. */
        {"standby_moves_before_takeover", 21,
         "plain,nodes=2,founders=1,certs=1,clients=1,client_think_us=200000,move_every_us=865639,"
         "standbys=1,takeover=1,hang=2,fault_every_us=807888,run_us=6000000",
         "node $b: moves {$b is a learner};"
         "{$a has a hanging disk, $a is storing its members, "
         "not $a lists an old address of $b};"
         "node $b: takes over"},
        /* The old site removes its standby while that takes over. */
        {"standby_removed_before_takeover", 90,
         "plain,clients=1,standbys=1,takeover,change=1,fault_every_us=1000000,"
         "client_think_us=200000",
         "the main site is cut off;"
         "node $a: begins epoch {$b runs, not $b has the member $a};"
         "takeovers"},
        /* The winner is lost, and the stopped nodes are a majority. */
        {"stopped_majority_recovers", 39,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=3,certs=1,witness=0,"
         "admin_seed=16864973265221035459",
         "{$a has stopped for $b};"
         "{$b is on a lost side, $a belongs to a stopped majority};"
         "host $a: recovers"},
        /* Two recoveries have the same term, and the loser's roster lacks a kept member. */
        {"loser_revokes_kept_member", 21,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=3,certs=1,witness=1,"
         "admin_seed=12553426957479273195",
         "node $a: begins epoch * in term $N;"
         "node $b: begins epoch * in term $N;"
         "{$b outranks $a, $b has the member $c, $a distrusts $c}"},
        /* A side that is lost has revoked the recovered node, with a clock that was ahead. */
        {"recovered_node_stays_revoked", 1024,
         "plain,disaster=1,only_appends,certs=1,witness=1,admin_seed=847872",
         "node $a: begins epoch {$b is on a lost side, $b distrusts $a, "
         "$b has a later date than $a, $a knows that it is revoked};"
         "{$a leads, not $a knows that it is revoked}"},
        /* The loser revokes a kept member, and the next recovery keeps all members. */
        {"kept_member_stays_revoked", 12, "plain,disaster=1,only_appends,certs=1,admin_seed=303707",
         "{$b knows that it is revoked};"
         "node $a: begins epoch {$b knows that it is revoked};"
         "{soon, $a runs, $a has the member $b};"
         "{$b follows $a, not $b knows that it is revoked}"},
        /* Only a client of the old side reaches the standby that this side has removed. */
        {"client_finds_removed_standby", 59,
         "plain,disaster=1,only_appends,certs=1,admin_seed=543422",
         "host $a: removes node $b {$a has the learner $b};"
         "{$b outranks $a, $a is cut off from $b, $b is cut off from $a, "
         "not $a has the member $b, $a has recorded that $b serves}"},
        {"client_finds_removed_founder", 884886547223,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=4,certs=1,witness=0,"
         "admin_seed=18193175268736493775",
         "node $b: begins epoch;"
         "{$b outranks $a, $a is cut off from $b, $b is cut off from $a, "
         "not $a has the member $b, $a has recorded that $b serves}"},
        /* A node was last seen serving, and its host has joined with new data. */
        {"serving_node_has_left", 884886547117,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=5,certs=1,witness=0,"
         "admin_seed=13135129466452837846",
         "{$a has recorded that $b serves};"
         "host $b: joins at {not $b is lost};"
         "{$a has the member $b, $b is on the side of $a, not $a has recorded that $b serves}"},
        /* The recovered node has a roster that is ahead of its log. */
        {"left_out_id_is_free", 1441,
         "plain,disaster=1,only_appends,certs=1,founders=2,admin_seed=357",
         "node $a: is killed {$a has a roster ahead of its log};"
         "host $a: recovers;"
         "host $b: joins at node $a"},
        /* Without certificates, both sides move after the second recovery. */
        {"both_sides_move", 530542193747,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=1,certs=0,witness=0,"
         "admin_seed=12814668962750355085",
         "begins epoch;"
         "node $a: begins epoch;"
         "{$a outranks $b, not $b has stopped};"
         "node $a: moves;"
         "node $b: moves {$a outranks $b, not $b has stopped}"},
        /* The side that has kept a diverged node gives way to a third one. */
        {"winner_of_member_yields", 9, "plain,disaster=1,only_appends,certs=1,admin_seed=433624",
         "{$a has stopped for $b, $b has the member $a};"
         "{$b has stopped for $c, $b outranks $a, not $a is on the side of $c}"},
        /* A new member moves before it has any data. */
        {"empty_member_moves", 530542194463,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=4,certs=0,witness=0,"
         "admin_seed=11919050419852604585",
         "host $a: joins at;"
         "node $a: moves {$_ has the learner $a, not $a is on the side of $_};"
         "{$a is empty, $_ lists an old address of $a}"},
        /* A node learns that it is revoked, but gets no report, because both sides have moved. */
        {"revoked_without_report", 721362844289,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=3,certs=1,witness=0,"
         "admin_seed=13907150281306830842",
         "node $b: moves;"
         "doctor on host $a: {$a runs, $a knows that it is revoked, $b outranks $a, "
         "not $a has stopped for $b}"},
        /* Only an empty member, and perhaps a witness, are left of the winner. */
        {"winner_with_only_an_empty_node", 835624166633,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=5,certs=1,witness=0,"
         "admin_seed=851034628668782381",
         "{$a has stopped for $b};"
         "doctor on {$b is on a lost side, $b has the member $c, $c is empty}"},
        {"winner_without_data", 721362845059,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=3,certs=0,witness=1,"
         "admin_seed=13267450310666876603",
         "{$a has stopped for $b};"
         "doctor on {$b is on a lost side, $c is the witness, $c runs, "
         "$c is on the side of $b}"},
        /* A node that was last seen serving is lost, with changes of an earlier split. */
        {"lost_rival_has_changes", 10544,
         "plain,disaster=1,only_appends,certs=1,founders=2,admin_seed=2636",
         "{$a has recorded that $b serves, $b is lost};"
         "raftctl split close*$b*--discard;"
         "stop waiting for the lost data {soon}"},
        {"lost_member_has_changes", 262328,
         "plain,disaster=1,only_appends,certs=1,founders=2,admin_seed=65582",
         "node $b: saves left-out;"
         "host $b is lost for good;"
         "raftctl split close*$b*--discard;"
         "stop waiting for the lost data {soon}"},
        /* A member of the winner serves a side without a quorum, which has removed the winner. */
        {"rival_is_a_member", 835624167693,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=5,certs=1,witness=0,"
         "admin_seed=5585341970016629400",
         "doctor on {$a leads, $a has the member $b, $a has recorded that $b serves, "
         "not $b has the member $a, not $b is on a side with a leader}"},
        /* A side without a quorum has an outdated record. */
        {"split_brain_without_quorum", 1006,
         "plain,disaster=1,only_appends,certs=1,witness=1,admin_seed=734555",
         "doctor on {$a has recorded that $b serves, not $a has stopped, "
         "not $a is on a side with a leader}"},
        /* A stopped witness returns to a single server. */
        {"witness_after_takeover", 88,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=3,certs=0,witness=1,"
         "admin_seed=13657742282893544802",
         "node $a is taking over;"
         "doctor on {$b is the witness, $b has stopped for $a, $a leads, "
         "not $a has the voter $_};"
         "{$b follows $a}"},
        /* Only the witness has heard of a recovery whose node is lost. */
        {"only_witness_stops", 105,
         "plain,disaster=1,only_appends,founders=3,certs=1,witness=1,admin_seed=156559316924776758",
         "{$a is the witness, $a has stopped for $b, $b is on a lost side, "
         "$c is on the side of $a, not $c has stopped};"
         "doctor on {$a has stopped, $c runs, not $c has stopped}"},
        /* The old side moves after it has revoked the new one. */
        {"old_side_moves_away", 227,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=1,certs=1,witness=0,"
         "admin_seed=2655214698677753981",
         "node $a: moves {$b outranks $a, $a distrusts $b, not $b is lost};"
         "{soon, $a runs, not $a has stopped}"},
        /* The old side revokes the new one, and then loses its quorum. */
        {"old_side_cannot_record", 381,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=2,certs=1,witness=0,"
         "admin_seed=9449423139154022753",
         "{$a leads, $b outranks $a, $a distrusts $b};"
         "doctor on {$b outranks $a, $a runs, not $a has stopped, "
         "not $a is on a side with a leader, $b runs}"},
        /* A kept standby has the roster of a side that loses in turn. */
        {"kept_standby_of_loser", 1111, "plain,disaster=1,only_appends,certs=1,admin_seed=1111",
         "{$a is a learner, $b outranks $a, $a has the roster of the side of $b, "
         "$b has the member $a};"
         "{$c outranks $b, $a has the roster of the side of $b, $c has the member $a}"},
        /* The losing side has the higher log indexes, and the winner has no leader. */
        {"loser_has_newer_members", 702,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=5,certs=0,witness=0,"
         "admin_seed=13276933405867306979",
         "doctor on {$a outranks $b, $b has a higher last index than $a, "
         "not $a is on a side with a leader}"},
        /* A stopped node meets a rebuilt member of the winner. */
        {"stopped_node_compares", 194, "plain,disaster=1,only_appends,certs=1,admin_seed=558236",
         "host $b: joins at;"
         "{$a has stopped for $b, $a has the member $b, $b is connected to $a}"},
        /* The founder is lost while a kept standby still lists the old voters. */
        {"founder_lost_early", 1035,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=3,certs=1,witness=0,"
         "admin_seed=17358211165450015816",
         "node $a: begins epoch;"
         "host $a is lost for good {$a has the member $b, $b is a learner, $a outranks $b, "
         "not $b is lost}"},
        /* A removed node has stopped for a side that then yields to the first epoch. */
        {"rejoin_to_own_epoch", 1342,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=5,certs=1,witness=0,"
         "admin_seed=9289078993139140545",
         "{$a is in the first epoch, $a has stopped for $b};"
         "{$b has stopped for $c, $c is in the first epoch, not $c has the member $a, "
         "$a is in the first epoch};"
         "host $a: *joins at"},
        /* A recovered node has no quorum, and the left-out nodes refuse it. */
        {"left_out_nodes_refuse", 1508,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=3,certs=1,witness=0,"
         "admin_seed=9591781363485139155",
         "host $a: recovers;"
         "doctor on host $a: no majority {$a outranks $b, $b runs, not $a has the member $b, "
         "$b distrusts $a}"},
        /* Two nodes with slow clocks recover against the same winner. */
        {"same_epoch_twice", 1017,
         "plain,disaster=1,only_appends,certs=1,witness=1,admin_seed=851817",
         "node $a: begins epoch {$c has a later date than $a, $c outranks $a};"
         "node $b: begins epoch {$c has a later date than $b, $c outranks $b}"},
        /* A node stops for one side and rejoins it, and that side then yields. */
        {"stopped_node_is_inherited", 14432,
         "plain,disaster=1,only_appends,certs=1,founders=2,admin_seed=3608",
         "{$a has stopped for $b};"
         "host $a: joins at node $b;"
         "host *: rejoins at node $c {$a is on the side of $b};"
         "{$b has stopped for $c}"},
        /* Only a hello has revealed the winner, whose clock is ahead. */
        {"winner_has_fast_clock", 2904,
         "plain,disaster=1,only_appends,certs=1,founders=2,admin_seed=726",
         "{$a has stopped without a report, $b outranks $a, $b has a later date than $a};"
         "node $a: begins epoch {$b outranks $a};"
         "{$b has stopped for $a}"},
        /* A stopped node has got the winner's roster, and is recovered. */
        {"recovery_with_winners_roster", 1190,
         "loads=0,faults=0,untuned=0,disaster=2,only_appends,founders=3,certs=1,witness=0,admin_"
         "seed=1190",
         "{$a has stopped for $b};"
         "node $a: begins epoch {$b outranks $a, $a has the roster of the side of $b}"},
        /* The old side replaces a lost standby that the new side has kept. */
        {"id_is_in_both_sides", 183506044251,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=3,certs=1,witness=0,"
         "admin_seed=16432371298178239301",
         "host $a is lost for good {$a is a learner};"
         "host $a: joins at node $b {$c outranks $b, $c has the member $a, not $c is lost}"},
        /* Two standbys take over, and the loser removes the winner. */
        {"loser_removes_winner", 183506045778,
         "loads=0,faults=0,untuned=0,disaster=2,only_appends,founders=3,certs=1,witness=0,"
         "admin_seed=3272459341289984801",
         "node $a is taking over;"
         "host $a: removes node $b;"
         "{$b outranks $a, $b leads, not $a has the member $b};"
         "takeovers"},
        /* A node has stopped for a side that is then lost, and returns to a third one. */
        {"winner_is_not_the_cluster", 218474813653,
         "loads=0,faults=0,untuned=0,disaster=2,only_appends,founders=3,certs=1,witness=0,"
         "admin_seed=15455579406566028447",
         "{$a has stopped for $b};"
         "{$b is on a lost side, $a has stopped for $b, $c leads, "
         "not $c is on the side of $a};"
         "host $a: joins at node $c"},
        /* The founder of a takeover is lost before another standby votes. */
        {"standby_waits_for_lost_founder", 218474813047,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=3,certs=1,witness=0,"
         "admin_seed=2790655355946522265",
         "node $a is taking over;"
         "doctor on {$a is lost, $a has the learner $b, $b has stopped for $a}"},
        /* A recovery keeps a member that has moved on another side. */
        {"kept_member_has_moved", 218474814514,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=4,certs=1,witness=0,"
         "admin_seed=15733040599987044238",
         "node $b: moves;"
         "node $a: begins epoch {$a lists an old address of $b, not $a is on the side of $b};"
         "{soon, $a runs, $a has the member $b}"},
        /* Only a standby without a vote has the data of a takeover. */
        {"heir_has_no_vote", 1,
         "loads=0,faults=0,untuned=0,disaster=2,only_appends,founders=2,certs=1,witness=0,"
         "admin_seed=3707723702694029155",
         "node $a is taking over;"
         "doctor on {$a is lost, not $a has the voter $_, $b is on the side of $a, "
         "$b is a learner, $b runs}"},
        /* A recovered node has the loser's newer roster on its disk. */
        {"losers_roster_keeps_ids", 138877049282,
         "loads=0,faults=0,untuned=0,disaster=1,only_appends,founders=5,certs=1,witness=0,"
         "admin_seed=12010672680517906268",
         "node $a: is killed {$b outranks $a, $a has the roster of the side of $b, "
         "$a has a roster ahead of its log};"
         "node $a: begins epoch;"
         "{$a leads, $a outranks $b};"
         "host $b: joins at"},
#include "kept/certs.def"
#include "kept/history.def"
#include "kept/status.def"
#include "kept/disks.def"
#include "kept/rollbacks.def"
#include "kept/forks.def"
#include "kept/admin.def"
#include "kept/mounts.def"
#include "kept/clients.def"
};
const size_t n_kept_plans = sizeof(kept_plans) / sizeof(kept_plans[0]);
