/* Describes which changes `raftctl undo` is asked to undo. */
#ifndef RFS_HISTORY_UNDO_UNDO_REQUEST_H
#define RFS_HISTORY_UNDO_UNDO_REQUEST_H

#include "../reading/gaps.h"
#include "undo.h"

struct undo_request {
	struct undo u;
	struct history_spans *spans;
	/* Undo only the changes at or below this key. NULL: undo those of all keys. */
	const char *key;
	bool is_job;
	/* If not 0, undo only the changes after this log index. */
	uint64_t cut_index;
	struct history_found part; /* the changes to undo */
	/* Only if `key` is set: all changes of the command, also those outside `key`. */
	struct history_found all;
	/* Only for --job: the changes made by earlier runs of `raftctl undo` that already undid parts of the job. */
	struct history_found undos;
	/* The command was part of a script or loop that also ran other commands. */
	bool is_of_job;
	/* An example of a key that the command changed but that this undo leaves alone, or NULL. */
	const char *left_key;
	struct history_gap gap;
	enum history_loss loss;
};

/* Check that the history has the versions before the changes in r->part, and read the old and the present tree into
 * r->u. Returns an exit code. */
int undo_read_request(struct undo_request *r);
void undo_request_free(struct undo_request *r);

#endif
