#include "fetch.h"

#include <errno.h>
#include <stdlib.h>
#include <xxhash.h>
#include "../../base/mem.h"
#include "../../base/text.h"
#include "../../cluster/batch.h"
#include "../../model/acl.h"

static_assert(SYNC_PIECE_BYTES % DISK_BLOCK_BYTES == 0, "see blob_hash()");

static uint64_t stamp_source(const struct fs_attr *a)
{
	const uint64_t parts[] = {a->ino, a->version, (uint64_t)a->ctime_ns, a->size, a->mode};

	return XXH3_64bits(parts, sizeof(parts)) | 1;
}

int fetch_names(struct fetch *f, struct rfs_err *err)
{
	for (size_t i = 0; i < f->tree->n; i++) {
		const char *path = f->tree->files[i].path;
		const struct fs_attr *a = &f->tree->files[i].attr;

		if (i > 0 && (text_has_prefix(path, STATE_NAME) || path[0] == '/' ||
		              fs_path_check(fs_str_of(path)) != 0))
			return rfs_err_set(err, -EINVAL,
			                   "cannot sync the file %s, because its name is reserved",
			                   path);
		manifest_add(&f->files, (struct entry){mem_strdup(path),
		                                       {a->mode, a->uid, a->gid},
		                                       .stamp = stamp_source(a),
		                                       .source_mode = fs_attr_plain_mode(a)});
	}
	manifest_sort(&f->files);
	return 0;
}

/* ---- contents ---- */

struct download {
	struct fetch *fetch;
	struct pack_writer writer;
};

/* If this host has already stored the same contents for e->path in an earlier version, point `e` to them instead of
 * storing them twice. That happens, for example, if only the file's mode was changed in the cluster. */
static bool reuse_contents(const struct fetch *f, struct entry *e)
{
	const struct entry *same = copies_find_contents(f->copies, e);

	if (same != NULL)
		e->data = same->data;
	return same != NULL;
}

static int write_piece(void *download, const struct sync_file *file, uint64_t offset,
                       struct fs_str data, struct rfs_err *err)
{
	struct download *d = download;
	struct entry *e = manifest_find(&d->fetch->files, file->path);
	const bool is_last = offset + data.len == file->attr.size;
	int rc;

	(void)blob_hash(data.p, data.len, &e->data);
	if (data.len == 0 || (is_last && reuse_contents(d->fetch, e)))
		return 0;
	if (offset == 0)
		d->writer = pack_begin(&d->fetch->copies->pack, file->attr.size);
	e->data.offset = d->writer.blob.offset;
	rc = pack_write(data.p, data.len, &d->writer);
	if (rc != 0)
		(void)rfs_err_set(err, rc, "cannot write %s/%s: %s", d->fetch->state->dir,
		                  file->path, rfs_strerror(rc));
	return rc;
}

/* ---- ACLs ---- */

/* Reduce the group bits of *mode to the permissions that the file's ACL gives the owning group. This is needed because
 * the group bits of a file with an ACL show the ACL's mask, which can allow more. */
static int limit_to_acl(const struct fs_result *res, uint32_t *mode)
{
	struct acl acl;
	const int rc = res->err != 0 ? res->err : acl_get(&acl, res->data, res->data_len);

	for (uint32_t i = 0; rc == 0 && i < acl.n; i++)
		if (acl.entries[i].tag == ACL_GROUP_OBJ)
			*mode &= ~070u | (uint32_t)acl.entries[i].perm << 3;
	if (rc == -ENOENT || rc == -ESTALE)
		return -EAGAIN;
	return rc == -ENODATA ? 0 : rc;
}

static int read_acls(const struct fetch *f, const struct sync_tree *t)
{
	struct cluster_batch batch = {0};
	struct entry *entries[BATCH_CALLS_MAX] = {0};
	int rc = 0;

	for (const struct sync_file *file = t->files; rc == 0 && file < t->files + t->n;) {
		for (; batch.n < BATCH_CALLS_MAX && file < t->files + t->n; file++) {
			if (file->attr.mode == attributes_limit_group(file->attr.mode))
				continue;
			entries[batch.n] = manifest_find(&f->files, file->path);
			cluster_batch_send(f->cluster, &batch,
			                   &(struct fs_op){FS_OP_GETXATTR, .ino = file->attr.ino,
			                                   .at = t->at,
			                                   .xattr.name = FS_STR(ACL_XATTR_ACCESS)});
		}
		cluster_batch_wait(f->cluster, &batch);
		for (size_t i = 0; rc == 0 && i < batch.n; i++)
			rc = limit_to_acl(&batch.calls[i].result, &entries[i]->source_mode);
		cluster_batch_clear(&batch);
	}
	return rc;
}

/* ---- fetching all files of a version ---- */

int fetch_contents(struct fetch *f, struct copy_owner owner, struct rfs_err *err)
{
	struct sync_tree missing = {f->tree->version, .at = f->tree->at,
	                            .files = mem_calloc(f->tree->n, sizeof(struct sync_file))};
	int rc;

	for (size_t i = 0; i < f->tree->n; i++) {
		struct entry *e = manifest_find(&f->files, f->tree->files[i].path);
		const struct entry *old = copies_find_stamp(f->copies, e);

		if (old != NULL) {
			e->data = old->data;
			e->source_mode = old->source_mode;
		} else {
			missing.files[missing.n++] = f->tree->files[i];
		}
	}
	rc = sync_tree_read(f->cluster, &missing, write_piece, &(struct download){.fetch = f}, err);
	if (rc == 0)
		rc = state_explain(f->state, read_acls(f, &missing),
		                   "read from the cluster the ACLs of the files to be copied to",
		                   err);
	free(missing.files);
	if (rc != 0)
		return rc;
	for (size_t i = 0; i < f->files.n; i++)
		f->files.at[i].attr.mode = f->files.at[i].source_mode;
	return state_explain(f->state, attributes_localize(&f->files, f->state, f->copies, owner),
	                     "set the owners and modes in", err);
}
