/* Store the files of an import in the cluster. Directories are found by their inodes, so that a
 * path may have any length. Plain files are sent by their paths instead, many in one operation. */
#include "archive.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utlist.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "../cluster/dirs.h"
#include "../cluster/local/value.h"
#include "../cluster/staging.h"
#include "../cluster/xattrs.h"
#include "../model/shown.h"
#include "../model/acl.h"
#include "../model/etcd.h"
#include "../model/file_step.h"

#define BATCHED_XATTR_BYTES_MAX 4096u /* of one file */

/* A file that is stored after all others: see enum archive_key_kind. */
struct postponed {
	struct archive_entry *entry;
	struct buf value;
	struct postponed *prev, *next;
};

struct importing {
	struct copying *x;
	bool has_top;            /* the directory that the user gave exists */
	bool closes_files;       /* see close_file() */
	struct fs_result result; /* answer to the latest change */
	struct rfs_err err;      /* an error of this machine */
	struct fs_op
	        *later; /* set the times of directories at the end, because new files change them */
	size_t n_later, cap_later;
	struct postponed *table_keys, *no_keys;
	/* The directory that was found last: its key with a slash after each name, and the inode of
	 * each of these names. Most files are in the same directory as the one before. */
	struct buf known_key;
	uint64_t *known_inos;
	size_t known_cap;
	bool is_preview; /* missing directories are not created */
	struct archive_preview *preview;
	struct buf batch; /* the steps of the next IMPORT */
	size_t n_batch;
	struct buf dirs; /* the steps of all directories, which are repeated for their times */
};

/* A name in a directory of the cluster. */
struct place {
	uint64_t parent;
	struct fs_str name;
};

static int change(struct importing *im, const struct fs_op *op)
{
	return cluster_ask(im->x->cluster, op, &im->result);
}

/* ---- keys ---- */

/* Find the directory at `p`, or create it with `mode`. Sets *made if it was created. */
static int make_directory(struct importing *im, struct place p, uint32_t mode, uint64_t *ino,
                          bool *made)
{
	const struct fs_op mkdir = {.kind = FS_OP_MKNOD,
	                            .flags = FS_F_EXCL,
	                            .create = {p.parent, p.name, S_IFDIR | mode}};
	struct fs_attr attr;
	int rc;

	do { /* another client may create it at the same time */
		rc = cluster_lookup(im->x->cluster, p.parent, p.name, &attr);
		*made = rc == -ENOENT && !im->is_preview;
		if (*made && (rc = change(im, &mkdir)) == 0)
			attr = im->result.attr;
	} while (rc == -EEXIST);
	*ino = attr.ino;
	return rc == 0 && !S_ISDIR(attr.mode) ? -ENOTDIR : rc;
}

static bool is_closed(const struct fs_attr *dir)
{
	return dir->mode != 0 && (dir->mode & S_IXOTH) == 0;
}

/* Like make_directory(), for one that the source does not describe. Above the top of a closed tar file, that directory
 * may have been the one that closed it. */
static int make_parent(struct importing *im, struct place p, uint64_t *ino)
{
	const struct fs_attr *top = &im->x->top;
	const bool closes = is_closed(top) && im->x->key.len == im->x->root_len;
	bool made;
	const int rc = make_directory(im, p, closes ? 0700 : 0755, ino, &made);

	if (rc != 0 || !made || !closes)
		return rc;
	return change(im, &(struct fs_op){FS_OP_SETATTR, .ino = *ino,
	                                  .attr = {.valid = FS_SET_MODE | FS_SET_UID | FS_SET_GID,
	                                           .mode = top->mode,
	                                           .uid = top->uid,
	                                           .gid = top->gid}});
}

