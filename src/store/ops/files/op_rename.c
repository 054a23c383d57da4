/* The operation RENAME: rename(2), and renameat2(2) with RENAME_NOREPLACE and RENAME_EXCHANGE. */
#include "../common/op_fn.h"

#include <errno.h>
#include <sys/stat.h>
#include "../../inodes/inode.h"
#include "../../inodes/owner.h"
#include "../../inodes/quota.h"
#include "../../inodes/zones.h"
#include "../../keys/naming.h"
#include "../../keys/revisions.h"
#include "../../keys/spelling.h"
#include "../../lifetime/load.h"
#include "../../names/dir.h"
#include "../../names/names.h"
#include "../../names/report.h"
#include "../common/zone_move.h"

struct move {
	/* The directories of the old and the new name in a rename. If they are the same, `b` equals
	 * `a`, so that both changes are made in one inode. */
	struct store_inode dir_a, dir_b, *a, *b;
	struct store_slot from, to;       /* the old and the new name */
	struct store_inode moved, target; /* target: the file that already has the new name */
};

static int check_names(const struct fs_op *op)
{
	int rc = fs_name_check(op->entry.name);

	if (rc == 0)
		rc = fs_name_check(op->entry.new_name);
	if (rc == 0 && (op->flags & FS_F_NOREPLACE) != 0 && (op->flags & FS_F_EXCHANGE) != 0)
		rc = -EINVAL;
	return rc;
}

static int find_both(struct store *s, const struct fs_op *op, struct move *m)
{
	int rc;

	m->a = m->b = &m->dir_a;
	if ((rc = store_inode_load_dir(s, op->entry.parent, m->a)) != 0)
		return rc;
	if (op->entry.new_parent != op->entry.parent) {
		m->b = &m->dir_b;
		if ((rc = store_inode_load_dir(s, op->entry.new_parent, m->b)) != 0)
			return rc;
	}
	if ((rc = store_spelling_check_dir(s, op->entry.parent)) != 0 ||
	    (rc = store_spelling_check_dir(s, op->entry.new_parent)) != 0 ||
	    (rc = store_dir_lookup(s, op->entry.parent, op->entry.name, &m->from)) != 0 ||
	    (rc = store_dir_lookup(s, op->entry.new_parent, op->entry.new_name, &m->to)) != 0)
		return rc;
	if (!m->from.found)
		return -ENOENT;
	if ((rc = store_inode_load_entry(s, &m->from, &m->moved)) != 0)
		return rc;
	return m->to.found ? store_inode_load_entry(s, &m->to, &m->target) : 0;
}

/* -EINVAL if a rename would move the directory `n` into itself. */
static int check_loop(struct store *s, const struct store_inode *n, uint64_t new_parent)
{
	struct store_inode dir;
	uint64_t steps = 0;

	if (!S_ISDIR(n->attr.mode))
		return 0;
	for (uint64_t ino = new_parent; ino != n->attr.ino; ino = dir.parent) {
		if (ino == FS_ROOT_INO)
			return 0;
		if (store_inode_load(s, ino, STORE_FAILED, &dir) != 0 || dir.parent == 0 ||
		    steps++ > s->m.counts.inodes)
			return store_fail(s, RFS_ECORRUPT,
			                  "directory %llu is not below the root directory",
			                  (unsigned long long)ino);
	}
	return -EINVAL;
}

static int check_replace(const struct move *m)
{
	bool dir = S_ISDIR(m->moved.attr.mode), target_dir = S_ISDIR(m->target.attr.mode);

	if (dir && !target_dir)
		return -ENOTDIR;
	if (!dir && target_dir)
		return -EISDIR;
	return target_dir && m->target.entries != 0 ? -ENOTEMPTY : 0;
}

/* -EMLINK if the directory `to` contains too many directories for another one. `makes_room`: the
 * same rename removes a directory from `to`. */
static int check_links(const struct store_inode *to, const struct store_inode *comes,
                       bool makes_room)
{
	return S_ISDIR(comes->attr.mode) && !makes_room && to->attr.nlink >= STORE_DIR_LINKS_MAX
	               ? -EMLINK
	               : 0;
}

