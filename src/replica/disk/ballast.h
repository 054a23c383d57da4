/* The *ballast* is a few files that hold disk space for the log.
 *
 * A file system that overwrites in place keeps the rest of the current segment for the log, whatever other programs
 * write. One that copies on write keeps nothing: a node could not even vote. There, the node deletes a file of its
 * ballast whenever the log waits for space. It deletes one at a time, because another program may take the space first.
 *
 * No guarantee depends on the ballast. Deleting it frees nothing while a snapshot of the file system has it. */
#ifndef RFS_REPLICA_BALLAST_H
#define RFS_REPLICA_BALLAST_H

#include "../core/core.h"

struct ballast;

struct ballast *ballast_new(struct core *core); /* counts the files */
void ballast_free(struct ballast *b);           /* after the end of its job */

/* Call this regularly while the disk has plenty of room. */
void ballast_restore(struct ballast *b, uint64_t reserve_bytes);
/* Call this regularly while the log waits for space. */
void ballast_release(struct ballast *b);
/* Whether a log that waits may soon get space from the ballast. */
bool ballast_may_help(const struct ballast *b);

#endif
