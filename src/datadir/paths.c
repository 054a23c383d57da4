/* Builds the paths of a data directory and of its files. */
#include "paths.h"

#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "../base/fsdir.h"
#include "../roster/split.h"
#include "../wal/lineage_format.h"

char *datadir_path(char path[DATADIR_PATH_MAX], const char *dir, const char *name)
{
	(void)snprintf(path, DATADIR_PATH_MAX, "%s/%s", dir, name);
	return path;
}

bool datadir_has(const char *dir, const char *name)
{
	char path[DATADIR_PATH_MAX];

	return access(datadir_path(path, dir, name), F_OK) == 0;
}

int datadir_check_has_data(const char *dir, struct rfs_err *err)
{
	if (!datadir_has(dir, DATADIR_WITNESS))
		return 0;
	return rfs_err_set(err, RFS_ECONFIG,
	                   "%s belongs to a witness, which has no data. Use one of the other nodes",
	                   dir);
}

bool datadir_of_node(char *dir, size_t size, const char *parent, raft_id id)
{
	return (size_t)snprintf(dir, size, "%s/%" PRIu64, parent, id) < size;
}

int datadir_set_aside(const char *dir, char kept[PATH_MAX], struct rfs_err *err)
{
	return fsdir_rename_aside(dir, "damaged", kept, err);
}

bool datadir_is_diverged_on(const struct file_ops *files, const char *dir)
{
	struct lineage_records records = {0};
	char path[DATADIR_PATH_MAX];
	SCOPED(buf_free) struct buf bytes = {0};
	const int rc = lineage_format_read(files, datadir_path(path, dir, DATADIR_LINEAGE), &bytes,
	                                   &records);

	return rc == 0 && records.is_diverged;
}

bool datadir_is_diverged(const char *dir)
{
	return datadir_is_diverged_on(&file_ops_posix, dir);
}

/* Whether a file exists whose path is `dir` followed by a match of the glob pattern `suffix`. If `holds` is not NULL,
 * only the paths for which it returns true count. */
static bool has_sibling(const char *dir, const char *suffix, bool (*holds)(const char *path))
{
	SCOPED(buf_free) struct buf pattern = {0};
	glob_t found = {0};
	bool exists = false;

	for (; *dir != '\0'; dir++)
		buf_printf(&pattern, "%s%c", strchr("\\*?[", *dir) != NULL ? "\\" : "", *dir);
	buf_printf(&pattern, "%s", suffix);
	(void)glob((const char *)pattern.data, 0, NULL, &found); // NOLINT(concurrency-mt-unsafe)
	for (size_t i = 0; i < found.gl_pathc; i++)
		exists |= holds == NULL || holds(found.gl_pathv[i]);
	globfree(&found);
	return exists;
}

bool datadir_has_other_side(const char *dir)
{
	return has_sibling(dir, ".sides-*", NULL) || has_sibling(dir, "/store.replaced-*", NULL) ||
	       has_sibling(dir, ".damaged-*", datadir_is_diverged) ||
	       has_sibling(dir, "/" SPLIT_BACKUP_PATTERN, NULL) ||
	       has_sibling(dir, ".*/" SPLIT_BACKUP_PATTERN, NULL);
}
