/* Finds the mounts of the cluster on this host, and reads each mount's file .raft/status, which is readable even
 * without a quorum. */
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/files.h"
#include "../../base/fsdir.h"
#include "../../base/mem.h"
#include "../../client/health/tolerance.h"
#include "../../host/state/host_mount_point.h"
#include "../../host/state/host_saved_copies.h"
#include "../../model/mount_xattr.h"
#include "../../base/process/probe.h"
#include "../../process/process.h"
#include "gather.h"

#define MOUNT_TYPE   "fuse.raftfs"
#define STATUS_BYTES 16384
#define ATTRIBUTE_MS 1000u
#define SEARCH_MS    5000u /* the timeout for searching /proc for a mount's process */

/* ---- the status of a mount ---- */

static int probe_status(const void *mount, void *status)
{
	char path[FACTS_PATH_MAX], text[STATUS_BYTES] = "";
	int fd;

	(void)snprintf(path, sizeof(path), "%s/.raft/status", (const char *)mount);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || read(fd, text, sizeof(text) - 1) < 0)
		return -errno;
	mount_status_parse(status, text);
	return 0;
}

/* The mount answers this by itself, and the kernel takes no lock for it. */
static int probe_attribute(const void *mount, void *)
{
	return getxattr(mount, MOUNT_XATTR_NAME, NULL, 0) < 0 ? -errno : 0;
}

/* Whether the mount may recover on its own in a moment: after an election, or after a restart. */
static bool may_settle(const struct facts *f, const struct mount_facts *m)
{
	if (m->code != 0)
		return m->code != -EACCES && m->is_of_host && (f->is_supervised || f->has_services);
	return (m->status.is_cut_off || m->status.saved.is_filling) &&
	       (f->survey == NULL || tolerance_of_survey(f->survey).reaches_leader);
}

static bool is_raftfs_of(const char *pid, const char *mount)
{
	char path[PATH_MAX], words[2 * PATH_MAX];
	ssize_t n;

	(void)snprintf(path, sizeof(path), "/proc/%s/cmdline", pid);
	n = files_read_start(path, words, sizeof(words));
	if (strcmp(basename(words), "raftfs") != 0)
		return false;
	for (const char *word = words; word < words + n; word += strlen(word) + 1)
		if (strcmp(word, mount) == 0)
			return true;
	return false;
}

/* Search /proc for the pid of the mount's raftfs, because a mount that hangs cannot report it. The result
 * is 0 unless exactly one process matches. */
static int probe_processes(const void *mount, void *result)
{
	DIR *processes = opendir("/proc");
	const struct dirent *e;
	long *pid = result;
	unsigned n = 0;

	while (processes != NULL && (e = readdir(processes)) != NULL)
		if (isdigit((unsigned char)e->d_name[0]) && is_raftfs_of(e->d_name, mount))
			*pid = n++ == 0 ? strtol(e->d_name, NULL, 10) : 0;
	return processes != NULL ? closedir(processes) : -errno;
}

/* List the local files that the mount hides. open_tree() clones the mount of the parent directory without its
 * submounts, so the clone shows the local directory at the mount point. This needs root privileges. */
