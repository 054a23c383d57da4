/* What the renewals of a client's cache lease show about the quorum. The leader answers a renewal only after a read
 * round, so a timely answer makes a separate probe unnecessary. */
#ifndef RFS_CLIENT_QUORUM_SIGNS_H
#define RFS_CLIENT_QUORUM_SIGNS_H

#include "client.h"

struct quorum_signs {
	/* The lease is valid, its renewal is not late, and no program waits for an answer. */
	bool is_undisturbed;
	/* The age of the unanswered renewal of a valid lease; 0: there is none. */
	uint64_t silent_ms;
};

struct quorum_signs client_quorum_signs(const struct client *c);

#endif
