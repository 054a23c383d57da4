/* Compares the states that a client has seen with those that this node has had. */
#include "seen_check.h"

#include <string.h>
#include "../../base/check.h"

static enum wire_seen_verdict judge_state(const struct seen_check *s,
                                          const struct wire_fingerprint *state)
{
	rfs_check(s->core != NULL && s->lineage != NULL);
	if (state->pos.index == 0)
		return WIRE_SEEN_FITS;
	if (state->pos.index > core_applied(s->core))
		return WIRE_SEEN_AHEAD;
	return lineage_compare(s->lineage, state) == LINEAGE_OTHER ? WIRE_SEEN_DIFFERS
	                                                           : WIRE_SEEN_FITS;
}

static enum wire_seen_verdict judge_all(struct seen_check *s)
{
	enum wire_seen_verdict worst = WIRE_SEEN_FITS;

	for (size_t i = 0; i < WIRE_SEEN_KINDS && s->is_open; i++) {
		const enum wire_seen_verdict verdict = judge_state(s, &s->seen[i]);

		worst = verdict > worst ? verdict : worst;
	}
	s->is_open = worst != WIRE_SEEN_FITS;
	return worst;
}

/* Everything that the client has seen was committed before it sent the request. So once a linearizable read that began
 * after the request has completed, the leader must have applied all of it. A state that is still missing then is
 * lost. */
struct wire_seen_answer seen_check_answer(struct seen_check *s, struct core *core,
                                          const struct lineage *lineage,
                                          const struct wire_status_request *q,
                                          uint64_t passed_round)
{
	struct wire_seen_answer a = {0};

	s->core = core;
	s->lineage = lineage;
	if (memcmp(s->seen, q->seen, sizeof(s->seen)) != 0) {
		memcpy(s->seen, q->seen, sizeof(s->seen));
		s->is_open = true;
		s->round = 0;
	}
	a.verdict = judge_all(s);
	if (!core_leads(s->core))
		return a;
	if (a.verdict == WIRE_SEEN_FITS) {
		a.session = q->session;
		outline_session_get_numbers(core_outline(s->core), q->session, &a.lowest, &a.seq);
	} else if (s->round != 0 && passed_round >= s->round) {
		a.verdict = WIRE_SEEN_LOST;
		lineage_get_fingerprint(s->lineage, &a.state);
	}
	return a;
}

bool seen_check_differs(struct seen_check *s)
{
	return judge_all(s) == WIRE_SEEN_DIFFERS;
}

void seen_check_get_news(struct seen_check *s, struct wire_fingerprint *out)
{
	if (s->core == NULL || !outline_has_store(core_outline(s->core)) ||
	    core_applied(s->core) <= s->sent ||
	    (s->is_open && judge_state(s, &s->seen[WIRE_SEEN_OWN]) != WIRE_SEEN_FITS))
		return;
	lineage_get_fingerprint(s->lineage, out);
	s->sent = out->pos.index;
}
