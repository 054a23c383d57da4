/* Keeps the roster, the certificate and the authority's key of a node up to date. */
#include "trust.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../base/clock.h"
#include "../base/mem.h"
#include "../tls/host_files.h"

/* The roster is also sent regularly, because the message renews the certificate of a learner. */
#define SHARE_MS 60000u

/* ---- the authority's key ---- */

bool trust_can_sign(const struct node *n)
{
	return strcmp(n->trust->authority.cert, tls_managed_roster(n->tls)->authority) == 0;
}

/* Use `key` if it is the missing key of the present authority. Returns whether it is. */
static bool use_authority_key(struct node *n, const char key[ROSTER_PEM_BYTES])
{
	struct authority a;

	memcpy(a.cert, tls_managed_roster(n->tls)->authority, sizeof(a.cert));
	memcpy(a.key, key, sizeof(a.key));
	if (key[0] == '\0' || trust_can_sign(n) || !authority_can_sign(&a))
		return false;
	n->trust->authority = a;
	return true;
}

static void save_authority_key(struct node *n, const char key[ROSTER_PEM_BYTES])
{
	struct rfs_err err = {0};

	if (use_authority_key(n, key) &&
	    host_files_write(n->config.tls.managed, HOST_CA_KEY_FILE, key, &err) != 0)
		log_error("cannot save the key of the authority: %s", err.msg);
}

/* Issue a certificate for `h`. `cert` stays empty if this node cannot sign. */
static void sign_if_possible(struct node *n, const struct roster_host *h,
                             char cert[ROSTER_PEM_BYTES])
{
	struct rfs_err err = {0};

	if (h != NULL && trust_can_sign(n) &&
	    authority_sign(&n->trust->authority, n->config.name, h, cert, &err) != 0)
		log_error("%s", err.msg);
}

static void renew_own_cert(struct node *n)
{
	char cert[ROSTER_PEM_BYTES];

	if (!tls_managed_needs_cert(n->tls) || !trust_can_sign(n))
		return;
	cert[0] = '\0';
	sign_if_possible(n, roster_find_node(tls_managed_roster(n->tls), n->id), cert);
	tls_managed_take_cert(n->tls, cert);
}

/* ---- start and stop ---- */

void trust_start(struct node *n)
{
	char key[ROSTER_PEM_BYTES] = "";
	struct rfs_err err = {0};
	int rc;

	if (tls_managed_roster(n->tls) == NULL)
		return;
	n->trust = mem_zalloc(sizeof(*n->trust));
	rc = host_files_read_ca_key(n->config.tls.managed, key, &err);
	if (rc != 0 && rc != -ENOENT)
		log_warn("this node cannot sign certificates yet: %s", err.msg);
	(void)use_authority_key(n, key);
}

void trust_free(struct node *n)
{
	if (n->trust == NULL)
		return;
	roster_free(&n->trust->applied);
	explicit_bzero(n->trust, sizeof(*n->trust));
	free(n->trust);
}

/* ---- sending ---- */

static void put_message(const struct node *n, const struct roster_host *to, struct wire_roster *m,
                        struct buf *out)
{
	struct buf roster = {0};

	if (to->role == CERT_NODE)
		roster_encode(tls_managed_roster(n->tls), &roster);
	else
		roster_encode_nodes(tls_managed_roster(n->tls), &roster);
	m->roster = roster.data;
	m->roster_len = (uint32_t)roster.len;
	wire_put(out, FRAME_ROSTER, m);
	buf_free(&roster);
}

void trust_put_roster(struct node *n, const struct roster_host *h, bool with_cert, struct buf *out)
{
	struct wire_roster m = {0};

	if (with_cert)
		sign_if_possible(n, h, m.cert);
	put_message(n, h, &m, out);
}

/* Only this function sends the authority's key: to a voter, on a connection that this node has
 * opened. */
void trust_send_roster(struct node *n, const struct node_peer *to)
{
	const struct roster_host *h =
	        roster_find_key(tls_managed_roster(n->tls), net_conn_peer(to->net)->key);
	struct wire_roster m = {0};

	_Static_assert(WIRE_PEM_MAX == ROSTER_PEM_BYTES,
	               "the authority's private key must fit into a message");
	if (h == NULL)
		return;
	if (h->has_voted && trust_can_sign(n))
		memcpy(m.authority_key, n->trust->authority.key, sizeof(m.authority_key));
	else
		sign_if_possible(n, h, m.cert);
	put_message(n, h, &m, net_conn_out(to->net));
	net_conn_flush(to->net);
}

