/* Finds the point in the history that an option such as --at names, or explains why the history does not have it. */
#include "point.h"

#include <errno.h>
#include <inttypes.h>
#include "../../../base/clock.h"
#include "../../../model/features.h"
#include "../../core/old_protocol.h"
#include "call.h"
#include "failure.h"

/* ---- the state of the history ---- */

int ctl_past_failed(struct ctl *ctl, const char *key, int code, bool change)
{
	if (code == -EOPNOTSUPP)
		return old_protocol_error(
		        ctl,
		        "the cluster's protocol version is too old for this use of the history");
	if (code == -ESTALE)
		return ctl_error(ctl, CTL_NO, "%s: %s", key[0] != '\0' ? key : "/",
		                 CTL_POINT_DROPPED);
	return ctl_failed(ctl, key, code, change);
}

int ctl_past_status(struct ctl *ctl, struct past_status *st)
{
	struct reader r;
	const int rc = ctl_ask_data(ctl, &(struct fs_op){.kind = FS_OP_PAST_LIST}, &r);

	return rc == 0 && !past_status_next(&r, st) ? RFS_EPROTO : rc;
}

int ctl_need_history(struct ctl *ctl, struct past_status *st)
{
	const int rc = ctl_past_status(ctl, st);

	if (rc != 0)
		return ctl_past_failed(ctl, "history", rc, false);
	ctl->keeps_large = st->keeps_large;
	if (st->mode == PAST_OFF)
		return ctl_error(
		        ctl, CTL_NO,
		        "the history is off. 'raftctl history on' starts recording changes");
	return CTL_DONE;
}

/* ---- points ---- */

int ctl_parse_when(const struct ctl *ctl, enum option_id option, const char *text, struct when *w)
{
	const int64_t now_ns = (int64_t)clock_real_ns();
	struct rfs_err why = {0};

	if (!when_parse(fs_str_of(text), now_ns, w))
		return ctl_error(
		        ctl, CTL_USAGE, "--%s '%s': %s", option_name(option), text,
		        when_explain_local_time(fs_str_of(text), now_ns, &why)
		                ? why.msg
		                : "must be a number from 'raftctl log', the name of a snapshot, "
		                  "or a time such as now, yesterday, 2h-ago, 2026-12-24, "
		                  "2026-12-24T18:00 or "
		                  "2026-12-24T18:00:00+01:00");
	if (w->is_future)
		ctl_warn(ctl,
		         "--%s '%s' is in the future, so the newest point before that time is "
		         "used. The local time is %s",
		         option_name(option), text, ctl_local_date(now_ns).text);
	return CTL_DONE;
}

void ctl_ask_point_ahead(struct ctl *ctl, const struct when *w)
{
	const struct fs_op op = when_find_op(w);

	ctl_send_ahead(ctl, &op);
}

int ctl_ask_point(struct ctl *ctl, const struct when *w, struct past_point *found)
{
	const struct fs_op op = when_find_op(w);
	struct reader r;
	const int rc = ctl_ask_data(ctl, &op, &r);

	return rc == 0 && !past_point_next(&r, found) ? RFS_EPROTO : rc;
}

int ctl_point_failed(struct ctl *ctl, const char *text, int code)
{
	struct past_status st = {0};
	int status;

	if (code == -ERANGE)
		return ctl_error(ctl, CTL_NO, "%s: there is no change with this number yet", text);
	if (code != RFS_ENOTKEPT && code != -ENOENT)
		return ctl_past_failed(ctl, text, code, false);
	if ((status = ctl_need_history(ctl, &st)) != CTL_DONE)
		return status;
	if (code == -ENOENT)
		return ctl_error(
		        ctl, CTL_NO,
		        "%s: no such snapshot. 'raftctl snapshot list' shows the snapshots. "
		        "Write a time like 2h-ago or 2026-12-24T18:00",
		        text);
	return ctl_error(ctl, CTL_NO,
	                 "%s: not kept: the history only goes back to %s (point %" PRIu64 ")", text,
	                 ctl_local_date(st.oldest_ns).text, st.oldest_index);
}

/* Find the first history point after the log index `index`, by binary search up to the point `newest`. Returns 0 if a
 * request fails. */