/* Find the place of x->key, which is not empty. Creates missing directories, as mkdir -p does. */
static int find_place(struct importing *im, struct place *p)
{
	const char *key = archive_key(im->x), *slash;
	struct buf *known = &im->known_key;
	size_t at = 0;

	p->parent = FS_ROOT_INO;
	for (size_t depth = 0; (slash = strchr(key + at, '/')) != NULL; depth++) {
		size_t n = (size_t)(slash - key) - at + 1;

		if (known->len < at + n || memcmp(known->data + at, key + at, n) != 0) {
			int rc;

			known->len = at;
			im->known_inos = mem_grow(im->known_inos, &im->known_cap, depth + 1,
			                          sizeof(*im->known_inos));
			p->name = (struct fs_str){key + at, (uint32_t)n - 1};
			rc = make_parent(im, *p, &im->known_inos[depth]);
			if (rc != 0)
				return rc;
			buf_put(known, key + at, n);
		}
		p->parent = im->known_inos[depth];
		at += n;
	}
	p->name = fs_str_of(key + at);
	return 0;
}

/* Run `op`, a MKNOD or a LINK, at `p`. An existing file is replaced in one step, but no directory.
 * im->result then describes the new file. */
static int create_or_replace(struct importing *im, const struct fs_op *op, struct place p)
{
	const struct fs_op create = staging_with_name(*op, p.parent, p.name),
	                   move = {FS_OP_RENAME, .entry = {.new_parent = p.parent, p.name}};
	const int rc = change(im, &create);

	return rc == -EEXIST ? cluster_create_and_rename(im->x->cluster, *op, move, &im->result)
	                     : rc;
}

/* ---- attributes ---- */

struct old_file {
	struct cluster *cluster;
	uint64_t ino;
	struct archive_entry *wanted;
};

static int remove_unwanted_xattr(void *old_file, const char *name, const void *, size_t len)
{
	const struct old_file *f = old_file;

	return archive_find_xattr(f->wanted, name, &len) == NULL
	               ? xattrs_remove(f->cluster, f->ino, name)
	               : 0;
}

/* Whether an error means that the cluster does not accept this extended attribute. */
static bool is_refusal(int rc)
{
	return rc == -E2BIG || rc == -ERANGE || rc == -EINVAL || rc == -EPERM || rc == -ENOSPC ||
	       rc == -EOPNOTSUPP || rc == -EACCES || rc == -ENAMETOOLONG;
}

/* Set the extended attributes of `e`, and let *mode agree with its access control list. */
static int set_xattrs(struct importing *im, struct archive_entry *e, uint64_t ino, uint32_t *mode)
{
	const char *name;
	const void *value;
	size_t len;

	(void)archive_entry_xattr_reset(e);
	while (archive_entry_xattr_next(e, &name, &value, &len) == ARCHIVE_OK) {
		struct acl a;
		int rc = 0;

		if (strcmp(name, FS_XATTR_OWNER) == 0) /* the file would vanish when the import ends */
			rc = -EPERM;
		else if (strcmp(name, FS_XATTR_VERSION) != 0 && !archive_is_key_xattr(name))
			rc = xattrs_set(im->x->cluster, ino, name, value, len);
		if (rc != 0 && !is_refusal(rc))
			return rc;
		if (rc != 0)
			archive_missing(im->x, archive_key(im->x), name, rfs_strerror(rc));
		if (strcmp(name, ACL_XATTR_ACCESS) != 0)
			continue;
		if (rc != 0) /* without the list, the mode would let the wrong users in */
			*mode &= S_IFMT | S_IRWXU;
		else if (acl_get(&a, value, len) == 0 && a.n > 0)
			(void)acl_set_mode(&a, mode);
		if (im->closes_files)
			*mode &= archive_entry_mode(e);
	}
	return 0;
}

static struct fs_op setattr_of(struct importing *im, struct archive_entry *e, uint64_t ino)
{
	const struct stat *st = archive_entry_stat(e);
	struct fs_op op = {
	        .kind = FS_OP_SETATTR,
	        .ino = ino,
	        .attr = {.valid = FS_SET_UID | FS_SET_GID,
	                 .mode = st->st_mode,
	                 .uid = st->st_uid,
	                 .gid = st->st_gid,
	                 .atime_ns = fs_time_ns(archive_entry_atime_is_set(e) ? st->st_atim
	                                                                      : st->st_mtim),
	                 .mtime_ns = fs_time_ns(st->st_mtim)},
	};
	struct stat kept = fs_stat_of(&(struct fs_attr){.mtime_ns = op.attr.mtime_ns});

