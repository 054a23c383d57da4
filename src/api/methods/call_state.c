/* The state of a call, and the queue that it is in. */
#include "call_priv.h"

#include <utlist.h>

void call_move_to_queue(struct call *c, struct call **queue)
{
	if (c->queue != NULL)
		DL_DELETE(*c->queue, c);
	c->queue = queue;
	if (queue != NULL)
		DL_APPEND(*queue, c);
}

void call_set_state(struct call *c, enum call_state state)
{
	struct calls *all = c->api->calls;

	if (c->state == CALL_READING)
		HASH_DEL(all->reading, c);
	budget_stop_waiting(&c->waiter);
	c->state = state;
	if (state == CALL_READING)
		HASH_ADD(hh, all->reading, id, sizeof(c->id), c);
}

void call_make_runnable(struct call *c)
{
	call_set_state(c, CALL_RUNNABLE);
	call_move_to_queue(c, &c->api->calls->ready);
}

bool call_may_read_any_key(const struct call *c)
{
	return c->api->opts.config->protocol_version_max >= FS_VERSION_0_2;
}
