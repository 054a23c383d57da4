/* A model of whether the cluster must work now. It knows which nodes run, which disks work and which links pass.
 *
 * A majority of the voters that all reach each other must serve after MAJORITY_ELECTIONS election timeouts, unless
 * another fault hits them or the leader meanwhile. The state of Raft can only shorten that time: a leader that has a
 * working majority must serve at once. */
#ifndef RFS_SIM_MAJORITY_H
#define RFS_SIM_MAJORITY_H

#include "node.h"

#define MAJORITY_ELECTIONS 6u

/* What a host or a node gets from the cluster at one moment. A later value is worse. */
enum service {
	SERVICE_FULL,
	SERVICE_DELAYED, /* a message is repeated, a lease must expire, or the witness is not used yet */
	/* The model cannot tell. Each of these has an excuse. */
	SERVICE_SLOW_ENTRY,
	SERVICE_OVERLOADED,
	SERVICE_CATCHING_UP,
	SERVICE_POOR_LINE,
	SERVICE_FORKED,
	SERVICE_NONE, /* there is no majority, or the time for an election or a reconnect runs */
};

struct majority_verdict {
	enum service service;
	const struct sim_node *leader;       /* NULL: no leader has a working majority */
	unsigned working;                    /* bit i: sim.nodes[i] works */
	enum service of_node[SIM_NODES_MAX]; /* for calls that also need this node */
};

struct majority *majority_new(void); /* free(3) frees it */
/* Call this every few milliseconds. */
struct majority_verdict majority_judge(struct sim *s);

/* These report the faults that leave no trace in the state of the simulator. */
void majority_note_late_message(const struct sim_node *from, const struct sim_node *to);
void majority_note_slow_disk(const struct sim_node *v, uint64_t us);
/* A clock has jumped, a connection has broken, or an operator moves the leadership. */
void majority_note_upset(const struct sim_node *v);

/* Whether the line `at` (lines.h) delays or loses packets. */
bool majority_has_poor_line(const struct sim *s, unsigned at);

#endif
