/* Gives this host's node a new address, and records the new addresses of other nodes on this host. That only changes
 * local files and restarts the node, so it needs no majority. The nodes then find each other, and record the new
 * addresses in the log (src/replica/members/addresses.h).
 *
 * The steps are move_check(), writing the files (setup/host_move.c), and move_resume(). */
#ifndef RFS_HOST_PROCEDURES_MOVE_H
#define RFS_HOST_PROCEDURES_MOVE_H

#include "../state/host.h"

/* A summary of the nodes' replies to a status request. */
struct move_outlook {
	bool has_node;     /* this host's node responds at its new address */
	bool has_other;    /* the node of some other host responds */
	bool has_original; /* this host is a clone: another machine runs the same node */
	/* The cluster has a leader, and this host's copy of the list of hosts (the roster) has the current address of
	 * each member. */
	bool is_settled;
};

struct move {
	struct host *host;            /* it already has the new address */
	struct config_node old, node; /* this host's node before and after the move */
	struct move_outlook outlook;  /* from the latest step */
};

bool move_keeps_listener(const struct move *m);
/* Ask the nodes, and refuse the move on a clone. */
[[nodiscard]] int move_check(struct move *m, struct rfs_err *err);
/* Restart the node if necessary, and wait a few seconds for m->outlook.is_settled. It is no error if that stays false. */
[[nodiscard]] int move_resume(struct move *m, struct rfs_err *err);

#endif
