/* The operation RESTORE (model/restore.h), which restores files from the history.
 *
 * RESTORE first reads all old files into memory, before it changes anything. The history shares unchanged records with
 * the current tree, so a read after a change could return wrong data. Then RESTORE runs its steps as a trial, and
 * undoes them. If all steps succeeded, it runs them for real. */
#include "../common/op_fn.h"

#include <errno.h>
#include <stdlib.h>
#include "../../../base/mem.h"
#include "../../../base/minmax.h"
#include "../../inodes/inode.h"
#include "../../inodes/quota.h"
#include "../../inodes/zones.h"
#include "../../keys/naming.h"
#include "../../keys/path.h"
#include "../../keys/revisions.h"
#include "../../keys/table.h"
#include "../../lifetime/load.h"
#include "../../names/dir.h"
#include "../../names/names.h"
#include "../../names/report.h"
#include "old_file.h"
#include "../files/op_files.h"
#include "../common/permit.h"
#include "../common/trial.h"
#include "../common/zone_move.h"

static_assert(RESTORE_LINKS_MAX < STORE_NEW_NAMES_MAX,
              "each link that one RESTORE adds needs its own record key");

struct loaded_step {
	struct restore_step t;
	struct store_old_file old;
};

struct restoring {
	struct loaded_step *steps;
	size_t n, cap;
	unsigned n_links;
	struct record_quota *quotas_after; /* the usage of each quota after the trial run */
	bool is_staged;
	/* Holds the encoded steps, if the client has uploaded them as a file. `steps` then points into it. */
	struct buf staged;
	struct fs_result *res;
};

/* ---- the preconditions of steps ---- */

static int as_condition(int rc)
{
	return rc == -ENOENT || rc == -ENOTDIR || rc == -ELOOP ? RFS_EPRECONDITION : rc;
}

static int check_unchanged(const struct store *s, const struct restore_step *t,
                           const struct store_inode *n)
{
	return (t->ino == 0 || t->ino == n->attr.ino) && n->attr.nlink > 0 &&
	                       (n->attr.version <= t->version || n->attr.version == s->pos.index)
	               ? 0
	               : RFS_EPRECONDITION;
}

static int load_unchanged(struct store *s, const struct restore_step *t, struct fs_str path,
                          struct store_inode *n)
{
	const int rc = store_path_load_any(s, path, n);

	return rc != 0 ? as_condition(rc) : check_unchanged(s, t, n);
}

/* Look up `path`, whose directory must exist. If `exists` is set, the last component must exist too; otherwise it must
 * not. Returns RFS_EPRECONDITION if one of these conditions fails. */
static int find_name(struct store *s, struct fs_str path, bool exists, struct store_path *p)
{
	const int rc = store_path_walk(s, path, p);

	if (rc != 0)
		return as_condition(rc);
	return p->slot.found == exists && !fs_path_next(&p->rest, &(struct fs_str){0})
	               ? 0
	               : RFS_EPRECONDITION;
}

/* Check the quotas for one step. With FEATURE_RESULT_QUOTA, only the cluster's quota is checked here, and
 * check_growth() checks those of directories for all steps together. The cluster's quota already counts a staged
 * file. */
static int check_quota(const struct store *s, const struct store_old_file *old, uint32_t id,
                       uint64_t inodes, uint64_t bytes)
{
	if (old->staged_ino != 0)
		return 0;
	return store_quota_check(s, store_has(s, FEATURE_RESULT_QUOTA) ? 0 : id, inodes, bytes);
}

/* ---- steps ---- */

/* Make the new inode `n` a copy of the old file, with the access rules and the quota of `dir`. The caller gives it a
 * name. */
static int copy_file(struct store *s, const struct store_old_file *old,
                     const struct store_inode *dir, struct store_inode *n)
{
	if (S_ISDIR(old->attr.mode) && dir->attr.nlink >= STORE_DIR_LINKS_MAX)
		return -EMLINK;
	if (store_zone_copy_opens(s, old->attr.ino, old->zone, dir->zone))
		return -EBUSY;
	store_inode_init(s, n, dir, old->attr.mode, old->attr.uid, old->attr.gid);
	n->vanishes_if_empty = old->vanishes_if_empty;
	n->new_spelling = old->new_spelling;
	n->attr.mtime_ns = old->attr.mtime_ns;
	store_old_file_put_content(s, old, n);
	store_old_file_put_attributes(s, old, n);
	return 0;
}

/* Restore an etcd key that was stored in the hidden directory .raft/keys. `wanted` is its file name there. That name
 * contains only the beginning of a long key, so the key is taken from the old file. */
