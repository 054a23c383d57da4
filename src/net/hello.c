/* The hello, the first frame in each direction. It shows whether both ends have a common protocol
 * version and the same cluster, and whether the right node answers. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include "../base/check.h"
#include "../roster/callers.h"
#include "../roster/introductions.h"
#include "../tls/managed.h"
#include "../tls/signature.h"
#include "conn_priv.h"
#include "owner.h"
#include "revocation.h"

/* The beginning of the refusal of a hello that was meant for another node. Released nodes mark that refusal only by this
 * text, so it must not change. */
#define WRONG_NODE_PREFIX "this is node "

#define TOO_OLD                                                                                    \
	"runs a release before raftfs " FS_RELEASE_MIN ", or has a low protocol_version_max. See " \
	"guide/upgrades.md"

struct versions {
	uint32_t min, max;
};

/* Whether the connecting program is a node that connects for itself, and not a client, nor a node
 * that forwards for a client. */
static bool dials_as_node(const struct wire_hello *h)
{
	return h->node_id != 0 && h->client_role == 0;
}

/* `h`: the hello of the connecting program, which may be this one. */
static struct versions own_versions(const struct net_identity *self, const struct wire_hello *h)
{
	struct versions v = {WIRE_VERSION_MIN, WIRE_VERSION_MAX};

	if (self->hello.version_max != 0)
		v.max = self->hello.version_max;
	if (dials_as_node(h) && self->peer_version_min > v.min)
		v.min = self->peer_version_min;
	return v;
}

/* The highest protocol version that both ranges contain; 0: none. */
static uint32_t common_version(struct versions a, struct versions b)
{
	uint32_t low = a.min > b.min ? a.min : b.min;
	uint32_t high = a.max < b.max ? a.max : b.max;

	return low <= high ? high : 0;
}

/* Replace control characters in a text from an unknown peer: it may be shown on a terminal. */
static void make_printable(char *s)
{
	for (; *s != '\0'; s++)
		if ((unsigned char)*s < 0x20 || *s == 0x7f)
			*s = '?';
}

/* Call this only when the server is identified. */
static void put_first_requests(struct net_conn *c)
{
	if (c->self->status_request.id != 0)
		wire_put(&c->out, FRAME_STATUS_REQUEST, &c->self->status_request);
	buf_put(&c->out, c->self->first_frames.data, c->self->first_frames.len);
}

static void hello_send(struct net_conn *c)
{
	const struct versions own = own_versions(c->self, &c->self->hello);
	struct wire_hello h = c->self->hello;
	const struct roster *roster = tls_managed_roster(c->self->tls);
	SCOPED(buf_free) struct buf introductions = {0};
	struct utsname host;

	if (roster != NULL && dials_as_node(&h))
		introductions_put_chain(roster, tls_managed_key(c->self->tls), &introductions);
	h.introductions = introductions.data;
	h.introductions_len = (uint32_t)introductions.len;
	h.version_min = own.min;
	h.version_max = own.max;
	h.version_known = WIRE_VERSION_MAX;
	h.to_node = c->only_announces ? 0 : c->to_node;
	h.paces = true;
	if (h.client_role == 0 && c->tls == NULL && uname(&host) == 0)
		(void)snprintf(h.author, sizeof(h.author), "%.*s", (int)sizeof(h.author) - 1,
		               host.nodename);
	if (c->self->enrollment != NULL)
		wire_put(&c->out, FRAME_ENROLLMENT, c->self->enrollment);
	else if (c->self->split != NULL)
		wire_put(&c->out, FRAME_SPLIT, c->self->split);
	else
		wire_put(&c->out, FRAME_HELLO, &h);
	if (c->tls != NULL && !c->only_announces)
		put_first_requests(c);
	conn_write_out(c);
}

void hello_expect(struct net_conn *c)
{
	c->state = CONN_HELLO;
	if (c->listener == NULL)
		hello_send(c);
}

static int check_owner(const struct net_conn *c, struct rfs_err *err)
{
	uv_os_fd_t fd = -1;

	if (c->tls != NULL)
		return 0;
	rfs_check(uv_fileno((const uv_handle_t *)&c->tcp, &fd) == 0);
	return owner_judge(fd, c->self->owner, c->listener != NULL, err);
}

