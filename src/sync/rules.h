/* Which version a host should have, as functions of the board. Hosts and the commands for people use the same ones.
 * docs/internals/sync.md gives the reasons. `head` is the present version of the directory. */
#ifndef RFS_SYNC_RULES_H
#define RFS_SYNC_RULES_H

#include "board.h"
#include "tree.h"

/* Whether a person has ordered another try of the version since this failure. */
bool sync_is_forgiven(const struct sync_order *order, uint64_t id, uint64_t index);
/* Why the version has failed on this host, or NULL if it has not. A host that is lost in its test has failed. */
const char *sync_host_failure(const struct sync_host *h, const struct sync_order *order,
                              uint64_t id);
bool sync_is_urgent(const struct sync_board *b, const struct sync_order *order, uint64_t id);
/* Whether hosts that take turns must not load the version. */
bool sync_is_rejected(const struct sync_board *b, const struct sync_order *order, uint64_t id);
/* The same, if the failure on `h` did not count. */
bool sync_others_reject(const struct sync_board *b, const struct sync_order *order, uint64_t id,
                        const struct sync_host *h);
bool sync_has_passed(const struct sync_board *b, uint64_t id); /* on some host */
size_t sync_count_settled(const struct sync_board *b, uint64_t id);
/* The newest version that has passed on some host and is not rejected; id 0: there is none. */
struct sync_version sync_newest_passed(const struct sync_board *b, const struct sync_order *order);
/* Whether the host runs a rejected version, and has an earlier one. */
bool sync_must_roll_back(const struct sync_board *b, const struct sync_order *order,
                         const struct sync_host *h);
/* The version that the host should have; id 0: the host keeps its present files. */
struct sync_version sync_target(const struct sync_board *b, const struct sync_tree *head,
                                const struct sync_host *h);
/* Whether the rollout of the version has ended well. */
bool sync_may_settle(const struct sync_board *b, const struct sync_order *order, uint64_t id);
/* Whether two later versions than that of `h` are in use, as if the directory never rests. */
bool sync_is_outrun(const struct sync_board *b, const struct sync_host *h);
/* Whether a host has seen another version than `v` after v->seen. */
bool sync_has_later_version(const struct sync_board *b, const struct sync_version *v);
/* Whether a report names a later version than `head`. The caller must then scan again before it uses a rule. */
bool sync_head_is_stale(const struct sync_board *b, const struct sync_tree *head);

#endif
