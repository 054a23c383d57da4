/* Requests that change the *roster*, the list of the hosts that may connect. They come from hosts that join or leave,
 * and from administrators.
 *
 * Every request is handled in the same way. The leader carries it out on a copy of the applied roster. If the copy then
 * differs, the leader proposes it and answers "try again". When the client retries, the roster already has the change,
 * so the leader sends the final answer. So no request waits in the leader, and a new leader can complete any
 * request. */
#ifndef RFS_REPLICA_ROSTER_REQUESTS_H
#define RFS_REPLICA_ROSTER_REQUESTS_H

#include "registrar.h"

struct roster_requests;

/* `trust` and `registrar` are NULL if the cluster does not manage its certificates. */
struct roster_requests *roster_requests_new(struct core *core, struct trust *trust,
                                            struct registrar *registrar);
void roster_requests_free(struct roster_requests *rr);

/* Handle the request of a host to join or to leave, and append the answer to `out`. */
void roster_requests_enroll(struct roster_requests *rr, const struct replica_enrollment *e,
                            struct buf *out);
/* Answer an administrator's request about tokens, certificates or the list of hosts, and return true. A request to
 * change the Raft members is answered here only if it must be rejected. In all other cases, this sends nothing and
 * returns false, and the caller must handle the request. */
bool roster_requests_answer_admin(struct roster_requests *rr, struct members *members,
                                  struct replica_client *c, const struct wire_admin *ask);

#endif
