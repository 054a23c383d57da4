/* A load that tests the leader's rules for tokens, certificates and members. Hosts send single requests, concurrently,
 * to any node, and without the checks and waits of raftctl. So the leader must refuse whatever is unsafe. The commands
 * themselves run in admin_commands.c.
 *
 * An errand is a list of requests, each of which is possible only after the previous one. The host repeats each request
 * until the answer is final. An error ends the errand. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include "../../src/base/check.h"
#include "certs.h"

#define BUSY_US   50000u  /* how long a host waits after the answer "busy, try again" */
#define UNDO_US   300000u /* the longest pause before a host undoes its join */
#define SILENT_US 150000u /* how long a host waits for an answer */

/* The errands. If STEP_JOIN comes without STEP_CREATE_TOKEN, the host reuses an earlier token. */
static const enum errand_step join[] = {STEP_CREATE_TOKEN, STEP_JOIN, STEP_ADD, STEP_END};
static const enum errand_step join_and_undo[] = {STEP_CREATE_TOKEN, STEP_JOIN, STEP_ADD,
                                                 STEP_UNDO_JOIN, STEP_END};
static const enum errand_step join_revoked[] = {STEP_CREATE_TOKEN, STEP_REVOKE_TOKEN, STEP_JOIN,
                                                STEP_END};
static const enum errand_step join_with_old_token[] = {STEP_JOIN, STEP_END};
static const enum errand_step create_token[] = {STEP_CREATE_TOKEN, STEP_END};
static const enum errand_step add[] = {STEP_ADD, STEP_END};
static const enum errand_step promote[] = {STEP_PROMOTE, STEP_END};
static const enum errand_step lead[] = {STEP_LEAD, STEP_END};
static const enum errand_step wipe_and_readd[] = {STEP_EXPECT, STEP_REMOVE, STEP_WIPE, STEP_ADD,
                                                  STEP_END};
static const enum errand_step readd[] = {STEP_EXPECT, STEP_REMOVE, STEP_ADD, STEP_END};
static const enum errand_step remove_node[] = {STEP_REMOVE, STEP_END};
static const enum errand_step revoke_host[] = {STEP_REVOKE_HOST, STEP_END};

static const struct {
	const char *name;
	enum wire_admin_kind kind; /* unused for an enrollment */
} requests[] = {
        [STEP_CREATE_TOKEN] = {"create a token", WIRE_ADMIN_TOKEN_ADD},
        [STEP_REVOKE_TOKEN] = {"revoke its token", WIRE_ADMIN_TOKEN_REVOKE},
        [STEP_JOIN] = {.name = "join"},
        [STEP_UNDO_JOIN] = {.name = "undo the join"},
        [STEP_ADD] = {"add its node", WIRE_ADMIN_ADD},
        [STEP_PROMOTE] = {"promote its node", WIRE_ADMIN_PROMOTE},
        [STEP_LEAD] = {"make its node the leader", WIRE_ADMIN_TRANSFER},
        [STEP_EXPECT] = {"keep its node listed", WIRE_ADMIN_EXPECT},
        [STEP_REMOVE] = {"remove its node", WIRE_ADMIN_REMOVE},
        [STEP_REVOKE_HOST] = {"revoke its certificate", WIRE_ADMIN_CERT_REVOKE},
};

/* ---- requests ---- */

static void send_enrollment(struct cert_host *h)
{
	const struct sim_identity *me = h->identity;
	struct wire_enrollment ask = {.leaves = *h->step == STEP_UNDO_JOIN, .node_id = me->node_id};

	memcpy(ask.secret, me->token->hash, sizeof(ask.secret));
	(void)snprintf(ask.name, sizeof(ask.name), "%.63s", me->key);
	if (h->node != NULL)
		(void)snprintf(ask.address, sizeof(ask.address), "%s", node_address(h->node));
	links_ask(h, h->contact, h->request,
	          &(struct wire_message){.type = FRAME_ENROLLMENT, .any = &ask});
}

