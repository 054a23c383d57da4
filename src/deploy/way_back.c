/* Rolls back a deployment by deploying the previous files again. Their contents are saved on this host (spool.h) before
 * the deployment. So the rollback does not need the cluster's history, and is atomic like any deployment. The nodes
 * refuse the rollback if another client has changed the directory in the meantime. */
#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include "../base/check.h"
#include "../sync/tree.h"
#include "../cluster/dirs.h"
#include "../cluster/xattrs.h"
#include "deploy.h"

#define GO_BACK_TIMEOUT_MS 60000u

/* ---- saving the old files before the deployment ---- */

static bool loses_inode(const struct deploy_change *c)
{
	return c->old != NULL && (c->wanted == NULL || c->wanted->file->replaces);
}

static int keep_piece(void *file, struct cluster_call *call)
{
	struct deploy_file *f = file;

	spool_append(f->deploy->spool, &f->data, call->data.data, call->data.len);
	return call->result.err;
}

static int keep_spelling(void *file, struct cluster_call *call)
{
	const struct fs_str word = fs_str_of_buf(&call->data);

	if (call->result.err == 0)
		((struct deploy_file *)file)->spelling =
		        fs_str_cmp(word, FS_STR("bare")) == 0    ? ETCD_BARE
		        : fs_str_cmp(word, FS_STR("slash")) == 0 ? ETCD_SLASH
		                                                 : ETCD_EITHER;
	return call->result.err == -ENODATA ? 0 : call->result.err;
}

static int note_xattrs(void *file, struct cluster_call *call)
{
	((struct deploy_file *)file)->has_xattrs = call->data.len > 0;
	return call->result.err;
}

static int keep_xattr(void *list, const char *name, const void *value, size_t len)
{
	buf_put(list, name, strlen(name) + 1);
	buf_put_u64(list, len);
	buf_put(list, value, len);
	return 0;
}

static void request_old_file(struct deploy *d, struct pipeline *p, const struct tree_name *old)
{
	const struct fs_attr *a = &old->file->attr;
	struct deploy_file *f = deploy_file(old);

	f->deploy = d;
	if (S_ISLNK(a->mode))
		(void)pipeline_send(p, &(struct fs_op){FS_OP_READLINK, .ino = a->ino}, keep_piece,
		                    f);
	else
		(void)pipeline_send(p, &(struct fs_op){FS_OP_LISTXATTR, .ino = a->ino}, note_xattrs,
		                    f);
	if (!S_ISREG(a->mode))
		return;
	(void)pipeline_send(p,
	                    &(struct fs_op){FS_OP_GETXATTR, .ino = a->ino,
	                                    .xattr.name = FS_STR(FS_XATTR_SPELLING)},
	                    keep_spelling, f);
	for (uint64_t at = 0; at < a->size; at += FS_READ_BYTES_MAX)
		(void)pipeline_send(
		        p,
		        &(struct fs_op){FS_OP_READ, .ino = a->ino,
		                        .range = {at, MIN(a->size - at, FS_READ_BYTES_MAX)}},
		        keep_piece, f);
}

const char *deploy_find_obstacle(const struct deploy *d)
{
	uint64_t bytes = 0;

	for (const struct deploy_change *c = d->changes; c < d->changes + d->n_changes; c++) {
		const struct fs_attr *a = loses_inode(c) ? &c->old->file->attr : NULL;

		if (a == NULL || S_ISDIR(a->mode))
			continue;
		if (!S_ISREG(a->mode) && !S_ISLNK(a->mode))
			return "it removes a fifo, a socket or a device";
		bytes += a->size;
	}
	return bytes > DEPLOY_BYTES_MAX ? "the files that the deployment replaces or removes are "
	                                  "too large to restore"
	                                : NULL;
}

int deploy_keep_old(struct deploy *d)
{
	const struct deploy_change *end = d->changes + d->n_changes;
	struct pipeline p = {.cluster = d->cluster};
	int rc;

	for (const struct deploy_change *c = d->changes; c < end; c++)
		if (loses_inode(c))
			request_old_file(d, &p, c->old);
	rc = pipeline_drain(&p);
	for (const struct deploy_change *c = d->changes; rc == 0 && c < end; c++)
		if (loses_inode(c) && deploy_file(c->old)->has_xattrs)
			rc = xattrs_each(d->cluster, c->old->file->attr.ino, keep_xattr,
			                 &deploy_file(c->old)->xattrs);
	return rc == 0 ? 0 : deploy_failed(d, d->top, rc);
}

