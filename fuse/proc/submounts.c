/* Implements submounts.h with /proc/PID/mountinfo; see proc(5). */
#include "submounts.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>
#include "../../src/base/clock.h"
#include "../../src/base/mountinfo.h"

/* The result of a scan of /proc is reused for this long, because many lookups tend to fail at the same time. */
#define SCAN_VALID_MS 100u

bool submounts_kernel_drops_names(void)
{
	struct utsname kernel;

	return uname(&kernel) != 0 || strverscmp(kernel.release, "7.3") < 0;
}

/* ---- mount tables ---- */

/* Whether the mount table `f` belongs to a mount namespace that was not scanned yet. The id of its first
 * mount identifies the namespace, and is added to `seen`. /proc/PID/ns/mnt is not used, because reading
 * it can block (files.h). */
static bool is_new_table(FILE *f, struct buf *seen)
{
	char start[16] = "";
	uint64_t id;

	if (pread(fileno(f), start, sizeof(start) - 1, 0) <= 0)
		return false;
	id = strtoull(start, NULL, 10);
	for (size_t at = 0; at < seen->len; at += sizeof(id)) {
		if (memcmp(seen->data + at, &id, sizeof(id)) == 0)
			return false;
	}
	buf_put(seen, &id, sizeof(id));
	return true;
}

/* ---- scanning ---- */

/* For each mount whose parent mount is `ours`, append the path of its mountpoint, relative to the root of this file
 * system. */
static void add_children(struct buf *paths, const struct mountinfo_row *ours,
                         const struct mountinfo *t)
{
	const size_t len = strlen(ours->path);

	for (const struct mountinfo_row *row = t->rows; row < t->rows + t->n; row++) {
		if (strcmp(row->parent_id, ours->id) != 0 ||
		    strncmp(row->path, ours->path, len) != 0)
			continue;
		buf_printf(paths, "%s/%s", ours->root, row->path + len);
		buf_put_u8(paths, 0);
	}
}

static void scan_process(struct linux_mount *m, const char *pid, struct buf *seen)
{
	struct mountinfo t;
	char path[64];
	FILE *f;

	(void)snprintf(path, sizeof(path), "/proc/%.20s/mountinfo", pid);
	f = fopen(path, "re");
	if (f == NULL)
		return;
	t = mountinfo_read(is_new_table(f, seen) ? f : NULL);
	(void)fclose(f);
	for (size_t i = 0; i < t.n; i++) {
		if (strcmp(t.rows[i].device, m->submounts.device) == 0)
			add_children(&m->submounts.paths, &t.rows[i], &t);
	}
	mountinfo_free(&t);
}

static void find_own_device(struct linux_mount *m)
{
	struct mountinfo t = mountinfo_read_own();
	const struct mountinfo_row *own = mountinfo_find(&t, m->mount_id);

	if (own != NULL)
		(void)snprintf(m->submounts.device, sizeof(m->submounts.device), "%s", own->device);
	mountinfo_free(&t);
}

static void scan_all_namespaces(struct linux_mount *m)
{
	DIR *processes = opendir("/proc");
	const struct dirent *process;
	SCOPED(buf_free) struct buf seen = {0};

	if (m->submounts.device[0] == '\0')
		find_own_device(m);
	buf_clear(&m->submounts.paths);
	while (processes != NULL && (process = readdir(processes)) != NULL) {
		if (process->d_name[0] >= '1' && process->d_name[0] <= '9')
			scan_process(m, process->d_name, &seen);
	}
	if (processes != NULL)
		(void)closedir(processes);
	m->submounts.scanned_ms = clock_mono_ms();
}

/* ---- matching a name against the mountpoints ---- */

/* Whether `path` leads through the entry `name` of the directory `parent`. If the inode of a directory
 * in the path is unknown, only the name is compared. */
static bool passes_name(const struct linux_mount *m, const char *path, uint64_t parent,
                        const char *name)
{
	uint64_t dir = FS_ROOT_INO;

	for (path += strspn(path, "/"); *path != '\0'; path += strspn(path, "/")) {
		const struct fs_str part = {.p = path, .len = (uint32_t)strcspn(path, "/")};

		if (part.len > FS_NAME_BYTES_MAX)
			return false;
		if ((dir == parent || dir == 0) && strlen(name) == part.len &&
		    memcmp(name, path, part.len) == 0)
			return true;
		dir = inode_number_of(&m->core.inodes, dir, part);
		path += part.len;
	}
	return false;
}

bool submounts_are_below(struct linux_mount *m, uint64_t parent, const char *name)
{
	const struct buf *paths = &m->submounts.paths;

	if (clock_mono_ms() - m->submounts.scanned_ms >= SCAN_VALID_MS)
		scan_all_namespaces(m);
	for (size_t at = 0; at < paths->len; at += strlen((const char *)paths->data + at) + 1) {
		if (passes_name(m, (const char *)paths->data + at, parent, name))
			return true;
	}
	return false;
}
