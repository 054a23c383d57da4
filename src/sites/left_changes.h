/* Finds the changes that only this host's node had, in the data that `raftctl rejoin` has moved aside. */
#ifndef RFS_SITES_LEFT_CHANGES_H
#define RFS_SITES_LEFT_CHANGES_H

#include "../datadir/paths.h"
#include "../host/state/host_machine.h"

struct left_changes {
	enum { LEFT_NOTHING, LEFT_UNCOUNTED, LEFT_SAVED } kind;
	/* LEFT_UNCOUNTED: the node's old directory, which may have changes. LEFT_SAVED: the backup that has them. */
	char path[DATADIR_PATH_MAX];
	struct split_changes changes; /* only with LEFT_SAVED */
};

/* Examine the data of the latest rejoin. This also gives the backup the name on which scripts rely. */
void left_changes_find(const struct host *h, struct left_changes *found);

#endif
