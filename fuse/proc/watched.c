/* Finds out which files and directories programs watch with inotify or fanotify. */
#include "watched.h"

#include <ctype.h>
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"

static bool read_hex_field(const char *line, const char *key, uint64_t *value)
{
	const char *at = strstr(line, key);

	if (at == NULL || (at > line && at[-1] != ' '))
		return false;
	*value = strtoull(at + strlen(key), NULL, 16);
	return true;
}

void watched_add_line(struct watched *w, uint64_t dev, const char *line)
{
	bool fanotify = strncmp(line, "fanotify ", 9) == 0;
	uint64_t ino, sdev;

	if (!fanotify && strncmp(line, "inotify ", 8) != 0)
		return;
	if (!read_hex_field(line, "sdev:", &sdev)) {
		w->all = w->all || (fanotify && strstr(line, " mnt_id:") != NULL);
		return;
	}
	if (sdev != dev)
		return;
	if (!read_hex_field(line, "ino:", &ino)) {
		w->all = true;
		return;
	}
	w->inos = mem_grow(w->inos, &w->cap, w->n + 1, sizeof(*w->inos));
	w->inos[w->n++] = ino;
}

static void scan_descriptor(struct watched *w, uint64_t dev, const char *pid, const char *fd)
{
	char path[64], target[32] = "", line[512];
	FILE *f;

	(void)snprintf(path, sizeof(path), "/proc/%.20s/fd/%.20s", pid, fd);
	if (readlink(path, target, sizeof(target) - 1) < 0 ||
	    (strncmp(target, "anon_inode:inotify", 18) != 0 &&
	     strncmp(target, "anon_inode:[fanotify]", 21) != 0))
		return;
	(void)snprintf(path, sizeof(path), "/proc/%.20s/fdinfo/%.20s", pid, fd);
	f = fopen(path, "re");
	while (f != NULL && fgets(line, sizeof(line), f) != NULL)
		watched_add_line(w, dev, line);
	if (f != NULL)
		(void)fclose(f);
}

static void scan_process(struct watched *w, uint64_t dev, const char *pid)
{
	char path[32];
	struct dirent *e;
	DIR *d;

	(void)snprintf(path, sizeof(path), "/proc/%.20s/fd", pid);
	d = opendir(path);
	while (d != NULL && (e = readdir(d)) != NULL) {
		if (isdigit((unsigned char)e->d_name[0]))
			scan_descriptor(w, dev, pid, e->d_name);
	}
	if (d != NULL)
		(void)closedir(d);
}

void watched_scan(struct watched *w, uint64_t dev)
{
	DIR *d = opendir("/proc");
	struct dirent *e;

	w->n = 0;
	w->all = false;
	while (d != NULL && (e = readdir(d)) != NULL) {
		if (isdigit((unsigned char)e->d_name[0]))
			scan_process(w, dev, e->d_name);
	}
	if (d != NULL)
		(void)closedir(d);
	if (w->n > 0)
		qsort(w->inos, w->n, sizeof(*w->inos), compare_u64_items);
}

bool watched_has(const struct watched *w, uint64_t ino)
{
	return w->n > 0 &&
	       bsearch(&ino, w->inos, w->n, sizeof(*w->inos), compare_u64_items) != NULL;
}

void watched_free(struct watched *w)
{
	free(w->inos);
	*w = (struct watched){0};
}
