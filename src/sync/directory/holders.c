#include "holders.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>
#include "../../base/files.h"
#include "../../base/mem.h"
#include "../../base/mountinfo.h"
#include "../../base/text.h"

/* keeps_dir() checks this many times, 1 ms apart, whether a program has the local directory open. The program counts as
 * using the directory only if every check finds it open. This excludes a brief visitor such as `ls`. */
#define LOOKS 100u

struct search {
	dev_t dev;        /* st_dev of the local directory */
	uint64_t *inodes; /* the inode numbers of that directory and its contents, sorted */
	size_t n_inodes;
	const char
	        *device; /* "MAJOR:MINOR" of its file system; on Btrfs, this differs from `dev` */
	char *root;      /* its path within that file system, which is the same in all containers */
	char own_pid[16], last_namespace[64];
	struct holder result;
};

static int compare_numbers(const void *a, const void *b)
{
	const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return (x > y) - (x < y);
}

static bool has_inode(const struct search *s, uint64_t ino)
{
	return bsearch(&ino, s->inodes, s->n_inodes, sizeof(ino), compare_numbers) != NULL;
}

static bool is_within(const char *path, const char *dir)
{
	return text_has_prefix(path, dir) &&
	       (path[strlen(dir)] == '\0' || path[strlen(dir)] == '/');
}

static FILE *open_text(int at, const char *name)
{
	const int fd = openat(at, name, O_RDONLY | O_CLOEXEC);

	return fd >= 0 ? fdopen(fd, "r") : NULL;
}

static void read_link(int at, const char *name, char *target, size_t size)
{
	const ssize_t n = readlinkat(at, name, target, size - 1);

	target[n > 0 ? n : 0] = '\0';
}

/* Whether the inotify or fanotify descriptor `fd` watches one of s->inodes. /proc/PID/fdinfo/FD has a line
 * "... ino:HEX sdev:HEX ..." for each watch. The low 20 bits of sdev are the minor device number. */
static bool has_watch(const struct search *s, int process, const char *fd)
{
	char *name = mem_printf("fdinfo/%s", fd), line[512], device[32];
	FILE *f = open_text(process, name);
	bool has = false;

	while (!has && f != NULL && fgets(line, sizeof(line), f) != NULL) {
		const char *ino = strstr(line, " ino:"), *sdev = strstr(line, " sdev:");
		const unsigned long number = sdev != NULL ? strtoul(sdev + 6, NULL, 16) : 0;

		(void)snprintf(device, sizeof(device), "%lu:%lu", number >> 20, number & 0xfffff);
		has = ino != NULL && strcmp(device, s->device) == 0 &&
		      has_inode(s, strtoull(ino + 5, NULL, 16));
	}
	if (f != NULL)
		(void)fclose(f);
	free(name);
	return has;
}

/* Whether `link`, such as /proc/PID/cwd, keeps pointing to a directory in s->inodes. AT_STATX_DONT_SYNC prevents a
 * request to the server of an unrelated file system, which could hang. */
static bool keeps_dir(const struct search *s, int at, const char *link)
{
	struct statx st;

	for (unsigned i = 0; i < LOOKS; i++) {
		if (statx(at, link, AT_STATX_DONT_SYNC, STATX_TYPE | STATX_INO, &st) != 0 ||
		    makedev(st.stx_dev_major, st.stx_dev_minor) != s->dev ||
		    !S_ISDIR(st.stx_mode) || !has_inode(s, st.stx_ino))
			return false;
		(void)usleep(1000);
	}
	return true;
}

static const char *search_descriptors(const struct search *s, int process)
{
	const int fd = disk_open_dir(process, "fd");
	DIR *list = fd >= 0 ? fdopendir(fd) : NULL;
	const char *use = NULL;
	char target[PATH_MAX];

	// NOLINTNEXTLINE(concurrency-mt-unsafe)
	for (const struct dirent *e; use == NULL && list != NULL && (e = readdir(list)) != NULL;) {
		disk_tick();
		read_link(fd, e->d_name, target, sizeof(target));
		if (text_has_prefix(target, "anon_inode:") && strstr(target, "notify") != NULL)
			use = has_watch(s, process, e->d_name) ? "is watching it" : NULL;
		else if (target[0] == '/' && keeps_dir(s, fd, e->d_name))
			use = "has it open";
	}
	if (list != NULL)
		(void)closedir(list);
	return use;
}

static bool has_mount(struct search *s, int process)
{
	char namespace[sizeof(s->last_namespace)];
	struct mountinfo mounts;
	bool has = false;
	FILE *f;

	read_link(process, "ns/mnt", namespace, sizeof(namespace));
	if ((namespace[0] != '\0' && strcmp(namespace, s->last_namespace) == 0) ||
	    (f = open_text(process, "mountinfo")) == NULL)
		return false;
	(void)snprintf(s->last_namespace, sizeof(s->last_namespace), "%s", namespace);
	mounts = mountinfo_read(f);
	(void)fclose(f);
	for (size_t i = 0; i < mounts.n; i++)
		has |= strcmp(mounts.rows[i].device, s->device) == 0 &&
		       is_within(mounts.rows[i].root, s->root);
	mountinfo_free(&mounts);
	return has;
}

static int search_process(int at, const char *pid, const struct stat *, void *search)
{
	struct search *s = search;
	const int process = pid[0] >= '1' && pid[0] <= '9' ? disk_open_dir(at, pid) : -1;
	char path[NAME_MAX + 16], name[32];
	const char *use = NULL;

	if (process < 0)
		return 0;
	(void)snprintf(path, sizeof(path), "/proc/%s/comm", pid);
	(void)files_read_start(path, name, sizeof(name));
	name[strcspn(name, "\n")] = '\0';
	if (has_mount(s, process))
		use = "has mounted it";
	else if (keeps_dir(s, process, "cwd") || keeps_dir(s, process, "root"))
		use = "is running in it";
	else if (strcmp(pid, s->own_pid) != 0)
		use = search_descriptors(s, process);
	if (use != NULL)
		(void)snprintf(s->result.text, sizeof(s->result.text), "%s (%.16s) %s", name, pid,
		               use);
	disk_close(process);
	return use != NULL;
}

struct holder holders_find(const char *dir, const struct manifest *found)
{
	struct mountinfo mounts = mountinfo_read_own();
	const struct mountinfo_row *row = mountinfo_find_path(&mounts, dir);
	struct search s = {.inodes = mem_calloc(found->n, sizeof(uint64_t)), .n_inodes = found->n};
	struct stat st;

	for (size_t i = 0; i < found->n; i++)
		s.inodes[i] = found->at[i].ino;
	qsort(s.inodes, s.n_inodes, sizeof(uint64_t), compare_numbers);
	read_link(AT_FDCWD, "/proc/self", s.own_pid, sizeof(s.own_pid));
	if (row != NULL && text_has_prefix(dir, row->path) && stat(dir, &st) == 0) {
		s.dev = st.st_dev;
		s.device = row->device;
		s.root = mem_printf("%s%s", strcmp(row->root, "/") != 0 ? row->root : "",
		                    strcmp(row->path, "/") != 0 ? dir + strlen(row->path) : dir);
		(void)disk_each(AT_FDCWD, "/proc", search_process, &s);
	}
	free(s.root);
	free(s.inodes);
	mountinfo_free(&mounts);
	return s.result;
}
