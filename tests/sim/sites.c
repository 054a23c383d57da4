/* The simulated administrator of a cluster with standbys. In a loop, it queries the status of all nodes (a *survey*),
 * and then runs at most one command. */
#include "sites.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include "../../src/base/mem.h"
#include "../../src/raft/conf.h"
#include "../../src/roster/callers.h"
#include "certs.h"

#define PAUSE_MS   150u
#define TIMEOUT_MS 1000u
#define GRACE_MS   300u
#define STEADY_US  (5000u * SITES_PATIENCE_MS)

/* ---- commands ---- */

/* Until the faults end, a command often times out early, like one that the user has interrupted. */
static struct cluster *begin_command(struct sim_sites *all)
{
	all->raftctl.cluster.timeout_ms =
	        rng_between(&all->rng, all->sim->calm ? TIMEOUT_MS : 1, TIMEOUT_MS);
	return &all->raftctl.cluster;
}

static void send_request(struct sim_sites *all, const struct wire_admin *ask)
{
	char text[WIRE_TEXT_MAX];
	int rc;

	sim_trace(all->sim, "sites: sends the request %d with %zu members", ask->kind,
	          ask->n_members);
	rc = cluster_admin(begin_command(all), NULL, ask, text);
	sim_trace(all->sim, "sites: the answer is %d: %s", rc, text);
}

/* A join can fail permanently, for example if its token expires during a long pause. */
static bool has_given_up_joining(const struct sim_node *v)
{
	return v->sim->certs != NULL && cert_host_of(v)->stands_by && !cert_host_of(v)->must_vote;
}

static bool add_standby(struct sim_sites *all)
{
	struct sim *s = all->sim;

	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		struct wire_admin ask = {.kind = WIRE_ADMIN_ADD, .member = v->id, .learner = true};

		if (survey_member_of(view_members(all->survey), v->id) != NULL ||
		    ((all->unadded >> v->at & 1) != 0 && has_given_up_joining(v) &&
		     EXCUSED(STANDBY_FAILS_TO_JOIN)))
			all->unadded &= ~(1u << v->at);
		if ((all->unadded >> v->at & 1) == 0)
			continue;
		if (s->certs != NULL) {
			errand_join_as_standby(cert_host_of(v));
			continue;
		}
		(void)snprintf(ask.address, sizeof(ask.address), "%s", node_address(v));
		send_request(all, &ask);
		return true;
	}
	return false;
}

/* Whether `v` stays outside the cluster for now, so that the administrator must not wait for its data. No leader
 * repairs the damaged store of a removed node, and operator.c adds that node again only after play_finale() is done. */
static bool stays_outside(const struct sim_sites *all, const struct sim_node *v)
{
	return certs_is_outside(v) || (all->sim->calm && all->sim->certs == NULL && v->spoiled &&
	                               survey_member_of(view_members(all->survey), v->id) == NULL);
}

static bool is_all_data_sound(const struct sim_sites *all)
{
	const struct sim *s = all->sim;

	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (!stays_outside(all, v) && !node_has_sound_data(v))
			return false;
	return true;
}

static void plan_switchover(struct sim_sites *all)
{
	const raft_id without = rng_between(&all->rng, 1, 2 * all->sim->plan.nodes);

	standbys_plan_switchover(all->survey, &without, !all->sim->calm, &all->switching);
	if (all->switching.n_members == 0 ||
	    (!is_all_data_sound(all) && EXCUSED(MAJORITY_KEEPS_DATA)))
		all->switching.kind = 0;
}

