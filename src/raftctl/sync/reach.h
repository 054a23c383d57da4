/* Finds out whether a version has cut this host off. A firewall can keep old connections, so only new ones count. */
#ifndef RFS_RAFTCTL_SYNC_REACH_H
#define RFS_RAFTCTL_SYNC_REACH_H

#include "../core/ctl.h"

struct reach {
	bool has_worked;
};

/* See note_reach() and check_reach() of struct sync_shell. reach_check() sets `err` only if it fails. */
void reach_note(struct reach *r, struct ctl *ctl);
int reach_check(const struct reach *r, struct ctl *ctl, struct rfs_err *err);

#endif
