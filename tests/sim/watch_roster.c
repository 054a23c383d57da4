/* Checks the rules of docs/guide/security.md: which hosts get onto the roster of certificates, which are removed
 * from it, and which get certificates and the authority's key. After the last fault, all hosts must agree. */
#include <stdlib.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/roster/known_date.h"
#include "certs.h"
#include "watch.h"

#define DATES_DIFFER_S 3600 /* a generous bound for the difference between the dates of two hosts */

static struct sim_identity *find_identity(struct sim *s, const char *key)
{
	for (unsigned i = 0; i < s->certs->n_identities; i++)
		if (strcmp(s->certs->identities[i].key, key) == 0)
			return &s->certs->identities[i];
	sim_fail(s, "a roster lists the key %s, which no host has", key);
}

static bool is_listed(const struct sim *s, const struct sim_identity *id)
{
	return id != NULL && roster_find_key(&s->certs->roster, id->key) != NULL;
}

bool watch_is_listed(const struct cert_host *h)
{
	return is_listed(h->sim, h->identity);
}

bool watch_is_member(const struct cert_host *h)
{
	return h->node != NULL && raft_conf_is_member(&h->sim->certs->conf, h->node->id);
}

bool watch_is_joining(const struct sim *s, const struct sim_identity *id)
{
	const struct cert_host *h = id->node_id != 0 ? &s->certs->all[id->node_id - 1] : NULL;

	return h != NULL && (h->identity != id || h->step != NULL || !watch_is_member(h));
}

static bool is_ephemeral(const struct sim_identity *id)
{
	return id->token != NULL && id->token->ephemeral_s != 0;
}

bool watch_is_ephemeral(const struct cert_host *h)
{
	return is_ephemeral(h->identity);
}

/* A temporary (ephemeral) host may be removed after it has been silent for its token's `ephemeral_s`. Allow that after
 * half of the time already, because the clocks of the nodes jump and drift. */
void watch_absences(struct sim *s)
{
	for (unsigned i = 0; i < s->certs->n_identities; i++) {
		struct sim_identity *id = &s->certs->identities[i];
		const uint64_t silent_us = s->now_us - id->heard_us;

		if (!is_ephemeral(id) || !id->was_listed || id->may_go)
			continue;
		if (silent_us > id->token->ephemeral_s * 1000000ull ||
		    (silent_us + id->paused_us > id->token->ephemeral_s * 500000ull &&
		     EXCUSED(NODES_USE_OWN_CLOCKS)))
			id->may_go = true;
	}
}

/* ---- committed entries ---- */

/* Check that the join token of `id` was not used more often than it allows. A use does not count if the host has undone
 * its join. */
static void check_uses(struct sim *s, const struct sim_identity *id)
{
	unsigned used = 0;

	for (unsigned i = 0; i < s->certs->n_identities; i++) {
		const struct sim_identity *other = &s->certs->identities[i];

		used += other->token == id->token && other->was_listed &&
		        (!other->undoes || is_listed(s, other));
	}
	if (used >= id->token->uses)
		sim_fail(s, "%s has joined with a token that had no uses left", id->key);
}

static void check_admitted(struct sim *s, struct sim_identity *id, const struct roster_host *h)
{
	const struct sim_identity *before = id->token->holder;

	/* A removed host may join again only with a token for several uses, and that counts as another use. */
	if (id->token->uses != 0)
		check_uses(s, id);
	else if (id->was_listed && !id->undoes)
		sim_fail(s, "%s was removed from the roster, and is listed again", id->key);
	if (id->is_token_dead && !(id->has_met_wrong_date &&
	                           roster_find_token(&s->certs->roster, id->token->hash) != NULL &&
	                           EXCUSED(DEADLINES_BY_WRONG_DATE)))
		sim_fail(s, "%s has joined with a token that had expired or was revoked", id->key);
	if (id->token->uses == 0 && before != NULL && before != id &&
	    (!before->undoes || is_listed(s, before)))
		sim_fail(s, "%s has joined with the token that %s has used", id->key, before->key);
	if (h->role > id->token->role || h->node_id != id->node_id ||
	    h->is_witness != id->token->is_witness)
		sim_fail(s, "%s has joined with a role that it may not have", id->key);
	id->token->holder = id;
	id->was_listed = true;
	id->removed_at = 0;
	id->heard_us = s->now_us;
	id->paused_us = 0;
	s->totals.joined++;
}

