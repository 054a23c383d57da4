/* Frees lingering files (removed, but perhaps still open) when no mount uses them any more (linger_table.h has the
 * rules). Mounts report only to the leader, so that opening a file needs no log entry. The leader proposes FS_OP_FREE,
 * and nothing else frees such a file. So neither an outage nor a wrong system time can free a file too early. */
#ifndef RFS_REPLICA_LINGERING_H
#define RFS_REPLICA_LINGERING_H

#include "../disk/space.h"

struct lingering;

struct lingering *lingering_new(struct core *core, struct changes *changes, struct space *space);
void lingering_free(struct lingering *l); /* call lingering_clear() first */

/* Forget all files and mounts. Call this when this node stops leading. */
void lingering_clear(struct lingering *l);

/* Record a mount's report (FS_OP_IN_USE) of the removed files that it has open, and reply immediately. The caller must
 * have called client_begin_request(). */
void lingering_handle_report(struct lingering *l, struct replica_client *c,
                             const struct wire_request *q);

/* Propose to free the removed files that no mount can have open any more. Call this in each turn of the event loop. */
void lingering_work(struct lingering *l);
uint64_t lingering_wake_ms(const struct lingering *l);
/* Call this for each applied change. */
void lingering_note_applied(struct lingering *l, const struct fs_op *op);

#endif
