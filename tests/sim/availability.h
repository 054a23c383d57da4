/* Judges guarantee 6, and the promise that a short outage is only a pause.
 *
 * Every AVAILABILITY_TICK_US, this records which service each host gets (majority.h). A host gets none while it is
 * frozen or cut off, and for at most AVAILABILITY_RECONNECT_US after that, or after a change of the leader.
 *
 * A call may fail only if its host has not been served within the call's stated time. A host counts as *served* once it
 * has had the full service for as long as a call can take, without a moment of none in between. Likewise, the leader may
 * end or suspend a session only if its host has not been served within the session's timeout. */
#ifndef RFS_SIM_AVAILABILITY_H
#define RFS_SIM_AVAILABILITY_H

#include "host.h"

#define AVAILABILITY_TICK_US 10000u
#define AVAILABILITY_RECONNECT_US                                                                  \
	3000000u /* a connect timeout, and a pause before the next attempt */

/* A call that has timed out, or has failed for lack of a majority. */
struct failed_call {
	const struct sim_host *host;
	uint64_t stated_ms; /* how long it had to wait, on the clock of `host` */
	/* The rest is optional. */
	uint64_t since_us; /* instead of `stated_ms`: it has waited since this sim_true_us() */
	const struct sim_host *server; /* another host that it has needed */
	unsigned nodes; /* a mask of the nodes that it has needed, besides a majority */
	/* A mask of the nodes to which the client may have sent it before the leader (client_choose()). */
	unsigned tried_first;
	bool is_of_mount; /* it must outlast the suspension of its session */
};

struct availability *availability_new(void);
void availability_free(struct sim *s);
void availability_tick(struct sim *s); /* call this before each event */

/* The host gets no service for `us`, or only for a moment, because of a fault that leaves no trace in struct sim_host. */
void availability_interrupt(struct sim_host *h, uint64_t us);
void availability_forget(
        struct sim_host *h); /* a new program starts, which has never been served */
/* Call this when a node answers a request of the host with `err`. */
void availability_note_reply(struct sim_host *h, int err);
/* Call this when the host sends a request in a session. */
void availability_note_session(struct sim_host *h, uint64_t session);

bool availability_explains(const struct failed_call *call);
bool availability_was_served(const struct sim_host *h, uint64_t since_true_us);
/* Whether the host has used a session that has ended for good, since that time on its own clock. */
bool availability_session_has_ended(const struct sim_host *h, uint64_t since_host_us);
/* Call this when a leader appends an entry that ends or suspends `session`. */
void availability_check_expiry(struct sim *s, uint64_t session);

#endif
