/* Makes a disk fail or hang in a healthy, idle cluster, and checks that raftctl reports it in time. */
#include "../../src/client/health/warnings.h"
#include "admin.h"

/* The times within which a node notices a failed disk, according to the manual. The first is for the usual case, and
 * the second for a disk on which only syncs fail. */
#define NOTICE_US      5000000u
#define NOTICE_SYNC_US 65000000u

static void check_all_hosts_warn(const struct sim_node *v, bool hangs)
{
	FOR_EACH_NODE (v->sim, on) {
		const struct survey *answers = admin_ask(on, ~0u);
		const char *warning = warnings_of_node(answers, v->id);

		if (warning == NULL || view_health_of(answers, v->id) != NODE_DISK_HANGS ||
		    (view_disk_error(answers, v->id) == 0) != hangs)
			sim_fail(v->sim, "node %u has an idle %s disk, but host %u says that it %s",
			         v->at + 1, hangs ? "hung" : "failing", on->at + 1,
			         warning != NULL ? warning : "works");
	}
}

void admin_break_idle_disk(struct sim *s)
{
	struct rng *r = &s->admin->rng;
	struct sim_node *v = &s->nodes[rng_below(r, s->plan.nodes)];
	const uint64_t kind = rng_below(r, 8);
	const bool hangs = kind >= 5, fails_only_syncs = kind == 0;
	uint64_t life;

	admin_wait(s, rng_between(r, ADMIN_SETTLE_US, 2ull * ADMIN_SETTLE_US));
	if (!v->up)
		return;
	life = v->life;
	if (v->clock.rate != 1000 && EXCUSED(NODES_USE_OWN_CLOCKS))
		node_set_clock(v, 0, 1000);
	sim_trace(s, "node %u: its idle disk %s", v->at + 1, hangs ? "hangs" : "fails");
	if (hangs)
		v->hung_until = ADMIN_FOREVER_US;
	else
		disk_break(v, fails_only_syncs);
	admin_wait(s, fails_only_syncs ? NOTICE_SYNC_US : NOTICE_US);
	/* Skip the check if the node has exited or restarted. It exits when a write to its log fails, and a restart
	 * repairs the simulated disk. */
	if (v->up && v->life == life)
		check_all_hosts_warn(v, hangs);
	admin_wait(s, ADMIN_SETTLE_US);
}
