/* Checks that the files of a database exist: the tables, the file CURRENT, and the MANIFEST that CURRENT names. */
#include "rocks_files.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define NAME_BYTES 64

static bool is_missing(const char *dir, const char *name)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	return access(path, F_OK) != 0 && errno == ENOENT;
}

static bool lacks_manifest(const char *dir, char name[NAME_BYTES])
{
	char path[PATH_MAX];
	bool is_read;
	FILE *f;

	(void)snprintf(name, NAME_BYTES, "CURRENT");
	(void)snprintf(path, sizeof(path), "%s/CURRENT", dir);
	f = fopen(path, "re");
	if (f == NULL)
		return errno == ENOENT;
	is_read = fgets(name, NAME_BYTES, f) != NULL;
	(void)fclose(f);
	name[strcspn(name, "\n")] = '\0';
	return !is_read || is_missing(dir, name);
}

static bool lacks_file(rocksdb_t *db, const char *dir, char name[NAME_BYTES])
{
	const rocksdb_livefiles_t *live = rocksdb_livefiles(db);
	bool lacks = lacks_manifest(dir, name);

	for (int i = 0; !lacks && i < rocksdb_livefiles_count(live); i++) {
		(void)snprintf(name, NAME_BYTES, "%s", rocksdb_livefiles_name(live, i) + 1);
		lacks = is_missing(dir, name);
	}
	rocksdb_livefiles_destroy(live);
	return lacks;
}

/* RocksDB deletes a file only after removing it from its list of live files, but both steps can happen in the middle of
 * one check. So a file is considered lost only if two consecutive checks find it listed but missing. */
int rocks_files_check(rocksdb_t *db, const char *dir, struct rfs_err *err)
{
	char first[NAME_BYTES], second[NAME_BYTES];

	if (!lacks_file(db, dir, first) || !lacks_file(db, dir, second) ||
	    strcmp(first, second) != 0)
		return 0;
	return rfs_err_set(err, RFS_ECORRUPT, "store %s: the file %s is missing", dir, first);
}
