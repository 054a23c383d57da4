/* Begins a new epoch with fewer members in the directory of a stopped node, after a majority was
 * lost (docs/operate/emergencies.md). Call the functions in the order of this file.
 *
 * If root calls them, they access the files as the owner of the directory. */
#ifndef RFS_DATADIR_RECOVER_H
#define RFS_DATADIR_RECOVER_H

#include "../config/config.h"

struct survivor;

/* Lock and read the absolute `dir`. Like raftd, remove an incomplete last write. The cluster file
 * is borrowed until survivor_close(), and may be NULL if the members have ever changed.
 * Errors: -EBUSY: a node uses the directory; RFS_EIDENTITY: `file` belongs to another cluster;
 * RFS_ECONFIG; RFS_ECORRUPT; -errno. */
int survivor_open(struct survivor **out, const char *dir, const struct config *file,
                  struct rfs_err *err);

/* Let node `id` stay a voter besides this node. Returns false if it is no voter now. */
bool survivor_keep_voter(struct survivor *s, raft_id id);
/* Find the addresses of the remaining voters. Error: RFS_ECONFIG: an address is unknown. */
int survivor_find_addresses(struct survivor *s, struct rfs_err *err);

/* Get the addresses of the other members before the recovery. Returns their number. A learner is
 * marked as a contact. */
size_t survivor_get_other_members(const struct survivor *s,
                                  struct config_node nodes[CONFIG_NODES_MAX]);

struct survivor_voters {
	raft_id ids[CONFIG_NODES_MAX];
	size_t n;
};

struct survivor_plan {
	const char *cluster; /* borrowed from the survivor */
	raft_id node_id;
	struct raft_pos last;    /* the last log entry before the recovery */
	raft_index applied;      /* before the recovery */
	uint64_t last_change_ns; /* time of the newest change in the log; 0: unknown */
	struct survivor_voters before, after, removed;
	raft_id removed_witness; /* 0: none */
};
/* Describe what survivor_recover() will do, or has done. */
void survivor_get_plan(const struct survivor *s, struct survivor_plan *plan);

/* Migrate the directory if necessary, apply the whole log, and begin the new epoch. After an error
 * or a crash, the state is either unchanged or in the new epoch. */
int survivor_recover(struct survivor *s, struct rfs_err *err);

void survivor_close(struct survivor *s);

#endif
