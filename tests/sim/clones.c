/* Runs a second copy (a clone) of one node, and makes the nodes check which process each connection comes from. */
#include "clones.h"

#include <errno.h>
#include <stdlib.h>
#include "../../src/base/mem.h"
#include "../../src/raft/conf.h"
#include "certs.h"
#include "connections.h"
#include "rollbacks.h"

#define TICK_US 20000u
/* How long a clone needs to probe its original's address, as in src/node/clone.c. */
#define PROBE_US 3000000u
/* A node that has heard from the original node must refuse its clone for at least this long. The nodes really wait
 * longer (src/replica/agreement/runs.c), which leaves a margin for clock drift. */
#define ANSWER_US 1000000u

/* What one node knows about the process of another node or of the clone. sim_clones.known[i][j] is what sim.nodes[i]
 * knows about sim.nodes[j]. A node forgets all this when it restarts. */
struct acquaintance {
	uint64_t life;
	/* The connection that this node has accepted from the other process. accepted.conn is NULL if there is none. */
	struct replica_run accepted;
	/* When the last message arrived on the accepted connection, in sim_true_us(). */
	uint64_t heard_us;
};

struct sim_clones {
	struct rng rng;
	uint64_t delay_us, start_us;
	struct sim_node *clone; /* NULL until the clone has been started */
	/* If the clone has copied the original's memory, this is the random id (replica_run.number) that both processes
	 * now share. Otherwise it is 0. */
	uint64_t inherited_run;
	struct recovered_clone recovered;
	struct acquaintance known[SIM_NODES_MAX][SIM_NODES_MAX];
};

void clones_start(struct sim *s)
{
	if (s->plan.clone == 0)
		return;
	s->clones = mem_zalloc(sizeof(*s->clones));
	s->clones->rng.s = ~s->seed << 20;
	s->clones->delay_us = rng_between(&s->clones->rng, 500000, 1500000);
	sim_post(s, TICK_US, SIM_CLONES, 0);
}

void clones_free(struct sim *s)
{
	if (s->clones != NULL && s->clones->clone != NULL)
		node_free(s->clones->clone);
	free(s->clones);
}

/* ---- connections ---- */

static struct acquaintance *find_acquaintance(const struct sim_node *v, unsigned at)
{
	struct acquaintance *a = &v->sim->clones->known[v->at][at];

	if (a->life != v->life)
		*a = (struct acquaintance){.life = v->life};
	return a;
}

static struct replica_run run_of(const struct sim_node *v, uint64_t connection)
{
	const uint64_t inherited = v->is_clone ? v->sim->clones->inherited_run : 0;

	return (struct replica_run){v->id, v->incarnation,
	                            inherited != 0 ? inherited : v->life << 8 | v->at,
	                            (const void *)(uintptr_t)connection};
}

/* Whether the original has been rebuilt with a new disk, in a cluster with managed certificates. The original's
 * certificate then still shows the clone that both are the same node. */
static bool is_rebuilt_beside(const struct sim_node *clone)
{
	return clone->sim->certs != NULL &&
	       clone->sim->nodes[clone->id - 1].incarnation != clone->incarnation;
}

static void check_clone_hello(const struct sim_node *v, const struct sim_node *clone)
{
	const struct acquaintance *original = find_acquaintance(v, (unsigned)clone->id - 1);

	/* The run fails only if `v` has recently heard from the original's current process. If the original has a new
	 * disk, the incarnations distinguish the two. If the original has restarted, its old connection belongs to a
	 * dead process. */
	if (original->accepted.conn != NULL &&
	    original->accepted.number == run_of(&v->sim->nodes[clone->id - 1], 0).number &&
	    original->accepted.incarnation == clone->incarnation &&
	    sim_true_us(v->sim) - original->heard_us < ANSWER_US)
		sim_fail(v->sim,
		         "node %u accepts the clone of node %llu, although the original answers",
		         v->at + 1, ull(clone->id));
	v->sim->totals.clones_accepted++;
}

bool clones_accept_hello(struct sim_node *v, struct sim_node *from)
{
	struct rfs_err err = {0};
	struct acquaintance *a;
	struct replica_run run;
	int rc;

	if (v->sim->clones == NULL)
		return true;
	a = find_acquaintance(v, from->at);
	if (a->accepted.conn != NULL) /* the sender has closed its previous connection */
		replica_close_run(v->replica, &a->accepted);
	a->accepted.conn = NULL;
	run = run_of(from, from->dialed[v->at]);
	rc = replica_check_run(v->replica, &run, "node", &err);
	if (rc == -EEXIST)
		replica_note_refused_run(from->replica);
	if (rc != 0)
		return false;
	if (from->is_clone)
		check_clone_hello(v, from);
	a->accepted = run;
	if (replica_accept_run(v->replica, &run))
		connection_cut(v, &v->sim->nodes[from->id - 1]);
	return true;
}

