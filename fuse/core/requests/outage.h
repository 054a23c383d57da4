/* Decides what happens to a request that gets no answer (docs/internals/mount-design.md). Normally it keeps waiting.
 *
 * While a request waits under the kernel's lock of a directory, the kernel queues other calls behind it, and not even
 * SIGKILL ends those. So the mount moves the wait to the permission check of the top directory, which holds no lock:
 *   - A call that will lock a directory for a change stays at that check.
 *   - Any other call passes the check, because it may lead to .raft/. If it then looks up a name that the kernel does
 *     not have, it gets ESTALE. The kernel repeats the call, and the repetition stays at the check.
 * Without default_permissions the kernel makes no such check, and each call waits where it is. So does a call that /proc
 * does not show. These functions only decide. */
#ifndef RFS_FUSE_OUTAGE_H
#define RFS_FUSE_OUTAGE_H

#include "../state/mount_state.h"

#define OUTAGE_MS_MIN 1000u /* no call takes this long in a healthy cluster */

enum outage_verdict {
	OUTAGE_WAIT,
	OUTAGE_GIVE_UP,     /* end the request as if it had timed out */
	OUTAGE_REPEAT_CALL, /* reply ESTALE */
};

/* Call this regularly for each unanswered request. It may read /proc. */
enum outage_verdict outage_judge(struct request *r);
/* Call this when `r` ends with `code`, before the kernel gets the reply. */
void outage_note_end(const struct request *r, int code);

/* Whether `r` has taken so long that it must have waited for an outage. */
bool outage_has_delayed(const struct request *r);
/* Whether the leader has been silent for OUTAGE_MS_MIN, or has never answered. */
bool outage_lasts(const struct mount *m);
/* Whether the nodes refuse this host for good. That is no outage, so requests fail with EACCES. */
bool outage_is_refusal(const struct mount *m);

#endif