static void send_admin(struct cert_host *h, enum wire_admin_kind kind)
{
	const struct sim_identity *me = h->identity;
	struct wire_admin ask = {.id = h->request,
	                         .kind = kind,
	                         .member = me->node_id,
	                         .uses_nonce = true,
	                         .nonce = h->nonce};

	if (kind == WIRE_ADMIN_TOKEN_ADD || kind == WIRE_ADMIN_TOKEN_REVOKE) {
		memcpy(ask.name, me->token->hash, sizeof(ask.name));
		ask.role = me->token->role;
		ask.is_witness = me->token->is_witness;
		ask.learner = me->token->is_standby;
		ask.uses = me->token->uses;
		ask.ephemeral_s = me->token->ephemeral_s;
		ask.period_ms = (uint64_t)me->token->ttl_s * 1000;
	} else if (kind == WIRE_ADMIN_CERT_REVOKE) {
		(void)snprintf(ask.name, sizeof(ask.name), "%.63s", me->key);
	} else if (kind == WIRE_ADMIN_ADD) {
		(void)snprintf(ask.address, sizeof(ask.address), "%s", node_address(h->node));
		ask.learner = !h->must_vote && h->request % 5 == 0;
	}
	links_ask(h, h->contact, h->request,
	          &(struct wire_message){.type = FRAME_ADMIN, .admin = &ask});
}

static void send_request(struct cert_host *h)
{
	h->repeat_at_us = h->sim->now_us + SILENT_US;
	if (*h->step == STEP_JOIN || *h->step == STEP_UNDO_JOIN)
		send_enrollment(h);
	else
		send_admin(h, requests[*h->step].kind);
}

/* Choose the node to which a host sends its next request. Any running node will do, even a removed one. */
static unsigned draw_contact(struct sim *s)
{
	unsigned at = 0;

	for (unsigned tries = 0; tries == 0 || (tries < 8 && !s->nodes[at].up); tries++)
		at = (unsigned)rng_below(&s->rng, s->plan.nodes);
	return at;
}

/* The node has caught up, so the leader is about to make it a voter. If the host is waiting to undo its join, send that
 * request now, so that it races with the promotion. */
void errand_note_caught_up(struct cert_host *h)
{
	const uint64_t repeat_at_us = h->repeat_at_us;

	if (h->step != NULL && *h->step == STEP_UNDO_JOIN)
		send_request(h);
	h->repeat_at_us = repeat_at_us;
}

void errand_work(struct cert_host *h)
{
	if (h->step == NULL || h->sim->now_us < h->repeat_at_us)
		return;
	send_request(h);
	/* Try another node next time, unless an answer arrives first. */
	h->contact = draw_contact(h->sim);
}

/* ---- the steps of an errand ---- */

/* Delete the data of the host's node, if the node is not a member and the cluster can afford to lose that data. Returns
 * whether the node now has no data. */
static bool wipe_node(struct cert_host *h)
{
	struct sim_node *v = h->node;

	if (v->life == 0 || (h->sim->n_splits > 0 && !v->has_started))
		return true;
	if (watch_is_member(h) || !operator_may_lose(h->sim, v))
		return false;
	if (v->up)
		node_crash(v, END_KILL);
	node_wipe(v);
	return true;
}

static void start_node(struct sim_node *v)
{
	v->absent = false;
	if (!v->up)
		node_start(v);
}

static void begin_step(struct cert_host *h, const enum errand_step *step)
{
	struct sim_identity *me = h->identity;

	if (*step == STEP_WIPE) {
		(void)wipe_node(h);
		step++;
	}
	if (*step == STEP_ADD && h->node == NULL)
		step++;
	h->request = ++h->sim->certs->n_requests;
	h->nonce = (struct wire_nonce){0};
	h->step = *step != STEP_END ? step : NULL;
	if (h->step == NULL)
		return;
	if (*step == STEP_ADD && !watch_is_member(h))
		h->added_incarnation = h->node->incarnation;
	if (*step == STEP_ADD)
		start_node(h->node);
	if (*step == STEP_JOIN)
		me->is_token_dead = me->token->is_dead;
	me->undoes = me->undoes || *step == STEP_UNDO_JOIN;
	me->may_go = me->may_go || me->undoes || step == remove_node || step == revoke_host;
	sim_trace(h->sim, "%s: asks to %s", me->key, requests[*step].name);
	if (*step == STEP_UNDO_JOIN && h->node != NULL)
		h->repeat_at_us = h->sim->now_us + UNDO_US;
	else
		send_request(h);
}

static bool is_refusal(int code)
{
	return code == -EACCES || code == -EINVAL || code == -ENOENT || code == -EEXIST ||
	       code == -EBUSY || code == -EADDRINUSE || code == -ETIMEDOUT || code == -EOPNOTSUPP;
}

