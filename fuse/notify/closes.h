/* Tracks the files that other hosts have changed, and for which this mount has yet to raise IN_CLOSE_WRITE.
 *
 * The mount asks the leader in one request whether these files are still open (src/model/writers.h). It asks soon after
 * a change, and then less often. An event is due when the client session that changed a file has closed it since. A
 * file is forgotten when that session no longer has it open for writing. So every change is followed by an event, even
 * if the leader has lost some of the mounts' reports.
 *
 * These functions only decide. notify.c sends the requests. Paths are relative to the mount's root. */
#ifndef RFS_FUSE_NOTIFY_CLOSES_H
#define RFS_FUSE_NOTIFY_CLOSES_H

#include "../../src/base/buf.h"
#include "../../src/model/writers.h"

/* This long after a change, the mount first asks the leader whether the file was closed. */
#define CLOSES_FIRST_MS 25u
/* The mount keeps asking the leader whether files were closed. The time between two queries doubles up to this. */
#define CLOSES_PAUSE_MS 400u
/* For files that stay open and unchanged, the mount asks the leader about at most this many files per second. */
#define CLOSES_HELD_PER_S 4000u
/* The longest time for which the mount delays an IN_CLOSE_WRITE. It delays the event in two cases:
 *   - The client that wrote the file has not reported its open files yet.
 *   - This mount has not yet received all changes that came before the close(2). */
#define CLOSES_DOUBT_MS 250u

struct closes_now {
	uint64_t ms;    /* the current time on a monotonic clock */
	uint64_t index; /* the mount has received all changes up to this log entry */
};

struct closed_file {
	uint64_t ino, parent;
	struct fs_str path;
	/* IN_CLOSE_WRITE could not be raised for this file before, and this is the retry (closes_add_again()). */
	bool is_second_try;
};

struct closes {
	/* The tracked files, in the order of their first change or latest rename. */
	struct pending_close *all;
	size_t n;
	/* How many of the files have stayed open and unchanged for CLOSES_DOUBT_MS. */
	size_t n_held;
	uint64_t held_asked_ms;
	uint64_t pause_ms; /* time to wait before the next query to the leader */
};

/* Record that `session` changed the file in the log entry `index`. Returns false if too many files are tracked.
 *
 * The limit is WRITERS_PAIRS_MAX files that other hosts have changed and still have open. Further files get
 * IN_CLOSE_WRITE after every write. */
bool closes_add(struct closes *c, const struct closed_file *file, uint64_t session, uint64_t index);
/* Call this if IN_CLOSE_WRITE could not be raised for `file`. The event becomes due again with the leader's next
 * answer. */
bool closes_add_again(struct closes *c, const struct closed_file *file);
/* Update the recorded paths after the log entry `index` has renamed the file or directory `to->ino` from
 * `from` to `to->path`. */
void closes_rename(struct closes *c, struct fs_str from, const struct closed_file *to,
                   uint64_t index);

/* Append to `out` the query that asks the leader which files are still open (WRITERS_QUESTION). Returns the number of
 * files in it. Only one query may be unanswered at a time. */
size_t closes_put_question(struct closes *c, uint64_t now_ms, struct buf *out);
/* Process the leader's answer to the latest query, and call `raise` for each file whose IN_CLOSE_WRITE is due. Files
 * that the answer omits count as closed. */
void closes_take_answer(struct closes *c, struct reader answer, struct closes_now now,
                        void (*raise)(void *ctx, const struct closed_file *file), void *ctx);

/* Save and load the tracked files in a handover. closes_load() ignores an incomplete last record. */
void closes_save(const struct closes *c, struct buf *out);
void closes_load(struct closes *c, struct reader saved);
void closes_clear(struct closes *c);

#endif