	if (kept.st_mtim.tv_sec != st->st_mtim.tv_sec)
		archive_missing(im->x, archive_key(im->x), "the time of modification",
		                "it is before 1678 or after 2262");
	if (archive_entry_uid(e) != st->st_uid || archive_entry_gid(e) != st->st_gid) {
		archive_missing(im->x, archive_key(im->x), "the owner", "its id is out of range");
		op.attr.uid = op.attr.gid = 0;
		op.attr.mode &= S_IFMT | S_IRWXU;
	}
	return op;
}

/* Copy owner, extended attributes, mode and times from the archive entry to the file `ino`. */
static int set_attributes(struct importing *im, struct archive_entry *e, uint64_t ino, bool is_new)
{
	struct fs_op op = setattr_of(im, e, ino);
	int rc = is_new ? 0
	                : xattrs_each(im->x->cluster, ino, remove_unwanted_xattr,
	                              &(struct old_file){im->x->cluster, ino, e});

	if (rc == 0 && archive_entry_xattr_count(e) > 0) {
		rc = change(im,
		            &op); /* first, because a change of the owner removes capabilities */
		op.attr.valid = 0;
		if (rc == 0)
			rc = set_xattrs(im, e, ino, &op.attr.mode);
	}
	op.attr.valid |= FS_SET_MODE | FS_SET_ATIME | FS_SET_MTIME;
	if (rc == 0)
		rc = change(im, &op);
	if (rc == 0 && S_ISDIR(op.attr.mode)) {
		op.attr.valid = FS_SET_ATIME | FS_SET_MTIME;
		im->later = mem_grow(im->later, &im->cap_later, im->n_later + 1, sizeof(op));
		im->later[im->n_later++] = op;
	}
	return rc;
}

static int set_later(struct importing *im)
{
	int rc = 0;

	while (rc == 0 && im->n_later > 0) {
		rc = change(im, &im->later[--im->n_later]);
		if (rc == -ENOENT || rc == -ESTALE) /* another client has removed it */
			rc = 0;
	}
	free(im->later);
	return rc;
}

/* ---- files ---- */

/* The file gets its name when it has its contents and its rights. */
static int create_regular(struct importing *im, struct archive_entry *e, struct place p, int fd)
{
	const struct fs_op create = {FS_OP_MKNOD, FS_F_TMPFILE,
	                             .create = {.parent = p.parent, .mode = S_IFREG | 0600}};
	int rc = change(im, &create);
	uint64_t ino = im->result.attr.ino;

	if (rc != 0)
		return rc;
	rc = cluster_value_write_fd(im->x->cluster, ino, 0, fd, &im->err);
	if (rc == 0)
		rc = set_attributes(im, e, ino, true);
	if (rc == 0)
		rc = create_or_replace(im, &(struct fs_op){FS_OP_LINK, FS_F_TMPFILE, .ino = ino},
		                       p);
	if (rc != 0 && !cluster_is_unanswered(rc)) /* a shell keeps its session */
		(void)change(im, &(struct fs_op){.kind = FS_OP_RELEASE, .ino = ino});
	return rc;
}

/* An existing file is overwritten as by `raftctl set`, so that it keeps its locks and its time to
 * live. But its other names must not change. */