static void check_removed(struct sim *s, struct sim_identity *id, raft_index index)
{
	if (!id->may_go && !(id->has_met_skip && EXCUSED(ANY_SKIP_ENDS_JOIN)) &&
	    !(id->node_id != 0 && id->has_met_wrong_date && EXCUSED(DEADLINES_BY_WRONG_DATE)))
		sim_fail(s, "%s is removed from the roster without a reason", id->key);
	id->removed_at = index;
	s->totals.revoked++;
}

static void check_authority(struct sim *s, const struct roster *next)
{
	const struct sim_certs *all = s->certs;
	uint64_t authority = keyring_authority(next->authority);

	if (authority != keyring_authority(all->roster.authority)) {
		s->totals.authorities++;
		if (next->n_tokens > 0)
			sim_fail(s, "a token survives the replacement of the authority");
	}
	for (unsigned i = 0; i < all->n_identities; i++)
		if (all->identities[i].authority == authority &&
		    roster_find_key(next, all->identities[i].key) == NULL)
			sim_fail(s, "%s is removed, but knows the key of the present authority",
			         all->identities[i].key);
}

static void take_roster(struct sim *s, const struct fs_op *op, raft_index index)
{
	struct roster *old = &s->certs->roster, next;

	rfs_check(roster_decode(&next, op->roster.data, op->roster.data_len, NULL) == 0);
	sim_trace(s, "roster %llu is committed: %zu hosts, %zu tokens, authority %llu", ull(index),
	          next.n_hosts, next.n_tokens, ull(keyring_authority(next.authority)));
	if (!roster_is_newer(&next, old->generation, old->version))
		sim_fail(s, "the roster of entry %llu is not newer than the last one", ull(index));
	for (const struct roster_host *h = next.hosts; h < next.hosts + next.n_hosts; h++)
		if (roster_find_key(old, h->key) == NULL)
			check_admitted(s, find_identity(s, h->key), h);
	for (const struct roster_host *h = old->hosts; h < old->hosts + old->n_hosts; h++)
		if (roster_find_key(&next, h->key) == NULL)
			check_removed(s, find_identity(s, h->key), index);
	check_authority(s, &next);
	roster_free(old);
	*old = next;
}

/* Check that every voter is on the roster of certificates. Otherwise the other nodes would refuse it, and might lack a
 * majority. */
static void check_voters(struct sim *s)
{
	struct sim_certs *all = s->certs;

	for (struct cert_host *h = all->all; h < all->all + s->plan.nodes; h++) {
		if (raft_conf_is_standby(&all->conf, h->node->id) && h->identity != NULL)
			h->identity->was_standby = true;
		if (!raft_conf_is_voter(&all->conf, h->node->id))
			continue;
		if (!watch_is_listed(h))
			sim_fail(s, "node %u is a voter, but the roster locks it out", h->at + 1);
		if (cert_host_is_witness(h) != (raft_conf_witness(&all->conf) == h->node->id))
			sim_fail(s, "the members are wrong about whether node %u is a witness",
			         h->at + 1);
		if (!h->identity->was_voter && !(h->identity->was_standby && s->n_splits > 0) &&
		    !cert_host_is_witness(h) &&
		    !roster_may_know_key(roster_find_key(&all->roster, h->identity->key)))
			sim_fail(s,
			         "node %u becomes a voter before it may have the authority's key",
			         h->at + 1);
		h->identity->was_voter = true;
		h->identity->has_met_skip &= watch_is_joining(s, h->identity);
	}
}

void watch_roster_follow(const struct sim_node *leader)
{
	const struct store_roster stored = store_get_roster(leader->store);
	struct sim_certs *all = leader->sim->certs;

	all->conf = *raft_get_conf_at(leader->raft, raft_get_status(leader->raft).commit, NULL);
	roster_free(&all->roster);
	rfs_check(roster_decode(&all->roster, stored.data, stored.len, NULL) == 0);
}

