/* Decides from the faults of a run whether a majority of the nodes must serve. */
#include "majority.h"

#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "../../src/raft/conf.h"
#include "certs.h"
#include "connections.h"
#include "lines.h"
#include "rollbacks.h"
#include "watch.h"
#include "witness.h"

#define ELECTION_US         300000u /* the longest election timeout (boot.c) */
#define ELECTION_ON_LINE_US 1000000u
#define RESEND_US           100000u /* two heartbeats */
/* A node that has not reached an earlier commit index within this time is catching up. */
#define LAG_US 200000u

struct node_model {
	uint64_t life, slow_until_us;
	uint64_t troubled_us; /* when it last did not work */
	raft_index goal;      /* the commit index of the cluster at `current_us` */
	uint64_t current_us;
	/* For the link to each node: when it last did not pass, and until when it repeats a message. */
	uint64_t cut_us[SIM_NODES_MAX], resends_until_us[SIM_NODES_MAX];
	unsigned reached; /* a mask of the nodes whose links pass; 0 if this node does not work */
	bool has_led;     /* at the previous verdict */
};

struct majority {
	struct node_model nodes[SIM_NODES_MAX];
	uint64_t upset_us; /* when a fault or a change of the members has last hit a leader */
	raft_index conf_index;
};

struct majority *majority_new(void)
{
	return mem_zalloc(sizeof(struct majority));
}

static struct node_model *model_of(const struct sim_node *v)
{
	return &v->sim->majority->nodes[v->at];
}

static bool has_node(unsigned mask, const struct sim_node *v)
{
	return (mask >> v->at & 1) != 0;
}

/* ---- faults ---- */

void majority_note_late_message(const struct sim_node *from, const struct sim_node *to)
{
	model_of(from)->resends_until_us[to->at] = model_of(to)->resends_until_us[from->at] =
	        from->sim->now_us + RESEND_US;
}

void majority_note_slow_disk(const struct sim_node *v, uint64_t us)
{
	model_of(v)->slow_until_us = max_u64(model_of(v)->slow_until_us, v->sim->now_us + us);
}

void majority_note_upset(const struct sim_node *v)
{
	model_of(v)->troubled_us = v->sim->now_us;
	if (v->role == RAFT_LEADER)
		v->sim->majority->upset_us = v->sim->now_us;
}

bool majority_has_poor_line(const struct sim *s, unsigned at)
{
	return s->lines != NULL && line_is_poor(&s->lines->at[at]);
}

/* ---- nodes and links ---- */

static bool node_works(const struct sim_node *v)
{
	const uint64_t now_us = v->sim->now_us;

	return node_takes_part(v) && v->life == model_of(v)->life && !v->lost && !v->spoiled &&
	       !v->full && !v->disk_dead && v->hung_until <= now_us &&
	       model_of(v)->slow_until_us <= now_us;
}

static bool link_passes(const struct sim_node *a, const struct sim_node *b)
{
	return !connection_is_blocked(a, b) && !connection_is_blocked(b, a) &&
	       ((connection_is_up(a, b) && connection_is_up(b, a)) ||
	        (links_may_connect(a, b) && links_may_connect(b, a)));
}

static void follow_progress(const struct sim_node *v)
{
	struct node_model *m = model_of(v);
	const raft_index reached = node_is_witness(v) ? raft_get_status(v->raft).durable
	                                              : store_applied(v->store).index;

	if (reached < m->goal)
		return;
	m->goal = v->sim->watch->n_committed;
	m->current_us = v->sim->now_us;
}

static bool is_catching_up(const struct sim_node *v)
{
	return v->sim->now_us - model_of(v)->current_us > LAG_US;
}

static void follow_node(const struct sim_node *v, unsigned working)
{
	struct sim *s = v->sim;
	struct node_model *m = model_of(v);
	unsigned reached = 0;

	for (const struct sim_node *p = s->nodes; p < s->nodes + s->plan.nodes; p++) {
		if (has_node(working, v) && (p == v || link_passes(v, p)))
			reached |= 1U << p->at;
		else
			m->cut_us[p->at] = s->now_us;
		m->cut_us[p->at] = max_u64(m->cut_us[p->at], m->resends_until_us[p->at]);
	}
	if (m->has_led && reached != m->reached)
		s->majority->upset_us = s->now_us;
	if (reached == 0)
		m->troubled_us = s->now_us;
	else
		follow_progress(v);
	m->reached = reached;
	m->life = v->life;
	m->has_led = v->up && v->role == RAFT_LEADER;
}

/* ---- majorities ---- */

static bool is_in_mask(const void *mask, raft_id id)
{
	return (*(const unsigned *)mask >> (id - 1) & 1) != 0;
}

static bool is_quorum(const struct sim_node *v, unsigned mask)
{
	const struct raft_conf *conf = raft_get_conf(v->raft);

	return conf->n_voters > 0 && watch_quorum(conf, is_in_mask, &mask);
}

static bool is_steady(const struct sim *s, uint64_t troubled_us)
{
	const uint64_t timeout_us = s->lines != NULL ? ELECTION_ON_LINE_US : ELECTION_US;

	return troubled_us + MAJORITY_ELECTIONS * timeout_us <= s->now_us;
}

static bool is_ahead(const struct sim_node *a, const struct sim_node *b)
{
	const struct raft_pos x = raft_get_status(a->raft).last, y = raft_get_status(b->raft).last;

	return x.term != y.term ? x.term > y.term : x.index > y.index;
}