static int import_regular(struct importing *im, struct archive_entry *e, struct place p, int fd)
{
	struct fs_attr old;
	int rc = cluster_lookup(im->x->cluster, p.parent, p.name, &old);

	if (rc != 0 && rc != -ENOENT)
		return rc;
	if (rc != 0 || !S_ISREG(old.mode) || old.nlink > 1 ||
	    im->x->key.len + STAGING_NAME_BYTES > FS_PATH_BYTES_MAX)
		return create_regular(im, e, p, fd);
	rc = cluster_value_store_fd(im->x->cluster,
	                            &(struct cluster_put){.key = archive_key(im->x)}, fd,
	                            &im->result, &im->err);
	return rc == 0 ? set_attributes(im, e, im->result.attr.ino, false) : rc;
}

/* Create a symbolic link, a fifo or a device. */
static int import_special(struct importing *im, struct archive_entry *e, struct place p)
{
	const char *target = archive_entry_symlink(e);
	mode_t type = archive_entry_filetype(e);
	struct fs_op op = {.kind = FS_OP_MKNOD,
	                   .flags = FS_F_EXCL,
	                   .create = {.mode = type | (type == AE_IFLNK ? 0777 : 0600),
	                              .rdev = archive_entry_rdev(e)}};
	int rc;

	if (target != NULL)
		op.create.target = fs_str_of(target);
	rc = create_or_replace(im, &op, p);
	return rc == 0 ? set_attributes(im, e, im->result.attr.ino, true) : rc;
}

/* `linked`: the inode to which `e` is a hard link; 0: none. */
static int import_file(struct importing *im, struct archive_entry *e, uint64_t linked, int fd)
{
	struct place p;
	uint64_t ino;
	bool made;
	int rc = find_place(im, &p);

	if (rc != 0)
		return rc;
	if (linked != 0)
		return create_or_replace(im, &(struct fs_op){.kind = FS_OP_LINK, .ino = linked}, p);
	if (archive_entry_filetype(e) == AE_IFREG)
		return import_regular(im, e, p, fd);
	if (archive_entry_filetype(e) != AE_IFDIR)
		return import_special(im, e, p);
	rc = make_directory(im, p, 0700, &ino, &made);
	return rc == 0 ? set_attributes(im, e, ino, made) : rc;
}

/* Create the directory that the user gave, unless it exists. x->key becomes its key. */
static int make_top(struct importing *im)
{
	struct place p;
	uint64_t ino;
	int rc;

	im->x->key.len = im->x->root_len;
	if (im->has_top || im->x->root_len == 0)
		return 0;
	im->has_top = true;
	rc = find_place(im, &p);
	return rc == 0 ? make_directory(im, p, is_closed(&im->x->top) ? 0700 : 0755, &ino,
	                                &im->x->made_top)
	               : rc;
}

static struct fs_attr attr_of_entry(struct archive_entry *e)
{
	return (struct fs_attr){.mode = archive_entry_mode(e),
	                        .uid = (uint32_t)archive_entry_uid(e),
	                        .gid = (uint32_t)archive_entry_gid(e)};
}

/* If `e` is the top of a closed tar file, note that, and whether an existing target is more open. */
static int note_top(struct importing *im, struct archive_entry *e)
{
	struct copying *x = im->x;
	const struct fs_attr top = attr_of_entry(e);
	struct fs_attr target;
	int rc;

	if (!x->is_tar || im->has_top || !S_ISDIR(top.mode) || !is_closed(&top) ||
	    archive_set_key(x, archive_entry_pathname(e)) != NULL || x->key.len != x->root_len)
		return 0;
	x->top = top;
	rc = cluster_resolve(x->cluster, archive_key(x), x->key.len, &target);
	if (rc == 0)
		rc = cluster_close_like_parents(x->cluster, archive_key(x), 0, &target);
	im->closes_files = rc == 0 && !is_closed(&target);
	if (im->closes_files)
		dialog_warn(x->plan.user.dialog,
		            "%s is open to all users, but the directory in %s is not. So the imported "
		            "files get narrower modes",
		            shown_key(archive_key(x)), x->path);
	return cluster_is_unanswered(rc) ? rc : 0;
}

