/* Checks whether loading a version, such as new firewall rules, has cut this host off from the cluster. A firewall can
 * let established connections continue, so only new connections are tested.
 *
 * A host without a node must reach one node, because every node forwards requests to the leader. A host with a node
 * must reach enough voters on other hosts to form a majority. The same number of voters must be able to connect to this
 * host's node. The test does not need a leader.
 *
 * Some new connections may already be blocked before the service is reloaded, although the cluster works. In that case,
 * the test passes if as many connections work after the reload as before. */
#ifndef RFS_SYNC_HOST_REACH_H
#define RFS_SYNC_HOST_REACH_H

#include "probes.h"

struct reach {
	bool has_plan; /* false: no node responded during reach_note() */
	struct probe_plan plan;
};

/* Call reach_note() before a reload, to record which new connections to and from the nodes work. Call reach_check()
 * afterwards, to verify that they still do. Both run the event loop.
 *
 * reach_check() sets `err` only on failure, and a failure takes about 5 s. reach_note() takes 10 s or more if new
 * connections are already blocked. */
void reach_note(struct reach *r, struct connection *c);
[[nodiscard]] int reach_check(const struct reach *r, struct connection *c, struct rfs_err *err);

#endif
