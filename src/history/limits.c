/* Sets the limits of the history, after a warning of the old versions that they would delete. */
#include "settings.h"

#include <string.h>
#include "../base/clock.h"
#include "../base/units.h"
#include "../cluster/explain.h"
#include "../model/shown.h"

/* Shortening --keep below this needs a confirmation, because the user has probably mistaken the unit. */
#define SHORT_KEEP_S 86400u

/* Whether the history has old versions that were replaced before `date_ns`. An age limit at that date would delete
 * them. */
static bool has_versions_before(struct cluster *cluster, const struct past_status *st,
                                int64_t date_ns)
{
	struct past_point p;

	return st->n_points > 0 && date_ns > st->oldest_ns &&
	       (cluster_ask_point(cluster, &(struct when){PAST_BY_DATE, .value = (uint64_t)date_ns},
	                          &p) != 0 ||
	        p.stamp.index > st->oldest_index);
}

/* Append to `out` a warning that says which old versions the new value of --keep would delete. Appends nothing if the
 * change is harmless. */
static void put_loss_by_age(struct cluster *cluster, const struct past_status *st, const char *keep,
                            uint64_t keep_s, struct buf *out)
{
	const int64_t limit_ns = (int64_t)clock_real_ns() - (int64_t)keep_s * (int64_t)NS_PER_S;
	const bool loses_now = keep_s < st->keep_s && has_versions_before(cluster, st, limit_ns);
	const int digits = (int)strspn(keep, "0123456789.");
	char a[WHEN_TEXT_BYTES], b[WHEN_TEXT_BYTES];

	if (!loses_now && (keep_s >= st->keep_s || keep_s >= SHORT_KEEP_S))
		return;
	buf_printf(out, " --keep %s shortens the history from %s to %s.", keep,
	           when_format_duration(st->keep_s, a), when_format_duration(keep_s, b));
	if (loses_now)
		buf_printf(out, " The old versions from %s to %s will be permanently deleted",
		           shown_local_date(st->oldest_ns).text, shown_local_date(limit_ns).text);
	else
		buf_printf(out, " Each old version will be permanently deleted after %s", b);
	buf_printf(out, "%s.", st->n_names > 0 ? ", except in snapshots" : "");
	if (strcmp(keep + digits, "m") == 0)
		buf_printf(out, " If you meant months, use %.*smo.", digits, keep);
}

static void put_loss_by_size(const struct past_status *st, uint64_t bytes_max, struct buf *out)
{
	if (bytes_max >= st->bytes || bytes_max >= st->bytes_max)
		return;
	buf_printf(out,
	           " --bytes shrinks the history from %s to %s. The oldest versions will be "
	           "permanently deleted%s.",
	           shown_size(st->bytes).text, shown_size(bytes_max).text,
	           st->n_names > 0 ? ", except in snapshots" : "");
}

int history_set_limits(struct cluster *cluster, const struct history_limits *limits,
                       const struct dialog *dialog, struct fs_result *result, struct failure *f)
{
	const struct fs_op op = {FS_OP_PAST_SET, .settings = {.keep_s = limits->keep_s,
	                                                      .bytes_max = limits->bytes_max}};
	SCOPED(buf_free) struct buf loss = {0};
	struct past_status st;
	int rc = cluster_history_status(cluster, &st);

	if (rc != 0)
		return cluster_explain_history(cluster, "history", rc, false, f);
	if (limits->keep != NULL)
		put_loss_by_age(cluster, &st, limits->keep, limits->keep_s, &loss);
	if (limits->bytes_max != 0)
		put_loss_by_size(&st, limits->bytes_max, &loss);
	if (loss.len > 0)
		rc = dialog_confirm(dialog, f, "history:%.*s", (int)loss.len,
		                    (const char *)loss.data);
	if (rc == 0 && (rc = cluster_ask(cluster, &op, result)) != 0)
		return cluster_explain_history(cluster, "history", rc, true, f);
	return rc;
}
