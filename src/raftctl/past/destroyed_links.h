/* Destroying a symbolic link leaves the file that it points to. */
#ifndef RFS_RAFTCTL_PAST_DESTROYED_LINKS_H
#define RFS_RAFTCTL_PAST_DESTROYED_LINKS_H

#include "../core/ctl.h"

/* Print a notice for each link at or below `key` that can lead out of it. Errors: those of ctl_wait(). */
int destroyed_links_report(struct ctl *ctl, const char *key);

#endif
