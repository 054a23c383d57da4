/* What the history keeps: its limits, the modes of directories, and what uses its space. The functions without a
 * struct failure return the errors of cluster_wait(). */
#ifndef RFS_HISTORY_SETTINGS_H
#define RFS_HISTORY_SETTINGS_H

#include "../base/hash.h"
#include "../cluster/points.h"

/* ---- limits.c ---- */

/* A limit that is 0 stays unchanged. */
struct history_limits {
	const char *keep; /* `keep_s` as the user has written it, or NULL */
	uint64_t keep_s, bytes_max;
};

/* Asks first if the limits would delete old versions. */
[[nodiscard]] int history_set_limits(struct cluster *cluster, const struct history_limits *limits,
                                     const struct dialog *dialog, struct fs_result *result,
                                     struct failure *f);

/* ---- modes.c ---- */

/* Returns the directory at or above `key` whose history is off, or NULL if there is none. */
const struct access_dir *history_find_off_dir(const struct access_table *t, const char *key);

struct history_mode_change {
	const char *dir;
	enum past_mode mode;
	uint32_t uid, gid; /* the owner of the directory, if it is new */
	/* history_find_mode_dir() sets the rest. */
	bool is_new; /* the change will create the directory */
	struct fs_attr attr;
};

[[nodiscard]] int history_find_mode_dir(struct cluster *cluster, struct history_mode_change *c,
                                        struct failure *f);
/* The next two functions ask first if existing snapshots would lose contents, and may wait some seconds until
 * removed files are freed. PAST_OFF for the cluster deletes the whole history, and the caller must have asked for
 * that. */
[[nodiscard]] int history_set_dir_mode(struct cluster *cluster, const struct history_mode_change *c,
                                       const struct dialog *dialog, struct fs_result *result,
                                       struct failure *f);
[[nodiscard]] int history_set_cluster_mode(struct cluster *cluster, enum past_mode mode,
                                           const struct dialog *dialog, struct fs_result *result,
                                           struct failure *f);
/* Warn if the mode of `dir` has no effect yet, because the history is off above it or for the whole cluster. */
void history_warn_if_overruled(struct cluster *cluster, const char *dir,
                               const struct dialog *dialog);

/* ---- new_zone.c ---- */

/* Check whether the directory `ino` can get its own history mode. The check lists everything below the directory. Pass
 * 0 for a directory that does not exist yet.
 *
 * Returns the error with which FS_OP_ACCESS_SET would fail (-EUSERS, -E2BIG or -EXDEV), or an error of
 * own_rights_get(). Even if the result is 0, the cluster may still refuse: see docs/reference/guarantees.md,
 * "Known problems". */
[[nodiscard]] int history_check_new_zone(struct cluster *cluster, uint64_t ino);

/* ---- usage.c ---- */

/* The space that the old versions below one directory use. */
struct history_use {
	uint64_t bytes;
	UT_hash_handle hh;
	char path[];
};

/* Fill the empty `table`, the largest directory first. Free it even after an error.
 *
 * The sizes are estimates. A removed file counts for the last directory in which the history shows it. A short-lived
 * file may be in no history point at all. It then counts for the deepest directory that contains all directories which
 * changed at that time, and that can be the root. */
[[nodiscard]] int history_read_usage(struct cluster *cluster, struct history_use **table);
void history_free_usage(struct history_use *table);

#endif
