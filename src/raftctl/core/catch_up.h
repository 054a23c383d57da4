/* Shows the progress of a node that is catching up with the cluster. */
#ifndef RFS_RAFTCTL_CORE_CATCH_UP_H
#define RFS_RAFTCTL_CORE_CATCH_UP_H

#include "../../status/catch_up.h"

/* Shows a node's progress on standard error while a command waits for it. On a terminal, one line is updated in place.
 * A file or pipe gets a new line every few seconds. A short wait shows nothing.
 * Implements host_caller.on_catch_up, so a NULL `progress` erases the line. */
void ctl_show_catch_up(void *ctl, raft_id id, const struct catch_up *progress);

#endif
