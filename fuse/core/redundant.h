/* tar(1) and similar programs set the times, the owner and the mode of each new file, even if the file
 * already has this owner or mode. Such a call would only advance the ctime, and a local file system does
 * not advance it within one tick of the kernel's clock. So the mount answers the call from its cache if
 * the same thread has set attributes of the open file less than a tick ago. */
#ifndef RFS_FUSE_REDUNDANT_H
#define RFS_FUSE_REDUNDANT_H

#include "request.h"

#define REDUNDANT_TICK_MS 10u /* the longest tick of Linux */

/* The request `r` has ended with the attributes `attr`. */
void redundant_note_setattr(const struct request *r, const struct fs_attr *attr);
/* Whether the SETATTR `op` of thread `tid` needs no log entry. */
bool redundant_is_setattr(struct mount *m, pid_t tid, const struct fs_op *op);

#endif
