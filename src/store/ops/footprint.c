/* Finds out which cached answers a change can alter, before the change is made. */
#include "../footprint.h"

#include <sys/stat.h>
#include "../../base/mem.h"
#include "../../model/restore.h"
#include "../access.h"
#include "../inodes/content.h"
#include "../keys/path.h"
#include "../keys/removal.h"
#include "../keys/search.h"
#include "../lifetime/load.h"
#include "../lifetime/tree.h"
#include "../names/names.h"
#include "../names/table_lookup.h"
#include "../sessions/session.h"
#include "files/deploy_check.h"
#include "files/op_xattr.h"
#include "../records/notes.h"

/* A change with a larger footprint touches OBJECT_ALL instead. */
#define ITEMS_MAX 8192u

void footprint_add(struct footprint *f, uint64_t object, enum footprint_use use)
{
	f->items = mem_grow(f->items, &f->cap, f->n + 1, sizeof(*f->items));
	f->items[f->n++] = (struct footprint_item){.object = object, .use = use};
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
	f->items[f->n - 1].dir = dir;
}

static bool resolve_name(struct store *s, struct footprint *f, uint64_t dir, struct fs_str name,
                         struct store_slot *slot)
{
	footprint_add(f, object_of_name(dir, name), FOOTPRINT_DEPENDS);
	return (fs_name_check(name) == 0 || key_table_is_name(dir, name)) &&
	       store_dir_lookup(s, dir, name, slot) == 0 && slot->found;
}

/* The rules follow a directory that an admin moves or removes, so the rights of many names may change. */
static void touch_rules(struct store *s, struct footprint *f, uint64_t ino)
{
	if (!f->is_by_limited_caller && store_has(s, FEATURE_ZONE_MOVES) &&
	    access_find_ino(store_access_table(s), ino) != NULL)
		footprint_add(f, OBJECT_ALL, FOOTPRINT_TOUCHES);
}

/* A name is removed, replaced or moved. That also changes the inode that has it now. */
static void touch_entry(struct store *s, struct footprint *f, uint64_t dir, struct fs_str name)
{
	struct store_slot slot;

	touch_name(f, dir, name);
	if (!resolve_name(s, f, dir, name, &slot))
		return;
	touch_inode(f, slot.ino);
	touch_rules(s, f, slot.ino);
}

