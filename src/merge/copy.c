/* Copies one file from the backup to the cluster. The new contents become visible in one atomic operation, which fails
 * if the cluster's file no longer has the expected version. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include "merge_priv.h"

#define SET_RIGHTS (FS_SET_MODE | FS_SET_UID | FS_SET_GID)

static const struct fs_attr *source_of(const struct tree_file *f)
{
	return &merge_file(f)->in_backup->attr;
}

static uint64_t expected_version(const struct tree_file *f)
{
	return f->counterpart != NULL ? merge_file(f->counterpart)->version : 0;
}

static int read_piece(const struct merge *m, const struct tree_file *f, uint64_t at,
                      struct fs_result *res)
{
	return merge_ask(&m->backup,
	                 &(struct fs_op){FS_OP_READ, .ino = source_of(f)->ino,
	                                 .range = {at, FS_WRITE_BYTES_MAX}},
	                 res);
}

static int read_xattr(const struct merge *m, const struct tree_file *f, struct fs_str name,
                      struct fs_result *res)
{
	return merge_ask(
	        &m->backup,
	        &(struct fs_op){FS_OP_GETXATTR, .ino = source_of(f)->ino, .xattr.name = name}, res);
}

/* ---- attributes ---- */

static int copy_xattr(const struct merge *m, const struct tree_file *f, struct fs_str name)
{
	struct fs_op op = {FS_OP_REMOVEXATTR, .ino = merge_file(f)->ino, .xattr.name = name};
	struct fs_result res;
	const int rc = read_xattr(m, f, name, &res);

	if (rc == 0) {
		op.kind = FS_OP_SETXATTR;
		op.xattr.value = res.data;
		op.xattr.value_len = res.data_len;
	}
	return rc == 0 || rc == -ENODATA ? merge_ask(&m->cluster, &op, NULL) : rc;
}

int merge_copy_attributes(const struct merge *m, const struct tree_file *f)
{
	const struct fs_attr *a = source_of(f);
	struct fs_op op = {FS_OP_SETATTR, .ino = merge_file(f)->ino,
	                   .attr = {a->mode & 07777, a->uid, a->gid,
	                            SET_RIGHTS | FS_SET_ATIME | FS_SET_MTIME,
	                            .atime_ns = a->atime_ns, .mtime_ns = a->mtime_ns}};
	SCOPED(buf_free) struct buf names = {0};
	int rc;

	if (S_ISLNK(a->mode))
		op.attr.valid &= ~(uint32_t)FS_SET_MODE;
	if ((rc = merge_ask(&m->cluster, &op, NULL)) == 0 &&
	    (rc = merge_list_xattrs(&m->backup, 0, a->ino, &names)) == 0)
		rc = merge_list_xattrs(&m->cluster, 0, op.ino, &names);
	for (size_t i = 0; rc == 0 && i < names.len; i += strlen((char *)names.data + i) + 1)
		rc = copy_xattr(m, f, fs_str_of((char *)names.data + i));
	return rc;
}

/* Send `op`, which creates or looks up the file `f`, to the cluster. Store the inode number from the reply in
 * merge_file(f)->ino. */
static int obtain_inode(const struct merge *m, const struct tree_file *f, const struct fs_op *op)
{
	struct fs_result res;
	const int rc = merge_ask(&m->cluster, op, &res);

	if (rc == 0)
		merge_file(f)->ino = res.attr.ino;
	return rc;
}

/* ---- small files, which are written in place ---- */

static int put_file(const struct merge *m, const struct tree_name *name)
{
	const struct fs_attr *a = source_of(name->file);
	struct fs_op op = {
	        FS_OP_PUT, FS_F_IF_VERSION, .version = expected_version(name->file),
	        .put = {fs_str_of(name->key),
	                .modes = {.valid = SET_RIGHTS, a->mode & 07777, a->uid, a->gid}}};
	struct fs_result res;
	int rc = read_piece(m, name->file, 0, &res);

	if (rc != 0)
		return rc;
	op.put.data = res.data;
	op.put.data_len = res.data_len;
	rc = obtain_inode(m, name->file, &op);
	return rc != 0 ? rc : merge_copy_attributes(m, name->file);
}

/* ---- keys that only etcd's API can create ---- */

/* Some files of the backup can be copied to the cluster only through etcd's API. If `name` is such a file, append its
 * etcd key to `key`. For an ordinary file, `key` stays empty. */
static int find_etcd_key(const struct merge *m, const struct tree_name *name, struct buf *key,
                         enum etcd_dialect *dialect)
{
	struct fs_result res;
	struct fs_str spelling;
	int rc;

