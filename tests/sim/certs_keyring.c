/* The certificate files of a simulated host. There is no cryptography: each certificate authority has a number, and
 * keys and certificates are plain texts of these forms:
 *
 *   key of an authority           "AUTHORITY"
 *   certificate of an authority   "AUTHORITY EXPIRY"
 *   certificate of a host         "AUTHORITY EXPIRY KEY URI"
 *   certificate in the chain      "-----BEGIN NEXT-AUTHORITY AUTHORITY," */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/base/crc.h"
#include "../../src/tls/issue.h"
#include "certs.h"
#include "host.h"

/* A certificate is valid from this long before its creation, as in src/tls/issue.c. */
#define BACKDATED_S 3600

static uint64_t now_ms(const struct cert_host *h)
{
	return (h->node != NULL ? node_now_us(h->node) : h->sim->now_us + h->sim->skipped_us) /
	       1000;
}

int64_t keyring_date_s(const struct cert_host *h)
{
	if (h->node != NULL)
		return (int64_t)(node_date_us(h->node) / 1000000);
	return (int64_t)(h->sim->now_us / 1000000) + h->sim->certs->skipped_s;
}

static int64_t used_date_s(const struct cert_host *h)
{
	return h->date_s != 0 ? h->date_s : keyring_date_s(h);
}

static void use_date(void *node, int64_t date_s)
{
	cert_host_of(node)->date_s = date_s;
	watch_date_used(cert_host_of(node));
}

static int64_t load_date(void *node)
{
	return cert_host_of(node)->date_s;
}

/* ---- certificate authorities ---- */

uint64_t keyring_authority(const char *text)
{
	return strtoull(text, NULL, 10);
}

static int64_t get_expiry_s(const char *cert)
{
	return strtoll(cert + strcspn(cert, " "), NULL, 10);
}

static bool can_sign(const struct authority *a)
{
	return keyring_authority(a->cert) == keyring_authority(a->key);
}

static int create_authority(void *node, struct authority *a, struct rfs_err *)
{
	struct cert_host *h = cert_host_of(node);
	uint64_t number = h->identity->authority = ++h->sim->certs->n_authorities;

	(void)snprintf(a->key, sizeof(a->key), "%llu", ull(number));
	(void)snprintf(a->cert, sizeof(a->cert), "%llu %lld", ull(number),
	               (long long)used_date_s(h) + ISSUE_CA_DAYS * DAY_S);
	return 0;
}

static int sign_cert(void *node, const struct authority *a, const struct roster_host *h,
                     char cert[ROSTER_PEM_BYTES], struct rfs_err *)
{
	const struct cert_name name = roster_cert_name(h, "sim");
	char uri[CERT_URI_MAX];

	rfs_check(can_sign(a));
	watch_signing(cert_host_of(node), h);
	cert_name_uri(&name, uri);
	(void)snprintf(cert, ROSTER_PEM_BYTES, "%llu %lld %s %s", ull(keyring_authority(a->key)),
	               (long long)used_date_s(cert_host_of(node)) + AUTHORITY_CERT_DAYS * DAY_S,
	               h->key, uri);
	return 0;
}

static int endorse(const struct authority *a, const char *next, char cert[ROSTER_PEM_BYTES],
                   struct rfs_err *)
{
	(void)snprintf(cert, ROSTER_PEM_BYTES, "-----BEGIN %llu %llu,",
	               ull(keyring_authority(next)), ull(keyring_authority(a->key)));
	return 0;
}

bool keyring_descends(const struct roster *r, uint64_t authority, uint64_t ancestor)
{
	char head[48];

	while (authority != ancestor) {
		const int n = snprintf(head, sizeof(head), "BEGIN %llu ", ull(authority));
		const char *cert = strstr(r->chain, head);

		if (cert == NULL)
			return false;
		authority = keyring_authority(cert + n);
	}
	return true;
}

static void load_authority_key(void *node, char key[ROSTER_PEM_BYTES])
{
	memcpy(key, cert_host_of(node)->authority_key, ROSTER_PEM_BYTES);
}

