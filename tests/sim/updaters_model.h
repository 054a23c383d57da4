/* Checks the values of the updaters (updaters.h). Each write(2) stores a new number, so a value names its write.
 *
 *   - A read returns the current value. Only a stale mount, and one with read=local while the program has no lock, may
 *     return an older one, but none that is older than the mount had read before the program began.
 *   - Under a lock, a file does not change, and each update is computed from the value that it replaces.
 *   - A stale mount grants no exclusive lock.
 *   - A write takes effect once if it succeeds, and never if it fails with anything but ETIMEDOUT.
 *   - A write that has waited for a second does not go to a file that has lost its name meanwhile.
 *   - A call fails with ESTALE only for one of these reasons. */
#ifndef RFS_SIM_UPDATERS_MODEL_H
#define RFS_SIM_UPDATERS_MODEL_H

#include "kernel.h"

#define UPDATERS_DIR "+updaters"

enum updated_file {
	UPDATED_IN_PLACE,
	UPDATED_BY_RENAME,
	UPDATED_UNDER_FLOCK,
	UPDATED_UNDER_FCNTL,
	UPDATED_LOG, /* programs append to it, and replace it by an empty file */
	UPDATED_FILES,
};

extern const char *const updated_paths[UPDATED_FILES];

/* What one mount has read of each file. All zeros for a new mount. */
struct mount_view {
	raft_index newest[UPDATED_FILES]; /* when the newest of these values took effect */
};

/* One run of a program. The caller sets the first three members, zeroes the others, and keeps `was_stale` current. */
struct update {
	const struct kernel *kernel;
	struct mount_view *view;
	enum updated_file file;
	bool was_stale; /* at any time since the program began */

	/* These say when a value took effect: the one that the mount had read, and the one that the file had, when the
	 * program began; and the one that the file had when the read began, or the open(2) of a replaced file. */
	raft_index seen_at, first_at, current_at;
	uint64_t value;        /* the latest one that it has computed; 0: none */
	uint64_t locked_value; /* the one that it has read under its present lock; 0: none */
	bool has_lock, is_exclusive;
	bool call_began_stale;
	struct fs_lock lock; /* its session is 0 without a lock */
	uint64_t n_breaks;   /* of its file, when it began */
};

struct updaters_model *updaters_model_new(struct sim *s);
void updaters_model_free(struct updaters_model *m);
/* Create the files that are missing. Returns true if none is. */
bool updaters_model_create(struct updaters_model *m);
/* Call this when the reference store has executed a command, but not for a duplicate. */
void updaters_model_follow(struct updaters_model *m, const struct store_cmd *cmd,
                           const struct fs_result *res);

void update_begin(struct updaters_model *m, struct update *u);
/* Call these before and after each system call. For a write, the first one also generates the data. */
void update_begin_call(struct updaters_model *m, struct update *u, struct process *p);
void update_end_call(struct updaters_model *m, struct update *u, const struct process *p);

#endif
