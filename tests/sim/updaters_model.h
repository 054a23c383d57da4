/* Checks the values of the updaters (updaters.h). Each write(2) stores a new number, so a value names its write.
 *
 *   - A read never returns an older value than its mount had read or written before the program began.
 *   - Under a lock, each update is computed from the value that it replaces.
 *   - Without a lock, an update that was computed from a stale read replaces no value that another host has written
 *     before the outage ended, or before the update began.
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

/* What one mount has seen of each file. All zeros for a new mount. */
struct mount_view {
	raft_index newest
	        [UPDATED_FILES]; /* when the newest value that it has read or written took effect */
	/* The same for its first stale read after the last current one; 0: there is none. */
	raft_index stale_base[UPDATED_FILES];
};

/* One run of a program. The caller sets the first three members, and zeroes the others. */
struct update {
	const struct kernel *kernel;
	struct mount_view *view;
	enum updated_file file;

	raft_index oldest;        /* the value that it reads must not be older */
	uint64_t value;           /* the latest one that it has computed; 0: none */
	bool has_stale_name;      /* it has found its file without a quorum */
	raft_index name_known_at; /* the last entry when that outage ended; 0: it lasts */
	bool is_exclusive;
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
/* Call this after each event on a host whose mount is not stale. */
void updaters_model_note_quorum(struct updaters_model *m, const struct sim_host *h);
void update_note_quorum(const struct updaters_model *m, struct update *u); /* likewise */

void update_begin(struct updaters_model *m, struct update *u);
/* Call these before and after each system call. For a write, the first one also generates the data. */
void update_begin_call(struct updaters_model *m, struct update *u, struct process *p);
void update_end_call(struct updaters_model *m, struct update *u, const struct process *p);

#endif