/* Save the private key of the certificate authority. Sometimes crash the node instead. If this node has just created
 * the key, no other node has it, so the key is then lost. */
static void save_authority_key(void *node, const char *key)
{
	struct sim_node *v = node;
	struct cert_host *own = cert_host_of(v);
	const struct roster *r = &own->roster;

	if (sim_strikes(v->sim, &v->sim->plan.key_crash)) {
		v->failed = true;
		return;
	}
	(void)snprintf(own->authority_key, ROSTER_PEM_BYTES, "%s", key);
	if (own->proof == 0)
		own->proof = keyring_authority(key);
	sim_trace(v->sim, "node %u: saves the key of authority %s as a %s", v->at + 1, key,
	          raft_conf_is_voter(&v->conf_now, v->id) ? "voter" : "learner");
	for (const struct roster_host *h = r->hosts; h < r->hosts + r->n_hosts; h++)
		if (roster_may_know_key(h) && sim_keyring.is_connected(v, h))
			own->owes_key |= 1u << (h->node_id - 1);
}

/* ---- the certificate of a host ---- */

bool keyring_is_from_future(const struct sim_cert *cert, int64_t now_s)
{
	return cert->expiry_s - AUTHORITY_CERT_DAYS * DAY_S - BACKDATED_S > now_s;
}

int64_t keyring_expiry_s(const struct cert_host *h)
{
	int64_t authority_s = get_expiry_s(h->roster.authority);

	if (h->cert.authority != keyring_authority(h->roster.authority) ||
	    keyring_is_from_future(&h->cert, used_date_s(h)))
		return 0;
	return h->cert.expiry_s < authority_s ? h->cert.expiry_s : authority_s;
}

bool keyring_needs_cert(const struct cert_host *h)
{
	return cert_renewal_is_due(&h->renewal, keyring_expiry_s(h), used_date_s(h), now_ms(h));
}

static void take_cert(struct cert_host *h, const char *text)
{
	struct sim_cert cert = {.authority = keyring_authority(text)};
	char uri[CERT_URI_MAX];

	if (cert.authority != keyring_authority(h->roster.authority) || !keyring_needs_cert(h))
		return;
	cert.expiry_s = get_expiry_s(text);
	rfs_check(sscanf(text, "%*s %*s %127s %159s", cert.key, uri) == 2 &&
	          cert_name_parse(&cert.name, uri, NULL) == 0);
	if (strcmp(cert.key, h->identity->key) != 0)
		return;
	h->sim->totals.renewed += h->cert.authority != 0;
	h->cert = cert;
	cert_renewal_note_received(&h->renewal, keyring_expiry_s(h), used_date_s(h), now_ms(h));
}

static const char *get_own_key(void *node)
{
	return cert_host_of(node)->identity->key;
}

static bool needs_cert(void *node)
{
	return keyring_needs_cert(cert_host_of(node));
}

static void use_cert(void *node, const char *cert)
{
	take_cert(cert_host_of(node), cert);
}

/* ---- the replica's callbacks for the roster of certificates and for connections ---- */

static void save_roster(struct cert_host *h, const struct roster *r)
{
	watch_roster_used(h, r);
	roster_free(&h->roster);
	roster_copy(&h->roster, r);
	h->renewal = (struct cert_renewal){0};
}

static const struct roster *get_roster(void *node)
{
	return &cert_host_of(node)->roster;
}

static void use_roster(void *node, const struct roster *r)
{
	save_roster(cert_host_of(node), r);
	links_close_unlisted(node);
}

static bool is_connected(void *node, const struct roster_host *h)
{
	const struct sim_node *v = node;
	unsigned to = (unsigned)h->node_id - 1;

	return links_is_open(v->sim, v->at, to) &&
	       strcmp(v->sim->certs->all[to].cert.key, h->key) == 0;
}

static void disconnect(void *node, const struct roster_host *h)
{
	links_disconnect(node, h);
}

static void sign_with_key(const char *key, const void *p, size_t n,
                          char signature[ROSTER_PROOF_BYTES])
{
	(void)snprintf(signature, ROSTER_PROOF_BYTES, "%.32s %x", key, crc32c(0, p, n));
}

