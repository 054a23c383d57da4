/* Changes the roster: when hosts join or leave, when an administrator asks, and when the members of
 * the cluster change.
 *
 * Every request is handled in the same way. The leader carries it out on a copy of the applied
 * roster. If the copy then differs, the leader proposes it and answers "try again". The repeated
 * request changes nothing, and gets the final answer. So no request waits in the leader, and a new
 * leader can complete any request. */
#include "trust.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include "../base/clock.h"
#include "../tls/token.h"

#define PROPOSAL_LOST_MS 1000u /* after this time, a proposal that is not applied counts as lost */
#define CHECK_MS         1000u /* interval of the check for expired hosts and authorities */
#define NO_KEY_MS        3000u /* how long a leader waits for the authority's key */
#define REBUILD_S        300   /* how long a removed node stays in the roster for its rebuild */
#define AUTHORITY_LEFT_S (365 * 86400) /* replace an authority that expires within this time */

static int64_t now_s(void)
{
	return (int64_t)(clock_real_ns() / 1000000000u);
}

static struct raft_status status_of(const struct node *n)
{
	return raft_get_status(replica_raft(n->replica));
}

static const struct raft_conf *conf_of(const struct node *n)
{
	return raft_get_conf(replica_raft(n->replica));
}

static int report_busy(struct rfs_err *err)
{
	return rfs_err_set(err, RFS_EBUSYLIMIT,
	                   "the cluster has no leader, or is still changing its list of hosts");
}

/* ---- proposing ---- */

/* Whether this node leads, and no change of the roster or of the members is in progress. */
static bool can_propose(const struct node *n)
{
	const struct raft_status st = status_of(n);
	const struct node_trust *t = n->trust;
	bool pending = t->proposed.term == st.term && t->proposed.hash == t->applied_hash &&
	               clock_mono_ms() - t->proposed.at_ms < PROPOSAL_LOST_MS;

	return st.role == RAFT_LEADER && !pending &&
	       store_applied(replica_store(n->replica)).term == st.term &&
	       st.conf_index <= st.commit && conf_of(n)->n_old == 0;
}

static int create_authority(struct node *n, struct roster *next, struct rfs_err *err)
{
	struct authority *a = &n->trust->proposed_authority;
	uint64_t now_ns = clock_real_ns();

	/* A retry reuses the new certificate authority: the first proposal may still be applied. */
	if (a->cert[0] == '\0' && authority_create(a, n->config.name, err) != 0)
		return err->code;
	log_info("creating a new certificate authority; all tokens become invalid");
	memcpy(next->authority, a->cert, sizeof(next->authority));
	next->generation = now_ns > next->generation ? now_ns : next->generation + 1;
	next->n_tokens = 0;
	return 0;
}

static bool is_applied(const struct node *n, const struct roster *r)
{
	struct buf a = {0}, b = {0};
	bool same;

	roster_encode(r, &a);
	roster_encode(&n->trust->applied, &b);
	same = a.len == b.len && (a.len == 0 || memcmp(a.data, b.data, a.len) == 0);
	buf_free(&a);
	buf_free(&b);
	return same;
}

/* Returns 0 if `next` is the applied roster. Otherwise proposes it, and returns RFS_EBUSYLIMIT. */
static int propose_if_changed(struct node *n, struct roster *next, struct rfs_err *err)
{
	struct node_trust *t = n->trust;
	struct fs_op op = {.kind = FS_OP_ROSTER_SET, .roster.old_hash = t->applied_hash};
	struct buf b = {0};

	if (is_applied(n, next))
		return 0;
	if (next->authority[0] == '\0' && create_authority(n, next, err) != 0)
		return err->code;
	next->version++;
	roster_encode(next, &b);
	op.roster.data = b.data;
	op.roster.data_len = (uint32_t)b.len;
	(void)replica_propose_op(n->replica, &op);
	buf_free(&b);
	t->proposed.term = status_of(n).term;
	t->proposed.hash = t->applied_hash;
	t->proposed.at_ms = clock_mono_ms();
	uv_async_send(&n->again);
	return report_busy(err);
}

/* ---- following the members ---- */

/* Begin with the roster on this host's disk. That is needed in a new cluster, and after `raftctl
 * restore` or `recover`. The other nodes stay listed for a while, so that they can be rebuilt. */
static void start_from_saved_roster(const struct node *n, struct roster *next)
{
	roster_copy(next, tls_managed_roster(n->tls));
	if (next->version != 0)
		next->authority[0] = '\0';
	for (size_t i = 0; i < next->n_hosts; i++) {
		struct roster_host *h = &next->hosts[i];
		bool missing = h->role == CERT_NODE && !raft_conf_is_member(conf_of(n), h->node_id);

		h->expected_until_s = missing ? now_s() + ROSTER_JOIN_S : 0;
		h->expected_after = 0;
	}
}

