#include "copies.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "../../base/text.h"
#include "../../model/acl.h"
#include "disk.h"
#include "links.h"

#define COPY_PREFIX "copy-"
#define SUM_PREFIX  "sum-"
#define TOP_NOTE    "top" /* the mode of the user's DIR; its uid and gid */

static struct copy_name name_with(const char *prefix, uint64_t copy)
{
	struct copy_name name;

	(void)snprintf(name.text, sizeof(name.text), "%s%" PRIu64, prefix, copy);
	return name;
}

struct copy_name copy_name(uint64_t copy)
{
	return name_with(COPY_PREFIX, copy);
}

uint64_t copy_sum(const struct state_dir *s, uint64_t copy)
{
	return state_get_note(s, name_with(SUM_PREFIX, copy).text).first;
}

bool copy_is_intact(const struct state_dir *s, uint64_t copy)
{
	const uint64_t sum = copy_sum(s, copy);

	return sum != 0 && sum == disk_digest(s->fd, copy_name(copy).text);
}

static int find_sum(int at, const char *name, const struct stat *st, void *sum)
{
	(void)st;
	return text_has_prefix(name, COPY_PREFIX) && disk_digest(at, name) == *(uint64_t *)sum;
}

bool copies_have_sum(const struct state_dir *s, uint64_t sum)
{
	return sum != 0 && disk_each(s->fd, ".", find_sum, &sum) == 1;
}

int copy_seal(const struct state_dir *s, uint64_t copy)
{
	const struct state_note sum = {.first = disk_digest(s->fd, copy_name(copy).text)};

	return sum.first != 0 ? state_set_note(s, name_with(SUM_PREFIX, copy).text, sum) : -EIO;
}

/* Turn STATE_NEW into a copy, or remove it if `rc` is an error. */
static int finish_copy(const struct state_dir *s, uint64_t copy, int rc)
{
	if (rc == 0)
		rc = disk_flush(s->fd, STATE_NEW);
	if (rc == 0)
		rc = disk_remove(s->fd, copy_name(copy).text);
	if (rc == 0)
		rc = disk_result(renameat(s->fd, STATE_NEW, s->fd, copy_name(copy).text));
	(void)disk_remove(s->fd, STATE_NEW);
	return rc != 0 ? rc : copy_seal(s, copy);
}

int copy_adopt(const struct state_dir *s, uint64_t copy, int at, const char *name)
{
	(void)disk_remove(s->fd, STATE_NEW);
	return finish_copy(s, copy, disk_clone(at, name, s->fd, STATE_NEW));
}

/* ---- fetching ---- */

struct fetch {
	const struct state_dir *state;
	const struct sync_cluster *cluster;
	uint64_t at;
	struct copy_owner owner;
	int top;
};

/* In place, the files are one level below DIR. So a link that leaves DIR gets an absolute target. */
static int write_link(const struct fetch *f, const char *path, struct fs_str data)
{
	char *target = mem_strndup(data.p, data.len), *outside = NULL;
	const char *rest = target, *slash = strchr(path, '/');
	int rc;

	for (; slash != NULL && text_has_prefix(rest, "../"); slash = strchr(slash + 1, '/'))
		rest += 3;
	if (f->state->is_in_place && text_has_prefix(rest, "../"))
		outside = mem_printf("%s/%s", f->state->dir, rest);
	rc = disk_result(symlinkat(outside != NULL ? outside : target, f->top, path));
	free(outside);
	free(target);
	return rc;
}

/* Each name is created exclusively, and after its directory. So no path leads through a link. */
static int write_piece(void *ctx, const struct sync_file *file, uint64_t offset, struct fs_str data,
                       struct rfs_err *err)
{
	const struct fetch *f = ctx;
	const int flags = O_WRONLY | O_NOFOLLOW | O_CLOEXEC | (offset == 0 ? O_CREAT | O_EXCL : 0);
	int rc, fd;

	if (file->path[0] == '\0')
		return 0;
	if (text_has_prefix(file->path, STATE_NAME) || file->path[0] == '/' ||
	    fs_path_check(fs_str_of(file->path)) != 0)
		return rfs_err_set(err, -EINVAL, "the name %s is reserved", file->path);
	if (S_ISDIR(file->attr.mode)) {
		rc = disk_result(mkdirat(f->top, file->path, 0700));
	} else if (S_ISLNK(file->attr.mode)) {
		rc = write_link(f, file->path, data);
	} else {
		fd = openat(f->top, file->path, flags, 0600);
		rc = fd < 0 || lseek(fd, (off_t)offset, SEEK_SET) < 0
		             ? -errno
		             : disk_write(fd, data.p, data.len);
		disk_close(fd);
	}
	if (rc != 0)
		(void)rfs_err_set(err, rc, "cannot write %s/%s: %s", f->state->dir, file->path,
		                  rfs_strerror(rc));
	return rc;
}

int copies_keep_closed(const struct state_dir *s)
{
	struct stat st;

	if (s->is_in_place || stat(s->dir, &st) != 0 || (st.st_mode & S_IXOTH) != 0)
		return 0;
	return state_set_note(
	        s, TOP_NOTE,
	        (struct state_note){st.st_mode, (uint64_t)st.st_uid << 32 | st.st_gid});
}

static uint32_t without_rights_of_group(uint32_t mode)
{
	return mode & (~070u | (mode & 07) << 3);
}

static struct fs_attr attr_of_top(const struct state_dir *s, struct fs_attr a)
{
	const struct state_note top = state_get_note(s, TOP_NOTE);

