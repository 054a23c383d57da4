/* A simulated administrator who acts on what raftctl says. It exists in simulations with the setting `admin`.
 *
 * After the usual period of random faults, the faults that are in effect become permanent, and more are added. The
 * administrator then runs the real code of `raftctl status` and `raftctl doctor` on every host. A *verdict* is the
 * summary of the cluster's health that `status` prints. The checks are:
 *
 *   1. If a verdict says that the cluster survives N failures, any N voters are stopped, and the rest must commit.
 *      The same holds for a restart or a removal that raftctl does not refuse.
 *   2. If a verdict says that the cluster accepts writes, a write must succeed. What raftctl says about a node
 *      must be true. A cluster without faults gets no warning.
 *   3. `recover` must refuse if a node that it can reach is in contact with a leader, or if a
 *      majority accepts its connections and then stalls.
 *   4. Following the steps that doctor advises must lead to one healthy cluster. Each advised command must succeed.
 *      No acknowledged write may be lost, unless doctor has named that loss in a condition.
 *
 *   admin.c             the faults, and the order of the steps
 *   admin_hosts.c       the facts that raftctl gathers on a host
 *   admin_writes.c      test writes, and the search for lost ones
 *   admin_claims.c      checks 1 to 3
 *   admin_disks.c       disks that fail while the cluster is idle
 *   admin_links.c       degraded links (lines.h), which raftctl must report
 *   admin_advice.c      check 4: reads doctor's report
 *   admin_conditions.c  evaluates the conditions in the report
 *   admin_typing.c      carries out the steps in the report
 *   admin_commands.c    runs the advised commands, on the machines of machines.h
 *   admin_splits.c      runs the commands that open and close a split
 *   admin_merge.c       runs `raftctl merge`
 *   admin_requests.c    sends single requests, and enrolls hosts */
#ifndef RFS_SIM_ADMIN_H
#define RFS_SIM_ADMIN_H

#include "../../src/client/survey.h"
#include "../../src/datadir/left_out.h"
#include "loads.h"
#include "witness.h"

#define ADMIN_WRITES_MAX 4096
/* No fault begins before this time, and no node is rolled back to an earlier time. By then all nodes have data, as they
 * do in reality when `raftctl init` and `raftctl join` return. */
#define ADMIN_FIRST_FAULT_US 1000000u
#define ADMIN_SETTLE_US      3000000u /* the longest time that the nodes need to notice a fault */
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
	unsigned cuts;            /* bit i: this host cannot connect to sim.nodes[i] */
	struct left_out left_out; /* as in the file DATADIR_LEFT_OUT */
	/* This machine, or an earlier one with the same node id, was permanently lost. */
	bool was_lost;
	bool was_removed; /* A leader, on any side of a split, was asked to remove this node. */
	/* The node was a standby when its `raftctl rebuild` began, so it must be added back as a standby. */
	bool rebuilds_standby;
	bool is_rejoining;          /* `raftctl rejoin` has not finished */
	struct cert_host *new_keys; /* that it has got, and does not use yet; or NULL */
};

/* How a command has failed. */
struct admin_failure {
	int code;
	struct sim_node *emptied; /* the node that the command has started without data, or NULL */
};

