/* Store the files of an import in the cluster. Directories are found by their inodes, so that a
 * path may have any length. */
#include "archive.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utlist.h>
#include "../../model/acl.h"
#include "../../model/etcd.h"
#include "../../base/clock.h"
#include "../../base/mem.h"
#include "../core/confirm.h"
#include "../keys/condition.h"
#include "../keys/failure.h"
#include "../keys/list_dir.h"
#include "../keys/value.h"
#include "../keys/xattrs.h"

#define TEMPORARY_BYTES 32u /* enough for the name of a temporary file */
#define KEYS_SHOWN      3u

/* A directory whose times are set at the end, because adding files to it changes them. */
struct later {
	struct fs_op op;
	struct later *next;
};

/* A file that is stored after all others: see enum archive_key_kind. */
struct postponed {
	struct archive_entry *entry;
	struct buf value;
	struct postponed *prev, *next;
};

/* Existing files that the import will change. */
struct affected {
	uint64_t n;
	struct buf keys; /* of the first KEYS_SHOWN */
};

struct importing {
	struct copying *x;
	struct ctl *ctl;
	bool has_top;            /* the directory that the user gave exists */
	struct fs_result result; /* answer to the latest change */
	struct rfs_err err;      /* an error of this machine */
	struct later *later;
	struct postponed *table_keys, *no_keys;
	/* The directory that was found last: its key with a slash after each name, and the inode of
	 * each of these names. Most files are in the same directory as the one before. */
	struct buf known_key;
	uint64_t *known_inos;
	size_t known_cap;
	bool is_preview; /* missing directories are not created */
	struct affected replaced, changed_dirs;
};

/* A name in a directory of the cluster. */
struct place {
	uint64_t parent;
	struct fs_str name;
};

static int change(struct importing *im, const struct fs_op *op)
{
	return ctl_change(im->ctl, *op, NULL, &im->result);
}

/* ---- keys ---- */

/* Convert the path of a file in the archive to its key x->key: "./a//b/" becomes "a/b" below the
 * key that the user gave. Returns NULL, or what is wrong with the path. */
static const char *set_key(struct copying *x, const char *path)
{
	x->key.len = x->root_len;
	while (*path != '\0') {
		size_t n = strcspn(path, "/");

		if (n == 2 && path[0] == '.' && path[1] == '.')
			return "it contains '..', which could lead out of the target";
		if (n > FS_NAME_BYTES_MAX)
			return "a name in it is too long";
		if (n > 0 && !(n == 1 && path[0] == '.'))
			buf_printf(&x->key, "%s%.*s", x->key.len > 0 ? "/" : "", (int)n, path);
		path += n + (path[n] == '/');
	}
	return NULL;
}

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
		rc = ctl_lookup(im->ctl, p.parent, p.name, &attr);
		*made = rc == -ENOENT && !im->is_preview;
		if (*made && (rc = change(im, &mkdir)) == 0)
			attr = im->result.attr;
	} while (rc == -EEXIST);
	*ino = attr.ino;
	return rc == 0 && !S_ISDIR(attr.mode) ? -ENOTDIR : rc;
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
			bool made;
			int rc;

			known->len = at;
			im->known_inos = mem_grow(im->known_inos, &im->known_cap, depth + 1,
			                          sizeof(*im->known_inos));
			p->name = (struct fs_str){key + at, (uint32_t)n - 1};
			rc = make_directory(im, *p, 0755, &im->known_inos[depth], &made);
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

static int create_at(struct importing *im, struct fs_op op, struct place p)
{
	if (op.kind == FS_OP_LINK) {
		op.entry.parent = p.parent;
		op.entry.name = p.name;
	} else {
		op.create.parent = p.parent;
		op.create.name = p.name;
	}
	return change(im, &op);
}

/* Run `op`, a MKNOD or a LINK, at `p`. An existing file is replaced in one step, but no directory.
 * im->result then describes the new file. */
