#include "aside.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "../../base/process/subprocess.h"
#include "../../base/text.h"

#define PACKED    ".tar.gz"
#define ARCHIVE   STATE_ORIGINAL PACKED /* release 1.2.0 packed STATE_ORIGINAL during a test */
#define TAR_WORDS "--numeric-owner", "-C", "/proc/self/fd/3", ".", NULL

/* ---- archiving ---- */

/* Run tar on the directory `tree`, with `archive` as tar's standard input and output. tar gets the directory as a
 * descriptor, not as a path, because another user could make the path point elsewhere. */
static bool run_tar(char *const *argv, int archive, int tree)
{
	const int fds[] = {archive, archive, -1, tree};
	const struct subprocess tar = {argv, .fds = fds, .n_fds = 4, .is_detached = true};

	return archive >= 0 && tree >= 0 && subprocess_wait(subprocess_start(&tar)) == 0;
}

/* Pack the directory `name` into the tar file `archive`, and delete the directory.
 *
 * The directory is renamed before it is deleted. So if a directory called `name` still exists after a crash, it is
 * complete, even if the archive exists too. */
static bool pack_tree(const struct state_dir *s, int at, const char *name, const char *archive)
{
	char *const argv[] = {"tar", "-czf", "-", "--acls", "--xattrs", "--selinux", TAR_WORDS};
	const int tree = disk_remove(s->fd, STATE_NEW) == 0 ? disk_open_dir(at, name) : -1;
	const int fd = openat(s->fd, STATE_NEW, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	const bool is_packed = run_tar(argv, fd, tree) && fsync(fd) == 0 &&
	                       renameat(s->fd, STATE_NEW, s->fd, archive) == 0 &&
	                       fsync(s->fd) == 0 && renameat(at, name, s->fd, STATE_NEW) == 0 &&
	                       fsync(s->fd) == 0;

	(void)disk_remove(s->fd, STATE_NEW);
	disk_close(fd);
	disk_close(tree);
	return is_packed;
}

/* Extract ARCHIVE into STATE_ORIGINAL. If that fails, keep the archive as a backup. Never extract an archive that
 * another user owns, because it could contain a setuid program. */
static int unpack_original(const struct state_dir *s)
{
	const int fd = openat(s->fd, ARCHIVE, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	const int tree = state_make_dir(s, STATE_NEW);
	struct stat st;
	const bool is_unpacked = fstat(fd, &st) == 0 && st.st_uid == geteuid() &&
	                         run_tar((char *[]){"tar", "-xpzf", "-", TAR_WORDS}, fd, tree) &&
	                         disk_flush_all(s->fd) == 0 &&
	                         renameat(s->fd, STATE_NEW, s->fd, STATE_ORIGINAL) == 0;

	(void)disk_remove(s->fd, STATE_NEW);
	disk_close(fd);
	disk_close(tree);
	return is_unpacked ? disk_result(fsync(s->fd)) : aside_keep_for_good(s);
}

bool aside_exists(const struct state_dir *s)
{
	return disk_has(s->fd, STATE_ORIGINAL) || disk_has(s->fd, ARCHIVE);
}

/* Open the directory `name`. If it is missing, create it with the attributes of the directory `model`, so that
 * files that are moved here from `model` do not become accessible to more users. */
static int mirror_dir(int at, const char *name, int model)
{
	const bool is_new = mkdirat(at, name, 0700) == 0;
	const int fd = is_new || errno == EEXIST ? disk_open_dir(at, name) : -errno;
	struct stat st;

	if (is_new && fd >= 0 && fstat(model, &st) == 0) {
		st.st_mode |= geteuid() != 0 ? S_IWUSR : 0;
		(void)disk_copy_xattrs(model, fd);
		(void)disk_set_attr(fd, disk_attr_of(&st));
	}
	return fd;
}

int aside_open(const struct state_dir *s)
{
	int rc = aside_exists(s) && !disk_has(s->fd, STATE_ORIGINAL) ? unpack_original(s) : 0;

	if (rc == 0)
		rc = disk_remove(s->fd, ARCHIVE);
	return rc != 0 ? rc : mirror_dir(s->fd, STATE_ORIGINAL, s->dir_fd);
}

int aside_close(const struct state_dir *s, int original)
{
	const int rc = disk_flush_all(original);

	disk_close(original);
	(void)unlinkat(s->fd, STATE_ORIGINAL, AT_REMOVEDIR);
	return rc;
}

/* ---- adding ---- */

/* Link or move `name` into the directory whose descriptor `ctx` points to. */
static int keep_entry(int from, const char *name, const struct stat *st, void *ctx)
{
	const int to = *(int *)ctx;
	int rc, model, mirror;

	if (disk_has(to, name))
		return disk_identity(to, name) == disk_identity(from, name) ? 0 : -EEXIST;
	if (linkat(from, name, to, name, 0) == 0)
		return 0;
	if ((rc = disk_rename(from, name, to, name, 0)) != -EXDEV || !S_ISDIR(st->st_mode))
		return rc;
	/* overlayfs cannot rename a directory of a lower layer, so keep each of its entries instead. */
	model = disk_open_dir(from, name);
	mirror = model < 0 ? model : mirror_dir(to, name, model);
	rc = mirror < 0 ? mirror : disk_each(from, name, keep_entry, &mirror);
	(void)futimens(mirror, (const struct timespec[]){st->st_atim, st->st_mtim});
	disk_close(model);
	disk_close(mirror);
	return rc;
}

// NOLINTNEXTLINE(misc-no-recursion)
static int keep_path(int from, int to, const char *path)
{
	const char *slash = strchr(path, '/');
	char *name;
	int rc;

	if (slash == NULL)
		return disk_visit(from, path, keep_entry, &to);
	name = mem_strndup(path, (size_t)(slash - path));
	from = disk_open_dir(from, name);
	to = from < 0 ? from : mirror_dir(to, name, from);
	rc = to == -ENOTDIR ? -EEXIST : to < 0 ? to : keep_path(from, to, slash + 1);
	disk_close(from);
	disk_close(to);
	free(name);
	return rc;
}

int aside_add(const struct state_dir *s, int original, const struct entry *e)
{
	const int rc = keep_path(s->dir_fd, original, e->path);

	return rc == -ENOENT ? 0 : rc;
}

/* ---- restoring ---- */

struct restoration {
	const struct state_dir *state;
	const struct manifest *shown;
	const char *path;
	int to;
};

static disk_visit_fn restore_entry;

/* Move the contents of the saved directory `name` back to their place in the local directory (r->to). Also restore the
 * owner and mode of r->to, except with --in-place, where sync never changed them. */
static int restore_dir(int at, const char *name, struct restoration *r)
{
	struct stat st;

	if (!r->state->is_shared && fstatat(at, name, &st, AT_SYMLINK_NOFOLLOW) == 0)
		(void)disk_set_attr(r->to, disk_attr_of(&st));
	return disk_each(at, name, restore_entry, r);
}

static int restore_entry(int at, const char *name, const struct stat *st, void *restoration)
{
	struct restoration r = *(struct restoration *)restoration;
	char *path = disk_join(r.path, name);
	const uint32_t present = disk_mode(r.to, name);
	int rc = 0;

	r.path = path;
	if (S_ISDIR(st->st_mode) && S_ISDIR(present)) {
		r.to = disk_open_dir(r.to, name);
		rc = r.to < 0 ? r.to : restore_dir(at, name, &r);
		disk_close(r.to);
		(void)unlinkat(at, name, AT_REMOVEDIR);
	} else if (manifest_find(r.shown, path) == NULL &&
	           (present == 0 || S_ISDIR(present) == S_ISDIR(st->st_mode))) {
		/* If the saved file and the file in the local directory are hard links to the same inode, rename(2)
		 * does nothing. The saved link must then be removed separately. */
		if ((rc = disk_rename(at, name, r.to, name, 0)) == 0)
			(void)unlinkat(at, name, 0);
	}
	free(path);
	return rc;
}

int aside_restore(const struct state_dir *s, int original, const struct manifest *shown)
{
	return restore_dir(original, ".", &(struct restoration){s, shown, "", s->dir_fd});
}

/* ---- changes that were made on this host later ---- */

static const char *const local_prefixes[] = {[ASIDE_ADDED] = "added-", [ASIDE_EDITED] = "edited-"};
static const char *const local_dirs[] = {[ASIDE_ADDED] = "added", [ASIDE_EDITED] = "edited"};

struct local_copies {
	const char *prefix;
	size_t n;
	uint64_t oldest, newest;
	char oldest_name[NAME_MAX + 1];
};

static int count_local_copy(int, const char *name, const struct stat *, void *local_copies)
{
	struct local_copies *all = local_copies;
	uint64_t number;

	if (!text_has_prefix(name, all->prefix))
		return 0;
	number = strtoull(name + strlen(all->prefix), NULL, 10);
	if (all->n++ == 0 || number < all->oldest) {
		all->oldest = number;
		(void)snprintf(all->oldest_name, sizeof(all->oldest_name), "%s", name);
	}
	all->newest = MAX(all->newest, number);
	return 0;
}

int aside_finish_local(const struct state_dir *s, enum aside_kind kind)
{
	struct local_copies all = {.prefix = local_prefixes[kind]};
	const char *dir = local_dirs[kind];
	char name[64];
	int rc, len;

	if (unlinkat(s->fd, dir, AT_REMOVEDIR) == 0 || !disk_has(s->fd, dir))
		return 0;
	if ((rc = disk_each(s->fd, ".", count_local_copy, &all)) != 0)
		return rc;
	len = snprintf(name, sizeof(name), "%s%" PRIu64 PACKED, all.prefix, all.newest + 1);
	if (!pack_tree(s, s->fd, dir, name)) {
		name[(size_t)len - strlen(PACKED)] = '\0';
		if ((rc = disk_rename(s->fd, dir, s->fd, name, 0)) != 0 ||
		    (rc = disk_flush_all(s->fd)) != 0)
			return rc;
	}
	state_log(s, "the files that were %s on this host are saved in %s/%s", dir, s->path, name);
	if (all.n >= ASIDE_LOCAL_MAX)
		(void)disk_remove(s->fd, all.oldest_name);
	return 0;
}

int aside_add_local(const struct state_dir *s, enum aside_kind kind, const struct entry *e)
{
	const int to = mirror_dir(s->fd, local_dirs[kind], s->dir_fd);
	const int rc = to < 0 ? to : keep_path(s->dir_fd, to, e->path);

	disk_close(to);
	return rc == -ENOENT ? 0 : rc;
}

/* ---- permanent backups ---- */

static char *choose_lasting_path(const struct state_dir *s, const char *suffix)
{
	for (time_t t = time(NULL);; t++) {
		char date[32], *path;
		struct tm tm;

		(void)strftime(date, sizeof(date), "%Y%m%dT%H%M%SZ", gmtime_r(&t, &tm));
		path = mem_printf("%s%sbefore-%s%s", s->path, s->is_inside ? "/" : "-", date,
		                  suffix);
		if (!disk_has(AT_FDCWD, path))
			return path;
		free(path);
	}
}

int aside_keep_dir(const struct state_dir *s, int at, const char *name)
{
	const bool is_tree = S_ISDIR(disk_mode(at, name));
	char *path = choose_lasting_path(s, PACKED);
	int rc = 0;

	if (!is_tree || !s->is_inside || !pack_tree(s, at, name, disk_last_name(path))) {
		const int to = disk_open_dir(s->fd, s->is_inside ? "." : "..");

		free(path);
		path = choose_lasting_path(s, is_tree ? "" : PACKED);
		rc = disk_rename(at, name, to, disk_last_name(path), 0);
		disk_close(to);
	}
	if (rc == 0)
		state_log(s, "the previous files of %s are saved in %s", s->dir, path);
	free(path);
	return rc != 0 ? rc : disk_result(fsync(s->fd));
}

int aside_keep_for_good(const struct state_dir *s)
{
	if (!disk_has(s->fd, STATE_ORIGINAL))
		return aside_exists(s) ? aside_keep_dir(s, s->fd, ARCHIVE) : 0;
	(void)disk_remove(s->fd, ARCHIVE);
	return unlinkat(s->fd, STATE_ORIGINAL, AT_REMOVEDIR) == 0
	               ? 0
	               : aside_keep_dir(s, s->fd, STATE_ORIGINAL);
}
