/* What the answers of the nodes say about the standbys: how old their data is, and which of them a takeover or a
 * switchover would make the voters (docs/internals/sites.md). */
#ifndef RFS_CLIENT_HEALTH_STANDBYS_H
#define RFS_CLIENT_HEALTH_STANDBYS_H

#include "view.h"

#define STANDBYS_LATE_MS 60000u /* a standby that is further behind gets a warning */

/* A standby has all changes that were acknowledged more than `ms` ago. Without is_known, `ms` is only the least that
 * the age can be, and may be 0. */
struct standby_age {
	uint64_t ms;
	bool is_known;
	bool is_estimate; /* too low if the standby's date was set back: see wire_member */
};

/* Whether node `id` is a standby. */
bool standbys_include(const struct survey *s, raft_id id);
struct standby_age standbys_age_of(const struct survey *s, raft_id id);
/* Append words such as "0.4 s behind" or "at least 3 hours behind". */
void standbys_put_age(struct standby_age age, struct buf *out);
/* A warning_fn for the standbys that are further behind than STANDBYS_LATE_MS. */
bool standbys_put_late(const struct survey *s, struct buf *out);
/* Check whether the standby `id` could vote together with the other standbys, by the rule of wire/fitness.h. Error:
 * -EAGAIN; the message continues a sentence that begins with the node's name. */
int standbys_check_fitness(const struct view *v, raft_id id, struct rfs_err *err);
/* A warning_fn for standbys that seem to work, but fail that check. */
bool standbys_put_unfit(const struct survey *s, struct buf *out);

/* Whether `m`, a member in `st` or NULL, is a standby, or an unfinished switchover makes it a voter. This is
 * raft_conf_may_take_over() for a status. */
bool standbys_may_take_over(const struct wire_status *st, const struct wire_member *m);
/* Whether the node with the status `st`, which may be NULL, is in the joint configuration of a switchover. */
bool standbys_are_switching(const struct wire_status *st);
/* Returns the answer of the standby with the newest intact data, or NULL. */
const struct survey_node *standbys_find_newest(const struct survey *s);
/* Build the request for the node of standbys_find_newest(), which it returns. The caller must also check
 * refusal_of_recovery(). Returns NULL after an error: -ENOENT: the cluster has no standby; -EBUSY: the nodes that answer were removed;
 * RFS_ENOQUORUM: no standby
 * with intact data answers; RFS_EVERSION: its release cannot take over. */
const struct survey_node *standbys_plan_takeover(const struct survey *s, struct wire_admin *ask,
                                                 struct rfs_err *err);
/* Build the request that makes the standbys the voters, except for the `n` standbys in `without`. */
void standbys_plan_switchover(const struct survey *s, const raft_id *without, size_t n,
                              struct wire_admin *ask);
/* Whether a leader has answered, all members that `ask` names are voters, and no change of the members is under way. */
bool standbys_have_votes(const struct survey *s, const struct wire_admin *ask);

#endif
