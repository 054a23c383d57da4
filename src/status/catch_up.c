/* Finds and describes the progress of a node that is catching up. */
#include "catch_up.h"

#include <stdio.h>
#include "../base/log.h"
#include "../base/progress.h"
#include "../client/health/view.h"

static bool is_receiving(const struct survey *s, raft_id id)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		for (size_t i = 0; n->reachable && i < n->status.n_reports; i++)
			if (wire_find_link(&n->status.reports[i], id).is_moving)
				return true;
	return false;
}

struct catch_up catch_up_of(const struct survey *s, raft_id id)
{
	const struct wire_status *st = view_members(s);
	const struct wire_member *m = survey_member_of(st, id);
	const struct survey_node *own = survey_answer_of(s, id);

	/* Find out whether some node is sending a Raft snapshot to node `id`. Check all nodes, because a leader that
	 * has stepped down still finishes its transfer. */
	for (size_t i = 0; i < s->n; i++) {
		const struct wire_member *to = survey_member_of(&s->nodes[i].status, id);

		if (to != NULL && to->snapshot && to->up)
			return (struct catch_up){true, to->snapshot_sent, to->snapshot_bytes,
			                         false};
	}
	if (m == NULL || st->leader_id == 0)
		return (struct catch_up){0};
	return (struct catch_up){false, own != NULL ? own->status.applied : m->match, st->commit,
	                         is_receiving(s, id)};
}

const char *catch_up_describe(const struct catch_up *c, char out[CATCH_UP_TEXT_BYTES])
{
	const size_t size = CATCH_UP_TEXT_BYTES;
	char done[32], total[32];

	progress_format_bytes(c->done, done, sizeof(done));
	progress_format_bytes(c->total, total, sizeof(total));
	if (c->total == 0)
		(void)snprintf(out, size,
		               c->is_snapshot ? "receiving a snapshot" : "waiting for a leader");
	else if (!c->is_snapshot)
		(void)snprintf(out, size, "applied %llu of %llu log entries%s", ull(c->done),
		               ull(c->total), c->is_moving ? "; more are on the way" : "");
	else if (c->done >= c->total)
		(void)snprintf(out, size, "received %s", done);
	else
		(void)snprintf(out, size, "received %s of about %s (%u %%)", done, total,
		               (unsigned)(100 * (double)c->done / (double)c->total));
	return out;
}
