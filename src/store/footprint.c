/* Finds out which cached answers a change can alter, before the change is made. */
#include "footprint.h"

#include <sys/stat.h>
#include "../base/mem.h"
#include "../base/txn.h"
#include "store_priv.h"

/* A change with a larger footprint touches OBJECT_ALL instead. */
#define ITEMS_MAX 8192u

void footprint_add(struct footprint *f, uint64_t object, enum footprint_use use)
{
	f->items = mem_grow(f->items, &f->cap, f->n + 1, sizeof(*f->items));
	f->items[f->n++] = (struct footprint_item){object, use};
}

static void touch_inode(struct footprint *f, uint64_t ino)
{
	footprint_add(f, object_of_inode(ino), FOOTPRINT_TOUCHES);
}

/* A new or removed name also changes the listing and the times of its directory. */
static void touch_name(struct footprint *f, uint64_t dir, struct fs_str name)
{
	touch_inode(f, dir);
	footprint_add(f, object_of_name(dir, name), FOOTPRINT_TOUCHES);
}

static bool resolve_name(struct store *s, struct footprint *f, uint64_t dir, struct fs_str name,
                         struct store_slot *slot)
{
	footprint_add(f, object_of_name(dir, name), FOOTPRINT_DEPENDS);
	return fs_name_check(name) == 0 && store_dir_lookup(s, dir, name, slot) == 0 && slot->found;
}

/* A name is removed, replaced or moved. That also changes the inode that has it now. */
static void touch_entry(struct store *s, struct footprint *f, uint64_t dir, struct fs_str name)
{
	struct store_slot slot;

	touch_name(f, dir, name);
	if (resolve_name(s, f, dir, name, &slot))
		touch_inode(f, slot.ino);
}

static void touch_tree(struct store *s, struct footprint *f, uint64_t dir)
{
	struct record_key prefix = record_prefix_of(RECORD_DENTRY, dir);
	struct record_dentry d;
	struct store_walk w;

	footprint_add(f, object_of_inode(dir), FOOTPRINT_DEPENDS);
	store_walk_open(s, &w, &prefix, NULL);
	while (f->n <= ITEMS_MAX && store_walk_next(s, &w) > 0) {
		if (record_get_dentry(w.value, &d) != NULL || d.ino == 0)
			continue;
		touch_name(f, dir, d.name);
		touch_inode(f, d.ino);
		if (S_ISDIR((uint32_t)d.type << 12))
			touch_tree(s, f, d.ino);
	}
	store_walk_close(&w);
}

/* ---- changes by path ---- */

/* Follow a path until it ends, or reaches something that is no directory. Returns false if a name
 * is missing. In both cases `p` describes the last name. */
static bool resolve_path(struct store *s, struct footprint *f, struct fs_str path,
                         struct store_path *p)
{
	bool found = false;

	*p = (struct store_path){.dir = FS_ROOT_INO};
	while (fs_path_next(&path, &p->name)) {
		if (found)
			p->dir = p->slot.ino;
		found = resolve_name(s, f, p->dir, p->name, &p->slot);
		if (!found || !S_ISDIR(p->slot.type))
			break;
	}
	return found;
}

static void touch_put(struct store *s, struct footprint *f, struct fs_str path)
{
	struct store_path p;

	if (resolve_path(s, f, path, &p))
		touch_inode(f, p.slot.ino);
	else
		touch_name(f, p.dir, p.name);
}

static void touch_delete(struct store *s, struct footprint *f, struct fs_str path, bool recursive)
{
	struct store_path p;

	if (!resolve_path(s, f, path, &p))
		return;
	touch_name(f, p.dir, p.name);
	touch_inode(f, p.slot.ino);
	if (recursive && S_ISDIR(p.slot.type))
		touch_tree(s, f, p.slot.ino);
}

/* Each step is examined in the state before the transaction. That is enough: if an earlier step
 * alters a name in a later step's path, the earlier step touches everything old that is
 * concerned. */
