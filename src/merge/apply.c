/* Applies a planned merge (merge.h) to the cluster, in this order:
 *   1. Remove members from the groups that access rules refer to.
 *   2. Create directories, and rename and remove files.
 *   3. Set the access rules.
 *   4. Copy the contents of files.
 *   5. Add hard links.
 *
 * The access rules are set before step 4, so that they protect the copied contents. The rules are set after step 2,
 * because a file cannot be renamed into a directory that has different access rules. */
#include <errno.h>
#include <string.h>
#include "merge_priv.h"

/* ---- access ---- */

static int leave_groups(const struct merge *m)
{
	SCOPED(buf_free) struct buf changes = {0};
	int rc = 0;

	for (size_t i = 0; i < m->n_access; i++) {
		const struct merge_access *a = &m->access[i];

		if (a->kind == MERGE_LEAVE_GROUP)
			access_change_put(&changes, &(struct access_change){ACCESS_LEAVE,
			                                                    {a->subject, a->name,
			                                                     .group = a->group}});
	}
	if (changes.len > 0)
		rc = merge_ask(&m->cluster,
		               &(struct fs_op){FS_OP_GROUPS_SET,
		                               .groups = {changes.data, (uint32_t)changes.len}},
		               NULL);
	return rc;
}

/* Apply `a` to the cluster's directory at the path `key`. `a` is an access rule, or a history mode (enum past_mode).
 * Returns RFS_EPRECONDITION if `key` does not lead to the intended directory, a->dir. */
static int set_rule(const struct merge *m, const struct merge_access *a, const char *key)
{
	struct fs_op op = {FS_OP_ACCESS_SET, .access = {FS_STR("/"), FS_ACCESS_HISTORY, a->level,
	                                                a->subject, a->name}};
	struct fs_result res;
	int rc;

	if (a->kind == MERGE_LIMIT_RULE)
		op.access.how = a->level == ACCESS_NONE ? FS_ACCESS_REVOKE : FS_ACCESS_GRANT;
	if (key[0] != '\0') {
		op.access.path = fs_str_of(key);
		rc = merge_ask(&m->cluster, &(struct fs_op){FS_OP_RESOLVE, .path = op.access.path},
		               &res);
		if (rc != 0 && rc != -ENOENT && rc != -ENOTDIR)
			return rc;
		if (rc != 0 || res.attr.ino != merge_file(a->dir->file)->ino)
			return RFS_EPRECONDITION;
	}
	return merge_ask(&m->cluster, &op, NULL);
}

/* Apply the access rules and history modes (enum past_mode) that are stricter in the backup than in the cluster.
 *
 * `is_placed` means that the merge has already created and renamed all directories. Without `is_placed`, a directory
 * may not be at its final path yet. This function then tries the directory's old path, or skips the directory if the
 * cluster does not have it yet. */
static int set_rules(struct merge *m, bool is_placed)
{
	for (size_t i = 0; i < m->n_access; i++) {
		const struct merge_access *a = &m->access[i];
		int rc;

		if (a->kind != MERGE_LIMIT_RULE && a->kind != MERGE_LIMIT_HISTORY)
			continue;
		rc = set_rule(m, a, a->dir->key);
		if (rc == RFS_EPRECONDITION && !is_placed)
			rc = a->dir->match != NULL ? set_rule(m, a, a->dir->match->key) : 0;
		if (rc != 0) {
			m->failed_key = m->failed_key != NULL ? m->failed_key : a->dir->key;
			return rc;
		}
	}
	return 0;
}

int merge_apply_access_only(struct merge *m)
{
	const int rc = leave_groups(m);

	return rc != 0 ? rc : set_rules(m, false);
}

/* ---- steps ---- */

/* Rename a directory that has access rules. This uses FS_OP_RENAME, because FS_OP_RESTORE refuses such a directory. */
static int rename_ruled_dir(const struct merge *m, const struct tree_step *step)
{
	const struct tree_name *now = step->name;
	const uint64_t from = now->parent->file->attr.ino;
	const uint64_t to = strcmp(step->key, now->match->key) == 0
	                            ? merge_file(now->match->parent->file)->ino
	                            : from;

	return merge_ask(&m->cluster,
	                 &(struct fs_op){FS_OP_RENAME, FS_F_NOREPLACE,
	                                 .entry = {from, fs_path_last_name(fs_str_of(step->from)),
	                                           to, fs_path_last_name(fs_str_of(step->key))}},
	                 NULL);
}

