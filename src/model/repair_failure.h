/* Why a node stops if it cannot repair its store (src/replica/disk/repair.h). The node records this in its lock file
 * (src/datadir/lock.h) for `raftctl doctor`, so the values must never change. */
#ifndef RFS_MODEL_REPAIR_FAILURE_H
#define RFS_MODEL_REPAIR_FAILURE_H

enum repair_failure {
	REPAIR_NOT_THE_CAUSE = 0,
	REPAIR_NEEDS_COPY = 1,    /* only another node or a backup can replace the store */
	REPAIR_HAS_WHOLE_LOG = 2, /* the node can also build a new store from its own log */
};

/* Parts of the error message. Earlier releases write and read only the message, and search it for these words. */
#define REPAIR_FAILED    "has a damaged store, and "
#define REPAIR_WHOLE_LOG "Its log has all changes"

#endif
