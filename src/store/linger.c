/* Lingering files: a file that has lost its last name is kept for a while before it is freed.
 *
 * On a local file system, a program that has a file open can read it after the file was removed or
 * replaced. Here the program may run on another host, and the nodes do not know which files the
 * mounts have open. So the nodes keep every such file for STORE_LINGER_NS, which is longer than
 * most readers need.
 *
 * The files are in a queue, the oldest first. Applying a command frees files from the queue: those
 * that are too old by the time in the command, and some if there are too many. So all nodes free a
 * file at the same log entry. store_open() builds the queue from the L records. */
#include "keys.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <utlist.h>
#include "../base/check.h"
#include "../base/mem.h"

struct store_lingering {
	/* Index of the log entry that made this a lingering file, and a number within the entry.
	 * Both are in the record's key, so the files keep their order after a restart. */
	uint64_t index, ordinal;
	struct record_linger r;
	struct store_lingering *prev, *next;
};

static void enqueue_lingering(struct store *s, const struct store_lingering *l)
{
	struct store_lingering *copy = mem_dup(l, sizeof(*l));

	DL_APPEND(s->lingering, copy);
	s->n_lingering++;
	s->lingering_bytes += l->r.bytes;
}

static void remove_lingering(struct store *s, struct store_lingering *l)
{
	DL_DELETE(s->lingering, l);
	s->n_lingering--;
	s->lingering_bytes -= l->r.bytes;
	free(l);
}

void store_linger(struct store *s, struct store_inode *n)
{
	const struct store_lingering *last = s->lingering != NULL ? s->lingering->prev : NULL;
	struct store_lingering l = {
	        .index = s->pos.index,
	        .ordinal = last != NULL && last->index == s->pos.index ? last->ordinal + 1 : 0,
	        .r = {.ino = n->attr.ino, .since_ns = s->now_ns, .bytes = n->attr.size},
	};
	struct record_key k = record_key(RECORD_LINGER, l.index, l.ordinal);

	rfs_check(n->attr.nlink == 0);
	if (!S_ISREG(n->attr.mode)) {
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

static void free_oldest(struct store *s)
{
	struct store_lingering *l = s->lingering;
	struct record_key k = record_key(RECORD_LINGER, l->index, l->ordinal);
	struct store_inode n;

	if (store_inode_load(s, l->r.ino, STORE_FAILED, &n) != 0)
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

bool store_linger_is_due(const struct store *s, int64_t now_ns, uint64_t age_ns)
{
	int64_t since_ns = s->lingering != NULL ? s->lingering->r.since_ns : INT64_MAX;

	return s->n_lingering > STORE_LINGER_INODES_MAX ||
	       s->lingering_bytes > STORE_LINGER_BYTES_MAX ||
	       (now_ns > since_ns && (uint64_t)now_ns - (uint64_t)since_ns >= age_ns);
}

void store_linger_trim(struct store *s, uint64_t age_ns, unsigned most)
{
	for (; most > 0 && store_linger_is_due(s, s->now_ns, age_ns) && s->fail.code == 0; most--)
		free_oldest(s);
}

void store_linger_undo(struct store *s, uint64_t n)
{
	while (s->n_lingering > n)
		remove_lingering(s, s->lingering->prev);
}

uint64_t store_lingering(const struct store *s)
{
	return s->n_lingering;
}

const char *store_linger_load(struct store *s, const struct store_walk *w, void *ctx)
{
	struct store_lingering l = {.index = w->key.first, .ordinal = w->key.second};
	const char *bad = record_get_numbers(w->value, &l.r, sizeof(l.r));

	(void)ctx;
	if (bad == NULL)
		enqueue_lingering(s, &l);
	return bad;
}
