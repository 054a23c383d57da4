/* A table of client sessions, sorted by the time when each client last sent something. */
#include "session_table.h"

#include <stdlib.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/hash.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"

struct session_entry {
	uint64_t id, timeout_ms, heard_ms, proposed;
	bool is_ending;
	bool is_silent; /* its timeout has passed, and has not begun again since */
	struct session_entry *prev, *next;
	UT_hash_handle hh;
};

static struct session_entry *find_session(const struct session_table *t, uint64_t id)
{
	struct session_entry *e;

	HASH_FIND(hh, t->by_id, &id, sizeof(id), e);
	return e;
}

static void move_to_end(struct session_table *t, struct session_entry *e, uint64_t now_ms)
{
	e->heard_ms = now_ms;
	e->is_silent = false;
	DL_DELETE(t->oldest, e);
	DL_APPEND(t->oldest, e);
}

void session_table_add(struct session_table *t, uint64_t id, uint64_t timeout_ms, uint64_t now_ms)
{
	struct session_entry *e = find_session(t, id);

	if (e == NULL) {
		e = mem_zalloc(sizeof(*e));
		e->id = id;
		HASH_ADD(hh, t->by_id, id, sizeof(e->id), e);
		DL_APPEND(t->oldest, e);
		t->n++;
	}
	e->timeout_ms = timeout_ms;
	move_to_end(t, e, now_ms);
	if (t->timeout_min_ms == 0 || timeout_ms < t->timeout_min_ms)
		t->timeout_min_ms = timeout_ms;
}

void session_table_remove(struct session_table *t, uint64_t id)
{
	struct session_entry *e = find_session(t, id);

	if (e == NULL)
		return;
	rfs_check(t->n > 0);
	HASH_DEL(t->by_id, e);
	DL_DELETE(t->oldest, e);
	free(e);
	if (--t->n == 0)
		t->timeout_min_ms = 0;
}

void session_table_clear(struct session_table *t)
{
	while (t->oldest != NULL)
		session_table_remove(t, t->oldest->id);
	rfs_check(t->n == 0 && t->by_id == NULL);
}

void session_table_heard(struct session_table *t, uint64_t id, uint64_t now_ms)
{
	struct session_entry *e = find_session(t, id);

	if (e != NULL)
		move_to_end(t, e, now_ms);
}

void session_table_heard_all(struct session_table *t, uint64_t now_ms)
{
	struct session_entry *e;

	DL_FOREACH (t->oldest, e) {
		e->heard_ms = now_ms;
		e->is_silent = false;
	}
}

void session_table_set_proposed(struct session_table *t, uint64_t id, uint64_t seq)
{
	struct session_entry *e = find_session(t, id);

	if (e != NULL && seq > e->proposed)
		e->proposed = seq;
}

uint64_t session_table_proposed(const struct session_table *t, uint64_t id)
{
	const struct session_entry *e = find_session(t, id);

	return e != NULL ? e->proposed : 0;
}

bool session_table_has_silent(const struct session_table *t, uint64_t now_ms)
{
	const struct session_entry *e = t->oldest;

	for (; e != NULL && now_ms > e->heard_ms + t->timeout_min_ms; e = e->next)
		if (now_ms > e->heard_ms + e->timeout_ms)
			return true;
	return false;
}

void session_table_each_silent(struct session_table *t, uint64_t now_ms,
                               void (*each)(void *ctx, uint64_t id), void *ctx)
{
	struct session_entry *e = t->oldest, *last = e != NULL ? e->prev : NULL, *next;

	for (; e != NULL && now_ms > e->heard_ms + t->timeout_min_ms; e = next) {
		next = e != last ? e->next : NULL;
		if (now_ms <= e->heard_ms + e->timeout_ms)
			continue;
		move_to_end(t, e, max_u64(now_ms, t->oldest->prev->heard_ms));
		e->is_ending = e->is_silent = true;
		each(ctx, e->id);
	}
}

void session_table_each_still_silent(struct session_table *t, void (*each)(void *ctx, uint64_t id),
                                     void *ctx)
{
	struct session_entry *e, *next;

	DL_FOREACH_SAFE (t->oldest, e, next)
		if (e->is_silent)
			each(ctx, e->id);
}

uint64_t session_table_oldest(const struct session_table *t)
{
	return t->oldest != NULL ? t->oldest->id : 0;
}

bool session_table_is_ending(const struct session_table *t, uint64_t id)
{
	const struct session_entry *e = find_session(t, id);

	return e != NULL && e->is_ending;
}

uint64_t session_table_left_ms(const struct session_table *t, uint64_t id, uint64_t now_ms)
{
	const struct session_entry *e = find_session(t, id);

	return e != NULL && now_ms < e->heard_ms + e->timeout_ms
	               ? e->heard_ms + e->timeout_ms - now_ms
	               : 0;
}
