/* Compares the fingerprints of a client with the past of this node. */
#include "seen_check.h"

#include <string.h>
#include "replica_priv.h"

static enum wire_seen_verdict judge_state(struct replica *r, const struct wire_fingerprint *state)
{
	if (state->pos.index == 0)
		return WIRE_SEEN_FITS;
	if (state->pos.index > core_applied(r->core))
		return WIRE_SEEN_AHEAD;
	return replica_contradicts(r, state) ? WIRE_SEEN_DIFFERS : WIRE_SEEN_FITS;
}

static enum wire_seen_verdict judge_all(struct seen_check *s, struct replica *r)
{
	enum wire_seen_verdict worst = WIRE_SEEN_FITS;

	for (size_t i = 0; i < WIRE_SEEN_KINDS && s->is_open; i++) {
		const enum wire_seen_verdict verdict = judge_state(r, &s->seen[i]);

		worst = verdict > worst ? verdict : worst;
	}
	s->is_open = worst != WIRE_SEEN_FITS;
	return worst;
}

/* The client's states were committed before it asked. So a node has applied them when it has passed a read
 * round that began after the question. */
struct wire_seen_answer seen_check_answer(struct seen_check *s, struct replica *r,
                                          const struct wire_status_request *q)
{
	struct wire_seen_answer a = {0};

	if (memcmp(s->seen, q->seen, sizeof(s->seen)) != 0) {
		memcpy(s->seen, q->seen, sizeof(s->seen));
		s->is_open = true;
		s->round = 0;
	}
	a.verdict = judge_all(s, r);
	if (!core_leads(r->core))
		return a;
	if (a.verdict == WIRE_SEEN_FITS) {
		a.session = q->session;
		store_session_get_numbers(core_store(r->core), q->session, &a.lowest, &a.seq);
	} else if (s->round != 0 && reads_passed_round(r->reads) >= s->round) {
		a.verdict = WIRE_SEEN_LOST;
		replica_get_fingerprint(r, &a.state);
	} else {
		const uint64_t round = reads_request_round(r->reads);

		s->round = s->round != 0 ? s->round : round;
	}
	return a;
}

bool seen_check_differs(struct seen_check *s, struct replica *r)
{
	return judge_all(s, r) == WIRE_SEEN_DIFFERS;
}

void seen_check_get_news(struct seen_check *s, struct replica *r, struct wire_fingerprint *out)
{
	if (core_store(r->core) == NULL || core_applied(r->core) <= s->sent ||
	    (s->is_open && judge_state(r, &s->seen[WIRE_SEEN_OWN]) != WIRE_SEEN_FITS))
		return;
	replica_get_fingerprint(r, out);
	/* A lock is granted in the middle of an entry, when the store's digest is that of no state. */
	if (!lineage_find_digest(r->lineage, out->pos.index, &out->digest))
		out->digest = 0;
	s->sent = out->pos.index;
}