static int create_in_table(struct store *s, struct restoring *r, const struct loaded_step *step,
                           struct fs_str wanted)
{
	const struct store_old_file *old = &step->old;
	const struct fs_str key = {(const char *)old->key.data, (uint32_t)old->key.len},
	                    path = etcd_path_of(key);
	char name[FS_NAME_BYTES_MAX];
	struct store_inode home, n;
	struct store_path p;
	int rc;

	if (key.len == 0 || fs_str_cmp(key_table_name(path, old->spelling, name), wanted) != 0)
		return -EPERM;
	if (access_level_of_key(s->view, path) < ACCESS_WRITE)
		return store_refuse(s, (struct access_refusal){ACCESS_WRITE, .path = step->t.key},
		                    r->res);
	if ((rc = store_key_find(s, key, name, &p)) != 0)
		return rc < 0 ? rc : p.slot.in_table ? RFS_EPRECONDITION : -EEXIST;
	if (p.slot.full)
		return -ENOSPC;
	if ((rc = store_table_load_home(s, path, &home)) != 0 ||
	    (rc = check_quota(s, old, home.quota, 1, old->attr.size)) != 0 ||
	    (rc = copy_file(s, old, &home, &n)) != 0)
		return rc;
	store_table_add(s, path, old->spelling, &n);
	return store_status(s);
}

static int create_file(struct store *s, struct restoring *r, const struct loaded_step *step)
{
	const struct store_old_file *old = &step->old;
	struct store_inode dir, n;
	struct store_path p;
	struct fs_str name;
	int rc = store_old_file_check_content(s, old);

	if (rc == 0 && key_table_has_path(step->t.key, &name) && store_paths_table(s) != 0)
		return create_in_table(s, r, step, name);
	if (rc != 0 || (rc = find_name(s, step->t.key, false, &p)) != 0 ||
	    (rc = store_inode_load(s, p.dir, STORE_FAILED, &dir)) != 0 ||
	    (rc = check_quota(s, old, dir.quota, 1,
	                      S_ISREG(old->attr.mode) ? old->attr.size : 0)) != 0)
		return rc;
	if (p.slot.full)
		return -ENOSPC;
	if (S_ISREG(old->attr.mode) && store_table_has(s, etcd_path_of(step->t.key), old->spelling))
		return -EEXIST;
	if ((rc = copy_file(s, old, &dir, &n)) != 0)
		return rc;
	p.slot.spelling = old->spelling;
	store_add_name(s, &dir, &p.slot, p.name, &n);
	return 0;
}

static int replace_file(struct store *s, const struct loaded_step *step)
{
	const struct store_old_file *old = &step->old;
	struct store_inode dir, gone, n;
	struct store_name name;
	struct store_path p;
	int rc = store_old_file_check_content(s, old);

	if (rc != 0 || (rc = find_name(s, step->t.key, true, &p)) != 0 ||
	    (rc = store_inode_load_entry(s, &p.slot, &gone)) != 0 ||
	    (rc = check_unchanged(s, &step->t, &gone)) != 0 ||
	    (rc = store_inode_load(s, p.dir, STORE_FAILED, &dir)) != 0)
		return rc;
	if (!S_ISREG(old->attr.mode) || !S_ISREG(gone.attr.mode) || gone.attr.nlink != 1 ||
	    p.dir == store_paths_table(s))
		return -EINVAL;
	rc = check_quota(s, old, dir.quota, 0,
	                 old->attr.size - min_u64(old->attr.size, gone.attr.size));
	if (rc != 0 || (rc = copy_file(s, old, &dir, &n)) != 0)
		return rc;
	name = store_name_at(p.dir, &p.slot, p.name);
	store_name_link(s, &n, &name);
	store_dir_replace(s, &dir, &p.slot, p.name, &n);
	store_inode_save(s, &dir);
	store_key_replace(s, &gone, &n, &name);
	(void)store_drop_name(s, &gone, &name, 0);
	store_inode_save(s, &n);
	store_report(s, STORE_CHANGE_CREATE, &n, &name);
	return 0;
}

