/* Finds out whether a quorum answers this mount, even while no program uses the mount.
 *
 * Five times a second, the monitor sends a small linearizable read. The quorum counts as lost when
 * the cluster has not answered for `patience_ms`. The read waits while the leader applies a long
 * entry, so the leader's report of that counts as an answer too. So do bytes that cross a slow link,
 * and a poor link gets more time.
 *
 * While the renewals of the cache lease show a quorum, the monitor omits most reads, and the silence
 * begins with the first unanswered renewal. A very short `patience_ms` needs all reads, but a leader
 * with many clients does not get them.
 *
 * An election can take longer than that, and must not make writes fail. So the monitor also asks
 * the nodes for their status. While a majority of the voters answers, the monitor waits longer, for
 * up to QUORUM_ELECTIONS election timeouts. */
#ifndef RFS_FUSE_AVAILABLE_QUORUM_H
#define RFS_FUSE_AVAILABLE_QUORUM_H

#include "shell.h"

#define QUORUM_ELECTIONS 4u

struct quorum_monitor;

/* Called when the quorum is lost, and when it answers again. */
typedef void (*quorum_cb)(void *ctx, bool lost);

/* Start to monitor. At first the quorum does not count as lost. Borrows `c` until quorum_stop(). */
struct quorum_monitor *quorum_start(const struct available_shell *shell, struct client *c,
                                    uint64_t patience_ms, quorum_cb cb, void *ctx);
/* Takes `q`. The callback is not called any more. */
void quorum_stop(struct quorum_monitor *q);

/* Record that a quorum has answered another request. On a busy connection, the monitor's own read
 * can wait behind such requests for a long time. */
void quorum_note_answer(struct quorum_monitor *q);

/* Report the quorum as lost now, unless it has answered this monitor. */
void quorum_assume_lost(struct quorum_monitor *q);

/* The data of the last result of FS_OP_STATFS; empty: the quorum has never answered. */
const struct buf *quorum_last_space(const struct quorum_monitor *q);

#endif