struct sim_admin {
	struct rng rng;
	struct admin_host hosts[SIM_NODES_MAX];
	bool is_alone;   /* the loads and the events of the faults have stopped */
	bool cuts_stall; /* a cut link drops only large packets: TCP connects, but TLS stalls */
	/* The administrator kills `raftctl join` and `raftctl takeover` as soon as the cluster has accepted their request.
	 * So the next fault or command meets a member that has not caught up. It also moves hosts without any check,
	 * and sometimes kills a rebuild or a rejoin half way, and runs it again. */
	bool is_impatient;
	bool has_begun_takeover;      /* a standby has accepted the latest `raftctl takeover` */
	struct survey survey;         /* the nodes' answers to the latest admin_ask() */
	struct admin_failure failure; /* of the latest command that failed */
	bool must_survive[ADMIN_WRITES_MAX];
	/* For each write: it may be lost, because of lost disks or a merge conflict. This can be set before the
	 * write is acknowledged. */
	bool is_excused[ADMIN_WRITES_MAX];
	/* For each write: the number of the shared file to which it appends, or 0 if it creates its own file. */
	unsigned shared_file[ADMIN_WRITES_MAX];
	unsigned n_writes;
	struct raft_conf recovered; /* the members after the latest recovery */
	raft_term takeover_step;
	/* In a split brain, the administrator keeps the side of this node. NULL if no side was chosen. */
	struct sim_node *favorite;
	struct sim_host *raftctl;
};

static inline struct admin_host *admin_host_of(const struct sim_node *v)
{
	return &v->sim->admin->hosts[v->at];
}

/* admin.c */
extern const struct load_kind admin_load;
void admin_begin(struct sim *s);
/* Like admin_begin(), for a few commands in a run that continues after admin_free(). */
void admin_begin_beside_loads(struct sim *s);
void admin_run(struct sim *s);
void admin_free(struct sim *s);
void admin_switch_off(struct sim_node *v, enum machine_state state);
/* Whether the simulator must discard the event `e`. Once the simulated administrator has begun, all events are
 * discarded that would end a fault or run a random raftctl command (an errand, see certs.h). */
bool admin_drops_event(const struct sim *s, const struct sim_event *e);

/* admin_hosts.c */
/* Run the simulation for `us` microseconds. Two nodes can connect only if their link is not cut (admin_host.cuts) and
 * they accept each other's certificates. In a run with degraded links (lines.h), the nodes' timeouts are three times as
 * long, and so is this wait. */
void admin_wait(struct sim *s, uint64_t us);
/* Returns 0 if raftctl on the host of `from` can connect to `to`, and each accepts the other; or else the error. */
int admin_try_to_ask(const struct sim_node *from, const struct sim_node *to);
/* Get the status of the nodes in the mask `asked`, as raftctl on the host of `from` would. The result is
 * valid until the next call. */
const struct survey *admin_ask(struct sim_node *from, unsigned asked);
/* Like admin_ask(), but as `raftctl recover` on the host of `v` would ask. It needs no reply from nodes that are not
 * voters in the configuration of `v`. */
const struct survey *admin_ask_for_recovery(struct sim_node *v);
/* Returns 0 if `raftctl recover` on `v` accepts these answers, and otherwise the error of its refusal. */
int admin_judge_recovery(struct sim_node *v, const struct survey *answers, struct rfs_err *why);
void admin_run_doctor(struct sim_node *on, struct report *report);
/* Returns the leader of the side that the administrator has chosen (sim_admin.favorite), or else the leader with the
 * highest term. Returns NULL if no node leads. */
struct sim_node *admin_find_leader(struct sim *s);
/* Returns the leader that raftctl on the host of `on` would find, or NULL. */
struct sim_node *admin_ask_for_leader(struct sim_node *on);
/* Choose a random host that is switched on. If all are off, start one. */
struct sim_node *admin_choose_host(struct sim *s);

/* admin_writes.c */
/* Try one write, and return whether it was acknowledged within `us` microseconds. With `needs_room`, a leader refuses
 * the write while the disks are full. */
bool admin_write(struct sim *s, uint64_t us, bool needs_room);
/* Make admin_check_writes() accept the loss of each acknowledged write that no running node in the mask `nodes` has.
 * Does nothing in a disaster run (disaster.h), which allows no such loss. */
void admin_accept_loss(struct sim *s, unsigned nodes);
/* Make admin_check_writes() accept the loss of each write that exists only on permanently lost machines. */
void admin_forget_lost_writes(struct sim *s);
/* Make admin_check_writes() accept the loss of the writes that `backup` has in the file `key`. Call this when a merge
 * reports that file as a conflict. */
