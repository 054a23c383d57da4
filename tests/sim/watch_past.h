/* Checks the history of old file versions (src/model/past.h). After each log entry, the simulator copies the present
 * tree of the reference store (sim.newest). A *point* is a log index at which the history keeps the tree. Reading a
 * point later, on any node, must give the copy that was made at that index.
 *
 *   tree_copy.h         the copies
 *   watch_past.c        makes the copies, and tracks the history mode of each directory
 *   watch_points.c      which points must be made, and which may or must be dropped
 *   watch_jobs.c        which versions may be left out
 *   watch_loads.c       when the history is too large, and which old contents it may then lose
 *   watch_undo.c        what an undo gives back
 *   watch_past_reads.c  compares the trees and changes that a node reads with the copies
 *
 * All functions do nothing in a simulation without history. They do not use sim.rng, so they do not alter the
 * simulation. */
#ifndef RFS_SIM_WATCH_PAST_H
#define RFS_SIM_WATCH_PAST_H

#include "../../src/store/past.h"
#include "../../src/store/records/past_record.h"
#include "node.h"
#include "tree_copy.h"

#define WATCHED_DIRS_MAX 64u /* the most directories that can have their own history mode */

/* What the simulator remembers about the store after one log entry. */
struct watched_entry {
	struct tree_copy tree;
	bool owns_tree;       /* false: `tree` is shared with the previous entry */
	uint64_t points_hash; /* a hash of the store's list of history points */
	uint64_t last_ino;    /* the highest inode number so far */
	/* For watch_jobs.c: the job (terminal or script) that has sent the entry's change, and an upper bound for the
	 * bytes that the entry has added to the history. */
	uint64_t job, cost;
	uint64_t ino; /* for watch_loads.c: the inode that the entry's operation names */
	/* The history has recorded a change at this entry, even if only provisionally. */
	bool is_in_history;
	/* For watch_loads.c: to save space, the history may have discarded the old contents that this entry
	 * replaced. */
	bool may_be_shed;
	/* For watch_undo.c: the number of the user's command that made this change. */
	uint32_t command;
	/* For watch_undo.c: the value of past_watch.last_change.date_ns after this entry. */
	int64_t date_ns;
	/* When the leader accepted the change, on the cluster's monotonic (steady) clock; 0: not known. */
	uint64_t accepted_ns;
};

struct watched_inode {
	/* The last entry after which the inode existed in a directory whose history keeps no file contents. */
	raft_index metadata_at;
	raft_index destroyed_at;
	/* The newest history point from which PAST_DROP has removed this file's contents. */
	raft_index emptied_at;
};

struct watched_point {
	struct store_point p;
	/* The shortest retention time (past_watch.keep_s) that was set since the point was made. */
	uint64_t keep_s;
	bool is_excess; /* the leader may drop this point, because the history has been too large */
};

struct past_watch {
	struct sim *sim;
	struct rng rng;
	struct tree_copier copier;
	struct watched_entry *entries; /* indexed by log index */
	size_t n_entries, cap_entries;
	struct watched_inode *inodes; /* indexed by inode number */
	size_t n_inodes, cap_inodes;

	/* The history's settings, as the log entries have set them: */
	enum past_mode mode; /* the history mode of the root directory */
	uint64_t keep_s, bytes_max;
	struct {
		uint64_t ino;
		enum past_mode mode;
	} dirs[WATCHED_DIRS_MAX];
	size_t n_dirs;
	raft_index modes_at; /* the last entry that may have changed a directory's history mode */
	/* The last entry after which some directory's history kept no file contents. */
	raft_index metadata_at;
	/* The last entry at which the store was allowed to omit old contents, whatever the history mode. That is
	 * allowed while the disks are full. It is also allowed when a directory loses its own mode or rules, because
	 * the mode of its removed files is then unknown. The checks assume that any change of rules or groups may be
	 * such a loss. */
	raft_index omitted_at;

