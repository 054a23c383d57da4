#include "writer.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include "../../base/no_room.h"
#include "state.h"

/* ---- a cursor keeps the parent directory of the current entry open ---- */

struct cursor {
	int top, fd;
	bool writes, flushes;
	const char *path; /* the path of some entry in the directory `fd` */
	mode_t mode; /* if the directory `fd` was made writable: its original mode; otherwise 0 */
};

static int leave_dir(struct cursor *c)
{
	int rc = c->mode != 0 ? disk_result(fchmod(c->fd, c->mode)) : 0;

	if (rc == 0 && c->fd >= 0 && c->flushes)
		rc = disk_result(fsync(c->fd));
	disk_close(c->fd);
	c->fd = -1;
	c->mode = 0;
	return rc;
}

static int enter_parent(struct cursor *c, const char *path)
{
	const ptrdiff_t len = disk_last_name(path) - path;
	struct stat st;
	int rc;

	disk_tick();
	if (c->fd >= 0 && disk_last_name(c->path) - c->path == len &&
	    strncmp(c->path, path, (size_t)len) == 0)
		return 0;
	if ((rc = leave_dir(c)) != 0 || (rc = c->fd = disk_open_parent(c->top, path)) < 0)
		return rc;
	c->path = path;
	if (c->writes && faccessat(c->fd, ".", W_OK, 0) != 0 && fstat(c->fd, &st) == 0 &&
	    fchmod(c->fd, st.st_mode | S_IWUSR) == 0)
		c->mode = st.st_mode;
	return 0;
}

/* ---- writing or removing one entry ---- */

/* Many programs detect a change by comparing mtimes in whole seconds. So if the file `old` was written just now, give
 * its replacement `fd` an mtime one second after that of `old`. */
static void advance_date(int fd, const struct entry *old)
{
	const time_t now = time(NULL);

	if (old != NULL && old->mtime_s >= now - 1 && old->mtime_s < now + 60)
		(void)futimens(fd, (const struct timespec[]){{.tv_nsec = UTIME_OMIT},
		                                             {.tv_sec = old->mtime_s + 1}});
}

static int fill_file(const struct writer *w, int fd, const struct entry *e, const struct entry *old)
{
	int rc = pack_read(&w->change->copies->pack, e->data, disk_write, &fd);

	advance_date(fd, old);
	if (rc == 0)
		rc = disk_set_attr(fd, e->attr);
	return rc == 0 && w->flush == WRITER_FLUSH_EACH ? disk_result(fsync(fd)) : rc;
}

static int create_link(const struct writer *w, int at, const char *name, const struct entry *e)
{
	SCOPED(buf_free) struct buf target = {0};
	int rc = pack_read_whole(&w->change->copies->pack, e->data, &target);

	buf_put_u8(&target, 0);
	if (rc == 0 && (symlinkat((char *)target.data, at, name) != 0 ||
	                fchownat(at, name, e->attr.uid, e->attr.gid, AT_SYMLINK_NOFOLLOW) != 0))
		rc = -errno;
	return rc;
}

static int create_file(const struct writer *w, int at, const char *name, const struct entry *e,
                       const struct entry *old)
{
	int fd, rc;

	if (S_ISLNK(e->attr.mode))
		return create_link(w, at, name, e);
	fd = openat(at, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	rc = fd < 0 ? -errno : fill_file(w, fd, e, old);
	if (fd >= 0 && close(fd) != 0 && rc == 0)
		rc = -errno;
	return rc;
}

/* Allocate the space before the first write, so that a full disk leaves the old contents intact. */
static int overwrite_file(const struct writer *w, int at, const struct entry *e,
                          const struct entry *old)
{
	const int fd =
	        openat(at, disk_last_name(e->path), O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	const off_t size = (off_t)e->data.size;
	struct stat st;
	int rc = -ENOSPC;

	if (fd >= 0 && S_ISREG(e->attr.mode) && fstat(fd, &st) == 0 && st.st_nlink == 1 &&
	    (size <= st.st_size || fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, size) == 0) &&
	    disk_set_attr(fd, e->attr) == 0 && ftruncate(fd, size) == 0)
		rc = fill_file(w, fd, e, old);
	disk_close(fd);
	return rc;
}

static int replace_file(const struct writer *w, int at, const struct entry *e,
                        const struct entry *old)
{
	const char *name = disk_last_name(e->path);
	int rc = create_file(w, at, STATE_TEMPORARY, e, old);

	if (rc == -EEXIST && (rc = disk_remove(at, STATE_TEMPORARY)) == 0)
		rc = create_file(w, at, STATE_TEMPORARY, e, old);
	if (rc == 0 && entry_is_dir(old))
		rc = disk_remove(at, name);
	if (rc == 0)
		rc = disk_result(renameat(at, STATE_TEMPORARY, at, name));
	if (rc != 0)
		(void)unlinkat(at, STATE_TEMPORARY, 0);
	return is_no_room(rc) && w->lacks_space ? overwrite_file(w, at, e, old) : rc;
}

static int set_dir_attr(int at, const struct entry *e)
{
	const int fd = disk_open_dir(at, e->path[0] != '\0' ? disk_last_name(e->path) : ".");
	const int rc = fd < 0 ? fd : disk_set_attr(fd, e->attr);

	disk_close(fd);
	return rc;
}

/* Create the directory `e`. The mode for mkdirat() already grants the final read and search permissions of "others".
 * A service that watches the tree enters a new directory immediately, and would be denied access if the directory
 * were created with mode 0700. */
static int create_dir(int at, const struct entry *e)
{
	const mode_t others = e->attr.mode & 05;

	return mkdirat(at, disk_last_name(e->path), 0700 | others << 3 | others) != 0
	               ? -errno
	               : set_dir_attr(at, e);
}

static int write_entry(const struct writer *w, int at, const struct entry *e,
                       const struct entry *old)
{
	int rc;

	if (!entry_is_dir(e))
		return replace_file(w, at, e, old);
	if (entry_is_dir(old))
		return set_dir_attr(at, e);
	rc = old != NULL ? disk_remove(at, disk_last_name(e->path)) : 0;
	return rc != 0 ? rc : create_dir(at, e);
}

static int remove_entry(const struct writer *w, int at, const struct entry *e)
{
	const char *name = disk_last_name(e->path);
	const uint32_t successor = w->successors >= 0 ? disk_mode(w->successors, e->path) : 0;

	if (successor != 0 && S_ISDIR(successor) == entry_is_dir(e))
		return 0;
	if (!entry_is_dir(e) || !w->change->keeps_strangers)
		return disk_remove(at, name);
	return unlinkat(at, name, AT_REMOVEDIR) == 0 || errno == ENOTEMPTY || errno == EEXIST ||
	                       errno == EBUSY
	               ? 0
	               : -errno;
}

/* ---- applying a whole change ---- */

static int remove_entries(struct writer *w, struct cursor *c)
{
	const struct manifest *found = w->change->found;
	int rc = 0;

	for (size_t i = found->n; rc == 0 && i-- > 0;) {
		const struct entry *e = &found->at[i];

		if (!change_removes(w->change, e))
			continue;
		w->failed_path = e->path;
		if ((rc = enter_parent(c, e->path)) == 0)
			rc = remove_entry(w, c->fd, e);
		if (rc == -ENOENT || rc == -ENOTDIR ||
		    rc == -ELOOP) /* the entry was removed together with its directory */
			rc = 0;
	}
	return rc;
}

static int write_entries(struct writer *w, struct cursor *c, bool are_replacements)
{
	const struct manifest *wanted = w->change->wanted;
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < wanted->n; i++) {
		const struct entry *e = &wanted->at[i],
		                   *old = manifest_find(w->change->found, e->path);

		if (entry_is_equal(e, old) || (old != NULL && !entry_is_dir(e)) != are_replacements)
			continue;
		w->failed_path = e->path;
		if (i == 0)
			rc = w->change->keeps_top ? 0 : set_dir_attr(c->top, e);
		else if ((rc = enter_parent(c, e->path)) == 0)
			rc = write_entry(w, c->fd, e, old);
	}
	return rc;
}

