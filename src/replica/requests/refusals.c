/* Keeps the sequence numbers of refused changes for each session. */
#include "refusals.h"

#include <stdlib.h>
#include "../../base/hash.h"
#include "../../base/mem.h"

#define REFUSALS_MAX 1024u /* the most refusals that are recorded for one session */

struct refused_session {
	uint64_t id;
	/* The client no longer waits for replies to changes with a lower sequence number than this. */
	uint64_t lowest;
	uint64_t *seqs; /* the sequence numbers of the refused changes, all >= `lowest` */
	size_t n, cap;
	UT_hash_handle hh;
};

static struct refused_session *find_session(const struct refusals *t, uint64_t id)
{
	struct refused_session *ses;

	HASH_FIND(hh, t->by_id, &id, sizeof(id), ses);
	return ses;
}

bool refusals_has(const struct refusals *t, const struct wire_request *r)
{
	const struct refused_session *ses = find_session(t, r->session);

	for (size_t i = 0; ses != NULL && i < ses->n; i++)
		if (ses->seqs[i] == r->seq)
			return true;
	return ses != NULL && r->seq < ses->lowest;
}

static void raise_lowest(struct refused_session *ses, uint64_t lowest)
{
	size_t kept = 0;

	if (lowest <= ses->lowest)
		return;
	ses->lowest = lowest;
	for (size_t i = 0; i < ses->n; i++)
		if (ses->seqs[i] >= lowest)
			ses->seqs[kept++] = ses->seqs[i];
	ses->n = kept;
}

bool refusals_add(struct refusals *t, const struct wire_request *r)
{
	struct refused_session *ses = find_session(t, r->session);

	if (ses == NULL) {
		ses = mem_zalloc(sizeof(*ses));
		ses->id = r->session;
		HASH_ADD(hh, t->by_id, id, sizeof(ses->id), ses);
	}
	raise_lowest(ses, r->lowest < r->seq ? r->lowest : r->seq);
	if (ses->n >= REFUSALS_MAX && r->seq != ses->lowest)
		return false;
	ses->seqs = mem_grow(ses->seqs, &ses->cap, ses->n + 1, sizeof(*ses->seqs));
	ses->seqs[ses->n++] = r->seq;
	return true;
}

void refusals_forget(struct refusals *t, bool (*is_open)(void *ctx, uint64_t session), void *ctx)
{
	struct refused_session *ses, *next;

	HASH_ITER (hh, t->by_id, ses, next) {
		if (is_open != NULL && is_open(ctx, ses->id))
			continue;
		HASH_DEL(t->by_id, ses);
		free(ses->seqs);
		free(ses);
	}
}
