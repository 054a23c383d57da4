/* Uses the nodes' status replies to find how far each standby lags, and which standbys would become the voters in a
 * takeover or a switchover (docs/internals/splits.md). */
#ifndef RFS_CLIENT_HEALTH_STANDBYS_H
#define RFS_CLIENT_HEALTH_STANDBYS_H

#include "view.h"

#define STANDBYS_LATE_MS 60000u /* warn about a standby that lags by this much or more */

/* The replication lag of a standby: the standby has all changes that were acknowledged more than `ms` ago. If
 * `is_known` is false, `ms` is only a lower bound of the lag, and may be 0. */
struct standby_age {
	uint64_t ms;
	bool is_known;
	/* The standby's host was rebooted, so `ms` was computed from the system time instead of the monotonic clock.
	 * `ms` is too low if the system time was set back. */
	bool is_estimate;
};

/* Whether node `id` is a standby. */
bool standbys_include(const struct survey *s, raft_id id);
struct standby_age standbys_age_of(const struct survey *s, raft_id id);
/* Append a text such as "0.4 s behind" or "at least 75 s behind". */
void standbys_put_age(struct standby_age age, struct buf *out);
/* Append a warning if any standby lags by STANDBYS_LATE_MS or more. This is a warning_fn (warnings.h). */
bool standbys_put_late(const struct survey *s, struct buf *out);
/* Check whether the standby `id` could work as a voter: it needs a healthy disk, intact data, and reliable links to the
 * other standbys (wire/fitness.h). If it could not, returns -EAGAIN. The error message has no subject, so the caller
 * must put the node's name before it. */
[[nodiscard]] int standbys_check_fitness(const struct view *v, raft_id id, struct rfs_err *err);
/* Append a warning if a standby seems healthy, but fails standbys_check_fitness(). This is a warning_fn
 * (warnings.h). */
bool standbys_put_unfit(const struct survey *s, struct buf *out);

/* Whether the member `m` is allowed to take over the cluster: it is a standby, or an unfinished switchover is making it
 * a voter. `m` is one of st->members, or NULL. raft_conf_may_take_over() applies the same rule to a Raft
 * configuration. */
bool standbys_may_take_over(const struct wire_status *st, const struct wire_member *m);
/* Whether the node that sent the status `st` is in the middle of a switchover. During a switchover, Raft uses a joint
 * configuration of the old and the new voters. `st` may be NULL. */
bool standbys_are_switching(const struct wire_status *st);
/* Returns the survey entry of the standby with the newest intact data, or NULL if no such standby responded. */
const struct survey_node *standbys_find_newest(const struct survey *s);
/* Build the takeover request in `ask`, and return the node to send it to: the standby with the newest intact data. The
 * caller must also check refusal_of_recovery(). Returns NULL after an error:
 *   -ENOENT        the cluster has no standby
 *   -EBUSY         the nodes that respond were removed from the cluster
 *   RFS_ENOQUORUM  no standby with intact data responds */
const struct survey_node *standbys_plan_takeover(const struct survey *s, struct wire_admin *ask,
                                                 struct rfs_err *err);
/* Build in `ask` a switchover request, which makes the standbys the voters. The `n` standbys in `without` are left
 * out. */
void standbys_plan_switchover(const struct survey *s, const raft_id *without, size_t n,
                              struct wire_admin *ask);
/* Whether the takeover or switchover `ask` is complete: a leader responded, all members that `ask` names are voters,
 * and no membership change is in progress. */
bool standbys_have_votes(const struct survey *s, const struct wire_admin *ask);

#endif
