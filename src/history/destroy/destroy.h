/* Erases the values of a key from the replicated state, with the operations PAST_TRACE, PAST_DRAIN, PAST_DESTROY and
 * SCRUB (docs/internals/past.md, "Destroying"). This code does no I/O itself: it sends the operations through a
 * callback. After a failure, it is safe to start again with a new struct destruction. */
#ifndef RFS_HISTORY_DESTROY_DESTROY_H
#define RFS_HISTORY_DESTROY_DESTROY_H

#include "destruction.h"

/* destroy_find() finds the files to destroy, and changes nothing. destroy_execute() then destroys their values. Both
 * return 0, or the error of an operation. */
int destroy_find(struct destruction *f);
int destroy_execute(struct destruction *f);
void destroy_free(struct destruction *f);

/* One step of destroy_execute(): find the inode and content numbers of old contents that have no name anywhere in the
 * history. No user can read them, but any of them may contain the destroyed value. Only the records that were saved up
 * to the log index *upto may be erased. The caller frees the result. */
struct destroy_numbers destroy_find_nameless(struct destruction *f, uint64_t *upto);

#endif
