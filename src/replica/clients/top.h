/* Answers `raftctl top` (docs/internals/tools.md).
 *
 * Each question begins a *round*: the node asks its mounts for their samples, and answers when all have sent one, or after
 * ACTIVITY_ANSWER_MS. Questions that arrive meanwhile share the round. The node itself counts for the clients that do
 * not count for themselves. None of this needs a leader or causes a log entry. */
#ifndef RFS_REPLICA_TOP_H
#define RFS_REPLICA_TOP_H

#include "../../activity/activity.h"
#include "client.h"

#define TOP_ROWS_MAX     4096u /* of all mounts together; but each may send two */
#define TOP_ROUND_MS_MIN 250u  /* from the start of a round to that of the next */

struct top;

/* With a roster, a mount appears under the name of its certificate, unless several hosts use that. Otherwise it appears
 * under the host name that it reports. */
struct top *top_new(struct core *core, bool has_roster);
void top_free(struct top *t);

/* Call this for each report of a mount. */
void top_take_mount(struct top *t, struct replica_client *c, const struct wire_mount *report);
void top_take_sample(struct top *t, struct replica_client *c, const struct wire_top *m);
/* Answer the request WIRE_ADMIN_TOP later, in top_work(). This replaces an earlier request of `c`. */
void top_take_question(struct top *t, struct replica_client *c, uint64_t request);
void top_client_lost(struct top *t, struct replica_client *c);

/* Whether somebody watches. If not, the next two functions do nothing. */
bool top_is_counting(struct top *t);
/* Count a request that this node has accepted, unless the client or etcd's API counts it.
 *
 * For these requests, the node knows neither how long the client waits, nor how many bytes it reads. Only a change
 * names the client's program. */
void top_count_request(struct top *t, const struct replica_client *c, const struct wire_request *q);
void top_count(struct top *t, const struct activity_program *program,
               const struct activity_file *file, const struct activity_counts *counts);

/* Begin and end rounds. Call this between entries. Without `may_read`, the store cannot be trusted with names and rules,
 * so questions fail with -EAGAIN. Returns the time of the next call, or UINT64_MAX. */
uint64_t top_work(struct top *t, bool may_read);

#endif
