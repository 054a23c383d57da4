#include "carrier.h"

#include <stdlib.h>
#include <utlist.h>
#include "../base/mem.h"

#define DELIVERIES_MAX 128u

struct delivery {
	struct carrier *carrier; /* NULL after carrier_stop() */
	char *address;
	struct wire_split message;
	struct net_identity identity;
	struct net_limits limits;
	struct net_conn *conn;
	struct delivery *prev, *next;
};

static void delivery_on_frame(struct net_conn *conn, const struct frame *f)
{
	const struct delivery *d = net_conn_ctx(conn);
	struct wire_split *m = f->type == FRAME_SPLIT ? wire_get(f, &(struct rfs_err){0}) : NULL;

	if (m != NULL && d->carrier != NULL) {
		m->is_unvouched |= !net_conn_peer(conn)->plain && net_conn_peer(conn)->witness != 0;
		d->carrier->on_answer(d->carrier->ctx, d->address, m);
	}
	free(m);
	net_conn_close(conn);
}

static void delivery_on_close(struct net_conn *conn, const struct rfs_err *)
{
	struct delivery *d = net_conn_ctx(conn);

	if (d->carrier != NULL)
		DL_DELETE(d->carrier->deliveries, d);
	free((void *)d->message.report);
	free(d->address);
	free(d);
}

void carrier_send(struct carrier *c, const char *address, const char *host, uint16_t port,
                  const struct wire_split *m)
{
	static const struct net_handler handler = {.on_frame = delivery_on_frame,
	                                           .on_close = delivery_on_close};
	struct delivery *d;
	unsigned n;

	DL_COUNT(c->deliveries, d, n);
	if (n == DELIVERIES_MAX)
		return;
	d = mem_alloc(sizeof(*d));
	*d = (struct delivery){c, mem_strdup(address), *m, .limits = NET_LIMITS_DEFAULT};
	d->message.report = m->report_len > 0 ? mem_dup(m->report, m->report_len) : NULL;
	d->identity = (struct net_identity){
	        .accepts_witness = true, .tls = c->tls, .owner = c->owner, .split = &d->message};
	d->conn = net_dial(c->loop, &d->identity, &d->limits, host, port, 0, &handler, d);
	DL_APPEND(c->deliveries, d);
}

void carrier_stop(struct carrier *c)
{
	for (struct delivery *d = c->deliveries; d != NULL; d = d->next) {
		d->carrier = NULL;
		net_conn_close(d->conn);
	}
	c->deliveries = NULL;
}
