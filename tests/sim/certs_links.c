/* The connections in a cluster that manages its certificates, and the messages about certificates. As in
 * src/tls/managed.h, a node accepts the certificates on its list (the roster), and nodes that prove that they are
 * voters. A node checks this only when a connection begins. If a host is removed later, the replica must close the
 * connection. */
#include <stdlib.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/roster/introductions.h"
#include "certs.h"
#include "connections.h"

/* ---- messages in transit ---- */

static void post_parcel(struct sim *s, uint64_t after_us, enum sim_event_kind kind,
                        const struct sim_parcel *head, const struct buf *frame)
{
	struct sim_parcel *p = mem_alloc(sizeof(*p) + frame->len);

	*p = *head;
	p->len = frame->len;
	memcpy(p->frame, frame->data, frame->len);
	sim_post(s, after_us, kind, kind == SIM_CERTS_TO_NODE ? p->node : p->host)->bytes = p;
}

/* Send a frame between a client and a node. It may be lost, repeated or late. */
static void send_frame(struct sim *s, enum sim_event_kind kind, const struct sim_parcel *head,
                       const struct buf *frame)
{
	for (unsigned copies = net_copies(s); copies > 0; copies--) {
		uint64_t us = net_delay(s);

		if (sim_strikes(s, &s->plan.slow_message))
			us += rng_below(&s->rng, 500000);
		post_parcel(s, us, kind, head, frame);
	}
}

static void send_message(struct sim *s, enum sim_event_kind kind, const struct sim_parcel *head,
                         const struct wire_message *m)
{
	struct buf frame = {0};

	wire_put(&frame, m->type, m->any);
	send_frame(s, kind, head, &frame);
	buf_free(&frame);
}

struct wire_message links_open_parcel(const struct sim_parcel *p)
{
	struct wire_message m;
	struct frame f;
	size_t used;

	rfs_check(frame_parse(p->frame, p->len, &f, &used, NULL) == 1 && used == p->len);
	m = (struct wire_message){.type = (enum frame_type)f.type, .any = wire_get(&f, NULL)};
	rfs_check(m.any != NULL);
	return m;
}

/* ---- connections between nodes ---- */

bool links_trusts(const struct cert_host *h, const struct cert_host *other)
{
	return roster_lists(&h->roster, &other->cert.name, other->cert.key);
}

static bool is_introduced(const struct cert_host *h, const struct cert_host *other)
{
	struct buf chain = {0};
	bool is_valid;

	introductions_put_chain(&other->roster, other->cert.key, &chain);
	is_valid = introductions_vouch_for(&h->roster, &other->cert.name, other->cert.key,
	                                   chain.data, chain.len, sim_keyring.has_signed_report);
	buf_free(&chain);
	return is_valid;
}

/* `h` also accepts a voter that its roster of certificates does not list yet. That voter must prove that it has the key
 * of the certificate authority (src/tls/voter_proof.h), or show a signed introduction (src/roster/introductions.h). */
bool links_accepts(const struct cert_host *h, const struct cert_host *other)
{
	const uint64_t key = other->proof;

	return links_trusts(h, other) ||
	       (key != 0 && key == keyring_authority(h->roster.authority)) ||
	       (key != 0 && keyring_descends(&other->roster, other->cert.authority, key) &&
	        keyring_descends(&other->roster, key, keyring_authority(h->roster.authority))) ||
	       is_introduced(h, other);
}

/* Close the connections from nodes whose certificates `v` no longer accepts, as use_roster() in src/node/keyring.c
 * does. */
void links_close_unlisted(struct sim_node *v)
{
	struct sim_certs *all = v->sim->certs;

	for (unsigned from = 0; from < v->sim->plan.nodes; from++)
		if (!links_trusts(cert_host_of(v), &all->all[from]))
			connection_cut(&v->sim->nodes[from], v);
}

bool links_is_open(const struct sim *s, unsigned from, unsigned to)
{
	return connection_is_up(&s->nodes[from], &s->nodes[to]);
}

bool links_may_connect(const struct sim_node *from, const struct sim_node *to)
{
	const struct sim_certs *all = from->sim->certs;

	return all == NULL || (links_trusts(cert_host_of(from), &all->all[to->at]) &&
	                       links_accepts(&all->all[to->at], cert_host_of(from)));
}

