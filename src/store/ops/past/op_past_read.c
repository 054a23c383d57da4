/* Reads files and directories as they were at a point in the history. Each operation first finds its inode at that
 * point, and then checks the caller's access to it under the current access rules. */
#include "../common/op_fn.h"

#include <errno.h>
#include <sys/param.h>
#include <sys/stat.h>
#include "../../../model/acl.h"
#include "../../../model/key_table.h"
#include "../../inodes/inode.h"
#include "../../past/past_rights.h"
#include "../../past/past_tree.h"
#include "../files/op_xattr.h"
#include "../common/permit.h"

/* ---- finding the inode ---- */

static int check_level(struct past_tree *t, const struct past_inode *file, enum access_level needs,
                       struct fs_str path, struct fs_result *res)
{
	const bool has_level = needs == ACCESS_READ ? store_past_may_read(t, file)
	                                            : store_past_level(t, file) >= needs;

	if (has_level || (needs <= ACCESS_PASS && file->n.attr.ino == store_paths_table(t->s)))
		return 0;
	return store_refuse(
	        t->s, (struct access_refusal){needs, path.len > 0 ? 0 : file->n.attr.ino, path},
	        res);
}

/* Whether the caller may see a name in `dir`. `level` is the caller's access level for `dir`. For a name in the hidden
 * table of keys (.raft/keys), the access rules of the etcd key that it represents apply. The name of a long key
 * contains only a prefix of the key, so its inode must be checked too. */
static bool sees_name(struct past_tree *t, const struct past_inode *dir, enum access_level level,
                      struct fs_str name)
{
	const struct access_inode described = store_past_access(t, dir);
	char key[FS_NAME_BYTES_MAX];

	if (described.ino != store_paths_table(t->s))
		return level >= ACCESS_READ || access_sees_name(t->s->view, &described, name);
	return access_level_of_key(t->s->view, etcd_path_of(key_table_key(name, key))) >=
	       ACCESS_READ;
}

static int find_by_path(struct past_tree *t, const struct fs_op *op, const struct fs_arg *arg,
                        struct past_inode *out, struct fs_result *res)
{
	int rc = store_permit(t->s, op, res);

	if (rc != 0)
		return rc;
	out->n = (struct store_inode){0};
	rc = store_past_resolve(t, op->path, out);
	/* The path was not found. But at that time, it may have led into a directory that the caller may not read. In
	 * that case refuse the access, so as not to reveal which names the directory had. */
	if ((rc == -ENOENT || rc == -ENOTDIR || rc == -ELOOP) &&
	    access_closed_zone_has_left(t->s->view, out->n.zone, op->path) &&
	    store_past_level(t, out) < ACCESS_PASS)
		rc = 0;
	return rc != 0 ? rc : check_level(t, out, arg->needs, op->path, res);
}

static int find_by_name(struct past_tree *t, const struct fs_op *op, struct past_inode *out,
                        struct fs_result *res)
{
	const struct fs_str name = op->entry.name;
	const uint64_t dir = op->entry.parent;
	uint64_t cookie;
	int rc = store_past_choose_inode(t, dir, out);

	if (rc != 0)
		return rc;
	if (!sees_name(t, out, store_past_level(t, out), name))
		return store_refuse(t->s, (struct access_refusal){ACCESS_STAT, dir, name}, res);
	if (fs_str_cmp(name, FS_STR("..")) == 0)
		rc = S_ISDIR(out->n.attr.mode) ? store_past_choose_inode(t, out->n.parent, out)
		                               : -ENOTDIR;
	else if (key_table_is_name(dir, name) || (rc = fs_name_check(name)) == 0)
		rc = store_past_lookup(t, out, name, out, &cookie);
	return rc != 0 ? rc : check_level(t, out, ACCESS_STAT, name, res);
}

static int find_inode(struct past_tree *t, const struct fs_op *op, struct past_inode *out,
                      struct fs_result *res)
{
	const struct fs_arg *arg = fs_op_row(op->kind)->args;
	int rc;