	if (top.first != 0) {
		if (a.gid != (uint32_t)top.second)
			a.mode = without_rights_of_group(a.mode);
		a.mode &= (uint32_t)top.first;
		a.uid = (uint32_t)(top.second >> 32);
		a.gid = (uint32_t)top.second;
	}
	if (geteuid() != 0)
		a.mode |= S_IWUSR; /* needed to move a directory */
	return a;
}

/* With an ACL, the mode shows its mask, which can allow more than the file's group may do. */
static int limit_to_acl(const struct fetch *f, uint64_t ino, uint32_t *mode)
{
	struct sync_call call = {.op = {FS_OP_GETXATTR, .ino = ino, .at = f->at,
	                                .xattr.name = FS_STR(ACL_XATTR_ACCESS)}};
	struct acl acl;
	int rc;

	if (*mode == without_rights_of_group(*mode))
		return 0;
	f->cluster->ask(f->cluster->ctx, &call, 1);
	rc = call.res.err != 0 ? call.res.err : acl_get(&acl, call.data.data, call.data.len);
	for (uint32_t i = 0; rc == 0 && i < acl.n; i++)
		if (acl.entries[i].tag == ACL_GROUP_OBJ)
			*mode &= ~070u | (uint32_t)acl.entries[i].perm << 3;
	sync_calls_free(&call, 1);
	if (rc == -ENOENT || rc == -ESTALE)
		return -EAGAIN;
	return rc == -ENODATA ? 0 : rc;
}

static int set_attributes(const struct fetch *f, const struct sync_file *file)
{
	const bool is_top = file->path[0] == '\0';
	const bool has_uid = f->owner.uid != COPY_SAME_ID, has_gid = f->owner.gid != COPY_SAME_ID;
	const struct fs_attr a = is_top ? attr_of_top(f->state, file->attr) : file->attr;
	const char *path = is_top ? "." : file->path;
	uint32_t mode = a.mode & 01777;
	const int rc = limit_to_acl(f, a.ino, &mode);

	if (rc != 0)
		return rc;
	if (fchownat(f->top, path, COPY_SAME_ID, has_gid ? f->owner.gid : a.gid,
	             AT_SYMLINK_NOFOLLOW) != 0) {
		if (has_gid || (errno != EPERM && errno != EINVAL))
			return -errno;
		mode = without_rights_of_group(mode);
	}
	if (geteuid() != 0) /* sync must be able to read its copy */
		mode |= S_ISDIR(a.mode) ? S_IRUSR | S_IXUSR : S_IRUSR;
	if (!S_ISLNK(a.mode) && fchmodat(f->top, path, mode, 0) != 0)
		return -errno;
	if (fchownat(f->top, path, has_uid ? f->owner.uid : a.uid, COPY_SAME_ID,
	             AT_SYMLINK_NOFOLLOW) != 0 &&
	    (has_uid || (errno != EPERM && errno != EINVAL)))
		return -errno;
	return 0;
}

static int write_copy(const struct state_dir *s, uint64_t copy, const struct sync_cluster *c,
                      const struct sync_tree *t, struct copy_owner owner, struct rfs_err *err)
{
	struct fetch f = {s, c, t->at, .owner = owner};
	int rc;

	(void)disk_remove(s->fd, STATE_NEW);
	f.top = mkdirat(s->fd, STATE_NEW, 0700) != 0 ? -errno : disk_open_dir(s->fd, STATE_NEW);
	if (f.top < 0)
		return state_explain(s, f.top, "write a copy of", err);
	rc = sync_tree_read(c, t, write_piece, &f, err);
	for (size_t i = t->n; rc == 0 && i-- > 0;)
		rc = state_explain(s, set_attributes(&f, &t->files[i]),
		                   "set the owners and modes in", err);
	disk_close(f.top);
	if (rc != 0)
		return finish_copy(s, copy, rc);
	return state_explain(s, finish_copy(s, copy, 0), "write a copy of", err);
}

int copy_fetch(const struct state_dir *s, uint64_t copy, const struct sync_cluster *c,
               const struct sync_tree *t, struct copy_owner owner, struct rfs_err *err)
{
	for (size_t i = 0; s->is_in_place && !s->is_forced && i < t->n; i++) {
		const char *name = t->files[i].path;

		if (strchr(name, '/') == NULL && links_is_taken(s, name))
			return rfs_err_set(err, -EEXIST,
			                   "sync has not made %s/%s, but the new version has that "
			                   "name too. Move it away",
			                   s->dir, name);
	}
	return write_copy(s, copy, c, t, owner, err);
}

/* ---- removing ---- */

void copy_remove(const struct state_dir *s, uint64_t copy)
{
	(void)disk_remove(s->fd, name_with(SUM_PREFIX, copy).text);
	(void)disk_remove(s->fd, copy_name(copy).text);
}

struct kept {
	const uint64_t *copies;
	size_t n;
};

static bool is_kept(const struct kept *k, uint64_t copy)
{
	for (size_t i = 0; i < k->n; i++)
		if (k->copies[i] == copy)
			return true;
	return copy == 0;
}

static int remove_unless_kept(int at, const char *name, const struct stat *st, void *kept)
{
	(void)st;
	if ((text_has_prefix(name, COPY_PREFIX) || text_has_prefix(name, SUM_PREFIX)) &&
	    !is_kept(kept, strtoull(strchr(name, '-') + 1, NULL, 10)))
		(void)disk_remove(at, name);
	return 0;
}

void copies_keep_only(const struct state_dir *s, const uint64_t *copies, size_t n)
{
	(void)disk_each(s->fd, ".", remove_unless_kept, &(struct kept){copies, n});
	(void)disk_remove(s->fd, STATE_NEW);
}
