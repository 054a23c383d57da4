/* A simulated administrator who acts on what raftctl says. It exists in simulations with the setting `admin`.
 *
 * After the usual period of random faults, the faults that are in effect become permanent, and more are added. The
 * administrator then runs the real code of `raftctl status` and `raftctl doctor` on every host, and checks:
 *
 *   1. If a verdict says that the cluster survives N failures, any N voters stop, and the rest must commit.
 *      The same holds for a restart or a removal that raftctl does not refuse.
 *   2. If a verdict says that the cluster takes writes, a write must succeed. What it says about a node
 *      must be true. A cluster without faults gets no warning.
 *   3. `recover` must refuse if a node that it can reach is in contact with a leader, or if a
 *      majority accepts its connections and then stalls.
 *   4. Typing the commands that doctor prints must lead to one healthy cluster. No acknowledged write
 *      may be lost, unless doctor has named that loss in a condition.
 *
 *   admin.c           the faults, and the order of the steps
 *   admin_hosts.c     what raftctl finds out on a host
 *   admin_writes.c    writes, and the search for lost ones
 *   admin_claims.c    checks 1 to 3
 *   admin_disks.c     disks that die while nobody writes
 *   admin_links.c     poor links (lines.h), which raftctl must name
 *   admin_advice.c    check 4: reads doctor's report
 *   admin_conditions.c  evaluates its conditions
 *   admin_typing.c    types its commands
 *   admin_commands.c  what the advised commands do
 *   admin_splits.c    those that open and close a split
 *   admin_requests.c  their requests */
#ifndef RFS_SIM_ADMIN_H
#define RFS_SIM_ADMIN_H

#include "../../src/client/survey.h"
#include "loads.h"
#include "witness.h"

#define ADMIN_WRITES_MAX 4096
/* No fault begins before this time, and no node is rolled back to an earlier time. By then all nodes have data, as they
 * do in reality when `raftctl init` and `raftctl join` return. */
#define ADMIN_FIRST_FAULT_US 1000000u
#define ADMIN_SETTLE_US      3000000u /* how long the nodes need at most to notice a fault */
#define ADMIN_FOREVER_US     1000000000000u

/* NOLINTBEGIN(bugprone-macro-parentheses): the variable is declared here */
#define FOR_EACH_NODE(s, v)                                                                        \
	for (struct sim_node *v = (s)->nodes; (v) < (s)->nodes + (s)->plan.nodes; (v)++)
/* NOLINTEND(bugprone-macro-parentheses) */

struct cert_host;
struct report;

enum machine_state {
	MACHINE_ON,
	MACHINE_OFF,
	MACHINE_LOST,  /* the machine never comes back */
	MACHINE_BLANK, /* the machine has left the cluster, and can join again */
};

/* The simulated machine on which a node runs, as if `raftctl join` had set it up. */
struct admin_host {
	enum machine_state state;
	unsigned cuts; /* bit i: this host cannot connect to sim.nodes[i] */
	/* The voters that `raftctl recover` on this host has dropped, with their addresses at that time. */
	struct raft_conf left_out;
	bool was_lost;         /* this machine or an earlier one with its id */
	bool was_removed;      /* by any side */
	bool rebuilds_standby; /* the mark of an unfinished `raftctl rebuild` */
};

struct sim_admin {
	struct rng rng;
	struct admin_host hosts[SIM_NODES_MAX];
	bool cuts_stall; /* a cut link drops only large packets: TCP connects, but TLS stalls */
	struct survey survey; /* the nodes' answers to the latest admin_ask() */
	bool must_survive[ADMIN_WRITES_MAX];
	bool is_excused
	        [ADMIN_WRITES_MAX]; /* by lost disks or a conflict, perhaps before its acknowledgement arrives */
	unsigned shared_file
	        [ADMIN_WRITES_MAX]; /* to which the write appends; 0: it creates a file */
	unsigned n_writes;
	struct raft_conf recovered; /* the members after the latest recovery */
	raft_term takeover_step;
	struct sim_node *favorite; /* in a split brain, its side continues; NULL: none is chosen */
	struct sim_host *raftctl;
	struct buf answer_data;
};

static inline struct admin_host *admin_host_of(const struct sim_node *v)
{
	return &v->sim->admin->hosts[v->at];
}

/* admin.c */
extern const struct load_kind admin_load;
void admin_begin(struct sim *s);
void admin_run(struct sim *s);
void admin_free(struct sim *s);
void admin_switch_off(struct sim_node *v, enum machine_state state);
/* Whether the simulator must discard the event `e`. Once the simulated administrator has begun, it discards all events
 * that would end a fault or run an errand. */
bool admin_drops_event(const struct sim *s, const struct sim_event *e);

/* admin_hosts.c */
/* Run the simulation for `us` microseconds. Two nodes can connect only if their link is not cut (admin_host.cuts) and
 * they accept each other's certificates. In a run with lines, the time is three times as long, like the timeouts. */
