/* Tells when this node has applied every change that was acknowledged before a certain moment. It
 * uses an empty linearizable read, and all that wait at the same time share this read. */
#ifndef RFS_API_BARRIER_H
#define RFS_API_BARRIER_H

#include "../exchange/api_priv.h"

/* Initialize `api`, and the rest with zeros. */
struct barrier {
	struct api *api;

	/* private */
	struct replica_client *replica;
	uint64_t wanted, sent, passed; /* reads are numbered from 1 */
	uint64_t resend_ms;
};

/* Begin to wait. Returns the number for barrier_is_passed(). Without a majority, it never passes. */
uint64_t barrier_enter(struct barrier *b);
bool barrier_is_passed(const struct barrier *b, uint64_t number);

void barrier_work(struct barrier *b, uint64_t now_ms); /* sends or repeats the read */
bool barrier_take_reply(struct barrier *b, const struct wire_reply *reply); /* false: not its own */
void barrier_close(struct barrier *b);

#endif
