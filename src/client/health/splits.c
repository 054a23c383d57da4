#include "splits.h"

#include <string.h>
#include "../../base/log.h"
#include "../../base/text.h"
#include "../../roster/split.h"

/* A follower can report the record of the split a moment after it has applied it, so the leader wins a tie. */
static bool is_ahead(const struct wire_status *a, const struct wire_status *b)
{
	if (raft_has_recovery_between(a->last_term, b->last_term))
		return false;
	if (raft_has_recovery_between(b->last_term, a->last_term))
		return true;
	return a->applied != b->applied ? a->applied > b->applied : a->leader_id == a->node_id;
}

const struct wire_split_status *splits_of_survey(const struct survey *s)
{
	static const struct wire_split_status none;
	const struct wire_status *newest = NULL;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (n->reachable && n->status.split.has_record && !n->status.split.has_stopped &&
		    (newest == NULL || is_ahead(&n->status, newest)))
			newest = &n->status;
	return newest != NULL ? &newest->split : &none;
}

const struct survey_node *splits_find_stopped(const struct survey *s)
{
	const struct survey_node *stopped = NULL;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (n->reachable && n->status.split.has_stopped &&
		    (stopped == NULL || stopped->status.is_witness))
			stopped = n;
	return splits_of_survey(s)->has_record ? NULL : stopped;
}

const struct wire_copy *splits_find_copy(const struct survey *s)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (n->reachable && n->status.split.copy.original != 0)
			return &n->status.split.copy;
	return NULL;
}

void splits_put_copy(const struct wire_copy *copy, struct buf *out)
{
	buf_printf(out, "split brain: %s",
	           copy->is_own_side ? "this cluster is a copy of the one at "
	                             : "a copy of this cluster runs at ");
	text_put_printable(out, copy->address, strlen(copy->address));
	buf_printf(out,
	           ". A recovery or takeover ran on a clone of node %llu, but the original node "
	           "still runs. %s",
	           ull(copy->original),
	           copy->is_own_side
	                   ? "Changes that are made here do not reach the original cluster"
	                   : "This cluster ignores the copy");
}

bool splits_must_delay_merge(const struct wire_split_status *split)
{
	for (size_t i = 0; i < split->n_items; i++)
		if (!splits_is_changes(&split->items[i]) && split->items[i].role != SPLIT_WITNESS)
			return true;
	return false;
}

bool splits_awaits_voter(const struct wire_split_status *split)
{
	for (size_t i = 0; i < split->n_awaited; i++)
		if (split->awaited[i].role == SPLIT_VOTER ||
		    split->awaited[i].role == SPLIT_WITNESS)
			return true;
	return false;
}

const struct wire_split_item *splits_find_newest(const struct wire_split_status *split,
                                                 uint64_t epoch)
{
	for (size_t i = 0; i < split->n_items; i++)
		if (splits_is_changes(&split->items[i]) && split->items[i].epoch == epoch)
			return &split->items[i];
	return NULL;
}

static void put_node(const struct wire_split_item *item, struct buf *out)
{
	const char *name = item->name[0] != '\0' ? item->name : item->address;

	buf_printf(out, "node %llu%s", ull(item->id), name[0] != '\0' ? " (" : "");
	text_put_printable(out, name, strlen(name));
	buf_printf(out, "%s ", name[0] != '\0' ? ")" : "");
}

void splits_put_item(const struct wire_split_item *item, struct buf *out)
{
	put_node(item, out);
	if (!splits_is_changes(item))
		buf_printf(out, "%s",
		           item->serves ? "is still running on the other side of the split"
		                        : "has not been heard from");
	else if (item->count == 0)
		buf_printf(out, "may have changes that are not merged");
	else
		buf_printf(out, "has %s%llu %s not merged", item->is_partial ? "at least " : "",
		           ull(item->count),
		           item->count == 1 ? "change that is" : "changes that are");
}

void splits_put_awaited(const struct wire_split_item *item, struct buf *out)
{
	put_node(item, out);
	buf_printf(out, "was left out by a takeover or recovery, and has not rejoined");
}

bool splits_warn_of_awaited(const struct survey *s, struct buf *out)
{
	static const char *const commands[] = {
	        [SPLIT_VOTER] = "raftctl token create",
	        [SPLIT_STANDBY] = "raftctl token create --role standby",
	        [SPLIT_WITNESS] = "raftctl token create --role witness"};
	const struct wire_split_status *split = splits_of_survey(s);

	for (const struct wire_split_item *item = split->awaited;
	     item < split->awaited + split->n_awaited; item++) {
		buf_printf(out, "%s", item > split->awaited ? "; " : "");
		splits_put_awaited(item, out);
		if (item->role == SPLIT_NO_ROLE || item->role > SPLIT_WITNESS)
			buf_printf(out, ": run 'raftctl doctor' on its host");
		else
			buf_printf(out,
			           ": run 'raftctl rejoin' on its host, with a token from '%s'",
			           commands[item->role]);
	}
	return split->n_awaited > 0;
}

bool splits_put_warning(const struct survey *s, struct buf *out)
{
	const struct wire_split_status *split = splits_of_survey(s);
	const struct survey_node *stopped = splits_find_stopped(s);
	const struct wire_copy *copy = splits_find_copy(s);

	if (copy != NULL) {
		splits_put_copy(copy, out);
		if (copy->is_own_side || (stopped == NULL && split->n_items == 0))
			return true;
		buf_printf(out, ". Also, ");
	}
	if (stopped != NULL)
		buf_printf(out,
		           "the cluster is split: node %llu has stopped serving, because a "
		           "takeover or recovery moved the cluster to other nodes",
		           ull(stopped->at.id));
	for (size_t i = 0; i < split->n_items; i++) {
		buf_printf(out, "%s",
		           i == 0 ? "a takeover or recovery has split the cluster: " : "; ");
		splits_put_item(&split->items[i], out);
	}
	return stopped != NULL || split->n_items > 0;
}
