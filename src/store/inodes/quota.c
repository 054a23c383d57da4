/* Quotas: limits for the number of inodes and the sum of the file sizes, in the whole cluster and
 * in directory trees. Trees with a quota cannot contain each other.
 *
 * Every inode contains the number of its tree's quota, so a change finds the quota without reading
 * the directories above. For this reason, an inode cannot have names in two trees: a rename or link
 * from one tree to another fails with -EXDEV, as between file systems, and mv(1) then copies the
 * file.
 *
 * Sizes are counted, and not disk space, because the size is known before the change is made. So a
 * hole counts like data. */
#include "quota.h"

#include <errno.h>
#include <sys/param.h>
#include "../../base/check.h"

/* A quota exists while its top directory exists, or while it counts any inodes. */
bool store_quota_exists(const struct store *s, uint32_t id)
{
	return s->quotas->at[id].root != 0 || s->quotas->at[id].inodes != 0;
}

void store_quota_save(struct store *s, uint32_t id)
{
	struct record_key k = record_key(RECORD_QUOTA, id, 0);

	rfs_check(id <= STORE_QUOTAS_MAX);
	s->quotas->id_max = MAX(s->quotas->id_max, id);
	if (store_quota_exists(s, id))
		store_state_put_numbers(s, &k, &s->quotas->at[id], sizeof(s->quotas->at[id]));
	else
		store_state_del(s, &k);
}

void store_quota_count(struct store *s, uint32_t id, int64_t inodes, int64_t bytes)
{
	s->m.counts.inodes += (uint64_t)inodes;
	s->m.counts.bytes += (uint64_t)bytes;
	if (id == 0 || (inodes == 0 && bytes == 0))
		return;
	s->quotas->at[id].inodes += (uint64_t)inodes;
	s->quotas->at[id].bytes += (uint64_t)bytes;
	store_quota_save(s, id);
}

static bool exceeds(uint64_t used, uint64_t more, uint64_t max)
{
	return max != 0 && more > 0 && (used > max || more > max - used);
}

int store_quota_check_tree(const struct store *s, uint32_t id, uint64_t inodes, uint64_t bytes)
{
	const struct record_quota *q = &s->quotas->at[id];

	return id != 0 && (exceeds(q->inodes, inodes, q->inodes_max) ||
	                   exceeds(q->bytes, bytes, q->bytes_max))
	               ? -EDQUOT
	               : 0;
}

int store_quota_check(const struct store *s, uint32_t id, uint64_t inodes, uint64_t bytes)
{
	if (exceeds(s->m.counts.inodes, inodes, s->quotas->at[0].inodes_max) ||
	    exceeds(s->m.counts.bytes, bytes, s->quotas->at[0].bytes_max))
		return -ENOSPC;
	return store_quota_check_tree(s, id, inodes, bytes);
}

int store_quota_check_move(const struct store *s, const struct store_inode *n,
                           const struct store_inode *to)
{
	/* a quota's top directory may move to a directory without a quota: its tree moves too */
	bool is_top = n->quota != 0 && s->quotas->at[n->quota].root == n->attr.ino;

	return n->quota == to->quota || (to->quota == 0 && is_top) ? 0 : -EXDEV;
}

void store_quota_root_gone(struct store *s, const struct store_inode *n)
{
	struct record_quota *q = &s->quotas->at[n->quota];

	if (n->quota == 0 || q->root != n->attr.ino)
		return;
	q->root = q->bytes_max = q->inodes_max = 0;
	store_quota_save(s, n->quota);
}

uint64_t store_quota_bytes_max(const struct store *s)
{
	return s->quotas->at[0].bytes_max;
}

uint64_t store_quota_inodes_max(const struct store *s)
{
	return s->quotas->at[0].inodes_max;
}

const char *store_quota_load(struct store *s, const struct store_walk *w, void *)
{
	if (w->key.first > STORE_QUOTAS_MAX)
		return "number out of range";
	s->quotas->id_max = MAX(s->quotas->id_max, (uint32_t)w->key.first);
	return record_get_numbers(w->value, &s->quotas->at[w->key.first], sizeof(s->quotas->at[0]));
}
