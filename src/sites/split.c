/* The steps of `raftctl split` and `raftctl split close`. */
#include <errno.h>
#include "../base/check.h"
#include "../client/health/splits.h"
#include "sites.h"

#define GRACE_MS 300u
/* How long `raftctl split close` waits before it checks its result. If a node that was declared lost is in fact still
 * running, it contacts the cluster again within this time. */
#define REPORT_MS 4000u

int split_fetch(struct cluster *c, struct wire_split_status *split, struct failure *f)
{
	const struct survey *s = cluster_survey(c, c->timeout_ms, GRACE_MS);
	struct rfs_err err = {0};
	struct survey_leader leader;

	*split = *splits_of_survey(s);
	if (splits_find_copy(s) != NULL)
		split->copy = *splits_find_copy(s);
	survey_get_leader(s, &leader);
	if (survey_refused(s, &err))
		return failure_set(f, err.code, "%s. See 'raftctl doctor'", err.msg);
	if (split->n_items == 0 && !leader.known)
		return failure_set(
		        f, RFS_ENOQUORUM,
		        "none of the nodes that respond knows of a leader. See 'raftctl doctor'");
	return 0;
}

/* Set `text` to a description of those items of `split` that concern the nodes in `lost`, such as "node 2 has not been
 * heard from". With `only_changes`, include only the items about unmerged changes. Returns false if `text` stays
 * empty. */
static bool describe_items(const struct wire_split_status *split, const struct wire_admin *lost,
                           bool only_changes, struct buf *text)
{
	buf_clear(text);
	for (const struct wire_split_item *item = split->items;
	     item < split->items + split->n_items; item++) {
		if (!wire_admin_names(lost, item->id) || (only_changes && !splits_is_changes(item)))
			continue;
		buf_printf(text, "%s", text->len > 0 ? "; " : "");
		splits_put_item(item, text);
	}
	return text->len > 0;
}

/* Record in the cluster that the nodes in `lost` are permanently gone, and discard their unmerged changes. Only the
 * changes that the user was shown are discarded. If a node has reported more changes since then, those are kept. */
static int send_requests(struct cluster *c, const struct wire_split_status *split,
                         const struct wire_admin *lost, struct failure *f)
{
	char text[WIRE_TEXT_MAX] = "";
	int rc = lost->n_members > 0 ? cluster_admin(c, NULL, lost, text) : 0;
	bool has_served = false;

	for (const struct wire_split_item *item = split->items;
	     rc == 0 && item < split->items + split->n_items; item++) {
		const struct wire_admin discard = {.kind = WIRE_ADMIN_SPLIT_DISCARD,
		                                   .member = item->id,
		                                   .epoch = item->epoch,
		                                   .newest = item->newest};

		has_served |= item->serves && wire_admin_names(lost, item->id);
		if (splits_is_changes(item) && wire_admin_names(lost, item->id))
			rc = cluster_admin(c, NULL, &discard, text);
	}
	if (rc != 0)
		return failure_set(f, rc, "cannot close the split: %s",
		                   text[0] != '\0' ? text : rfs_strerror(rc));
	if (has_served)
		(void)cluster_pause(c, REPORT_MS, CLUSTER_NO_DEADLINE);
	return 0;
}

int split_close(struct cluster *c, const struct dialog *d, const struct wire_admin *lost,
                bool discards, struct wire_split_status *split, struct failure *f)
{
	SCOPED(buf_free) struct buf text = {0};
	int rc = 0;

	rfs_check(lost->kind == WIRE_ADMIN_SPLIT_LOST);
	if (!discards && describe_items(split, lost, true, &text))
		rc = failure_set(f, -EBUSY,
		                 "nothing was changed, because %s. 'raftctl doctor' shows how to "
		                 "merge these changes. To discard them, add --discard",
		                 (const char *)text.data);
	else if (describe_items(split, lost, false, &text))
		rc = dialog_confirm(d, f,
		                    "closing the split declares the following nodes lost, and "
		                    "abandons their data: %s",
		                    (const char *)text.data);
	if (rc == 0)
		rc = send_requests(c, split, lost, f);
	return rc == 0 ? split_fetch(c, split, f) : rc;
}

int split_check_closed(const struct wire_split_status *split, const struct wire_admin *lost,
                       struct failure *f)
{
	for (size_t i = 0; i < split->n_items; i++)
		if (wire_admin_names(lost, split->items[i].id))
			return failure_set(
			        f, -EBUSY,
			        "the split is still open: a node that you declared lost has "
			        "contacted the cluster again, so it is not lost");
	return 0;
}
