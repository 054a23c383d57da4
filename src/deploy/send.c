/* Uploads the new contents of a deployment, and then sends the plan that puts them in place. Only one request is in
 * flight at a time. So the new inode numbers ascend, and other clients never wait behind more than one of these
 * requests. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "../model/key_table.h"
#include "../cluster/staging.h"
#include "../cluster/xattrs.h"
#include "deploy.h"

struct sending {
	struct deploy *d;
	struct buf steps;
	const struct tree_name *
	        *names; /* for each encoded step in `steps`, the name that it acts on */
	size_t n, cap;
	/* The inode of the uploaded plan, if the plan is too large for one operation; otherwise 0. */
	uint64_t staged_plan;
	uint64_t n_bytes; /* uploaded so far */
	bool has_failed;  /* the target of a link could not be read */
};

static void add_step(struct sending *s, const struct tree_name *name, struct file_step t)
{
	const struct fs_attr *a = &name->file->attr;

	t.mode = a->mode;
	t.uid = a->uid;
	t.gid = a->gid;
	file_step_put(&s->steps, &t);
	s->names = mem_grow(s->names, &s->cap, s->n + 1, sizeof(const struct tree_name *));
	s->names[s->n++] = name;
}

/* ---- uploading the contents; these functions return errors as cluster_wait() does ---- */

/* Upload the files that are collected in s->steps. FS_OP_STAGE stops at the first file that fails, but returns the
 * error only if that file is the first of the request. So the remaining files are sent again until all are done or an
 * error arrives. */
static int flush_staged(struct sending *s)
{
	struct reader rest = reader_of(s->steps.data, s->steps.len);
	struct fs_result res;
	struct file_step t;

	for (size_t i = 0; i < s->n;) {
		const struct fs_op op = {FS_OP_STAGE,
		                         .txn = {rest.p, (uint32_t)reader_left(&rest)}};
		const int rc = cluster_is_interrupted(s->d->cluster)
		                       ? -EINTR
		                       : cluster_ask(s->d->cluster, &op, &res);

		if (rc != 0 || res.value == 0)
			return rc != 0 ? rc : RFS_EPROTO;
		for (uint64_t left = res.value; left > 0 && file_step_next(&rest, &t); left--) {
			deploy_file(s->names[i++])->staged = res.attr.ino + 1 - left;
			progress_set(s->d->x->plan.user.progress, s->n_bytes += t.data.len);
		}
	}
	buf_clear(&s->steps);
	s->n = 0;
	return 0;
}

static int stage_large_file(struct sending *s, const struct tree_name *name, struct file_step t)
{
	struct deploy *d = s->d;
	struct deploy_file *f = deploy_file(name);
	const uint64_t size = spooled_len(&f->data);
	int rc = flush_staged(s);

	for (uint64_t at = 0; rc == 0 && at < size; at += STAGING_PIECE_BYTES) {
		rc = cluster_is_interrupted(d->cluster)
		             ? -EINTR
		             : deploy_read_piece(d, name, at, MIN(size - at, STAGING_PIECE_BYTES));
		t.data = fs_str_of_buf(&d->piece);
		if (rc == 0 && (rc = cluster_stage(d->cluster, t, &f->staged)) == 0)
			progress_set(d->x->plan.user.progress, s->n_bytes += t.data.len);
		t.kind = FILE_STEP_APPEND;
		t.ino = f->staged;
	}
	return rc;
}

static int stage_file(struct sending *s, const struct tree_name *name)
{
	const struct fs_attr *a = &name->file->attr;
	const uint64_t size = spooled_len(&deploy_file(name)->data);
	struct file_step t = {FILE_STEP_PUT, fs_str_of(name->key), .mode = a->mode, .uid = a->uid,
	                      .gid = a->gid};
	int rc;

	if (size > STAGING_PIECE_BYTES)
		return stage_large_file(s, name, t);
	rc = deploy_read_piece(s->d, name, 0, size);
	t.data = fs_str_of_buf(&s->d->piece);
	if (rc == 0 && !file_step_fits(&s->steps, s->n, &t))
		rc = flush_staged(s);
	if (rc == 0)
		add_step(s, name, t);
	return rc;
}

int deploy_send_xattrs(const struct deploy *d, const struct tree_name *name, uint64_t ino)
{
	const struct buf *list = &deploy_file(name)->xattrs;
	int rc = 0;

	for (size_t at = 0; rc == 0 && at < list->len;) {
		const char *xattr = (const char *)list->data + at;
		const size_t value_at = at + strlen(xattr) + 1 + 8;

		at = value_at + get_le64(list->data + value_at - 8);
		rc = xattrs_set(d->cluster, ino, xattr, list->data + value_at, at - value_at);
	}
	return rc;
}

static int stage_files(struct sending *s)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < s->d->n_changes; i++) {
		const struct tree_name *name = s->d->changes[i].wanted;

		if (name != NULL && S_ISREG(name->file->attr.mode) && name->file->replaces)
			rc = stage_file(s, name);
	}
	if (rc == 0)
		rc = flush_staged(s);
	for (size_t i = 0; rc == 0 && i < s->d->n_changes; i++) {
		const struct tree_name *name = s->d->changes[i].wanted;

		if (name != NULL && deploy_file(name)->staged != 0)
			rc = deploy_send_xattrs(s->d, name, deploy_file(name)->staged);
	}
	return rc;
}

