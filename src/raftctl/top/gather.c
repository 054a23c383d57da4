/* Asks the nodes for their reports. */
#include <errno.h>
#include <stdio.h>
#include "top.h"

static void on_answer(void *node, int code, const char *)
{
	struct top_node *n = node;

	if (code == 0)
		n->state = TOP_NODE_ANSWERED;
	else if (code == -EAGAIN)
		n->state = TOP_NODE_WITHOUT_DATA;
	else
		n->state = TOP_NODE_SILENT;
}

static bool is_witness(const struct survey *s, const struct survey_node *n)
{
	const struct wire_status *members = survey_membership(s);
	const struct wire_member *m = members != NULL ? survey_member_of(members, n->at.id) : NULL;

	return n->reachable ? n->status.is_witness : m != NULL && m->is_witness;
}

void top_round_begin(struct top_round *r, struct cluster *c, const struct survey *s)
{
	const uint64_t timeout_ms = 2 * (ACTIVITY_ANSWER_MS + client_slack_ms(c->client));
	const struct survey_node *nodes[SURVEY_NODES_MAX];
	const size_t n_nodes = survey_sort_nodes(s, nodes);

	if (survey_refused(s, &r->refusal))
		return;
	for (size_t i = 0; i < n_nodes; i++) {
		const char *name = survey_name_of(s, nodes[i]->at.id);
		struct top_node *n = &r->nodes[r->n_nodes];

		if (is_witness(s, nodes[i]))
			continue;
		r->n_nodes++;
		*n = (struct top_node){.id = nodes[i]->at.id, .state = TOP_NODE_ASKED};
		(void)snprintf(n->host, sizeof(n->host), "%s", name);
		if (!nodes[i]->reachable)
			n->state = TOP_NODE_SILENT;
		else
			client_ask_top(c->client, &nodes[i]->at, timeout_ms, &n->report, on_answer,
			               n);
	}
}

bool top_round_is_pending(const struct top_round *r)
{
	for (size_t i = 0; i < r->n_nodes; i++)
		if (r->nodes[i].state == TOP_NODE_ASKED)
			return true;
	return false;
}

void top_round_end(struct top_round *r)
{
	for (struct top_node *n = r->nodes; n < r->nodes + r->n_nodes; n++) {
		if (n->state != TOP_NODE_ANSWERED)
			continue;
		if (summary_add_report(&r->summary, n->host, n->report.data, n->report.len))
			r->n_answered++;
		else
			n->state = TOP_NODE_SILENT;
	}
}

void top_round_free(struct top_round *r)
{
	summary_free(&r->summary);
	while (r->n_nodes > 0)
		buf_free(&r->nodes[--r->n_nodes].report);
	r->n_answered = 0;
	r->refusal.code = 0;
}
