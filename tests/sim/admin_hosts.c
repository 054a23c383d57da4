/* Produces what raftctl would gather on a simulated host: the status of all nodes (a survey), and the facts
 * for doctor. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include "../../src/base/mem.h"
#include "../../src/client/health/refusals.h"
#include "../../src/client/health/splits.h"
#include "../../src/client/health/tolerance.h"
#include "../../src/doctor/diagnose/diagnose.h"
#include "../../src/replica/core/witness.h"
#include "admin.h"
#include "certs.h"
#include "connections.h"
#include "moves.h"
#include "splits.h"
#include "watch.h"

#define SET_TEXT(field, ...) (void)snprintf(field, sizeof(field), __VA_ARGS__)

/* ---- connections ---- */

/* Returns 0 if `from` can connect to `to`, or else the error. */
static int try_to_connect(const struct sim_node *from, const struct sim_node *to)
{
	const struct admin_host *a = admin_host_of(from), *b = admin_host_of(to);

	if ((a->cuts >> to->at & 1) != 0 || b->state == MACHINE_OFF || b->state == MACHINE_LOST)
		return -ETIMEDOUT;
	return to->up ? 0 : -ECONNREFUSED;
}

static bool knows_address(const struct sim_node *from, const struct sim_node *to)
{
	const struct raft_member *m = raft_conf_member(&from->conf_now, to->id);

	return from == to || strcmp(moves_listed_address(from, to->at), node_address(to)) == 0 ||
	       (m != NULL && strcmp(m->address, node_address(to)) == 0);
}

/* Like try_to_connect(), but for raftctl on the host of `from`. In a run with managed certificates, both ends must also
 * accept each other's certificate. */
int admin_try_to_ask(const struct sim_node *from, const struct sim_node *to)
{
	const int rc = admin_lines_fail(from, to) ? -ETIMEDOUT : try_to_connect(from, to);

	if (from->sim->totals.moves > 0 && !knows_address(from, to) &&
	    !EXCUSED(ADMIN_KNOWS_ALL_ADDRESSES))
		return -ETIMEDOUT;
	if (rc != 0 || from->sim->certs == NULL)
		return rc;
	if (links_client_trusts(cert_host_of(from), to))
		/* The mount on that host would learn from the reply to its hello whether the host is revoked. */
		splits_note_roster(from, to, 0);
	return links_can_visit(cert_host_of(from), to) ? 0 : RFS_EIDENTITY;
}

static void update_connections(struct sim_node *from)
{
	FOR_EACH_NODE (from->sim, to)
		from->sim->blocked[from->at][to->at] = try_to_connect(from, to) == -ETIMEDOUT;
	if (from->up)
		replica_set_revoked(from->replica, splits_is_revoked(from));
}

void admin_wait(struct sim *s, uint64_t us)
{
	FOR_EACH_NODE (s, v)
		update_connections(v);
	if (s->lines != NULL && EXCUSED(ADMIN_WAITS_LONGER_ON_LINES))
		us *= 3;
	sim_run_until(s, s->now_us + us);
}

/* ---- asking all nodes for their status ---- */

static bool is_refused(const struct sim_node *from, const struct sim_node *to)
{
	return try_to_connect(from, to) == 0 && connection_was_refused(from, to);
}

static void fetch_status(struct sim_node *v, bool is_for_witness, struct wire_status *st)
{
	static struct wire_status all;

	all = (struct wire_status){0};
	node_begin_turn(v);
	replica_get_status(v->replica, &all);
	for (struct wire_member *m = all.members; m < all.members + all.n_members; m++)
		m->is_refused |= !m->up && is_refused(v, &v->sim->nodes[m->id - 1]);
	if (is_for_witness && !node_is_witness(v))
		witness_redact_status(&all, st);
	else
		*st = all;
}

static struct config_node address_of(const struct sim_node *v)
{
	struct config_node at = {.id = v->id, .port = v->port, .is_witness = node_is_witness(v)};

	SET_TEXT(at.host, "host%u", v->at + 1);
	return at;
}

/* Returns a mask of the nodes that raftctl on the host of `from` can ask. With managed certificates, these are the
 * nodes in the host's roster, and the members that those nodes report. Otherwise they are all nodes. */
