/* Asks the cluster what its history keeps, and whether it has room for the contents that a command will end. */
#include "../core/survey.h"
#include "../../model/features.h"
#include "../keys/calls/own_rights.h"
#include "../keys/calls/point.h"
#include "plan.h"

#define SURVEY_MS 2000u
/* If the old contents need less than 1/SMALL_PART of the history's size limit, assume that they fit, and skip the
 * costly plan_estimate_share(). */
#define SMALL_PART 256u
#define GRACE_MS   200u
/* Old contents of up to this many bytes are assumed to fit on the nodes' disks, so the nodes are not asked for their
 * free space. plan.needs_no_room overrides this. */
#define SURVEY_BYTES (1u << 20)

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
		if (status_disk_is_full(st))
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
static void mark_losses(struct plan *plan, const struct access_table *rules,
                        const struct past_status *history)
{
	struct plan_file *const end = plan->files + plan->n;
	const uint64_t bytes =
	        history->mode != PAST_OFF ? plan_judge_losses(plan, rules, history->mode) : 0;
	bool keeps_some = false;
	const char *shortage = bytes > 0 && !plan->has_snapshot
	                               ? find_shortage(plan, history, bytes, &keeps_some)
	                               : NULL;

	for (struct plan_file *f = plan->files; f < end; f++) {
		if (f->loss != NULL || (f->effects & PLAN_ENDS_CONTENTS) == 0 || f->size == 0)
			continue;
		f->loss = shortage;
		f->may_stay = keeps_some;
	}
}

int plan_find_losses(struct plan *plan)
{
	struct past_status history = {.mode = PAST_OFF};
	struct own_rights rights;
	int rc;

	if (plan->rules != NULL) {
		mark_losses(plan, plan->rules, plan->history);
		return 0;
	}
	rc = own_rights_get(plan->ctl, &rights);
	if (rc == 0 && client_protocol_version(plan->ctl->client) >= FEATURE_HISTORY)
		rc = ctl_past_status(plan->ctl, &history);
	if (rc == 0)
		mark_losses(plan, rights.table, &history);
	own_rights_free(&rights);
	return rc;
}
