/* Gives the simulated network lines (lines.h) lasting faults. Checks that raftctl reports the degraded links, and no
 * healthy link. */
#include "../../src/client/health/poor_links.h"
#include "../../src/raft/conf.h"
#include "../../src/wire/link/quality.h"
#include "admin.h"
#include "certs.h"
#include "lines.h"

#define NOTICE_US 45000000u /* the longest time that the nodes need to detect a degraded link */

static bool is_perfect(const struct sim_line *l)
{
	return l->kbit_s == 0 && l->loss == 0 && l->down_us == 0 && !l->drops_large;
}

static void let_nodes_forget(struct sim *s)
{
	if (!EXCUSED(NODES_REMEMBER_POOR_LINKS))
		return;
	FOR_EACH_NODE (s, v)
		node_set_clock(v, 2000ull * QUALITY_MEMORY_MS, 1000);
	admin_wait(s, ADMIN_SETTLE_US / 3);
}

/* Whether the two nodes would be able to communicate if their network lines had no faults. */
static bool could_talk(const struct sim_node *a, const struct sim_node *b)
{
	return a != b && a->up && b->up && !a->lost && !b->lost && links_may_connect(a, b) &&
	       links_may_connect(b, a) && raft_conf_is_member(&a->conf_now, b->id) &&
	       raft_conf_is_member(&b->conf_now, a->id) && !a->sim->blocked[a->at][b->at] &&
	       !a->sim->blocked[b->at][a->at];
}

static void check_links_of(struct sim_node *on, const struct sim_node *spoiled,
                           enum wire_link_fault fault)
{
	struct sim *s = on->sim;
	const struct sim_line *lines = s->lines->at;
	struct wire_link seen;
	struct view v;

	view_init(&v, admin_ask(on, ~0u));
	for (struct poor_link l = {0}; poor_links_next(&v, &l);)
		if ((is_perfect(&lines[l.a->id - 1]) && is_perfect(&lines[l.b->id - 1])) ||
		    (l.a->id != spoiled->id && l.b->id != spoiled->id &&
		     !EXCUSED(LINK_FAULT_IS_NOT_PREDICTED)))
			sim_fail(s, "host %u accuses the good link between the nodes %llu and %llu",
			         on->at + 1, ull(l.a->id), ull(l.b->id));
	if (!could_talk(on, spoiled) || view_find(&v, on->id) == NULL ||
	    view_find(&v, spoiled->id) == NULL ||
	    (fault == WIRE_LINK_SLOW && EXCUSED(IDLE_LINK_SHOWS_NO_SPEED)))
		return;
	seen = view_link_between(view_find(&v, on->id), view_find(&v, spoiled->id));
	s->totals.named_links++;
	if (!seen.is_unreliable || (seen.fault != fault && (is_perfect(&lines[on->at]) ||
	                                                    !EXCUSED(LINK_FAULT_IS_NOT_PREDICTED))))
		sim_fail(s, "the line of node %u %s, but host %u says \"%s\", and %s it",
		         spoiled->at + 1, wire_link_fault_name(fault), on->at + 1,
		         wire_link_fault_name(seen.fault),
		         seen.is_unreliable ? "distrusts" : "trusts");
}

void admin_spoil_links(struct sim *s)
{
	struct rng *r = &s->admin->rng;
	const struct sim_node *spoiled = &s->nodes[rng_below(r, s->plan.nodes)];
	const enum wire_link_fault fault =
	        (enum wire_link_fault)rng_between(r, 1, WIRE_LINK_FAULTS - 1);

	let_nodes_forget(s);
	FOR_EACH_NODE (s, v)
		if (v != spoiled && rng_permille(r, 200))
			line_weaken(s, v->at);
	line_spoil(s, spoiled->at, fault);
	if (rng_permille(r, 300))
		line_drop_connections(s, (unsigned)rng_below(r, s->plan.nodes));
	sim_run_until(s, s->now_us + NOTICE_US);
	FOR_EACH_NODE (s, v)
		if (v->up)
			check_links_of(v, spoiled, fault);
}

void admin_mend_links(struct sim *s)
{
	lines_mend_all(s);
	admin_wait(s, ADMIN_SETTLE_US);
	let_nodes_forget(s);
}

bool admin_lines_stall(const struct sim_node *from, const struct sim_node *to)
{
	const struct sim_lines *ls = from->sim->lines;

	return ls != NULL && from != to &&
	       (ls->at[from->at].drops_large || ls->at[to->at].drops_large);
}

bool admin_lines_fail(const struct sim_node *from, const struct sim_node *to)
{
	const struct sim *s = from->sim;

	if (s->lines == NULL || from == to)
		return false;
	return admin_lines_stall(from, to) || line_is_down(s, &s->lines->at[from->at]) ||
	       line_is_down(s, &s->lines->at[to->at]);
}

bool admin_line_is_unsteady(const struct sim_node *v)
{
	const struct sim_lines *ls = v->sim->lines;

	return ls != NULL && (ls->at[v->at].down_us != 0 || ls->at[v->at].loss > 100);
}
