/* Finds a point in the history, or explains why the history does not have it. */
#include "points.h"

#include <errno.h>
#include <inttypes.h>
#include "../model/shown.h"
#include "explain.h"

/* ---- the state of the history ---- */

int cluster_history_status(struct cluster *c, struct past_status *st)
{
	struct reader r;
	const int rc = cluster_ask_data(c, &(struct fs_op){.kind = FS_OP_PAST_LIST}, &r);

	return rc == 0 && !past_status_next(&r, st) ? RFS_EPROTO : rc;
}

int cluster_need_history(struct cluster *c, struct past_status *st, struct failure *f)
{
	const int rc = cluster_history_status(c, st);

	if (rc != 0)
		return cluster_explain_history(c, "history", rc, false, f);
	c->keeps_large = st->keeps_large;
	if (st->mode == PAST_OFF)
		return failure_set(
		        f, RFS_ENOTKEPT,
		        "the history is off. 'raftctl history on' starts recording changes");
	return 0;
}

/* ---- points ---- */

void cluster_ask_point_ahead(struct cluster *c, const struct when *w)
{
	const struct fs_op op = when_find_op(w);

	cluster_send_ahead(c, &op);
}

int cluster_ask_point(struct cluster *c, const struct when *w, struct past_point *found)
{
	const struct fs_op op = when_find_op(w);
	struct reader r;
	const int rc = cluster_ask_data(c, &op, &r);

	return rc == 0 && !past_point_next(&r, found) ? RFS_EPROTO : rc;
}

int cluster_explain_point(struct cluster *c, const char *text, int code, struct failure *f)
{
	struct past_status st = {0};
	int rc;

	if (code == -ERANGE)
		return failure_set(f, code, "%s: there is no change with this number yet", text);
	if (code != RFS_ENOTKEPT && code != -ENOENT)
		return cluster_explain_history(c, text, code, false, f);
	if ((rc = cluster_need_history(c, &st, f)) != 0)
		return rc;
	if (code == -ENOENT)
		return failure_set(
		        f, code,
		        "%s: no such snapshot. 'raftctl snapshot list' shows the snapshots. "
		        "Write a time like 2h-ago or 2026-12-24T18:00",
		        text);
	return failure_set(f, RFS_ENOTKEPT,
	                   "%s: not kept: the history only goes back to %s (point %" PRIu64 ")",
	                   text, shown_local_date(st.oldest_ns).text, st.oldest_index);
}

/* Find the first history point after the log index `index`, by binary search up to the point `newest`. Returns 0 if a
 * request fails. */
static uint64_t find_next_point(struct cluster *c, uint64_t index, uint64_t newest)
{
	while (index + 1 < newest) {
		const struct when middle = {PAST_BY_INDEX, .value = index + (newest - index) / 2};
		struct past_point p;

		if (cluster_ask_point(c, &middle, &p) != 0)
			return 0;
		if (p.stamp.index > index)
			newest = p.stamp.index;
		else
			index = middle.value;
	}
	return newest;
}

static int explain_gap(struct cluster *c, uint64_t index, const struct past_point *before,
                       struct failure *f)
{
	const struct when now = {PAST_BY_INDEX, .value = PAST_NOW};
	struct past_point newest;
	const int rc = cluster_ask_point(c, &now, &newest);

	if (rc != 0)
		return cluster_explain_history(c, "history", rc, false, f);
	return failure_set(f, RFS_ENOTKEPT,
	                   "%" PRIu64 ": this version was not kept. The nearest points are %" PRIu64
	                   " before it and %" PRIu64 " after it",
	                   index, before->stamp.index,
	                   find_next_point(c, index, newest.stamp.index));
}

int cluster_search_exactly(struct cluster *c, struct exact_search *s)
{
	struct fs_result page;
	int rc;

	do {
		(void)cluster_ask(c, &s->op, &page);
		rc = exact_search_take(s, &page);
	} while (rc == 1);
	return rc;
}

static int find_exact_point(struct cluster *c, const struct cluster_moment *m, uint64_t *point,
                            const struct dialog *dialog, struct failure *f)
{
	struct exact_search s = exact_search_key(&m->when, fs_str_of(m->key), m->is_prefix);
	struct rfs_err why = {0};
	const int rc = cluster_search_exactly(c, &s);

	*point = s.at;
	if (rc == RFS_ENOTKEPT)
		return cluster_explain_point(c, m->text, rc, f);
	if (rc != 0)
		return cluster_explain_history(c, m->key, rc, false, f);
	if (s.at != 0)
		return 0;
	(void)exact_search_explain(&s, &why);
	dialog_warn(dialog, "%s: %s", m->text, why.msg);
	return failure_set(f, RFS_ENOTKEPT,
	                   "retry with one of these. For a directory, you can also choose a path "
	                   "below it that has no frequently written files, such as logs");
}

int cluster_find_point(struct cluster *c, const struct cluster_moment *m, uint64_t *point,
                       const struct dialog *dialog, struct failure *f)
{
	const struct when *w = &m->when;
	struct past_point found;
	int rc;

	*point = PAST_NOW;
	if (w->by == PAST_BY_INDEX && w->value == PAST_NOW)
		return 0;
	if ((rc = cluster_ask_point(c, w, &found)) != 0)
		return cluster_explain_point(c, m->text, rc, f);
	if (exact_needs_search(w, &found))
		return find_exact_point(c, m, point, dialog, f);
	if (!when_is_exact(w, &found))
		return explain_gap(c, w->value, &found, f);
	*point = when_is_ahead(w, &found) ? PAST_NOW : found.stamp.index;
	return 0;
}

int cluster_skip_unkept(const struct dialog *dialog, const char *key, int code, uint64_t *skipped)
{
	if (code != RFS_ENOTKEPT && code != RFS_EDESTROYED)
		return code;
	(*skipped)++;
	dialog_warn(dialog, "%s: %s", shown_key(key), rfs_strerror(code));
	return 0;
}