/* Run `raftctl switchover`, or repeat it until it has finished. Returns false if no switchover is wanted. */
static bool continue_switchover(struct sim_sites *all)
{
	struct cluster *c;
	int rc = 0;

	if (all->switching.kind == 0)
		return false;
	c = begin_command(all);
	if (!standbys_have_votes(all->survey, &all->switching)) {
		sim_trace(all->sim, "sites: sends the request %d with %zu members",
		          all->switching.kind, all->switching.n_members);
		rc = switchover_start(c, &all->switching, NULL);
		sim_trace(all->sim, "sites: the answer is %d", rc);
	}
	/* Abandon a switchover that was refused. EAGAIN means that a standby is not ready yet. After the last fault,
	 * the standby must become ready, so the command is then repeated. */
	if ((rc == -ENOENT || rc == -EINVAL || (rc == -EAGAIN && !all->sim->calm)) &&
	    EXCUSED(COMMANDS_MAY_BE_REFUSED))
		all->switching.kind = 0;
	if (rc != 0 || switchover_finish(c, &all->switching, NULL) == NULL)
		return true;
	sim_trace(all->sim, "sites: the switchover is finished");
	if (!all->sim->calm)
		sim_note_fault(all->sim, &all->sim->plan.standbys);
	all->sim->totals.switchovers++;
	all->switching.kind = 0;
	return true;
}

static bool is_preferable(const struct wire_member *m)
{
	return !m->is_witness && !m->learner;
}

static void prefer_nodes(struct sim_sites *all, const struct wire_status *st)
{
	struct wire_admin ask = {.kind = WIRE_ADMIN_PREFER};

	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++)
		if (all->sim->calm
		            ? is_preferable(m) && m->id != st->leader_id && ask.n_members == 0
		            : !m->is_witness && rng_permille(&all->rng, 400))
			ask.members[ask.n_members++] = m->id;
	send_request(all, &ask);
}

/* ---- after the last fault ---- */

static bool has_preferred_voter(const struct wire_status *st)
{
	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++)
		if (m->is_preferred && is_preferable(m))
			return true;
	return false;
}

/* A command that began before the faults ended may still remove the leader. */
static bool is_command_running(const struct sim *s)
{
	for (unsigned i = 0; s->certs != NULL && i < s->certs->n; i++)
		if (s->certs->all[i].step != NULL)
			return true;
	return false;
}

static void await_preferred_leader(struct sim_sites *all, const struct wire_status *st)
{
	struct sim *s = all->sim;

	if (!has_preferred_voter(st)) {
		if (!EXCUSED(PREFERENCE_MAY_BE_UNSET))
			sim_fail(s, "no voter is preferred");
		all->finale = FINALE_DONE;
	} else if (all->preferred_term == 0) {
		if (survey_member_of(st, st->node_id)->is_preferred && !is_command_running(s))
			all->preferred_term = st->term;
		all->preferred_us = s->now_us;
	} else if (st->term > all->preferred_term) {
		sim_fail(s, "the preferred leader is replaced without a fault");
	} else if (s->now_us > all->preferred_us + STEADY_US) {
		s->totals.preferred++;
		all->finale = FINALE_DONE;
	}
}

static void play_finale(struct sim_sites *all, const struct wire_status *st)
{
	const struct sim_certs *certs = all->sim->certs;

	if (!standbys_have_votes(all->survey, &(struct wire_admin){0}) ||
	    (!is_all_data_sound(all) && EXCUSED(MAJORITY_KEEPS_DATA)) ||
	    (certs != NULL && certs->absence.host != NULL && !certs->absence.is_over &&
	     EXCUSED(ABSENCE_NEEDS_IDLE_CLUSTER)))
		return;
	switch (all->finale) {
	case FINALE_SWITCH:
		all->finale = FINALE_PREFER;
		plan_switchover(all);
		(void)continue_switchover(all);
		break;
	case FINALE_PREFER:
		all->finale = FINALE_LEAD;
		prefer_nodes(all, st);
		break;
	case FINALE_LEAD: await_preferred_leader(all, st); break;
	case FINALE_DONE: break;
	}
}