/* Send the roster of certificates to another node. As with TCP, the message can only be lost together with its
 * connection. The replica sends the roster again on the next connection. */
static void send_roster(struct sim_node *v, unsigned to, const struct wire_roster *m)
{
	struct sim *s = v->sim;
	struct buf frame = {0};

	witness_check_message(v, &s->nodes[to],
	                      &(struct wire_message){.type = FRAME_ROSTER, .roster = m});
	if (m->authority_key[0] != '\0') {
		watch_authority_key_sent(&s->certs->all[to], m->authority_key);
		cert_host_of(v)->owes_key &= ~(1u << to);
	}
	if (s->blocked[v->at][to] ||
	    (s->plan.takeover != 0 && connection_is_blocked(v, &s->nodes[to])) ||
	    net_copies(s) == 0) {
		connection_cut(v, &s->nodes[to]);
		return;
	}
	wire_put(&frame, FRAME_ROSTER, m);
	post_parcel(s, net_delay(s), SIM_CERTS_TO_NODE,
	            &(struct sim_parcel){.host = v->at, .node = to, .number = v->dialed[to]},
	            &frame);
	buf_free(&frame);
}

void links_send(void *node, raft_id to, const struct wire_message *m)
{
	struct sim_node *v = node;
	unsigned at = (unsigned)to - 1;

	rfs_check(at < v->sim->plan.nodes);
	if (m->type != FRAME_ROSTER)
		net_send(v->sim, v, to, m);
	else if (links_is_open(v->sim, v->at, at))
		send_roster(v, at, m->roster);
}

static void deliver_roster(struct sim_node *v, const struct sim_parcel *p,
                           const struct wire_message *m)
{
	const struct sim *s = v->sim;
	const struct sim_node *from = &s->nodes[p->host];

	if (!links_is_open(s, p->host, v->at) || from->dialed[v->at] != p->number)
		return;
	rfs_check(replica_receive(v->replica, from->id, from->incarnation, m, NULL) == 0);
	watch_roster_received(&s->certs->all[v->at], m->roster);
	watch_date_told(&s->certs->all[v->at], m->roster->date_s);
}

void links_disconnect(struct sim_node *v, const struct roster_host *h)
{
	struct sim_certs *all = v->sim->certs;

	if (h->role == CERT_NODE) {
		connection_cut(v, &v->sim->nodes[h->node_id - 1]);
		connection_cut(&v->sim->nodes[h->node_id - 1], v);
	}
	for (struct sim_visit *c = all->mounts[v->at]; c < all->mounts[v->at] + all->n; c++)
		if (c->identity != NULL && strcmp(c->identity->key, h->key) == 0)
			c->is_cut = true;
}

/* ---- connections between clients and nodes ---- */

bool links_client_trusts(const struct cert_host *h, const struct sim_node *v)
{
	const struct cert_host *server = &h->sim->certs->all[v->at];
	bool is_signed = server->cert.authority == keyring_authority(h->roster.authority) &&
	                 server->cert.expiry_s > keyring_date_s(h) &&
	                 !keyring_is_from_future(&server->cert, keyring_date_s(h));

	return links_trusts(h, server) || is_signed;
}

bool links_can_visit(const struct cert_host *h, const struct sim_node *v)
{
	return links_trusts(&h->sim->certs->all[v->at], h) && links_client_trusts(h, v);
}

void links_ask(struct cert_host *h, unsigned node, uint64_t request, const struct wire_message *m)
{
	const struct sim_parcel head = {
	        .host = h->at, .node = node, .identity = h->identity, .number = request};

	send_message(h->sim, SIM_CERTS_TO_NODE, &head, m);
}

bool links_is_visit(const struct sim *s, const void *link)
{
	return s->certs != NULL && (uintptr_t)link - (uintptr_t)s->certs < sizeof(*s->certs);
}

static void answer_visit(const struct sim_node *v, const struct sim_visit *c,
                         const struct wire_message *m)
{
	struct sim_parcel head = {.host = c->host->at, .node = v->at, .identity = c->identity};

	if (m->type == FRAME_ADMIN_REPLY)
		head.number = m->admin_reply->id;
	if (m->type != FRAME_STATUS && !c->is_cut)
		send_message(v->sim, SIM_CERTS_TO_HOST, &head, m);
}

