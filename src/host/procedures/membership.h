/* The checks and waits around the requests that add, promote and remove a member. They run on any host.
 *
 * A removal also locks out the node's host. If that host may know the key of the certificate authority, the cluster
 * replaces the authority. The steps are membership_await_others(), membership_confirm_removal(), the request
 * WIRE_ADMIN_REMOVE, and membership_finish_removal(). */
#ifndef RFS_HOST_PROCEDURES_MEMBERSHIP_H
#define RFS_HOST_PROCEDURES_MEMBERSHIP_H

#include "../../base/dialog.h"
#include "../../cluster/admin.h"
#include "../../status/catch_up.h"

/* A removal stops the cluster until a majority of the remaining voters is up, so wait for that. Error: RFS_ENOQUORUM. */
[[nodiscard]] int membership_await_others(struct cluster *c, raft_id id, struct failure *f);
/* Warn that removing node `id` locks out its host, and may invalidate the tokens that are unused at the date `now_s`.
 * Error: -ECANCELED. `r` gets the roster, because this host may be unable to connect afterwards, with the generation
 * that it will have then. It is empty if the leader does not send it within a few seconds. Always free it. */
[[nodiscard]] int membership_confirm_removal(struct cluster *c, const struct dialog *d, raft_id id,
                                             int64_t now_s, struct roster *r, struct failure *f);
/* If a rebuild of the removed node was interrupted, its certificate is still valid, so revoke it. A failure has a remedy. */
[[nodiscard]] int membership_finish_removal(struct cluster *c, const struct roster *r, raft_id id,
                                            struct failure *f);

/* Wait until the leader reaches the learner `id`. Otherwise it would only note a promotion, and make it whenever the
 * learner returns. Error: RFS_ENOQUORUM. */
[[nodiscard]] int membership_await_learner(struct cluster *c, raft_id id, struct failure *f);
/* Wait until the node of the request `added` has all data, and the vote if it is to get one. There is no time limit
 * while the node makes progress. `show` is as host_caller.on_catch_up. Error: RFS_ENOQUORUM. */
[[nodiscard]] int
membership_await_catch_up(struct cluster *c, const struct wire_admin *added, struct failure *f,
                          void (*show)(void *ctx, raft_id id, const struct catch_up *progress),
                          void *ctx);

#endif