/* After a fork, the operator only needs the members and the roster, to bring the other nodes back. */
static void follow_fork(const struct sim_node *leader, const struct raft_entry *e,
                        const struct store_cmd *cmd)
{
	struct sim_certs *all = leader->sim->certs;

	if (e->kind == RAFT_ENTRY_CONFIG)
		all->conf =
		        *raft_get_conf_at(leader->raft, raft_get_status(leader->raft).commit, NULL);
	if (leader->sim->n_splits > 0 && cmd != NULL && cmd->op->kind == FS_OP_ROSTER_SET)
		watch_roster_follow(leader);
	for (struct cert_host *h = all->all; h < all->all + leader->sim->plan.nodes; h++) {
		if (h->identity == NULL)
			continue;
		h->identity->was_voter |= raft_conf_is_voter(&leader->conf_now, h->node->id);
		h->identity->was_standby |= raft_conf_is_standby(&leader->conf_now, h->node->id);
	}
}

/* A node must lock a removed host out before it applies the next entry, which can take long. */
static void check_locked_out(const struct cert_host *h, raft_index removal)
{
	const struct sim_certs *all = h->sim->certs;

	for (const struct sim_identity *id = all->identities;
	     id < all->identities + all->n_identities; id++)
		if (id->removed_at == removal && roster_find_key(&h->roster, id->key) != NULL &&
		    watch_is_listed(h) &&
		    !(h->sim->is_forked && EXCUSED(ROSTER_FOLLOWS_ONE_HISTORY)))
			sim_fail(h->sim, "node %u still accepts %s after its removal", h->at + 1,
			         id->key);
}

void watch_roster_applied(struct sim_node *v, const struct raft_entry *e,
                          const struct store_cmd *cmd, const struct fs_result *res)
{
	struct sim *s = v->sim;

	if (e->pos.index > 1 && !node_is_witness(v))
		check_locked_out(cert_host_of(v), e->pos.index - 1);
	if (s->is_forked && v->role == RAFT_LEADER && !node_is_witness(v))
		follow_fork(v, e, cmd);
	if (e->pos.index <= s->certs->applied || node_is_witness(v) ||
	    ((s->is_forked || v->is_clone) && EXCUSED(ROSTER_FOLLOWS_ONE_HISTORY)))
		return;
	s->certs->applied = e->pos.index;
	if (e->kind == RAFT_ENTRY_CONFIG) {
		rfs_check(raft_conf_decode(&s->certs->conf, e->data, e->len));
		s->totals.changes += s->certs->conf.n_old == 0;
	} else if (cmd != NULL && cmd->op->kind == FS_OP_ROSTER_SET && res->err == 0) {
		take_roster(s, cmd->op, e->pos.index);
	}
	check_voters(s);
}

/* ---- what the nodes do and say ---- */

void watch_roster_used(const struct cert_host *h, const struct roster *r)
{
	const struct roster *newest = &h->sim->certs->roster;

	if (!roster_is_newer(r, h->roster.generation, h->roster.version))
		sim_fail(h->sim, "host %u goes back to an older roster", h->at + 1);
	if (roster_is_newer(r, newest->generation, newest->version) &&
	    !((h->sim->is_forked || h == &h->sim->certs->clone) &&
	      EXCUSED(ROSTER_FOLLOWS_ONE_HISTORY)))
		sim_fail(h->sim, "host %u uses a roster that is not committed", h->at + 1);
}

/* Check that a node uses a newer roster of certificates as soon as another node sends it. It cannot wait for that
 * roster in the log, because it may refuse the leader's connection until it has the roster. */