static void sign_report(void *node, const void *p, size_t n, char signature[ROSTER_PROOF_BYTES])
{
	sign_with_key(get_own_key(node), p, n, signature);
}

static bool has_signed_report(const char *key, const void *p, size_t n, const char *signature)
{
	char expected[ROSTER_PROOF_BYTES];

	sign_with_key(key, p, n, expected);
	return strcmp(signature, expected) == 0;
}

const struct replica_keyring sim_keyring = {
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
        .has_signed_report = has_signed_report,
        .create_authority = create_authority,
        .authority_can_sign = can_sign,
        .authority_expiry_s = get_expiry_s,
        .sign = sign_cert,
        .endorse = endorse,
        .load_authority_key = load_authority_key,
        .save_authority_key = save_authority_key,
};

/* ---- how raftctl and the client update a host's certificate files ---- */

void keyring_take_roster(struct cert_host *h, const struct wire_roster *m)
{
	struct roster r;

	if (m->authority_key[0] != '\0')
		sim_fail(h->sim, "a client on host %u gets the key of the authority", h->at + 1);
	if (cert_host_is_witness(h))
		witness_check_roster(h->sim, m);
	rfs_check(roster_decode(&r, m->roster, m->roster_len, NULL) == 0);
	if (roster_is_newer(&r, h->roster.generation, h->roster.version))
		save_roster(h, &r);
	roster_free(&r);
	take_cert(h, m->cert);
}

static const struct roster *get_client_roster(void *host)
{
	return &((struct sim_host *)host)->files->roster;
}

static struct wire_renewal describe_client_roster(void *host)
{
	const struct cert_host *h = ((struct sim_host *)host)->files;

	return (struct wire_renewal){.generation = h->roster.generation,
	                             .version = h->roster.version,
	                             .needs_cert = keyring_needs_cert(h)};
}

static bool take_client_roster(void *host, const struct wire_roster *m, struct rfs_err *)
{
	const struct wire_renewal old = describe_client_roster(host);

	keyring_take_roster(((struct sim_host *)host)->files, m);
	return roster_is_newer(get_client_roster(host), old.generation, old.version);
}

void keyring_adapt_client(struct client_shell *shell)
{
	shell->roster = get_client_roster;
	shell->describe_roster = describe_client_roster;
	shell->take_roster = take_client_roster;
	shell->has_signed_report = has_signed_report;
}

void keyring_reset(struct cert_host *h)
{
	struct sim_certs *all = h->sim->certs;

	rfs_check(all->n_identities < IDENTITIES_MAX);
	h->identity = &all->identities[all->n_identities++];
	h->identity->node_id = h->node != NULL ? h->node->id : 0;
	(void)snprintf(h->identity->key, sizeof(h->identity->key), "host%u-%u", h->at + 1,
	               all->n_identities);
	roster_free(&h->roster);
	h->cert = (struct sim_cert){0};
	h->listing = h->lacking = (struct roster_edition){0};
	h->renewal = (struct cert_renewal){0};
	h->authority_key[0] = h->kept_name[0] = '\0';
	h->proof = 0;
	h->date_s = h->seen_date_s = 0;
}

void keyring_found_cluster(struct cert_host *h)
{
	struct roster_host first = {.role = CERT_NODE, .node_id = h->node->id, .has_voted = true};
	char cert[ROSTER_PEM_BYTES];
	struct authority a;

	keyring_reset(h);
	(void)snprintf(first.name, sizeof(first.name), "%.63s", h->identity->key);
	memcpy(first.key, h->identity->key, sizeof(first.key));
	(void)snprintf(first.address, sizeof(first.address), "%s", node_address(h->node));
	roster_add_host(&h->roster, &first);
	(void)create_authority(h->node, &a, NULL);
	roster_set_authority(&h->roster, a.cert, node_date_us(h->node) * 1000);
	memcpy(h->authority_key, a.key, sizeof(a.key));
	h->proof = keyring_authority(a.key);
	(void)sign_cert(h->node, &a, &first, cert, NULL);
	take_cert(h, cert);
}
