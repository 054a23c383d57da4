/* Finds out whether a version has cut this host off. A firewall can keep old connections, so only new ones count.
 *
 * A host without a node must reach one node, because each node forwards to the leader. A host with a node must reach
 * enough voters on other hosts to form a majority, and as many must reach its node. No leader is involved.
 *
 * If fewer connections work before the reload although the cluster answers, the version has to keep only that many. */
#ifndef RFS_RAFTCTL_SYNC_REACH_H
#define RFS_RAFTCTL_SYNC_REACH_H

#include "probes.h"

struct reach {
	bool has_plan; /* false: no node has answered reach_note() */
	struct probe_plan plan;
};

/* See note_reach() and check_reach() of struct sync_shell. Both run the event loop. reach_check() sets `err` only if it
 * fails, which takes about 5 s. reach_note() takes 10 s or more if new connections are blocked already. */
void reach_note(struct reach *r, struct ctl *ctl);
int reach_check(const struct reach *r, struct ctl *ctl, struct rfs_err *err);

#endif