static void touch_tree(struct store *s, struct footprint *f, uint64_t dir)
{
	struct record_dentry d;
	struct store_walk w;

	footprint_add(f, object_of_inode(dir), FOOTPRINT_DEPENDS);
	store_walk_range(s, &w, RECORD_DENTRY, dir, 0);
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

/* The names of `n` may be removed. */
static unsigned touch_names_of(struct store *s, struct footprint *f, const struct store_inode *n,
                               struct store_name_copy *names)
{
	unsigned n_names = store_names_load(s, n, names, FS_VANISHING_NAMES_MAX);

	for (unsigned i = 0; i < n_names; i++) {
		footprint_add(f, object_of_name(names[i].name.dir, names[i].name.text),
		              FOOTPRINT_DEPENDS);
		touch_name(f, names[i].name.dir, names[i].name.text);
	}
	return n_names;
}

/* A key in the directory `ino` is removed. Pending log entries may remove the other keys first, so
 * assume that the directory becomes empty. */
static void touch_emptied(struct store *s, struct footprint *f, uint64_t ino)
{
	struct store_name_copy names[FS_VANISHING_NAMES_MAX];
	struct store_inode dir;

	while (f->n <= ITEMS_MAX && store_inode_load(s, ino, -1, &dir) == 0 &&
	       dir.vanishes_if_empty) {
		(void)touch_names_of(s, f, &dir, names);
		ino = dir.parent;
	}
}

/* ---- files that vanish ---- */

static bool touch_vanishing(struct store *s, struct store_inode *n, void *footprint)
{
	struct store_name_copy names[FS_VANISHING_NAMES_MAX];
	struct footprint *f = footprint;

	footprint_add(f, object_of_inode(n->attr.ino), FOOTPRINT_DEPENDS); /* it may get a name */
	touch_inode(f, n->attr.ino);
	for (unsigned i = touch_names_of(s, f, n, names); i-- > 0;)
		touch_emptied(s, f, names[i].name.dir);
	return f->n <= ITEMS_MAX;
}

static void touch_vanishing_ino(struct store *s, struct footprint *f, uint64_t ino)
{
	struct store_inode n;

	/* A pending log entry may create this inode in any directory, so assume that the change
	 * affects all objects. */
	if (ino >= s->m.next_ino)
		footprint_add(f, OBJECT_ALL, FOOTPRINT_TOUCHES);
	else if (store_inode_load(s, ino, -1, &n) == 0)
		(void)touch_vanishing(s, &n, f);
}

/* The set of files with one owner is like an object, but no mount holds it. */
static void add_owner(struct footprint *f, uint64_t lease, enum footprint_use use)
{
	if (lease != 0)
		footprint_add(f, object_of_name(lease, FS_STR("/")), use);
}

static void touch_owned(struct store *s, struct footprint *f, uint64_t session, uint64_t lease)
{
	add_owner(f, lease, FOOTPRINT_DEPENDS);
	store_each_owned(s, session, touch_vanishing, f);
}

/* ---- changes by path ---- */

/* Follow a path until it ends, or reaches something that is not a directory. Returns false if a
 * name is missing. In both cases `p` describes the last name. */
static bool resolve_in_tree(struct store *s, struct footprint *f, struct fs_str path,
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

/* The same for a path that may lead into the table of keys. */
static bool resolve_path(struct store *s, struct footprint *f, struct fs_str path,
                         struct store_path *p)
{
	struct fs_str name;

	*p = (struct store_path){FS_ROOT_INO, .name = FS_STR(KEY_TABLE_NAME)};
	if (!key_table_has_path(path, &name) || !resolve_name(s, f, p->dir, p->name, &p->slot))
		return resolve_in_tree(s, f, path, p);
	*p = (struct store_path){p->slot.ino, .name = name};
	return resolve_name(s, f, p->dir, name, &p->slot);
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
	bool found = resolve_path(s, f, path, &p);

	/* Deleting the key may empty its directory. This is true even if the key is missing now,
	 * because an earlier step of the same transaction may create the key. */
	touch_emptied(s, f, p.dir);
	if (!found)
		return;
	touch_name(f, p.dir, p.name);
	touch_inode(f, p.slot.ino);
	if (recursive && S_ISDIR(p.slot.type))
		touch_tree(s, f, p.slot.ino);
}

static void touch_delete_with_rules(struct store *s, struct footprint *f, const struct fs_op *op)
{
	bool is_exact;
	const struct access_dir *dir = access_find_path(store_access_table(s), op->path, &is_exact);

	touch_delete(s, f, op->path, (op->flags & FS_F_RECURSIVE) != 0);
	if (is_exact && dir->parent != NULL)
		touch_rules(s, f, dir->ino);
}

/* Compute the footprint of each step from the state before the transaction. That is enough: if an
 * earlier step alters a later step's path, the earlier step's footprint already contains the
 * existing objects that are affected. */
static void touch_txn(struct store *s, struct footprint *f, const struct fs_op *op)
{
	struct reader r = reader_of(op->txn.steps, op->txn.steps_len);
	struct fs_txn_step t;

	while (f->n <= ITEMS_MAX && fs_txn_next(&r, &t)) {
		if (t.kind == FS_TXN_SET || op->kind == FS_OP_IMPORT)
			touch_put(s, f, t.key);
		else if (t.kind == FS_TXN_DELETE)
			touch_delete(s, f, t.key, false);
	}
}

/* Returns whether the path leads to a directory. */
static bool touch_path_entry(struct store *s, struct footprint *f, struct fs_str path)
{
	struct store_path p;
	const bool found = resolve_path(s, f, path, &p);

	touch_name(f, p.dir, p.name);
	if (found)
		touch_inode(f, p.slot.ino);
	return found && S_ISDIR(p.slot.type);
}

/* Like touch_txn(). But after the rename of a directory, a path may lead to any existing file. */
static void touch_restore(struct store *s, struct footprint *f, const struct fs_op *op)
{
	struct reader r = reader_of(op->txn.steps, op->txn.steps_len);
	struct restore_step t;

	while (f->n <= ITEMS_MAX && restore_step_next(&r, &t)) {
		if (t.kind == RESTORE_STAGED)
			footprint_add(f, OBJECT_ALL, FOOTPRINT_TOUCHES);
		else if (etcd_path_of(t.key).len == 0)
			touch_inode(f, FS_ROOT_INO);
		else if (t.kind == RESTORE_UPDATE || t.kind == RESTORE_MTIME)
			touch_put(s, f, t.key);
		else
			(void)touch_path_entry(s, f, t.key);
		if (t.kind == RESTORE_LINK && t.from.len == 0)
			touch_inode(f, t.ino);
		else if (t.from.len > 0 && touch_path_entry(s, f, t.from) && reader_left(&r) > 0)
			footprint_add(f, OBJECT_ALL, FOOTPRINT_TOUCHES);
	}
}

/* The steps in an existing directory. No mount has cached the names in a new one. */
static void touch_plan(struct store *s, struct footprint *f, struct reader *plan, uint64_t dir,
                       uint64_t depth)
{
	struct store_slot slot;
	struct file_step t;

	while (f->n <= ITEMS_MAX && depth < DEPLOY_DEPTH_MAX && store_plan_next(plan, depth, &t)) {
		const bool found = dir != 0 && resolve_name(s, f, dir, t.key, &slot),
		           is_dir = found && S_ISDIR(slot.type),
		           only_enters = is_dir && t.kind == FILE_STEP_PUT;

		if (dir != 0 && !only_enters)
			touch_name(f, dir, t.key);
		if (found && !only_enters)
			touch_inode(f, slot.ino);
		touch_plan(s, f, plan, is_dir ? slot.ino : 0, depth + 1);
	}
}

/* A pending log entry may still change a plan that is in a file. */
static void touch_deploy(struct store *s, struct footprint *f, const struct fs_op *op)
{
	struct reader plan = reader_of(op->deploy.steps, op->deploy.steps_len);

	if (op->ino != 0)
		footprint_add(f, OBJECT_ALL, FOOTPRINT_TOUCHES);
	else
		touch_plan(s, f, &plan, FS_ROOT_INO, 0);
}

/* A key may be added to the table of keys, which may have to be created first. */
static void touch_table(struct store *s, struct footprint *f, struct fs_str path,
                        enum etcd_spelling spelling)
{
	char name[FS_NAME_BYTES_MAX];
	struct store_slot table;

	if (resolve_name(s, f, FS_ROOT_INO, FS_STR(KEY_TABLE_NAME), &table))
		touch_entry(s, f, table.ino, key_table_name(path, spelling, name));
	else
		touch_name(f, FS_ROOT_INO, FS_STR(KEY_TABLE_NAME));
}

/* `is_alone`: no other step of the request changes anything. Otherwise another step may put a key in
 * the way of this one, or the other way round. */
static void touch_etcd_put(struct store *s, struct footprint *f, const struct etcd_step *step,
                           bool is_alone)
{
	const struct fs_str key = step->range.key, path = etcd_path_of(key);
	char text[KEY_TABLE_PATH_BYTES_MAX];
	struct store_path p;
	const bool exists = store_key_find(s, key, text, &p) == 1;
	bool is_blocked;

	add_owner(f, step->lease, FOOTPRINT_TOUCHES);
	if (exists && is_alone) {
		touch_put(s, f,
		          p.slot.in_table ? key_table_path(path, p.slot.spelling, text) : key);
		return;
	}
	if (resolve_in_tree(s, f, key, &p))
		touch_inode(f, p.slot.ino);
	if (!p.slot.found || etcd_is_exact(p.slot.spelling))
		touch_name(f, p.dir, p.name);
	if (etcd_is_exact(p.slot.spelling)) /* the file may move to the table */
		touch_table(s, f,
		            (struct fs_str){path.p, (uint32_t)(p.name.p + p.name.len - path.p)},
		            p.slot.spelling);
	is_blocked = p.slot.found || !is_alone || !key_table_allows_file(path);
	if (exists || (is_blocked && step->range.dialect != ETCD_PATHS))
		touch_table(s, f, path, etcd_spelling_of(key));
	if (S_ISDIR(p.slot.type)) /* the put may replace the directory */
		touch_delete(s, f, key, true);
}

static void touch_etcd_delete(struct store *s, struct footprint *f, const struct etcd_range *range,
                              struct store_search *q)
{
	char text[KEY_TABLE_PATH_BYTES_MAX];
	struct store_path p;

	if (resolve_name(s, f, FS_ROOT_INO, FS_STR(KEY_TABLE_NAME), &p.slot))
		footprint_add(f, object_of_inode(p.slot.ino), FOOTPRINT_DEPENDS);
	(void)resolve_in_tree(s, f, range->end.len > 0 ? etcd_range_directory(range) : range->key,
	                      &p);
	if (store_search_range(s, q, range) != 0) {
		footprint_add(f, OBJECT_ALL, FOOTPRINT_TOUCHES);
		return;
	}
	/* An earlier step may put a key that this step deletes, with the directories above it. */
	touch_emptied(s, f, p.dir);
	for (size_t i = 0; i < q->dirs.n; i++) {
		footprint_add(f, object_of_inode(q->dirs.at[i].ino), FOOTPRINT_DEPENDS);
		touch_inode(f, q->dirs.at[i].ino);
		touch_emptied(s, f, q->dirs.at[i].ino);
	}
	for (size_t i = 0; i < q->keys.n && f->n <= ITEMS_MAX; i++) {
		const struct store_found *key = &q->keys.at[i];
		const struct fs_str path = store_found_path(q, key);

		touch_delete(s, f, key->in_table ? key_table_path(path, key->spelling, text) : path,
		             false);
	}
}

/* Whether a request has at most one step that changes keys. */
static bool has_one_change(struct reader r)
{
	struct etcd_step step;
	unsigned n = 0;

	while (n <= 1 && etcd_step_next(&r, &step))
		n += step.kind == ETCD_PUT || step.kind == ETCD_DELETE;
	return n <= 1;
}

/* Like touch_txn(). The steps of all branches count. */
static void touch_etcd(struct store *s, struct footprint *f, const struct fs_op *op)
{
	struct reader r = reader_of(op->etcd.steps, op->etcd.steps_len);
	const bool is_alone = has_one_change(r);
	struct store_search q = {.budget = ITEMS_MAX};
	struct etcd_step step;

	for (unsigned i = 0; i < ETCD_STEPS_MAX && f->n <= ITEMS_MAX && etcd_step_next(&r, &step);
	     i++) {
		if (step.kind == ETCD_PUT)
			touch_etcd_put(s, f, &step, is_alone);
		else if (step.kind == ETCD_DELETE)
			touch_etcd_delete(s, f, &step.range, &q);
	}
	store_search_free(&q);
}

static void touch_lock(struct store *s, struct footprint *f, const struct fs_op *op)
{
	uint64_t rights[OBJECT_RANGE_RIGHTS];
	struct store_path p;

	for (size_t i = 0, n = object_range_rights_against(op, rights); i < n; i++)
		footprint_add(f, rights[i], FOOTPRINT_TOUCHES);
	if (object_op_is_flock(op))
		footprint_add(f, object_of_lock(op->ino), FOOTPRINT_TOUCHES);
	if (op->kind == FS_OP_LOCK_BREAK && resolve_path(s, f, op->path, &p)) {
		footprint_add(f, object_of_lock(p.slot.ino), FOOTPRINT_TOUCHES);
		footprint_add(f, object_of_shared_ranges(p.slot.ino), FOOTPRINT_TOUCHES);
		footprint_add(f, object_of_all_ranges(p.slot.ino), FOOTPRINT_TOUCHES);
	}
}

/* A host that joins has no cache yet. One that is revoked loses its rights. */
static void touch_roster(struct footprint *f, const struct fs_op *op)
{
	struct reader r = reader_of(op->roster.changes, op->roster.changes_len);
	struct access_change c;

	while (access_change_next(&r, &c))
		if (c.kind != ACCESS_JOIN)
			footprint_add(f, OBJECT_ALL, FOOTPRINT_TOUCHES);
}

/* ---- all changes ---- */

static void touch_change(struct store *s, uint64_t session, const struct fs_op *op,
                         struct footprint *f)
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
	case FS_OP_DELETE: touch_delete_with_rules(s, f, op); break;
	case FS_OP_DEPLOY: touch_deploy(s, f, op); break;
	case FS_OP_IMPORT:
	case FS_OP_TXN: touch_txn(s, f, op); break;
	case FS_OP_RESTORE: touch_restore(s, f, op); break;
	case FS_OP_LOCK:
	case FS_OP_UNLOCK:
	case FS_OP_LOCK_MAP:
	case FS_OP_LOCK_BREAK: touch_lock(s, f, op); break;
	case FS_OP_ETCD_CHANGE: touch_etcd(s, f, op); break;
	case FS_OP_REMOVE_OWNED:
	case FS_OP_REMOVE_EXPIRED: touch_vanishing_ino(s, f, op->ino); break;
	case FS_OP_SESSION_CLOSE: touch_owned(s, f, session, store_lease_of(s, session)); break;
	case FS_OP_SESSION_EXPIRE:
		touch_owned(s, f, op->session, store_lease_of(s, op->session));
		break;
	case FS_OP_ETCD_REVOKE:
		touch_owned(s, f, store_session_of_lease(s, op->lease.id), op->lease.id);
		break;
	case FS_OP_ACCESS_SET:
	case FS_OP_GROUPS_SET: footprint_add(f, OBJECT_ALL, FOOTPRINT_TOUCHES); break;
	case FS_OP_ROSTER_SET: touch_roster(f, op); break;
	case FS_OP_PAST_SET:
	case FS_OP_PAST_UNNAME:
	case FS_OP_PAST_DROP:
	case FS_OP_PAST_DESTROY: footprint_add(f, object_of_past(), FOOTPRINT_TOUCHES); break;
	/* These operations change only what is never cached, such as files without a name. */
	case FS_OP_SESSION_OPEN:
	case FS_OP_ETCD_GRANT:
	case FS_OP_ETCD_COMPACT:
	case FS_OP_BACKUP_POLICY_SET:
	case FS_OP_RELEASE:
	case FS_OP_STAGE:
	case FS_OP_LOCK_CANCEL:
	case FS_OP_LOCK_RESERVE:
	case FS_OP_TRIM:
	case FS_OP_FREE:
	case FS_OP_QUOTA_SET:
	case FS_OP_PAST_NAME:
	case FS_OP_PAST_DRAIN:
	case FS_OP_SCRUB:
	/* These change nothing. */
	case FS_OP_NONE:
	case FS_OP_LOOKUP:
	case FS_OP_GETATTR:
	case FS_OP_READ:
	case FS_OP_CHECKSUM:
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
	case FS_OP_ETCD_READ:
	case FS_OP_ETCD_LEASE:
	case FS_OP_ETCD_KEEP_ALIVE:
	case FS_OP_ETCD_LEASES:
	case FS_OP_ACCESS_GET:
	case FS_OP_BACKUP_POLICY_GET:
	case FS_OP_PAST_LIST:
	case FS_OP_PAST_FIND:
	case FS_OP_PAST_CHANGES:
	case FS_OP_PAST_USAGE:
	case FS_OP_PAST_TRACE:
	case FS_OP_PAST_COMPARE:
	case FS_OP_IN_USE:
	case FS_OP_RENEW: break;
	}
}