/* Remove or rename a file in the cluster. Fails if the file's inode number or version has changed since the merge was
 * planned. For a directory, only the inode number is checked, because a directory's version changes whenever one of its
 * entries changes. */
static int remove_or_rename(const struct merge *m, const struct tree_step *step)
{
	const struct tree_file *f = step->name->file;
	SCOPED(buf_free) struct buf bytes = {0};
	struct fs_result res;
	int rc;

	restore_step_put(
	        &bytes,
	        &(struct restore_step){step->kind, fs_str_of(step->key),
	                               fs_str_of(step->from != NULL ? step->from : ""), f->attr.ino,
	                               .version = S_ISDIR(f->attr.mode) ? UINT64_MAX
	                                                                : merge_file(f)->version});
	rc = merge_ask(&m->cluster,
	               &(struct fs_op){FS_OP_RESTORE, .txn = {bytes.data, (uint32_t)bytes.len}},
	               &res);
	if (rc == 0)
		merge_file(f)->version = res.index;
	return rc == -EBUSY && step->kind == RESTORE_RENAME && step->name->match != NULL
	               ? rename_ruled_dir(m, step)
	               : rc;
}

/* Copy a file's attributes from the backup to the cluster, unless the cluster's file has changed since the merge was
 * planned. The check and the change are two separate operations, because the cluster has no operation that sets
 * attributes conditionally. */
static int update_attributes(const struct merge *m, const struct tree_step *step)
{
	const struct tree_file *f = step->name->file;
	struct fs_result now;
	const int rc =
	        merge_ask(&m->cluster, &(struct fs_op){FS_OP_GETATTR, .ino = f->attr.ino}, &now);

	if (rc != 0)
		return rc;
	if (S_ISDIR(f->attr.mode) ? trees_compare_files(&now.attr, &f->attr, true) != TREE_SAME
	                          : now.attr.version != merge_file(f)->version)
		return RFS_EPRECONDITION;
	return merge_copy_attributes(m, step->wanted);
}

static int add_link(const struct merge *m, const struct tree_step *step)
{
	const struct tree_name *name = trees_find_path(m->trees.wanted.root, fs_str_of(step->key));

	return merge_ask(&m->cluster,
	                 &(struct fs_op){FS_OP_LINK, .ino = merge_file(step->wanted)->ino,
	                                 .entry = {merge_file(name->parent->file)->ino,
	                                           fs_str_of(name->text)}},
	                 NULL);
}

static int run_step(const struct merge *m, const struct tree_step *step)
{
	switch (step->kind) {
	case RESTORE_CREATE: /* the cluster creates .raft/keys itself when needed */
		return strcmp(step->key, KEY_TABLE_NAME) == 0 ? 0 : merge_copy_file(m, step->name);
	case RESTORE_UPDATE:
		return step->wanted->likeness == TREE_OTHER_ATTRIBUTES
		               ? update_attributes(m, step)
		               : merge_copy_file(m, step->name->match);
	case RESTORE_REMOVE:
	case RESTORE_RENAME: return remove_or_rename(m, step);
	case RESTORE_LINK: return add_link(m, step);
	case RESTORE_MTIME:
	case RESTORE_STAGED: break;
	}
	return -EINVAL;
}

enum phase { PHASE_NAMES, PHASE_CONTENTS, PHASE_LINKS };

static enum phase phase_of(const struct tree_step *step)
{
	if (step->wanted == NULL || trees_is_dir(step->name))
		return PHASE_NAMES;
	return step->kind == RESTORE_LINK ? PHASE_LINKS : PHASE_CONTENTS;
}

static int run_phase(struct merge *m, enum phase phase)
{
	TREES_EACH_STEP (step, &m->trees) {
		const int rc = phase_of(step) == phase ? run_step(m, step) : 0;

		if (rc != 0) {
			m->failed_key = step->key;
			return rc == -EEXIST || rc == -ENOTEMPTY ? RFS_EPRECONDITION : rc;
		}
	}
	return 0;
}

int merge_apply(struct merge *m)
{
	int rc = leave_groups(m);

	if (rc != 0)
		return rc;
	if ((rc = merge_write_pending(m)) != 0 || (rc = run_phase(m, PHASE_NAMES)) != 0) {
		(void)set_rules(m, false);
		return rc;
	}
	if ((rc = set_rules(m, true)) != 0 || (rc = run_phase(m, PHASE_CONTENTS)) != 0 ||
	    (rc = run_phase(m, PHASE_LINKS)) != 0)
		return rc;
	return merge_remove_pending(m);
}
