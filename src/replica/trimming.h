/* The leader's care for the history (model/past.h): it turns the history on in a new cluster, and drops
 * points, so that the history stays within its limits and gives way when the disks become full. */
#ifndef RFS_REPLICA_TRIMMING_H
#define RFS_REPLICA_TRIMMING_H

#include "changes.h"
#include "space.h"

struct trimming;

/* Free the returned struct with free(). */
struct trimming *trimming_new(struct core *core, struct changes *changes, struct space *space);
/* Call this at the start if the node has neither log entries nor data: the cluster may then be new. */
void trimming_note_empty(struct trimming *t);
void trimming_note_applied(struct trimming *t, const struct store_cmd *cmd);

/* Call this before changes_propose(), and again at trimming_wake_ms() at the latest. */
void trimming_work(struct trimming *t);
uint64_t trimming_wake_ms(const struct trimming *t);

#endif
