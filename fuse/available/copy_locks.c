/* Lists the cluster's locks before the mount updates its local copy of the files. */
#include "copy_locks.h"

#define PAGE_BYTES FS_READ_BYTES_MAX

static void on_page(void *ctx, const struct fs_result *res);

static void request_page(struct copy_locks *l, const struct fs_lock *after)
{
	const struct fs_op op = {
	        .kind = FS_OP_LOCK_LIST, .ino = after->ino, .list = {after->id, PAGE_BYTES}};

	l->req = client_submit(l->client, &op, UINT64_MAX, on_page, l);
	client_set_background(l->req);
}

static void on_page(void *ctx, const struct fs_result *res)
{
	struct reader page = reader_of(res->data, res->err == 0 ? res->data_len : 0);
	struct fs_lock lock, last = {0};
	struct copy_locks *l = ctx;

	l->req = NULL;
	if (res->err != 0)
		l->index = 0;
	else if (l->index == 0)
		l->index = res->index;
	for (; fs_lock_next(&page, &lock); last = lock)
		if ((lock.flags & (FS_F_LOCK_SHARED | FS_F_LOCK_WAIT)) == 0)
			(void)inode_set_add(&l->locked, lock.ino);
	if (last.ino != 0 && res->data_len + FS_LOCK_BYTES > PAGE_BYTES)
		request_page(l, &last);
	else
		l->on_listed(l->ctx);
}

void copy_locks_list(struct copy_locks *l)
{
	copy_locks_cancel(l);
	request_page(l, &(struct fs_lock){0});
}

void copy_locks_cancel(struct copy_locks *l)
{
	client_cancel_and_clear(&l->req);
	l->index = 0;
	inode_set_clear(&l->locked);
}

void copy_locks_free(struct copy_locks *l)
{
	copy_locks_cancel(l);
	inode_set_clear(&l->flagged);
}

static bool may_be_locked(const struct copy_locks *l, uint64_t ino)
{
	const struct inode_item *item;

	HASH_FIND(hh, l->locked, &ino, sizeof(ino), item);
	return item != NULL || l->index == 0;
}

void copy_locks_want_released(struct copy_locks *l, const struct copy *c,
                              struct inode_item **wanted)
{
	struct inode_item *item, *next;

	HASH_ITER (hh, l->flagged, item, next) {
		const struct copy_inode *n = copy_find(c, item->ino);

		if (n == NULL || (n->flags & COPY_LOCKED) == 0)
			inode_set_remove(&l->flagged, item);
		else if (!may_be_locked(l, item->ino))
			(void)inode_set_add(wanted, item->ino);
	}
}

void copy_locks_flag(struct copy_locks *l, struct copy_inode *n)
{
	if (!S_ISREG(n->attr.mode) ||
	    (n->attr.version <= l->index && !may_be_locked(l, n->attr.ino)))
		return;
	n->flags |= COPY_LOCKED;
	(void)inode_set_add(&l->flagged, n->attr.ino);
}
