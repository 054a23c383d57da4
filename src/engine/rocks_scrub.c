/* Erases overwritten values from the disk (a scrub): compacts all levels of RocksDB, and waits until the replaced table
 * files are deleted. RocksDB's C interface does not say whether a compaction has failed. So this code checks by the
 * file numbers that no table from before the compaction is still in use. */
#include "rocks_scrub.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/files.h"
#include "../base/fsdir.h"
#include "../base/mem.h"

/* This file contains the number (mark) of the last completed scrub, in decimal. */
#define MARK_FILE "SCRUBBED"
/* The value of RocksDB's option BottommostLevelCompaction::kForce. With it, a manual compaction ends by rewriting all
 * tables of the last level. kForceOptimized would spare those that it has just written, but it stops at the first of
 * them that follows an old table.
 *
 * The price of kForce is that it rewrites some tables twice.
 *
 * Older versions of RocksDB cannot cancel a manual compaction that waits for another one (fixed in 8.0 and 9.2). A node
 * that stops must then wait for its end. */
#define BOTTOMMOST_FORCE 2

/* Returns the number in a table file name such as "000123.sst" or "/000123.sst", or 0 for any other name. */
static uint64_t table_number(const char *name)
{
	char *end;
	const uint64_t number = strtoull(name + (name[0] == '/'), &end, 10);

	return strcmp(end, ".sst") == 0 ? number : 0;
}

/* The result of counting RocksDB's table files: how many were found, and the highest number in their names. */
struct tables {
	uint64_t n, last;
};

static void count_table(struct tables *t, const char *name, uint64_t upto)
{
	const uint64_t number = table_number(name);

	if (number == 0 || number > upto)
		return;
	t->n++;
	if (number > t->last)
		t->last = number;
}

static struct tables count_live_tables(rocksdb_t *db, uint64_t upto)
{
	const rocksdb_livefiles_t *live = rocksdb_livefiles(db);
	struct tables t = {0};

	for (int i = 0; i < rocksdb_livefiles_count(live); i++)
		count_table(&t, rocksdb_livefiles_name(live, i), upto);
	rocksdb_livefiles_destroy(live);
	return t;
}

static int count_table_files(const char *dir, uint64_t upto, struct tables *t, struct rfs_err *err)
{
	DIR *dp = opendir(dir);
	const struct dirent *d;
	int rc = dp == NULL ? -errno : 0;

	*t = (struct tables){0};
	if (dp != NULL) {
		for (errno = 0; (d = readdir(dp)) != NULL; errno = 0)
			count_table(t, d->d_name, upto);
		rc = -errno;
		(void)closedir(dp);
	}
	return rc == 0 ? 0 : rfs_err_set(err, rc, "cannot list %s: %s", dir, rfs_strerror(rc));
}

uint64_t rocks_scrub_read_mark(const char *dir)
{
	char *path = mem_printf("%s/" MARK_FILE, dir), line[32], *end;
	uint64_t mark;

	(void)files_read_start(path, line, sizeof(line));
	free(path);
	mark = strtoull(line, &end, 10);
	return *end == '\n' ? mark : 0;
}

/* Write to disk that the scrub with the number `mark` is complete. Sync the directory and its parent first, so that
 * neither the deleted table files nor a replaced database can reappear after a crash. */
static int write_mark(const char *dir, uint64_t mark, struct rfs_err *err)
{
	char *path = mem_printf("%s/" MARK_FILE, dir), temporary[PATH_MAX];
	const bool is_synced =
	        fsdir_sync_parent(path, err) == 0 && fsdir_sync_parent(dir, err) == 0;
	FILE *f = is_synced ? fsdir_new_file(path, temporary, err) : NULL;
	int rc = -EIO;

	if (f != NULL) {
		(void)fprintf(f, "%llu\n", (unsigned long long)mark);
		rc = fsdir_finish_file(f, temporary, path, 0, err);
	}
	free(path);
	return rc;
}

static int rewrite_tables(rocksdb_t *db, const char *dir, struct rfs_err *err)
{
	const uint64_t last = count_live_tables(db, UINT64_MAX).last;
	rocksdb_compactoptions_t *o = rocksdb_compactoptions_create();

	rocksdb_compactoptions_set_exclusive_manual_compaction(o, 0);
	rocksdb_compactoptions_set_bottommost_level_compaction(o, BOTTOMMOST_FORCE);
	rocksdb_compact_range_opt(db, o, NULL, 0, NULL, 0);
	rocksdb_compactoptions_destroy(o);
	if (count_live_tables(db, last).n == 0)
		return 0;
	return rfs_err_set(err, -EIO,
	                   "store %s: RocksDB did not rewrite all tables; the disk may be full",
	                   dir);
}

int rocks_scrub_run(struct rocks_scrub *sc, rocksdb_t *db, const char *dir, uint64_t mark,
                    struct rfs_err *err)
{
	struct tables files;
	int rc;

	if (sc->compacted != mark) {
		if ((rc = rewrite_tables(db, dir, err)) != 0 ||
		    (rc = count_table_files(dir, UINT64_MAX, &files, err)) != 0)
			return rc;
		*sc = (struct rocks_scrub){mark, files.last};
	}
	if ((rc = count_table_files(dir, sc->last_table, &files, err)) != 0)
		return rc;
	if (files.n != count_live_tables(db, sc->last_table).n)
		return rfs_err_set(err, -EAGAIN, "store %s: old tables are still in use", dir);
	return write_mark(dir, mark, err);
}
