/* Measures the clock offsets of the nodes. The first status replies also include the time for connecting, so this file
 * asks again over the open connections. */
#include "../../base/minmax.h"
#include "../../cluster/nodes.h"
#include "gather.h"

#define ROUNDS_MAX  10u
#define PAUSE_MS    10u   /* lets a short burst of load pass before the next round */
#define PATIENCE_MS 1000u /* for all rounds together */
#define PRECISE_MS  4     /* a range of this width needs no further round */

/* Whether `round` still waits for a node whose clock is being measured. A node that did not respond before would
 * use up the time of all rounds. */
static bool awaits_reply(const struct facts *f, const struct survey *round)
{
	for (const struct survey_node *n = round->nodes; n < round->nodes + round->n; n++)
		if (!n->done && !n->hidden &&
		    (n->at.id == 0 || facts_answer_of(f, n->at.id) != NULL))
			return true;
	return false;
}

static void add_replies(struct facts *f, const struct survey *round)
{
	for (size_t i = 0; i < f->survey->n; i++) {
		const struct survey_node *first = &f->survey->nodes[i];

		for (const struct survey_node *n = round->nodes; n < round->nodes + round->n; n++)
			if (first->reachable && n->at.id == first->at.id &&
			    config_same_address(&n->at, &first->at))
				clock_offset_add_reply(&f->clocks[i], n);
	}
}

/* A witness never sets file times, and each round needs a new connection to it. So its first reply is enough. */
static bool are_clocks_precise(const struct facts *f)
{
	for (size_t i = 0; i < f->survey->n; i++)
		if (f->clocks[i].max_ms - f->clocks[i].min_ms > PRECISE_MS &&
		    !f->survey->nodes[i].hidden && !f->survey->nodes[i].status.is_witness)
			return false;
	return true;
}

void gather_clocks(struct facts *f, struct cluster *c, uint64_t timeout_ms)
{
	const uint64_t deadline_ms = cluster_now_ms(c) + min_u64(timeout_ms, PATIENCE_MS);

	add_replies(f, f->survey);
	for (unsigned i = 0;
	     i < ROUNDS_MAX && !are_clocks_precise(f) && cluster_pause(c, PAUSE_MS, deadline_ms);
	     i++) {
		struct survey *round = cluster_survey_start(c, timeout_ms, timeout_ms);

		while (awaits_reply(f, round) && cluster_await_event(c, PAUSE_MS, deadline_ms))
			continue;
		add_replies(f, round);
		survey_end(round);
	}
}