static int update_file(struct store *s, const struct loaded_step *step)
{
	const struct store_old_file *old = &step->old;
	struct store_inode n;
	bool has_content;
	int rc = load_unchanged(s, &step->t, step->t.key, &n);

	if (rc != 0)
		return rc;
	if (store_old_file_compare(s, old, &n, &has_content) == RESTORE_UNLIKE)
		return -EINVAL;
	if (old->attr.ino != n.attr.ino &&
	    store_zone_copy_opens(s, old->attr.ino, old->zone, n.zone))
		return -EBUSY;
	if (!has_content) {
		const uint64_t more =
		        old->attr.size > n.attr.size ? old->attr.size - n.attr.size : 0;

		if ((rc = store_old_file_check_content(s, old)) != 0 ||
		    (rc = check_quota(s, old, n.quota, 0, more)) != 0)
			return rc;
		store_value_begin(s, &n);
		store_old_file_put_content(s, old, &n);
	}
	store_inode_touch(s, &n, false);
	store_old_file_put_attributes(s, old, &n);
	n.vanishes_if_empty = n.vanishes_if_empty && old->vanishes_if_empty;
	store_end_change(s, &n, !has_content);
	return 0;
}

static int remove_file(struct store *s, const struct restore_step *t)
{
	struct store_inode dir, n;
	struct store_name name;
	struct store_path p;
	int rc;

	if ((rc = find_name(s, t->key, true, &p)) != 0 ||
	    (rc = store_inode_load_entry(s, &p.slot, &n)) != 0 ||
	    (rc = check_unchanged(s, t, &n)) != 0 || (rc = store_zone_check_remove(s, &n)) != 0 ||
	    (rc = store_inode_load(s, p.dir, STORE_FAILED, &dir)) != 0)
		return rc;
	if (n.entries != 0)
		return -ENOTEMPTY;
	name = store_name_at(p.dir, &p.slot, p.name);
	(void)store_remove_name(s, &dir, &n, &name, 0);
	return 0;
}

static int rename_file(struct store *s, struct restoring *r, const struct restore_step *t)
{
	struct store_path from, to;
	struct store_inode n;
	int rc;

	if ((rc = find_name(s, t->from, true, &from)) != 0 ||
	    (rc = store_inode_load_entry(s, &from.slot, &n)) != 0 ||
	    (rc = check_unchanged(s, t, &n)) != 0 || (rc = find_name(s, t->key, false, &to)) != 0)
		return rc;
	/* Refuse to move a directory that has access rules, or is an ancestor of one that has. The trial run could not
	 * undo the change to the rules. */
	if (store_zone_may_move(s, &n))
		return -EBUSY;
	if (n.attr.nlink > 1 && ++r->n_links > RESTORE_LINKS_MAX)
		return -E2BIG;
	return store_op_rename(
	        s, &(struct fs_op){FS_OP_RENAME, .entry = {from.dir, from.name, to.dir, to.name}},
	        &(struct fs_result){0});
}

static int link_file(struct store *s, struct restoring *r, const struct restore_step *t)
{
	struct store_inode n;
	struct store_path to;
	int rc = t->from.len > 0 ? as_condition(store_path_load(s, t->from, &n))
	                         : store_inode_load(s, t->ino, RFS_EPRECONDITION, &n);

	if (rc == 0 && store_caller_level(s, &n) < ACCESS_WRITE)
		return store_refuse(s, (struct access_refusal){ACCESS_WRITE, .ino = n.attr.ino},
		                    r->res);
	if (rc != 0 || (rc = check_unchanged(s, t, &n)) != 0 ||
	    (rc = find_name(s, t->key, false, &to)) != 0)
		return rc;
	if (++r->n_links > RESTORE_LINKS_MAX)
		return -E2BIG;
	return store_op_link(
	        s, &(struct fs_op){FS_OP_LINK, .ino = n.attr.ino, .entry = {to.dir, to.name}},
	        &(struct fs_result){0});
}

static int set_mtime(struct store *s, const struct restore_step *t)
{
	struct store_inode n;
	const int rc = load_unchanged(s, t, t->key, &n);

	if (rc != 0 || !S_ISDIR(n.attr.mode))
		return rc != 0 ? rc : RFS_EPRECONDITION;
	store_inode_touch(s, &n, false);
	n.attr.mtime_ns = t->mtime_ns;
	store_end_change(s, &n, false);
	return 0;
}

static int run_step(struct store *s, struct restoring *r, const struct loaded_step *step)
{
	switch (step->t.kind) {
	case RESTORE_CREATE:
		return step->t.ino != 0 && store_has(s, FEATURE_LARGE_RESTORE)
		               ? replace_file(s, step)
		               : create_file(s, r, step);
	case RESTORE_UPDATE: return update_file(s, step);
	case RESTORE_REMOVE: return remove_file(s, &step->t);
	case RESTORE_RENAME: return rename_file(s, r, &step->t);
	case RESTORE_LINK: return link_file(s, r, &step->t);
	case RESTORE_MTIME: return set_mtime(s, &step->t);
	case RESTORE_STAGED: break;
	}
	return -EINVAL;
}

