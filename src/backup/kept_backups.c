/* Reads and writes the list of directories in which this host has left old backups behind. */
#include "kept_backups.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../base/files.h"
#include "../base/fsdir.h"
#include "../base/mem.h"
#include "../base/process/probe.h"
#include "backup_dir.h"

void kept_backups_read(struct kept_backups *kept, const char *settings_dir)
{
	SCOPED(mem_free_text) char *path = mem_printf("%s/" KEPT_BACKUPS_FILE, settings_dir);
	char text[sizeof(kept->dirs)] = "", *rest = text;

	(void)files_read_start(path, text, sizeof(text));
	kept->n = 0;
	for (char *line; kept->n < KEPT_BACKUPS_MAX && (line = strsep(&rest, "\n")) != NULL;)
		if (line[0] == '/' &&
		    snprintf(kept->dirs[kept->n], PATH_MAX, "%s", line) < PATH_MAX)
			kept->n++;
}

static int drop_empty_dirs(const void *, void *result)
{
	struct kept_backups *kept = result;

	for (size_t i = kept->n; i-- > 0;) {
		struct backup_list list = {0};
		const int rc = backup_dir_list(kept->dirs[i], NULL, &list, &(struct rfs_err){0});

		if (rc == -ENOENT || (rc == 0 && list.n == 0))
			memmove(kept->dirs + i, kept->dirs + i + 1,
			        (--kept->n - i) * sizeof(kept->dirs[0]));
		free(list.at);
	}
	return 0;
}

void kept_backups_find(struct kept_backups *kept, const char *cluster_file, uint64_t timeout_ms)
{
	char real[PATH_MAX], dir[PATH_MAX];

	kept->n = 0;
	if (realpath(cluster_file, real) != NULL && fsdir_parent(real, dir) == 0)
		kept_backups_read(kept, dir);
	if (kept->n > 0)
		(void)probe_run(NULL, kept, sizeof(*kept), timeout_ms, drop_empty_dirs);
}

int kept_backups_add(const char *settings_dir, const char *dir, struct rfs_err *err)
{
	char *path = mem_printf("%s/" KEPT_BACKUPS_FILE, settings_dir), temporary[PATH_MAX];
	FILE *f = fsdir_new_file(path, temporary, err);
	struct kept_backups earlier;
	int rc = err->code;

	if (f != NULL) {
		kept_backups_read(&earlier, settings_dir);
		(void)fprintf(f, "%s\n", dir);
		for (size_t i = 0; i < earlier.n; i++)
			if (strcmp(earlier.dirs[i], dir) != 0)
				(void)fprintf(f, "%s\n", earlier.dirs[i]);
		rc = fsdir_finish_file(f, temporary, path, 0, err);
	}
	free(path);
	return rc;
}
