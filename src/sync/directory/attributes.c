#include "attributes.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define PROBES_MAX 32u

uint32_t attributes_limit_group(uint32_t mode)
{
	return mode & (~070u | (mode & 07) << 3);
}

/* ---- probing which owners and modes this process can set on this file system ---- */

struct prober {
	int at;
	struct copy_owner owner;
	struct {
		struct disk_attr wanted, stored;
	} results[PROBES_MAX];
	size_t n;
};

static bool is_forbidden(int error)
{
	return error == EPERM || error == EINVAL;
}

static int try_attr(const struct prober *p, int fd, struct disk_attr *a)
{
	struct stat st;

	if (fchown(fd, COPY_SAME_ID, a->gid) != 0) {
		if (p->owner.gid != COPY_SAME_ID || !is_forbidden(errno))
			return -errno;
		(void)!fchown(fd, COPY_SAME_ID, getegid());
		a->mode = attributes_limit_group(a->mode);
	}
	if (geteuid() != 0) /* a non-root sync must be able to read its files to verify them */
		a->mode |= S_ISDIR(a->mode) ? S_IRUSR | S_IXUSR : S_IRUSR;
	if (fchmod(fd, a->mode & 01777) != 0 ||
	    (fchown(fd, a->uid, COPY_SAME_ID) != 0 &&
	     (p->owner.uid != COPY_SAME_ID || !is_forbidden(errno))) ||
	    fstat(fd, &st) != 0)
		return -errno;
	*a = (struct disk_attr){S_ISLNK(a->mode) ? S_IFLNK | 0777 : st.st_mode, st.st_uid,
	                        st.st_gid};
	return 0;
}

static int probe_attr(struct prober *p, struct disk_attr *a)
{
	int fd, rc;

	for (size_t i = 0; i < p->n && i < PROBES_MAX; i++) {
		if (memcmp(&p->results[i].wanted, a, sizeof(*a)) == 0) {
			*a = p->results[i].stored;
			return 0;
		}
	}
	p->results[p->n % PROBES_MAX].wanted = *a;
	if (S_ISDIR(a->mode))
		fd = mkdirat(p->at, STATE_NEW, 0755) != 0 ? -errno
		                                          : disk_open_dir(p->at, STATE_NEW);
	else
		fd = disk_result(
		        openat(p->at, STATE_NEW, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
	rc = fd < 0 ? fd : try_attr(p, fd, a);
	disk_close(fd);
	(void)disk_remove(p->at, STATE_NEW);
	p->results[p->n++ % PROBES_MAX].stored = *a;
	return rc;
}

/* ---- directories that other users cannot enter ---- */

static void keep_top_closed(struct disk_attr *a, struct disk_attr closed)
{
	if (a->gid != closed.gid)
		a->mode = attributes_limit_group(a->mode);
	*a = (struct disk_attr){a->mode & closed.mode, closed.uid, closed.gid};
}

static bool admits_more(struct disk_attr local, struct disk_attr dir)
{
	return (dir.mode & S_IXOTH) == 0 && ((local.mode & ~dir.mode & 011) != 0 ||
	                                     ((local.mode & S_IXGRP) != 0 && local.gid != dir.gid));
}

/* Restrict a file's attributes `a`, so that they protect the file as a private directory would. Call this if the file's
 * directory should have the attributes `dir`, but actually admits more users.
 *
 * The file gets the group dir.gid, and "others" lose all access. A world-readable file also gets the owner dir.uid,
 * unless dir.uid is root. */
static void close_like_dir(struct disk_attr *a, struct disk_attr dir)
{
	const uint32_t group = a->gid == dir.gid ? a->mode & 070 : (a->mode & 07) << 3;

	if (dir.uid != 0 && (a->mode & S_IROTH) != 0)
		a->uid = dir.uid;
	a->gid = dir.gid;
	a->mode = (a->mode & ~077u) | ((dir.mode & S_IXGRP) != 0 ? group : 0);
}

void attributes_borrow_dir(struct manifest *files, struct entry *dir, struct disk_attr local)
{
	dir->is_borrowed = true;
	if (!admits_more(local, dir->attr))
		return;
	for (struct entry *e = dir + 1;
	     e < files->at + files->n && (dir == files->at || entry_contains(dir, e->path)); e++)
		if (!S_ISLNK(e->attr.mode) && manifest_find_parent(files, e->path) == dir)
			close_like_dir(&e->attr, dir->attr);
}

static void borrow_if_foreign(struct manifest *files, struct entry *dir, const struct state_dir *s,
                              const struct copies *c)
{
	struct stat st;

	if ((dir == files->at || copies_find_own(c, dir->path) == NULL) &&
	    S_ISDIR(disk_mode(s->dir_fd, dir->path)) &&
	    fstatat(s->dir_fd, dir->path, &st, AT_EMPTY_PATH) == 0)
		attributes_borrow_dir(files, dir, disk_attr_of(&st));
}

int attributes_localize(struct manifest *files, const struct state_dir *s, const struct copies *c,
                        struct copy_owner owner)
{
	struct prober prober = {s->fd, .owner = owner};
	int rc = disk_remove(s->fd, STATE_NEW);

	if (c->closed.mode != 0)
		keep_top_closed(&files->at[0].attr, c->closed);
	if (geteuid() != 0)
		/* To install a version, sync exchanges the version's top directory with the local directory
		 * (RENAME_EXCHANGE). A user other than root needs write permission on both directories for that. */
		files->at[0].attr.mode |= S_IWUSR;
	for (struct entry *e = files->at; rc == 0 && e < files->at + files->n; e++) {
		e->attr.uid = owner.uid != COPY_SAME_ID ? owner.uid : e->attr.uid;
		e->attr.gid = owner.gid != COPY_SAME_ID ? owner.gid : e->attr.gid;
		rc = probe_attr(&prober, &e->attr);
	}
	for (struct entry *e = files->at; s->is_shared && e < files->at + files->n; e++)
		if (entry_is_dir(e))
			borrow_if_foreign(files, e, s, c);
	return rc;
}
