/* Starts a cluster that manages its certificates, runs raftctl commands on its hosts, advances the clocks by months,
 * and deletes keys of the certificate authority. */
#include "certs.h"

#include <stdlib.h>
#include <string.h>
#include "../../src/base/mem.h"
#include "../../src/replica/replica_priv.h"

#define TICK_US 30000u
/* A clock jump of any length may count as this much absence of an ephemeral host. */
#define PAUSE_COUNTS_US 2000000u
/* The maximum by which the faults FAULT_CLOCK_JUMP and FAULT_CLOCK_DRIFT move a node's system time. */
#define CLOCK_FAULTS_S 200
#define FAULT_EVERY_US 150000u
/* How often a host without a node asks for a newer roster of certificates. */
#define ASK_US 700000u
/* After all workloads have finished, the clocks jump forward at this interval, so that the nodes' long timers
 * expire. */
#define CALM_SKIP_EVERY_US 3000000u
#define CALM_SKIP_S        120

/* ---- start and end ---- */

void certs_start(struct sim *s)
{
	const int64_t first_date_s = calendar_set_first_date(s);
	struct sim_certs *all;

	if (s->plan.certs == 0)
		return;
	all = s->certs = mem_zalloc(sizeof(*all));
	all->skipped_s = first_date_s;
	all->n = (unsigned)s->plan.nodes + CERT_HOSTS_MAX - SIM_NODES_MAX;
	for (unsigned i = 0; i < all->n; i++) {
		all->all[i].sim = s;
		all->all[i].at = i;
		if (i >= s->plan.nodes)
			continue;
		all->all[i].node = &s->nodes[i];
		s->nodes[i].absent = i > 0;
		all->all[i].added_incarnation = s->nodes[i].incarnation;
		all->all[i].must_vote = i < s->plan.founders;
	}
	keyring_found_cluster(&all->all[0]);
	all->identities[0].is_welcomed = all->identities[0].was_listed = true;
	all->identities[0].was_voter = true;
	roster_copy(&all->roster, &all->all[0].roster);
	all->conf.voters[all->conf.n_voters++] = 1;
	sim_post(s, TICK_US, SIM_CERTS_TIMER, 0);
}

void certs_free(struct sim *s)
{
	if (s->certs == NULL)
		return;
	for (unsigned i = 0; i < s->certs->n; i++)
		roster_free(&s->certs->all[i].roster);
	roster_free(&s->certs->clone.roster);
	roster_free(&s->certs->roster);
	free(s->certs);
}

bool certs_have_founders_joined(const struct sim *s)
{
	for (unsigned i = 0; s->certs != NULL && i < s->plan.founders; i++)
		if (s->certs->all[i].must_vote)
			return false;
	return true;
}

bool certs_are_settled(const struct sim *s)
{
	for (unsigned i = 0; s->certs != NULL && i < s->plan.nodes; i++) {
		const struct cert_host *h = &s->certs->all[i];

		if (h->step != NULL ||
		    (watch_is_member(h) &&
		     roster_is_newer(&s->certs->roster, h->roster.generation, h->roster.version)))
			return false;
	}
	return true;
}

bool certs_is_outside(const struct sim_node *v)
{
	const struct sim_certs *all = v->sim->certs;

	return all != NULL && !watch_is_member(&all->all[v->at]) && !all->all[v->at].must_vote;
}

void certs_restore_files(const struct sim_node *v, const struct sim *past)
{
	const struct cert_host *old;
	struct cert_host *h;

	if (past->certs == NULL)
		return;
	old = &past->certs->all[v->id - 1];
	h = cert_host_of(v);
	if (v->is_clone)
		*h = (struct cert_host){v->sim, v->at, &v->sim->nodes[v->at],
		                        .identity = v->sim->certs->all[v->id - 1].identity};
	roster_free(&h->roster);
	roster_copy(&h->roster, &old->roster);
	h->cert = old->cert;
	h->proof = old->proof;
	h->date_s = old->date_s;
	h->seen_date_s = old->seen_date_s;
	h->seen_date_us = old->seen_date_us;
	h->renewal = old->renewal;
	memcpy(h->authority_key, old->authority_key, sizeof(h->authority_key));
}

/* This workload reports no unfinished work of its own, because watch_roster_find_work() already waits for the last
 * raftctl commands. */