static int create_or_replace(struct importing *im, const struct fs_op *op, struct place p)
{
	char name[TEMPORARY_BYTES];
	struct fs_op move = {.kind = FS_OP_RENAME, .entry = {p.parent, {name}, p.parent, p.name}};
	struct fs_result ignored;
	int rc = create_at(im, *op, p);

	if (rc != -EEXIST)
		return rc;
	(void)snprintf(name, sizeof(name), ".raftctl-%016" PRIx64, clock_random_u64());
	move.entry.name = fs_str_of(name);
	rc = create_at(im, *op, (struct place){p.parent, move.entry.name});
	if (rc != 0)
		return rc;
	rc = change(im, &move);
	/* The temporary name also remains if both names were the same file already. */
	if (rc != 0 || im->result.attr.nlink > 1)
		(void)ctl_change(im->ctl,
		                 (struct fs_op){FS_OP_UNLINK, .entry = {p.parent, move.entry.name}},
		                 NULL, &ignored);
	return rc;
}

/* ---- attributes ---- */

struct old_file {
	struct ctl *ctl;
	uint64_t ino;
	struct archive_entry *wanted;
};

static int remove_unwanted_xattr(void *old_file, const char *name, const void *value, size_t len)
{
	const struct old_file *f = old_file;

	(void)value;
	return archive_find_xattr(f->wanted, name, &len) == NULL
	               ? xattrs_remove(f->ctl, f->ino, name)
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
		int rc = strcmp(name, FS_XATTR_VERSION) != 0 && !archive_is_key_xattr(name)
		                 ? xattrs_set(im->ctl, ino, name, value, len)
		                 : 0;
		struct acl a;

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
	                : xattrs_each(im->ctl, ino, remove_unwanted_xattr,
	                              &(struct old_file){im->ctl, ino, e});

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
		struct later *l = mem_zalloc(sizeof(*l));

		*l = (struct later){.op = op, .next = im->later};
		l->op.attr.valid = FS_SET_ATIME | FS_SET_MTIME;
		im->later = l;
	}
	return rc;
}

static int set_later(struct importing *im)
{
	struct later *l;
	int rc = 0;

	while ((l = im->later) != NULL) {
		if (rc == 0)
			rc = change(im, &l->op);
		if (rc == -ENOENT || rc == -ESTALE) /* another client has removed it */
			rc = 0;
		im->later = l->next;
		free(l);
	}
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
	rc = ctl_value_write_fd(im->ctl, ino, fd, &im->err);
	if (rc == 0)
		rc = set_attributes(im, e, ino, true);
	if (rc == 0)
		rc = create_or_replace(im, &(struct fs_op){FS_OP_LINK, FS_F_TMPFILE, .ino = ino},
		                       p);
	if (rc != 0 && ctl_exit_of(rc) != CTL_NO_ANSWER) /* a shell keeps its session */
		(void)change(im, &(struct fs_op){.kind = FS_OP_RELEASE, .ino = ino});
	return rc;
}

/* An existing file is overwritten as by `raftctl set`, so that it keeps its locks and its time to
 * live. But its other names must not change. */
static int import_regular(struct importing *im, struct archive_entry *e, struct place p, int fd)
{
	struct fs_attr old;
	int rc = ctl_lookup(im->ctl, p.parent, p.name, &old);

	if (rc != 0 && rc != -ENOENT)
		return rc;
	if (rc != 0 || !S_ISREG(old.mode) || old.nlink > 1 ||
	    im->x->key.len + TEMPORARY_BYTES > FS_PATH_BYTES_MAX)
		return create_regular(im, e, p, fd);
	rc = ctl_value_put_fd(im->ctl, archive_key(im->x), fd, NULL, &im->result, &im->err);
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
	return rc == 0 ? make_directory(im, p, 0755, &ino, &im->x->made_top) : rc;
}

static int find_linked(struct importing *im, const char *path, uint64_t *ino)
{
	struct fs_attr attr = {0};
	struct place p;
	int rc = set_key(im->x, path) == NULL && im->x->key.len > 0 ? find_place(im, &p) : -ENOENT;

	if (rc == 0)
		rc = ctl_lookup(im->ctl, p.parent, p.name, &attr);
	*ino = attr.ino;
	return rc;
}

static int report_outcome(struct importing *im, int rc)
{
	if (rc != 0 && im->err.code != 0)
		return ctl_error(im->ctl, CTL_NO, "%s: %s", archive_key(im->x), im->err.msg);
	return rc == 0 ? CTL_DONE : ctl_failed(im->ctl, archive_key(im->x), rc, true);
}