const char *sites_find_work(const struct sim *s)
{
	const struct sim_sites *all = s->sites;

	if (all == NULL || all->finale == FINALE_DONE)
		return NULL;
	if (takeovers_have_split(s))
		return "waits for the end of a takeover";
	if (all->unadded != 0)
		return "waits for a standby to join";
	if (all->switching.kind != 0)
		return "waits for the end of a switchover";
	return all->finale == FINALE_LEAD ? "waits for a preferred leader"
	                                  : "waits for a settled cluster";
}

/* ---- the loop ---- */

/* Choose the administrator's next command from the status of the nodes, and run it. */
static void decide(struct sim_sites *all)
{
	const struct wire_status *st = view_members(all->survey);
	const uint64_t choice = rng_below(&all->rng, 100);
	struct sim *s = all->sim;

	if (st == NULL || takeovers_have_split(s) || takeovers_have_cut(s))
		return;
	if (continue_switchover(all) || add_standby(all))
		return;
	if (s->calm) {
		if (all->unadded == 0)
			play_finale(all, st);
		return;
	}
	/* Half of the runs stop after one switchover, to test stable members too. */
	if (s->seed % 2 == 0 && s->totals.switchovers > 0)
		return;
	if (choice < 10)
		prefer_nodes(all, st);
	else if (choice < 35)
		plan_switchover(all);
	(void)continue_switchover(all);
}

static void administer(void *sites)
{
	struct sim_sites *all = sites;
	struct cluster *c = &all->raftctl.cluster;

	while (all->finale != FINALE_DONE) {
		(void)cluster_pause(c, rng_between(&all->rng, 1, PAUSE_MS), CLUSTER_NO_DEADLINE);
		c->timeout_ms = TIMEOUT_MS;
		for (c->n_nodes = 0; c->n_nodes < all->sim->plan.nodes; c->n_nodes++)
			c->nodes[c->n_nodes] = host_node(all->sim, (unsigned)c->n_nodes);
		if (takeovers_have_cut(all->sim)) {
			/* Like a newly started raftctl, begin without connections. */
			host_replace_client(all->host);
			blocking_attach(&all->raftctl);
			takeovers_run(all);
		} else {
			all->survey = cluster_survey(c, TIMEOUT_MS, GRACE_MS);
			decide(all);
		}
		cluster_surveys_end(c);
	}
}

bool sites_may_promote(const struct sim *s)
{
	return (takeovers_have_cut(s) || (s->sites != NULL && s->sites->switching.kind != 0)) &&
	       EXCUSED(MAJORITY_KEEPS_DATA);
}

void sites_place_host(struct sim_host *h)
{
	const struct sim *s = h->sim;

	if (s->plan.standbys == 0 || s->plan.anonymous != 0)
		return;
	h->id = cert_caller(&(struct cert_name){.role = CERT_NODE, .node_id = 1},
	                    s->certs != NULL ? s->certs->all[0].identity->key : "")
	                .id;
}

void sites_prepare(struct sim *s)
{
	if (s->plan.standbys == 0)
		return;
	s->sites = mem_zalloc(sizeof(*s->sites));
	s->sites->sim = s;
	s->sites->rng.s = ~s->seed << 16;
	s->sites->unadded = (1u << s->plan.nodes) - (1u << s->plan.founders);
}

void sites_start(struct sim *s)
{
	struct sim_sites *all = s->sites;

	if (all == NULL)
		return;
	all->host = host_new(s, "sites", 0, 1000);
	all->host->right = FS_RIGHT_ADMIN;
	host_boot(all->host, &(struct client_opts){0});
	blocking_begin(&all->raftctl, all->host, TIMEOUT_MS);
	blocking_spawn(&all->raftctl, administer, all);
}

void sites_stop(struct sim *s)
{
	if (s->sites != NULL && s->sites->host != NULL)
		blocking_end(&s->sites->raftctl);
}

void sites_free(struct sim *s)
{
	if (s->sites != NULL)
		free(s->sites->applied_us);
	free(s->sites);
}
