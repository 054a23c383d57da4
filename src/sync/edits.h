/* Decides when a *burst* of changes to the synced directory is over, so that its files can be rolled out as a version.
 * The decision depends only on the changes, and not on the program that makes them.
 *
 * A copy keeps reaching files that it had not changed yet: it makes *progress*. A list that never rests changes the
 * same files again. So a burst ends when the changes pause, or when they have made no progress for a while. A file that
 * is still open for writing delays the end, and `raftctl rollout urgent` forces it. */
#ifndef RFS_SYNC_EDITS_H
#define RFS_SYNC_EDITS_H

#include "report.h"
#include "settings.h"

#define SYNC_WRITES 16u
#define SYNC_NAMES  65536u
/* A burst ends once it has made no progress for SYNC_QUIET_TIMES_MAX * --quiet-time. */
#define SYNC_QUIET_TIMES_MAX 10u

struct sync_edits {
	const struct sync_settings *s;
	/* A burst is under way, so the agent must not read the directory yet. Call sync_edits_review() at `due_ms`. */
	bool are_pending;
	uint64_t due_ms;
	bool is_restless; /* the last burst was ended although the files kept changing */
	/* For users: why the agent waits longer than usual, such as "a file is still open for writing"; or "". */
	char awaited[SYNC_MESSAGE_BYTES];

	/* The current burst, or the last one. */
	struct sync_burst {
		uint64_t first_ms, progress_ms, last_ms;
		uint64_t first_index, progress_index;
		/* For each hash of a path, how far the burst has got with that name (enum stage in edits.c). The burst
		 * makes progress whenever the sum of the stages' weights exceeds its earlier maximum. */
		uint8_t stages[SYNC_NAMES];
		uint32_t sum, sum_max;
		unsigned stalls; /* pauses that exceeded --quiet-time, but did not end the burst */
		/* The most recently written files. The programs that wrote them may still have them open. */
		struct sync_write {
			uint64_t session, ino;
		} writes[SYNC_WRITES];
		bool was_filling; /* the last review found a file that is open since the burst reached it */
		/* The inode of the synced directory, if it may have a new request of `raftctl rollout urgent`; or 0. */
		uint64_t order_ino;
	} burst;
};

/* Record a watch event. Returns false if the event does not affect the synced files. */
bool sync_edits_note(struct sync_edits *d, const struct wire_event *e);
/* The agent has listed the directory at the log index `index`, but has missed the events before it. The listing may
 * show half of a copy, so wait briefly for further events. */
void sync_edits_suspect(struct sync_edits *d, uint64_t index);
/* Clear d->are_pending, or move d->due_ms. May query the leader. */
void sync_edits_review(struct sync_edits *d);
/* Whether the agent may test the version that it has listed last. */
bool sync_edits_are_finished(const struct sync_edits *d);

#endif