	*dialect = ETCD_EXACT;
	if (strcmp(name->parent->key, KEY_TABLE_NAME) == 0) {
		if ((rc = read_xattr(m, name->file, FS_STR(FS_XATTR_KEY), &res)) == 0)
			buf_put(key, res.data, res.data_len);
		return rc;
	}
	if (name->file->counterpart != NULL || source_of(name->file)->size > PAST_LARGE_BYTES_MAX)
		return 0;
	if ((rc = read_xattr(m, name->file, FS_STR(FS_XATTR_SPELLING), &res)) != 0)
		return rc == -ENODATA ? 0 : rc;
	spelling = (struct fs_str){res.data, res.data_len};
	if (fs_str_cmp(spelling, FS_STR("either-slash")) == 0)
		*dialect = ETCD_LOOSE;
	if (fs_str_cmp(spelling, FS_STR("none")) != 0)
		buf_printf(key, "%s%s", fs_str_cmp(spelling, FS_STR("bare")) == 0 ? "" : "/",
		           name->key);
	return 0;
}

static int send_etcd_put(const struct merge *m, const struct tree_file *f, struct etcd_range key,
                         struct fs_str value)
{
	const struct fs_attr *a = source_of(f);
	struct etcd_result result;
	SCOPED(buf_free) struct buf steps = {0};
	struct fs_result res;
	struct reader r;
	int rc;

	etcd_step_put(&steps, &(struct etcd_step){ETCD_TXN, .n_compare = 1, .n_success = 1});
	etcd_step_put(&steps, &(struct etcd_step){ETCD_COMPARE, key, .target = ETCD_MOD,
	                                          .relation = ETCD_LESS,
	                                          .number = (int64_t)expected_version(f) + 1});
	etcd_step_put(&steps, &(struct etcd_step){ETCD_PUT, key, .value = value});
	rc = merge_ask(&m->cluster,
	               &(struct fs_op){FS_OP_ETCD_CHANGE, FS_F_ANY_KEY,
	                               .etcd = {steps.data, (uint32_t)steps.len, a->uid, a->gid,
	                                        a->mode & 0666}},
	               &res);
	if (rc != 0)
		return rc;
	r = reader_of(res.data, res.data_len);
	return etcd_result_next(&r, &result) && result.succeeded ? 0 : RFS_EPRECONDITION;
}

static int put_etcd_key(const struct merge *m, const struct tree_file *f, struct etcd_range key)
{
	char text[KEY_TABLE_PATH_BYTES_MAX];
	const struct fs_str in_table =
	        key_table_path(etcd_path_of(key.key), etcd_spelling_of(key.key), text);
	SCOPED(buf_free) struct buf value = {0};
	struct fs_result res;
	int rc = 0;

	while (value.len < source_of(f)->size && (rc = read_piece(m, f, value.len, &res)) == 0)
		buf_put(&value, res.data, res.data_len);
	if (rc == 0)
		rc = send_etcd_put(m, f, key, fs_str_of_buf(&value));
	if (rc == 0 &&
	    (rc = obtain_inode(m, f, &(struct fs_op){FS_OP_RESOLVE, .path = in_table})) == -ENOENT)
		rc = obtain_inode(m, f, &(struct fs_op){FS_OP_RESOLVE, .path = key.key});
	return rc != 0 ? rc : merge_copy_attributes(m, f);
}

/* ---- files that are copied by creating a new inode in the cluster ---- */

/* Copy the data of `f` from the backup to its new inode in the cluster. Holes are preserved. */
static int copy_contents(const struct merge *m, const struct tree_file *f)
{
	const uint64_t ino = merge_file(f)->ino;
	struct fs_op seek = {FS_OP_SEEK, .ino = source_of(f)->ino};
	struct fs_result res;
	int rc = merge_ask(
	        &m->cluster,
	        &(struct fs_op){FS_OP_SETATTR, .ino = ino,
	                        .attr = {.valid = FS_SET_SIZE, .size = source_of(f)->size}},
	        NULL);

	while (rc == 0 && (rc = merge_ask(&m->backup, &seek, &res)) == 0) {
		const uint64_t at = res.value;

		if ((rc = read_piece(m, f, at, &res)) == 0)
			rc = merge_ask(&m->cluster,
			               &(struct fs_op){FS_OP_WRITE, .ino = ino,
			                               .write = {at, res.data, res.data_len}},
			               NULL);
		seek.range.offset = at + FS_WRITE_BYTES_MAX;
	}
	return rc == -ENXIO ? 0 : rc;
}

