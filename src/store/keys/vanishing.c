/* Removes the files whose session or time to live has ended. */
#include "vanishing.h"

#include "../inodes/inode.h"
#include "../inodes/owner.h"
#include "../lifetime/load.h"
#include "../names/names.h"
#include "../names/prefetch.h"
#include "../names/report.h"
#include "removal.h"

static bool remove_names(struct store *s, struct store_inode *n, void *removal)
{
	struct store_name_copy oldest;

	if (n->attr.nlink == 0) { /* it is only open */
		store_owner_set(s, n, 0);
		store_ttl_set(s, n, 0);
		store_inode_save(s, n);
	}
	s->reports->removes_owned = true;
	while (store_names_load(s, n, &oldest, 1) == 1)
		(void)store_removal_add(s, removal, n, &oldest.name);
	s->reports->removes_owned = false;
	return true;
}

void store_remove_file(struct store *s, struct store_inode *n)
{
	struct store_removal r;

	store_removal_begin(&r, 0);
	(void)remove_names(s, n, &r);
	store_removal_end(s, &r);
}

/* Read the next files of a session into `inos`. Returns their number. */
static size_t read_owned(struct store *s, struct store_walk *w, uint64_t inos[STORE_PREFETCH_MAX])
{
	size_t n = 0;

	while (n < STORE_PREFETCH_MAX && store_walk_next(s, w) > 0)
		inos[n++] = w->key.second;
	if (n > 0)
		store_read_ahead_inodes(s, inos[0], inos[n - 1], n);
	store_prefetch_inodes(s, inos, n, true);
	return n;
}

void store_each_owned(struct store *s, uint64_t session,
                      bool (*each)(struct store *s, struct store_inode *n, void *ctx), void *ctx)
{
	uint64_t inos[STORE_PREFETCH_MAX];
	bool goes_on = true;
	struct store_inode n;
	struct store_walk w;

	if (store_owned_count(s, session) == 0)
		return;
	store_walk_range(s, &w, RECORD_OWNED, session, 1);
	for (size_t count; goes_on && (count = read_owned(s, &w, inos)) > 0;)
		for (size_t i = 0; goes_on && i < count; i++)
			goes_on = store_inode_load(s, inos[i], STORE_FAILED, &n) == 0 &&
			          each(s, &n, ctx);
	store_walk_close(&w);
}

void store_remove_owned(struct store *s, uint64_t session)
{
	const struct record_key count = record_key(RECORD_OWNED, session, 0);
	struct store_removal r;
	uint64_t left;

	store_removal_begin(&r, session);
	s->owners->uncounted = session;
	store_each_owned(s, session, remove_names, &r);
	s->owners->uncounted = 0;
	left = r.n_departing;
	store_removal_end(s, &r);
	if (left > 0)
		store_state_put_numbers(s, &count, &left, sizeof(left));
	else
		store_state_del(s, &count);
}