/* ---- the keys of etcd's API ---- */

static int read_value(struct importing *im, int fd, size_t size, struct buf *value)
{
	const ssize_t n = size > 0 ? pread(fd, buf_reserve(value, size), size, 0) : 0;

	if (n != (ssize_t)size)
		return rfs_err_set(&im->err, -EIO, "cannot read the file: %s",
		                   n < 0 ? rfs_strerror(-errno) : "it has become shorter");
	value->len = size;
	return 0;
}

static int store_key(struct importing *im, struct archive_entry *e, const struct buf *value)
{
	uint64_t ino;
	const int rc = archive_put_key(im->x, e, value, &ino);

	return rc == 0 && ino != 0 ? set_attributes(im, e, ino, false) : rc;
}

static int store_no_key(struct importing *im, struct archive_entry *e, const struct buf *value)
{
	const int fd = memfd_create("import", MFD_CLOEXEC);
	int rc;

	if (fd < 0 || pwrite(fd, value->data, value->len, 0) != (ssize_t)value->len)
		rc = rfs_err_set(&im->err, -errno, "cannot copy the file: %s",
		                 rfs_strerror(-errno));
	else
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
	rc = read_value(im, fd, (size_t)archive_entry_size(e), &p.value);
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

/* Store the files of a list as long as `status` is CTL_DONE, and free the list. */
static int store_postponed(struct importing *im, struct postponed *list, int status,
                           int (*store)(struct importing *im, struct archive_entry *e,
                                        const struct buf *value))
{
	struct postponed *p, *next;

	DL_FOREACH_SAFE (list, p, next) {
		(void)set_key(im->x, archive_entry_pathname(p->entry));
		if (status == CTL_DONE)
			status = ctl_interrupted()
			                 ? ctl_error(im->ctl, CTL_NO, "interrupted")
			                 : report_outcome(im, store(im, p->entry, &p->value));
		archive_entry_free(p->entry);
		buf_free(&p->value);
		free(p);
	}
	return status;
}

/* ---- what the import will replace ---- */

static void note_affected(struct affected *a, const char *key)
{
	if (a->n < KEYS_SHOWN)
		buf_printf(&a->keys, "%s%s", a->n > 0 ? ", " : "", key);
	else if (a->n == KEYS_SHOWN)
		buf_printf(&a->keys, ", ...");
	a->n++;
}

/* Whether an earlier import has stored this very file. Different files can share a whole second. */
static bool is_same_file(const struct fs_attr *old, const struct stat *st)
{
	return st->st_mtim.tv_nsec != 0 && old->mtime_ns == fs_time_ns(st->st_mtim) &&
	       old->size == (uint64_t)st->st_size;
}

/* The import itself reports bad paths and refusals. */
static int preview_entry(void *importing, struct archive_entry *e)
{
	struct importing *im = importing;
	const char *path = archive_entry_pathname(e);
	const struct stat *st = archive_entry_stat(e);
	struct fs_attr old;
	struct place p;
	bool differs;
	int rc;

	if (ctl_interrupted())
		return ctl_error(im->ctl, CTL_NO, "interrupted");
	if (path == NULL || set_key(im->x, path) != NULL || im->x->key.len == im->x->root_len ||
	    S_ISSOCK(st->st_mode))
		return CTL_DONE;
	rc = find_place(im, &p);
	if (rc == 0)
		rc = ctl_lookup(im->ctl, p.parent, p.name, &old);
	if (rc != 0)
		return ctl_exit_of(rc) == CTL_NO_ANSWER ? report_outcome(im, rc) : CTL_DONE;
	differs = old.mode != st->st_mode || old.uid != st->st_uid || old.gid != st->st_gid;
	if (!S_ISDIR(old.mode) && !S_ISDIR(st->st_mode) && (differs || !is_same_file(&old, st)))
		note_affected(&im->replaced, archive_key(im->x));
	else if (S_ISDIR(old.mode) && S_ISDIR(st->st_mode) && differs)
		note_affected(&im->changed_dirs, archive_key(im->x));
	return CTL_DONE;
}

static int confirm_import(void *importing)
{
	struct importing *im = importing;
	const struct affected *files = &im->replaced, *dirs = &im->changed_dirs;
	struct buf text = {0};
	int status = CTL_DONE;

	im->is_preview = false;
	buf_clear(&im->known_key); /* the answer may take long */
	if (files->n > 0)
		buf_printf(&text, "replaces %" PRIu64 " existing %s (%s)", files->n,
		           files->n == 1 ? "file" : "files", (const char *)files->keys.data);
	if (dirs->n > 0)
		buf_printf(&text, "%schanges the mode or owner of %" PRIu64 " existing %s (%s)",
		           files->n > 0 ? ", and " : "", dirs->n,
		           dirs->n == 1 ? "directory" : "directories",
		           (const char *)dirs->keys.data);
	if (text.len > 0)
		status = ctl_confirm(im->ctl, "the import %s", (const char *)text.data);
	buf_free(&text);
	return status;
}

/* ---- the whole import ---- */

static int import_entry(void *importing, struct archive_entry *e, int fd)
{
	struct importing *im = importing;
	const char *path = archive_entry_pathname(e), *hardlink = archive_entry_hardlink(e), *bad;
	mode_t type = archive_entry_filetype(e);
	struct copying *x = im->x;
	enum archive_key_kind kind;
	uint64_t linked = 0;
	int rc = ctl_interrupted() ? -EINTR : make_top(im);

	if (rc == -EINTR)
		return ctl_error(im->ctl, CTL_NO, "interrupted");
	if (rc == 0 && hardlink != NULL)
		rc = find_linked(im, hardlink, &linked);
	if (rc != 0)
		return report_outcome(im, rc);
	bad = path != NULL ? set_key(x, path) : "it is missing";
	if (bad != NULL)
		return ctl_error(im->ctl, CTL_NO, "%s: cannot import the path %s, because %s",
		                 x->path, path != NULL ? path : "(no name)", bad);
	if (x->key.len == x->root_len) /* a target that existed before keeps its attributes */
		return x->made_top && type == AE_IFDIR
		               ? report_outcome(im, import_file(im, e, 0, -1))
		               : CTL_DONE;
	if (hardlink == NULL && (type == 0 || type == AE_IFSOCK)) {
		x->skipped++;
		return CTL_DONE;
	}
	archive_count(x, e);
	kind = archive_key_kind(e);
	if (kind == ARCHIVE_TABLE)
		return CTL_DONE;
	return report_outcome(im, kind == ARCHIVE_ORDINARY ? import_file(im, e, linked, fd)
	                                                   : import_key(im, e, fd));
}

int archive_import(struct copying *x)
{
	struct importing im = {.x = x, .ctl = x->ctl};
	struct archive_importer importer = {
	        .add = import_entry, .confirm = confirm_import, .ctx = &im};
	struct fs_attr top;
	int fd =
	        strcmp(x->path, "-") == 0 ? dup(STDIN_FILENO) : open(x->path, O_RDONLY | O_CLOEXEC);
	int status, rc = 0;

	if (fd < 0)
		return ctl_error(x->ctl, CTL_NO, "import: %s: %s", x->path, rfs_strerror(-errno));
	im.is_preview = x->root_len == 0 ||
	                (rc = ctl_resolve(x->ctl, archive_key(x), x->root_len, &top)) == 0;
	if (!im.is_preview && ctl_exit_of(rc) == CTL_NO_ANSWER) {
		(void)close(fd);
		return report_outcome(&im, rc);
	}
	importer.preview = im.is_preview ? preview_entry : NULL;
	status =
	        x->is_tar ? archive_from_tar(x, &importer, fd) : archive_from_dir(x, &importer, fd);
	(void)close(fd);
	if (status == CTL_DONE)
		status = report_outcome(&im, make_top(&im)); /* a tar file may be empty */
	status = store_postponed(&im, im.table_keys, status, store_key);
	status = store_postponed(&im, im.no_keys, status, store_no_key);
	rc = set_later(&im);
	buf_free(&im.known_key);
	buf_free(&im.replaced.keys);
	buf_free(&im.changed_dirs.keys);
	free(im.known_inos);
	return status == CTL_DONE ? report_outcome(&im, rc) : status;
}
