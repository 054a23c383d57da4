/* The operation DEPLOY (model/deploy.h). deploy_check.c has checked all steps, so none can fail here. A
 * directory is written once for all its steps. */
#include "../common/op_fn.h"

#include <errno.h>
#include "../../../base/check.h"
#include "../../inodes/inode.h"
#include "../../inodes/quota.h"
#include "../../keys/naming.h"
#include "../../keys/path.h"
#include "../../keys/removal.h"
#include "../../keys/revisions.h"
#include "../../lifetime/load.h"
#include "../../lifetime/orphan.h"
#include "../../names/dir.h"
#include "../../names/names.h"
#include "../../names/report.h"
#include "../../records/notes.h"
#include "deploy_check.h"
#include "op_files.h"

struct deploying {
	struct reader plan;
	struct store_removal removal;
};

/* Give the uploaded, still nameless file t->ino a name in `dir`. If that name exists (slot->found), the uploaded file
 * replaces the file `old`. For etcd's clients, the key then gets its next version, as after a rename. */
static void name_staged(struct store *s, struct deploying *d, struct store_inode *dir,
                        const struct store_slot *slot, const struct file_step *t,
                        struct store_inode *old)
{
	const struct store_name name = store_name_at(dir->attr.ino, slot, t->key);
	struct store_inode n;

	if (store_inode_read(s, t->ino, STORE_FAILED, &n) != 0)
		return;
	store_orphan_forget(s, t->ino);
	store_quota_count(s, 0, -1, -(int64_t)n.attr.size);
	n.quota = dir->quota;
	store_quota_count(s, n.quota, 1, (int64_t)n.attr.size);
	n.attr.nlink = 1;
	store_inode_touch(s, &n, true);
	store_name_link(s, &n, &name);
	if (slot->found) {
		store_dir_replace(s, dir, slot, t->key, &n);
		store_key_replace(s, old, &n, &name);
		(void)store_removal_drop(s, &d->removal, old, &name);
	} else {
		store_dir_add(s, dir, slot, t->key, &n);
		store_keys_report(s, HISTORY_PUT, &n, &name);
	}
	/* The history need not keep the inode's old value: the file had no name before, so it is not part of any
	 * history point. */
	store_inode_save_quietly(s, &n);
	store_report(s, STORE_CHANGE_CREATE, &n, &name);
}

static void deploy_dir(struct store *s, struct deploying *d, struct store_inode *dir,
                       uint64_t depth);

static void deploy_step(struct store *s, struct deploying *d, struct store_inode *dir,
                        const struct file_step *t)
{
	struct store_slot slot;
	struct store_inode n;

	if (store_dir_lookup(s, dir->attr.ino, t->key, &slot) != 0 ||
	    (slot.found && store_inode_load_entry(s, &slot, &n) != 0))
		return;
	if (t->kind == FILE_STEP_PUT && S_ISREG(t->mode)) {
		slot.spelling =
		        slot.found ? slot.spelling : store_plan_spelling(s, t, dir->new_spelling);
		name_staged(s, d, dir, &slot, t, &n);
		return;
	}
	if (!slot.found) {
		store_step_init_inode(s, t, dir, true, &n);
		store_add_name(s, dir, &slot, t->key, &n);
	} else if (t->kind == FILE_STEP_RIGHTS) {
		store_step_set_rights(s, t, &n);
		store_inode_touch(s, &n, false);
		store_end_change(s, &n, false);
	}
	if (S_ISDIR(n.attr.mode))
		deploy_dir(s, d, &n, t->depth + 1);
	if (t->kind == FILE_STEP_REMOVE) {
		const struct store_name name = store_name_at(dir->attr.ino, &slot, t->key);

		rfs_check(slot.found);
		store_keys_report(s, HISTORY_DELETE, &n, &name);
		store_dir_remove(s, dir, &name, &n);
		(void)store_removal_drop(s, &d->removal, &n, &name);
	}
}

static void deploy_dir(struct store *s, struct deploying *d, struct store_inode *dir,
                       uint64_t depth)
{
	struct file_step t;

	while (s->fail.code == 0 && store_plan_next(&d->plan, depth, &t))
		deploy_step(s, d, dir, &t);
	if (dir->attr.version == s->pos.index)
		store_inode_save(s, dir);
}

/* A merge takes a deployed directory from one side as a whole. The mark does not count as a change of the directory. */
static void mark_deployed(struct store *s, struct fs_str path)
{
	struct store_inode dir;

	if (!store_has(s, FEATURE_DEPLOYED_AT) || store_path_load_any(s, path, &dir) != 0 ||
	    !S_ISDIR(dir.attr.mode))
		return;
	dir.deployed_at = s->pos.index;
	store_inode_save_quietly(s, &dir);
}

int store_op_deploy(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	SCOPED(buf_free) struct buf bytes = {0};
	struct deploying d = {0};
	struct store_inode root;
	int rc = op->deploy.excluded.len <= DEPLOY_EXCLUDED_BYTES_MAX ? 0 : -E2BIG;

	if (rc == 0 && op->ino != 0)
		rc = store_read_staged_plan(s, op->ino, &bytes);
	d.plan = op->ino != 0 ? reader_of(bytes.data, bytes.len)
	                      : reader_of(op->deploy.steps, op->deploy.steps_len);
	if (rc == 0 && (rc = store_deploy_check(s, op, d.plan, res)) == 0 &&
	    (rc = store_inode_load(s, FS_ROOT_INO, STORE_FAILED, &root)) == 0) {
		store_history_note_move(s);
		deploy_dir(s, &d, &root, 0);
		store_removal_end(s, &d.removal);
		mark_deployed(s, op->deploy.path);
	}
	/* Make the history keep the tree before and after a deployment, even if programs change these directories all
	 * the time: PACE_CALM marks the change as a rare one. From FS_VERSION_0_4 on this has no effect, because the
	 * leader decides what the history keeps. */
	if (s->notes->pace != PACE_NONE)
		s->notes->pace = PACE_CALM;
	return rc;
}
