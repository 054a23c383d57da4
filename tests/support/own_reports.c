#include "own_reports.h"

static void derive_report(struct wire_status *st)
{
	struct wire_health *report = &st->reports[0];

	*report = (struct wire_health){.id = st->node_id,
	                               .term = st->term,
	                               .leader_id = st->leader_id,
	                               .last = {st->last, st->last_term},
	                               .conf_index = st->conf_index,
	                               .room = st->room,
	                               .disk_hangs = st->disk_hangs,
	                               .is_damaged = st->is_damaged,
	                               .is_diverged = st->is_diverged,
	                               .is_rolled_back = st->is_rolled_back,
	                               .needs_witness = st->needs_witness};
	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++)
		if (m->id != st->node_id && m->up)
			report->contacts[report->n_contacts++] = (struct wire_contact){
			        .id = m->id, .is_linked = true, .lags = m->lags || m->snapshot};
}

struct survey *survey_derive_reports(struct survey *s)
{
	for (struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (n->reachable && n->status.n_reports == 0)
			derive_report(&n->status);
	return s;
}
