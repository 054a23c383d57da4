/* Lingering files: a file that has lost its last name is kept for a while before it is freed.
 *
 * On a local file system, a program that has a file open can read it after the file was removed or
 * replaced. Here the program may run on another host, and the store does not know which files the
 * mounts use. So it keeps every such file, also a symbolic link or a special file, until the leader
 * frees it with FS_OP_FREE (replica/expiry/lingering.h).
 *
 * The files are in a queue, the oldest first. store_open() builds it from the L records. */
#include "linger.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../inodes/inode.h"
#include "../inodes/owner.h"
#include "../inodes/quota.h"
#include "inode_free.h"

static void enqueue_lingering(struct store *s, const struct store_lingering *l)
{
	struct store_lingering *copy = mem_dup(l, sizeof(*l));

	DL_APPEND(s->lingering->files, copy);
	HASH_ADD(hh, s->lingering->by_ino, r.ino, sizeof(copy->r.ino), copy);
	s->lingering->n++;
	s->lingering->bytes += l->r.bytes;
}

static void remove_lingering(struct store *s, struct store_lingering *l)
{
	DL_DELETE(s->lingering->files, l);
	HASH_DELETE(hh, s->lingering->by_ino, l);
	s->lingering->n--;
	s->lingering->bytes -= l->r.bytes;
	free(l);
}

void store_linger(struct store *s, struct store_inode *n)
{
	const struct store_lingering *last =
	        s->lingering->files != NULL ? s->lingering->files->prev : NULL;
	struct store_lingering l = {
	        .index = s->pos.index,
	        .ordinal = last != NULL && last->index == s->pos.index ? last->ordinal + 1 : 0,
	        .r = {.ino = n->attr.ino,
	              .since_ns = s->now_ns,
	              .bytes = S_ISREG(n->attr.mode) ? n->attr.size : 0},
	};
	struct record_key k = record_key(RECORD_LINGER, l.index, l.ordinal);

	rfs_check(n->attr.nlink == 0);
	if (!S_ISREG(n->attr.mode) && !store_has(s, FEATURE_FREE)) {
		store_inode_free(s, n);
		return;
	}
	/* A lingering file does not count for quotas or in store_get_counts(). */
	store_quota_count(s, n->quota, -1, -(int64_t)l.r.bytes);
	n->quota = 0;
	store_owner_set(s, n, 0);
	store_ttl_set(s, n, 0);
	store_inode_save(s, n);
	store_state_add_numbers(s, &k, &l.r, sizeof(l.r));
	enqueue_lingering(s, &l);
}

void store_linger_note_change(struct store *s, uint64_t ino)
{
	struct store_lingering *l;
	struct store_inode n;
	struct record_key k;

	HASH_FIND(hh, s->lingering->by_ino, &ino, sizeof(ino), l);
	if (l == NULL || !store_has(s, FEATURE_SHRUNK_LINGERING) ||
	    store_inode_read(s, ino, STORE_FAILED, &n) != 0 || n.attr.size >= l->r.bytes)
		return;
	store_quota_count(s, 0, 0, (int64_t)(l->r.bytes - n.attr.size));
	s->lingering->bytes -= l->r.bytes - n.attr.size;
	l->r.bytes = n.attr.size;
	k = record_key(RECORD_LINGER, l->index, l->ordinal);
	store_state_put_numbers(s, &k, &l->r, sizeof(l->r));
}

static void free_lingering(struct store *s, struct store_lingering *l)
{
	struct record_key k = record_key(RECORD_LINGER, l->index, l->ordinal);
	struct store_inode n;

	if (store_inode_read(s, l->r.ino, STORE_FAILED, &n) != 0)
		return;
	if (n.attr.nlink != 0)
		store_fail_record(s, record_key_bytes(&k), "its inode has a name");
	/* store_inode_free() subtracts the file from the numbers of inodes and bytes in use, but
	 * store_linger() has already done that. So first add the size that it had then. */
	store_quota_count(s, 0, 1, (int64_t)l->r.bytes);
	remove_lingering(s, l);
	store_inode_free(s, &n);
	store_state_del(s, &k);
}

void store_linger_free(struct store *s, uint64_t ino)
{
	struct store_lingering *l;

	HASH_FIND(hh, s->lingering->by_ino, &ino, sizeof(ino), l);
	if (l != NULL)
		free_lingering(s, l);
}

uint64_t store_each_lingering(const struct store *s, uint64_t after, uint64_t most,
                              store_lingering_fn *each, void *ctx)
{
	const struct store_lingering *l = s->lingering->files;

	if (l == NULL || l->prev->index <= after)
		return s->m.applied.index;
	if (l->index <= after) /* search from the end, because most callers want only the newest */
		for (l = l->prev; l->prev->index > after;)
			l = l->prev;
	for (uint64_t n = 0; l != NULL; l = l->next, n++) {
		if (n >= most && l->prev->index != l->index)
			return l->index - 1;
		each(ctx, l->r.ino, l->index, l->r.bytes);
	}
	return s->m.applied.index;
}

uint64_t store_linger_count(const struct store *s, uint64_t upto)
{
	uint64_t n = 0;

	for (const struct store_lingering *l = s->lingering->files; l != NULL && l->index <= upto;
	     l = l->next)
		n++;
	return n;
}

void store_linger_undo(struct store *s, uint64_t n)
{
	while (s->lingering->n > n)
		remove_lingering(s, s->lingering->files->prev);
}

uint64_t store_lingering(const struct store *s)
{
	return s->lingering->n;
}

const char *store_linger_load(struct store *s, const struct store_walk *w, void *)
{
	struct store_lingering l = {.index = w->key.first, .ordinal = w->key.second};
	const char *bad = record_get_numbers(w->value, &l.r, sizeof(l.r));

	if (bad == NULL)
		enqueue_lingering(s, &l);
	return bad;
}
