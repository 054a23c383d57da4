/* The progress of a node that is catching up with the cluster. */
#ifndef RFS_RAFTCTL_CORE_CATCH_UP_H
#define RFS_RAFTCTL_CORE_CATCH_UP_H

#include "../../client/survey.h"

#define CATCH_UP_TEXT_BYTES 128

struct catch_up {
	/* If this is set, `done` and `total` count the bytes of a Raft snapshot. Otherwise they count log entries. */
	bool is_snapshot;
	/* `total` is 0 if it is not known. For a Raft snapshot, it is an estimate. */
	uint64_t done, total;
	bool is_moving; /* entries are crossing a slow link to the node */
};

struct catch_up catch_up_of(const struct survey *s, raft_id id);
/* Write a text such as "received 120.0 MiB of about 800.0 MiB (15 %)". Returns `out`. */
const char *catch_up_describe(const struct catch_up *c, char out[CATCH_UP_TEXT_BYTES]);

/* Shows a node's progress on standard error while a command waits for it. On a terminal, one line is updated in place.
 * A file or pipe gets a new line every few seconds. A short wait shows nothing. Initialize this struct with zeros. */
struct catch_up_display {
	uint64_t next_ms;
	bool has_line; /* the terminal shows a progress line now */
};
void catch_up_show(struct catch_up_display *d, raft_id id, const struct catch_up *c);
/* Erase the progress line from the terminal. Call this before printing anything else. */
void catch_up_hide(struct catch_up_display *d);

#endif
