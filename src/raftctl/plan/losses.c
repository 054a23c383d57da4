/* Finds the files whose contents a command is about to overwrite or remove, and of which the history will keep no old
 * version. */
#include "../../model/key_table.h"
#include "../core/survey.h"
#include "../keys/own_rights.h"
#include "../keys/point.h"
#include "plan.h"

#define SURVEY_MS 2000u
/* If the old contents need less than 1/SMALL_PART of the history's size limit, assume that they fit, and skip the
 * costly plan_estimate_share(). */
#define SMALL_PART 256u
#define GRACE_MS   200u
/* Old contents of up to this many bytes are assumed to fit on the nodes' disks, so the nodes are not asked for their
 * free space. plan.needs_no_room overrides this. */
#define SURVEY_BYTES (1u << 20)

enum past_mode plan_history_mode(const struct access_table *t, enum past_mode mode,
                                 struct fs_str path)
{
	struct fs_str in_table;
	const bool is_in_table = key_table_has_path(path, &in_table);
	uint32_t len = 0;

	for (const struct access_dir *d = t->dirs; d < t->dirs + t->n_dirs && mode != PAST_OFF;
	     d++) {
		if (d->history == PAST_INHERIT || (d->path.len < len && d->history != PAST_OFF) ||
		    !(is_in_table ? key_table_is_within(in_table, d->path)
		                  : key_path_is_within(path, d->path)))
			continue;
		mode = d->history;
		len = d->path.len;
	}
	return mode;
}

/* If the history will certainly not keep the contents of `f`, returns the reason. Otherwise returns NULL. `mode` is the
 * cluster's default for what the history keeps. */
static const char *find_sure_loss(const struct ctl *ctl, const struct access_table *t,
                                  enum past_mode mode, const struct plan_file *f)
{
	if (ctl_is_too_large_to_keep(ctl, f->size))
		return ctl->keeps_large ? "the history does not keep files above 1.5 MiB"
		                        : "the history does not keep files above 1 MiB";
	mode = plan_history_mode(t, mode, fs_str_of(f->key));
	if (mode == PAST_OFF)
		return "the history is off in this directory";
	return mode == PAST_METADATA && f->size > 0
	               ? "the history keeps only metadata in this directory"
	               : NULL;
}

/* If the history has no room for `bytes` more of old file contents, returns the reason. Otherwise returns NULL. Sets
 * *keeps_some if a part of the contents will fit. */
static const char *find_shortage(const struct plan *plan, const struct past_status *history,
                                 uint64_t bytes, bool *keeps_some)
{
	const bool surveys = plan->needs_no_room || bytes > SURVEY_BYTES;
	const struct survey *s = surveys ? ctl_survey(plan->ctl, SURVEY_MS, GRACE_MS) : NULL;
	const char *why = history->is_full ? "the history is full" : NULL;
	uint64_t bytes_max = history->bytes_max;

	for (size_t i = 0; surveys && i < s->n; i++) {
		const struct wire_status *st = &s->nodes[i].status;

		if (!s->nodes[i].reachable || st->leader_id != st->node_id)
			continue;
		if (ctl_disk_is_full(st))
			why = "the disks are nearly full";
		if (st->history.bytes_max != 0)
			bytes_max = st->history.bytes_max;
	}
	ctl_surveys_end(plan->ctl);
	if (why != NULL || history->bytes + bytes <= bytes_max || bytes < bytes_max / SMALL_PART)
		return why;
	*keeps_some = true;
	if (bytes > bytes_max)
		return "these files are more than the history can hold";
	return bytes > plan_estimate_share(plan, bytes_max)
	               ? "these files are more than their share of the history"
	               : NULL;
}

/* If the history is off for the whole cluster, no loss is reported, because users then do not expect to get old
 * contents back. */
int plan_find_losses(struct plan *plan)
{
	struct plan_file *const end = plan->files + plan->n;
	struct past_status history = {.mode = PAST_OFF};
	struct own_rights rights;
	const char *shortage;
	bool keeps_some = false;
	uint64_t bytes = 0;
	int rc = own_rights_get(plan->ctl, &rights);

	if (rc == 0 && client_protocol_version(plan->ctl->client) >= FS_VERSION_0_2)
		rc = ctl_past_status(plan->ctl, &history);
	for (struct plan_file *f = plan->files; rc == 0 && history.mode != PAST_OFF && f < end;
	     f++) {
		if ((f->effects & PLAN_ENDS_CONTENTS) == 0)
			continue;
		f->loss = find_sure_loss(plan->ctl, rights.table, history.mode, f);
		plan->has_sure_loss |= ctl_is_too_large_to_keep(plan->ctl, f->size) ||
		                       (f->loss != NULL && !f->vanishes);
		if (f->loss == NULL && f->vanishes)
			f->loss =
			        "files that are owned or have a time to live are not brought back";
		bytes += f->loss == NULL ? f->size : 0;
	}
	shortage = bytes > 0 && !plan->has_snapshot
	                   ? find_shortage(plan, &history, bytes, &keeps_some)
	                   : NULL;
	for (struct plan_file *f = plan->files; f < end; f++) {
		if (f->loss != NULL || (f->effects & PLAN_ENDS_CONTENTS) == 0 || f->size == 0)
			continue;
		f->loss = shortage;
		f->may_stay = keeps_some;
	}
	own_rights_free(&rights);
	return rc;
}