	/* watch_points.c */
	struct watched_point *points; /* the points that the history still has */
	size_t n_points;
	struct past_status status;
	bool has_excess; /* the history is too large, and has a point that can be dropped */
	/* The bytes of old file contents that the leader could discard: those in history points that are not
	 * snapshots. */
	uint64_t removable_bytes;
	struct {
		char text[PAST_NAME_BYTES_MAX + 1];
		/* The history point that has this snapshot name; 0: the slot is free. */
		uint64_t point;
	} names[PAST_NAMES_MAX];
	struct {
		/* The latest change that the history has recorded. `index` is 0 if there was no change since the
		 * history was turned on. */
		uint64_t index, date_ns, steady_ns;
	} last_change;
	uint64_t saved_bytes; /* the total of all bytes that were ever added to the history */
	unsigned n_pauses;
	/* The leader rate-limits new history points with a leaky bucket for each file and directory. This is the worst
	 * case: when a bucket would be empty again if it had been charged for every change so far. */
	uint64_t paid_ns;

	/* For watch_loads.c: the store's counts of history bytes for each job, as they were before the newest entry. */
	struct record_load loads[RECORD_LOADS];
	/* Like watched_inode.emptied_at, for chunks that belong to no inode in the tree of that point. They could be
	 * the contents of any file. */
	raft_index emptied_at;
	bool was_too_large;
};

/* Whether the leader decides which changes get their own point in the history. Before protocol version 5, the state
 * machine decides. */
static inline bool watch_past_has_point_policy(const struct past_watch *w)
{
	return store_version(w->sim->newest) >= FS_VERSION_0_4;
}

/* ---- watch_past.c ---- */

void watch_past_start(struct sim *s);
void watch_past_free(struct sim *s);
/* Call this when the reference store (sim.newest) has applied an entry. `cmd` is NULL if the entry has no command. */
void watch_past_applied(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res);
/* Tell the checks that from now on, the history may lack the old contents of this inode, because `raftctl destroy`
 * erases them. */
void watch_past_allow_destroying(struct sim *s, uint64_t ino);
const struct tree_copy *watch_past_present(const struct sim *s);
/* Returns a random point of the history, or 0 if it has none. */
uint64_t watch_past_any_point(const struct sim *s, struct rng *r);

/* ---- watch_points.c ---- */

/* Check the history's points after the newest log entry. `cmd` is the entry's command if that has succeeded, and
 * otherwise NULL. */
void watch_points_applied(struct past_watch *w, const struct store_cmd *cmd,
                          const struct fs_result *res);
/* Charge `cmd` to the worst-case estimate of the leader's rate limit for history points (w->paid_ns). Call this also
 * for a command that fails. */
void watch_points_note_cost(struct past_watch *w, const struct store_cmd *cmd);
uint64_t watch_points_hash(const struct store *store);
/* Returns which trimming of the history the simulation must still wait for before it can end, or NULL. */
const char *watch_points_find_work(const struct sim *s);

/* ---- watch_jobs.c ---- */

/* Check that the history has kept the versions that the newest entry replaces. `before` is the history's status before
 * that entry. Call this after watch_points_applied(). */
void watch_jobs_applied(struct past_watch *w, const struct store_cmd *cmd,
                        const struct past_status *before);

/* ---- watch_loads.c ---- */

/* Whether the leader must make the history smaller now. */
bool watch_loads_is_too_large(const struct past_watch *w);
/* Whether the history was so large before the newest entry that the store has stopped adding points to it. */
bool watch_loads_was_full(const struct past_watch *w, const struct past_status *before);
/* Call this for each entry, after the other watch_*_applied() functions of this header. */
void watch_loads_applied(struct past_watch *w, const struct store_cmd *cmd);
/* Whether the history may have removed the contents that inode `ino` had at `point`, because it was too
 * large. */
bool watch_loads_may_lack(const struct past_watch *w, const struct store *store, uint64_t point,
                          uint64_t ino);

/* ---- watch_undo.c ---- */

/* Now and then, test `raftctl undo` on a copy of the store. Call this for each entry, after watch_jobs_applied(). */
void watch_undo_applied(struct past_watch *w, const struct store_cmd *cmd);

/* ---- watch_past_reads.c ---- */

/* Call this after each pass of a node's event loop. It checks the node's history now and then, and always if the node
 * has opened its store since the last call. */
void watch_past_turn(struct sim_node *v);
/* Check that the newest entry has saved no old data that the history must not keep. `point` is the history's last point
 * before that entry. Call this if the entry has changed files. */
void watch_past_saved(struct past_watch *w, uint64_t point);
void watch_past_end(struct sim *s);

#endif