static int check_peer_allowed(const struct net_identity *self, uint64_t id, uint64_t incarnation,
                              struct rfs_err *err)
{
	if (self->judge == NULL || id == 0)
		return 0;
	return self->judge(self->judge_ctx, id, incarnation, err);
}

/* ---- certificates ---- */

static int check_cert_cluster(const struct net_conn *c, const struct cert_name *who,
                              struct rfs_err *err)
{
	const struct cert_name *own = tls_context_name(c->self->tls);

	if (strcmp(who->cluster, own->cluster) == 0)
		return 0;
	return rfs_err_set(
	        err, RFS_EIDENTITY,
	        "this is cluster \"%s\", but the connecting program's certificate is for "
	        "cluster \"%s\"",
	        own->cluster, who->cluster);
}

/* Whether the peer became a voter or a standby after this host's roster was written. */
static bool is_new_voter(const struct net_conn *c, const struct cert_name *who,
                         const struct wire_hello *h)
{
	const struct roster *roster = tls_managed_roster(c->self->tls);

	return tls_stream_is_voter(c->tls, c->self->tls, h->voter_proof) ||
	       (roster != NULL && introductions_vouch_for(roster, who, tls_stream_peer_key(c->tls),
	                                                  h->introductions, h->introductions_len,
	                                                  signature_fits_report));
}

static int check_client_cert(const struct net_conn *c, const struct wire_hello *h,
                             struct rfs_err *err)
{
	const uint64_t node_id = h->node_id;
	const struct cert_name *who;
	char text[CERT_URI_MAX];
	int rc;

	if (c->tls == NULL)
		return 0;
	who = tls_stream_peer(c->tls, err);
	if (who == NULL)
		return rfs_err_prefix(err, "the connecting program's certificate was rejected");
	rc = tls_stream_admit(c->tls, c->self->tls, err);
	if (rc != 0 && c->self->on_later_node != NULL &&
	    tls_stream_is_later_node(c->tls, c->self->tls) &&
	    c->self->on_later_node(c->self->judge_ctx, who->node_id))
		return rc;
	if (rc != 0 && dials_as_node(h) && is_new_voter(c, who, h)) {
		*err = (struct rfs_err){0};
		rc = 0;
	}
	if (rc == 0)
		rc = check_cert_cluster(c, who, err);
	if (rc != 0 || node_id == 0 || (who->role == CERT_NODE && who->node_id == node_id))
		return rc;
	cert_name_describe(who, text);
	return rfs_err_set(
	        err, RFS_EIDENTITY,
	        "the connecting program says that it is node %llu, but its certificate is for %s",
	        (unsigned long long)node_id, text);
}

/* ---- accepted connections ---- */

/* Check the hello's fields about forwarding a client's messages. Only a node may forward them, and
 * only a client may ask a node to do so. */
static int check_forwarding(const struct net_conn *c, const struct wire_hello *h,
                            struct rfs_err *err)
{
	bool for_client = h->client_role != 0;

	if (c->peer.witness != 0 && (for_client || h->forward))
		return rfs_err_set(err, -EACCES, CERT_WITNESS_REFUSAL);
	if ((for_client && (h->node_id == 0 || h->client_role > CERT_NODE)) ||
	    (h->forward && (h->node_id != 0 || for_client)))
		return rfs_err_set(err, RFS_EPROTO,
		                   "the hello has an invalid combination of forwarding fields");
	return 0;
}

/* Check a received hello. Error messages are sent to the connecting program, so they call this
 * process "this node". */
static int check_hello(const struct net_conn *c, const struct wire_hello *h, uint32_t *version,
                       struct rfs_err *err)
{
	const struct net_identity *self = c->self;
	const struct versions own = own_versions(self, h);
	int rc = check_owner(c, err);

