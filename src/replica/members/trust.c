/* Keeps the roster, the certificate and the authority's key of a node up to date. */
#include "trust.h"

#include <stdlib.h>
#include <stdio.h>
#include <string.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../roster/absences.h"
#include "../../roster/known_date.h"

/* The roster is also sent regularly, because the message renews the certificate of a learner. */
#define SHARE_MS 60000u
/* Signing takes a millisecond, so a client gets at most one new certificate in this time. */
#define RENEWAL_MS  1000u
#define REPORTS_MAX 256u /* more are dropped; a service reports again when it next connects */

static_assert(WIRE_PEM_MAX == ROSTER_PEM_BYTES,
               "the authority's private key must fit into a message");

/* A service has told the leader which certificate it has. */
struct cert_report {
	char key[ROSTER_KEY_BYTES];
	uint64_t generation;
	int64_t expiry_s;
};

struct trust {
	struct core *core;
	const struct replica_keyring *keyring;

	struct roster applied;
	uint64_t applied_hash;
	bool is_behind_store; /* the state machine may have a newer roster than `applied` */
	bool must_share;      /* another node may have missed its certificate for that reason */
	struct known_date date;
	bool is_clock_behind;
	int64_t shared_date_s;      /* the date that this node last told the others */
	struct authority authority; /* the latest authority whose key this node has had */
	struct authority proposed;  /* see trust_prepare_authority() */
	uint64_t shared_ms;         /* when this node last sent the roster to the others */
	struct cert_report reports[REPORTS_MAX];
	size_t n_reports;
	struct absences absences;
};

static void *shell_of(const struct trust *t)
{
	return core_shell(t->core)->ctx;
}

int64_t trust_date_s(struct trust *t)
{
	const int64_t clock_s = core_date_s(t->core);
	const int64_t date_s = known_date_update(&t->date, clock_s, core_now_ms(t->core));

	if (date_s != clock_s && !t->is_clock_behind)
		log_warn(
		        "the clock of this host is %lld s behind a date that this node has already "
		        "seen; certificates and tokens use the later date for now. Check the clock "
		        "with 'date -u'",
		        (long long)(date_s - clock_s));
	else if (date_s == clock_s && t->is_clock_behind)
		log_info("certificates and tokens use the clock of this host again");
	t->is_clock_behind = date_s != clock_s;
	t->keyring->use_date(shell_of(t), date_s);
	return date_s;
}

/* ---- rosters ---- */

const struct roster *trust_applied(const struct trust *t)
{
	return &t->applied;
}

uint64_t trust_applied_hash(const struct trust *t)
{
	return t->applied_hash;
}

const struct roster *trust_in_use(const struct trust *t)
{
	return t->keyring->roster(shell_of(t));
}

bool trust_lists_former_voter(const struct trust *t)
{
	const struct roster *r = t != NULL ? trust_in_use(t) : NULL;

	for (size_t i = 0; r != NULL && i < r->n_hosts; i++)
		if (r->hosts[i].has_voted &&
		    !raft_conf_is_member(core_conf(t->core), r->hosts[i].node_id))
			return true;
	return false;
}

bool trust_is_applied_old(const struct trust *t)
{
	return roster_is_newer(trust_in_use(t), t->applied.generation, t->applied.version);
}

/* ---- the authority's key ---- */

bool trust_can_sign(const struct trust *t)
{
	return strcmp(t->authority.cert, trust_in_use(t)->authority) == 0;
}

/* Use `key` if it is the missing key of the present authority. Returns whether it is. */
static bool use_authority_key(struct trust *t, const char key[ROSTER_PEM_BYTES])
{
	struct authority a;

	memcpy(a.cert, trust_in_use(t)->authority, sizeof(a.cert));
	memcpy(a.key, key, sizeof(a.key));
	if (key[0] == '\0' || trust_can_sign(t) || !t->keyring->authority_can_sign(&a))
		return false;
	t->authority = a;
	return true;
}

int trust_prepare_authority(struct trust *t, char cert[ROSTER_PEM_BYTES], struct rfs_err *err)
{
	(void)trust_date_s(t);
	/* A retry reuses the new certificate authority: the first proposal may still be applied. */
	if (t->proposed.cert[0] == '\0' &&
	    t->keyring->create_authority(shell_of(t), &t->proposed, err) != 0)
		return err->code;
	memcpy(cert, t->proposed.cert, sizeof(t->proposed.cert));
	return 0;
}