static int link_inode(const struct merge *m, const struct tree_file *f, uint64_t dir,
                      struct fs_str text)
{
	return merge_ask(
	        &m->cluster,
	        &(struct fs_op){FS_OP_LINK, FS_F_TMPFILE, merge_file(f)->ino, .entry = {dir, text}},
	        NULL);
}

/* Create `f` in the cluster as the entry `text` of `dir`. A regular file is first written without a name, as with
 * O_TMPFILE, and is linked into the directory only when it is complete. */
static int create_inode(const struct merge *m, const struct tree_file *f, uint64_t dir,
                        struct fs_str text)
{
	const struct fs_attr *a = source_of(f);
	const bool is_regular = S_ISREG(a->mode);
	struct fs_op op = {FS_OP_MKNOD, is_regular ? FS_F_TMPFILE : FS_F_EXCL,
	                   .create = {dir, text, a->mode, a->uid, a->gid, .rdev = a->rdev}};
	struct fs_result res;
	int rc;

	if (S_ISLNK(a->mode)) {
		if ((rc = merge_ask(&m->backup, &(struct fs_op){FS_OP_READLINK, .ino = a->ino},
		                    &res)) != 0)
			return rc;
		op.create.target = (struct fs_str){res.data, res.data_len};
	}
	if ((rc = obtain_inode(m, f, &op)) != 0)
		return rc;
	if (!is_regular)
		return merge_copy_attributes(m, f);
	if ((rc = copy_contents(m, f)) != 0 || (rc = merge_copy_attributes(m, f)) != 0 ||
	    (rc = link_inode(m, f, dir, text)) != 0)
		(void)merge_ask(&m->cluster,
		                &(struct fs_op){FS_OP_RELEASE, .ino = merge_file(f)->ino}, NULL);
	return rc;
}

/* Replace the cluster's file at `name`: create the new file under a temporary name, and rename it over the old one.
 * Every run of `raftctl merge` uses the same temporary name for this file. So if a crash leaves the temporary file
 * behind, the next run removes it. */
static int replace_name(const struct merge *m, const struct tree_name *name)
{
	const struct tree_file *f = name->file;
	const uint64_t dir = merge_file(name->parent->file)->ino;
	struct fs_op unlink = {FS_OP_UNLINK, .entry.parent = dir},
	             rename = {FS_OP_RENAME, FS_F_IF_VERSION, .version = expected_version(f),
	                       .entry = {dir, .new_parent = dir, fs_str_of(name->text)}};
	struct fs_result res;
	char text[48];
	int rc;

	(void)snprintf(text, sizeof(text), MERGE_TEMPORARY_PREFIX "%" PRIu64, source_of(f)->ino);
	unlink.entry.name = rename.entry.name = fs_str_of(text);
	if ((rc = merge_ask(&m->cluster, &unlink, NULL)) != 0 && rc != -ENOENT)
		return rc;
	rc = merge_file(f)->ino == f->counterpart->attr.ino
	             ? create_inode(m, f, dir, fs_str_of(text))
	             : link_inode(m, f, dir, fs_str_of(text));
	if (rc == 0 && (rc = merge_ask(&m->cluster, &rename, &res)) == 0)
		merge_file(f->counterpart)->version = res.index;
	else
		(void)merge_ask(&m->cluster, &unlink, NULL);
	return rc;
}

static int replace_inode(const struct merge *m, const struct tree_file *f)
{
	int rc = 0;

	MERGE_EACH_NAME (name, f)
		if (rc == 0 && name->match != NULL)
			rc = replace_name(m, name);
	return rc;
}

int merge_copy_file(const struct merge *m, const struct tree_name *name)
{
	const struct tree_file *f = name->file;
	const struct fs_attr *a = source_of(f);
	const uint64_t dir = merge_file(name->parent->file)->ino;
	SCOPED(buf_free) struct buf key = {0};
	enum etcd_dialect dialect;
	int rc;

	if (f->replaces)
		return replace_inode(m, f);
	if (!S_ISREG(a->mode))
		return create_inode(m, f, dir, fs_str_of(name->text));
	rc = find_etcd_key(m, name, &key, &dialect);
	if (rc == 0 && key.len > 0)
		rc = put_etcd_key(m, f,
		                  (struct etcd_range){fs_str_of_buf(&key), .dialect = dialect});
	else if (rc == 0 && f->counterpart != NULL)
		rc = put_file(m, name);
	else if (rc ==
	         0) /* FS_OP_PUT would recreate a directory that was just renamed or removed */
		rc = create_inode(m, f, dir, fs_str_of(name->text));
	return rc;
}
