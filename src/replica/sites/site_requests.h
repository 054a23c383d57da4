/* Carries out the requests of `raftctl switchover`, `takeover` and `prefer`. docs/internals/sites.md gives the reasons.
 *
 * Each request names the desired result, so a client that got no answer can safely repeat it. */
#ifndef RFS_REPLICA_SITE_REQUESTS_H
#define RFS_REPLICA_SITE_REQUESTS_H

#include "../members/members.h"
#include "../members/settings.h"
#include "standby_lag.h"

struct peer_health;
struct site_requests;

struct site_requests *site_requests_new(struct core *core, const struct peer_health *health,
                                        struct members *members, const struct settings *settings,
                                        const struct standby_lag *lag);
void site_requests_free(struct site_requests *sr);

/* Call client_begin_request() before. Returns false, and does nothing, if `ask` is another request. */
bool site_requests_handle(struct site_requests *sr, struct replica_client *c,
                          const struct wire_admin *ask);
/* Call this in each turn. Without `may_change_members`, a switchover waits, because a new voter may lack the key of the
 * authority. */
void site_requests_work(struct site_requests *sr, bool may_change_members);
/* End a waiting request with the error `code`. Call this before site_requests_free(). */
void site_requests_fail_all(struct site_requests *sr, int code);

#endif