static int probe_hidden_files(const void *mount, void *names)
{
	char parent[PATH_MAX];
	int copy, rc = fsdir_parent(mount, parent);

	if (rc != 0)
		return rc;
	/* Use syscall(), because glibc has no wrapper for open_tree() before 2.36. */
	copy = (int)syscall(SYS_open_tree, AT_FDCWD, parent, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
	if (copy < 0)
		return -errno;
	(void)dir_summary_read(copy, basename(mount), names);
	return 0;
}

static void read_status(const struct facts *f, struct mount_facts *m, uint64_t timeout_ms)
{
	uint64_t deadline_ms = clock_mono_ms() + timeout_ms;

	for (;;) {
		m->code =
		        probe_run(m->path, &m->status, sizeof(m->status), timeout_ms, probe_status);
		if (!may_settle(f, m) || clock_mono_ms() >= deadline_ms || interrupts_pending())
			break;
		uv_sleep(GATHER_AGAIN_MS);
	}
	if (m->code == 0)
		(void)probe_run(m->path, m->hidden_files, sizeof(m->hidden_files), timeout_ms,
		                probe_hidden_files);
	if (m->code == 0 && m->is_of_host && !m->status.is_cut_off &&
	    host_find_further(&f->host, m->path) != NULL) {
		const int rc = host_try_listing(m->path, timeout_ms);

		m->lacks_top_directory = rc == -ENOENT || rc == -ESTALE || rc == -EIO;
	}
	m->is_held_up = m->code == -ETIMEDOUT && probe_run(m->path, &m->pid, sizeof(m->pid),
	                                                   ATTRIBUTE_MS, probe_attribute) == 0;
	if (m->code == -ETIMEDOUT &&
	    probe_run(m->path, &m->pid, sizeof(m->pid), SEARCH_MS, probe_processes) != 0)
		m->pid = 0;
}

/* ---- finding the mounts ---- */

/* Whether a file in the format of fstab(5) has a mount of raftfs at `mount`. */
static bool lists_mount(const char *table, const char *mount)
{
	FILE *f = setmntent(table, "re");
	char line[2 * PATH_MAX];
	struct mntent e;
	bool found = false;

	while (f != NULL && !found && getmntent_r(f, &e, line, sizeof(line)) != NULL)
		found = strcmp(e.mnt_dir, mount) == 0 && strstr(e.mnt_type, "raftfs") != NULL;
	if (f != NULL)
		(void)endmntent(f);
	return found;
}

/* Whether a mount with this source belongs to the cluster that doctor examines. The source is "raftfs:CLUSTER",
 * "raftfs:CLUSTER/SUBDIR", the path of a cluster file, or "none" or "raftfs" for the default cluster file. If the
 * cluster's name is not known, every mount counts. */
static bool is_of_cluster(const struct facts *f, const char *source)
{
	size_t n = strlen(f->cfg.name);
	struct stat given, own;

	if (n == 0)
		return true;
	if (strncmp(source, "raftfs:", 7) == 0)
		return strcspn(source + 7, "/") == n && strncmp(source + 7, f->cfg.name, n) == 0;
	if (strcmp(source, "none") == 0 || strcmp(source, "raftfs") == 0)
		source = HOST_ETC_DIR "/" HOST_CLUSTER_FILE;
	return stat(source, &given) == 0 && stat(f->cfg.path, &own) == 0 &&
	       given.st_dev == own.st_dev && given.st_ino == own.st_ino;
}

static void add_mount(struct facts *f, const char *path, const char *source)
{
	const char *subdir = strncmp(source, "raftfs:", 7) == 0 ? strchr(source, '/') : NULL;
	struct mount_facts *m;

	for (size_t i = 0; i < f->n_mounts; i++)
		/* A path appears twice if raftfs was mounted on top of a mount whose process had exited. */
		if (strcmp(f->mounts[i].path, path) == 0)
			return;
	f->mounts = mem_realloc(f->mounts, (f->n_mounts + 1) * sizeof(*f->mounts));
	m = &f->mounts[f->n_mounts++];
	*m = (struct mount_facts){.is_in_fstab = lists_mount("/etc/fstab", path)};
	(void)snprintf(m->path, sizeof(m->path), "%s", path);
	(void)snprintf(m->subdir, sizeof(m->subdir), "%s", subdir != NULL ? subdir + 1 : "");
}

static void note_missing_mount(struct facts *f, const struct mntent *e)
{
	if (hasmntopt(e, "noauto") == NULL && !lists_mount("/proc/self/mounts", e->mnt_dir))
		add_mount(f, e->mnt_dir, e->mnt_fsname);
}

/* Whether the mount's process is a child of `raftctl --foreground`. Several of those can run on one machine, each as a
 * separate host of the cluster. */
static bool is_supervised(const char *mount)
{
	char path[64], text[256] = "";
	const char *name_end;
	long pid = 0;

	if (probe_run(mount, &pid, sizeof(pid), SEARCH_MS, probe_processes) != 0 || pid == 0)
		return false;
	(void)snprintf(path, sizeof(path), "/proc/%ld/stat", pid);
	(void)files_read_start(path, text, sizeof(text));
	name_end = strrchr(text, ')'); /* the line is "PID (NAME) STATE PARENT ..." */
	return name_end != NULL &&
	       process_get_name((pid_t)strtol(name_end + strlen(") S"), NULL, 10), text) &&
	       strcmp(text, "raftctl") == 0;
}

static void note_mount(struct facts *f, const struct mntent *e)
{
	struct unsafe_mount m = {.allows_suid = hasmntopt(e, "nosuid") == NULL,
	                         .allows_devices = hasmntopt(e, "nodev") == NULL};
	size_t i = 0;

	(void)snprintf(m.path, sizeof(m.path), "%s", e->mnt_dir);
	while (i < f->n_unsafe_mounts && strcmp(f->unsafe_mounts[i].path, m.path) != 0)
		i++;
	if (i == f->n_unsafe_mounts && (m.allows_suid || m.allows_devices))
		f->unsafe_mounts = mem_realloc(f->unsafe_mounts, ++f->n_unsafe_mounts * sizeof(m));
	if (i < f->n_unsafe_mounts)
		f->unsafe_mounts[i] = m;
	/* Skip a mount that another `raftctl --foreground` on this machine runs. It belongs to a separate host, with
	 * its own run of doctor. */
	if (!f->has_record || !is_supervised(e->mnt_dir))
		add_mount(f, e->mnt_dir, e->mnt_fsname);
}

/* Call `fn` for each mount of this cluster in `table`, a file in the format of fstab(5), whose file system type is
 * `type`. */
static void scan_table(struct facts *f, const char *table, const char *type,
                       void (*fn)(struct facts *f, const struct mntent *e))
{
	FILE *file = setmntent(table, "re");
	char line[2 * PATH_MAX];
	struct mntent e;

	while (file != NULL && getmntent_r(file, &e, line, sizeof(line)) != NULL)
		if (strcmp(e.mnt_type, type) == 0 && is_of_cluster(f, e.mnt_fsname))
			fn(f, &e);
	if (file != NULL)
		(void)endmntent(file);
}

/* Whether `m` is a working bind mount, which doctor need not check separately. There are two kinds. A bind mount of a
 * subdirectory has no directory .raft. A bind mount of a whole mount reports a mount point that is already in
 * f->mounts. */
static bool is_working_bind_mount(const struct facts *f, const struct mount_facts *m)
{
	if (m->is_of_host)
		return false;
	if (m->code == -ENOENT || m->code == -ENOTDIR)
		return lists_mount("/proc/self/mounts", m->path);
	for (const struct mount_facts *earlier = f->mounts; m->code == 0 && earlier < m; earlier++)
		if (strcmp(earlier->path, m->status.mount_point) == 0)
			return true;
	return false;
}

static void add_host_mounts(struct facts *f)
{
	const char *path;

	for (size_t i = 0; (path = host_mount_at(&f->host, i)) != NULL; i++) {
		add_mount(f, path, "");
		f->mounts[f->n_mounts - 1].is_of_host = true;
	}
	f->has_old_drop_in = host_has_old_drop_in(&f->host);
	f->has_unused_old_copy = host_has_unused_old_copy(&f->host);
}

void gather_mounts(struct facts *f, uint64_t timeout_ms)
{
	size_t n = 0;

	if (f->has_record)
		add_host_mounts(f);
	/* doctor checks every mount of this cluster on the host, including those that a user made or listed in
	 * /etc/fstab. */
	scan_table(f, "/proc/self/mounts", MOUNT_TYPE, note_mount);
	scan_table(f, "/etc/fstab", "raftfs", note_missing_mount);
	for (size_t i = 0; i < f->n_mounts && !interrupts_pending(); i++) {
		read_status(f, &f->mounts[i], timeout_ms);
		if (!is_working_bind_mount(f, &f->mounts[i]))
			f->mounts[n++] = f->mounts[i];
	}
	f->n_mounts = n;
	for (struct mount_facts *m = f->mounts; m < f->mounts + n; m++)
		if (m->is_of_host && f->has_services && host_name_mount_unit(m->path, m->unit.name))
			gather_unit(&m->unit);
}
