#include "preview.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "../../base/mountinfo.h"
#include "../../base/process/subprocess.h"
#include "../../base/text.h"
#include "writer.h"

/* The tmpfs is large enough for the biggest version that sync accepts (SYNC_TREE_BYTES_MAX). */
#define TMPFS_OPTIONS "mode=0700,size=1536m"

static int write_setting(const char *path, const char *text)
{
	int fd = open(path, O_WRONLY | O_CLOEXEC);
	const int rc = fd < 0 ? -errno : disk_write(text, strlen(text), &fd);

	disk_close(fd);
	return rc;
}

static int enter_user_namespace(void)
{
	char uids[32], gids[32];
	int rc;

	(void)snprintf(uids, sizeof(uids), "%u %u 1", geteuid(), geteuid());
	(void)snprintf(gids, sizeof(gids), "%u %u 1", getegid(), getegid());
	if ((rc = disk_result(unshare(CLONE_NEWUSER))) == 0 &&
	    (rc = write_setting("/proc/self/setgroups", "deny")) == 0 &&
	    (rc = write_setting("/proc/self/uid_map", uids)) == 0)
		rc = write_setting("/proc/self/gid_map", gids);
	return rc;
}

static bool has_mount_below(const char *dir)
{
	struct mountinfo mounts = mountinfo_read_own();
	bool has = false;

	for (size_t i = 0; i < mounts.n; i++)
		has |= text_has_prefix(mounts.rows[i].path, dir) &&
		       mounts.rows[i].path[strlen(dir)] == '/';
	mountinfo_free(&mounts);
	return has;
}

/* Mount a writable duplicate of the directory `real` on `dir`. The duplicate is stored in the current working
 * directory, which must be an empty tmpfs. Prefer overlayfs, which copies only the files that change. Make a full copy
 * if overlayfs is unavailable, or if the overlay would hide a mount below `dir`. */
static int mount_writable_twin(const char *dir, int real)
{
	SCOPED(mem_free_text)
	char *options = mem_printf("lowerdir=/proc/self/fd/%d,upperdir=upper,workdir=work", real);
	const bool has_overlay = geteuid() == 0 && !has_mount_below(dir) &&
	                         mkdir("upper", 0700) == 0 && mkdir("work", 0700) == 0 &&
	                         mount("overlay", dir, "overlay", 0, options) == 0;
	int twin, rc;

	if (has_overlay)
		return 0;
	if (mkdir("twin", 0700) != 0 || (twin = disk_open_dir(AT_FDCWD, "twin")) < 0)
		return -errno;
	rc = disk_each(real, ".", disk_clone, &twin);
	return rc != 0 ? rc : disk_result(mount("twin", dir, NULL, MS_BIND, NULL));
}

static int show_in_twin(const struct preview *p, int real)
{
	const struct change c = view_plan(p->view, copies_get_files(&p->view->copies, p->copy));
	struct writer w = {&c, disk_open_dir(AT_FDCWD, p->view->state->dir), WRITER_FLUSH_NOTHING,
	                   .successors = -1};

	(void)disk_copy_xattrs(real, w.dir);
	(void)disk_set_attr(w.dir, c.found->at[0].attr);
	return w.dir < 0 ? w.dir : writer_update(&w);
}

/* This function leaves its descriptors open. It runs in a child process, whose exec or exit closes them. */
int preview_enter(const struct preview *p)
{
	const char *dir = p->view->state->dir;
	int rc = geteuid() != 0 ? enter_user_namespace() : 0, real, home;
	char cwd[PATH_MAX];
	const bool works_in_dir = getcwd(cwd, sizeof(cwd)) != NULL && strcmp(cwd, dir) == 0;

	disk_set_tick(NULL, NULL);
	if (rc != 0)
		return rc;
	if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) != 0 ||
	    (home = open("/proc/self/cwd", O_PATH | O_CLOEXEC)) < 0 ||
	    (real = disk_open_dir(AT_FDCWD, dir)) < 0 ||
	    mount("tmpfs", dir, "tmpfs", 0, TMPFS_OPTIONS) != 0 || chdir(dir) != 0)
		return -errno;
	if ((rc = mount_writable_twin(dir, real)) == 0)
		rc = show_in_twin(p, real);
	if (rc == 0 && (works_in_dir || fchdir(home) != 0))
		rc = disk_result(chdir(dir));
	return rc;
}

bool preview_is_possible(const struct preview *p)
{
	const pid_t pid = subprocess_fork(SIGKILL);
	siginfo_t end = {0};

	if (pid == 0)
		_exit(preview_enter(p) != 0);
	while (pid > 0 && waitid(P_PID, (id_t)pid, &end, WEXITED | WNOHANG | WNOWAIT) == 0 &&
	       end.si_pid == 0) {
		disk_tick();
		(void)usleep(1000);
	}
	return subprocess_wait(pid) == 0;
}