/* Update the host `h`, which has a node, from the committed members. May remove the host. */
static void follow_member(const struct node *n, struct roster *next, struct roster_host *h)
{
	const struct raft_member *m = raft_conf_member(conf_of(n), h->node_id);
	bool expected = h->expected_until_s > now_s();

	if (!raft_conf_is_member(conf_of(n), h->node_id)) {
		if (!expected)
			roster_remove_host(next, h);
		return;
	}
	if (!expected || status_of(n).conf_index > h->expected_after) {
		h->expected_until_s = 0;
		h->expected_after = 0;
	}
	h->has_voted = h->has_voted || raft_conf_is_voter(conf_of(n), h->node_id);
	if (m != NULL)
		(void)snprintf(h->address, sizeof(h->address), "%s", m->address);
}

/* Remove a learner whose host has undone its `raftctl join`. */
static void remove_unlisted_learner(struct node *n)
{
	struct raft_conf conf = *conf_of(n);

	for (unsigned i = 0; i < conf.n_learners; i++) {
		if (roster_find_node(&n->trust->applied, conf.learners[i]) != NULL)
			continue;
		conf.learners[i] = conf.learners[--conf.n_learners];
		(void)replica_change(n->replica, &conf);
		uv_async_send(&n->again);
		return;
	}
}

/* A new certificate authority is needed if the present one expires soon or its key is lost. The key
 * is lost if the leader that created it died before sending it to another node. */
static bool needs_new_authority(const struct node *n, const struct roster *r)
{
	uint64_t since_ms = n->trust->no_key_since_ms;

	return (since_ms != 0 && clock_mono_ms() - since_ms >= NO_KEY_MS) ||
	       authority_expiry_s(r->authority) - now_s() < AUTHORITY_LEFT_S;
}

static bool is_applied_roster_old(const struct node *n)
{
	const struct roster *applied = &n->trust->applied;

	return roster_is_newer(tls_managed_roster(n->tls), applied->generation, applied->version);
}

/* Whether this leader has found that the applied roster agrees with the present members. */
static bool is_checked(const struct node *n)
{
	const struct node_trust *t = n->trust;

	return t->checked.term == status_of(n).term && t->checked.hash == t->applied_hash &&
	       t->checked.conf_index == status_of(n).conf_index;
}

static void check_roster(struct node *n)
{
	struct node_trust *t = n->trust;
	struct rfs_err err = {0};
	struct roster next;

	if (is_applied_roster_old(n))
		start_from_saved_roster(n, &next);
	else
		roster_copy(&next, &t->applied);
	for (size_t i = next.n_hosts; i-- > 0;)
		if (next.hosts[i].role == CERT_NODE)
			follow_member(n, &next, &next.hosts[i]);
	if (needs_new_authority(n, &next))
		next.authority[0] = '\0';
	if (propose_if_changed(n, &next, &err) == 0) {
		t->checked.term = status_of(n).term;
		t->checked.hash = t->applied_hash;
		t->checked.conf_index = status_of(n).conf_index;
		t->checked.at_ms = clock_mono_ms();
		remove_unlisted_learner(n);
	} else if (err.code != RFS_EBUSYLIMIT) {
		log_error("%s", err.msg);
	}
	roster_free(&next);
}

void registrar_work(struct node *n)
{
	struct node_trust *t = n->trust;

	if (status_of(n).role != RAFT_LEADER || trust_can_sign(n))
		t->no_key_since_ms = 0;
	else if (t->no_key_since_ms == 0)
		t->no_key_since_ms = clock_mono_ms();
	if (can_propose(n) && (!is_checked(n) || clock_mono_ms() - t->checked.at_ms >= CHECK_MS))
		check_roster(n);
}

/* ---- answers ---- */

static int check_ready(const struct node *n, struct rfs_err *err)
{
	if (status_of(n).role != RAFT_LEADER)
		return rfs_err_set(err, RFS_ENOTLEADER, "node %llu is not the leader", ull(n->id));
	return can_propose(n) && is_checked(n) && trust_can_sign(n) ? 0 : report_busy(err);
}