static void touch_txn(struct store *s, struct footprint *f, const struct fs_op *op)
{
	struct reader r = reader_of(op->txn.steps, op->txn.steps_len);
	struct fs_txn_step t;

	while (f->n <= ITEMS_MAX && fs_txn_next(&r, &t)) {
		if (t.kind == FS_TXN_SET)
			touch_put(s, f, t.key);
		else if (t.kind == FS_TXN_DELETE)
			touch_delete(s, f, t.key, false);
	}
}

static void touch_lock(struct store *s, struct footprint *f, const struct fs_op *op)
{
	struct store_path p;

	if (object_op_is_flock(op))
		footprint_add(f, object_of_lock(op->ino), FOOTPRINT_TOUCHES);
	else if (op->kind == FS_OP_LOCK_BREAK && resolve_path(s, f, op->path, &p))
		footprint_add(f, object_of_lock(p.slot.ino), FOOTPRINT_TOUCHES);
}

/* ---- all changes ---- */

static void touch_change(struct store *s, const struct fs_op *op, struct footprint *f)
{
	switch (op->kind) {
	case FS_OP_MKNOD:
		if ((op->flags & FS_F_TMPFILE) == 0)
			touch_name(f, op->create.parent, op->create.name);
		break;
	case FS_OP_LINK:
		touch_name(f, op->entry.parent, op->entry.name);
		touch_inode(f, op->ino);
		break;
	case FS_OP_RENAME:
		touch_entry(s, f, op->entry.parent, op->entry.name);
		touch_entry(s, f, op->entry.new_parent, op->entry.new_name);
		break;
	case FS_OP_UNLINK:
	case FS_OP_RMDIR: touch_entry(s, f, op->entry.parent, op->entry.name); break;
	case FS_OP_SETATTR:
	case FS_OP_WRITE:
	case FS_OP_SETXATTR:
	case FS_OP_REMOVEXATTR:
	case FS_OP_FALLOCATE:
	case FS_OP_COPY: touch_inode(f, op->ino); break;
	case FS_OP_PUT: touch_put(s, f, op->put.path); break;
	case FS_OP_DELETE: touch_delete(s, f, op->path, (op->flags & FS_F_RECURSIVE) != 0); break;
	case FS_OP_TXN: touch_txn(s, f, op); break;
	case FS_OP_LOCK:
	case FS_OP_UNLOCK:
	case FS_OP_LOCK_BREAK: touch_lock(s, f, op); break;
	/* These change only what is never cached, such as files without a name. */
	case FS_OP_SESSION_OPEN:
	case FS_OP_SESSION_CLOSE:
	case FS_OP_SESSION_EXPIRE:
	case FS_OP_RELEASE:
	case FS_OP_LOCK_CANCEL:
	case FS_OP_TRIM:
	case FS_OP_QUOTA_SET:
	case FS_OP_ROSTER_SET:
	/* These change nothing. */
	case FS_OP_NONE:
	case FS_OP_LOOKUP:
	case FS_OP_GETATTR:
	case FS_OP_READ:
	case FS_OP_READLINK:
	case FS_OP_READDIR:
	case FS_OP_STATFS:
	case FS_OP_GET:
	case FS_OP_RESOLVE:
	case FS_OP_LOCK_TEST:
	case FS_OP_LOCK_AWAIT:
	case FS_OP_LOCK_LIST:
	case FS_OP_GETXATTR:
	case FS_OP_LISTXATTR:
	case FS_OP_SEEK:
	case FS_OP_QUOTA_LIST:
	case FS_OP_RENEW: break;
	}
}

void store_add_footprint(struct store *s, const struct fs_op *op, struct footprint *f)
{
	size_t before = f->n;

	touch_change(s, op, f);
	if (f->n <= ITEMS_MAX)
		return;
	f->n = before;
	footprint_add(f, OBJECT_ALL, FOOTPRINT_TOUCHES);
}

bool store_get_cacheable(struct store *s, uint64_t ino, struct object_inode *out)
{
	struct store_inode n;

	if (store_inode_load(s, ino, -1, &n) != 0 || n.attr.nlink == 0)
		return false;
	*out = (struct object_inode){n.attr, n.xattrs > 0};
	/* A file does not know its names, so it may be in a removed tree that is still being
	 * freed. */
	return S_ISDIR(n.attr.mode) ||
	       (s->aside.n == 0 && store_content_tail(s, n.content) == UINT64_MAX);
}
