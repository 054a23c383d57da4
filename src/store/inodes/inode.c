/* Read, write and create inodes. */
#include "inode.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include "../../base/check.h"
#include "../older/history.h"
#include "../records/authors.h"
#include "../records/notes.h"
#include "acl.h"
#include "quota.h"
#include "zones.h"

/* Size and blocks that stat(2) shows for every directory. */
#define DIR_BYTES  4096u
#define DIR_BLOCKS 8u
/* A time is in the future if it is further ahead than this. Less is normal: many commands can have
 * the same date, and the dates of two leaders differ a little. */
#define AHEAD_NS_MAX (100ll * 1000 * 1000)

int store_inode_read(struct store *s, uint64_t ino, int absent, struct store_inode *n)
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
	if (n->xattrs == 0)
		return 0;
	n->attr.acl_limits = store_acl_find_limits(s, ino);
	return store_status(s);
}

void store_inode_save(struct store *s, struct store_inode *n)
{
	store_inode_save_quietly(s, n);
	/* A point must show that this directory is not kept, so the directory itself is. */
	store_note(s, RECORD_INODE, n->attr.ino, 0, n->is_unkept ? STORE_ZONE_ALWAYS : n->zone);
}

void store_inode_save_quietly(struct store *s, struct store_inode *n)
{
	struct record_key k = record_key(RECORD_INODE, n->attr.ino, 0);

	rfs_check(s->fail.code != 0 || record_check_mode_and_quota(n) == NULL);
	if (record_is_inline(n->attr.mode, n->attr.size))
		n->attr.blocks = (n->attr.size + 511) / 512;
	buf_clear(&s->rec);
	record_put_inode(&s->rec, n);
	store_state_put(s, &k, s->rec.data, s->rec.len);
}

void store_inode_init(struct store *s, struct store_inode *n, const struct store_inode *dir,
                      uint32_t mode, uint32_t uid, uint32_t gid)
{
	const struct record_key k = record_key(RECORD_INODE, s->m.next_ino, 0);
	const bool inherit = (dir->attr.mode & S_ISGID) != 0;

	store_state_assume_absent(s, &k);
	memset(n, 0, offsetof(struct store_inode, data));
	n->attr = (struct fs_attr){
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
	n->quota = dir->quota;
	n->zone = dir->zone;
	n->new_spelling = S_ISDIR(mode) ? dir->new_spelling : ETCD_EITHER;
	n->author = s->author;
	n->author_uid = store_author_uid(s);
	n->source = s->source;
	n->pace = store_keeps_past(s) && !store_has_point_policy(s) ? store_pace_inherit(s, dir) : 0;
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

uint64_t store_epoch(struct store *s)
{
	struct store_inode root;

	if (s->root_content == 0 && store_inode_read(s, FS_ROOT_INO, STORE_FAILED, &root) == 0)
		s->root_content = root.content;
	return s->root_content > FS_ROOT_INO ? s->root_content : 0;
}

/* The new time of a changed inode. It differs from the old one, because kernels and programs
 * recognize a change by the new mtime. It is later than the old one, unless that is in the future.
 * Protocol version 1 keeps a time in the future. */
static int64_t next_time(const struct store *s, int64_t old)
{
	if (s->now_ns > old ||
	    (store_has(s, FEATURE_TIME_CORRECTION) && old - s->now_ns > AHEAD_NS_MAX))
		return s->now_ns;
	return old < INT64_MAX ? old + 1 : old;
}

/* Commands that only change names in the same directory do not replace each other's versions. */
static void set_source(struct store *s, struct store_inode *n, bool changes_names)
{
	const bool is_same = record_is_same_command(&n->source, &s->source);

	if (!changes_names || !n->has_new_names)
		store_note_replaced_inode(s, n);
	n->has_new_names = changes_names && s->source.job != 0 && (n->has_new_names || !is_same);
	n->source = s->source;
}

static void note_visible_change(struct store *s, struct store_inode *n)
{
	uint64_t last_point;

	if (!store_has_point_policy(s))
		store_pace_count(s, n);
	else if (!s->trial && store_zone_history(s, n->zone, &last_point) != PAST_OFF)
		s->notes->pace = PACE_CALM;
}

static void note_previous_version(struct store *s, const struct store_inode *n)
{
	struct store_touched_file *files = s->notes->touched_files;

	s->notes->touched_ino = n->attr.ino;
	s->notes->touched_version = n->attr.version;
	if (!S_ISREG(n->attr.mode))
		return;
	files[1] = files[0];
	files[0] = (struct store_touched_file){n->attr.ino, n->attr.version, s->pos.index};
}

static void touch_inode(struct store *s, struct store_inode *n, bool content, bool changes_names)
{
	if (s->notes->is_visible) {
		set_source(s, n, changes_names);
		n->author = s->author;
		n->author_uid = store_author_uid(s);
		if (store_keeps_past(s))
			note_visible_change(s, n);
	}
	if (store_has_point_policy(s))
		n->remover = n->attr.nlink == 0 && store_keeps_past(s) ? s->notes->owner : 0;
	if (n->attr.version != s->pos.index)
		note_previous_version(s, n);
	n->attr.ctime_ns = next_time(s, n->attr.ctime_ns);
	if (content)
		n->attr.mtime_ns = next_time(s, n->attr.mtime_ns);
	n->attr.version = s->pos.index;
}

void store_inode_touch(struct store *s, struct store_inode *n, bool content)
{
	if (S_ISDIR(n->attr.mode) && store_has(s, FEATURE_HIDDEN_CHANGES))
		n->rewritten_at = s->pos.index;
	touch_inode(s, n, content, false);
}

void store_inode_touch_names(struct store *s, struct store_inode *dir)
{
	touch_inode(s, dir, true, true);
}

/* The inodes of a tree are not read here, so any change that is in no point may have been in it. */
void store_inode_note_removal(struct store *s, const struct store_inode *n)
{
	if (!s->notes->is_visible)
		return;
	store_note_replaced_inode(s, n);
	if (n->entries != 0)
		store_note_replaced_any(s);
}

int store_check_regular(const struct store_inode *n)
{
	if (S_ISDIR(n->attr.mode))
		return -EISDIR;
	return S_ISREG(n->attr.mode) ? 0 : -EINVAL;
}

int store_result_attr(struct fs_result *res, const struct store_inode *n)
{
	res->has_attr = true;
	res->attr = n->attr;
	return 0;
}

int store_check_version(const struct fs_op *op, const struct store_inode *n, struct fs_result *res)
{
	if ((op->flags & FS_F_IF_VERSION) == 0 || op->version == (n != NULL ? n->attr.version : 0))
		return 0;
	if (n != NULL)
		store_result_attr(res, n);
	return RFS_EPRECONDITION;
}
