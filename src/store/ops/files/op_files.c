/* The operations IMPORT and STAGE. Both execute their steps up to the first one that fails. */
#include "op_files.h"

#include <errno.h>
#include <string.h>
#include "../../../model/deploy.h"
#include "../../inodes/acl.h"
#include "../../inodes/file.h"
#include "../../inodes/inode.h"
#include "../../inodes/quota.h"
#include "../../inodes/xattr.h"
#include "../../inodes/zones.h"
#include "../../keys/naming.h"
#include "../../keys/path.h"
#include "../../keys/revisions.h"
#include "../../keys/spelling.h"
#include "../../lifetime/load.h"
#include "../../lifetime/orphan.h"
#include "op_path.h"
#include "op_xattr.h"
#include "emptying.h"

void store_step_set_rights(struct store *s, const struct file_step *t, struct store_inode *n)
{
	if (n->attr.uid != t->uid || n->attr.gid != t->gid)
		store_xattr_drop_privileges(s, n);
	n->attr.uid = t->uid;
	n->attr.gid = t->gid;
	n->attr.mode = (n->attr.mode & S_IFMT) | (t->mode & 07777);
	n->vanishes_if_empty = false;
	store_acl_chmod(s, n);
}

void store_step_init_inode(struct store *s, const struct file_step *t,
                           const struct store_inode *dir, bool inherits, struct store_inode *n)
{
	store_inode_init(s, n, dir, t->mode, t->uid, t->gid);
	if (S_ISLNK(t->mode)) {
		memcpy(n->data, t->data.p, t->data.len);
		n->attr.size = t->data.len;
	} else if (S_ISREG(t->mode)) {
		store_file_write(s, n, 0, t->data.p, t->data.len);
	}
	if (inherits)
		store_acl_inherit(s, dir, 0, n);
	store_step_set_rights(s, t, n);
}

/* Call `run` for each step, up to the first one that fails, and return its error or 0. `res` gets the number of
 * successful steps, and the attributes of the last one's file. */
static int run_file_steps(struct store *s, const struct fs_op *op, struct fs_result *res,
                          int (*run)(struct store *, const struct file_step *,
                                     struct store_inode *))
{
	struct reader r = reader_of(op->txn.steps, op->txn.steps_len);
	struct store_inode n;
	struct file_step t;

	for (; res->value < FS_TXN_STEPS_MAX && file_step_next(&r, &t); res->value++) {
		const bool is_known = t.xattrs.len == 0 || (op->kind == FS_OP_IMPORT &&
		                                            store_has(s, FEATURE_IMPORT_XATTRS));
		const int rc = is_known ? run(s, &t, &n) : -EINVAL;

		if (rc != 0)
			return rc;
		store_result_attr(res, &n);
	}
	return r.bad ? -EINVAL : 0;
}

/* ---- IMPORT ---- */

static int import_new(struct store *s, const struct file_step *t, struct store_path *p,
                      struct store_inode *n)
{
	struct store_inode dir;
	int rc;

	if (p->slot.full)
		return -ENOSPC;
	if ((rc = store_inode_load(s, p->dir, STORE_FAILED, &dir)) != 0 ||
	    (rc = store_spelling_choose(s, &dir, &p->slot, p->name, t->mode)) != 0 ||
	    (rc = store_quota_check(s, dir.quota, 1, S_ISREG(t->mode) ? t->data.len : 0)) != 0)
		return rc;
	if (dir.attr.nlink >= STORE_DIR_LINKS_MAX)
		return -EMLINK;
	store_step_init_inode(s, t, &dir, false, n);
	n->attr.atime_ns = t->atime_ns;
	n->attr.mtime_ns = t->mtime_ns;
	store_add_name(s, &dir, &p->slot, p->name, n);
	return 0;
}

static bool may_overwrite(const struct file_step *t, const struct store_inode *n)
{
	const struct fs_str target = {(const char *)n->data, (uint32_t)n->attr.size};

	return ((n->attr.mode ^ t->mode) & S_IFMT) == 0 && !deploy_spares(&n->attr) &&
	       (S_ISDIR(t->mode) || n->attr.nlink == 1) &&
	       (!S_ISLNK(t->mode) || fs_str_cmp(target, t->data) == 0);
}

static int import_in_place(struct store *s, const struct file_step *t, struct store_inode *n)
{
	const uint64_t more = t->data.len > n->attr.size ? t->data.len - n->attr.size : 0;
	const int rc = may_overwrite(t, n) ? store_quota_check(s, n->quota, 0, more) : -EEXIST;

	if (rc != 0)
		return rc;
	if (S_ISREG(t->mode)) {
		store_value_begin(s, n);
		store_note_overwrite(s, n);
		store_file_resize(s, n, 0);
		store_file_write(s, n, 0, t->data.p, t->data.len);
	}
	store_xattr_set_all(s, n, (struct engine_bytes){0});
	store_step_set_rights(s, t, n);
	store_inode_touch(s, n, false);
	n->attr.atime_ns = t->atime_ns;
	n->attr.mtime_ns = t->mtime_ns;
	store_end_change(s, n, S_ISREG(t->mode));
	return 0;
}

