/* Shared by the three files that follow doctor's advice: admin_advice.c, admin_conditions.c and admin_typing.c. See
 * admin.h. */
#ifndef RFS_SIM_ADMIN_VISIT_H
#define RFS_SIM_ADMIN_VISIT_H

#include "../../src/doctor/report/report.h"
#include "admin.h"

#define PAUSE_US 2000000u /* how long to wait after a repair before doctor runs again */

/* One run of doctor on one host, and the handling of the first problem that it reports. */
struct visit {
	struct sim_node *on;
	const struct finding *finding;
	unsigned missing;   /* a mask of the members that did not respond, or have no data */
	unsigned referrals; /* a mask of the hosts on which to run doctor next */
	/* A mask of the nodes that were stopped for the repair, and are started again after it. */
	unsigned stopped;
	unsigned
	        firewalled; /* a mask of the nodes that some host could not reach before the latest step */
	/* The node that an earlier `raftctl member remove` removed. The next `raftctl join` replaces this node. */
	struct sim_node *removed;
	/* A node that is not aware of the split. If set, `raftctl rejoin` is run on its host. */
	struct sim_node *unaware;
	bool has_standby_token;
	bool has_acted, has_chosen_side;
};

static inline bool has_no_leader(struct visit *w)
{
	return admin_find_leader(w->on->sim) == NULL;
}

static inline struct sim_node *visit_node(const struct visit *w, raft_id id)
{
	rfs_check(id > 0 && id <= w->on->sim->plan.nodes);
	return &w->on->sim->nodes[id - 1];
}

static inline unsigned mask_of_ids(const struct node_ids *ids)
{
	unsigned mask = 0;

	for (size_t i = 0; i < ids->n; i++)
		mask |= 1u << (ids->at[i] - 1);
	return mask;
}

/* Whether the finding is about the node `v`. */
static inline bool is_named(const struct visit *w, const struct sim_node *v)
{
	return (mask_of_ids(&w->finding->nodes) >> v->at & 1) != 0;
}

/* admin_advice.c */
/* Whether the command of `step` has just failed for a reason that doctor could not see beforehand. */
bool visit_excuses_failure(const struct visit *w, const struct step *step);

/* admin_conditions.c */
bool visit_holds(struct visit *w, const struct advice *a); /* evaluates the condition of `a` */

/* admin_typing.c */
void visit_host(struct visit *w, struct sim_node *v);
struct sim_node *visit_find_spare_machine(struct sim *s, bool is_witness);
bool visit_has_two_voters(struct sim *s);
void visit_promote_second_server(struct sim *s);
/* Returns false if the remaining steps must be skipped. */
bool visit_carry_out(struct visit *w, const struct advice *a);
/* Whether there is no "host whose node works", as `raftctl status` on the leader's host shows. */
bool visit_lacks_working_host(struct visit *w);

#endif