static unsigned find_known_nodes(const struct sim_node *from)
{
	unsigned known = 0;

	if (from->sim->certs == NULL)
		return ~0u;
	FOR_EACH_NODE (from->sim, v) {
		if (roster_find_node(&cert_host_of(from)->roster, v->id) == NULL)
			continue;
		known |= 1u << v->at;
		FOR_EACH_NODE (from->sim, member)
			if (raft_conf_is_member(&v->conf_now, member->id) &&
			    admin_try_to_ask(from, v) == 0)
				known |= 1u << member->at;
	}
	return known;
}

const struct survey *admin_ask(struct sim_node *from, unsigned asked)
{
	struct survey *s = &from->sim->admin->survey;

	asked &= find_known_nodes(from);
	s->n = 0;
	s->answered = false;
	FOR_EACH_NODE (from->sim, v) {
		struct survey_node *n = &s->nodes[s->n];
		int rc;

		if ((asked >> v->at & 1) == 0)
			continue;
		rc = admin_try_to_ask(from, v);
		s->n++;
		*n = (struct survey_node){
		        .survey = s, .at = address_of(v), .done = true, .reachable = rc == 0};
		SET_TEXT(n->address, "%s", node_address(v));
		if (rc == 0)
			fetch_status(v, node_is_witness(from), &n->status);
		else
			(void)rfs_err_set(&n->err, rc, "%s", rfs_strerror(rc));
		n->has_accepted = rc == -ETIMEDOUT && v->up &&
		                  (from->sim->admin->cuts_stall || admin_lines_stall(from, v));
		s->answered |= n->reachable;
	}
	survey_choose_shown(s);
	return s;
}

const struct survey *admin_ask_for_recovery(struct sim_node *v)
{
	struct survey *answers = &v->sim->admin->survey;

	(void)admin_ask(v, ~(1u << v->at));
	for (struct survey_node *n = answers->nodes; n < answers->nodes + answers->n; n++)
		n->at.is_contact = !raft_conf_is_voter(&v->conf_now, n->at.id);
	survey_choose_shown(answers);
	return answers;
}

int admin_judge_recovery(struct sim_node *v, const struct survey *answers, struct rfs_err *why)
{
	raft_id voters[SIM_NODES_MAX];
	size_t n = 0;

	FOR_EACH_NODE (v->sim, other)
		if (raft_conf_is_voter(&v->conf_now, other->id))
			voters[n++] = other->id;
	return refusal_of_offline_recovery(answers, v->id, voters, n, why);
}

/* ---- gathering the facts for raftctl doctor ---- */

static void gather_node(struct sim_node *v, struct node_facts *node)
{
	*node = (struct node_facts){
	        .at = address_of(v),
	        .data_dir = "/node",
	        .lock.is_held = v->up,
	        .fence = splits_read_fence(v),
	        .disk = {.total_bytes = 64u << 20, .free_bytes = v->full ? 0 : 32u << 20},
	        .unit = {.state = "running", .at_boot = "enabled"}};
	SET_TEXT(node->unit.name, "raftd@%u", v->at + 1);
	if (v->up && v->hung_until > v->sim->now_us)
		node->disk.code = -ETIMEDOUT;
	if (v->broken)
		(void)rfs_err_set(&node->lock.failure, RFS_ECORRUPT, "a checksum is wrong");
	else if (!v->up && !v->absent && v->full)
		(void)rfs_err_set(&node->lock.failure, -ENOSPC, "the disk is full");
}

/* Whether `v`, which a recovery removed from the cluster, seems to be still running. Follows the logic of doctor's
 * gather_left_out(). */
static bool seems_to_run_outside(const struct sim_node *on, struct sim_node *v,
                                 const struct survey *answers)
{
	const int rc = admin_try_to_ask(on, v);
	const struct split_node *recorded = NULL;

	if (!answers->answered || survey_member_of(survey_membership(answers), v->id) != NULL ||
	    (rc != 0 && rc != RFS_EIDENTITY))
		return false;
	if (on->sim->certs != NULL) {
		const struct split_record *r = &cert_host_of(on)->roster.split;

		recorded = split_find_node(r->nodes, r->n_nodes, &(struct split_node){.id = v->id});
	}
	return !node_is_witness(v) &&
	       !(rc == 0 ? splits_read_fence(v).has_stopped
	                 : recorded != NULL && recorded->state == SPLIT_STOPPED);
}

static bool is_left_out(const struct sim_node *on, const struct sim_node *v)
{
	const struct left_out *list = &admin_host_of(on)->left_out;

	for (const struct config_node *n = list->nodes; n < list->nodes + list->n; n++)
		if (n->id == v->id && n->port == v->port)
			return true;
	return false;
}

