/* Finds the sessions, and the leases of etcd's API, that an entry in the leader's log will end once it is applied.
 * Another node may have applied that entry already, so the leader must not confirm that such a session or lease is
 * alive. */
#ifndef RFS_REPLICA_ENDING_LEASES_H
#define RFS_REPLICA_ENDING_LEASES_H

#include "../core/core.h"

/* The sessions and etcd leases that the unapplied entries will end. This is a cache, so that each entry is read only
 * once. Initialize it with zeros. */
struct ending_leases {
	raft_term term;
	/* `found` covers the entries after `applied`, up to and including `read`. */
	raft_index applied, read;
	/* The ids of the leases that these entries end. A session is stored as ETCD_SESSION_LEASES plus its id. */
	struct buf found;
};

/* Whether an entry that is not applied yet may end the etcd lease `lease` or the session `session`. Each call reads
 * only a part of a long log. Until all unapplied entries have been read, the answer is true. */
bool ending_leases_may_have(struct ending_leases *el, struct core *core, uint64_t lease,
                            uint64_t session);
void ending_leases_clear(struct ending_leases *el);
/* Get the command of `e`, which borrows the entry's bytes. Returns false if `e` has no valid command. */
bool ending_leases_decode(const struct raft_entry *e, struct store_cmd *cmd, struct fs_op *op);

#endif
