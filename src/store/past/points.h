/* The table of history points. A *point* is the state of all files after one log entry, and has the index of that
 * entry. A point with a name is a user's snapshot. */
#ifndef RFS_STORE_PAST_POINTS_H
#define RFS_STORE_PAST_POINTS_H

#include "../past.h"
#include "../records/state.h"
#include "tag_set.h"

struct point_tags {
	struct tag_set set;
	uint32_t n_inherited; /* how many of the tags were taken over from dropped history points */
	bool is_complete;
};

/* An in-memory copy of the records of all history points (p) and of their names (s). */
struct store_points {
	/* The points, sorted by log index. A pointer to one is valid until the table changes. */
	struct record_point *at;
	size_t n, cap;
	size_t n_dropped;
	size_t n_released;   /* how many points pass store_point_is_released() */
	uint64_t late_bytes; /* the sum over all points */
	/* The search tags (tags.h) of each point in `at`. `n_tags` is the total number of tags of all points. */
	struct point_tags *tags;
	size_t cap_tags, n_tags;
	bool lacks_tags;           /* the tags of some points may be incomplete */
	struct past_cursor tagged; /* where store_past_tag_some() continues */
	/* True if it is certain that no name was removed since the newest history point. That point then cannot have an
	 * old value for a newly created name, so the database need not be searched for one. */
	bool lacks_removal;
	/* The users' snapshots. The position in this array is also the number in the key of a snapshot's record. */
	struct record_point_name names[PAST_NAMES_MAX];
};

/* The ids of the three rate limits (older/jobs.c) that are charged for a history point. All are 0 if the change does
 * not say which job (terminal or script) made it. */
struct job_payer {
	uint64_t job, host, program;
};

/* Whether the history keeps the tree before the current log entry, and the tree after it. Before FS_VERSION_0_4, this
 * also says which rate limits are charged for these points. */
struct job_points {
	bool before, after;
	/* The result of this change is worth keeping. So the next history point is not marked as a mere periodic sample
	 * (PAST_SAMPLE). */
	bool is_precious;
	/* Also make a point before the change if the newest history point is at least this old; 0: never. */
	uint64_t sample_ns;
	struct job_payer payer;
	bool charges_program;
};

/* Whether the point is a deleted snapshot that still has images of late chunks (large_files.h). */
static inline bool store_point_is_released(const struct record_point *p)
{
	return p->is_whole == 0 && p->late_bytes > 0;
}

/* The number of history points before the log index `index`, including dropped ones. */
size_t store_points_before(const struct store *s, uint64_t index);
/* The newest readable history point at or before the log index `index`, or NULL if there is none. */
struct record_point *store_point_at(const struct store *s, uint64_t index);
/* The oldest readable history point after the log index `index`, or NULL if there is none. */
struct record_point *store_point_after(const struct store *s, uint64_t index);
bool store_point_has_name(const struct store *s, uint64_t index);
/* The id of the job that made the change at the log index `index` (see past_owner_of()). The store remembers jobs only
 * for history points and for the latest change. So this returns the job of the first point at or after `index`. If
 * there is no such point, it returns the job of the latest change. */
uint64_t store_past_owner_at(const struct store *s, uint64_t index);

/* Add a new point at the end of the history. Its tree contains the inodes with numbers below `next_ino`. */
void store_point_add(struct store *s, enum past_point_kind kind, struct record_stamp stamp,
                     uint64_t next_ino);
/* Make sure that the newest history point shows the tree as it was before the current log entry, and return the point's
 * index. The history must be on, and the entry must not have changed a file yet. */
uint64_t store_point_make_current(struct store *s);
void store_point_save(struct store *s, const struct record_point *p);
/* Delete the records of the `n` oldest dropped history points. They must hold no old values any more. */
void store_points_remove_dropped(struct store *s, size_t n);
void store_point_free_tags(struct store *s, const struct record_point *point);
void store_points_free(struct store *s);
/* Write the record of the snapshot s->points->names[i], or delete the record if that slot is empty. */
void store_point_name_save(struct store *s, size_t i);

void store_settings_save(struct store *s);
/* Call this after etcd's API has stored a value of `bytes` bytes, but not in the trial run of a transaction. If the
 * value is too large for the history, this permanently raises the history's per-file limit to PAST_LARGE_BYTES_MAX. */
void store_past_note_value(struct store *s, uint64_t bytes);

store_record_fn store_settings_load, store_past_load, store_point_load, store_point_name_load;

/* The id of the job (an *owner*, model/past.h) that made the last change in a history point. A point from before
 * FS_VERSION_0_4 stores none, so the id is derived from the change's author and session. The state machine must not
 * depend on a derived id; only the leader may use it, to choose what to drop. */
uint64_t store_point_owner(const struct record_point *p);

#endif
