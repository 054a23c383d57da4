/* Reads the source of a deployment, and compares the contents of its files with those in the cluster. */
#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>
#include "../model/acl.h"
#include "deploy.h"

static int refuse_entry(struct deploy *d, struct archive_entry *e, const char *why)
{
	const char *path = archive_entry_pathname(e);

	return failure_set(&d->x->failure, -EINVAL,
	                   "%s: cannot deploy %s, because %s. Nothing was changed", d->x->path,
	                   path != NULL ? path : "(no name)", why);
}

/* ---- names ---- */

bool deploy_any_level(struct deploy *d, struct archive_entry *e,
                      bool (*test)(struct deploy *d, struct fs_str key, bool is_dir))
{
	const struct buf *key = &d->x->key;

	if (archive_set_key(d->x, archive_entry_pathname(e)) != NULL)
		return false;
	for (size_t len = d->x->root_len + 1; len <= key->len; len++)
		if ((len == key->len || key->data[len] == '/') &&
		    test(d, (struct fs_str){(const char *)key->data, (uint32_t)len},
		         len < key->len || archive_entry_filetype(e) == AE_IFDIR))
			return true;
	return false;
}

static bool is_left_out(void *deploy, struct archive_entry *e)
{
	return deploy_any_level(deploy, e, deploy_is_excluded);
}

static int want_name(struct deploy *d, struct tree_name *name, uint32_t mode)
{
	d->n_wanted += name->file->attr.mode == 0;
	name->file->attr.mode = mode;
	deploy_file(name)->keeps_inode = S_ISDIR(mode) && S_ISDIR(deploy_old(name)->mode);
	return deploy_check_name(d, name, d->n_wanted);
}

/* Find or add the wanted name for a path in the source. Missing directories above it are added too, because a tar file
 * need not list them. */
static int find_name(struct deploy *d, struct archive_entry *e, const char *path,
                     struct tree_name **out)
{
	const char *bad = archive_set_key(d->x, path);
	struct fs_str rest = fs_str_of(archive_key(d->x) + d->x->root_len), text;
	struct tree_name *name = *out = d->top;
	int status = bad == NULL ? 0 : refuse_entry(d, e, bad);

	while (status == 0 && fs_path_next(&rest, &text)) {
		if (name->file->attr.mode == 0)
			status = want_name(d, name,
			                   S_ISDIR(deploy_old(name)->mode) ? deploy_old(name)->mode
			                                                   : S_IFDIR | 0755);
		if (!S_ISDIR(name->file->attr.mode))
			return refuse_entry(d, e, "one of its parents is not a directory");
		name = *out = deploy_child(d, name, text);
		if (strcmp(name->key, ".raft") == 0)
			return refuse_entry(d, e, "the key .raft is reserved");
	}
	return status;
}

/* Returns the permissions for the deployed file. Set-ID bits are dropped from a file, because it gets another owner,
 * and would run with that owner's privileges. The ACL is dropped too, so the group bits are set to the group's own
 * permissions instead of the ACL's mask. */
static uint32_t take_permissions(struct deploy *d, struct archive_entry *e)
{
	const uint32_t allowed = archive_entry_filetype(e) == AE_IFDIR ? 03777 : 01777;
	size_t len;

	d->n_stripped += (archive_entry_perm(e) & 07777 & ~allowed) != 0 ||
	                 archive_find_xattr(e, ACL_XATTR_ACCESS, &len) != NULL;
	archive_acl_to_tar(e);
	return archive_entry_filetype(e) == AE_IFLNK ? 0777 : archive_entry_perm(e) & allowed;
}

/* ---- contents ---- */

/* Whether the cluster's inode can be kept if its contents turn out to equal those in the source. An inode with several
 * hard links cannot be kept if its mode or owner changes, because that would affect its other names. */
static bool may_keep_inode(const struct deploy *d, const struct tree_name *name)
{
	const struct fs_attr *old = deploy_old(name);
	const bool changes_rights =
	        old->mode != name->file->attr.mode ||
	        ((d->owner.valid & FS_SET_UID) != 0 && old->uid != d->owner.uid) ||
	        ((d->owner.valid & FS_SET_GID) != 0 && old->gid != d->owner.gid);

	return ((old->mode ^ name->file->attr.mode) & S_IFMT) == 0 &&
	       old->size == spooled_len(&deploy_file(name)->data) &&
	       (old->nlink == 1 || !changes_rights);
}

static int end_comparison(struct tree_name *name)
{
	struct deploy_file *f = deploy_file(name);

	if (f->keeps_inode && S_ISREG(name->file->attr.mode))
		spool_clear(f->deploy->spool, &f->data);
	f->deploy->bytes += spooled_len(&f->data);
	return f->deploy->bytes <= DEPLOY_BYTES_MAX ? 0 : -EFBIG;
}