static uint64_t find_next_point(struct ctl *ctl, uint64_t index, uint64_t newest)
{
	while (index + 1 < newest) {
		const struct when middle = {PAST_BY_INDEX, .value = index + (newest - index) / 2};
		struct past_point p;

		if (ctl_ask_point(ctl, &middle, &p) != 0)
			return 0;
		if (p.stamp.index > index)
			newest = p.stamp.index;
		else
			index = middle.value;
	}
	return newest;
}

static int explain_gap(struct ctl *ctl, uint64_t index, const struct past_point *before)
{
	const struct when now = {PAST_BY_INDEX, .value = PAST_NOW};
	struct past_point newest;
	const int rc = ctl_ask_point(ctl, &now, &newest);

	if (rc != 0)
		return ctl_past_failed(ctl, "history", rc, false);
	return ctl_error(ctl, CTL_NO,
	                 "%" PRIu64 ": this version was not kept. The nearest points are %" PRIu64
	                 " before it and %" PRIu64 " after it",
	                 index, before->stamp.index,
	                 find_next_point(ctl, index, newest.stamp.index));
}

static struct {
	char key[FS_PATH_BYTES_MAX + 2];
	bool is_prefix;
} wanted;

void ctl_set_point_key(const char *key, bool is_prefix)
{
	(void)snprintf(wanted.key, sizeof(wanted.key), "%s", key);
	wanted.is_prefix = is_prefix;
}

static int find_exact_point(struct ctl *ctl, const char *text, const struct when *w,
                            uint64_t *point)
{
	const char *key = wanted.key;
	struct exact_search s = exact_search_key(w, fs_str_of(key), wanted.is_prefix);
	struct rfs_err why = {0};
	int rc;

	do {
		struct fs_result page;

		(void)ctl_ask(ctl, &s.op, &page);
		rc = exact_search_take(&s, &page);
	} while (rc == 1);
	*point = s.at;
	if (rc != 0)
		return rc == RFS_ENOTKEPT ? ctl_point_failed(ctl, text, rc)
		                          : ctl_past_failed(ctl, key, rc, false);
	if (s.at != 0)
		return CTL_DONE;
	(void)exact_search_explain(&s, &why);
	(void)ctl_error(ctl, CTL_NO, "%s: %s", text, why.msg);
	return ctl_error(ctl, CTL_NO,
	                 "retry with one of these. For a directory, you can also choose a path "
	                 "below it that has no frequently written files, such as logs");
}

int ctl_find_point(struct ctl *ctl, enum option_id option, const char *text, uint64_t *point)
{
	struct past_point found;
	struct when w;
	int rc = ctl_parse_when(ctl, option, text, &w);

	*point = PAST_NOW;
	if (rc != CTL_DONE || (w.by == PAST_BY_INDEX && w.value == PAST_NOW))
		return rc;
	if ((rc = ctl_ask_point(ctl, &w, &found)) != 0)
		return ctl_point_failed(ctl, text, rc);
	if (exact_needs_search(&w, &found) &&
	    (ctl->client == NULL || client_protocol_version(ctl->client) >= FEATURE_EXACT_TIMES))
		return find_exact_point(ctl, text, &w, point);
	if (!when_is_exact(&w, &found))
		return explain_gap(ctl, w.value, &found);
	*point = when_is_ahead(&w, &found) ? PAST_NOW : found.stamp.index;
	return CTL_DONE;
}

int ctl_take_at(struct ctl *ctl)
{
	const char *text = ctl_args_option(&ctl->args, OPT_AT);
	uint64_t point = PAST_NOW;
	const int status = text != NULL ? ctl_find_point(ctl, OPT_AT, text, &point) : CTL_DONE;

	ctl->at = ctl_at(point);
	return status;
}

int ctl_skip_unkept(struct ctl *ctl, const char *key, int code, uint64_t *skipped)
{
	if (code != RFS_ENOTKEPT && code != RFS_EDESTROYED)
		return code;
	(*skipped)++;
	ctl_warn(ctl, "%s: %s", key[0] != '\0' ? key : "/", rfs_strerror(code));
	return CTL_DONE;
}
