/* Decides when the edits of a directory are finished, so that its files form a version. They are finished when
 *
 *   - the directory has been unchanged for the quiet time, or has kept changing for SYNC_QUIET_TIMES_MAX of them,
 *   - the last files that were written are closed, or a minute has passed, and
 *   - no bulk command is at work in the directory (bulk_wait.h).
 *
 * The agent asks the leader for bulk commands twice. Before a listing it names the inodes of the last events, which saves
 * useless listings. Before a test it names all inodes of the listing, which needs no events.
 * An urgent order ends the wait for the writers that began before it. */
#ifndef RFS_SYNC_EDITS_H
#define RFS_SYNC_EDITS_H

#include "bulk_wait.h"
#include "report.h"
#include "settings.h"

#define SYNC_WRITES 16u
/* Files that keep changing are read after this many quiet times. */
#define SYNC_QUIET_TIMES_MAX 10u

struct sync_edits {
	const struct sync_settings *s;
	bool are_pending; /* the directory has changes that the agent should not read yet */
	char awaited[SYNC_MESSAGE_BYTES]; /* for people: who is still writing, or "" */

	uint64_t first_ms, last_ms; /* of the pending changes */
	uint64_t first_index;
	uint64_t ask_ms;
	bool is_restless; /* the last review has ended a wait although the files kept changing */
	/* The last files that were written. Their programs may not have finished. */
	struct sync_write {
		uint64_t session, ino, parent;
	} writes[SYNC_WRITES];

	struct sync_bulk_wait bulk;
	bool has_given_up;     /* the last review has ended a wait although a command was at work */
	uint64_t resume_ms;    /* after that, no new wait for commands begins before this time */
	uint64_t finished_id;  /* the last version that was found finished */
	uint64_t urgent_index; /* of the last urgent order */
	uint64_t order_ino;    /* the directory, if it may have a new order; otherwise 0 */
};

/* Returns whether the event changes the version. */
bool sync_edits_note(struct sync_edits *d, const struct wire_event *e);
/* While edits are pending, call sync_edits_review() at this time. It ends the wait, or sets a later time. */
uint64_t sync_edits_due_ms(const struct sync_edits *d);
void sync_edits_review(struct sync_edits *d);
/* Whether a bulk command is making the pending edits. This does not wait for the quiet time. */
bool sync_edits_find_command(struct sync_edits *d);
/* Whether `head`, the last listing of the directory, may get its first test. If not, edits are pending. */
bool sync_edits_are_finished(struct sync_edits *d, const struct sync_tree *head);

#endif
