/* Decides how long the cluster keeps a suspended session for its client's return (docs/internals/mount-design.md). A new
 * leader begins these times again. */
#ifndef RFS_REPLICA_SUSPENSIONS_H
#define RFS_REPLICA_SUSPENSIONS_H

#include "changes.h"
#include "session_table.h"

/* The time for the stored replies and the locks. They take little space, and block nobody. */
#define SUSPENSION_LONG_MS (24ull * 3600 * 1000)
/* The time for files without a name, which can be large. Also the time in which a client can repeat the request that
 * has resumed its session. */
#define SUSPENSION_SHORT_MS 50000u
/* Beyond this number, the session that was suspended first ends early. */
#define SUSPENSIONS_MAX 8192u

/* The caller sets the first two members, and zeroes the rest. Only a leader may use the functions. */
struct suspensions {
	struct core *core;
	struct changes *changes;
	struct session_table table;
};

/* Add the suspended sessions of the state machine, which must have applied all entries of earlier terms. */
void suspensions_load(struct suspensions *su);
void suspensions_clear(struct suspensions *su);
/* Call this for each operation that has opened, suspended or ended a session. */
void suspensions_note_applied(struct suspensions *su, const struct fs_op *op);
/* Propose the end of what has been kept for long enough. Call this regularly. */
void suspensions_expire(struct suspensions *su);

#endif
