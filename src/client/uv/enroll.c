/* Asks a cluster to add this host to its roster, or to remove it. Each attempt opens a connection,
 * sends one request instead of a hello, and receives one answer. */
#include "enroll.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/minmax.h"
#include "../../net/net.h"
#include "../../tls/host_files.h"
#include "../../tls/issue.h"
#include "../../tls/managed.h"
#include "../../tls/token.h"

#define RETRY_MS 50u
#define RETRY_MS_MAX 2000u

struct enrolling {
	struct wire_enrollment request;
	struct tls_context *tls;
	const char *key_pem; /* NULL: the key is in enroll_opts.dir */
	char *cert;          /* gets the answer to a join, as does `roster` */
	struct roster *roster;
	struct config_node *seen_at; /* may be NULL */
	const struct config_node *contacts;
	size_t n_contacts;
	bool may_have_effect; /* a node may have proposed the request */

	/* The outcome of the last attempt. */
	bool answered;
	struct rfs_err outcome;
	struct config_node leader; /* port 0: the answer named no leader */
};

/* ---- one attempt ---- */

static void enroll_on_frame(struct net_conn *c, const struct frame *f)
{
	struct enrolling *e = net_conn_ctx(c);
	void *message = wire_get(f, &e->outcome);
	const struct wire_admin_reply *reply = message;
	const struct wire_roster *joined = message;

	e->answered = true;
	if (message != NULL && f->type == FRAME_ROSTER && !e->request.leaves) {
		e->may_have_effect = true;
		(void)roster_decode(e->roster, joined->roster, joined->roster_len, &e->outcome);
		memcpy(e->cert, joined->cert, ROSTER_PEM_BYTES);
		if (e->seen_at != NULL)
			(void)config_parse_endpoint(joined->seen_at, e->seen_at->host,
			                            &e->seen_at->port);
	} else if (message != NULL && f->type == FRAME_ADMIN_REPLY) {
		(void)rfs_err_set(&e->outcome, reply->code, "%s refused: %s",
		                  net_conn_peer(c)->name, reply->text);
		(void)config_parse_endpoint(reply->leader_address, e->leader.host, &e->leader.port);
	} else if (message != NULL) {
		(void)rfs_err_set(&e->outcome, RFS_EPROTO,
		                  "%s sent an unexpected message of type %u",
		                  net_conn_peer(c)->name, f->type);
	}
	free(message);
	net_conn_close(c);
}

static void enroll_on_close(struct net_conn *c, const struct rfs_err *err)
{
	struct enrolling *e = net_conn_ctx(c);
	bool was_sent = net_conn_peer(c)->key[0] != '\0'; /* the TLS handshake has succeeded */

	if (!e->answered)
		e->outcome = *err;
	if (e->answered ? e->outcome.code == RFS_EBUSYLIMIT : was_sent)
		e->may_have_effect = true;
}

static void ask_node(struct enrolling *e, uv_loop_t *loop, struct config_node node)
{
	static const struct net_handler handler = {.on_frame = enroll_on_frame,
	                                           .on_close = enroll_on_close};
	const struct net_identity self = {.tls = e->tls, .enrollment = &e->request};
	const struct net_limits limits = NET_LIMITS_DEFAULT;

	e->answered = false;
	e->outcome = (struct rfs_err){0};
	e->leader.port = 0;
	uv_update_time(loop);
	(void)net_dial(loop, &self, &limits, node.host, node.port, 0, &handler, e);
	(void)uv_run(loop, UV_RUN_DEFAULT);
}

/* ---- all attempts ---- */

static bool is_final(const struct enrolling *e)
{
	int code = e->outcome.code;

	if (e->answered)
		return code != RFS_EBUSYLIMIT && code != RFS_ENOTLEADER;
	return (code == RFS_EIDENTITY || code == RFS_EPROTO) && e->n_contacts == 1;
}

/* The pause is random and grows, so that a waiting fleet does not overload a node that starts. */
static void pause_before_retry(uint64_t waited_ms, uint64_t left_ms)
{
	const uint64_t spread_ms =
	        min_u64(min_u64(waited_ms / 4, left_ms), RETRY_MS_MAX - RETRY_MS);

	uv_sleep(RETRY_MS + (unsigned)(clock_random_u64() % (spread_ms + 1)));
}

/* Repeat the request until the answer is final. Frees e->tls. */
static int ask_cluster(struct enrolling *e, const struct enroll_opts *opts, struct rfs_err *err)
{
	uint64_t began_ms = clock_mono_ms(), waited_ms;
	uv_loop_t loop;
	int rc = uv_loop_init(&loop);

	if (rc != 0) {
		tls_context_free(e->tls);
		return rfs_err_set(err, rc, "cannot create an event loop: %s", uv_strerror(rc));
	}
	for (size_t attempt = 0;; attempt++) {
		ask_node(e, &loop, e->contacts[attempt % e->n_contacts]);
		if (e->leader.port != 0)
			ask_node(e, &loop, e->leader);
		waited_ms = clock_mono_ms() - began_ms;
		if (is_final(e) || waited_ms >= opts->timeout_ms)
			break;
		if (opts->on_retry != NULL)
			rc = opts->on_retry(opts->ctx, waited_ms, e->outcome.msg, err);
		if (rc != 0)
			break;
		pause_before_retry(waited_ms, opts->timeout_ms - waited_ms);
	}
	(void)uv_loop_close(&loop);
	tls_context_free(e->tls);
	if (rc != 0)
		return rc;
	if (!is_final(e))
		return rfs_err_set(err, RFS_ENOQUORUM, "the cluster did not answer within %g s: %s",
		                   (double)opts->timeout_ms / 1000, e->outcome.msg);
	return e->outcome.code == 0 ? 0 : rfs_err_set(err, e->outcome.code, "%s", e->outcome.msg);
}

