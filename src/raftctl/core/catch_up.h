/* Shows the progress of a node that is catching up with the cluster. */
#ifndef RFS_RAFTCTL_CORE_CATCH_UP_H
#define RFS_RAFTCTL_CORE_CATCH_UP_H

#include "../../status/catch_up.h"

/* Shows a node's progress on standard error while a command waits for it. On a terminal, one line is updated in place.
 * A file or pipe gets a new line every few seconds. A short wait shows nothing. Initialize this struct with zeros. */
struct catch_up_display {
	uint64_t next_ms;
	bool has_line; /* the terminal shows a progress line now */
};
void catch_up_show(struct catch_up_display *d, raft_id id, const struct catch_up *c);
/* Erase the progress line from the terminal. Call this before printing anything else. */
void catch_up_hide(struct catch_up_display *d);
/* Implements host_caller.on_catch_up. */
void ctl_show_catch_up(void *ctl, raft_id id, const struct catch_up *progress);

#endif
