/* Loads the records that the next operations need into the processor's cache.
 *
 * In a large store, applying a small change mostly waits for the main memory: first for the record
 * of a name, then for its inode. The processor can wait for many records at once. So this file
 * follows the paths of a group of operations side by side, one name at a time.
 *
 * A large operation also reads its records from the database in sequence before it needs them. */
#include "prefetch.h"

#include "../../base/check.h"
#include "../../model/etcd.h"
#include "dentry.h"

#define RECORDS_MIN        16384u /* fewer records stay in the processor's cache anyway */
#define PATH_RECORDS_MIN   1024u  /* but other processes evict them between two log entries */
#define READ_AHEAD_MIN     16u    /* records */
#define READ_AHEAD_PER_GET 4u     /* reading this many records in sequence is faster than one get */
static_assert(STORE_PREFETCH_MAX <= RECORD_GROUP_MAX, "the table finds a whole group at once");

/* The remaining part of one operation's path. */
struct path_rest {
	uint64_t ino;
	struct fs_str names; /* below `ino`; empty: only this inode is left */
};

static struct path_rest path_rest_of(const struct fs_op *op)
{
	struct fs_str path = fs_op_path(op);
	struct reader steps = reader_of(op->etcd.steps, op->etcd.steps_len);
	struct etcd_step first;

	if (op->kind == FS_OP_ETCD_CHANGE && etcd_step_next(&steps, &first))
		path = first.range.key;
	return (struct path_rest){path.len > 0 ? FS_ROOT_INO : op->ino, path};
}

/* The key of the next record on a path. For the inode at its end, p->ino becomes 0. */
static struct record_key next_key(const struct store *s, struct path_rest *p)
{
	uint64_t ino = p->ino;
	struct fs_str name;

	if (fs_path_next(&p->names, &name))
		return record_key(RECORD_DENTRY, ino, store_dir_cookie(s, name));
	p->ino = 0;
	return record_key(RECORD_INODE, ino, 0);
}

static void find_group(struct store *s, const struct record_key *keys, size_t n,
                       const struct engine_record **found)
{
	struct engine_bytes key_bytes[STORE_PREFETCH_MAX];

	for (size_t i = 0; i < n; i++)
		key_bytes[i] = record_key_bytes(&keys[i]);
	record_table_find_group(&s->e->table, key_bytes, n, found);
}

/* Load the next record of each of `n` paths. Returns how many paths go on; they become the first
 * ones. A path also ends at a record that is not in memory. */
static size_t advance_paths(struct store *s, struct path_rest *paths, size_t n)
{
	struct record_key keys[STORE_PREFETCH_MAX];
	const struct engine_record *found[STORE_PREFETCH_MAX];
	struct record_dentry d;
	size_t left = 0;

	for (size_t i = 0; i < n; i++)
		keys[i] = next_key(s, &paths[i]);
	find_group(s, keys, n, found);
	for (size_t i = 0; i < n; i++)
		if (paths[i].ino != 0 && found[i] != NULL && found[i]->exists &&
		    record_get_dentry(engine_record_value(found[i]), &d) == NULL)
			paths[left++] = (struct path_rest){d.ino, paths[i].names};
	return left;
}

void store_prefetch(struct store *s, const struct fs_op *ops, size_t n)
{
	struct path_rest paths[STORE_PREFETCH_MAX];
	size_t left = 0;

	rfs_check(n <= STORE_PREFETCH_MAX);
	if (n < 2 || 2 * s->m.counts.inodes < PATH_RECORDS_MIN || s->e->table.n == 0)
		return;
	for (size_t i = 0; i < n; i++) {
		paths[left] = path_rest_of(&ops[i]);
		left += paths[left].ino != 0;
	}
	while (left > 1)
		left = advance_paths(s, paths, left);
}

/* ---- the files of one large operation ---- */

void store_read_ahead_inodes(struct store *s, uint64_t lowest, uint64_t highest, uint64_t n)
{
	const struct record_key from = record_key(RECORD_INODE, lowest, 0),
	                        last = record_key(RECORD_INODE, highest, 0),
	                        end = record_key(RECORD_INODE, highest, 1);

	if (n >= READ_AHEAD_MIN && highest - lowest < n * READ_AHEAD_PER_GET &&
	    record_table_find(&s->e->table, record_key_bytes(&last)) == NULL)
		engine_read_ahead(s->e, record_key_bytes(&from), record_key_bytes(&end),
		                  UINT64_MAX);
}

void store_read_ahead_names(struct store *s, const struct store_inode *dir)
{
	const struct record_key from = record_key(RECORD_DENTRY, dir->attr.ino, 0),
	                        end = record_key(RECORD_DENTRY, dir->attr.ino + 1, 0);

	engine_read_ahead(s->e, record_key_bytes(&from), record_key_bytes(&end), 2 * dir->entries);
}

void store_prefetch_inodes(struct store *s, const uint64_t *inos, size_t n, bool to_remove)
{
	struct record_key keys[STORE_PREFETCH_MAX], owned[STORE_PREFETCH_MAX];
	const struct engine_record *found[STORE_PREFETCH_MAX];
	size_t n_names = 0, n_owned = 0;
	struct store_inode inode;

	rfs_check(n <= STORE_PREFETCH_MAX);
	if (n < 2 || s->e->table.n < RECORDS_MIN)
		return;
	for (size_t i = 0; i < n; i++)
		keys[i] = record_key(RECORD_INODE, inos[i], 0);
	find_group(s, keys, n, found);
	if (!to_remove)
		return;
	for (size_t i = 0; i < n; i++) {
		if (found[i] == NULL || !found[i]->exists ||
		    record_get_inode(engine_record_value(found[i]), inos[i], &inode) != NULL)
			continue;
		keys[n_names++] = record_key(RECORD_DENTRY, inode.parent, inode.cookie);
		if (inode.attr.owner != 0)
			owned[n_owned++] = record_key(RECORD_OWNED, inode.attr.owner, inos[i]);
	}
	find_group(s, keys, n_names, found);
	find_group(s, owned, n_owned, found);
}
