/* On a host without a node, the client keeps the host's roster and certificate up to date
 * (src/tls/managed.h). It asks all nodes regularly, and a node answers only if it has news. */
#include "../tls/managed.h"
#include "client_priv.h"

#define ASK_MS 2000u

static bool must_renew(const struct client *c)
{
	return tls_managed_writes_files(c->opts.tls) && !c->opts.shares_tls_with_node;
}

void renewal_ask(struct link *l)
{
	const struct tls_context *tls = l->client->opts.tls;
	const struct roster *r = tls_managed_roster(tls);

	if (!must_renew(l->client) || !l->up || link_is_forwarded(l))
		return;
	wire_put(link_out(l), FRAME_RENEWAL,
	         &(struct wire_renewal){.generation = r->generation,
	                                .version = r->version,
	                                .needs_cert = tls_managed_needs_cert(tls)});
}

void renewal_take_roster(struct client *c, const struct wire_roster *m, struct rfs_err *err)
{
	struct roster r;

	if (!must_renew(c) || roster_decode(&r, m->roster, m->roster_len, err) != 0)
		return;
	if (tls_managed_take_roster(c->opts.tls, &r))
		for (size_t i = 0; i < c->n_links; i++)
			link_dial_soon(c->links[i]); /* the new roster may list its key */
	roster_free(&r);
	tls_managed_take_cert(c->opts.tls, m->cert);
}

uint64_t renewal_due(const struct client *c)
{
	return c->closing == CLOSE_NOT && must_renew(c) ? c->renewal_at_ms : CLIENT_NEVER;
}

void renewal_work(struct client *c)
{
	if (renewal_due(c) > client_now(c))
		return;
	c->renewal_at_ms = client_now(c) + ASK_MS;
	for (size_t i = 0; i < c->n_links; i++)
		renewal_ask(c->links[i]);
}