/* Compare the next piece of a source file with the cluster's reply. For a regular file, the reply is a checksum of that
 * piece. For a symbolic link, it is the target. */
static int compare_piece(void *tree_name, struct cluster_call *call)
{
	struct tree_name *name = tree_name;
	struct deploy_file *f = deploy_file(name);
	size_t len = MIN(spooled_len(&f->data) - f->compared, FS_READ_BYTES_MAX);
	const int rc = call->result.err != 0 ? call->result.err
	                                     : deploy_read_piece(f->deploy, name, f->compared, len);
	const uint8_t *ours = f->deploy->piece.data;
	uint8_t sum[DEPLOY_CHECKSUM_BYTES];

	if (rc != 0)
		return rc;
	f->compared += len;
	if (S_ISREG(name->file->attr.mode)) {
		deploy_checksum(ours, len, sum);
		ours = sum;
		len = sizeof(sum);
	}
	f->keeps_inode &= call->data.len == len && memcmp(call->data.data, ours, len) == 0;
	return f->compared == spooled_len(&f->data) ? end_comparison(name) : 0;
}

static int check_comparisons(struct deploy *d, int rc)
{
	if (rc == -EFBIG)
		return deploy_refuse_size(d, DEPLOY_BYTES_MAX >> 20, "MiB of new contents");
	return rc == 0 ? 0 : deploy_failed(d, d->top, rc);
}

/* Record `data` as the wanted contents of `name`, and take ownership of it. This only starts the comparison with the
 * cluster's file, so that the next files can be read while the replies are pending. */
static int want_contents(struct deploy *d, struct tree_name *name, struct spooled *data)
{
	struct deploy_file *f = deploy_file(name);
	const size_t size = spooled_len(data);
	int rc = 0;

	/* A tar file may contain the same name twice. The last entry wins, so discard the earlier contents. */
	d->bytes -= spooled_len(&f->data);
	spool_clear(d->spool, &f->data);
	f->data = *data;
	*data = (struct spooled){0};
	f->deploy = d;
	name->file->attr.size = size;
	f->compared = 0;
	f->keeps_inode = may_keep_inode(d, name);
	if (!f->keeps_inode || size == 0)
		return check_comparisons(d, end_comparison(name));
	for (size_t at = 0; rc == 0 && at < size; at += FS_READ_BYTES_MAX) {
		const struct fs_op link = {FS_OP_READLINK, .ino = deploy_old(name)->ino},
		                   piece = {FS_OP_CHECKSUM, .ino = deploy_old(name)->ino,
		                            .range = {at, MIN(size - at, FS_READ_BYTES_MAX)}};

		rc = pipeline_send(&d->comparisons, S_ISLNK(name->file->attr.mode) ? &link : &piece,
		                   compare_piece, name);
	}
	return check_comparisons(d, rc);
}

static int copy_spooled(struct deploy *d, const struct tree_name *from, struct spooled *data)
{
	const uint64_t size = spooled_len(&deploy_file(from)->data);

	for (uint64_t at = 0; at < size; at += d->piece.len) {
		if (deploy_read_piece(d, from, at, MIN(size - at, FS_READ_BYTES_MAX)) != 0)
			return deploy_failed(d, from, -ECANCELED);
		spool_append(d->spool, data, d->piece.data, d->piece.len);
	}
	return 0;
}

/* A hard link in the source is deployed as a copy of `first`, the file that it links to. If `first` is unchanged, its
 * contents were already freed, so read them from the cluster. */
static int copy_linked(struct deploy *d, const struct tree_name *first, struct spooled *data)
{
	struct rfs_err err = {0};
	struct cluster_value v;
	int rc;

	if (!deploy_file(first)->keeps_inode || S_ISLNK(first->file->attr.mode))
		return copy_spooled(d, first, data);
	if ((rc = cluster_value_get(d->cluster, first->key, &v, &err)) == 0 &&
	    (rc = cluster_value_load(&v, &err)) == 0)
		spool_append(d->spool, data, v.data.data, v.data.len);
	cluster_value_free(&v);
	if (err.code != 0)
		return failure_set(&d->x->failure, -EINVAL, "%s: %s", first->key, err.msg);
	return rc == 0 ? 0 : deploy_failed(d, first, rc);
}

/* Read a regular source file into `data`. The last read asks for one byte more than expected, to detect a file that has
 * grown. */