static int finish_writing(struct writer *w, struct cursor *c, int rc)
{
	const int left = leave_dir(c);

	if (rc != 0 || left != 0)
		return rc != 0 ? rc : left;
	w->failed_path = NULL;
	return w->flush == WRITER_FLUSH_ALL ? disk_flush_all(c->top) : 0;
}

/* Create new files first, then replace existing ones, and remove files last. In this order, a configuration file never
 * includes a file that is missing. If the disk is full, the removals come first. */
int writer_update(struct writer *w)
{
	struct cursor c = {w->dir, -1, .writes = true, .flushes = w->flush == WRITER_FLUSH_EACH};
	int rc = w->lacks_space ? remove_entries(w, &c) : 0;

	if (rc == 0)
		rc = write_entries(w, &c, false);
	if (rc == 0)
		rc = write_entries(w, &c, true);
	if (rc == 0 && !w->lacks_space)
		rc = remove_entries(w, &c);
	return finish_writing(w, &c, rc);
}

/* Give the new directory `name` in `at` the ACLs and labels of the one that it replaces. This must happen while the
 * directory is empty, because its files inherit from it. */
static int inherit_xattrs(int old_at, int at, const char *name, struct disk_attr attr)
{
	const int from = disk_open_dir(old_at, name), to = disk_open_dir(at, name);
	int rc = from < 0 ? from : to;

	if (rc >= 0 && (rc = disk_copy_xattrs(from, to)) == 0)
		rc = disk_set_attr(to, attr);
	disk_close(from);
	disk_close(to);
	return rc;
}

static int build_entry(const struct writer *w, struct cursor *from, int at, const struct entry *e)
{
	const struct entry *old = manifest_find(w->change->found, e->path);
	const char *name = disk_last_name(e->path);

	if (entry_is_dir(e)) {
		int rc = create_dir(at, e);

		if (rc == 0 && entry_is_dir(old) && (rc = enter_parent(from, e->path)) == 0)
			rc = inherit_xattrs(from->fd, at, name, e->attr);
		return rc;
	}
	if (entry_is_equal(e, old) && enter_parent(from, e->path) == 0 &&
	    linkat(from->fd, name, at, name, 0) == 0)
		return 0;
	return create_file(w, at, name, e, old);
}

int writer_build(struct writer *w, int to)
{
	const struct manifest *wanted = w->change->wanted;
	struct cursor c = {to, -1, .writes = true, .flushes = w->flush == WRITER_FLUSH_EACH};
	struct cursor from = {w->dir, .fd = -1};
	const struct entry *top = w->change->keeps_top ? w->change->found->at : wanted->at;
	int rc = inherit_xattrs(w->dir, to, ".", (struct disk_attr){0700, geteuid(), getegid()});

	for (size_t i = 1; rc == 0 && i < wanted->n; i++) {
		w->failed_path = wanted->at[i].path;
		if ((rc = enter_parent(&c, w->failed_path)) == 0)
			rc = build_entry(w, &from, c.fd, &wanted->at[i]);
	}
	(void)leave_dir(&from);
	return finish_writing(w, &c, rc != 0 ? rc : set_dir_attr(to, top));
}