static int check_zone_of(const struct store *s, const struct store_inode *n,
                         const struct store_inode *to)
{
	return store_zone_may_move(s, n) ? 0 : store_zone_check_move(s, n, to);
}

static int check_borders(struct store *s, const struct move *m, bool exchange)
{
	int rc = check_zone_of(s, &m->moved, m->b);

	if (rc == 0 && m->to.found)
		rc = exchange ? check_zone_of(s, &m->target, m->a)
		              : store_zone_check_remove(s, &m->target);
	if (rc == 0 && (rc = store_quota_check_move(s, &m->moved, m->b)) == 0 && exchange)
		rc = store_quota_check_move(s, &m->target, m->a);
	/* After -EXDEV, mv(1) would remove the target and make a copy without the rules. */
	return rc == -EXDEV && (store_zone_may_move(s, &m->moved) ||
	                        (m->to.found && store_zone_may_move(s, &m->target)))
	               ? -EBUSY
	               : rc;
}

static int check_move(struct store *s, const struct fs_op *op, const struct move *m)
{
	bool exchange = (op->flags & FS_F_EXCHANGE) != 0;
	int rc;

	if (m->to.found && (op->flags & FS_F_NOREPLACE) != 0)
		return -EEXIST;
	if (!m->to.found && exchange)
		return -ENOENT;
	if (!m->to.found && m->to.full)
		return -ENOSPC;
	if ((rc = check_loop(s, &m->moved, op->entry.new_parent)) != 0)
		return rc;
	if (exchange && (rc = check_loop(s, &m->target, op->entry.parent)) != 0)
		return rc;
	if (m->to.found && !exchange && (rc = check_replace(m)) != 0)
		return rc;
	if ((rc = check_borders(s, m, exchange)) != 0)
		return rc;
	if (m->a == m->b)
		return 0;
	rc = check_links(m->b, &m->moved, m->to.found && S_ISDIR(m->to.type));
	if (rc == 0 && exchange)
		rc = check_links(m->a, &m->target, S_ISDIR(m->from.type));
	return rc;
}

/* Choose the spelling with which `n` gets the name in `slot`. */
static int choose_spelling(struct store *s, const struct store_inode *n,
                           const struct store_inode *dir, struct store_slot *slot,
                           const struct store_name *name)
{
	const int rc = store_spelling_choose(s, dir, slot, name->text, n->attr.mode);

	return rc != 0 ? rc : store_spelling_check_tree(s, n, name);
}

/* One inode that a rename moves. An exchange moves two. */
struct moving {
	struct store_inode *n;
	struct store_name from, to;
	/* If one file replaces another, the key continues with a new value. This is the old file. */
	const struct store_inode *replaces;
};

/* `old`: the inode that has had the new name; NULL: none. Sets the age of the new name in `slot`. */
static void begin_move(struct store *s, struct moving *m, struct store_slot *slot,
                       const struct store_inode *old)
{
	if (old != NULL && S_ISREG(old->attr.mode) && S_ISREG(m->n->attr.mode) &&
	    m->n->attr.nlink == 1) {
		m->replaces = old;
		return;
	}
	if (old != NULL)
		store_keys_report(s, HISTORY_DELETE, old, &m->to);
	m->to.since = slot->since = s->pos.index;
	m->to.spelling = slot->spelling;
}

/* After a rename, save the inode, and report the change. */
static void end_move(struct store *s, const struct moving *m)
{
	store_name_unlink(s, m->n, &m->from);
	store_name_link(s, m->n, &m->to);
	if (m->replaces != NULL)
		store_key_replace(s, m->replaces, m->n, &m->to);
	else
		store_keys_report(s, HISTORY_PUT, m->n, &m->to);
	store_inode_touch(s, m->n, false);
	store_inode_save(s, m->n);
	store_report_renamed(s, m->n, &m->from, &m->to);
}

static void save_dirs(struct store *s, struct move *m)
{
	store_inode_save(s, m->a);
	if (m->a != m->b)
		store_inode_save(s, m->b);
}

