/* What `raftctl status`, `doctor`, `split` and the status page say about an open split (src/roster/split.h). */
#ifndef RFS_CLIENT_HEALTH_SPLITS_H
#define RFS_CLIENT_HEALTH_SPLITS_H

#include "../survey.h"

/* The newest record among the nodes that have answered and have not stopped. Empty if there is none. */
const struct wire_split_status *splits_of_survey(const struct survey *s);
/* A node that has stopped for another side, if no node of that side has answered; otherwise NULL. */
const struct survey_node *splits_find_stopped(const struct survey *s);

static inline bool splits_is_changes(const struct wire_split_item *item)
{
	return item->newest.index != 0;
}

/* Append a clause such as "node 2 (beta) has 3 changes that are not merged". */
void splits_put_item(const struct wire_split_item *item, struct buf *out);
bool splits_put_warning(const struct survey *s, struct buf *out); /* a warning_fn */

#endif
