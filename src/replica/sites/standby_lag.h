/* Knows how far each standby is behind: a standby that is N ms behind has all changes on its disk that were acknowledged
 * more than N ms ago.
 *
 * A standby measures that with read rounds (reads_last_current()), so it needs no other node's clock. It reports the
 * result with its health. The other nodes add the time since the last report. */
#ifndef RFS_REPLICA_STANDBY_LAG_H
#define RFS_REPLICA_STANDBY_LAG_H

#include "../requests/reads.h"

struct standby_lag;

struct standby_lag *standby_lag_new(struct core *core, const struct reads *reads);
void standby_lag_free(struct standby_lag *sl);

/* Call this regularly. */
void standby_lag_work(struct standby_lag *sl);
void standby_lag_receive(struct standby_lag *sl, raft_id from, const struct wire_health *report);

/* How far the standby `id` is behind, which may be this node. 0: it is no standby, or that is not known. */
uint64_t standby_lag_ms(const struct standby_lag *sl, raft_id id);
/* Whether that number relies on the date of the standby's host. */
bool standby_lag_is_estimate(const struct standby_lag *sl, raft_id id);
/* See replica_last_current(). */
struct clock_moment standby_lag_last_current(const struct standby_lag *sl);
void standby_lag_get_status(const struct standby_lag *sl, struct wire_member *m);

#endif
