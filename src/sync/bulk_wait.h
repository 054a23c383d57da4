/* Decides from the leader's answers how long an agent waits for bulk commands (model/bulk.h). It does no I/O.
 *
 * The wait ends when no command is at work. The agent gives up after BULK_WAIT_MS_MAX, and also when one command follows
 * another without a gap, as in a shell loop. */
#ifndef RFS_SYNC_BULK_WAIT_H
#define RFS_SYNC_BULK_WAIT_H

#include "../model/bulk.h"

#define SYNC_BULK_SERIES_MAX 8u /* the most commands in one wait */

/* Zero: the agent does not wait. */
struct sync_bulk_wait {
	bool is_on;
	uint64_t since_ms;
	unsigned n_commands;
	struct bulk_answer command; /* the last of them */
	uint64_t command_since_ms;
};

/* Returns the time of the next question, or 0 if the wait is over. */
uint64_t sync_bulk_wait_step(struct sync_bulk_wait *w, const struct bulk_answer *a,
                             uint64_t now_ms);

#endif