/* An existing target keeps its mode. So narrow each file directly in it, as the top of the tar file did. */
static void close_file(const struct importing *im, struct archive_entry *e)
{
	const struct copying *x = im->x;
	struct fs_attr a = attr_of_entry(e);

	if (!im->closes_files || S_ISLNK(a.mode) ||
	    memchr(x->key.data + x->root_len + 1, '/', x->key.len - x->root_len - 1) != NULL)
		return;
	fs_attr_close_like(&a, &x->top);
	archive_entry_set_mode(e, a.mode);
	archive_entry_set_uid(e, a.uid);
	archive_entry_set_gid(e, a.gid);
}

static int find_linked(struct importing *im, const char *path, uint64_t *ino)
{
	struct fs_attr attr = {0};
	struct place p;
	int rc = archive_set_key(im->x, path) == NULL && im->x->key.len > 0 ? find_place(im, &p)
	                                                                    : -ENOENT;

	if (rc == 0)
		rc = cluster_lookup(im->x->cluster, p.parent, p.name, &attr);
	*ino = attr.ino;
	return rc;
}

static int report_outcome(struct importing *im, int rc)
{
	if (rc != 0 && im->err.code != 0)
		return failure_set(&im->x->failure, -EIO, "%s: %s", archive_key(im->x),
		                   im->err.msg);
	if (rc != 0)
		return cluster_explain(im->x->cluster, archive_key(im->x), rc, true,
		                       &im->x->failure);
	return 0;
}

/* ---- the keys of etcd's API ---- */

static int store_key(struct importing *im, struct archive_entry *e, const struct buf *value)
{
	uint64_t ino;
	const int rc = archive_put_key(im->x, e, value, &ino);

	return rc == 0 && ino != 0 ? set_attributes(im, e, ino, false) : rc;
}

static int store_from_memory(struct importing *im, struct archive_entry *e, const struct buf *value)
{
	const int fd = value_memory_file(value->data, value->len);
	int rc;

	if (fd < 0)
		return rfs_err_set(&im->err, fd, "cannot copy the file: %s", rfs_strerror(fd));
	rc = import_file(im, e, 0, fd);
	(void)close(fd);
	return rc;
}

static int import_key(struct importing *im, struct archive_entry *e, int fd)
{
	const enum archive_key_kind kind = archive_key_kind(e);
	struct postponed p = {0}, *copy;
	int rc;

	if (archive_entry_size(e) > ETCD_VALUE_BYTES_MAX) {
		archive_missing(im->x, archive_key(im->x),
		                kind == ARCHIVE_TABLE_KEY ? "this key" : "the spelling of its key",
		                "the file has more than 1.5 MiB");
		return kind == ARCHIVE_TABLE_KEY ? 0 : import_file(im, e, 0, fd);
	}
	rc = archive_read_file(e, fd, &p.value, &im->err);
	if (rc != 0 || kind == ARCHIVE_TREE_KEY) {
		rc = rc != 0 ? rc : store_key(im, e, &p.value);
		buf_free(&p.value);
		return rc;
	}
	p.entry = archive_entry_clone(e);
	copy = mem_dup(&p, sizeof(p));
	if (kind == ARCHIVE_TABLE_KEY)
		DL_APPEND(im->table_keys, copy);
	else
		DL_APPEND(im->no_keys, copy);
	return 0;
}

/* Store the files of a list as long as `status` is 0, and free the list. */
static int store_postponed(struct importing *im, struct postponed *list, int status,
                           int (*store)(struct importing *im, struct archive_entry *e,
                                        const struct buf *value))
{
	struct postponed *p, *next;

	DL_FOREACH_SAFE (list, p, next) {
		(void)archive_set_key(im->x, archive_entry_pathname(p->entry));
		if (status == 0)
			status = cluster_is_interrupted(im->x->cluster)
			                 ? archive_interrupted(im->x)
			                 : report_outcome(im, store(im, p->entry, &p->value));
		archive_entry_free(p->entry);
		buf_free(&p->value);
		free(p);
	}
	return status;
}

/* ---- batches of plain files ---- */