static void put_reply(const struct node *n, struct wire_admin_reply *reply,
                      const struct rfs_err *err, struct buf *out)
{
	const struct node_peer *leader = peer_by_id(n, status_of(n).leader);

	reply->code = err->code;
	if (err->code != 0)
		(void)snprintf(reply->text, sizeof(reply->text), "%.255s", err->msg);
	if (err->code == RFS_ENOTLEADER && leader != NULL) {
		reply->leader_id = leader->id;
		memcpy(reply->leader_address, leader->address, sizeof(reply->leader_address));
	}
	wire_put(out, FRAME_ADMIN_REPLY, reply);
}

/* ---- hosts that join or leave ---- */

static int join_host(struct roster *next, const struct net_peer *peer,
                     const struct wire_enrollment *ask, struct rfs_err *err)
{
	struct roster_host wish = {.node_id = ask->node_id};
	char hash[ROSTER_HASH_BYTES], host[CONFIG_HOST_MAX + 1];
	uint16_t port;

	if (ask->address[0] != '\0' && config_parse_endpoint(ask->address, host, &port) != 0)
		return rfs_err_set(err, -EINVAL, "the address of the new node is not HOST:PORT");
	memcpy(wish.key, peer->key, sizeof(wish.key));
	memcpy(wish.name, ask->name, sizeof(wish.name));
	memcpy(wish.address, ask->address, sizeof(wish.address));
	token_hash_secret(ask->secret, hash);
	return roster_join(next, hash, &wish, now_s(), err);
}

static int leave_host(struct roster *next, const struct net_peer *peer,
                      const struct wire_enrollment *ask, struct rfs_err *err)
{
	struct roster_host *h = roster_find_key(next, peer->key);
	char hash[ROSTER_HASH_BYTES];
	struct roster_token *token;

	if (h == NULL)
		return 0;
	if (h->has_voted)
		return rfs_err_set(err, -EBUSY,
		                   "cannot undo the join, because node %llu is already a voter. "
		                   "Run 'raftctl leave'",
		                   ull(h->node_id));
	token_hash_secret(ask->secret, hash);
	token = roster_find_token(next, hash);
	if (token != NULL && strcmp(token->key, h->key) == 0)
		token->key[0] = '\0';
	roster_remove_host(next, h);
	return 0;
}

/* Followers check the request too, so that only a host with a valid token learns who leads. */
static int enroll_host(struct node *n, const struct net_peer *peer,
                       const struct wire_enrollment *ask, struct rfs_err *err)
{
	struct roster next;
	int rc;

	if (status_of(n).leader == 0 || is_applied_roster_old(n))
		return report_busy(err);
	roster_copy(&next, &n->trust->applied);
	rc = ask->leaves ? leave_host(&next, peer, ask, err) : join_host(&next, peer, ask, err);
	if (rc == 0 && !(ask->leaves && is_applied(n, &next)))
		rc = check_ready(n, err);
	if (rc == 0)
		rc = propose_if_changed(n, &next, err);
	roster_free(&next);
	return rc;
}

void registrar_answer_enrollment(void *node, const struct net_peer *peer,
                                 const struct wire_enrollment *ask, struct buf *out)
{
	struct wire_admin_reply reply = {0};
	struct rfs_err err = {0};
	struct node *n = node;
	int rc;

	node_set_time(n);
	rc = enroll_host(n, peer, ask, &err);
	if (rc == 0 && !ask->leaves) {
		const struct roster_host *h = roster_find_key(&n->trust->applied, peer->key);

		log_info("host %s has joined with the role %s, from %s", h->name,
		         cert_role_name(h->role), peer->name);
		trust_put_roster(n, h, true, out);
		return;
	}
	if (rc != 0 && rc != RFS_EBUSYLIMIT && rc != RFS_ENOTLEADER &&
	    log_limit_allows(&n->trust->refusals, "messages about refused hosts"))
		log_warn("refused host %s at %s: %s",
		         cert_word_ok(ask->name) ? ask->name : "without a name", peer->name,
		         err.msg);
	put_reply(n, &reply, &err, out);
}

/* ---- administration ---- */

static int add_token(struct roster *next, const struct wire_admin *ask, struct rfs_err *err)
{
	struct roster_token t = {.role = (enum cert_role)ask->role,
	                         .expires_s = now_s() + (int64_t)(ask->period_ms / 1000)};

	memcpy(t.hash, ask->name, sizeof(t.hash));
	return roster_find_token(next, t.hash) != NULL ? 0
	                                               : roster_add_token(next, &t, now_s(), err);
}

static int revoke_token(struct roster *next, const char *id, struct rfs_err *err)
{
	struct roster_token *t = roster_find_token(next, id);

	if (t == NULL)
		return rfs_err_set(err, -ENOENT,
		                   "there is no token %s. 'raftctl token list' shows the tokens",
		                   id);
	roster_remove_token(next, t);
	return 0;
}

