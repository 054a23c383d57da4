/* Tests that a voter can rejoin after a long absence (the setting `absence`). One voter stays off while the members and
 * the certificate authority change. After the last fault, the largest possible minority of the other voters is stopped,
 * beginning with those that the absent voter knows. The absent voter then returns, and the running voters must elect a
 * leader in bounded time. */
#include "../../src/raft/conf.h"
#include "../../src/replica/replica_priv.h"
#include "certs.h"

#define SETTLE_US   5000000u /* time for the last raftctl commands to finish */
#define ELECTION_US 5000000u

static bool is_needed_for_majority(const struct cert_host *h)
{
	const struct sim *s = h->sim;
	unsigned up = 0;

	for (unsigned i = 0; i < s->plan.nodes; i++)
		up += i != h->at && s->nodes[i].up && raft_conf_is_voter(&s->certs->conf, i + 1);
	return 2 * up <= s->certs->conf.n_voters;
}

bool absence_begin(struct cert_host *h)
{
	struct sim_absence *a = &h->sim->certs->absence;

	if (h->sim->plan.absence == 0 || a->host != NULL ||
	    ((h->step != NULL || !node_has_sound_data(h->node) || is_needed_for_majority(h)) &&
	     EXCUSED(ABSENCE_NEEDS_IDLE_CLUSTER)))
		return false;
	sim_trace(h->sim, "node %u: stays off", h->at + 1);
	sim_note_fault(h->sim, &h->sim->plan.absence);
	*a = (struct sim_absence){.host = h, .identity = h->identity};
	node_crash(h->node, END_POWER);
	h->node->absent = true;
	return true;
}

static const struct sim_node *find_working_leader(const struct sim *s)
{
	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (node_leads(v) &&
		    raft_term_at(v->raft, raft_get_status(v->raft).commit) == v->seen.term)
			return v;
	return NULL;
}

/* Whether the cluster is idle: no raftctl command runs, and all running voters have the whole log and the newest roster
 * of certificates. */
static bool is_settled(const struct sim *s)
{
	const struct sim_certs *all = s->certs;

	for (const struct cert_host *h = all->all; h < all->all + all->n; h++) {
		if (h->step != NULL)
			return false;
		if (watch_is_member(h) && h != all->absence.host &&
		    (watch_member_work(h) != NULL || !node_has_sound_data(h->node)))
			return false;
	}
	return all->conf.n_old == 0 && find_working_leader(s) != NULL;
}

/* Whether a running voter other than `h` stores the files. One must remain, because the absent voter cannot catch up
 * from a witness. */
static bool has_other_server(const struct cert_host *h)
{
	const struct sim *s = h->sim;

	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (v != h->node && v->up && !node_is_witness(v) &&
		    raft_conf_is_voter(&s->certs->conf, v->id))
			return true;
	return false;
}

/* Stop a minority of the voters. Prefer those whose certificates the absent node knows. */
static void stop_minority(struct sim *s)
{
	struct sim_certs *all = s->certs;
	struct sim_absence *a = &all->absence;
	unsigned left = (all->conf.n_voters - 1) / 2;

	for (unsigned i = 0; i < 2 * s->plan.nodes && left > 0; i++) {
		struct cert_host *h = &all->all[i < s->plan.nodes ? i : i - s->plan.nodes];

		if (!h->node->up || !raft_conf_is_voter(&all->conf, h->node->id) ||
		    (i < s->plan.nodes && !links_trusts(a->host, h)) ||
		    (!has_other_server(h) && EXCUSED(WITNESS_HAS_NO_COPY)))
			continue;
		node_crash(h->node, END_POWER);
		h->node->absent = true;
		a->stopped |= 1u << h->at;
		left--;
	}
}

static void end_absence(struct sim *s)
{
	struct sim_absence *a = &s->certs->absence;

	a->is_over = true;
	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		if ((a->stopped >> v->at & 1) == 0)
			continue;
		v->absent = false;
		sim_post(s, 1, SIM_RESTART, v->at);
	}
}

/* Restart the node that was switched off, and begin to test that a leader is elected. */
static void let_return(struct sim *s)
{
	struct sim_certs *all = s->certs;
	struct sim_absence *a = &all->absence;
	struct sim_node *v = a->host->node;

	if (raft_conf_is_voter(&all->conf, v->id) &&
	    (is_settled(s) || !EXCUSED(ABSENCE_NEEDS_IDLE_CLUSTER))) {
		stop_minority(s);
		a->deadline_us = s->now_us + ELECTION_US;
		s->totals.returns++;
	}
	v->absent = false;
	node_start(v);
	if (a->deadline_us == 0 || (!node_has_sound_data(v) && EXCUSED(ABSENCE_NEEDS_IDLE_CLUSTER)))
		end_absence(s);
}

static bool is_any_rolled_back(const struct sim *s)
{
	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (v->up && comparison_is_rolled_back(v->replica->comparison))
			return true;
	return false;
}

void absence_work(struct sim *s)
{
	struct sim_absence *a = &s->certs->absence;
	const struct sim_node *leader;

	if (a->host == NULL || a->is_over || !s->calm)
		return;
	if (a->deadline_us == 0) {
		a->is_over = a->host->identity != a->identity || !a->host->node->absent;
		if (!a->is_over && (is_settled(s) || s->now_us > s->ends_us + SETTLE_US))
			let_return(s);
		return;
	}
	leader = find_working_leader(s);
	if ((leader != NULL && raft_get_status(a->host->node->raft).leader == leader->id) ||
	    (s->now_us > a->deadline_us && is_any_rolled_back(s) &&
	     EXCUSED(ROLLED_BACK_NODE_AWAITS_ALL)))
		end_absence(s);
	else if (s->now_us > a->deadline_us)
		sim_fail(s, "a majority of the voters runs with node %u, but has no leader",
		         a->host->at + 1);
}