void admin_accept_conflict(struct sim *s, struct store *backup, const char *key);
/* Register a new test write, and return its number. It appends to `shared_file`, or creates its own file if that is
 * 0. */
unsigned admin_add_write(struct sim *s, unsigned shared_file);
/* Returns the path of the file that the test write `number` changes. The path is valid until the next call. */
struct fs_str admin_path_of(const struct sim *s, unsigned number);
void admin_check_writes(struct sim *s);

/* admin_claims.c */
void admin_check_claims(struct sim *s);
/* Whether raftctl may report the running node `v` as healthy. It may not if the node's store is damaged, or if the node
 * must have noticed by now that its disk hangs. */
bool admin_may_overlook_fault(const struct sim_node *v);
/* Returns a host on which `raftctl status` finds a fault, or NULL. */
struct sim_node *admin_find_warning(struct sim *s);

/* admin_disks.c */
void admin_break_idle_disk(struct sim *s);

/* admin_links.c */
void admin_spoil_links(struct sim *s);
void admin_mend_links(struct sim *s);
/* Whether a fault of the simulated network lines (lines.h) keeps the two hosts from connecting right now. */
bool admin_lines_fail(const struct sim_node *from, const struct sim_node *to);
/* Whether the link between the two hosts is an MTU black hole: TCP connects, but large packets are dropped. */
bool admin_lines_stall(const struct sim_node *from, const struct sim_node *to);
/* Whether the network line of `v` works only intermittently, because it flaps or loses many packets. */
bool admin_line_is_unsteady(const struct sim_node *v);

/* admin_advice.c */
void admin_follow_advice(struct sim *s);

/* admin_commands.c: the simulated raftctl commands. Those that return bool return false if raftctl would refuse the
 * command, or would get no answer. */
void admin_stop_node(struct sim_node *v);
void admin_start_node(struct sim_node *v);
/* Whether the leader that admin_find_leader() returns no longer has `v` as a member, or does not trust its
 * certificate. */
bool admin_is_expelled(const struct sim_node *v);
bool admin_remove(struct sim_node *on, struct sim_node *v);
bool admin_rebuild(struct sim_node *v);
bool admin_leave(struct sim_node *v, bool is_forced);
/* Simulate `raftctl join`. If the node's machine is lost, a new machine first takes its place. */
bool admin_join(struct sim_node *v, bool is_standby);
/* Returns whether a command on the host of `v` can connect to `contact`. The administrator first opens that host's
 * firewall, as the command's error message would advise. */
bool admin_open_way(struct sim_node *v, const struct sim_node *contact);
bool admin_join_at(struct sim_node *leader, struct sim_node *v, bool is_standby);
bool admin_recover(struct sim_node *v, unsigned kept);

/* admin_splits.c */
bool admin_take_over(struct sim_node *on);
/* Implements replica_shell.take_over. */
void admin_begin_takeover(struct sim_node *v, const struct raft_conf *members, raft_term term_step);
bool admin_rejoin(struct sim_node *v, bool is_standby);
bool admin_close_split(struct sim_node *on, unsigned nodes, bool discards);

/* admin_merge.c */
bool admin_merge(struct sim_node *on, struct store *backup, raft_index common);

/* admin_requests.c */
/* Returns the leader on the same side of a split as `v`, or `v` itself if that side has no leader. */
struct sim_node *admin_leader_of(struct sim_node *v);
/* Send `ask` to the leader on the same side of a split as `to`, and return the reply's code. Fails if `to` is NULL. */
int admin_request(struct sim_node *to, const struct wire_admin *ask);
/* Get a certificate for the host `h`, with a new key and a new join token. Returns whether that succeeded. */
bool admin_enroll(struct sim_node *leader, struct cert_host *h, bool is_standby);

#endif
