/* Lets the changes of many busy writers share one message. */
#include "gathering.h"

#include "../../model/op_table.h"

/* Whether `r` is a change that may be delayed for batching. Locking and unlocking may not, because other hosts may be
 * waiting for the lock. */
static bool is_ordinary_change(const struct client_req *r)
{
	return r->owner == REQ_OF_CALLER && req_is_change(r) &&
	       !fs_op_has(r->op->kind, FS_SETS_LOCK);
}

static void forget_late_writers(struct gathering *g, uint64_t now_ms)
{
	if (now_ms >= g->replied_ms + GATHERING_WAIT_MS)
		g->expected = 0;
}

void gathering_note_reply(struct gathering *g, const struct client_req *r, uint64_t now_ms)
{
	if (!is_ordinary_change(r))
		return;
	forget_late_writers(g, now_ms);
	g->expected++;
	g->replied_ms = now_ms;
}

bool gathering_holds(struct gathering *g, const struct client_req *outbox, uint64_t now_ms)
{
	bool is_urgent = outbox == NULL;
	uint64_t bytes = 0;
	unsigned n = 0;

	for (const struct client_req *r = outbox; r != NULL && n < g->expected; r = r->next) {
		const bool is_new_change = is_ordinary_change(r) && !r->sent;

		is_urgent |= !is_new_change;
		n += is_new_change;
		bytes += r->op->write.data_len;
	}
	if (g->until_ms == 0)
		g->until_ms = g->replied_ms + GATHERING_WAIT_MS;
	if (now_ms >= g->until_ms)
		g->expected = 0;
	if (!is_urgent && g->expected >= GATHERING_WRITERS_MIN && n < g->expected &&
	    n < GATHERING_CHANGES_MAX && bytes < GATHERING_BYTES_MAX)
		return true;
	g->expected = n < g->expected ? g->expected - n : 0;
	g->until_ms = 0;
	return false;
}
