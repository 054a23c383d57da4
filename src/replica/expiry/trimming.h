/* The leader drops points of the history (model/past.h), so that the history stays within its limits.
 *
 * The history also gives way if that can end the rejection of changes due to full disks. So neither one full
 * disk of three nor a full witness shortens it. First half of the history is dropped, and the rest if that has not
 * made room in time. Meanwhile, clients send their changes again instead of getting ENOSPC. */
#ifndef RFS_REPLICA_TRIMMING_H
#define RFS_REPLICA_TRIMMING_H

#include "../disk/space.h"

struct trimming;

struct trimming *trimming_new(struct core *core, struct changes *changes, struct space *space);
void trimming_free(struct trimming *t);
void trimming_note_applied(struct trimming *t, const struct fs_op *op);

/* Whether the disks are full, but dropped points may soon have freed enough space. */
bool trimming_makes_room(struct trimming *t);
/* A change was rejected with ENOSPC: log what only users can free, the named points or the witness's disk. */
void trimming_explain_refusal(struct trimming *t);

/* Call this before changes_propose(), and again at trimming_wake_ms() at the latest. */
void trimming_work(struct trimming *t);
uint64_t trimming_wake_ms(const struct trimming *t);

#endif
