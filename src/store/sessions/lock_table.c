/* The tables of locks in memory, and the record (K) of each lock. Each change is made in both. */
#include "lock_table.h"

#include <stdlib.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../records/authors.h"
#include "session.h"

struct past_stamp lock_requester(const struct store *s, const struct record_lock *r)
{
	const struct record_stamp stamp = {.author = r->author,
	                                   .author_uid = r->author_uid,
	                                   .source = {.program = r->program, .user = r->user}};

	return store_stamp_export(s, &stamp);
}

/* ---- files and holders ---- */

struct lock_file *lock_file_find(const struct store *s, uint64_t ino)
{
	struct lock_file *f;

	HASH_FIND(hh, s->locks->files, &ino, sizeof(ino), f);
	return f;
}

struct lock_file *lock_file_get(struct store *s, uint64_t ino)
{
	struct lock_file *f = lock_file_find(s, ino);

	if (f == NULL) {
		f = mem_zalloc(sizeof(*f));
		f->ino = ino;
		HASH_ADD(hh, s->locks->files, ino, sizeof(f->ino), f);
	}
	return f;
}

void lock_file_trim(struct store *s, struct lock_file *f)
{
	if (f->n_held + f->n_waiting > 0 || f->suspended != NULL)
		return;
	HASH_DELETE(hh, s->locks->files, f);
	free(f);
}

struct lock_holder *lock_holder_find(const struct store *s, uint64_t session)
{
	struct lock_holder *h;

	HASH_FIND(hh, s->locks->holders, &session, sizeof(session), h);
	return h;
}

static struct lock_holder *holder_get(struct store *s, uint64_t session)
{
	struct lock_holder *h = lock_holder_find(s, session);

	if (h == NULL) {
		h = mem_zalloc(sizeof(*h));
		h->session = session;
		HASH_ADD(hh, s->locks->holders, session, sizeof(h->session), h);
	}
	return h;
}

void lock_holder_free(struct store *s, struct lock_holder *h)
{
	rfs_check(h->n == 0);
	HASH_DELETE(hh, s->locks->holders, h);
	free(h);
}

/* ---- locks ---- */

void lock_save(struct store *s, struct lock *l)
{
	struct record_key k = record_key(RECORD_LOCK, l->ino, l->id);

	rfs_check(l->r.first <= l->r.last && l->r.last <= RECORD_LOCK_LAST_MAX);
	rfs_check(((l->r.flags & RECORD_LOCK_WAITS) != 0) == (l->r.token == 0));
	store_state_put_numbers(s, &k, &l->r, record_lock_bytes(&l->r));
}

static struct lock *new_lock(struct store *s, struct lock_file *f, uint64_t id,
                             const struct record_lock *r)
{
	struct lock_holder *h = holder_get(s, r->session);
	struct lock *l = mem_alloc(sizeof(*l));

	*l = (struct lock){f->ino, id, *r, .holder = h};
	if (lock_waits(&l->r)) {
		DL_APPEND(f->waiting, l);
		DL_APPEND2(h->waiting, l, holder_prev, holder_next);
		f->n_waiting++;
		h->n_waiting++;
	} else if (lock_is_suspended(&l->r)) {
		DL_APPEND(f->suspended, l);
		DL_APPEND2(h->held, l, holder_prev, holder_next);
	} else {
		DL_APPEND(f->held, l);
		DL_APPEND2(h->held, l, holder_prev, holder_next);
		f->n_held++;
		h->n_reserved += lock_is_reserved(&l->r);
	}
	h->n++;
	s->locks->n++;
	return l;
}

void lock_add(struct store *s, struct lock_file *f, uint64_t id, const struct record_lock *r)
{
	lock_save(s, new_lock(s, f, id, r));
}

void lock_remove(struct store *s, struct lock_file *f, struct lock *l)
{
	struct record_key k = record_key(RECORD_LOCK, l->ino, l->id);
	struct lock_holder *h = l->holder;

	if (lock_waits(&l->r)) {
		DL_DELETE(f->waiting, l);
		DL_DELETE2(h->waiting, l, holder_prev, holder_next);
		f->n_waiting--;
		h->n_waiting--;
	} else if (lock_is_suspended(&l->r)) {
		DL_DELETE(f->suspended, l);
		DL_DELETE2(h->held, l, holder_prev, holder_next);
	} else {
		DL_DELETE(f->held, l);
		DL_DELETE2(h->held, l, holder_prev, holder_next);
		f->n_held--;
		h->n_reserved -= lock_is_reserved(&l->r);
	}
	h->n--;
	s->locks->n--;
	free(l);
	store_state_del(s, &k);
}

void lock_replace(struct store *s, struct lock_file *f, struct lock *l, const struct record_lock *r)
{
	const uint64_t id = l->id;

	rfs_check(r != &l->r);
	lock_remove(s, f, l);
	lock_add(s, f, id, r);
}

uint64_t store_locks_count(const struct store *s)
{
	return s->locks->n;
}

/* ---- at open ---- */

/* Load a lock when the store is opened. Waiting requests are read in the order of their ids, in
 * which they arrived, so they wait in the same order as before. */
const char *store_lock_load(struct store *s, const struct store_walk *w, void *)
{
	struct record_lock r;
	const char *bad = record_get_lock(w->value, w->key.second, &r);

	if (bad != NULL)
		return bad;
	if (!store_session_exists(s, r.session))
		return "this lock belongs to a session that does not exist";
	if (lock_is_suspended(&r) == store_session_known(s, r.session))
		return "this lock and its session disagree about whether the session is suspended";
	(void)new_lock(s, lock_file_get(s, w->key.first), w->key.second, &r);
	return NULL;
}

void store_locks_free_all(struct store *s)
{
	struct lock_holder *h, *next_holder;
	struct lock_file *f, *next_file;
	struct lock *l, *next;

	HASH_ITER (hh, s->locks->files, f, next_file) {
		DL_CONCAT(f->held, f->waiting);
		DL_CONCAT(f->held, f->suspended);
		DL_FOREACH_SAFE (f->held, l, next)
			free(l);
		HASH_DELETE(hh, s->locks->files, f);
		free(f);
	}
	HASH_ITER (hh, s->locks->holders, h, next_holder) {
		HASH_DELETE(hh, s->locks->holders, h);
		free(h);
	}
}