bool clones_admit(struct sim_node *v, const struct sim_message *m)
{
	const struct sim_node *from = &v->sim->nodes[m->from_at];
	const struct replica_run run = run_of(from, m->connection);
	struct acquaintance *a = find_acquaintance(v, from->at);

	if (!replica_hear_run(v->replica, &run))
		return false;
	if (from->is_clone && m->connection != (uintptr_t)a->accepted.conn)
		sim_fail(v->sim, "node %u takes a message of a refused clone", v->at + 1);
	a->heard_us = sim_true_us(v->sim);
	return true;
}

void clones_node_killed(const struct sim_node *v)
{
	struct sim *s = v->sim;

	for (unsigned i = 0; i < s->plan.nodes && s->clones != NULL; i++) {
		struct acquaintance *a = find_acquaintance(&s->nodes[i], v->at);

		if (a->accepted.conn != NULL && s->nodes[i].up)
			replica_close_run(s->nodes[i].replica, &a->accepted);
		a->accepted.conn = NULL;
	}
}

void clones_note_reached(struct sim_node *v, const struct sim_node *to)
{
	const struct replica_run run = run_of(to, 0);

	if (v->sim->clones != NULL)
		replica_reach_run(v->replica, &run);
}

/* ---- the clone ---- */

static void start_clone(struct sim *s)
{
	struct sim_clones *all = s->clones;
	struct sim_node *clone = &s->nodes[s->plan.nodes];
	const struct sim_node *original = &s->nodes[rng_below(&all->rng, s->plan.nodes)];
	const bool is_recovered = s->plan.clone == CLONE_IS_RECOVERED && !node_is_witness(original);

	if ((!node_has_sound_data(original) || !operator_is_settled(s, original) ||
	     original->conf_now.n_voters < 2) &&
	    EXCUSED(CLONE_NEEDS_PEERS))
		return;
	sim_note_fault(s, &s->plan.clone);
	all->start_us = s->now_us;
	all->clone = clone;
	all->inherited_run = run_of(original, 0).number;
	replay_clone_node(clone, original, !is_recovered && rng_permille(&all->rng, 400),
	                  &all->rng);
	sim_trace(s, "node %u: is a clone of the %s of node %u", clone->at + 1,
	          clone->up ? "memory" : "disk", original->at + 1);
	s->totals.clones++;
	if (clone->up)
		return;
	all->inherited_run = 0;
	if (is_recovered && recoveries_rewrite(clone, 0))
		all->recovered.node = clone;
	node_start(clone);
}

bool clones_is_behind_firewall(const struct sim_node *v)
{
	return v->is_clone && v->sim->clones->recovered.node == v &&
	       !v->sim->clones->recovered.is_open;
}

/* Whether the clone is connected to a node that does not have it as a member. That can happen because a node with an
 * empty log accepts whichever process connects first. */
static bool is_accepted_by_stranger(const struct sim_node *clone)
{
	const struct sim *s = clone->sim;

	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (connection_is_up(clone, v) &&
		    !raft_conf_is_member(raft_get_conf(v->raft), clone->id))
			return true;
	return false;
}

/* A clone with the original's memory has the same random id as the original's process, so the other nodes cannot tell
 * the two apart. The clone itself finds out, by connecting to the original's address. */
static void probe_original(struct sim *s)
{
	struct sim_clones *all = s->clones;

	if (all->clone != NULL &&
	    (all->inherited_run != 0 || is_rebuilt_beside(all->clone) ||
	     is_accepted_by_stranger(all->clone)) &&
	    s->now_us >= all->start_us + PROBE_US && all->clone->up &&
	    node_takes_part(&s->nodes[all->clone->id - 1]))
		replica_set_original_found(all->clone->replica, true);
}

void clones_work(struct sim *s)
{
	sim_post(s, TICK_US, SIM_CLONES, 0);
	if (s->clones->clone == NULL && sim_has_faults(s) &&
	    s->now_us - s->began_us >= s->clones->delay_us)
		start_clone(s);
	if (s->clones->recovered.node != NULL)
		recovered_clone_work(&s->clones->recovered);
	else
		probe_original(s);
	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		if (v->up && replica_is_clone(v->replica))
			sim_fail(s, "node %u is the original, but takes itself for a clone",
			         v->at + 1);
	}
}

/* Whether another node can refuse the clone. For that, the cluster must still have the original, and another member to
 * which the clone can connect. */
static bool can_be_refused(const struct sim_node *clone)
{
	const struct sim *s = clone->sim;
	const struct sim_node *original = &s->nodes[clone->id - 1];

	if (certs_is_outside(original) || original->incarnation != clone->incarnation)
		return false;
	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (v != original && !certs_is_outside(v) &&
		    raft_conf_is_member(&clone->conf_now, v->id) && links_may_connect(clone, v))
			return true;
	return false;
}

const char *clones_find_work(const struct sim *s)
{
	const struct sim_node *clone = s->clones != NULL ? s->clones->clone : NULL;

	if (clone != NULL && s->clones->recovered.node != NULL)
		return recovered_clone_find_work(&s->clones->recovered);
	if (clone == NULL || !clone->up || replica_is_clone(clone->replica) ||
	    (!can_be_refused(clone) && EXCUSED(CLONE_NEEDS_PEERS)))
		return NULL;
	return "is in a cluster with a clone that has not recognized itself";
}