	if (arg->role == FS_ARG_PATH)
		return find_by_path(t, op, arg, out, res);
	if (arg->role == FS_ARG_DIR)
		return find_by_name(t, op, out, res);
	rc = store_past_choose_inode(t, op->ino, out);
	if (rc == -ENOENT || (rc == 0 && out->n.attr.nlink == 0))
		return -ESTALE;
	return rc != 0 ? rc : check_level(t, out, arg->needs, FS_STR(""), res);
}

/* ---- directories ---- */

struct listing {
	const struct past_inode *dir;
	enum access_level level; /* the caller's access level for `dir` */
	/* A second handle on the old tree, for reading the listed files. A read at a log index between two history
	 * points moves this handle to whichever point has the right version of each file. */
	struct past_tree files;
};

/* Get the old attributes for a directory entry. If the caller may not see the file, or the history has not kept it, the
 * entry has only the file's type, so that the file does not look absent. Returns false if the entry must be left
 * out. */
static bool fill_entry(struct listing *l, const struct record_dentry *d, struct fs_attr *attr)
{
	struct past_inode file;
	const int rc = store_past_choose_inode(&l->files, d->ino, &file);
	const bool is_readable =
	        l->level >= ACCESS_READ && (!d->in_table || l->files.s->view == NULL);

	if (rc != 0)
		return rc == RFS_ENOTKEPT && (is_readable || !d->in_table);
	if (store_past_lacks_key(&l->files, &file))
		return false;
	if (store_past_level(&l->files, &file) < ACCESS_STAT)
		return is_readable;
	*attr = file.n.attr;
	return true;
}

/* Append the current directory entry of the walk `w` to the result, unless the entry must be omitted. Returns false if
 * the result is full. */
static bool put_entry(struct past_tree *t, const struct fs_op *op, struct listing *l,
                      const struct past_walk *w)
{
	struct store *s = t->s;
	const size_t before = s->out.len;
	struct fs_dirent entry = {.cookie = w->second};
	struct record_dentry d;

	if (w->image.state != IMAGE_KEPT || record_get_dentry(w->image.value, &d) != NULL ||
	    d.ino == 0 || key_table_is_name(op->ino, d.name) ||
	    !sees_name(t, l->dir, l->level, d.name))
		return true;
	entry.name = d.name;
	entry.attr = (struct fs_attr){.ino = d.ino, .mode = (uint32_t)d.type << 12};
	if (((op->flags & FS_F_NAMES) == 0 || s->view != NULL || d.in_table) &&
	    !fill_entry(l, &d, &entry.attr))
		return true;
	fs_dirent_put(&s->out, &entry);
	if (before == 0 || s->out.len <= MIN(op->list.bytes_max, FS_READ_BYTES_MAX))
		return true;
	s->out.len = before;
	return false;
}

/* List one page of an old directory. The walk must skip all names that were added later, which may be many. So a page
 * also ends after a limited amount of work, even if it is empty. */
static int list_dir(struct past_tree *t, const struct fs_op *op, const struct past_inode *dir,
                    struct fs_result *res)
{
	const uint64_t work_end = store_past_work(t->s) + 2 * t->s->limits.read_budget;
	const bool is_unkept = dir->n.is_unkept || dir->is_busy;
	struct listing l = {dir, .level = store_past_level(t, dir)};
	struct past_walk w;
	int rc;

	if (!S_ISDIR(dir->n.attr.mode))
		return -ENOTDIR;
	if (is_unkept || op->list.after > INT64_MAX)
		return is_unkept ? RFS_ENOTKEPT : -EINVAL;
	store_past_open_same(t, &l.files);
	store_past_walk_open(t, &w,
	                     (struct past_subject){RECORD_DENTRY, op->ino, op->list.after + 1});
	while ((rc = store_past_walk_next(&w)) == 1 && put_entry(t, op, &l, &w)) {
		if (store_past_work(t->s) < work_end)
			continue;
		if (t->s->out.len == 0)
			fs_dirent_put(&t->s->out,
			              &(struct fs_dirent){.cookie = w.second, .name = FS_STR("")});
		break;
	}
	store_past_walk_close(&w);
	store_past_close(&l.files);
	res->value = rc == 0;
	return store_status(t->s);
}

