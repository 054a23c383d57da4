/* Reports the locks that programs have lost, in the log and in .raft/status. */
#ifndef RFS_FUSE_LOST_LOCKS_H
#define RFS_FUSE_LOST_LOCKS_H

#include "../state/mount_state.h"

void lost_locks_note_grant(const struct request *r, struct held_lock *l);
/* Call this when a program releases `l`. If no leader has answered for a whole session timeout, the lock may have
 * expired while the program relied on it. This function then reports a possible loss. The report cannot wait for the
 * leader, because the mount forgets a released lock. */
void lost_locks_note_release(struct mount *m, struct held_lock *l);
/* Report the loss of `l`, unless that was done before. */
void lost_locks_report(struct mount *m, struct held_lock *l);

/* Count the lost locks whose files are still open. Their programs get ESTALE until they are restarted.
 *
 * A lock counts until its program unlocks or closes the file, also across a handover.
 *
 * The result also describes the first of these locks. `raftctl status` shows that text only to the roles admin and
 * node, and to the mount's own certificate. */
struct wire_lost_locks lost_locks_find_open(const struct mount *m);

/* Append the lines about lost locks to .raft/status. Only root and the user of raftfs get the names of the files and
 * programs; other readers get only the count. */
void lost_locks_put_status(const struct mount *m, uid_t reader, struct buf *b);

#endif