void store_add_footprint(struct store *s, uint64_t session, const struct fs_op *op,
                         struct footprint *f)
{
	size_t before = f->n;

	touch_change(s, session, op, f);
	if ((op->flags & FS_F_OWNED) != 0 || store_is_owner_xattr(op->xattr.name))
		add_owner(f, store_lease_of(s, session), FOOTPRINT_TOUCHES);
	if (f->n <= ITEMS_MAX)
		return;
	f->n = before;
	footprint_add(f, OBJECT_ALL, FOOTPRINT_TOUCHES);
}

uint64_t store_previous_version(const struct store *s, uint64_t ino, raft_index index)
{
	const struct store_touched_file *files = s->notes->touched_files;

	for (size_t i = 0; i < sizeof(s->notes->touched_files) / sizeof(*files); i++)
		if (files[i].ino == ino && files[i].index == index)
			return files[i].previous_version;
	return 0;
}

bool store_get_cacheable(struct store *s, uint64_t ino, struct object_inode *out)
{
	struct store_inode n;

	if (store_inode_load(s, ino, -1, &n) != 0 || n.attr.nlink == 0)
		return false;
	*out = (struct object_inode){n.attr, n.xattrs > 0 || n.attr.owner != 0 || n.attr.ttl_s != 0,
	                             n.entries, S_ISDIR(n.attr.mode) && !n.vanishes_if_empty};
	/* A file does not know its names, so it may be in a removed tree that is still being
	 * freed. */
	return S_ISDIR(n.attr.mode) ||
	       (s->trees->aside.n == 0 && store_content_tail(s, n.content) == UINT64_MAX);
}