/* ---- the plan ---- */

static void put_plan_step(struct sending *s, const struct tree_name *name, enum file_step_kind kind)
{
	const struct deploy_file *f = deploy_file(name);
	const struct tree_name *dir = name->parent;
	struct file_step t = {kind, fs_str_of(name->text), name->depth - 1, .spelling = f->spelling,
	                      .ino = f->staged};

	/* Each step needs an earlier step that enters its directory. If the previous step is not within this directory,
	 * add a PUT of the unchanged directory. */
	if (dir->depth > 0 && (s->n == 0 || !key_path_is_within(fs_str_of(s->names[s->n - 1]->key),
	                                                        fs_str_of(dir->key))))
		put_plan_step(s, dir, FILE_STEP_PUT);
	if (kind == FILE_STEP_PUT && S_ISLNK(name->file->attr.mode)) {
		s->has_failed |= deploy_read_piece(s->d, name, 0, spooled_len(&f->data)) != 0;
		t.data = fs_str_of_buf(&s->d->piece);
	}
	add_step(s, name, t);
}

/* Encode change `i`. If it removes a directory, also encode the changes inside that directory. Returns the index of the
 * next change to encode. */
static size_t put_change(struct sending *s, size_t i)
{
	const struct deploy_change *all = s->d->changes, *c = &all[i++];

	if (c->old != NULL && c->old->match == NULL) {
		put_plan_step(s, c->old, FILE_STEP_REMOVE);
		while (i < s->d->n_changes && all[i].name->parent == c->old)
			i = put_change(s, i);
	}
	if (c->wanted != NULL)
		put_plan_step(s, c->wanted,
		              c->wanted->file->replaces ? FILE_STEP_PUT : FILE_STEP_RIGHTS);
	return i;
}

static int stage_plan(struct sending *s)
{
	SCOPED(mem_free_text) char *key = mem_printf("%s/plan", s->d->top->key);

	return cluster_stage(
	        s->d->cluster,
	        (struct file_step){FILE_STEP_PUT, fs_str_of(key), .mode = S_IFREG,
	                           .data = {(const char *)s->steps.data, (uint32_t)s->steps.len}},
	        &s->staged_plan);
}

static int send_plan(struct sending *s)
{
	struct deploy *d = s->d;
	struct fs_op op = {FS_OP_DEPLOY,
	                   .deploy = {fs_str_of(d->top->key),
	                              {(const char *)d->excluded.data, (uint32_t)d->excluded.len},
	                              d->fingerprint}};
	struct fs_result res;
	int rc = 0;

	for (size_t i = 0; i < d->n_changes;)
		i = put_change(s, i);
	if (s->has_failed)
		return deploy_failed(d, d->top, -ECANCELED);
	if (s->steps.len > DEPLOY_PLAN_BYTES_MAX)
		return deploy_refuse_size(d, DEPLOY_PLAN_BYTES_MAX >> 20, "MiB of names and links");
	if (s->steps.len > FS_WRITE_BYTES_MAX) {
		rc = stage_plan(s);
		op.ino = s->staged_plan;
	} else {
		op.deploy.steps = s->steps.data;
		op.deploy.steps_len = (uint32_t)s->steps.len;
	}
	if (rc != 0 || cluster_is_interrupted(d->cluster))
		return deploy_failed(d, d->top, rc != 0 ? rc : -EINTR);
	rc = cluster_ask(d->cluster, &op, &res);
	(void)progress_end(d->x->plan.user.progress);
	d->index = rc == 0 ? res.index : 0;
	if (rc == 0)
		return 0;
	if (d->is_way_back || (rc != RFS_EUNKNOWN && rc != RFS_ESESSION && rc != -EINTR))
		return deploy_failed(d, res.value - 1 < s->n ? s->names[res.value - 1] : d->top,
		                     rc);
	d->stop = DEPLOY_IN_DOUBT;
	return cluster_explain(d->cluster, d->top->key, rc, false, &d->x->failure);
}

int deploy_send(struct deploy *d)
{
	struct sending s = {.d = d};
	int rc, status;

	rfs_check(d->changes != NULL && d->index == 0 && !d->x->plan.user.is_dry);
	progress_begin(d->x->plan.user.progress, "sending", d->bytes, true);
	rc = stage_files(&s);
	status = rc == 0 ? send_plan(&s) : deploy_failed(d, d->top, rc);
	if (d->cluster->keeps_session) /* the uploads must be freed even after an interruption */
		interrupts_forget();
	for (size_t i = 0; d->index == 0 && !cluster_is_unanswered(status) && i < d->n_changes; i++)
		if (d->changes[i].wanted != NULL)
			cluster_unstage(d->cluster, deploy_file(d->changes[i].wanted)->staged);
	cluster_unstage(d->cluster, s.staged_plan);
	buf_free(&s.steps);
	free(s.names);
	return status;
}