/* Whether the nodes in `mask` have reached each other for long enough, and one of them can be elected. A witness cannot,
 * and it does not vote for a server that lacks its entries. */
static bool must_have_leader(const struct sim *s, unsigned mask)
{
	const struct sim_node *best = NULL;

	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		if (!has_node(mask, v))
			continue;
		for (unsigned i = 0; i < s->plan.nodes; i++)
			if ((mask >> i & 1) != 0 && !is_steady(s, model_of(v)->cut_us[i]))
				return false;
		if (!is_steady(s, model_of(v)->troubled_us))
			return false;
		if (best == NULL || is_ahead(v, best) ||
		    (node_is_witness(best) && !is_ahead(best, v)))
			best = v;
	}
	return best != NULL && !node_is_witness(best) && is_quorum(best, mask) &&
	       raft_conf_is_voter(raft_get_conf(best->raft), best->id);
}

static bool is_election_overdue(const struct sim *s, unsigned working)
{
	if (!is_steady(s, s->majority->upset_us))
		return false;
	for (unsigned mask = working; mask != 0; mask = (mask - 1) & working)
		if (must_have_leader(s, mask))
			return true;
	return false;
}

/* What the node `v` contributes to `leader`, which may be `v` itself. */
static enum service judge_follower(const struct sim_node *leader, const struct sim_node *v)
{
	const struct sim *s = v->sim;

	if (!has_node(model_of(leader)->reached, v) || model_of(v)->reached == 0 ||
	    raft_get_status(v->raft).term != raft_get_status(leader->raft).term ||
	    (v != leader && !(connection_is_up(leader, v) && connection_is_up(v, leader))))
		return SERVICE_NONE;
	if (majority_has_poor_line(s, v->at) || (s->lines != NULL && peers_are_hindered(leader, v)))
		return SERVICE_POOR_LINE;
	if (v->slow_entry.until_us > s->now_us)
		return s->plan.slow_entries != 0 ? SERVICE_SLOW_ENTRY : SERVICE_DELAYED;
	if (is_catching_up(v))
		return SERVICE_CATCHING_UP;
	return model_of(leader)->resends_until_us[v->at] > s->now_us ? SERVICE_DELAYED
	                                                             : SERVICE_FULL;
}

/* Whether the majority `mask` needs the witness, and the leader may still wait for a server instead. The leader turns to
 * the witness one election timeout after it has begun to wait, and a poor line lengthens that timeout for a while. */
static bool awaits_witness(const struct sim_node *leader, unsigned mask)
{
	const struct sim *s = leader->sim;

	return s->plan.witness != 0 && !is_quorum(leader, mask & ~(1U << (SIM_WITNESS - 1))) &&
	       !raft_needs_witness(leader->raft) && !is_steady(s, s->majority->upset_us);
}

/* The service of a leader is that of its best majority. */
static void judge_leader(const struct sim_node *leader, struct majority_verdict *verdict)
{
	const struct sim *s = leader->sim;
	enum service of_node[SIM_NODES_MAX], service;

	for (unsigned i = 0; i < s->plan.nodes; i++)
		of_node[i] = judge_follower(leader, &s->nodes[i]);
	for (service = of_node[leader->at]; service < verdict->service; service++) {
		unsigned mask = 0;

		for (unsigned i = 0; i < s->plan.nodes; i++)
			mask |= (unsigned)(of_node[i] <= service) << i;
		if (!is_quorum(leader, mask) ||
		    (service == SERVICE_FULL && awaits_witness(leader, mask)))
			continue;
		verdict->service = service;
		verdict->leader = leader;
		for (unsigned i = 0; i < s->plan.nodes; i++)
			verdict->of_node[i] =
			        raft_conf_is_member(raft_get_conf(leader->raft), i + 1)
			                ? of_node[i]
			                : SERVICE_NONE;
	}
}

static void follow_leader(const struct sim_node *v, struct majority_verdict *verdict)
{
	struct majority *m = v->sim->majority;
	const struct raft_status st = raft_get_status(v->raft);

	if (st.conf_index != m->conf_index || st.transfer != 0)
		m->upset_us = v->sim->now_us;
	m->conf_index = st.conf_index;
	if (st.transfer == 0)
		judge_leader(v, verdict);
}

/* The reason why the model does not demand an election, although the nodes and their links work. */
static enum service find_doubt(const struct sim *s)
{
	for (unsigned i = 0; i < s->plan.nodes; i++)
		if (majority_has_poor_line(s, i))
			return SERVICE_POOR_LINE;
	return s->totals.rollbacks + s->totals.clones > 0 ? SERVICE_FORKED : SERVICE_FULL;
}

struct majority_verdict majority_judge(struct sim *s)
{
	struct majority_verdict verdict = {.service = SERVICE_NONE};

	for (unsigned i = 0; i < s->plan.nodes; i++) {
		verdict.working |= (unsigned)node_works(&s->nodes[i]) << i;
		verdict.of_node[i] = SERVICE_NONE;
	}
	for (unsigned i = 0; i < s->plan.nodes; i++)
		follow_node(&s->nodes[i], verdict.working);
	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (has_node(verdict.working, v) && v->role == RAFT_LEADER)
			follow_leader(v, &verdict);
	if (verdict.leader == NULL && is_election_overdue(s, verdict.working))
		verdict.service = find_doubt(s);
	if ((s->is_forked || s->n_splits > 0) && verdict.service < SERVICE_FORKED)
		verdict.service = SERVICE_FORKED;
	return verdict;
}
