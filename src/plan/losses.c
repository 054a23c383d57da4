/* Asks the cluster what its history keeps, and whether the history has space for the file contents that a command will
 * overwrite or remove. */
#include "../cluster/nodes.h"
#include "../cluster/own_rights.h"
#include "../cluster/points.h"
#include "../status/facts.h"
#include "plan.h"

#define SURVEY_MS 2000u
/* If the old contents need less than 1/SMALL_PART of the history's size limit, assume that they fit, and skip the
 * costly plan_estimate_share(). */
#define SMALL_PART 256u
#define GRACE_MS   200u
/* Old contents of up to this many bytes are assumed to fit on the nodes' disks, so the nodes are not asked for their
 * free space. plan.needs_no_room overrides this. */
#define SURVEY_BYTES (1u << 20)

/* If the history has no space for `bytes` more of old file contents, returns the reason. Otherwise returns NULL. Sets
 * *keeps_some if a part of the contents will fit. `s` is a running query of the nodes' status, or NULL. */
static const char *find_shortage(const struct plan *plan, const struct past_status *history,
                                 const struct survey *s, uint64_t bytes, bool *keeps_some)
{
	const char *why = history->is_full ? "the history is full" : NULL;
	uint64_t bytes_max = history->bytes_max;

	while (s != NULL && s->pending > 0 &&
	       cluster_await_event(plan->cluster, SURVEY_MS, CLUSTER_NO_DEADLINE))
		continue;
	for (size_t i = 0; s != NULL && i < s->n; i++) {
		const struct wire_status *st = &s->nodes[i].status;

		if (!s->nodes[i].reachable || st->leader_id != st->node_id)
			continue;
		if (status_disk_is_full(st))
			why = "the disks are nearly full";
		if (st->history.bytes_max != 0)
			bytes_max = st->history.bytes_max;
	}
	if (why != NULL || history->bytes + bytes <= bytes_max || bytes < bytes_max / SMALL_PART)
		return why;
	*keeps_some = true;
	if (bytes > bytes_max)
		return "these files are more than the history can hold";
	return bytes > plan_estimate_share(plan, bytes_max)
	               ? "these files are more than their share of the history"
	               : NULL;
}

static bool needs_survey(const struct plan *plan)
{
	uint64_t bytes = 0;

	for (const struct plan_file *f = plan->files; f < plan->files + plan->n; f++)
		bytes += (f->effects & PLAN_ENDS_CONTENTS) != 0 ? f->size : 0;
	return plan->cluster->client != NULL && !plan->has_snapshot &&
	       bytes > (plan->needs_no_room ? 0 : SURVEY_BYTES);
}

/* If the history is off for the whole cluster, no loss is reported, because users then do not expect to get old
 * contents back. */
int plan_find_losses(struct plan *plan)
{
	struct plan_file *const end = plan->files + plan->n;
	struct past_status history = {.mode = PAST_OFF};
	const struct survey *survey =
	        needs_survey(plan) ? cluster_survey_start(plan->cluster, SURVEY_MS, GRACE_MS)
	                           : NULL;
	struct own_rights rights;
	const char *shortage = NULL;
	bool keeps_some = false;
	uint64_t bytes = 0;
	int rc;

	/* Fetch the access rules and the history's status again. They may have changed while the command was reading
	 * its input or waiting for the user. */
	cluster_send_ahead(plan->cluster, &(struct fs_op){.kind = FS_OP_PAST_LIST});
	rc = own_rights_get(plan->cluster, &rights);
	if (rc == 0)
		rc = cluster_history_status(plan->cluster, &history);
	if (rc == 0 && history.mode != PAST_OFF)
		bytes = plan_judge_losses(plan, rights.table, history.mode);
	if (bytes > 0 && !plan->has_snapshot)
		shortage = find_shortage(plan, &history, survey, bytes, &keeps_some);
	for (struct plan_file *f = plan->files; f < end; f++) {
		if (f->loss != NULL || (f->effects & PLAN_ENDS_CONTENTS) == 0 || f->size == 0)
			continue;
		f->loss = shortage;
		f->may_stay = keeps_some;
	}
	if (survey != NULL)
		cluster_surveys_end(plan->cluster);
	own_rights_free(&rights);
	return rc;
}
