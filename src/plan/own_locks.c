/* Finds out whether a lock is held on behalf of raftctl. That is the case if raftctl inherited the locked file
 * descriptor, or if flock(1) or `raftctl lock run` took the lock and started raftctl. Other locks of raftctl's ancestor
 * processes do not count: a service may start raftctl while the service itself is still changing the locked file. */
#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>
#include "../base/files.h"
#include "../cluster/dirs.h"
#include "../cluster/local/mount_path.h"
#include "plan.h"

#define PROC_PATH_BYTES 48u

/* ---- locks held through inherited file descriptors ---- */

static bool is_path_of(struct cluster *cluster, const char *path, uint64_t ino)
{
	struct mount_path p;
	struct fs_attr attr;
	const bool is_same = mount_path_begin(&p, cluster, path) &&
	                     mount_path_finish(&p, &(struct rfs_err){0}) == 0 &&
	                     cluster_resolve(cluster, p.key, strlen(p.key), &attr) == 0 &&
	                     attr.ino == ino;

	mount_path_end(&p);
	return is_same;
}

/* Whether the cluster still lists `lock`. Also returns true if the list cannot be fetched. */
static bool is_still_held(struct cluster *cluster, const struct fs_lock *lock)
{
	struct lock_list all = {.cluster = cluster};
	bool is_held = lock_list_get(&all, lock->session) != 0;

	for (size_t i = 0; i < all.n; i++)
		is_held |= all.at[i].lock.ino == lock->ino && all.at[i].lock.id == lock->id;
	lock_list_free(&all);
	return is_held;
}

static bool is_range_free(int fd, int command, const struct fs_lock *lock)
{
	struct flock range = {
	        .l_type = F_WRLCK, .l_start = (off_t)lock->offset, .l_len = (off_t)lock->size};

	return fcntl(fd, command, &range) == 0 && range.l_type == F_UNLCK;
}

/* Whether `lock` is held through the descriptor `fd`. Only the holder of `lock` can get an exclusive lock on the same
 * range, so this function tests whether `fd` can get one. For an fcntl(2) lock, it asks with F_GETLK. flock(2) has no
 * such query, so for a flock lock the function really tries to lock the file. */
static bool is_held_through(struct cluster *cluster, int fd, const struct fs_lock *lock)
{
	if ((lock->flags & FS_F_LOCK_BYTES) != 0)
		return (is_range_free(fd, F_OFD_GETLK, lock) || is_range_free(fd, F_GETLK, lock)) &&
		       is_still_held(cluster, lock);
	if ((lock->flags & FS_F_LOCK_SHARED) != 0 || flock(fd, LOCK_EX | LOCK_NB) != 0)
		return false;
	if (is_still_held(cluster, lock))
		return true;
	/* The holder had just released `lock`, so the flock() above took a new lock. Release it again. */
	(void)flock(fd, LOCK_UN);
	return false;
}

/* Whether the process `pid` has a descriptor for the file that `lock` is on. If `pid` is raftctl itself, a descriptor
 * counts only if `lock` is held through it. */
static bool has_descriptor(struct cluster *cluster, pid_t pid, const struct fs_lock *lock)
{
	const struct dirent *e;
	char path[PATH_MAX];
	bool has = false;
	DIR *fds;

	(void)snprintf(path, sizeof(path), "/proc/%d/fd", pid);
	if ((fds = opendir(path)) == NULL)
		return false;
	while (!has && (e = readdir(fds)) != NULL) {
		const ssize_t len = readlinkat(dirfd(fds), e->d_name, path, sizeof(path) - 1);

		path[len > 0 ? len : 0] = '\0';
		has = path[0] == '/' && is_path_of(cluster, path, lock->ino) &&
		      (pid != getpid() ||
		       is_held_through(cluster, (int)strtol(e->d_name, NULL, 10), lock));
	}
	(void)closedir(fds);
	return has;
}

/* ---- locks held by an ancestor process, as in `flock FILE sudo raftctl ...`, where sudo closes the descriptor ---- */

static bool has_token(pid_t pid, const struct fs_lock *lock)
{
	char path[PROC_PATH_BYTES], wanted[48], *variable = NULL;
	bool has = false;
	size_t cap = 0;
	FILE *f;

	(void)snprintf(path, sizeof(path), "/proc/%d/environ", pid);
	(void)snprintf(wanted, sizeof(wanted), "RAFTFS_LOCK_TOKEN=%" PRIu64, lock->token);
	if ((f = fopen(path, "re")) == NULL)
		return false;
	while (!has && getdelim(&variable, &cap, '\0', f) > 0)
		has = strcmp(variable, wanted) == 0;
	free(variable);
	(void)fclose(f);
	return has;
}

static bool is_held_by_wrapper(struct cluster *cluster, const struct fs_lock *lock)
{
	for (pid_t pid = getpid(); pid > 0;) {
		char path[PROC_PATH_BYTES], stat[128];
		const char *end;

		(void)snprintf(path, sizeof(path), "/proc/%d/stat", pid);
		(void)files_read_start(path, stat, sizeof(stat)); /* "PID (NAME) S PARENT ..." */
		if (has_token(pid, lock) ||
		    (lock->pid == (uint32_t)pid && strstr(stat, " (flock) ") != NULL &&
		     has_descriptor(cluster, pid, lock)))
			return true;
		end = strrchr(stat, ')');
		pid = end != NULL ? (pid_t)strtol(end + strlen(") S"), NULL, 10) : 0;
	}
	return false;
}

bool plan_is_lock_of_caller(struct cluster *cluster, const struct fs_lock *lock)
{
	return ((lock->flags & FS_F_LOCK_BYTES) == 0 && is_held_by_wrapper(cluster, lock)) ||
	       has_descriptor(cluster, getpid(), lock);
}