static int revoke_host(const struct node *n, struct roster *next, const char *name,
                       struct rfs_err *err)
{
	struct roster_host *h = roster_find_name(next, name);

	if (h == NULL)
		return rfs_err_set(err, -ENOENT,
		                   "there is no host %s. 'raftctl cert list' shows the hosts",
		                   name);
	if (h->role == CERT_NODE && raft_conf_is_member(conf_of(n), h->node_id))
		return rfs_err_set(err, -EBUSY,
		                   "host %s runs a member of the cluster. To remove the member and "
		                   "revoke its certificate, run 'raftctl member remove %llu'",
		                   name, ull(h->node_id));
	roster_remove_host(next, h);
	return 0;
}

static int check_node_listed(const struct roster *r, raft_id id, struct rfs_err *err)
{
	if (roster_find_node(r, id) != NULL)
		return 0;
	return rfs_err_set(
	        err, -EINVAL,
	        "node %llu has no certificate of this cluster. Run 'raftctl token create', "
	        "and then the printed command on the node's host",
	        ull(id));
}

static int expect_node(const struct node *n, struct roster *next, raft_id id, struct rfs_err *err)
{
	struct roster_host *h = roster_find_node(next, id);

	if (h != NULL && h->expected_until_s < now_s() + REBUILD_S / 2) {
		h->expected_until_s = now_s() + REBUILD_S;
		h->expected_after = status_of(n).conf_index;
	}
	return check_node_listed(next, id, err);
}

static int change_roster(const struct node *n, struct roster *next, const struct wire_admin *ask,
                         struct rfs_err *err)
{
	switch (ask->kind) {
	case WIRE_ADMIN_TOKEN_ADD: return add_token(next, ask, err);
	case WIRE_ADMIN_TOKEN_REVOKE: return revoke_token(next, ask->name, err);
	case WIRE_ADMIN_CERT_REVOKE: return revoke_host(n, next, ask->name, err);
	case WIRE_ADMIN_EXPECT: return expect_node(n, next, ask->member, err);
	case WIRE_ADMIN_ADD: return check_node_listed(next, ask->member, err);
	case WIRE_ADMIN_ROSTER:
	case WIRE_ADMIN_PROMOTE:
	case WIRE_ADMIN_REMOVE:
	case WIRE_ADMIN_TRANSFER:
	case WIRE_ADMIN_SUSPEND: break;
	}
	return 0;
}

static void administer(struct node_conn *c, const struct wire_admin *ask, struct rfs_err *err)
{
	struct node *n = c->node;
	struct roster next;
	int rc;

	roster_copy(&next, &n->trust->applied);
	rc = change_roster(n, &next, ask, err);
	if (rc == -ENOENT && c->roster_request == ask->id) /* this request has removed it */
		*err = (struct rfs_err){0};
	else if (rc == 0 && propose_if_changed(n, &next, err) != 0)
		c->roster_request = ask->id;
	roster_free(&next);
}

bool registrar_answer_admin(struct node_conn *c, const struct wire_admin *ask)
{
	/* Until the roster matches the current members, reject a request to add or remove a member
	 * with RFS_EBUSYLIMIT. The client then retries. */
	bool of_members = ask->kind == WIRE_ADMIN_ADD || ask->kind == WIRE_ADMIN_REMOVE;
	bool of_roster = ask->kind >= WIRE_ADMIN_ROSTER && ask->kind <= WIRE_ADMIN_EXPECT;
	struct wire_admin_reply reply = {.id = ask->id};
	struct rfs_err err = {0};
	struct node *n = c->node;

	if (net_conn_peer(c->net)->role < CERT_ADMIN) /* the replica refuses and logs the request */
		return false;
	if (!of_roster && !(of_members && n->trust != NULL))
		return false;
	if (n->trust == NULL)
		(void)rfs_err_set(&err, -EOPNOTSUPP,
		                  "this cluster has no tokens and no list of certificates, because "
		                  "'raftctl init' did not create it");
	else if (check_ready(n, &err) == 0)
		administer(c, ask, &err);
	if (err.code == 0 && of_members)
		return false;
	if (err.code == 0) {
		const struct store_roster stored = store_get_roster(replica_store(n->replica));

		reply.roster = stored.data;
		reply.roster_len = (uint32_t)stored.len;
		(void)snprintf(reply.text, sizeof(reply.text), "the roster is up to date");
	}
	put_reply(n, &reply, &err, net_conn_out(c->net));
	conn_mark_dirty(c);
	return true;
}
