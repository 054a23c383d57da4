/* Implements struct replica_keyring with OpenSSL and the files of the host (src/tls/). */
#include "node_priv.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include "../tls/authority.h"
#include "../tls/host_files.h"
#include "../tls/managed.h"
#include "../tls/signature.h"
#include "../tls/voter_proof.h"

static_assert(WIRE_PROOF_MAX == ROSTER_PROOF_BYTES, "a proof must fit into a hello");

/* ---- the list of permitted hosts, and the connections ---- */

static const struct roster *get_roster(void *ctx)
{
	return tls_managed_roster(((const struct node *)ctx)->tls);
}

static void use_roster(void *ctx, const struct roster *r)
{
	struct node *n = ctx;
	struct node_peer *p;
	const struct node_conn *c;

	(void)tls_managed_take_roster(n->tls, r);
	/* Disconnect the nodes that are not in the new list of hosts. Such a node may reconnect only if it proves again
	 * that it is a voter (tls/voter_proof.h). */
	DL_FOREACH (n->conns, c)
		if (c->peer_id != 0 && roster_find_key(r, net_conn_peer(c->net)->key) == NULL)
			net_conn_close(c->net);
	DL_FOREACH (n->peers, p)
		peer_retry_now(p); /* the new list may have this peer's key */
}

static bool is_connected(void *ctx, const struct roster_host *h)
{
	const struct node_peer *p = peer_by_id(ctx, h->node_id);

	return p != NULL && p->up && strcmp(net_conn_peer(p->net)->key, h->key) == 0;
}

static void disconnect(void *ctx, const struct roster_host *h)
{
	struct node *n = ctx;
	struct node_peer *p = peer_by_id(n, h->node_id);
	struct node_conn *c;

	DL_FOREACH (n->conns, c) {
		if (strcmp(net_conn_peer(c->net)->key, h->key) != 0)
			continue;
		/* If the host asked to leave, send the buffered reply before closing. */
		net_conn_flush(c->net);
		net_conn_close(c->net);
	}
	api_close_revoked(n->api, h->key);
	if (p != NULL && p->net != NULL)
		net_conn_close(p->net);
}

/* ---- the certificate of this host ---- */

static void use_date(void *ctx, int64_t date_s)
{
	tls_managed_use_date(((struct node *)ctx)->tls, date_s);
}

static int64_t load_date(void *ctx)
{
	return tls_managed_load_date(((const struct node *)ctx)->tls);
}

static const char *get_own_key(void *ctx)
{
	return tls_managed_key(((const struct node *)ctx)->tls);
}

static bool needs_cert(void *ctx)
{
	return tls_managed_needs_cert(((const struct node *)ctx)->tls);
}

static void use_cert(void *ctx, const char *cert)
{
	tls_managed_take_cert(((struct node *)ctx)->tls, cert);
}

static void sign_report(void *ctx, const void *p, size_t n, char signature[ROSTER_PROOF_BYTES])
{
	signature_of_report(((const struct node *)ctx)->tls, p, n, signature);
}

/* ---- the certificate authority ---- */

static int create_authority(void *ctx, struct authority *a, struct rfs_err *err)
{
	const struct node *n = ctx;

	return authority_create(a, n->config.name, tls_managed_date_s(n->tls), err);
}

static int sign_cert(void *ctx, const struct authority *a, const struct roster_host *h,
                     char cert[ROSTER_PEM_BYTES], struct rfs_err *err)
{
	const struct node *n = ctx;

	return authority_sign(a, n->config.name, tls_managed_date_s(n->tls), h, cert, err);
}

static bool is_present_key(const struct node *n, const char *key)
{
	struct authority a;

	memcpy(a.cert, tls_managed_roster(n->tls)->authority, sizeof(a.cert));
	(void)snprintf(a.key, sizeof(a.key), "%s", key);
	return authority_can_sign(&a);
}

/* Load the saved proof that this node is a voter (tls/voter_proof.h). If none is saved, create it with `key`, the
 * private key of the certificate authority, which may be "".
 *
 * The proof is in the file tls/proof. A node gets the authority's key just before it becomes a voter. Below protocol
 * version 7, it gets the key just afterwards. */
static void load_proof(struct node *n, const char *key)
{
	char *proof = n->identity.hello.voter_proof;
	struct rfs_err err = {0};

	host_files_read_proof(n->config.tls.managed, proof);
	if (proof[0] != '\0')
		return;
	voter_proof_make(key, get_own_key(n), proof);
	if (is_present_key(n, key) &&
	    host_files_write(n->config.tls.managed, HOST_PROOF_FILE, proof, &err) != 0)
		log_warn("cannot save the proof that this node is a voter: %s", err.msg);
}

static void load_authority_key(void *ctx, char key[ROSTER_PEM_BYTES])
{
	struct node *n = ctx;
	struct rfs_err err = {0};
	int rc = host_files_read_ca_key(n->config.tls.managed, key, &err);

	load_proof(n, key);
	if (rc != 0 && rc != -ENOENT)
		log_warn("this node cannot sign certificates yet: %s", err.msg);
}

static void save_authority_key(void *ctx, const char *key)
{
	struct node *n = ctx;
	struct rfs_err err = {0};

	load_proof(n, key);
	if (host_files_write(n->config.tls.managed, HOST_CA_KEY_FILE, key, &err) != 0)
		log_error("cannot save the key of the certificate authority: %s", err.msg);
}

const struct replica_keyring node_keyring = {
        .roster = get_roster,
        .use_roster = use_roster,
        .is_connected = is_connected,
        .disconnect = disconnect,
        .use_date = use_date,
        .load_date = load_date,
        .own_key = get_own_key,
        .needs_cert = needs_cert,
        .use_cert = use_cert,
        .sign_report = sign_report,
        .has_signed_report = signature_fits_report,
        .create_authority = create_authority,
        .authority_can_sign = authority_can_sign,
        .authority_expiry_s = authority_expiry_s,
        .sign = sign_cert,
        .endorse = authority_endorse,
        .load_authority_key = load_authority_key,
        .save_authority_key = save_authority_key,
};