static int read_regular(struct deploy *d, struct archive_entry *e, int fd, struct spooled *data)
{
	const uint64_t size = (uint64_t)archive_entry_size(e);
	struct rfs_err err = {0};
	ssize_t n;

	do {
		const uint64_t left = size - spooled_len(data);
		const size_t most = left <= FS_READ_BYTES_MAX ? left + 1 : FS_READ_BYTES_MAX;

		buf_clear(&d->piece);
		n = pread(fd, buf_reserve(&d->piece, most), most, (off_t)spooled_len(data));
		if (n > 0)
			spool_append(d->spool, data, d->piece.data, (size_t)n);
	} while (n > 0 && spooled_len(data) < size);
	if (n >= 0)
		return spooled_len(data) == size
		               ? 0
		               : refuse_entry(d, e, "its size changed while it was being read");
	(void)rfs_err_set(&err, -EIO, "it cannot be read: %s", rfs_strerror(-errno));
	return refuse_entry(d, e, err.msg);
}

static int read_contents(struct deploy *d, struct archive_entry *e, int fd, struct spooled *data)
{
	const char *target = archive_entry_symlink(e);

	if (archive_entry_filetype(e) == AE_IFREG) {
		if (archive_entry_size(e) > DEPLOY_BYTES_MAX)
			return deploy_refuse_size(d, DEPLOY_BYTES_MAX >> 20, "MiB in a file");
		return read_regular(d, e, fd, data);
	}
	if (target == NULL || target[0] == '\0' || strlen(target) > FS_PATH_BYTES_MAX)
		return refuse_entry(d, e, "its target is empty or too long");
	spool_append(d->spool, data, target, strlen(target));
	return 0;
}

/* ---- entries ---- */

static int describe_entry(struct deploy *d, struct archive_entry *e, int fd, uint32_t *mode,
                          struct spooled *data)
{
	struct tree_name *first;
	int status;

	if (archive_entry_hardlink(e) != NULL) {
		if ((status = find_name(d, e, archive_entry_hardlink(e), &first)) != 0)
			return status;
		*mode = first->file->attr.mode;
		return *mode == 0 || S_ISDIR(*mode)
		               ? refuse_entry(d, e,
		                              "it is a hard link to a missing or excluded file")
		               : copy_linked(d, first, data);
	}
	*mode = archive_entry_filetype(e) | take_permissions(d, e);
	if (archive_key_kind(e) == ARCHIVE_TABLE || archive_key_kind(e) == ARCHIVE_TABLE_KEY)
		return refuse_entry(d, e,
		                    "only 'raftctl import' restores keys that are not valid paths");
	if (S_ISREG(*mode) || S_ISLNK(*mode))
		return read_contents(d, e, fd, data);
	return S_ISDIR(*mode)
	               ? 0
	               : refuse_entry(
	                         d, e,
	                         "it is a fifo, a socket or a device. Use --exclude to skip it");
}

static int add_entry(void *deploy, struct archive_entry *e, int fd)
{
	struct deploy *d = deploy;
	struct tree_name *name;
	struct spooled data = {0};
	uint32_t mode = 0;
	int status = find_name(d, e, archive_entry_pathname(e), &name);

	if (status == 0 && (deploy_file(name)->deploy != NULL || archive_entry_hardlink(e) != NULL))
		status = check_comparisons(d, pipeline_drain(&d->comparisons));
	if (status == 0)
		status = describe_entry(d, e, fd, &mode, &data);
	if (status == 0 && S_ISDIR(name->file->attr.mode) != S_ISDIR(mode) &&
	    name->file->attr.mode != 0)
		status = refuse_entry(d, e, "it is both a directory and a file");
	if (status == 0 && (name != d->top || deploy_old(name)->mode == 0))
		status = want_name(d, name, mode);
	if (status == 0 && S_ISREG(mode))
		deploy_file(name)->spelling = archive_exact_spelling(e);
	if (status == 0 && !S_ISDIR(mode))
		status = want_contents(d, name, &data);
	if (status == 0)
		archive_count(d->x, e);
	spool_clear(d->spool, &data);
	return status;
}

int deploy_read_source(struct deploy *d, int fd)
{
	const struct archive_importer reader = {
	        .add = add_entry, .skips = is_left_out, .ctx = d, .bytes_max = DEPLOY_BYTES_MAX};
	int status;

	progress_begin(d->x->plan.user.progress, "reading", 0, true);
	d->comparisons.cluster = d->cluster;
	status = archive_read_source(d->x, &reader, fd);
	if (status == 0)
		status = check_comparisons(d, pipeline_drain(&d->comparisons));
	pipeline_cancel(&d->comparisons);
	(void)progress_end(d->x->plan.user.progress);
	return status;
}
