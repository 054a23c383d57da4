/* Chooses the members with which a stopped node, the *survivor*, continues after a recovery. recover.h opens and rewrites
 * its directory. */
#ifndef RFS_DATADIR_SURVIVOR_H
#define RFS_DATADIR_SURVIVOR_H

#include "../config/config.h"

struct survivor;

/* Keep node `id` in the recovered cluster, in its current role of voter or standby. Returns false if the node has
 * neither role. */
bool survivor_keep(struct survivor *s, raft_id id);
/* Find the addresses of the remaining voters. Error: RFS_ECONFIG: an address is unknown. */
[[nodiscard]] int survivor_find_addresses(struct survivor *s, struct rfs_err *err);

/* Get the addresses of the other members, as they are before the recovery. Learners have `is_contact` set. Returns the
 * number of members in `nodes`. */
size_t survivor_get_other_members(const struct survivor *s,
                                  struct config_node nodes[CONFIG_NODES_MAX]);

struct survivor_voters {
	raft_id ids[CONFIG_NODES_MAX];
	size_t n;
};

struct survivor_plan {
	const char *cluster; /* the cluster's name; valid until survivor_close() */
	raft_id node_id;
	struct raft_pos last;    /* the last log entry before the recovery */
	raft_index applied;      /* the last applied log index before the recovery */
	uint64_t last_change_ns; /* time of the newest change in the log; 0: unknown */
	struct survivor_voters before, after, removed;
	struct survivor_voters kept_standbys, removed_standbys;
	raft_id removed_witness; /* the id of the witness that the recovery removes; 0: none */
};
/* Describe what survivor_recover() will do, or has done. */
void survivor_get_plan(const struct survivor *s, struct survivor_plan *plan);

#endif