static void gather_other_hosts(const struct sim_node *on, struct facts *f)
{
	FOR_EACH_NODE (on->sim, v) {
		if (connection_is_up(v, on) && try_to_connect(v, on) == 0 &&
		    try_to_connect(on, v) == -ETIMEDOUT)
			f->heard_node = v->id;
		if (is_left_out(on, v) && seems_to_run_outside(on, v, f->survey))
			f->outsider = address_of(v);
	}
}

static void gather_backups(const struct sim_node *on, struct facts *f)
{
	const struct wire_split_status *split = splits_of_survey(f->survey);

	for (size_t i = 0; i < split->n_items; i++) {
		struct split_source *source = &f->split_sources[i];

		SET_TEXT(source->path, NODE_DIR "/%s",
		         split_backup_name(split->items[i].newest).text);
		if (splits_find_backup(on, source->path) == NULL)
			source->path[0] = '\0';
	}
}

void admin_run_doctor(struct sim_node *on, struct report *report)
{
	struct facts *f = mem_zalloc(sizeof(*f));

	f->has_services = true;
	f->has_record = on->sim->certs != NULL;
	f->host = (struct host){.state = HOST_READY,
	                        .id = on->id,
	                        .is_witness = node_is_witness(on),
	                        .data_dir = HOST_DEFAULT_DATA_DIR,
	                        .mount = HOST_DEFAULT_MOUNT};
	SET_TEXT(f->host.address, "%s", node_address(on));
	SET_TEXT(f->config_path, "cluster.toml");
	SET_TEXT(f->cfg.path, "cluster.toml");
	SET_TEXT(f->cfg.tls.managed, "%s", f->has_record ? "tls" : "");
	(void)admin_ask(on, ~0u);
	f->survey = &on->sim->admin->survey;
	/* Ignore the host's node if it is only an outdated entry in a hand-written cluster file, as doctor's
	 * forget_outdated_nodes() does. */
	if (f->has_record || !f->survey->nodes[on->at].hidden) {
		gather_node(on, &f->nodes[f->n_nodes++]);
		gather_other_hosts(on, f);
	}
	f->is_revoked = splits_is_revoked(on);
	if (f->has_record && roster_find_node(&cert_host_of(on)->roster, on->id) != NULL)
		f->node_role =
		        roster_role_of_node(roster_find_node(&cert_host_of(on)->roster, on->id));
	gather_backups(on, f);
	diagnose(f, report);
	facts_free(f);
}

/* ---- finding a leader or a running host ---- */

struct sim_node *admin_find_leader(struct sim *s)
{
	struct sim_node *found = NULL;

	if (s->admin->favorite != NULL && node_leads(admin_leader_of(s->admin->favorite)))
		return admin_leader_of(s->admin->favorite);
	FOR_EACH_NODE (s, v)
		if (node_leads(v) && (found == NULL || raft_get_status(v->raft).term >
		                                               raft_get_status(found->raft).term))
			found = v;
	return found;
}

struct sim_node *admin_ask_for_leader(struct sim_node *on)
{
	const struct survey *answers = admin_ask(on, ~0u);
	const struct tolerance t = tolerance_of_survey(answers);
	struct survey_leader leader;

	survey_get_leader(answers, &leader);
	/* The leader itself did not reply, so a follower must forward the requests. */
	if (!leader.claims)
		leader.id = t.reaches_leader ? t.leader : 0;
	return leader.id != 0 && node_leads(&on->sim->nodes[leader.id - 1])
	               ? &on->sim->nodes[leader.id - 1]
	               : NULL;
}

struct sim_node *admin_choose_host(struct sim *s)
{
	const uint64_t first = rng_below(&s->admin->rng, s->plan.nodes);
	struct sim_node *off = NULL;

	for (uint64_t i = first; i < first + s->plan.nodes; i++) {
		struct sim_node *v = &s->nodes[i % s->plan.nodes];

		if (admin_host_of(v)->state == MACHINE_ON)
			return v;
		if (admin_host_of(v)->state == MACHINE_OFF)
			off = v;
	}
	if (off == NULL)
		sim_fail(s, "the advice has left no host in the cluster");
	admin_start_node(off);
	admin_wait(s, ADMIN_SETTLE_US);
	return off;
}