/* Store the file of a step with single operations. They can replace any file, and explain errors. */
static int import_step_alone(struct importing *im, const struct file_step *t)
{
	const struct stat st = fs_stat_of(&(struct fs_attr){.mode = t->mode,
	                                                    .uid = t->uid,
	                                                    .gid = t->gid,
	                                                    .atime_ns = t->atime_ns,
	                                                    .mtime_ns = t->mtime_ns});
	struct archive_entry *e = archive_entry_new();
	struct reader xattrs = reader_of(t->xattrs.p, t->xattrs.len);
	struct fs_str name, value;
	SCOPED(buf_free) struct buf data = {0};
	int rc;

	while (file_step_next_xattr(&xattrs, &name, &value)) {
		SCOPED(mem_free_text) char *text = mem_printf("%.*s", (int)name.len, name.p);

		archive_entry_xattr_add_entry(e, text, value.p, value.len);
	}
	buf_clear(&im->x->key);
	buf_put(&im->x->key, t->key.p, t->key.len);
	buf_put(&data, t->data.p, t->data.len);
	*buf_reserve(&data, 1) = '\0';
	archive_entry_copy_stat(e, &st);
	if (S_ISLNK(t->mode))
		archive_entry_set_symlink(e, (const char *)data.data);
	rc = store_from_memory(im, e, &data);
	archive_entry_free(e);
	return rc;
}

/* x->key stays, except that it names the file after an error. */
static int send_batch(struct importing *im)
{
	const struct fs_op op = {FS_OP_IMPORT, .txn = {im->batch.data, (uint32_t)im->batch.len}};
	struct reader r = reader_of(im->batch.data, im->batch.len);
	int rc = im->n_batch > 0 ? change(im, &op) : 0;
	const uint64_t n_done = rc == 0 ? im->result.value : 0;
	SCOPED(mem_free_text) char *key = mem_strdup(archive_key(im->x));
	struct file_step t;

	if (rc == -EACCES)
		rc = 0;
	for (uint64_t i = 0; rc == 0 && file_step_next(&r, &t); i++)
		rc = i >= n_done ? import_step_alone(im, &t) : 0;
	if (rc == 0)
		(void)archive_set_key(im->x, key + im->x->root_len);
	buf_clear(&im->batch);
	im->n_batch = 0;
	return rc;
}

static int add_to_batch(struct importing *im, const struct file_step *t)
{
	const int rc = file_step_fits(&im->batch, im->n_batch, t) ? 0 : send_batch(im);

	if (rc == 0) {
		file_step_put(&im->batch, t);
		im->n_batch++;
	}
	return rc;
}

/* Whether the nodes will certainly accept this extended attribute. Otherwise a file could have its mode without its
 * access control list for a moment. */
static bool is_plain_xattr(struct archive_entry *e, struct fs_str name, const void *value,
                           size_t len)
{
	const enum acl_kind kind = acl_kind_of(name);
	struct acl a;

	if (kind == ACL_NONE)
		return fs_xattr_name_check(name) == 0 &&
		       !fs_str_has_prefix(name, FS_STR(FS_XATTR_PREFIX));
	return acl_get(&a, value, len) == 0 && a.n > 0 && archive_entry_filetype(e) != AE_IFLNK &&
	       (kind == ACL_ACCESS || archive_entry_filetype(e) == AE_IFDIR);
}

/* Whether a step can have the extended attributes of `e`. Then `xattrs` has them. */
static bool read_plain_xattrs(const struct importing *im, struct archive_entry *e,
                              struct buf *xattrs)
{
	const char *name;
	const void *value;
	size_t len;

	if (archive_entry_xattr_reset(e) > 0 &&
	    (im->closes_files || client_protocol_version(im->x->cluster->client) < FS_VERSION_2_0))
		return false;
	while (archive_entry_xattr_next(e, &name, &value, &len) == ARCHIVE_OK) {
		if (xattrs->len + len > BATCHED_XATTR_BYTES_MAX ||
		    !is_plain_xattr(e, fs_str_of(name), value, len))
			return false;
		file_step_put_xattr(xattrs, fs_str_of(name), (struct fs_str){value, (uint32_t)len});
	}
	return true;
}