void trust_extend_chain(const struct trust *t, struct roster *next)
{
	char cert[ROSTER_PEM_BYTES];
	struct rfs_err err = {0};

	if (t->keyring->endorse != NULL && t->authority.key[0] != '\0' &&
	    t->keyring->endorse(&t->authority, next->authority, cert, &err) == 0) {
		roster_extend_chain(next, cert);
		return;
	}
	if (err.code != 0)
		log_error("%s", err.msg);
	next->chain[0] = '\0'; /* it does not lead to the new authority */
}

/* A removed node keeps its old roster in use (adopt_roster()), so the applied roster can be the newer one. */
static bool may_be_revoked(const struct trust *t, const struct roster_host *h)
{
	return t->is_behind_store ||
	       (!trust_is_applied_old(t) && roster_find_key(&t->applied, h->key) == NULL);
}

/* Issue a certificate for `h`. `cert` stays empty if this node cannot sign. */
static void sign_if_possible(struct trust *t, const struct roster_host *h,
                             char cert[ROSTER_PEM_BYTES])
{
	struct rfs_err err = {0};

	(void)trust_date_s(t);
	t->must_share |= t->is_behind_store;
	if (h != NULL && trust_can_sign(t) && !may_be_revoked(t, h) &&
	    t->keyring->sign(shell_of(t), &t->authority, h, cert, &err) != 0)
		log_error("%s", err.msg);
}

static void renew_own_cert(struct trust *t)
{
	char cert[ROSTER_PEM_BYTES];

	(void)trust_date_s(t);
	if (!t->keyring->needs_cert(shell_of(t)) || !trust_can_sign(t))
		return;
	cert[0] = '\0';
	sign_if_possible(t, roster_find_node(trust_in_use(t), core_id(t->core)), cert);
	t->keyring->use_cert(shell_of(t), cert);
}

/* ---- the certificates of services ---- */

static void keep_report(struct trust *t, const struct roster_host *h, const struct wire_renewal *m)
{
	size_t i = 0;

	if (!h->is_service || m->expiry_s == 0 || !core_leads(t->core))
		return;
	while (i < t->n_reports && strcmp(t->reports[i].key, h->key) != 0)
		i++;
	if (i == REPORTS_MAX || m->generation != trust_in_use(t)->generation)
		return;
	t->reports[i] = (struct cert_report){.generation = m->generation, .expiry_s = m->expiry_s};
	memcpy(t->reports[i].key, h->key, sizeof(h->key));
	t->n_reports += i == t->n_reports;
}

void trust_note_service_certs(struct trust *t, struct roster *next)
{
	for (const struct cert_report *r = t->reports; r < t->reports + t->n_reports; r++)
		if (r->generation == next->generation)
			roster_note_cert(next, r->key, r->expiry_s, trust_date_s(t));
	t->n_reports = 0;
}

/* ---- ephemeral hosts ---- */

static void report_present_hosts(struct trust *t, raft_id leader)
{
	struct wire_roster m = {0};
	SCOPED(buf_free) struct buf ids = {0};

	absences_put_report(&t->absences, &ids);
	m.present = ids.data;
	m.present_len = (uint32_t)ids.len;
	if (ids.len > 0)
		core_send(t->core, leader,
		          &(struct wire_message){.type = FRAME_ROSTER, .roster = &m});
}

static void count_absences(struct trust *t)
{
	const struct raft_status st = core_status(t->core);
	const bool leads = st.role == RAFT_LEADER && !core_is_inactive(t->core);

	if (absences_count(&t->absences, trust_in_use(t), leads ? st.term : 0,
	                   core_now_ms(t->core)) &&
	    st.leader != 0 && st.leader != core_id(t->core))
		report_present_hosts(t, st.leader);
}

void trust_remove_absent_hosts(const struct trust *t, struct roster *next)
{
	for (size_t i = next->n_hosts; i-- > 0;) {
		struct roster_host *h = &next->hosts[i];

		if (!absences_is_gone(&t->absences, h))
			continue;
		log_info("removing the ephemeral host %s: it has been gone for %u s", h->name,
		         h->ephemeral_s);
		roster_remove_host(next, h);
	}
}

/* ---- start and stop ---- */

struct trust *trust_new(struct core *core)
{
	struct trust *t = mem_zalloc(sizeof(*t));
	char key[ROSTER_PEM_BYTES] = "";

	rfs_check(core_shell(core)->keyring != NULL);
	t->core = core;
	t->keyring = core_shell(core)->keyring;
	t->is_behind_store = true;
	t->date.date_s = t->keyring->load_date(shell_of(t));
	t->keyring->load_authority_key(shell_of(t), key);
	(void)use_authority_key(t, key);
	return t;
}