void links_answer(void *node, void *link, const struct wire_message *m)
{
	const struct sim_node *v = node;

	if (links_is_visit(v->sim, link))
		answer_visit(v, link, m);
	else
		node_shell.answer(node, link, m);
}

static void deliver_enrollment(struct sim_node *v, const struct sim_parcel *p,
                               const struct wire_enrollment *ask)
{
	struct replica_enrollment e = {
	        .ask = ask, .key = p->identity->key, .from = "a host", .is_address_valid = true};
	struct buf answer = {0};

	memcpy(e.token_hash, ask->secret, sizeof(e.token_hash));
	replica_enroll(v->replica, &e, &answer);
	send_frame(v->sim, SIM_CERTS_TO_HOST, p, &answer);
	buf_free(&answer);
}

/* Returns whether the client connection `c` is still open, and was made with the key `identity`. If the node has cut
 * the connection or the key differs, also notify the replica that this client is gone. */
static bool keep_visit(const struct sim_node *v, struct sim_visit *c,
                       const struct sim_identity *identity)
{
	if (c->client == NULL || c->life != v->life)
		return false;
	if (!c->is_cut && c->identity == identity)
		return true;
	replica_lost_client(c->client);
	c->client = NULL;
	return false;
}

void links_drop_visits(struct sim_node *v)
{
	struct sim_certs *all = v->sim->certs;

	for (unsigned i = 0; all != NULL && i < all->n; i++) {
		all->admins[v->at][i].is_cut = all->mounts[v->at][i].is_cut = true;
		(void)keep_visit(v, &all->admins[v->at][i], NULL);
		(void)keep_visit(v, &all->mounts[v->at][i], NULL);
	}
}

static void open_visit(struct sim_node *v, struct sim_visit *c, struct cert_host *h,
                       const struct sim_identity *identity)
{
	*c = (struct sim_visit){.host = h, .identity = identity, .life = v->life};
	c->client = replica_add_client(
	        v->replica, c, identity == NULL ? FS_RIGHT_ADMIN : FS_RIGHT_CHANGE, 0, "host");
	if (identity != NULL)
		replica_identify_client(c->client, identity->key, "", 0);
}

/* Deliver a request of raftctl to a node. */
static void deliver_admin(struct sim_node *v, const struct sim_parcel *p,
                          const struct wire_message *m)
{
	struct cert_host *h = &v->sim->certs->all[p->host];
	struct sim_visit *c = &v->sim->certs->admins[v->at][p->host];

	if (p->number != h->request && m->admin->nonce.term != 0)
		sim_trace(v->sim, "node %u: gets a late copy of a request of kind %d", v->at + 1,
		          m->admin->kind);
	if (!keep_visit(v, c, NULL))
		open_visit(v, c, h, NULL);
	rfs_check(replica_receive_request(c->client, m, NULL) == 0);
}

static void deliver_renewal(struct sim_node *v, const struct sim_parcel *p,
                            const struct wire_message *m)
{
	struct cert_host *h = &v->sim->certs->all[p->host];
	struct sim_visit *c = &v->sim->certs->mounts[v->at][p->host];

	if (p->identity != h->identity)
		return;
	if (!keep_visit(v, c, h->identity)) {
		if (!links_can_visit(h, v))
			return;
		open_visit(v, c, h, h->identity);
	}
	if (raft_get_status(v->raft).role == RAFT_LEADER) {
		h->identity->heard_us = v->sim->now_us;
		h->identity->paused_us = 0;
	}
	rfs_check(replica_receive_request(c->client, m, NULL) == 0);
}

void links_deliver(struct sim_node *v, const struct sim_parcel *p)
{
	const struct wire_message m = links_open_parcel(p);

	if (m.type == FRAME_ROSTER)
		deliver_roster(v, p, &m);
	else if (m.type == FRAME_ENROLLMENT)
		deliver_enrollment(v, p, m.any);
	else if (m.type == FRAME_ADMIN)
		deliver_admin(v, p, &m);
	else
		deliver_renewal(v, p, &m);
	free((void *)m.any);
}
