/* Encodes and decodes the records of the history (docs/internals/store-format.md). The functions follow the
 * conventions of record.h. */
#ifndef RFS_STORE_RECORDS_PAST_RECORD_H
#define RFS_STORE_RECORDS_PAST_RECORD_H

#include "../../model/past.h"
#include "record.h"

/* A *stamp* says when and by whom a change was made: it has the index, the time and the author of a log entry. */
struct record_stamp {
	uint64_t index;
	uint64_t date_ns, steady_ns;
	uint64_t session;
	/* The number of the author's name (authors.h), and the uid plus 1. Each is 0 if it is not known. */
	uint64_t author, author_uid;
	struct record_source source;
};

/* The settings of the history (record B). They are stored with the current files and not with the history, so that even
 * a backup without the history contains them. */
struct record_settings {
	/* What the history keeps by default, as an enum past_mode. 0 means that it was never configured, and is off. */
	uint64_t mode;
	uint64_t keep_s, bytes_max;
	/* The index of the last log entry that ordered all nodes to erase overwritten values from their disks
	 * (FS_OP_SCRUB); 0 if there was none. */
	uint64_t scrub_index;
	/* From this log index on, the history keeps the contents of files of up to PAST_LARGE_BYTES_MAX. If this is 0,
	 * the usual lower limit applies, and the stored record omits the field. */
	uint64_t large_from;
};

/* A leaky bucket that limits how many history points one job (terminal or script), host or program may cause
 * (older/jobs.c). The times are on the cluster's steady clock. */
struct record_account {
	uint64_t id; /* 0 marks this slot of the array, and all later ones, as unused */
	/* Used only in the rate limit of a job: when the job last made a change, and how many changes it has made.
	 * `changes` is a packed struct job_progress (older/jobs.c). */
	uint64_t last_ns, changes;
	uint64_t paid_ns; /* the time at which this leaky bucket will have drained */
};
#define RECORD_ACCOUNTS 64u

enum load_removal { LOAD_REMOVES_NAME = 1, LOAD_REMOVES_TREE = 2 };

/* A *load* accounts for the old values that one job (a terminal or script) has added to the history (older/loads.c). */
struct record_load {
	uint64_t id; /* the log index at which the counting began; 0 if this slot is free */
	uint64_t job, date_ns;
	/* Three times on the cluster's steady clock: when the counting began, when the job last made a change, and when
	 * it last added an old value to the history. */
	uint64_t begun_ns, changed_ns, grown_ns;
	uint64_t removes; /* an enum load_removal if the job has removed something, otherwise 0 */
	/* The size of the old values that the job has in the history, and of those among them whose file contents may
	 * be discarded. */
	uint64_t bytes, sheddable_bytes;
	/* The size of all old values that the job has ever added, including discarded ones. */
	uint64_t total_bytes;
	/* The history's size limit, in bytes, at the time when this job filled more than three quarters of the history;
	 * 0 if that never happened. If it happened under several limits, this is the highest. The job is treated as
	 * large until the limit is raised above this value. */
	uint64_t large_for;
	uint64_t has_lost; /* 1 if some of the job's old file contents were discarded */
	/* The position in the history's journal at which discarding the job's old contents continues. */
	struct past_cursor next;
};
#define RECORD_LOADS 8u

/* The value of record_image.load that marks an old value as part of the load `l`. `is_sheddable` says that the value
 * has file contents which may be discarded. */
static inline uint64_t record_load_mark(const struct record_load *l, bool is_sheddable)
{
	return l->id << 1 | is_sheddable;
}

/* The last occasion on which the history discarded old file contents because one job (a terminal or script) had changed
 * too much data. The history's status reports this event. */
struct record_loss {
	uint64_t date_ns, bytes;
	/* When old contents were last discarded, on the cluster's steady clock, and the history's size limit at that
	 * time. */
	uint64_t steady_ns, bytes_max;
};

enum record_removal { REMOVED_NAME = 1, REMOVED_COLLIDING_NAME = 2 };

/* The main record of the history (m). Like the store's main record (M), it is written at each commit, and is not part
 * of any digest. */
struct record_past {
	uint64_t digest, bytes; /* digest and size of all other records of the history */
	/* Before FS_VERSION_0_4: how many bytes new history points may still use. This is the rate limit of
	 * older/runs.c. */
	uint64_t credit;
	union {
		/* The id of the job (model/past.h) that made the last change. */
		uint64_t owner;
		/* Before FS_VERSION_0_4: when the rate limit `credit` was last refilled. */
		uint64_t credit_ns;
	};
	/* When the newest history point was made, on the cluster's steady clock. */
	uint64_t point_ns;
	/* The last change, if it was made after the newest history point. Otherwise all 0. */
	struct record_stamp pending;
	/* Two flags about the changes since the newest history point.
	 * has_precious: the result of some change is worth keeping, so the next point is not marked as a mere periodic
	 * sample.
	 * has_removal: the bits of enum record_removal, set if a user's job removed a name. */
	uint64_t has_precious, has_removal;
	union {
		struct record_loss loss;
		/* Only protocol versions before FS_VERSION_0_4 use `loads` and `accounts`. */
		struct record_load loads[RECORD_LOADS];
	};
	struct record_account accounts[RECORD_ACCOUNTS];
};
/* The history's contribution to the digest that nodes compare. */
static inline uint64_t record_past_weight(const struct record_past *m)
{
	return m->digest + m->credit + m->pending.index;
}
void record_put_past(struct buf *b, const struct record_past *m);
const char *record_get_past(struct engine_bytes v, struct record_past *m);