void trust_free(struct trust *t)
{
	if (t == NULL)
		return;
	roster_free(&t->applied);
	absences_free(&t->absences);
	explicit_bzero(t, sizeof(*t));
	free(t);
}

/* ---- sending ---- */

/* Put into `m` the part of the roster that the host `to` needs. The caller frees the returned
 * bytes after it has sent `m`. */
static struct buf add_roster(const struct trust *t, const struct roster_host *to,
                             struct wire_roster *m)
{
	struct buf bytes = {0};

	roster_encode_for(trust_in_use(t), to, &bytes);
	m->roster = bytes.data;
	m->roster_len = (uint32_t)bytes.len;
	return bytes;
}

void trust_put_welcome(struct trust *t, const struct roster_host *h, const char *from,
                       struct buf *out)
{
	struct wire_roster m = {0};
	struct buf bytes = add_roster(t, h, &m);

	(void)snprintf(m.seen_at, sizeof(m.seen_at), "%s", from);
	absences_note_contact(&t->absences, h->key);
	sign_if_possible(t, h, m.cert);
	wire_put(out, FRAME_ROSTER, &m);
	buf_free(&bytes);
}

/* Only this function sends the authority's key: to a voter with data or a standby, on a connection that
 * this node has opened. */
static void send_to_node(struct trust *t, const struct roster_host *h)
{
	struct wire_roster m = {0};
	struct buf bytes;

	if (!t->keyring->is_connected(shell_of(t), h))
		return;
	if (roster_may_know_key(h) && trust_can_sign(t))
		memcpy(m.authority_key, t->authority.key, sizeof(m.authority_key));
	else
		sign_if_possible(t, h, m.cert);
	(void)trust_date_s(t);
	m.date_s = known_date_of_clock(&t->date);
	bytes = add_roster(t, h, &m);
	core_send(t->core, h->node_id, &(struct wire_message){.type = FRAME_ROSTER, .roster = &m});
	buf_free(&bytes);
}

void trust_greet_node(struct trust *t, raft_id id)
{
	const struct roster_host *h = roster_find_node(trust_in_use(t), id);

	if (h != NULL)
		send_to_node(t, h);
}

static void share_roster(struct trust *t)
{
	const struct roster *r = trust_in_use(t);

	t->shared_ms = core_now_ms(t->core);
	t->shared_date_s = known_date_of_clock(&t->date);
	t->must_share = false;
	for (size_t i = 0; i < r->n_hosts; i++)
		if (r->hosts[i].role == CERT_NODE)
			send_to_node(t, &r->hosts[i]);
}

void trust_answer_renewal(struct trust *t, struct replica_client *c, const struct wire_renewal *m)
{
	const struct roster *r = trust_in_use(t);
	const struct roster_host *h = roster_find_key(r, c->key);
	struct wire_roster answer;
	struct buf bytes;

	if (h == NULL)
		return;
	absences_note_contact(&t->absences, h->key);
	keep_report(t, h, m);
	if ((!m->needs_cert && !roster_is_newer(r, m->generation, m->version)) ||
	    core_now_ms(t->core) < c->renewal_at_ms)
		return;
	c->renewal_at_ms = core_now_ms(t->core) + RENEWAL_MS;
	answer = (struct wire_roster){0};
	if (m->needs_cert || r->generation != m->generation)
		sign_if_possible(t, h, answer.cert);
	bytes = add_roster(t, h, &answer);
	client_send(c, &(struct wire_message){.type = FRAME_ROSTER, .roster = &answer});
	buf_free(&bytes);
}

/* ---- a new roster ---- */

struct roster_change {
	const struct trust *trust;
	const struct roster *old, *next;
};

/* Only a host that undoes its join gives the use of its token back (roster_leave()). */
static bool has_undone_join(const struct roster_change *c, const struct roster_host *h)
{
	for (const struct roster_token *t = c->old->tokens; t < c->old->tokens + c->old->n_tokens; t++)
		for (size_t i = 0; i < c->next->n_tokens && roster_has_used(h, t); i++)
			if (strcmp(c->next->tokens[i].hash, t->hash) == 0)
				return roster_uses_left(&c->next->tokens[i]) > roster_uses_left(t);
	return false;
}

static void disconnect_revoked(void *change, const struct roster_host *h)
{
	const struct roster_change *c = change;
	const struct trust *t = c->trust;

	if (has_undone_join(c, h))
		log_info("host %s has undone its join: closing its connections", h->name);
	else
		log_info("the certificate of host %s (role %s) is revoked: closing its connections",
		         h->name, cert_role_name(h->role));
	t->keyring->disconnect(shell_of(t), h);
}