	if (rc == 0)
		rc = check_client_cert(c, h, err);
	if (rc == 0)
		rc = check_forwarding(c, h, err);
	if (rc != 0)
		return rc;
	if (h->version_max < WIRE_VERSION_MIN)
		return rfs_err_set(err, RFS_EVERSION,
		                   "the connecting program supports only protocol version %u: it " TOO_OLD,
		                   h->version_max);
	*version = common_version(own, (struct versions){h->version_min, h->version_max});
	if (h->version_max < own.min)
		return rfs_err_set(err, RFS_EVERSION,
		                   "the cluster uses protocol version %u, the connecting program "
		                   "supports %u to %u",
		                   own.min, h->version_min, h->version_max);
	if (*version == 0)
		return rfs_err_set(err, RFS_EVERSION,
		                   "this node supports protocol versions %u to %u, the connecting "
		                   "program %u to %u",
		                   own.min, own.max, h->version_min, h->version_max);
	if (h->cluster[0] != '\0' && strcmp(h->cluster, self->hello.cluster) != 0)
		return rfs_err_set(
		        err, RFS_EIDENTITY,
		        "this node belongs to cluster \"%s\", the connecting program to \"%s\"",
		        self->hello.cluster, h->cluster);
	if (h->to_node != 0 && h->to_node != self->hello.node_id)
		return rfs_err_set(err, RFS_EIDENTITY, WRONG_NODE_PREFIX "%llu, not node %llu",
		                   (unsigned long long)self->hello.node_id,
		                   (unsigned long long)h->to_node);
	if (h->node_id != 0 && h->node_id == self->hello.node_id)
		return rfs_err_set(err, RFS_EIDENTITY,
		                   "this node and the connecting one both have the id %llu",
		                   (unsigned long long)self->hello.node_id);
	rc = check_peer_allowed(self, h->node_id, h->incarnation, err);
	if (rc != 0 || self->judge_hello == NULL)
		return rc;
	return self->judge_hello(self->judge_ctx, h, c->peer.name, err);
}

static void send_hello_reply(struct net_conn *c, struct wire_hello_reply *r)
{
	const struct roster *roster = c->tls != NULL ? tls_managed_roster(c->self->tls) : NULL;

	if (roster != NULL && !c->self->hello.is_witness) {
		r->roster_generation = roster->generation;
		r->roster_version = roster->version;
		r->is_unlisted = roster_find_key(roster, c->peer.key) == NULL;
		r->last_term = r->is_unlisted ? c->self->last_term : 0;
	}
	if (r->code == 0 || r->is_unlisted)
		r->recovery = c->self->recovery;
	wire_put(&c->out, FRAME_HELLO_REPLY, r);
	conn_write_out(c);
}

/* Reject a connection. The other end receives the text `answer`; this node logs `why`. */
static void reject(struct net_conn *c, int code, const char *answer, const char *why)
{
	struct wire_hello_reply r = {.code = code, .version_known = WIRE_VERSION_MAX};

	conn_read_off(c);
	(void)snprintf(r.text, sizeof(r.text), "%s", answer);
	(void)rfs_err_set(&c->why, code, "%s: %s", c->peer.name, why);
	c->state = CONN_REFUSING; /* end the connection after sending the reply `r` */
	send_hello_reply(c, &r);
}

void hello_refuse_plain(struct net_conn *c)
{
	reject(c, RFS_EIDENTITY,
	       "this node accepts only TLS connections: see [tls] in its cluster file",
	       "a connection without TLS, but this node requires TLS");
}

void hello_refuse_tls(struct net_conn *c)
{
	reject(c, RFS_EIDENTITY,
	       "this node does not accept TLS connections: its cluster file has no [tls] section",
	       "a connection with TLS, but this node does not use TLS");
}

/* With TLS, only a node that forwards may choose the name: check_hello() has checked its certificate. */
static void set_peer_author(struct net_conn *c, const struct wire_hello *h)
{
	const char *prefix = c->tls == NULL && c->self->tls != NULL ? AUTHOR_PLAIN_PREFIX : "";
	const char *port = strrchr(c->peer.name, ':');
	struct net_peer *p = &c->peer;
	struct rfs_err none;

	if (c->tls != NULL && h->client_role == 0)
		cert_author(tls_stream_peer(c->tls, &none), p->key,
		            tls_managed_roster(c->self->tls), p->author);
	else if (h->author[0] != '\0')
		(void)snprintf(p->author, sizeof(p->author), "%s%.*s", prefix,
		               (int)(sizeof(p->author) - 1 - strlen(prefix)), h->author);
	else if (h->client_role == 0 && port != NULL)
		(void)snprintf(p->author, sizeof(p->author), "%s%.*s", prefix,
		               (int)(port - p->name), p->name);
	author_make_printable(p->author);
}

/* After a valid hello, count the connection as one of a node or of a client. If there are too many
 * from nodes, close the oldest of these; if there are too many clients, return an error. */
