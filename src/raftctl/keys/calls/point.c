/* Reads the options that name a point in the history. */
#include "point.h"

#include "../../../base/clock.h"

int ctl_need_history(struct ctl *ctl, struct past_status *st)
{
	struct failure f = {0};

	(void)cluster_need_history(ctl->cluster, st, &f);
	return ctl_report(ctl, &f);
}

int ctl_point_failed(struct ctl *ctl, const char *text, int code)
{
	struct failure f = {0};

	(void)cluster_explain_point(ctl->cluster, text, code, &f);
	return ctl_report(ctl, &f);
}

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
		         option_name(option), text, shown_local_date(now_ns).text);
	return CTL_DONE;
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

int ctl_find_point(struct ctl *ctl, enum option_id option, const char *text, uint64_t *point)
{
	struct cluster_moment m = {.text = text, .key = wanted.key, .is_prefix = wanted.is_prefix};
	struct failure f = {0};

	*point = PAST_NOW;
	if (ctl_parse_when(ctl, option, text, &m.when) != CTL_DONE)
		return CTL_USAGE;
	(void)cluster_find_point(ctl->cluster, &m, point, &ctl->dialog, &f);
	return ctl_report(ctl, &f);
}

int ctl_take_at(struct ctl *ctl)
{
	const char *text = ctl_args_option(&ctl->args, OPT_AT);
	uint64_t point = PAST_NOW;
	const int status = text != NULL ? ctl_find_point(ctl, OPT_AT, text, &point) : CTL_DONE;

	ctl->cluster->at = cluster_at(point);
	return status;
}
