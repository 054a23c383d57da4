/* Lets a mount keep a file's cached contents across its own changes (docs/internals/leases.md, "Own changes").
 *
 * A mount gives up the inode before it sends a change. It sets the contents aside, together with their version. The
 * reply turns them into the contents of the new version. They answer reads again when the leader grants the inode with
 * exactly that version. */
#ifndef RFS_CLIENT_OWN_CHANGES_H
#define RFS_CLIENT_OWN_CHANGES_H

#include "../../wire/codec.h"

struct cache;

/* Call this before the cache drops the objects that the change `op` touches. */
void own_changes_begin(struct cache *c, const struct fs_op *op);
/* Call this with each reply to `op`, before the cache gets the reply's inodes.
 *
 * A rename, a link and new attributes leave the cached contents as they are. If the leader does not know
 * which version a write has replaced, the cache keeps only the written bytes. */
void own_changes_take_reply(struct cache *c, const struct fs_op *op,
                            const struct wire_reply *reply);

#endif
