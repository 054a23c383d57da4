/* Finds the locks that keep other programs waiting. */
#include "../contention.h"

#include "../records/authors.h"
#include "lock.h"

void store_list_awaited_files(const struct store *s, struct buf *inos)
{
	for (const struct lock_file *f = s->locks->files; f != NULL; f = f->hh.next)
		if (f->waiting != NULL)
			buf_put(inos, &f->ino, sizeof(f->ino));
}

static bool is_shared(const struct lock *l)
{
	return (l->r.flags & RECORD_LOCK_SHARED) != 0;
}

/* The store does not know which lock a refused attempt was for. An exclusive lock is the most likely obstacle. */
static const struct lock *find_other_holder(const struct lock_file *f, const struct store_locker *p)
{
	const struct lock *found = NULL;

	for (const struct lock *l = f->held; l != NULL; l = l->next) {
		if (l->r.session == p->session && l->r.pid == p->pid)
			continue;
		if (!is_shared(l))
			return l;
		found = l;
	}
	return found;
}

static struct store_locker locker_of(const struct store *s, const struct lock *l)
{
	return (struct store_locker){l->r.session, l->r.pid, lock_requester(s, &l->r)};
}

bool store_find_contention(const struct store *s, uint64_t ino, struct store_contention *c)
{
	const struct lock_file *f = lock_file_find(s, ino);
	const struct lock *held;

	if (f == NULL)
		return false;
	held = f->waiting != NULL ? lock_blocker(f, &f->waiting->r)
	                          : find_other_holder(f, &c->waiter);
	if (held == NULL)
		return false;
	if (f->waiting != NULL)
		c->waiter = locker_of(s, f->waiting);
	c->holder = locker_of(s, held);
	c->is_shared = is_shared(held);
	c->n_waiting = (uint32_t)f->n_waiting;
	return true;
}
