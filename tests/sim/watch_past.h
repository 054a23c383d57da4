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
#include "excuses.h"
#include "node.h"
#include "tree_copy.h"

#define WATCHED_DIRS_MAX 64u /* the most directories that can have their own history mode */

/* What the simulator remembers about the store after one log entry. */
struct watched_entry {
	struct tree_copy tree;
	bool owns_tree;       /* false: `tree` is shared with the previous entry */
	uint64_t points_hash; /* a hash of the store's list of history points */
	uint64_t last_ino;    /* the highest inode number so far */
	uint64_t
	        job; /* for watch_jobs.c: the job (terminal or script) that has sent the entry's change */
	/* The history knows this entry as a change of files. That does not mean that it keeps a point for the entry. */
	bool is_in_history;
	/* For watch_undo.c: the number of the user's command that made this change. */
	uint32_t command;
	/* For watch_undo.c: the date of the history's latest change, up to and including this entry. */
	int64_t date_ns;
	/* When the leader accepted the change, on the cluster's monotonic (steady) clock; 0: not known. */
	uint64_t accepted_ns;
	/* If this entry's point became a snapshot with large files: the entries that created and deleted it, or 0. */
	raft_index whole_from, whole_until;
};

struct watched_inode {
	/* The history need not have this inode's old contents up to this log index. Until then, the inode was in a
	 * directory whose history mode was "metadata" or "off". */
	raft_index metadata_at;
	raft_index destroyed_at;
	/* To save space, a PAST_DROP entry can delete a file's contents from a point of the history. This is the newest
	 * point that has lost the contents of this file. */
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
	raft_index first_timed; /* the first entry with a time on the steady clock */

	/* The history's settings, as the log entries have set them: */
	enum past_mode mode; /* the history mode of the root directory */
	uint64_t keep_s, bytes_max;
	struct {
		uint64_t ino;
		enum past_mode mode;
	} dirs[WATCHED_DIRS_MAX];
	size_t n_dirs;
	raft_index modes_at; /* the last entry that may have changed a directory's history mode */
	/* The highest watched_inode.metadata_at of all inodes: up to this log index, some file had a history mode that
	 * keeps no contents. */
	raft_index metadata_at;
	raft_index
	        full_at; /* the last entry that has saved no old contents because the disks were full */
	/* The last entry at which a directory may have lost its own history mode or its access rules. The mode of its
	 * removed files is then unknown, so the store does not save their contents. */
	raft_index rules_at;

	/* watch_points.c */
	struct watched_point *points; /* the points that the history still has */
	size_t n_points;
	struct past_status status;
	uint64_t
	        trimmed_us; /* at the end of the run, the leader has until then to trim the history */
	bool has_excess;    /* the history is too large, and has a point that can be dropped */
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
	uint64_t peak_bytes; /* the largest size that the history has had */
	/* An upper bound for how full the leader's rate limits for history points are. The leader has a leaky bucket
	 * for each file and directory. Imagine one bucket that is charged for all changes: this is the time at which it
	 * would be empty again. */
	uint64_t paid_ns;

	/* The newest history point from which a PAST_DROP entry has deleted the contents of an unknown file. The checks
	 * must assume that any file has lost its contents at that point. */
	raft_index emptied_at;
	bool was_too_large;

	bool has_tried_case; /* of undo_cases.c */
};

/* ---- watch_past.c ---- */

/* Whether the leader may have known of a full disk when it made the newest entry. */
bool watch_past_may_lack_room(const struct past_watch *w);
/* The limit that the size of the nodes' disks sets for the history. */
uint64_t watch_past_disk_limit_bytes(const struct past_watch *w);
/* Whether the store may have saved no old contents at some entry from `index` on, in any history mode. */
bool watch_past_may_have_omitted(const struct past_watch *w, raft_index index);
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
/* Add the highest possible cost of `cmd` to w->paid_ns, which estimates the leader's rate limit for history points.
 * Call this even if the command has failed. */
void watch_points_note_cost(struct past_watch *w, const struct store_cmd *cmd);
/* Whether a node may believe that entry `index` is `age_s` seconds old. */
bool watch_points_may_be_older(const struct past_watch *w, raft_index index, uint64_t age_s);
uint64_t watch_points_hash(const struct store *store);
/* The simulation cannot end while the history has points that are too old, or too many bytes. Returns a text that says
 * what the leader must still drop, or NULL. */
const char *watch_points_find_work(const struct sim *s);

/* ---- watch_jobs.c ---- */

/* Check that the history has kept the versions that the newest entry replaces. Call this after
 * watch_points_applied(). */
void watch_jobs_applied(struct past_watch *w, const struct store_cmd *cmd);

/* ---- watch_loads.c ---- */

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
/* Check that the newest entry has added nothing needless to the history, such as old versions of files whose history is
 * off. `point` is the history's last point before that entry. Call this if the entry has changed files. */
void watch_past_saved(struct past_watch *w, uint64_t point);
void watch_past_end(struct sim *s);

#endif
