/* Decides when the edits of a directory are finished, so that its files form a version. */
#ifndef RFS_SYNC_EDITS_H
#define RFS_SYNC_EDITS_H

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
	uint64_t ask_ms;
	bool is_restless; /* the last review has ended a wait although the files kept changing */
	/* The last files that were written. Their programs may not have finished. */
	struct sync_write {
		uint64_t session, ino;
	} writes[SYNC_WRITES];
};

/* Returns whether the event changes the version. */
bool sync_edits_note(struct sync_edits *d, const struct wire_event *e);
/* While edits are pending, call sync_edits_review() at this time. It ends the wait, or sets a later time. */
uint64_t sync_edits_due_ms(const struct sync_edits *d);
void sync_edits_review(struct sync_edits *d);
/* Whether `head`, the last listing of the directory, may get its first test. If not, edits are pending. */
bool sync_edits_are_finished(struct sync_edits *d, const struct sync_tree *head);

#endif
