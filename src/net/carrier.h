/* Delivers reports about a split, each on a connection of its own, and returns the answers. Thread: the loop's. */
#ifndef RFS_NET_CARRIER_H
#define RFS_NET_CARRIER_H

#include "net.h"

/* The caller sets the members up to `ctx`. */
struct carrier {
	uv_loop_t *loop;
	struct tls_context *tls;
	uint32_t owner; /* see struct net_identity */
	void (*on_answer)(void *ctx, const char *address, const struct wire_split *m);
	void *ctx;

	struct delivery *deliveries;
};

/* `address` is only passed to on_answer(). Copies `m`. Failures are silent, because the caller repeats its reports. */
void carrier_send(struct carrier *c, const char *address, const char *host, uint16_t port,
                  const struct wire_split *m);
/* Abandon all deliveries. `c` may be freed at once; the connections close in the loop's next turns. */
void carrier_stop(struct carrier *c);

#endif