static const char *find_no_work(const struct sim *)
{
	return NULL;
}

const struct load_kind errands_load = {.setting = PLAN_FIELD(errand_every_us),
                                       .find_work = find_no_work};

/* ---- the replica's callbacks for sending messages and reporting applied entries ---- */

static void send_to_node(void *node, raft_id to, const struct wire_message *m)
{
	const struct sim_node *v = node;
	struct sim_certs *all = v->sim->certs;

	if (m->type == FRAME_RAFT && m->raft->kind == RAFT_MSG_APPEND_RESP && !m->raft->reject) {
		cert_host_of(v)->identity->has_log |= m->raft->pos.index > 0;
		if (m->raft->pos.index >= all->applied)
			errand_note_caught_up(cert_host_of(v));
	}
	links_send(node, to, m);
}

static void note_applied(void *node, const struct raft_entry *e, const struct store_cmd *cmd,
                         const struct fs_result *res)
{
	node_shell.applied(node, e, cmd, res);
	watch_roster_applied(node, e, cmd, res);
}

void certs_adapt_shell(struct sim_node *v, struct replica_shell *shell)
{
	cert_host_of(v)->renewal = (struct cert_renewal){0};
	shell->keyring = &sim_keyring;
	shell->send = send_to_node;
	shell->answer = links_answer;
	shell->applied = note_applied;
}

/* ---- time passes, and keys get lost ---- */

/* Record that all system clocks have jumped forward. Tokens may have expired. If a host has joined but its node is not
 * a Raft member yet, the cluster may now drop it from the roster of certificates, so allow that. */
void certs_note_skipped(struct sim *s, int64_t seconds)
{
	struct sim_certs *all = s->certs;

	if (all == NULL)
		return;
	all->skipped_s += seconds;
	for (unsigned i = 0; seconds > 0 && i < all->n_identities; i++)
		all->identities[i].paused_us += PAUSE_COUNTS_US;
	watch_absences(s);
	for (struct sim_token *t = all->tokens; t < all->tokens + all->n_tokens; t++) {
		t->skipped_s += t->is_created ? seconds : 0;
		t->is_dead |=
		        t->skipped_s > t->ttl_s &&
		        (seconds > t->ttl_s || t->skipped_s > t->ttl_s + CLOCK_FAULTS_S ||
		         !(s->plan.weights[FAULT_CLOCK_JUMP] + s->plan.weights[FAULT_CLOCK_DRIFT] !=
		                   0 &&
		           EXCUSED(DEADLINES_BY_WRONG_DATE)));
	}
	for (struct sim_identity *i = all->identities; i < all->identities + all->n_identities; i++)
		i->has_met_skip |= watch_is_joining(s, i);
}

static void skip_time(struct sim *s, int64_t seconds)
{
	sim_trace(s, "all dates jump by %lld s", (long long)seconds);
	certs_note_skipped(s, seconds);
	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		v->clock.date_us += seconds * 1000000;
}

/* Delete the private key of the certificate authority on one host, or on all. The node is restarted, because it would
 * otherwise still have the key in memory. */
static void lose_key(struct sim *s)
{
	uint64_t victim = rng_below(&s->rng, 2 * s->plan.nodes);

	for (unsigned i = 0; i < s->plan.nodes; i++) {
		if (victim < s->plan.nodes && victim != i)
			continue;
		sim_trace(s, "node %u: loses the key of the authority", i + 1);
		s->certs->all[i].authority_key[0] = '\0';
		if (s->nodes[i].up)
			node_crash(&s->nodes[i], END_KILL);
		sim_post(s, rng_between(&s->rng, 1000, 300000), SIM_RESTART, i);
	}
}

/* Switch a member off for some seconds, so that it misses the joins of other hosts and changes of the certificate
 * authority. */
static void switch_off(struct sim_node *v)
{
	node_crash(v, END_POWER);
	sim_post(v->sim, rng_between(&v->sim->rng, 1000000, 6000000), SIM_RESTART, v->at);
}

