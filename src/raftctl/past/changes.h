/* Reads the changes of the history (FS_OP_PAST_CHANGES) page by page. */
#ifndef RFS_RAFTCTL_PAST_CHANGES_H
#define RFS_RAFTCTL_PAST_CHANGES_H

#include "../core/ctl.h"
#include "groups.h"

struct past_query {
	const char *key;   /* without slashes at its ends; "": the whole tree */
	uint64_t from, to; /* `to` may be PAST_NOW */
	bool has_scratch;  /* for groups: also list the swap and probe files of editors */
};

/* The callbacks borrow their argument, and may execute operations. A result other than 0 ends the
 * reading, which then returns this result. */
typedef int past_change_cb(const struct past_change *c, void *ctx);

/* Call `cb` for each name that differs between the points q->from and q->to, in any order, and maybe
 * twice. Errors: those of ctl_wait(). */
int past_read_changes(struct ctl *ctl, const struct past_query *q, past_change_cb *cb, void *ctx);

/* Call `cb` for each group of changes after the log index q->from and up to q->to, the newest first.
 * Errors: those of ctl_wait(). */
int past_read_groups(struct ctl *ctl, const struct past_query *q, past_group_cb *cb, void *ctx);

#endif
