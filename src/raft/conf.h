/* Quorums, and computations with configurations.
 *
 * Every decision of a Raft cluster asks the same question: what is the largest value that a
 * majority of the voters has reached? While the configuration is joint, a majority of each half is
 * needed (section 6). */
#ifndef RFS_RAFT_CONF_H
#define RFS_RAFT_CONF_H

#include "raft.h"

/* Returns a value of member `id`, such as its match index, its confirmed read round or its vote. */
typedef uint64_t (*raft_value_fn)(const void *ctx, raft_id id);

/* The largest v such that a quorum of `c` has a value of at least v; 0 if `c` has no voters. */
uint64_t raft_conf_quorum(const struct raft_conf *c, raft_value_fn value, const void *ctx);

/* Whether node `id` is a voter, and remains one when a joint configuration ends. */
bool raft_conf_stays_voter(const struct raft_conf *c, raft_id id);

/* Whether node `id` is a standby, or a switchover that has not finished makes it a voter. */
bool raft_conf_may_take_over(const struct raft_conf *c, raft_id id);

/* Returns NULL, or the reason why the configuration `c` is not valid. */
const char *raft_conf_fault(const struct raft_conf *c);
bool raft_conf_same(const struct raft_conf *a, const struct raft_conf *b);

/* The first step of a change from configuration `from` to `to`: a joint configuration, or `to`
 * itself if both have the same voters. Returns false if it would have too many members. */
bool raft_conf_enter(struct raft_conf *out, const struct raft_conf *from,
                     const struct raft_conf *to);
/* The second step of a change: the configuration that follows the joint configuration `joint`. */
void raft_conf_leave(struct raft_conf *out, const struct raft_conf *joint);

/* Write each member's id to `ids`, once: voters, old voters, learners. Returns how many. */
size_t raft_conf_members(const struct raft_conf *c, raft_id ids[3 * RAFT_MEMBERS_MAX]);

#endif