void watch_roster_received(const struct cert_host *h, const struct wire_roster *m)
{
	struct roster r;

	rfs_check(roster_decode(&r, m->roster, m->roster_len, NULL) == 0);
	if (roster_is_newer(&r, h->roster.generation, h->roster.version) &&
	    (split_last_epoch(&r.split).index ==
	             (h->sim->n_splits > 0 ? store_epoch(h->node->store) : 0) ||
	     !EXCUSED(ROSTER_FOLLOWS_ONE_HISTORY)))
		sim_fail(h->sim, "node %u ignores the newer roster of another node", h->at + 1);
	roster_free(&r);
}

static void note_wrong_date(struct sim *s)
{
	for (struct sim_identity *id = s->certs->identities;
	     id < s->certs->identities + s->certs->n_identities; id++)
		id->has_met_wrong_date |= !id->was_listed || watch_is_joining(s, id);
}

/* A node must not sign or discard anything by a date before one that it has rightly seen. */
void watch_date_used(struct cert_host *h)
{
	const int64_t right_s = calendar_right_date_us(h->node) / 1000000;
	const uint64_t now_us = node_now_us(h->node);

	if (llabs(h->date_s - right_s) > DATES_DIFFER_S)
		note_wrong_date(h->sim);
	if (!h->node->clock.has_wrong_date && h->date_s == right_s) {
		h->seen_date_s = right_s;
		h->seen_date_us = now_us;
	}
	if (h->date_s < h->seen_date_s - DATES_DIFFER_S &&
	    !(h->date_s >= KNOWN_DATE_MIN_S &&
	      now_us / 1000 - h->seen_date_us / 1000 >= KNOWN_DATE_STEP_MS &&
	      EXCUSED(CLOCK_STAYS_BEHIND)))
		sim_fail(h->sim, "node %u uses a date %lld s before one that it has seen",
		         h->at + 1, (long long)(h->seen_date_s - h->date_s));
}

/* A node whose clock is impossible has also seen the right date if another node has told it. */
void watch_date_told(struct cert_host *h, int64_t date_s)
{
	const int64_t right_s = calendar_right_date_us(h->node) / 1000000;

	if (keyring_date_s(h) >= KNOWN_DATE_MIN_S || date_s < KNOWN_DATE_MIN_S ||
	    llabs(date_s - right_s) > DATES_DIFFER_S || date_s < h->seen_date_s)
		return;
	h->seen_date_s = date_s;
	h->seen_date_us = node_now_us(h->node);
	watch_date_used(h);
}

/* A node must not sign a certificate for a removed host. */
void watch_signing(const struct cert_host *signer, const struct roster_host *h)
{
	const struct sim_identity *id = find_identity(signer->sim, h->key);

	if (id->removed_at != 0 &&
	    !(id->removed_at > signer->node->seen.applied && EXCUSED(REVOCATION_NOT_YET_APPLIED)) &&
	    !(watch_epoch_of(signer->node) != 0 && EXCUSED(ROSTER_FOLLOWS_ONE_HISTORY)))
		sim_fail(signer->sim, "node %u signs a certificate for %s after its removal",
		         signer->at + 1, id->key);
}

void watch_authority_key_sent(struct cert_host *to, const char *key)
{
	struct sim_identity *id = to->identity;
	uint64_t authority = keyring_authority(key);

	if (!id->was_voter && !id->was_standby && !id->has_log)
		sim_fail(to->sim, "%s gets the authority's key before the log", id->key);
	if (authority != keyring_authority(to->sim->certs->roster.authority) ||
	    (to->sim->n_splits > 0 && EXCUSED(ROSTER_FOLLOWS_ONE_HISTORY)))
		return;
	if (!watch_is_listed(to))
		sim_fail(to->sim, "%s gets the authority's key after its removal", id->key);
	id->authority = authority;
}

void watch_acknowledged(struct cert_host *h)
{
	struct sim_identity *id = h->identity;
	struct sim *s = h->sim;

	if (*h->step == STEP_CREATE_TOKEN) {
		id->token->is_created = true;
	} else if (*h->step == STEP_REVOKE_TOKEN) {
		id->token->is_dead = true;
	} else if (*h->step == STEP_JOIN) {
		if (!id->was_listed || h->cert.authority == 0)
			sim_fail(s,
			         "%s is told that it has joined, but is not listed or has no "
			         "certificate",
			         id->key);
		id->is_welcomed = true;
	} else if (*h->step == STEP_REVOKE_HOST && watch_is_listed(h)) {
		sim_fail(s, "the revocation of %s is acknowledged, but not committed", id->key);
	}
}