/* ---- checking that the directory has not changed since the deployment ---- */

static bool is_as_deployed(const struct deploy *d, const struct tree_name *wanted,
                           const struct fs_attr *now)
{
	const struct deploy_file *f = deploy_file(wanted);
	const uint64_t ino = f->keeps_inode ? deploy_old(wanted)->ino : f->staged;

	if (ino != 0 && ino != now->ino)
		return false;
	return now->version <= MAX(d->index, deploy_old(wanted)->version) ||
	       (S_ISDIR(now->mode) &&
	        trees_compare_files(now, &wanted->file->attr, true) == TREE_SAME);
}

/* List the cluster's directory `dir` recursively, and add its files to back->trees.present. Returns RFS_EPRECONDITION
 * if the files have changed since the deployment `d`. `wanted` describes `dir` as `d` deployed it, and `old` describes
 * `dir` as it was before `d`. Each of these two may be NULL. */
static int read_unchanged(struct deploy *d, struct deploy *back, struct tree_name *dir,
                          const struct tree_name *wanted, const struct tree_name *old)
{
	size_t n_missing = wanted != NULL ? HASH_COUNT(wanted->children) : 0;
	SCOPED(dir_list_free) struct dir_list list = {0};
	int rc = cluster_list_dir(d->cluster, dir->file->attr.ino, &list);

	for (size_t i = 0; rc == 0 && i < list.n; i++) {
		const struct dir_entry *e = &list.at[i];
		const struct fs_str text = fs_str_of(e->name);
		struct tree_name *name = trees_add(&back->trees, dir, text, &e->attr, false);
		const struct tree_name *made = trees_find_name(wanted, e->name),
		                       *before = trees_find_name(old, e->name);
		/* A deployment normally removes a directory that is missing from the local source tree. But a directory
		 * that contains excluded files stays in the cluster. */
		const bool has_stayed = before != NULL && trees_is_dir(name) &&
		                        before->file->attr.ino == e->attr.ino;

		deploy_list_next_ahead(d, dir->key, &list, i);
		name->file->is_spared |=
		        deploy_is_excluded(d, fs_str_of(name->key), trees_is_dir(name));
		if (name->file->is_spared)
			continue;
		back->fingerprint += deploy_hash_name(dir->file->attr.ino, text, &e->attr);
		n_missing -= made != NULL;
		if (made == NULL && !trees_is_dir(name) && sync_ignores_name(text))
			name->file->is_spared = true;
		else if (made != NULL ? !is_as_deployed(d, made, &e->attr) : !has_stayed)
			rc = RFS_EPRECONDITION;
		else if (trees_is_dir(name))
			rc = read_unchanged(d, back, name, made, before);
	}
	return rc == 0 && n_missing > 0 ? RFS_EPRECONDITION : rc;
}

/* Initialize `back`, the deployment that reverses `d`, and list the cluster's current files in back->trees.present. The
 * caller frees back->trees, even after an error. */
static int begin_way_back(struct deploy *d, struct deploy *back)
{
	struct fs_str rest = fs_str_of(d->top->key), text = {rest.p, 0};
	struct fs_attr attr = {0};
	int rc;

	*back = (struct deploy){d->cluster,
	                        d->x,
	                        .excluded = d->excluded,
	                        .rights = d->rights,
	                        .spool = d->spool,
	                        .is_way_back = true,
	                        .trees.file_bytes = sizeof(struct deploy_file)};
	trees_begin(&back->trees);
	back->top = back->trees.present.root;
	do {
		rc = cluster_resolve(d->cluster, d->top->key,
		                     (size_t)(text.p - d->top->key) + text.len, &attr);
		if (rc == 0)
			back->top = trees_add(&back->trees, back->top, text, &attr, false);
	} while (rc == 0 && fs_path_next(&rest, &text));
	back->fingerprint = attr.ino;
	if (rc == 0)
		rc = is_as_deployed(d, d->top, &attr) ? read_unchanged(d, back, back->top, d->top,
		                                                       deploy_file(d->top)->present)
		                                      : RFS_EPRECONDITION;
	cluster_drop_ahead(d->cluster);
	return rc == -ENOENT || rc == -ENOTDIR || rc == -ESTALE ? RFS_EPRECONDITION : rc;
}