static void finish_step(struct cert_host *h, int code)
{
	static const enum errand_step end = STEP_END;
	struct sim_identity *me = h->identity;

	sim_trace(h->sim, "%s: the answer to its request to %s: %s", me->key,
	          requests[*h->step].name, code == 0 ? "done" : rfs_strerror(code));
	if (code == 0) {
		if (!(h->sim->is_forked && EXCUSED(ROSTER_FOLLOWS_ONE_HISTORY)))
			watch_acknowledged(h);
		if (h->sim->loads[LOAD_ERRANDS].state == LOAD_RUNS)
			load_note_success(&h->sim->loads[LOAD_ERRANDS]);
		me->must_go = me->must_go || h->step == remove_node || h->step == revoke_host;
	}
	if (code != 0 && !(is_refusal(code) && EXCUSED(COMMANDS_MAY_BE_REFUSED)))
		sim_fail(h->sim, "%s cannot %s: %s", me->key, requests[*h->step].name,
		         rfs_strerror(code));
	if (cert_host_is_witness(h) && code == -EINVAL && h->sim->now_us > h->sim->began_us &&
	    h->must_vote && EXCUSED(COMMANDS_MAY_BE_REFUSED))
		h->must_vote = false;
	h->sim->totals.turned_away += *h->step == STEP_JOIN && code != 0;
	/* ENOENT counts as success: the request was a retry, and the first attempt has already removed the node or the
	 * token. */
	begin_step(h, code == 0 || code == -ENOENT ? h->step + 1 : &end);
}

static void take_nonce(struct cert_host *h, struct wire_nonce nonce)
{
	if (nonce.term == h->nonce.term && nonce.count == h->nonce.count)
		return;
	h->nonce = nonce;
	send_request(h);
}

void errand_take_answer(struct cert_host *h, const struct wire_message *m)
{
	int code = m->type == FRAME_ADMIN_REPLY ? m->admin_reply->code : 0;

	if (code == RFS_EBUSYLIMIT && m->admin_reply->nonce.term != 0) {
		take_nonce(h, m->admin_reply->nonce);
		return;
	}
	if (m->type == FRAME_ROSTER)
		keyring_take_roster(h, m->roster);
	if (code == -EACCES || (code == RFS_EBUSYLIMIT && *h->step == STEP_REMOVE))
		sim_trace(h->sim, "%s: %s", h->identity->key, m->admin_reply->text);
	if (code == RFS_ENOTLEADER)
		h->contact = m->admin_reply->leader_id != 0
		                     ? (unsigned)m->admin_reply->leader_id - 1
		                     : draw_contact(h->sim);
	if (code == RFS_EBUSYLIMIT && rng_permille(&h->sim->rng, 200))
		h->contact = draw_contact(h->sim);
	if (code == RFS_ENOTLEADER || code == RFS_EBUSYLIMIT)
		h->repeat_at_us = h->sim->now_us + (code == RFS_EBUSYLIMIT ? BUSY_US : 0);
	else
		finish_step(h, code);
}

/* ---- choosing the next errand ---- */

static struct sim_token *new_token(struct sim *s, enum cert_role role)
{
	struct sim_token *t = &s->certs->tokens[s->certs->n_tokens++];

	(void)snprintf(t->hash, sizeof(t->hash), "%08x%056d", s->certs->n_tokens, 0);
	t->role = role;
	t->ttl_s = rng_permille(&s->rng, 500) ? DAY_S : 600;
	if (s->plan.fleet != 0 && role <= CERT_CLIENT) {
		t->uses = (uint32_t)rng_between(&s->rng, 1, 2);
		t->ephemeral_s = rng_permille(&s->rng, 700) ? ROSTER_EPHEMERAL_S_MIN : 0;
	}
	return t;
}

/* Prepare a host outside the cluster for joining: give it a new key and a token. Returns the steps of the join, or NULL
 * if the host cannot join now. */
