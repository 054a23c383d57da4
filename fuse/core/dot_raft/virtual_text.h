/* The contents of the files in .raft/; see virtual.h. */
#ifndef RFS_FUSE_VIRTUAL_TEXT_H
#define RFS_FUSE_VIRTUAL_TEXT_H

#include "../state/mount_state.h"
#include "../../../src/client/survey.h"

/* Write the leader as "ID HOST:PORT", or "none". `s` contains the answers of all nodes. */
void virtual_put_leader(const struct survey *s, struct buf *b);
void virtual_put_members(const struct survey *s, struct buf *b);
void virtual_put_status(const struct mount *m, const struct survey *s, uid_t reader, struct buf *b);
/* A user sees the names of files only in the failures of that user's own requests. */
void virtual_put_last_error(const struct mount *m, uid_t reader, struct buf *b);

/* Append since when the mount's reads are stale, as "2026-01-31T23:59:59Z". Returns false, and
 * appends nothing, if they are not stale. With read=local they are always stale. */
bool virtual_put_stale_since(const struct mount *m, struct buf *b);

#endif