static int admit_caller(struct net_conn *c, bool is_node, struct rfs_err *err)
{
	struct net_listener *l = c->listener;
	const struct net_limits *limits = l->limits;

	if (!is_node && l->callers[CALLER_CLIENT].n >= limits->clients_max)
		return rfs_err_set(err, RFS_EBUSYLIMIT,
		                   "this node already has %u clients, the most that it accepts; a "
		                   "higher limit of open files may allow more",
		                   limits->clients_max);
	if (is_node && l->callers[CALLER_NODE].n >= limits->nodes_max)
		conn_fail(l->callers[CALLER_NODE].first, RFS_EBUSYLIMIT,
		          "replaced by a newer connection: this node accepts at most %u "
		          "connections from nodes",
		          limits->nodes_max);
	listener_leave(c);
	listener_count(c, is_node ? CALLER_NODE : CALLER_CLIENT);
	return 0;
}

static void handle_hello(struct net_conn *c, struct wire_hello *h)
{
	struct wire_hello_reply r = {.node_id = c->self->hello.node_id,
	                             .incarnation = c->self->hello.incarnation,
	                             .run = c->self->hello.run,
	                             .is_witness = c->self->hello.is_witness,
	                             .paces = true,
	                             .version_known = WIRE_VERSION_MAX};
	struct net_peer *p = &c->peer;
	struct rfs_err err = {0};

	make_printable(h->cluster);
	make_printable(h->address);
	make_printable(h->api_address);
	make_printable(h->client_name);
	if (c->tls == NULL && h->is_witness)
		p->witness = h->node_id;
	if (check_hello(c, h, &r.version, &err) != 0 ||
	    admit_caller(c, dials_as_node(h), &err) != 0) {
		reject(c, err.code, err.msg, err.msg);
		return;
	}
	memcpy(r.cluster, c->self->hello.cluster, sizeof(r.cluster));
	send_hello_reply(c, &r);
	conn_start_pacing(c);
	p->version = r.version;
	p->wants_leader = h->forward;
	set_peer_author(c, h);
	if (h->client_role == 0) {
		p->id = h->node_id;
		p->incarnation = h->incarnation;
		p->run = h->run;
		memcpy(p->address, h->address, sizeof(p->address));
		memcpy(p->api_address, h->api_address, sizeof(p->api_address));
	} else { /* a node forwards a client's messages: treat the connection as the client's */
		p->role = (enum cert_role)h->client_role;
		p->caller_id = h->client_id;
		(void)snprintf(p->who, sizeof(p->who), "%s through node %llu at %s", h->client_name,
		               (unsigned long long)h->node_id, p->name);
	}
	if (c->state == CONN_HELLO)
		conn_ready(c);
}

static void handle_enrollment(struct net_conn *c, const struct wire_enrollment *ask)
{
	conn_read_off(c);
	c->state = CONN_REFUSING; /* end the connection after sending the answer */
	c->self->answer_enrollment(c->self->judge_ctx, &c->peer, ask, &c->out);
	conn_write_out(c);
}

static void handle_split(struct net_conn *c, struct wire_split *m)
{
	struct rfs_err err = {0};

	if (check_owner(c, &err) != 0 ||
	    (tls_managed_roster(c->self->tls) == NULL && check_client_cert(c, &(struct wire_hello){0}, &err) != 0)) {
		reject(c, err.code, err.msg, err.msg);
		return;
	}
	m->is_unvouched |= c->tls != NULL && tls_managed_roster(c->self->tls) == NULL &&
	                   (tls_stream_peer(c->tls, &err)->role < CERT_ADMIN || c->peer.witness != 0);
	conn_read_off(c);
	c->state = CONN_REFUSING; /* end the connection after sending the answer */
	c->self->answer_split(c->self->judge_ctx, &c->peer, m, &c->out);
	conn_write_out(c);
}

/* ---- dialled connections ---- */

static bool cert_is_for_node(const struct net_conn *c, uint64_t node_id)
{
	struct rfs_err none;

	return c->tls == NULL || tls_stream_peer(c->tls, &none)->node_id == node_id;
}

static void fail_with_refusal(struct net_conn *c, const struct wire_hello_reply *r)
{
	struct rfs_err err;

	if (r->code == RFS_EVERSION && r->version_known < WIRE_VERSION_MAX)
		(void)rfs_err_set(&err, r->code, "%s: the node " TOO_OLD ". It says: %s", c->peer.name, r->text);
	else
		(void)rfs_err_set(&err, r->code, "%s: refused: %s", c->peer.name, r->text);
	err.is_stranger = r->code == RFS_EIDENTITY &&
	                  (c->peer.witness != 0 ||
	                   strncmp(r->text, WRONG_NODE_PREFIX, strlen(WRONG_NODE_PREFIX)) == 0);
	conn_end(c, &err);
}