static int ask_with_token(struct enrolling *e, const struct enroll_opts *opts, struct rfs_err *err)
{
	struct config_node contact = {0};
	struct token token;
	int rc;

	if (config_parse_endpoint(opts->contact, contact.host, &contact.port) != 0)
		return rfs_err_set(err, -EINVAL, "the address of the cluster must be HOST:PORT");
	if (token_parse(&token, opts->token, err) != 0)
		return err->code;
	rc = tls_context_new_joining(&e->tls, opts->dir, e->key_pem, opts->name, token.fingerprint,
	                             err);
	if (rc != 0)
		return rc;
	memcpy(e->request.secret, token.secret, sizeof(token.secret));
	(void)snprintf(e->request.name, sizeof(e->request.name), "%s", opts->name);
	e->seen_at = opts->seen_at;
	e->contacts = &contact;
	e->n_contacts = 1;
	rc = ask_cluster(e, opts, err);
	e->contacts = NULL;
	return rc;
}

/* A node's certificate contains the node's id but not its name, so the name is read from the roster. */
int enroll_read_name(const char *dir, struct cert_name *me, struct rfs_err *err)
{
	const struct roster_host *h;
	char path[TLS_PATH_MAX];
	struct issue_facts facts;
	struct roster r;

	if (host_files_path(dir, HOST_CERT_FILE, path, err) != 0 ||
	    issue_show(path, &facts, err) != 0 || host_files_read_roster(dir, &r, err) != 0)
		return err->code;
	h = roster_find_node(&r, facts.name.node_id);
	*me = h != NULL ? roster_cert_name(h, facts.name.cluster) : facts.name;
	roster_free(&r);
	return 0;
}

/* Frees e->roster. */
static int save_answer(const struct enrolling *e, const char *dir, struct rfs_err *err)
{
	int rc = host_files_write(dir, HOST_CERT_FILE, e->cert, err);

	if (rc == 0)
		rc = host_files_write_roster(dir, e->roster, err);
	roster_free(e->roster);
	return rc;
}

int enroll_join(const struct enroll_opts *opts, struct cert_name *me, struct rfs_err *err)
{
	char path[TLS_PATH_MAX], cert[ROSTER_PEM_BYTES];
	struct roster r;
	struct enrolling e = {.request.node_id = opts->node_id, .cert = cert, .roster = &r};
	int new_key;

	if (opts->address != NULL &&
	    snprintf(e.request.address, WIRE_TEXT_MAX, "%s", opts->address) >= (int)WIRE_TEXT_MAX)
		return rfs_err_set(err, -EINVAL, "the address %s is too long", opts->address);
	if (opts->replaces != NULL &&
	    snprintf(e.request.replaces, WIRE_TEXT_MAX, "%s", opts->replaces) >= (int)WIRE_TEXT_MAX)
		return rfs_err_set(err, -EINVAL, "the name of the node to replace is too long");
	new_key = host_files_create_key(opts->dir, err);
	if (new_key < 0)
		return new_key;
	if (ask_with_token(&e, opts, err) == 0 && save_answer(&e, opts->dir, err) == 0)
		return enroll_read_name(opts->dir, me, err);
	if (new_key && (!e.may_have_effect || err->code == -EACCES) &&
	    host_files_path(opts->dir, HOST_KEY_FILE, path, NULL) == 0) {
		(void)unlink(path);
		(void)rmdir(opts->dir);
	}
	return err->code;
}

int enroll_key(const struct enroll_opts *opts, const char *key_pem, char cert[ROSTER_PEM_BYTES],
               struct roster *r, struct rfs_err *err)
{
	struct enrolling e = {.key_pem = key_pem, .cert = cert, .roster = r};

	cert[0] = '\0';
	return ask_with_token(&e, opts, err);
}

int enroll_undo(const struct enroll_opts *opts, struct rfs_err *err)
{
	struct enrolling e = {.request.leaves = true};

	return ask_with_token(&e, opts, err);
}

int enroll_leave(const struct config *cfg, uint64_t timeout_ms, struct rfs_err *err)
{
	struct enrolling e = {
	        .request.leaves = true, .contacts = cfg->nodes, .n_contacts = cfg->n_nodes};
	const struct enroll_opts opts = {.timeout_ms = timeout_ms};

	return config_tls_client(cfg, &e.tls, err) == 0 ? ask_cluster(&e, &opts, err) : err->code;
}