int deploy_check_unchanged(struct deploy *d)
{
	struct deploy back;
	const int rc = begin_way_back(d, &back);

	trees_free(&back.trees);
	return rc;
}

/* ---- rolling back ---- */

/* Add `old`, a file or directory from before the deployment, and everything below it, to the files that the rollback
 * `back` restores (back->trees.wanted). The new entry goes into the directory `dir`. `now` is the file that currently
 * has the path of `old`, or NULL. The new entries borrow the buffers of the old ones. */
static void want_old(struct deploy *back, struct tree_name *dir, const struct tree_name *old,
                     struct tree_name *now)
{
	const struct tree_file *model =
	        now != NULL && old->depth < back->top->depth ? now->file : old->file;
	struct tree_name *name;
	struct deploy_file *f;

	if (old->file->is_spared || (now != NULL && now->file->is_spared))
		return;
	name = trees_add(&back->trees, dir, fs_str_of(old->text), &model->attr, false);
	f = deploy_file(name);
	*f = *deploy_file(old);
	f->present = now;
	f->keeps_inode = now != NULL && now->file->attr.ino == model->attr.ino;
	back->bytes += spooled_len(&f->data);
	TREES_EACH_CHILD (child, old)
		want_old(back, name, child, trees_find_name(now, child->text));
}

/* Restore the extended attributes of directories, after the rollback is committed. Regular files need no such step,
 * because they are created with their attributes before the commit. Directories cannot be created in advance like
 * that. */
static void restore_xattrs_of_dirs(const struct deploy *back)
{
	for (size_t i = 0; i < back->n_changes; i++) {
		const struct tree_name *dir = back->changes[i].wanted;
		struct fs_attr now;

		if (dir != NULL && trees_is_dir(dir) && deploy_file(dir)->xattrs.len > 0 &&
		    (cluster_resolve(back->cluster, dir->key, strlen(dir->key), &now) != 0 ||
		     deploy_send_xattrs(back, dir, now.ino) != 0))
			dialog_warn(back->x->plan.user.dialog,
			            "%s: cannot restore its extended attributes", dir->key);
	}
}

static int try_to_go_back(struct deploy *d)
{
	const uint64_t timeout_ms = d->cluster->timeout_ms;
	struct copying x = {d->cluster, .plan = {d->cluster, d->x->plan.user}};
	struct deploy back;
	int rc;

	rfs_check(d->index != 0);
	failure_free(&d->x->failure);
	d->cluster->timeout_ms = MAX(timeout_ms, GO_BACK_TIMEOUT_MS);
	if ((rc = begin_way_back(d, &back)) == 0) {
		back.x = &x;
		want_old(&back, back.trees.wanted.root, d->trees.present.root,
		         back.trees.present.root);
		if ((rc = deploy_plan(&back)) != 0 || (rc = deploy_send(&back)) != 0)
			rc = cluster_is_unanswered(rc) || cluster_is_interrupted(d->cluster)
			             ? RFS_EUNKNOWN
			             : -ECANCELED;
		d->x->failure = x.failure;
	}
	if (rc == 0)
		restore_xattrs_of_dirs(&back);
	d->cluster->timeout_ms = timeout_ms;
	plan_free(&x.plan);
	free(back.changes);
	buf_free(&back.piece);
	trees_free(&back.trees);
	return rc;
}

int deploy_go_back(struct deploy *d, void (*on_attempt)(void *ctx), void *ctx)
{
	const int first = try_to_go_back(d);
	int second;

	on_attempt(ctx);
	if (!cluster_is_unanswered(first) || cluster_is_interrupted(d->cluster))
		return first;
	/* The rollback may have failed only because an outage ended this client's session, so try once more. It cannot
	 * be applied twice: the nodes refuse it if the directory has changed since the deployment. Such a refusal
	 * leaves the result of the first attempt unknown. */
	second = try_to_go_back(d);
	on_attempt(ctx);
	return second == 0 ? 0 : first;
}