static void log_old_certs(const struct roster *r)
{
	SCOPED(buf_free) struct buf names = {0};

	if (roster_name_old_certs(r, &names))
		log_warn(
		        "the cluster has a new certificate authority; run 'raftctl cert renew DIR' "
		        "for these services: %s",
		        (const char *)names.data);
}

/* Use the roster `r` if it is newer, and the authority's key `key` if this node lacks it. A roster
 * that does not list this node is ignored: it may be from the backup of another cluster. */
static void adopt_roster(struct trust *t, const struct roster *r, const char key[ROSTER_PEM_BYTES])
{
	const struct roster *old = trust_in_use(t);
	bool is_new = roster_is_newer(r, old->generation, old->version) &&
	              roster_find_key(r, t->keyring->own_key(shell_of(t))) != NULL;

	if (is_new) {
		if (r->generation != old->generation)
			log_old_certs(r);
		roster_for_each_revoked(old, r, disconnect_revoked,
		                        &(struct roster_change){t, old, r});
		t->keyring->use_roster(shell_of(t), r);
	}
	if (use_authority_key(t, key)) {
		t->keyring->save_authority_key(shell_of(t), key);
		is_new = true; /* pass the key on, even if the roster has arrived before it */
	}
	if (is_new)
		share_roster(t);
	renew_own_cert(t);
}

int trust_receive_roster(struct trust *t, raft_id from, const struct wire_roster *m,
                         struct rfs_err *err)
{
	struct roster r;

	if (m->present_len > 0) {
		absences_take_report(&t->absences, m->present, m->present_len);
		return 0;
	}
	if (roster_decode(&r, m->roster, m->roster_len, err) != 0)
		return err->code;
	known_date_hear(&t->date, from, m->date_s, core_now_ms(t->core));
	(void)trust_date_s(t);
	/* A member that was on the other side of a split may have a roster with higher numbers. */
	if (!split_outranks(split_rank_of(&t->applied.split), split_rank_of(&r.split)))
		adopt_roster(t, &r, m->authority_key);
	roster_free(&r);
	t->keyring->use_cert(shell_of(t), m->cert);
	return 0;
}

/* A recovery raises the generation of the roster in the store. But a node can receive a roster before its log entry, and
 * must not forget those joins and revocations. The leader then proposes the roster that is in use. */
static void keep_roster_through_recovery(struct trust *t)
{
	const struct roster *saved = trust_in_use(t);
	const struct split_epoch epoch = split_last_epoch(&t->applied.split);
	struct roster next;

	if (epoch.founder != core_id(t->core) || saved->generation >= t->applied.generation ||
	    saved->version < t->applied.version ||
	    (saved->split.n_epochs > 0 && split_last_epoch(&saved->split).index != epoch.parent))
		return;
	roster_copy(&next, saved);
	next.split = t->applied.split;
	next.generation = t->applied.generation;
	next.version++;
	adopt_roster(t, &next, t->proposed.key);
	roster_free(&next);
}

void trust_note_applied(struct trust *t, const struct fs_op *op)
{
	t->is_behind_store |= op->kind == FS_OP_ROSTER_SET;
}

bool trust_is_behind_store(const struct trust *t)
{
	return t != NULL && t->is_behind_store;
}

void trust_follow_store(struct trust *t)
{
	const struct store_roster stored = store_get_roster(core_store(t->core));

	t->is_behind_store = false;
	if (stored.hash != t->applied_hash) {
		struct rfs_err err = {0};

		t->applied_hash = stored.hash;
		roster_free(&t->applied);
		if (roster_decode(&t->applied, stored.data, stored.len, &err) != 0)
			log_error("%s; the leader will restore the roster from its own disk",
			          err.msg);
		keep_roster_through_recovery(t);
		adopt_roster(t, &t->applied, t->proposed.key);
		explicit_bzero(&t->proposed, sizeof(t->proposed));
	}
}

static bool has_date_jumped(const struct trust *t)
{
	const int64_t date_s = known_date_of_clock(&t->date);

	return date_s != 0 && llabs(date_s - t->shared_date_s) > SHARE_MS / 1000 + KNOWN_DATE_SLACK_S;
}

void trust_work(struct trust *t)
{
	trust_follow_store(t);
	renew_own_cert(t);
	count_absences(t);
	if (t->must_share || has_date_jumped(t) || core_now_ms(t->core) - t->shared_ms >= SHARE_MS)
		share_roster(t);
}