/* ---- RESTORE: after an error, res->value is the number of the failed step, counted from 1 ---- */

static int run_steps(struct store *s, void *restoring)
{
	struct restoring *r = restoring;
	int rc = 0;

	r->n_links = 0;
	for (r->res->value = 0; rc == 0 && r->res->value < r->n;)
		rc = run_step(s, r, &r->steps[r->res->value++]);
	return rc;
}

static int try_steps(struct store *s, void *restoring)
{
	struct restoring *r = restoring;
	const int rc = run_steps(s, r);

	r->quotas_after =
	        mem_dup(s->quotas->at, (s->quotas->id_max + 1) * sizeof(*r->quotas_after));
	return rc;
}

static int check_growth(const struct store *s, const struct record_quota *after)
{
	int rc = 0;

	for (uint32_t id = 1; rc == 0 && id <= s->quotas->id_max; id++) {
		const struct record_quota *q = &s->quotas->at[id];

		rc = store_quota_check_tree(s, id,
		                            after[id].inodes - min_u64(after[id].inodes, q->inodes),
		                            after[id].bytes - min_u64(after[id].bytes, q->bytes));
	}
	return rc;
}

/* Load the steps and the old files that they restore. The current log entry may already have changed a record, in its
 * cleanup. That record has no image yet, because an entry saves its images at its end. Its old value comes from the
 * engine's open batch. */
static int load_steps(struct store *s, const struct fs_op *op, struct restoring *r)
{
	struct reader in = reader_of(op->txn.steps, op->txn.steps_len);
	struct restore_step t;
	const size_t steps_max = r->is_staged ? RESTORE_STAGED_STEPS_MAX : FS_TXN_STEPS_MAX,
	             bytes_max = r->is_staged ? RESTORE_STAGED_BYTES_MAX : RESTORE_BYTES_MAX;
	size_t bytes = 0;

	while (restore_step_next(&in, &t)) {
		struct loaded_step *step;
		int rc = 0;

		if (t.kind == RESTORE_STAGED)
			return -EINVAL;
		r->steps = mem_grow(r->steps, &r->cap, r->n + 1, sizeof(*r->steps));
		step = &r->steps[r->n++];
		*step = (struct loaded_step){.t = t};
		r->res->value = r->n;
		if (t.kind == RESTORE_CREATE || t.kind == RESTORE_UPDATE)
			rc = store_old_file_load(s, t.point, t.old_ino, &step->old);
		if (step->old.content_err == -EFBIG)
			step->old.staged_ino = t.staged_ino;
		if (rc == -EACCES)
			return store_refuse(
			        s, (struct access_refusal){ACCESS_READ, .ino = t.old_ino}, r->res);
		bytes += store_old_file_bytes(&step->old);
		if (rc != 0 || bytes > bytes_max || r->n > steps_max)
			return rc != 0 ? rc : -E2BIG;
	}
	return in.bad || r->n == 0 ? -EINVAL : 0;
}

static int find_steps(struct store *s, struct fs_op op, struct restoring *r)
{
	struct reader in = reader_of(op.txn.steps, op.txn.steps_len);
	struct restore_step t;
	int rc;

	r->is_staged = store_has(s, FEATURE_LARGE_RESTORE) && restore_step_next(&in, &t) &&
	               t.kind == RESTORE_STAGED && reader_left(&in) == 0;
	if (!r->is_staged)
		return load_steps(s, &op, r);
	if ((rc = store_read_staged_plan(s, t.ino, &r->staged)) != 0)
		return rc;
	op.txn.steps = r->staged.data;
	op.txn.steps_len = (uint32_t)r->staged.len;
	rc = store_permit(s, &op, r->res);
	return rc != 0 ? rc : load_steps(s, &op, r);
}

int store_op_restore(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct restoring r = {.res = res};
	int rc = op->txn.steps_len <= FS_WRITE_BYTES_MAX ? find_steps(s, *op, &r) : -E2BIG;

	if (rc == 0)
		rc = store_try(s, try_steps, &r);
	if (rc == 0 && store_has(s, FEATURE_RESULT_QUOTA))
		rc = check_growth(s, r.quotas_after);
	if (rc == 0)
		rc = run_steps(s, &r);
	while (r.n > 0)
		store_old_file_free(&r.steps[--r.n].old);
	free(r.steps);
	free(r.quotas_after);
	buf_free(&r.staged);
	return rc;
}