void admin_wait(struct sim *s, uint64_t us);
/* Get the status of the nodes in the mask `asked`, as raftctl on the host of `from` would. The result is
 * valid until the next call. */
const struct survey *admin_ask(struct sim_node *from, unsigned asked);
/* The same for `recover`, which needs no answer from the nodes that have no vote in the data of `v`. */
const struct survey *admin_ask_for_recovery(struct sim_node *v);
void admin_run_doctor(struct sim_node *on, struct report *report);
/* Returns the leader of the favorite side or with the highest term, or NULL if no node leads. */
struct sim_node *admin_find_leader(struct sim *s);
struct sim_node *
admin_ask_for_leader(struct sim_node *on); /* as raftctl on that host does; or NULL */
/* Choose a random host that is switched on. If all are off, start one. */
struct sim_node *admin_choose_host(struct sim *s);

/* admin_writes.c */
/* Try one write, and return whether it was acknowledged within `us`. With `needs_room`, a leader refuses
 * the write while the disks are full. */
bool admin_write(struct sim *s, uint64_t us, bool needs_room);
/* Tell admin_check_writes() that an acknowledged write may be lost if no running node in the mask `nodes` has it.
 * A disaster (disaster.h) allows no such loss. */
void admin_accept_loss(struct sim *s, unsigned nodes);
/* The same if only lost machines have it. */
void admin_forget_lost_writes(struct sim *s);
/* The same if `backup` has it in the file `key`, which a merge has named. */
void admin_accept_conflict(struct sim *s, struct store *backup, const char *key);
unsigned admin_add_write(struct sim *s, unsigned shared_file);     /* returns its number */
struct fs_str admin_path_of(const struct sim *s, unsigned number); /* valid until the next call */
void admin_check_writes(struct sim *s);

/* admin_claims.c */
void admin_check_claims(struct sim *s);
/* Whether the running node `v` has no damage or hanging disk that it must have noticed by now. */
bool admin_may_overlook_fault(const struct sim_node *v);
/* Returns a host on which `raftctl status` finds a fault, or NULL. */
struct sim_node *admin_find_warning(struct sim *s);

/* admin_disks.c */
void admin_break_idle_disk(struct sim *s);

/* admin_links.c */
void admin_spoil_links(struct sim *s);
void admin_mend_links(struct sim *s);
/* Whether their lines keep the two hosts from connecting right now. */
bool admin_lines_fail(const struct sim_node *from, const struct sim_node *to);
/* Whether TCP connects between them, but large packets are dropped. */
bool admin_lines_stall(const struct sim_node *from, const struct sim_node *to);
/* Whether the line of `v` works at one moment, and not at the next. */
bool admin_line_is_unsteady(const struct sim_node *v);

/* admin_advice.c */
void admin_follow_advice(struct sim *s);

/* admin_commands.c: the simulated raftctl commands. Those that return bool return false if raftctl would refuse the
 * command, or would get no answer. */
void admin_stop_node(struct sim_node *v);
void admin_start_node(struct sim_node *v);
bool admin_is_expelled(const struct sim_node *v); /* from the side of admin_find_leader() */
bool admin_remove(struct sim_node *on, struct sim_node *v);
bool admin_rebuild(struct sim_node *v);
bool admin_leave(struct sim_node *v, bool is_forced);
/* Simulate `raftctl join`. If the node's machine is lost, a new machine first takes its place. */
bool admin_join(struct sim_node *v, bool is_standby);
/* Whether a command on the host of `v` can connect to `contact`, once the administrator has followed its errors. */
bool admin_open_way(struct sim_node *v, const struct sim_node *contact);
bool admin_join_at(struct sim_node *leader, struct sim_node *v, bool is_standby);
bool admin_recover(struct sim_node *v, unsigned kept);

/* admin_splits.c */
bool admin_take_over(struct sim_node *on);
void admin_begin_takeover(struct sim_node *v, const struct raft_conf *members,
                          raft_term term_step); /* replica_shell.take_over */
bool admin_rejoin(struct sim_node *v);
bool admin_merge(struct sim_node *on, struct store *backup, raft_index common);
bool admin_close_split(struct sim_node *on, unsigned nodes, bool discards);

/* admin_requests.c */
struct sim_node *admin_leader_of(struct sim_node *v); /* of its side; `v` if there is none */
/* Ask the leader of the side of `to`, or that node itself for a takeover. Fails if `to` is NULL. */
int admin_request(struct sim_node *to, const struct wire_admin *ask);
void admin_finish_removal(struct sim_node *leader,
                          const struct sim_node *v); /* as cert_finish_removal() */
int admin_submit(void *sim, const struct fs_op *op,
                 struct fs_result *res); /* merge_side.ask; sim_admin.raftctl must run */
bool admin_enroll(struct sim_node *leader, struct cert_host *h,
                  bool is_standby); /* with a new key and a new token */

#endif