/* ---- files ---- */

static int read_file(struct past_tree *t, const struct past_inode *file, uint64_t offset,
                     uint64_t size)
{
	const int rc = size <= FS_READ_BYTES_MAX ? store_check_regular(&file->n) : -EINVAL;

	return rc != 0 ? rc : store_past_read(t, file, offset, size, &t->s->out);
}

/* SEEK_HOLE and SEEK_DATA for a file in the history, which is treated as having no holes. */
static int seek_in_file(const struct fs_op *op, const struct store_inode *n, struct fs_result *res)
{
	const int rc = store_check_regular(n);

	res->value = (op->flags & FS_F_HOLE) != 0 ? n->attr.size : op->range.offset;
	return rc == 0 && op->range.offset >= n->attr.size ? -ENXIO : rc;
}

/* For GETXATTR, append the old value of the extended attribute to the result. For LISTXATTR, append all names. */
static int read_xattrs(struct past_tree *t, const struct fs_op *op, const struct past_inode *file)
{
	const bool is_readable = store_past_may_read(t, file), lists = op->kind == FS_OP_LISTXATTR;
	struct engine_bytes record;
	struct record_dentry name;
	int rc;

	/* If the directory's old mode is unknown, its old extended attributes are unknown too, and a placeholder mode
	 * is shown. Still return the access ACL, which goes with that mode: without the ACL, the kernel would treat the
	 * ACL mask in the mode's group bits as the permissions of the owning group. */
	if (file->lacks_mode &&
	    (lists || fs_str_cmp(op->xattr.name, FS_STR(ACL_XATTR_ACCESS)) != 0))
		return RFS_ENOTKEPT;
	if (!lists && is_readable && key_table_has_xattr(op->xattr.name))
		return store_past_dentry(t, file->n.parent, file->n.cookie, &name) != 0
		               ? STORE_FAILED
		               : store_get_key_xattr(t->s, &name, op->xattr.name);
	if (!lists &&
	    (rc = store_get_computed_xattr(t->s, &file->n, op->xattr.name, is_readable)) != 1)
		return rc;
	/* The history was turned off for this directory, so its stored extended attributes may be newer than the
	 * requested time. Do not return them. */
	if (file->n.is_unkept)
		return RFS_ENOTKEPT;
	rc = store_past_xattrs(t, file, &record);
	return rc != 0 ? rc : store_get_stored_xattrs(t->s, op, record, is_readable);
}

static int read_found(struct past_tree *t, const struct fs_op *op, const struct past_inode *file,
                      struct fs_result *res)
{
	const bool is_link = S_ISLNK(file->n.attr.mode);

	if (op->kind == FS_OP_READDIR)
		return list_dir(t, op, file, res);
	if (op->kind == FS_OP_READ)
		return read_file(t, file, op->range.offset, op->range.size);
	if (op->kind == FS_OP_GET)
		return is_link ? -ELOOP : read_file(t, file, 0, FS_READ_BYTES_MAX);
	if (op->kind == FS_OP_READLINK)
		return is_link ? store_past_read(t, file, 0, FS_PATH_BYTES_MAX, &t->s->out)
		               : -EINVAL;
	if (op->kind == FS_OP_SEEK)
		return seek_in_file(op, &file->n, res);
	return fs_op_has(op->kind, FS_RETURNS_ATTR) ? 0 : read_xattrs(t, op, file);
}

int store_op_read_past(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct past_inode file;
	struct past_tree t;
	int rc = store_past_open(s, op->at, &t);

	if (rc == 0)
		rc = find_inode(&t, op, &file, res);
	if (rc == 0)
		rc = read_found(&t, op, &file, res);
	store_past_close(&t);
	return rc != 0 ? rc : store_result_attr(res, &file.n);
}
