/* Finds the changes that only this host's node had, in the data that `raftctl rejoin` has moved aside. */
#ifndef RFS_SITES_LEFT_CHANGES_H
#define RFS_SITES_LEFT_CHANGES_H

#include "../datadir/paths.h"
#include "../host/state/host_machine.h"

struct left_changes {
	enum { LEFT_NOTHING, LEFT_UNCOUNTED, LEFT_BEFORE_RESTORE, LEFT_SAVED } kind;
	char dir[DATADIR_PATH_MAX]; /* the node's old directory */
	/* LEFT_SAVED: the backup that has the changes. LEFT_BEFORE_RESTORE: where to make that backup. */
	char backup[DATADIR_PATH_MAX];
	/* With LEFT_BEFORE_RESTORE, only `common` and `newest` are set. */
	struct split_changes changes;
};

/* Examine the data of the latest rejoin. This also gives the backup the name on which scripts rely. */
void left_changes_find(const struct host *h, struct left_changes *found);
/* Whether `found` should be merged now, because the cluster waits for no other node, and knows of no newer changes. */
bool left_changes_are_next(const struct host *h, const struct left_changes *found);

#endif