/* Count the access control list of `e`, if it says more than a mode can. */
static void count_acl(struct importing *im, struct archive_entry *e)
{
	uint32_t mode = 0;
	size_t len;
	const void *value = archive_find_xattr(e, ACL_XATTR_ACCESS, &len);
	struct acl a;

	im->x->acls += value != NULL && acl_get(&a, value, len) == 0 && a.n > 0 &&
	               !acl_set_mode(&a, &mode);
}

/* Whether one step can describe `e`. Then `data` has its contents. */
static bool read_plain(struct importing *im, struct archive_entry *e, int fd, struct buf *data)
{
	const char *target = archive_entry_symlink(e);
	const mode_t type = archive_entry_filetype(e);

	if (im->x->key.len > FS_PATH_BYTES_MAX || archive_key_kind(e) != ARCHIVE_ORDINARY ||
	    archive_entry_hardlink(e) != NULL)
		return false;
	if (type == AE_IFLNK) {
		buf_printf(data, "%s", target != NULL ? target : "");
		return data->len > 0 && data->len <= FS_PATH_BYTES_MAX;
	}
	return type == AE_IFDIR ||
	       (type == AE_IFREG && archive_entry_size(e) <= FS_WRITE_BYTES_MAX / 2 &&
	        archive_read_file(e, fd, data, &(struct rfs_err){0}) == 0);
}

static int import_plain(struct importing *im, struct archive_entry *e, const struct buf *data,
                        const struct buf *xattrs)
{
	const struct fs_op op = setattr_of(im, e, 0);
	SCOPED(mem_free_text) char *key = mem_strdup(archive_key(im->x));
	const struct file_step t = {FILE_STEP_PUT,
	                            fs_str_of(key),
	                            .mode = op.attr.mode & (S_IFMT | 07777),
	                            .uid = op.attr.uid,
	                            .gid = op.attr.gid,
	                            .atime_ns = op.attr.atime_ns,
	                            .mtime_ns = op.attr.mtime_ns,
	                            .data = {(const char *)data->data, (uint32_t)data->len},
	                            .xattrs = fs_str_of_buf(xattrs)};
	const int rc = add_to_batch(im, &t);

	if (S_ISDIR(t.mode))
		file_step_put(&im->dirs, &t);
	return rc;
}

static int repeat_dirs(struct importing *im)
{
	struct reader r = reader_of(im->dirs.data, im->dirs.len);
	struct file_step t;
	int rc = 0;

	while (rc == 0 && file_step_next(&r, &t))
		rc = add_to_batch(im, &t);
	return rc != 0 ? rc : send_batch(im);
}

/* ---- what the import will replace ---- */

/* The import itself reports bad paths and refusals. */
static int preview_entry(void *importing, struct archive_entry *e)
{
	struct importing *im = importing;
	struct place p;
	int rc;

	if (cluster_is_interrupted(im->x->cluster))
		return archive_interrupted(im->x);
	if (archive_set_key(im->x, archive_entry_pathname(e)) != NULL ||
	    im->x->key.len == im->x->root_len || archive_entry_filetype(e) == AE_IFSOCK)
		return 0;
	if (im->x->key.len <= FS_PATH_BYTES_MAX)
		return archive_preview_add(
		        im->preview, e,
		        &(struct fs_op){FS_OP_RESOLVE, .path = fs_str_of(archive_key(im->x))});
	if ((rc = find_place(im, &p)) != 0)
		return cluster_is_unanswered(rc) ? report_outcome(im, rc) : 0;
	return archive_preview_add(im->preview, e,
	                           &(struct fs_op){FS_OP_LOOKUP, .entry = {p.parent, p.name}});
}