static void share_roster(struct node *n)
{
	const struct node_peer *p;

	n->trust->shared_ms = clock_mono_ms();
	DL_FOREACH (n->peers, p) {
		if (p->up)
			trust_send_roster(n, p);
		else
			peer_retry_now(n, p->id); /* the new roster may list its key */
	}
}

void trust_answer_renewal(struct node_conn *c, const struct wire_renewal *m)
{
	const struct roster *r = tls_managed_roster(c->node->tls);
	const struct roster_host *h;

	if (!m->needs_cert && !roster_is_newer(r, m->generation, m->version))
		return;
	h = roster_find_key(r, net_conn_peer(c->net)->key);
	/* Signing takes a millisecond, so limit how often a client gets a new certificate. */
	if (h == NULL || clock_mono_ms() < c->renewal_at_ms)
		return;
	c->renewal_at_ms = clock_mono_ms() + 1000;
	trust_put_roster(c->node, h, m->needs_cert || r->generation != m->generation,
	                 net_conn_out(c->net));
	conn_mark_dirty(c);
}

/* ---- a new roster ---- */

static void close_connections_of(struct node *n, const struct roster_host *h)
{
	struct node_peer *p = peer_by_id(n, h->node_id);
	struct node_conn *c;

	log_info("the certificate of host %s (role %s) is revoked: closing its connections",
	         h->name, cert_role_name(h->role));
	DL_FOREACH (n->conns, c) {
		if (strcmp(net_conn_peer(c->net)->key, h->key) != 0)
			continue;
		/* If the host has asked to leave, send the buffered answer before closing. */
		net_conn_flush(c->net);
		net_conn_close(c->net);
	}
	api_close_revoked(n->api, h->key);
	if (p != NULL && p->net != NULL)
		net_conn_close(p->net);
}

/* Close the connections of the hosts that `old` lists and `r` does not. */
static void close_revoked(struct node *n, const struct roster *old, const struct roster *r)
{
	size_t next = 0; /* both rosters have the same order, so try this index before searching */

	for (size_t i = 0; i < old->n_hosts; i++) {
		const struct roster_host *h = &old->hosts[i];
		const struct roster_host *now =
		        next < r->n_hosts && strcmp(r->hosts[next].key, h->key) == 0
		                ? &r->hosts[next++]
		                : roster_find_key(r, h->key);

		if (now == NULL || now->role != h->role || now->node_id != h->node_id)
			close_connections_of(n, h);
	}
}

/* Use the roster `r` if it is newer, and the authority's key `key` if this node lacks it. A roster
 * that does not list this node is ignored: it may be from the backup of another cluster. */
static void adopt_roster(struct node *n, const struct roster *r, const char key[ROSTER_PEM_BYTES])
{
	const struct roster *old = tls_managed_roster(n->tls);
	bool is_new = roster_is_newer(r, old->generation, old->version) &&
	              roster_find_key(r, tls_managed_key(n->tls)) != NULL;

	if (is_new) {
		close_revoked(n, old, r);
		(void)tls_managed_take_roster(n->tls, r);
	}
	save_authority_key(n, key);
	if (is_new)
		share_roster(n);
	renew_own_cert(n);
}

int trust_take_roster(struct node *n, const struct wire_roster *m, struct rfs_err *err)
{
	struct roster r;

	if (roster_decode(&r, m->roster, m->roster_len, err) != 0)
		return err->code;
	adopt_roster(n, &r, m->authority_key);
	roster_free(&r);
	tls_managed_take_cert(n->tls, m->cert);
	return 0;
}

void trust_work(struct node *n)
{
	const struct store_roster stored = store_get_roster(replica_store(n->replica));
	struct node_trust *t = n->trust;

	if (stored.hash != t->applied_hash) {
		struct rfs_err err = {0};

		t->applied_hash = stored.hash;
		roster_free(&t->applied);
		if (roster_decode(&t->applied, stored.data, stored.len, &err) != 0)
			log_error("%s; the leader will restore the roster from its own disk",
			          err.msg);
		adopt_roster(n, &t->applied, t->proposed_authority.key);
		explicit_bzero(&t->proposed_authority, sizeof(t->proposed_authority));
	}
	renew_own_cert(n);
	if (clock_mono_ms() - t->shared_ms >= SHARE_MS)
		share_roster(n);
}