static void handle_hello_reply(struct net_conn *c, struct wire_hello_reply *r)
{
	struct versions own = own_versions(c->self, &c->self->hello);
	struct rfs_err err = {0};

	make_printable(r->cluster);
	make_printable(r->text);
	if (c->tls == NULL && r->is_witness)
		c->peer.witness = r->node_id;
	if (conn_refuse_witness(c))
		return;
	if (c->tls != NULL &&
	    c->peer.witness == 0) /* handshake.c has checked the node's certificate */
		revocation_note_reply(c->self->revocation, r, c->peer.key, c->self->last_term);
	if ((r->recovery.last.index != 0 ||
	     revocation_shows_recovery(r, c->self->last_term)) &&
	    c->self->on_recovery != NULL && c->peer.witness == 0)
		c->self->on_recovery(c->self->judge_ctx, c->to_node, &r->recovery);
	if (revocation_reason(c->self->revocation) != NULL)
		conn_fail(c, RFS_EIDENTITY, "%s", revocation_reason(c->self->revocation));
	else if (r->code != 0)
		fail_with_refusal(c, r);
	else if (check_owner(c, &err) != 0)
		conn_fail(c, err.code, "%s", err.msg);
	else if (common_version(own, (struct versions){r->version, r->version}) == 0)
		conn_fail(c, RFS_EVERSION,
		          "the server answered with protocol version %u, but this program supports "
		          "%u to %u",
		          r->version, own.min, own.max);
	else if (c->self->hello.cluster[0] != '\0' &&
	         strcmp(r->cluster, c->self->hello.cluster) != 0)
		conn_fail(c, RFS_EIDENTITY, "the server belongs to cluster \"%s\", not \"%s\"",
		          r->cluster, c->self->hello.cluster);
	else if (c->to_node != 0 && r->node_id != c->to_node)
		conn_fail(c, RFS_EIDENTITY, "the server is node %llu, not node %llu",
		          (unsigned long long)r->node_id, (unsigned long long)c->to_node);
	else if (!cert_is_for_node(c, r->node_id))
		conn_fail(
		        c, RFS_EIDENTITY,
		        "the server says that it is node %llu, but its certificate is for another "
		        "node",
		        (unsigned long long)r->node_id);
	else if (check_peer_allowed(c->self, r->node_id, r->incarnation, &err) != 0)
		conn_fail(c, err.code, "%s", err.msg);
	if (c->state == CONN_HELLO && c->tls == NULL) {
		put_first_requests(c);
		conn_write_out(c);
	}
	if (c->state != CONN_HELLO)
		return;
	conn_start_pacing(c);
	c->peer.version = r->version;
	c->peer.id = r->node_id;
	c->peer.incarnation = r->incarnation;
	c->peer.run = r->run;
	conn_ready(c);
}

void hello_take(struct net_conn *c, const struct frame *f)
{
	bool accepted = c->listener != NULL;
	bool enrolls =
	        accepted && f->type == FRAME_ENROLLMENT && c->self->answer_enrollment != NULL;
	bool reports = accepted && f->type == FRAME_SPLIT && c->self->answer_split != NULL;
	struct rfs_err err = {0};
	void *m = NULL;

	if (c->only_announces)
		err = c->why;
	if (c->only_announces || (c->self->split != NULL && check_owner(c, &err) != 0))
		conn_fail(c, err.code, "%s", err.msg);
	else if (c->self->enrollment != NULL || c->self->split != NULL)
		c->handler->on_frame(c, f);
	else if (!enrolls && !reports && f->type != (accepted ? FRAME_HELLO : FRAME_HELLO_REPLY))
		conn_fail(c, RFS_EPROTO, "received a frame of type %u instead of %s", f->type,
		          accepted ? "a hello" : "the answer to a hello");
	else if ((m = wire_get(f, &err)) == NULL)
		conn_fail(c, err.code, "%s", err.msg);
	else if (enrolls)
		handle_enrollment(c, m);
	else if (reports)
		handle_split(c, m);
	else if (accepted)
		handle_hello(c, m);
	else
		handle_hello_reply(c, m);
	free(m);
}
