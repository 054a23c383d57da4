/* An idle timeout for requests that a program sends together.
 *
 * On a slow link, each answer waits behind the others. So an answer to one request of the client's batch restarts the
 * timeouts of the rest, even with TIMEOUTS_STRICT. */
#ifndef RFS_CLIENT_BATCH_H
#define RFS_CLIENT_BATCH_H

struct client;
struct client_req;

void client_add_to_batch(struct client_req *r);
/* Restart the timeouts of the batch. Call this before the loop runs again after a pause, in which no answer could be
 * received. */
void client_restart_batch(struct client *c);

#endif
