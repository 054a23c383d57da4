/* The texts that `raftctl status`, `doctor`, `split` and the status page show about an unresolved split. A split arises
 * when a takeover or recovery leaves out nodes that may still serve the old data, or have unmerged changes
 * (src/roster/split.h). */
#ifndef RFS_CLIENT_HEALTH_SPLITS_H
#define RFS_CLIENT_HEALTH_SPLITS_H

#include "../survey.h"

/* Returns the split status of the most up-to-date node that has recorded a split. Only nodes that responded to the
 * status survey `s` and are still serving count. The result is all zeros if there is no such node. */
const struct wire_split_status *splits_of_survey(const struct survey *s);
/* Returns a node that stopped serving because a takeover or recovery moved the cluster to other nodes. Returns NULL if
 * there is no such node in the status survey `s`. Also returns NULL if one of the nodes that continue the cluster
 * responded. */
const struct survey_node *splits_find_stopped(const struct survey *s);

/* Returns what a node has lately seen of a second cluster that began on a cloned disk, or NULL. */
const struct wire_copy *splits_find_copy(const struct survey *s);
void splits_put_copy(const struct wire_copy *copy, struct buf *out);

static inline bool splits_is_changes(const struct wire_split_item *item)
{
	return item->newest.index != 0;
}

/* Whether a left-out node has not reported yet, and so may have newer changes than the other nodes. */
bool splits_must_delay_merge(const struct wire_split_status *split);
/* Whether a left-out host that had a vote has yet to rejoin. */
bool splits_awaits_voter(const struct wire_split_status *split);
/* Returns the newest changes of the side `epoch` that are not merged, or NULL. They include those of all other nodes of
 * that side. */
const struct wire_split_item *splits_find_newest(const struct wire_split_status *split,
                                                 uint64_t epoch);

/* Append a clause such as "node 2 (beta) has 3 changes that are not merged". */
void splits_put_item(const struct wire_split_item *item, struct buf *out);
/* Append a clause which says that the host of `item`, one of wire_split_status.awaited, has not rejoined. */
void splits_put_awaited(const struct wire_split_item *item, struct buf *out);
/* Append a warning that names the hosts that have not rejoined, and the commands that bring them back. */
bool splits_warn_of_awaited(const struct survey *s, struct buf *out);
/* Append a warning if the cluster has an unresolved split. This is a warning_fn (warnings.h). */
bool splits_put_warning(const struct survey *s, struct buf *out);

#endif
