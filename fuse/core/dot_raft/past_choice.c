/* Parses the user's name for a state in the history, and explains why the history does not have it. */
#include "past_choice.h"

#include <errno.h>
#include <time.h>
#include "../../../src/base/log.h"
#include "../../../src/base/time_zone.h"

int past_choice_parse(const char *text, int64_t now_ns, struct when *out, struct rfs_err *err)
{
	if (when_parse(fs_str_of(text), now_ns, out))
		return 0;
	if (when_explain_local_time(fs_str_of(text), now_ns, err))
		return err->code = -ENOENT;
	return rfs_err_set(err, -ENOENT,
	                   "not the name of a snapshot, an index, or a time such as yesterday, "
	                   "2h-ago or 2026-12-24T18:00");
}

int past_choice_take(const struct when *w, const struct fs_result *res, struct past_point *found,
                     struct rfs_err *err)
{
	struct reader rd = reader_of(res->data, res->data_len);

	if (res->err == -ENOENT)
		return rfs_err_set(err, -ENOENT,
		                   "no snapshot has this name; 'raftctl snapshot list' shows them");
	if (res->err == -ERANGE)
		return rfs_err_set(err, -ENOENT, "the log has not reached this index yet");
	if (res->err != 0)
		return res->err;
	if (!past_point_next(&rd, found) || found->stamp.index == 0)
		return RFS_EPROTO;
	return exact_needs_search(w, found);
}

void past_choice_explain(const struct fs_result *list, struct rfs_err *err)
{
	struct reader rd = reader_of(list->data, list->data_len);
	struct past_status status = {.mode = PAST_ON};
	char date[32] = "";
	struct tm tm;

	if (list->err == 0 && past_status_next(&rd, &status) && status.oldest_index != 0 &&
	    localtime_r(&(time_t){status.oldest_ns / 1000000000}, &tm) != NULL)
		(void)strftime(date, sizeof(date), "%Y-%m-%d %H:%M:%S", &tm);
	if (status.mode == PAST_OFF)
		(void)rfs_err_set(err, RFS_ENOTKEPT,
		                  "the history is off; 'raftctl history on' starts it");
	else if (date[0] != '\0')
		(void)rfs_err_set(err, RFS_ENOTKEPT,
		                  "the history begins later, with point %llu at %s%s",
		                  ull(status.oldest_index), date, time_zone_suffix());
	else
		(void)rfs_err_set(err, RFS_ENOTKEPT, "the history does not reach back that far");
}
