/* Read, write, create and free inodes. */
#include "../keys/keys.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

/* Size and blocks that stat(2) shows for every directory. */
#define DIR_BYTES  4096u
#define DIR_BLOCKS 8u
/* A time is in the future if it is further ahead than this. Less is normal: many commands can have
 * the same date, and the dates of two leaders differ a little. */
#define AHEAD_NS_MAX (100ll * 1000 * 1000)

int store_inode_load(struct store *s, uint64_t ino, int absent, struct store_inode *n)
{
	struct record_key k = record_key(RECORD_INODE, ino, 0);
	struct engine_bytes v;
	const char *bad;
	int rc = store_state_get(s, &k, &v);

	if (rc == 0 && absent == STORE_FAILED)
		return store_fail(s, RFS_ECORRUPT,
		                  "inode %llu does not exist, but other records refer to it",
		                  (unsigned long long)ino);
	if (rc <= 0)
		return rc == 0 ? absent : rc;
	bad = record_get_inode(v, ino, n);
	if (bad != NULL)
		return store_fail_record(s, record_key_bytes(&k), bad);
	if (s->departing != NULL && store_departing_correct(s, n) &&
	    s->pos.index > s->m.applied.index)
		store_departing_finish(s, n); /* a log entry is being applied */
	if (absent != STORE_FAILED && S_ISDIR(n->attr.mode) && store_tree_is_aside(s, n->parent))
		return s->fail.code != 0 ? STORE_FAILED : absent;
	return 0;
}

int store_inode_load_dir(struct store *s, uint64_t ino, struct store_inode *n)
{
	int rc = store_inode_load(s, ino, -ENOENT, n);

	if (rc != 0)
		return rc;
	return S_ISDIR(n->attr.mode) ? 0 : -ENOTDIR;
}

int store_inode_load_entry(struct store *s, const struct store_slot *slot, struct store_inode *n)
{
	if (store_inode_load(s, slot->ino, STORE_FAILED, n) != 0)
		return STORE_FAILED;
	return (n->attr.mode & S_IFMT) == slot->type
	               ? 0
	               : store_fail(s, RFS_ECORRUPT,
	                            "inode %llu and its name have different file types",
	                            (unsigned long long)slot->ino);
}

void store_inode_save(struct store *s, struct store_inode *n)
{
	struct record_key k = record_key(RECORD_INODE, n->attr.ino, 0);

	if (record_is_inline(n->attr.mode, n->attr.size))
		n->attr.blocks = (n->attr.size + 511) / 512;
	buf_clear(&s->rec);
	record_put_inode(&s->rec, n);
	store_state_put(s, &k, s->rec.data, s->rec.len);
}

static void init_attr(struct store *s, struct fs_attr *a, const struct store_inode *dir,
                      uint32_t mode, uint32_t uid, uint32_t gid)
{
	bool inherit = (dir->attr.mode & S_ISGID) != 0;

	*a = (struct fs_attr){
	        .ino = s->m.next_ino++,
	        .version = s->pos.index,
	        .mode = mode | (inherit && S_ISDIR(mode) ? (uint32_t)S_ISGID : 0),
	        .nlink = S_ISDIR(mode) ? 2 : 1,
	        .size = S_ISDIR(mode) ? DIR_BYTES : 0,
	        .blocks = S_ISDIR(mode) ? DIR_BLOCKS : 0,
	        .uid = uid,
	        .gid = inherit ? dir->attr.gid : gid,
	        .atime_ns = s->now_ns,
	        .mtime_ns = s->now_ns,
	        .ctime_ns = s->now_ns,
	};
}

void store_inode_init(struct store *s, struct store_inode *n, const struct store_inode *dir,
                      uint32_t mode, uint32_t uid, uint32_t gid)
{
	const struct record_key k = record_key(RECORD_INODE, s->m.next_ino, 0);

	store_state_assume_absent(s, &k);
	memset(n, 0, offsetof(struct store_inode, data));
	init_attr(s, &n->attr, dir, mode, uid, gid);
	n->quota = dir->quota;
	n->content = n->attr.ino;
	n->value_revision = s->pos.index;
	n->value_version = 1;
	store_quota_count(s, n->quota, 1, 0);
}

void store_inode_make_root(struct store *s)
{
	struct store_inode root;

	s->m.next_ino = FS_ROOT_INO;
	store_inode_init(s, &root, &(const struct store_inode){.attr.ino = FS_ROOT_INO},
	                 S_IFDIR | 0755, 0, 0);
	root.parent = FS_ROOT_INO;
	store_inode_save(s, &root);
}

void store_inode_free(struct store *s, struct store_inode *n)
{
	struct record_key k = record_key(RECORD_INODE, n->attr.ino, 0);
	int64_t bytes = S_ISREG(n->attr.mode) ? (int64_t)n->attr.size : 0;

	if (S_ISREG(n->attr.mode))
		store_file_clear(s, n);
	else if (S_ISDIR(n->attr.mode))
		store_paths_remove_dir(s, n->attr.ino);
	store_xattr_clear(s, n);
	store_quota_root_gone(s, n);
	store_quota_count(s, n->quota, -1, -bytes);
	store_state_del(s, &k);
}

/* The new time of a changed inode. It differs from the old one, because kernels and programs
 * recognize a change by the new mtime. It is later than the old one, unless that is in the future.
 * Protocol version 1 keeps a time in the future. */
static int64_t next_time(const struct store *s, int64_t old)
{
	if (s->now_ns > old || (s->version >= FS_VERSION_0_2 && old - s->now_ns > AHEAD_NS_MAX))
		return s->now_ns;
	return old < INT64_MAX ? old + 1 : old;
}

void store_inode_touch(struct store *s, struct store_inode *n, bool content)
{
	n->attr.ctime_ns = next_time(s, n->attr.ctime_ns);
	if (content)
		n->attr.mtime_ns = next_time(s, n->attr.mtime_ns);
	n->attr.version = s->pos.index;
}

int store_result_attr(struct fs_result *res, const struct store_inode *n)
{
	res->has_attr = true;
	res->attr = n->attr;
	return 0;
}