static void cause_fault(struct sim *s)
{
	static const int64_t periods_s[] = {7200, 35 * DAY_S, 35 * DAY_S, 100 * DAY_S,
	                                    3400 * DAY_S};
	struct cert_host *h = &s->certs->all[rng_below(&s->rng, s->certs->n)];

	if (h == s->certs->absence.host ||
	    (watch_is_member(h) && h->node->up &&
	     raft_conf_is_voter(&s->certs->conf, h->node->id) && absence_begin(h)))
		return;
	if (sim_strikes(s, &s->plan.skip_time))
		skip_time(s, periods_s[rng_below(&s->rng, sizeof(periods_s) / sizeof(*periods_s))]);
	else if (sim_strikes(s, &s->plan.lose_key))
		lose_key(s);
	else if (watch_is_member(h) && h->node->up && sim_strikes(s, &s->plan.switch_off))
		switch_off(h->node);
}

/* ---- cleaning up after the last fault ---- */

static void tidy_up(struct sim *s)
{
	struct sim_certs *all = s->certs;

	all->skip_at_us = s->now_us + CALM_SKIP_EVERY_US;
	/* Do not advance the clocks while a node is receiving a Raft snapshot. Each jump would restart the transfer, so
	 * a large snapshot would never complete. */
	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (v->up && watch_is_member(cert_host_of(v)) &&
		    receiver_is_busy(v->replica->receiver))
			return;
	if (EXCUSED(ROSTER_TIMERS_OUTLAST_RUN))
		calendar_pass_time(s, CALM_SKIP_S * 1000000ULL);
}

/* ---- handling simulator events ---- */

/* Ask the nodes for a newer roster and certificate, as src/client/services/renewal.c does. Sometimes the next
 * request comes late, as if the host had been switched off. */
static void ask_for_news(struct cert_host *h)
{
	struct sim *s = h->sim;
	const struct wire_renewal ask = {.generation = h->roster.generation,
	                                 .version = h->roster.version,
	                                 .needs_cert = keyring_needs_cert(h)};

	h->ask_at_us = s->now_us + (sim_chance(s, 50) ? 5 * ASK_US : ASK_US);
	for (unsigned i = 0; i < s->plan.nodes; i++)
		if (s->nodes[i].up && !node_is_witness(&s->nodes[i]))
			links_ask(h, i, 0,
			          &(struct wire_message){.type = FRAME_RENEWAL, .renewal = &ask});
}

static void tick(struct sim *s)
{
	struct sim_certs *all = s->certs;

	sim_post(s, TICK_US, SIM_CERTS_TIMER, 0);
	watch_absences(s);
	absence_work(s);
	if (sim_has_faults(s) && s->now_us >= all->fault_at_us) {
		all->fault_at_us = s->now_us + rng_below(&s->rng, 2 * FAULT_EVERY_US);
		cause_fault(s);
	}
	if (sim_has_faults(s) && s->loads[LOAD_ERRANDS].state == LOAD_RUNS &&
	    s->now_us >= all->errand_at_us) {
		all->errand_at_us = s->now_us + rng_below(&s->rng, 2 * s->plan.errand_every_us);
		errand_begin(&all->all[rng_below(&s->rng, all->n)]);
	}
	if (!s->calm || s->is_forked || (all->absence.host != NULL && !all->absence.is_over) ||
	    loads_find_unfinished(s) != NULL || watch_roster_find_work(s, &(unsigned){0}) == NULL)
		all->skip_at_us = s->now_us + CALM_SKIP_EVERY_US;
	else if (s->now_us >= all->skip_at_us)
		tidy_up(s);
	for (struct cert_host *h = all->all; h < all->all + all->n; h++) {
		if (h->owes_key != 0)
			sim_fail(s, "node %u has not passed a new key of the authority on",
			         h->at + 1);
		errand_mend(h);
		errand_work(h);
		if (h->node == NULL && h->cert.authority != 0 && !h->identity->has_vanished &&
		    s->now_us >= h->ask_at_us)
			ask_for_news(h);
	}
}

static void take_parcel(struct sim *s, const struct sim_parcel *p)
{
	struct cert_host *h = &s->certs->all[p->host];
	const struct wire_message m = links_open_parcel(p);

	if (p->number == 0 && p->identity == h->identity) {
		keyring_take_roster(h, m.roster);
	} else if (p->number == h->request) {
		h->contact = p->node;
		errand_take_answer(h, &m);
	}
	free((void *)m.any);
}

void certs_take(struct sim *s, const struct sim_event *e)
{
	if (e->kind == SIM_CERTS_TO_HOST)
		take_parcel(s, e->bytes);
	else
		tick(s);
}
