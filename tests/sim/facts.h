/* Facts about the present state of a run, which the situation of a kept plan (kept.h) can demand. Testing a fact never
 * changes the run.
 *
 *   facts.c        finds a fact by its text, and traces facts about log entries and snapshots
 *   facts_nodes.c  machines, Raft, members and forks
 *   facts_links.c  messages and poor lines
 *   facts_sides.c  certificates, and the sides of a split */
#ifndef RFS_SIM_FACTS_H
#define RFS_SIM_FACTS_H

#include "node.h"

/* Exactly one of the functions is set. */
struct fact {
	const char *text; /* with a '$' for each node; NULL ends a table */
	bool (*of_node)(const struct sim_node *v);
	bool (*of_pair)(const struct sim_node *v, const struct sim_node *other);
};

extern const struct fact node_facts[], link_facts[], side_facts[];

static inline bool facts_node_runs(const struct sim_node *v)
{
	return v->up && v->replica != NULL && v->raft != NULL && v->store != NULL;
}

const struct fact *facts_find(const char *text); /* or NULL */
/* Call this when the reference store has applied `op`, and before watch_past_applied(). */
void facts_trace_change(const struct sim *s, const struct fs_op *op, const struct fs_result *res);
/* `old` is a node of an earlier moment, to which a rollback may return. */
void facts_trace_snapshot(const struct sim *s, const struct sim_node *old);

#endif
