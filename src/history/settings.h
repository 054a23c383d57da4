/* What the history keeps: its limits, the modes of directories, and what uses its space. Errors: those of
 * cluster_wait(). */
#ifndef RFS_HISTORY_SETTINGS_H
#define RFS_HISTORY_SETTINGS_H

#include "../base/hash.h"
#include "../cluster/points.h"

/* Returns the directory at or above `key` whose history is off, or NULL if there is none. */
const struct access_dir *history_find_off_dir(const struct access_table *t, const char *key);
/* Whether the history has old versions that were replaced before `date_ns`. An age limit at that date would delete
 * them. */
bool history_has_versions_before(struct cluster *cluster, const struct past_status *st,
                                 int64_t date_ns);
/* Snapshots share the contents of unchanged files with the present tree. Under a mode that keeps no contents, the next
 * change of a file therefore removes its contents from the existing snapshots too. Count the snapshots that giving
 * `dir` this mode would affect. */
int history_mode_thins_snapshots(struct cluster *cluster, const char *dir, enum past_mode mode,
                                 uint64_t *n_snapshots);
/* Check whether the directory `ino` can get its own history mode. The check lists everything below the directory. Pass
 * 0 for a directory that does not exist yet.
 *
 * Returns the error with which FS_OP_ACCESS_SET would fail (-EUSERS, -E2BIG or -EXDEV), or an error of
 * own_rights_get(). Even if the result is 0, the cluster may still refuse: see docs/internals/rare-cases.md. */
int history_check_new_zone(struct cluster *cluster, uint64_t ino);

/* The space that the old versions below one directory use. */
struct history_use {
	uint64_t bytes;
	UT_hash_handle hh;
	char path[];
};

/* Fill the empty `table`, the largest directory first. Free it even after an error. */
int history_read_usage(struct cluster *cluster, struct history_use **table);
void history_free_usage(struct history_use *table);

#endif