/* ---- the end of the simulation ---- */

static const char *find_file_work(const struct cert_host *h)
{
	const struct roster *newest = &h->sim->certs->roster;

	if (roster_is_newer(newest, h->roster.generation, h->roster.version))
		return "has an old roster";
	if (keyring_expiry_s(h) - keyring_date_s(h) < AUTHORITY_RENEW_DAYS * DAY_S - DATES_DIFFER_S)
		return "has no fresh certificate of the present authority";
	if (sim_keyring.authority_expiry_s(newest->authority) - keyring_date_s(h) < 364 * DAY_S)
		return "has an authority that expires within a year";
	if (sim_keyring.authority_expiry_s(newest->authority) - keyring_date_s(h) >
	    AUTHORITY_VALID_S)
		return "has an authority from the future";
	if (keyring_is_from_future(&h->cert, keyring_date_s(h)))
		return "has a certificate from the future";
	return NULL;
}

/* Whether the member `v` still has a connection to `h`, a host that is not on the roster of certificates. */
static bool is_still_connected(const struct sim_node *v, const struct cert_host *h)
{
	const struct sim_visit *c = &v->sim->certs->mounts[v->at][h->at];

	if (h->node != NULL)
		return links_is_open(v->sim, v->at, h->at) || links_is_open(v->sim, h->at, v->at);
	return c->client != NULL && c->life == v->life && !c->is_cut && c->identity == h->identity;
}

const char *watch_member_work(const struct cert_host *h)
{
	const struct sim_certs *all = h->sim->certs;
	const struct sim_node *v = h->node;

	if (!v->up || raft_get_status(v->raft).leader == 0)
		return "is down or knows no leader";
	if (raft_get_status(v->raft).last.index != all->applied ||
	    store_applied(v->store).index != all->applied)
		return "has not applied all log entries";
	if (!watch_is_listed(h))
		return "is a member without a certificate";
	if (raft_conf_is_voter(&all->conf, v->id) && !node_is_witness(v) &&
	    keyring_authority(h->authority_key) != keyring_authority(all->roster.authority))
		return "is a voter without the key of the authority";
	if (raft_conf_is_standby(&all->conf, v->id) &&
	    keyring_authority(h->authority_key) != keyring_authority(all->roster.authority))
		return "is a standby without the key of the authority";
	for (const struct cert_host *other = all->all; other < all->all + all->n; other++)
		if (!watch_is_listed(other) && is_still_connected(v, other))
			return "is still connected to a removed host";
	return find_file_work(h);
}

/* Whether `h`, a host without a node, still trusts the certificate of any member. If not, it cannot be expected to get
 * updates. */
static bool knows_a_member(const struct cert_host *h)
{
	const struct sim_certs *all = h->sim->certs;

	for (const struct cert_host *other = all->all; other < all->all + all->n; other++)
		if (watch_is_member(other) && !cert_host_is_witness(other) &&
		    links_trusts(h, other))
			return true;
	return false;
}

static const char *find_host_work(const struct cert_host *h)
{
	if (h->step != NULL)
		return "has no final answer to its request";
	if (watch_is_member(h))
		return watch_member_work(h);
	if (!watch_is_listed(h))
		return NULL;
	if (h->identity->must_go)
		return "is removed, but still listed";
	if (h->node != NULL || find_file_work(h) == NULL ||
	    (!knows_a_member(h) && EXCUSED(HOST_KNOWS_NO_MEMBER)))
		return NULL;
	return find_file_work(h);
}

const char *watch_roster_find_work(const struct sim *s, unsigned *who)
{
	const char *work = s->calm ? NULL : "still suffers faults";

	for (unsigned i = 0; work == NULL && i < s->certs->n; i++) {
		work = find_host_work(&s->certs->all[i]);
		*who = i;
	}
	return work;
}
