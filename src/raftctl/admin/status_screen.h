/* The output of `raftctl status` for a person: the verdict, and then one line for each host. */
#ifndef RFS_RAFTCTL_ADMIN_STATUS_SCREEN_H
#define RFS_RAFTCTL_ADMIN_STATUS_SCREEN_H

#include "../../cluster/mount_list.h"
#include "../core/terminal.h"

/* Borrows all that it points to. */
struct status_screen {
	const struct terminal *terminal;
	const struct survey *survey;
	const struct mount_list *mounts;
	const struct verdict *verdict;
	const char *notes; /* escaped lines that follow the tables */
	bool shows_all_mounts, shows_raft;
};

void status_screen_put(const struct status_screen *screen, struct buf *out);

#endif
