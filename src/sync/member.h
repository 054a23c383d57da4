/* Writes one host's report, and the shared files of the board. Each write names the version of the file that it replaces, so
 * a request that arrives after its timeout cannot overwrite a later one.
 *
 * Errors: -EAGAIN: the board has changed; and those of the cluster. */
#ifndef RFS_SYNC_MEMBER_H
#define RFS_SYNC_MEMBER_H

#include "board.h"
#include "settings.h"

struct sync_member {
	const struct sync_settings *s;
	char name[SYNC_NAME_BYTES];
	struct sync_board board; /* without turns, it has no other hosts */
	struct sync_host *self;  /* in `board`; NULL after an error */
	struct buf published;    /* the last report that was written, and the version of its file */
	uint64_t version;
	bool has_joined, is_muted; /* muted: it has lost its right since it has joined */
	/* For join.h: */
	uint64_t asked_session;
	uint64_t
	        repair_end_ms; /* files of the board were deleted, so take no turn before this time */
};

/* Set `err` for an error of the board, and forget m->self. Returns the code. */
int sync_member_fail(struct sync_member *m, int code, struct rfs_err *err);
/* Write the report, unless the board has it already. */
int sync_member_publish(struct sync_member *m, const struct sync_report *r, struct rfs_err *err);
/* Write the report, unless a test has begun or failed since the board was read. That takes a turn. */
int sync_member_claim(struct sync_member *m, const struct sync_report *r, struct rfs_err *err);
/* Send a report with a new failure, and do not wait for the answer. */
void sync_member_warn(struct sync_member *m, const struct sync_report *r);
/* If the whole board was read, renew an outdated shortlist and forget the oldest reports. */
int sync_member_tidy(struct sync_member *m, struct rfs_err *err);
void sync_member_free(struct sync_member *m);

#endif
