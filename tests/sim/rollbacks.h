/* Rolls nodes back to an earlier moment, as the snapshot of a virtual machine does: only their disks, or also their
 * memory. A simulation has one of these settings (struct sim_plan):
 *
 *   rollback  Followers go back while their leader runs and reaches them. All invariants must hold.
 *             No node gets the memory of a leader, or goes back to being the only voter. Such a node
 *             would append entries before a message could reveal the rollback, and so cause a fork.
 *   fork      Any nodes go back, and the others may be away for long. The logs can then fork. So the
 *             checks of watch.h end, and the nodes must agree or report their difference.
 *   forge     A node's state changes without a log entry, and so does its checksum. The checks are
 *             those of `fork`.
 *
 *   rollbacks.c        chooses the nodes and the moments
 *   recoveries.c       `raftctl recover` instead of a rollback, with the setting `recover`
 *   replay.c           gets the earlier state of a node by repeating the simulation
 *   watch_rollbacks.c  checks the votes of rolled-back nodes, and that no node raises a false alarm
 *   watch_forks.c      the checks after a fork
 *   fork_memory.h      what a node must remember to detect a fork */
#ifndef RFS_SIM_ROLLBACKS_H
#define RFS_SIM_ROLLBACKS_H

#include "../../src/wal/lineage_format.h"
#include "fork_memory.h"
#include "node.h"

struct fork_state;

/* What the simulator tracks about a node across rollbacks. Unlike struct sim_node, this is not rolled back with the
 * node. */
struct rollback_node {
	/* Connections are numbered in the order of their creation. Those of this node with a lower number were closed
	 * by its last rollback. */
	uint64_t first_connection;
	int64_t date_lag_us; /* its date has gone back with its memory, until the faults end */
	bool is_downgraded; /* its last rollback has brought back the running program of the old release */

	/* Only in simulations with the setting `rollback`: */
	bool has_gone_back;
	bool is_unreached; /* the leader has not reached the node since its rollback */
	/* The number (wire_comparison.challenge) that this node has last sent to the leader; 0: none. When the leader
	 * echoes that number, it has reached the node. */
	uint64_t challenge;
	/* The last committed entry that the node had acknowledged before it was rolled back. It becomes NULL once the
	 * node has that entry again. */
	const struct watch_entry *forgotten;
	/* Bit i: this node has heard from sim.nodes[i] since it was rolled back. Only a wire_comparison counts, the
	 * message with which nodes compare their states. */
	unsigned heard;
	/* After the rollback, the leader of reported_term has learned that this node's log ends at reported_last. */
	raft_term reported_term;
	raft_index reported_last;
	/* Its term and the end of its log before it noticed the rollback; valid if `has_evidence`. */
	struct node_progress evidence;
	bool has_evidence;

	/* Only in simulations with the setting `fork` or `forge`: */
	/* The node stays stopped or cut off until this time; 0: it is not absent. */
	uint64_t away_until_us;
	/* When await_reports() last found that the node had reported all differences from the other nodes. */
	uint64_t reported_us;
	const struct fork_state *state; /* the present state of the node's store */
	/* The newest state that the node's store has ever reached. After a restart, `state` can be older than this. */
	const struct fork_state *best;
	/* A restart has undone applied entries, and the node has then continued on another branch of the fork. */
	bool has_changed_side;
	bool is_rebuilt;            /* after the fork */
	struct fork_memory *memory; /* NULL until the node starts */
	/* That of the same node in the replayed simulation; valid only during a rollback. */
	const struct fork_memory *replayed_memory;

	/* Only in simulations with the setting `recover`: */
	/* The node's restart counter (sim_node.life) when it last heard from the recovered node. */
	uint64_t heard_life;
	raft_term campaign_term; /* the last term in which the node was a candidate */
};

struct sim_rollbacks {
	struct rng rng;
	uint64_t next_us; /* when the next rollback or similar fault is due, after sim.began_us */
	uint64_t earliest_us;    /* no node goes back to an earlier time */
	struct sim_node *leader; /* the node that must reach the rolled-back followers */
	/* The leader's last log index when the followers were rolled back. The leader must not crash before that entry
	 * is on its own disk, because no other disk may have it any more. */
	raft_index leaders_last;
	bool is_saving;
	/* Crash the leader as soon as it has reached the rolled-back followers. */
	bool kills_leader;
	bool kills_follower; /* before that, while the follower saves the report of its rollback */
	struct rollback_node nodes[SIM_NODES_MAX];

	raft_term epoch_term; /* the first term of the recovered node; 0: no node was recovered */