/* A point of the history (record p): the state of all files after the log entry in `stamp`. */
struct record_point {
	struct record_stamp stamp;
	uint64_t kind; /* enum past_point_kind */
	/* The next free inode number when this point was made. All inode numbers and content numbers in the point's
	 * tree are lower. */
	uint64_t next_ino;
	/* The highest zone number when this point was made. Each directory that gets its own access rules gets the next
	 * zone number. So the zones with higher numbers did not exist yet at this point. */
	uint64_t last_zone;
	/* The size of the old values that the point keeps, with their journal records. */
	uint64_t bytes;
	/* The log index and the times of the first change after this history point; 0 if there is none yet. */
	uint64_t until_index, until_date_ns, until_steady_ns;
	/* This is 1 if the point was dropped from the history. It cannot be read any more, and its old values are being
	 * removed. */
	uint64_t is_dropped;
	/* The id of the job (model/past.h) that made the change in `stamp`; 0 if it is not known. */
	uint64_t owner;
	/* Two Bloom filters of job ids (past/hidden.c), for the changes between this history point and the next. `jobs`
	 * has the jobs that made these changes. `hidden_jobs` has the jobs for which a file version was overwritten
	 * without being kept in a point. Both are 0 if the first of these changes predates FEATURE_HIDDEN_CHANGES. */
	uint64_t jobs, hidden_jobs;
	/* 1 while the point is a snapshot that has the contents of large files (past/large_files.h). */
	uint64_t is_whole;
	/* The size of the point's images of late chunks, which `bytes` does not include. */
	uint64_t late_bytes;
};
void record_put_point(struct buf *b, const struct record_point *p);
const char *record_get_point(struct engine_bytes v, uint64_t index, struct record_point *p);

/* The name of a history point (record s). Users call a named point a snapshot. */
struct record_point_name {
	uint64_t point, date_ns;
	char name[PAST_NAME_BYTES_MAX + 1]; /* empty if this slot holds no snapshot */
};
void record_put_point_name(struct buf *b, const struct record_point_name *n);
const char *record_get_point_name(struct engine_bytes v, struct record_point_name *n);

/* What the history knows about the old value of a record. The numbers are part of the stored format. */
enum image_state {
	IMAGE_KEPT = 0,
	IMAGE_ABSENT = 1, /* the record did not exist at that time */
	/* The record existed, but the history did not keep its value. For an inode, the attributes are still
	 * available. */
	IMAGE_NOT_KEPT = 2,
	/* The value is missing as with IMAGE_NOT_KEPT, because a user erased it with `raftctl destroy`. */
	IMAGE_DESTROYED = 3,
};

/* A *before-image*: the value that a record had at a history point. Its kind (c, d, i, n or x) is the kind of the
 * original record in lower case. */
struct record_image {
	enum image_state state;
	/* The index of the first log entry after the history point that changed the record. */
	uint64_t first_change;
	/* Only for the old value of a directory entry: when and by whom the name was last removed before the next
	 * history point. All 0 if it was not removed. */
	struct record_stamp removal;
	/* The date of the log entry `first_change`, and the id of the user command that it belongs to. Both are 0 if
	 * the entry did not say which job it came from. */
	uint64_t first_date_ns, first_command;
	/* The id of the job that is charged for the space of this old value, or 0 for none. The id comes from
	 * past_owner_of(), or before FS_VERSION_0_4 from record_load_mark(). The lowest bit is a flag: the value has
	 * file contents that can be discarded. */
	uint64_t load;
	struct engine_bytes value;
	/* The first change to the record was background cleanup, such as continuing an earlier removal. The log entry
	 * of `first_command` performed that cleanup, but the user's command did not cause it. */
	bool is_of_cleanup;
};
void record_put_image(struct buf *b, const struct record_image *image);
const char *record_get_image(struct engine_bytes v, struct record_image *image);

/* A journal record (j) lists one before-image under its history point. It repeats the image's hash and size, so that
 * the image can be deleted without reading it. */
struct record_journal {
	uint64_t weight; /* the hash that the listed before-image contributes to the digest */
	uint64_t bytes;  /* the size of the listed before-image, plus that of this record */
	/* The job that is charged for the old value, copied from record_image.load. It is not stored if it is 0. */
	uint64_t load;
};
void record_put_journal(struct buf *b, const struct record_journal *j);
const char *record_get_journal(struct engine_bytes v, struct record_journal *j);

#endif