static int confirm_import(void *importing)
{
	struct importing *im = importing;

	im->is_preview = false;
	buf_clear(&im->known_key); /* the answer may take long */
	return archive_preview_confirm(im->preview);
}

/* ---- the whole import ---- */

static int import_entry(void *importing, struct archive_entry *e, int fd)
{
	struct importing *im = importing;
	const char *path = archive_entry_pathname(e), *hardlink = archive_entry_hardlink(e), *bad;
	mode_t type = archive_entry_filetype(e);
	struct copying *x = im->x;
	enum archive_key_kind kind;
	SCOPED(buf_free) struct buf data = {}, xattrs = {};
	uint64_t linked = 0;
	int rc = cluster_is_interrupted(im->x->cluster) ? -EINTR : note_top(im, e);

	if (rc == 0)
		rc = make_top(im);
	if (rc == -EINTR)
		return archive_interrupted(im->x);
	if (rc == 0 && hardlink != NULL && (rc = send_batch(im)) == 0)
		rc = find_linked(im, hardlink, &linked);
	if (rc != 0)
		return report_outcome(im, rc);
	bad = archive_set_key(x, path);
	if (bad != NULL)
		return failure_set(&im->x->failure, -EIO,
		                   "%s: cannot import the path %s, because %s", x->path,
		                   path != NULL ? path : "(no name)", bad);
	if (x->key.len == x->root_len) /* a target that existed before keeps its attributes */
		return x->made_top && type == AE_IFDIR
		               ? report_outcome(im, import_file(im, e, 0, -1))
		               : 0;
	if (hardlink == NULL && (type == 0 || type == AE_IFSOCK)) {
		x->skipped++;
		return 0;
	}
	archive_count(x, e);
	close_file(im, e);
	kind = archive_key_kind(e);
	if (kind == ARCHIVE_TABLE)
		return 0;
	count_acl(im, e);
	if (read_plain_xattrs(im, e, &xattrs) && read_plain(im, e, fd, &data))
		rc = import_plain(im, e, &data, &xattrs);
	else if ((rc = send_batch(im)) == 0)
		rc = kind == ARCHIVE_ORDINARY ? import_file(im, e, linked, fd)
		                              : import_key(im, e, fd);
	return report_outcome(im, rc);
}

static int import_source(struct copying *x)
{
	struct importing im = {.x = x};
	struct archive_importer importer = {
	        .add = import_entry, .confirm = confirm_import, .ctx = &im};
	struct fs_attr top;
	int fd, rc = 0, status = archive_open_source(x, &fd);

	if (status != 0)
		return status;
	im.is_preview = x->root_len == 0 ||
	                (rc = cluster_resolve(x->cluster, archive_key(x), x->root_len, &top)) == 0;
	if (!im.is_preview && cluster_is_unanswered(rc)) {
		(void)close(fd);
		return report_outcome(&im, rc);
	}
	importer.preview = im.is_preview ? preview_entry : NULL;
	im.preview = archive_preview_new(x);
	status = archive_read_source(x, &importer, fd);
	archive_preview_free(im.preview);
	(void)close(fd);
	rc = cluster_is_interrupted(x->cluster) ? -EINTR : send_batch(&im);
	if (status == 0) /* a tar file may be empty */
		status = report_outcome(&im, rc != 0 ? rc : make_top(&im));
	status = store_postponed(&im, im.table_keys, status, store_key);
	status = store_postponed(&im, im.no_keys, status, store_from_memory);
	if (status == 0)
		status = report_outcome(&im, repeat_dirs(&im));
	rc = set_later(&im);
	buf_free(&im.known_key);
	buf_free(&im.batch);
	buf_free(&im.dirs);
	free(im.known_inos);
	return status == 0 ? report_outcome(&im, rc) : status;
}

int archive_import(struct copying *x, const char *key)
{
	const int rc = archive_begin(x, key, true) == 0 ? import_source(x) : x->failure.code;

	rfs_check(rc == x->failure.code);
	return archive_end(x);
}
