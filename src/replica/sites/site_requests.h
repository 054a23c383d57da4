/* Executes the requests of `raftctl switchover`, `takeover` and `prefer`. docs/internals/splits.md explains the design.
 *
 * Each request names the desired result, so a client that got no reply can safely retry it. */
#ifndef RFS_REPLICA_SITE_REQUESTS_H
#define RFS_REPLICA_SITE_REQUESTS_H

#include "../members/members.h"
#include "standby_lag.h"

struct peer_health;
struct site_requests;

struct site_requests *site_requests_new(struct core *core, const struct peer_health *health,
                                        struct members *members, const struct standby_lag *lag);
void site_requests_free(struct site_requests *sr);

/* Handle a switchover, takeover or prefer request. Returns false, and does nothing, if `ask` is of any other kind. The
 * caller must have called client_begin_request(). */
bool site_requests_handle(struct site_requests *sr, struct replica_client *c,
                          const struct wire_admin *ask);
/* Continue a pending switchover. Call this in each turn of the event loop. The switchover waits while
 * `may_change_members` is false. Pass false while a new voter may not have received the key of the certificate
 * authority yet. */
void site_requests_work(struct site_requests *sr, bool may_change_members);
/* Fail the pending switchover request, if any, with the error `code`. Call this before site_requests_free(). */
void site_requests_fail_all(struct site_requests *sr, int code);

#endif