static const enum errand_step *prepare_join(struct cert_host *h)
{
	static const enum errand_step *const errands[] = {join,
	                                                  join,
	                                                  join,
	                                                  join,
	                                                  join_and_undo,
	                                                  join_and_undo,
	                                                  join_revoked,
	                                                  create_token,
	                                                  join_with_old_token,
	                                                  join_with_old_token};
	struct sim *s = h->sim;
	struct sim_certs *all = s->certs;
	const enum errand_step *errand =
	        h->must_vote ? join
	                     : errands[rng_below(&s->rng, sizeof(errands) / sizeof(*errands))];
	struct sim_token *token = &all->tokens[rng_below(&s->rng, all->n_tokens)];
	bool is_token_new = errand[0] == STEP_CREATE_TOKEN;

	if (h->node == NULL && token->uses != 0) {
		errand = join_with_old_token;
		is_token_new = false;
	}
	/* A token is either for a witness or for a server. A simulated node cannot change between the two, so it cannot
	 * reuse a token of the other kind. */
	if (!is_token_new && h->node != NULL && token->is_witness != cert_host_is_witness(h) &&
	    EXCUSED(WITNESS_IS_A_FIXED_NODE))
		return NULL;
	if ((all->n_identities == IDENTITIES_MAX ||
	     (is_token_new && all->n_tokens == TOKENS_MAX)) &&
	    EXCUSED(JOINS_ARE_LIMITED))
		return NULL;
	rfs_check(all->n_tokens < TOKENS_MAX || !is_token_new);
	if ((!is_token_new && !token->is_created) || (h->node != NULL && !wipe_node(h)))
		return NULL;
	if (is_token_new)
		token = new_token(s, h->node != NULL
		                             ? CERT_NODE
		                             : rng_between(&s->rng, CERT_READER, CERT_NODE));
	token->is_witness |= cert_host_is_witness(h);
	token->is_standby |= is_token_new && h->stands_by;
	keyring_reset(h);
	h->identity->token = token;
	if (h->node != NULL)
		h->node->absent = true;
	return errand;
}

/* Choose the next errand for `h`. Returns its steps, or NULL if the host does nothing now. */
static const enum errand_step *choose_errand(struct cert_host *h)
{
	static const enum errand_step *const of_members[] = {
	        remove_node, remove_node, wipe_and_readd, promote, revoke_host, lead};
	struct rng *r = &h->sim->rng;

	/* In a small cluster, mostly transfer the leadership instead of removing a member. The cluster then grows until
	 * it can survive the failure of a node. */
	if (watch_is_member(h) && h->sim->certs->conf.n_voters <= 3 && rng_permille(r, 600))
		return lead;
	if (watch_is_member(h))
		return of_members[rng_below(r, sizeof(of_members) / sizeof(*of_members))];
	if (!watch_is_listed(h))
		return prepare_join(h);
	if (h->node != NULL && h->identity->is_welcomed && !h->identity->must_go &&
	    rng_permille(r, 800))
		return add;
	if (h->identity->is_welcomed && watch_is_ephemeral(h) && rng_permille(r, 300)) {
		sim_trace(h->sim, "%s: vanishes", h->identity->key);
		h->identity->has_vanished = h->identity->must_go = true;
		return NULL;
	}
	return !h->identity->is_welcomed || rng_permille(r, 400) ? revoke_host : NULL;
}

void errand_begin(struct cert_host *h)
{
	const enum errand_step *errand;

	if (h->step != NULL || h->must_vote)
		return;
	errand = choose_errand(h);
	h->contact = draw_contact(h->sim);
	if (errand != NULL)
		begin_step(h, errand);
}

/* Whether the node of `h` lost its disk after it was added as a member. The member list is checked too: a node that
 * loses its disk while it is being added can become a member with its new incarnation, and then needs no repair. */
static bool has_lost_disk(const struct cert_host *h)
{
	return watch_is_member(h) && h->added_incarnation != h->node->incarnation &&
	       raft_conf_member(&h->sim->certs->conf, h->node->id)->incarnation !=
	               h->node->incarnation;
}

/* Choose the next errand that helps to make the node of `h` a voter. Returns NULL if the node needs none,
 * or if none can help. */
static const enum errand_step *choose_repair(struct cert_host *h)
{
	const struct raft_conf *conf = &h->sim->certs->conf;

	if (has_lost_disk(h))
		return readd;
	if (watch_is_member(h))
		return raft_conf_is_voter(conf, h->node->id) || h->stands_by ? NULL : promote;
	if (!watch_is_listed(h))
		return prepare_join(h);
	return h->identity->is_welcomed && !h->identity->must_go ? add : NULL;
}

void errand_mend(struct cert_host *h)
{
	struct sim_node *v = h->node;
	const enum errand_step *errand;

	if (v == NULL)
		return;
	if (v->broken) {
		node_wipe(v);
		node_start(v);
	}
	h->must_vote |= has_lost_disk(h);
	if (v->lost && watch_is_member(h) && !has_lost_disk(h)) {
		v->lost = false;
		v->seen.lost = NULL;
	}
	if (h->step != NULL || !h->must_vote)
		return;
	errand = choose_repair(h);
	h->must_vote = errand != NULL;
	if (errand != NULL)
		begin_step(h, errand);
}

void errand_join_as_standby(struct cert_host *h)
{
	h->must_vote = h->stands_by = true;
}
