/* A model of what happens to the locks of a suspended session (docs/internals/mount-design.md). It covers all loads.
 *
 * A suspended lock is *contested* once another session holds a conflicting lock. The heir of the session must get exactly
 * the locks whose owners have no contested lock of that file, except those that an administrator has broken. Before protocol
 * version 10, all owners of a session share that fate, and a change of the file contests its locks too. */
#ifndef RFS_SIM_WATCH_SESSIONS_H
#define RFS_SIM_WATCH_SESSIONS_H

#include "sim.h"

enum lock_fate {
	LOCK_IS_SAFE,
	LOCK_IS_SUSPENDED, /* and not contested so far */
	LOCK_IS_LOST,      /* it was contested or broken, or its session has ended for good */
};

struct sessions_watch *watch_sessions_new(void);
void watch_sessions_free(struct sessions_watch *w);
/* Call this when the reference store has applied a command, before the loads check it. */
void watch_sessions_applied(struct sim *s, const struct store_cmd *cmd,
                            const struct fs_result *res);

/* What has become of the lock `l`, which was granted in the session l->session. This also works for a lock that a mount
 * has granted itself. It ignores unlocks, and breaks while the session was open. Without l->owner, the loss of any
 * lock of that session and file counts. */
enum lock_fate watch_sessions_fate(struct sim *s, const struct fs_lock *l);
/* Whether the cluster uses a protocol version whose changes have no fence (src/model/fence.h). */
bool watch_sessions_lack_fences(const struct sim *s);
/* Whether a break has removed a lock of this file at such a version. Its holder may have gone on writing. */
bool watch_sessions_had_unfenced_break(const struct sim *s, uint64_t ino);
/* These two know only the sessions that have been suspended or ended. Any other number counts as open. */
bool watch_sessions_is_open(const struct sim *s, uint64_t session);
bool watch_sessions_has_ended(const struct sim *s, uint64_t session); /* without an heir */
/* For how long the cluster may keep the nameless files of a mount that is gone; 0: no mount is gone. */
uint64_t watch_sessions_keep_files_us(const struct sim *s);
/* Returns the last heir of `session`, or `session` itself if it has none. */
uint64_t watch_sessions_heir(const struct sim *s, uint64_t session);

#endif