	struct fork_state *states; /* a hash table of all states that any node has had */
	uint64_t quiet_since_us;   /* when the last fault has ended */
	/* The final check is done: the nodes agree, or have reported that their states differ. */
	bool is_judged;
	bool is_split; /* no majority has the same state, so the simulation ends without a leader */
};

/* rollbacks.c */
void rollbacks_start(struct sim *s); /* call this before the nodes start */
void rollbacks_free(struct sim *s);
void rollbacks_work(struct sim *s); /* handles the event SIM_ROLLBACKS */
/* Whether the simulator must delay its other faults. It must after a rollback of followers.
 * The delay ends when those followers have heard from the leader, and have saved the news on disk. */
bool rollbacks_pauses_faults(const struct sim *s);
/* Whether a rollback may have taken entries from a node, so that the loss of another disk would be too much. */
bool rollbacks_have_lost_entries(const struct sim *s);
/* From now on, no single history exists with which answers could be compared. So all loads but the programs end.
 * The checks of watch.h go on after a takeover or recovery. */
void rollbacks_begin_fork(struct sim *s);
bool rollbacks_cuts_off(const struct sim *s, unsigned from, unsigned to);
/* Whether the message `m` to `v` is lost because a rollback has closed its connection. */
bool rollbacks_has_dropped(const struct sim_node *v, const struct sim_message *m);

/* recoveries.c */
struct survivor;
/* Run `raftctl recover --keep` on a random node. Returns false if that is not possible now. */
bool recoveries_cause(struct sim *s);
/* Like recoveries_cause(), for the running node `chosen`. With `is_late`, that node may restart long after
 * the others. */
bool recoveries_recover(struct sim_node *chosen, bool is_late);
void recoveries_watch_received(const struct sim_node *v, const struct wire_comparison *m);
void recoveries_watch_turn(struct sim_node *v);
/* Check that all nodes have adopted the recovered node's state. After a recovery, this replaces watch_forks_judge(). */
void recoveries_judge(struct sim *s);
/* Run `raftctl recover` on the data of the stopped node `v`, and keep the voters and standbys in the mask `kept`. These
 * three functions return false if the data is refused. */
bool recoveries_rewrite(struct sim_node *v, unsigned kept);
/* Only plan that. The store and the log of `survivor` are closed when this returns. */
bool recoveries_plan(struct sim_node *v, unsigned kept, struct survivor *survivor);
bool recoveries_take_over(struct sim_node *v, const struct raft_conf *members, raft_term term_step);

/* replay.c */
/* Put the nodes in the mask `nodes` back into their state at `at_us`. A node continues to run if it was
 * running at `at_us` and is in the mask `with_memory`. The other restored nodes are down afterwards. */
void replay_restore_nodes(struct sim *s, uint64_t at_us, unsigned nodes, unsigned with_memory);

/* Make the unused node `clone` a copy of `original`. If `with_memory` is set and the original is running,
 * the clone is running afterwards, too. */
void replay_clone_node(struct sim_node *clone, const struct sim_node *original, bool with_memory,
                       struct rng *r);

/* watch_rollbacks.c: these checks run in every simulation, also without rollbacks. */
void watch_rollbacks_sent(const struct sim_node *v, raft_id to, const struct wire_message *m);
void watch_rollbacks_received(const struct sim_node *v, const struct sim_message *m);
void watch_rollbacks_greeted(const struct sim_node *v, const struct sim_node *from);
/* Whether the leader of `term` has learned that a rollback has taken the entry `index` from `v`. */
bool watch_rollbacks_is_loss_known(const struct sim_node *v, raft_term term, raft_index index);
/* Whether `v` has a report of its rollback, or of missed entries, in its memory only. */
bool watch_rollbacks_is_unsaved(const struct sim_node *v);
void watch_rollbacks_turn(struct sim_node *v);
/* Returns what the simulation must still wait for on node `v` before it can end, or NULL. */
const char *watch_rollbacks_find_work(const struct sim_node *v);
void watch_rollbacks_end(struct sim *s);

/* watch_forks.c: the first three functions do nothing unless the setting `fork` or `forge` is on. */
void watch_forks_started(struct sim_node *v);
void watch_forks_applied(struct sim_node *v, const struct raft_entry *e);
void watch_forks_installed(struct sim_node *v);
void watch_forks_restored(struct sim_node *v); /* call this when `v` has been rolled back */
void watch_forks_forged(struct sim_node *v);
/* Call this regularly after the last fault. It waits until the nodes agree or report that their states differ, and then
 * rebuilds the diverged nodes. */
void watch_forks_judge(struct sim *s);
void watch_forks_end(struct sim *s);
void watch_forks_free(struct sim_rollbacks *all);

#endif