static int import_file(struct store *s, const struct file_step *t, struct store_inode *n)
{
	struct store_path p;
	int rc = t->kind == FILE_STEP_PUT ? store_path_walk(s, t->key, &p) : -EINVAL;

	if (rc == 0 && fs_path_next(&p.rest, &(struct fs_str){0}) &&
	    (rc = store_make_dirs(s, etcd_directory_of(etcd_path_of(t->key)), 0, 0)) == 0)
		rc = store_path_walk(s, t->key, &p);
	if (rc != 0)
		return rc;
	if (!p.slot.found)
		return import_new(s, t, &p, n);
	rc = store_inode_load_entry(s, &p.slot, n);
	return rc != 0 ? rc : import_in_place(s, t, n);
}

static int import_step(struct store *s, const struct file_step *t, struct store_inode *n)
{
	struct reader r = reader_of(t->xattrs.p, t->xattrs.len);
	struct fs_str name, value;
	int rc = import_file(s, t, n);

	while (rc == 0 && file_step_next_xattr(&r, &name, &value)) {
		const struct fs_op set = {FS_OP_SETXATTR, .ino = n->attr.ino,
		                          .xattr = {name, value.p, value.len}};

		rc = store_is_owner_xattr(name) ? -EPERM
		                                : store_op_setxattr(s, &set, &(struct fs_result){});
	}
	return rc != 0 || t->xattrs.len == 0 ? rc
	                                     : store_inode_load(s, n->attr.ino, STORE_FAILED, n);
}

int store_op_import(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	(void)run_file_steps(s, op, res, import_step);
	return store_status(s);
}

/* ---- STAGE: uploads files that get their names only later ---- */

int store_load_staged(struct store *s, uint64_t ino, struct store_inode *n)
{
	if (store_orphan_is_ours(s, ino) != 1 || store_inode_read(s, ino, STORE_FAILED, n) != 0)
		return RFS_EPRECONDITION;
	return S_ISREG(n->attr.mode) && n->quota == 0 && !deploy_spares(&n->attr) &&
	                       store_caller_level(s, n) >= ACCESS_WRITE
	               ? 0
	               : RFS_EPRECONDITION;
}

int store_read_staged_plan(struct store *s, uint64_t ino, struct buf *plan)
{
	struct store_inode n;

	if (store_load_staged(s, ino, &n) != 0)
		return RFS_EPRECONDITION;
	if (n.attr.size > DEPLOY_PLAN_BYTES_MAX)
		return -E2BIG;
	store_file_read(s, &n, 0, n.attr.size, plan);
	return 0;
}

static int append_to_staged(struct store *s, const struct file_step *t, struct store_inode *n)
{
	int rc = store_load_staged(s, t->ino, n);

	if (rc != 0 || (rc = store_quota_check(s, 0, 0, t->data.len)) != 0)
		return rc;
	if (n->attr.size + t->data.len > FS_FILE_BYTES_MAX)
		return -EFBIG;
	store_file_write(s, n, n->attr.size, t->data.p, t->data.len);
	store_inode_touch(s, n, true);
	store_inode_save(s, n);
	return 0;
}

/* Create a staged file (an upload that has no name yet), or append to one. A new file gets the access rules of the
 * deepest existing directory on its future path. It counts for that directory's quota only when it gets its name, so
 * that a tree can be replaced although it uses most of its quota. */
static int stage_step(struct store *s, const struct file_step *t, struct store_inode *n)
{
	struct store_inode dir;
	struct store_path p;
	int rc;

	if (t->kind == FILE_STEP_APPEND)
		return append_to_staged(s, t, n);
	if (t->kind != FILE_STEP_PUT || !S_ISREG(t->mode) || s->session == 0)
		return -EINVAL;
	rc = store_tree_walk(s, t->key, &p);
	if ((rc != 0 && rc != -ENOTDIR && rc != -ELOOP) ||
	    (rc = store_inode_load(s, p.dir, STORE_FAILED, &dir)) != 0 ||
	    (rc = store_quota_check(s, 0, 1, t->data.len)) != 0)
		return rc;
	dir.quota = 0;
	store_step_init_inode(s, t, &dir, true, n);
	n->attr.nlink = 0;
	store_zone_note_nameless(s, n);
	store_orphan_add(s, n);
	return 0;
}

int store_op_stage(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const int rc = run_file_steps(s, op, res, stage_step);

	return res->value == 0 ? rc : store_status(s);
}