/* Execute a rename. Returns the replaced file's inode number if it has no name left, or 0. */
static uint64_t move_name(struct store *s, struct move *m, struct moving moving, uint64_t keep_ino)
{
	const struct store_name replaced = moving.to;
	struct store_inode dropped;
	uint64_t lost = 0;

	store_keys_report(s, HISTORY_DELETE, &m->moved, &moving.from);
	begin_move(s, &moving, &m->to, m->to.found ? &m->target : NULL);
	/* Add the new name before the old one is removed. If both have the same hash, their records
	 * depend on each other (names/dir.c), and `m->to` is valid only until another name is removed. */
	if (m->to.found)
		store_dir_replace(s, m->b, &m->to, moving.to.text, &m->moved);
	else
		store_dir_add(s, m->b, &m->to, moving.to.text, &m->moved);
	store_spelling_remember(m->a, &m->from);
	store_dir_remove(s, m->a, &moving.from, &m->moved);
	save_dirs(s, m);
	if (m->to.found) {
		dropped = m->target;
		lost = store_drop_name(s, &dropped, &replaced, keep_ino);
	}
	end_move(s, &moving);
	return lost;
}

static void exchange_names(struct store *s, struct move *m, struct moving there)
{
	struct moving back = {&m->target, .from = there.to, .to = there.from};
	const struct store_inode moved_before = m->moved;

	begin_move(s, &there, &m->to, &m->target);
	begin_move(s, &back, &m->from, &moved_before);
	store_dir_replace(s, m->b, &m->to, there.to.text, &m->moved);
	store_dir_replace(s, m->a, &m->from, back.to.text, &m->target);
	save_dirs(s, m);
	end_move(s, &there);
	end_move(s, &back);
}

/* FS_F_KEEP_OWNER: the session that owns the replaced file becomes the owner of the moved one. */
static int pass_on_owner(struct store *s, const struct fs_op *op, struct move *m)
{
	int rc;

	if ((op->flags & FS_F_KEEP_OWNER) == 0 || !m->to.found || m->target.attr.owner == 0)
		return 0;
	if ((op->flags & FS_F_EXCHANGE) != 0 || !S_ISREG(m->moved.attr.mode) ||
	    m->moved.attr.nlink != 1)
		return -EINVAL;
	rc = store_owner_check(s, &m->moved, m->target.attr.owner);
	if (rc == 0)
		store_owner_set(s, &m->moved, m->target.attr.owner);
	return rc;
}

int store_op_rename(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const bool exchange = (op->flags & FS_F_EXCHANGE) != 0;
	struct move m;
	struct moving moving = {.n = &m.moved};
	const struct store_zone_move zones[] = {{&m.moved, &moving.to}, {&m.target, &moving.from}};
	struct buf table = {0};
	int rc = check_names(op);

	if (rc != 0 || (rc = find_both(s, op, &m)) != 0 ||
	    (rc = store_check_version(op, m.to.found ? &m.target : NULL, res)) != 0)
		return rc;
	if (m.to.found && m.to.ino == m.from.ino && (op->flags & FS_F_NOREPLACE) == 0) {
		store_result_attr(res, &m.moved); /* both names mean the same file, and stay */
		return 0;
	}
	moving.from = store_name_at(op->entry.parent, &m.from, op->entry.name);
	moving.to = store_name_at(op->entry.new_parent, &m.to, op->entry.new_name);
	if ((rc = check_move(s, op, &m)) != 0 ||
	    (rc = choose_spelling(s, &m.moved, m.b, &m.to, &moving.to)) != 0 ||
	    (exchange && (rc = choose_spelling(s, &m.target, m.a, &m.from, &moving.from)) != 0) ||
	    (rc = pass_on_owner(s, op, &m)) != 0 ||
	    (rc = store_zone_plan_moves(s, zones, exchange ? 2 : 1, &table)) != 0)
		return rc;
	store_history_note_move(s);
	if (exchange)
		exchange_names(s, &m, moving);
	else
		res->value = move_name(s, &m, moving, op->entry.keep_ino);
	store_zone_finish_moves(s, &table);
	return store_result_attr(res, &m.moved);
}
