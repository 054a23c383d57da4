/* Decides from the hosts' status reports (report.h) which version a host should have. `raftctl sync` and the commands
 * that show a rollout's status use the same functions. docs/internals/sync.md explains the rules. In all functions,
 * `head` is the listing of the current version of the synced directory. */
#ifndef RFS_SYNC_RULES_H
#define RFS_SYNC_RULES_H

#include "board.h"
#include "tree.h"

/* Whether a failure of the version `id` at the log index `index` no longer counts, because a user later ran `raftctl
 * rollout retry` or `raftctl rollout urgent` for that version. */
bool sync_is_forgiven(const struct sync_order *order, uint64_t id, uint64_t index);
/* Returns why the version `id` failed on host `h`, or NULL if it did not fail there. If the host went down while it was
 * testing the version, that counts as a failure. */
const char *sync_host_failure(const struct sync_host *h, const struct sync_order *order,
                              uint64_t id);
bool sync_is_urgent(const struct sync_board *b, const struct sync_order *order, uint64_t id);
/* Whether the version `id` is rejected, so that hosts in a rolling update must not load it. */
bool sync_is_rejected(const struct sync_board *b, const struct sync_order *order, uint64_t id);
/* Like sync_is_rejected(), but ignores a failure on host `h`. */
bool sync_others_reject(const struct sync_board *b, const struct sync_order *order, uint64_t id,
                        const struct sync_host *h);
/* Whether the version `id` has passed its test on at least one host. */
bool sync_has_passed(const struct sync_board *b, uint64_t id);
/* Whether a host has accepted the version `id` as final. Nothing can reject it afterwards. */
bool sync_is_settled(const struct sync_board *b, uint64_t id);
/* Returns the newest version that passed on some host and is not rejected, or id 0 if there is none. */
struct sync_version sync_newest_passed(const struct sync_board *b, const struct sync_order *order);
/* Whether the host runs a rejected version, and has an earlier version to roll back to. */
bool sync_must_roll_back(const struct sync_board *b, const struct sync_order *order,
                         const struct sync_host *h);
/* Returns the version that the host should have. Id 0 means that the host keeps its current files. */
struct sync_version sync_target(const struct sync_board *b, const struct sync_tree *head,
                                const struct sync_host *h);
/* Whether the rollout of the version `id` has finished successfully, so that a host may accept that version as final
 * (report.settled). */
bool sync_may_settle(const struct sync_board *b, const struct sync_order *order, uint64_t id);
/* Whether other hosts run at least two different versions that are newer than the version on host `h`. That happens if
 * the synced directory changes faster than its versions can be rolled out. */
bool sync_is_outrun(const struct sync_board *b, const struct sync_host *h);
/* Whether any host's report mentions a version that is newer than `v`. A version counts as newer if its id differs from
 * v->id, and its log index is above v->seen. */
bool sync_has_later_version(const struct sync_board *b, const struct sync_version *v);
/* Whether the listing `head` is outdated, because a host's report mentions a newer version. If so, the caller must scan
 * the directory again before it uses the other functions in this file. */
bool sync_head_is_stale(const struct sync_board *b, const struct sync_tree *head);

#endif
