/* Sends a command's output through the user's pager, as git does. */
#ifndef RFS_RAFTCTL_CORE_PAGER_H
#define RFS_RAFTCTL_CORE_PAGER_H

#include "ctl.h"

/* If standard output is a terminal, redirect it to $PAGER, or to less. Ask anything about the terminal before this. */
void pager_begin(const struct ctl *ctl);
bool pager_is_running(void);
/* Wait until the user has quit the pager, and restore standard output. ctl_run() calls this. */
void pager_end(struct ctl *ctl);

#endif
