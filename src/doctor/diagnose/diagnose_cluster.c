/* Checks the connections from this host to each member, those between the members, and the quorum. Each node connects
 * to every other node, and its status lists the connections that work. So the responses of all nodes together cover
 * both directions. */
#include <errno.h>
#include <string.h>
#include "../../base/log.h"
#include "../../client/health/splits.h"
#include "../../client/health/warnings.h"
#include "advice.h"

/* Whether `n` was really removed from the cluster. Its role alone does not show that: a new member also reports the
 * role "removed" while it applies configurations that predate its own membership. */
static bool is_removed(const struct survey_node *n)
{
	const struct wire_status *st;

	if (strcmp(n->status.role, "removed") != 0)
		return false;
	st = view_members(n->survey);
	return n->status.split.has_stopped || survey_member_of(st, n->at.id) == NULL ||
	       st->conf_index <= n->status.conf_index;
}

static bool has_data(const struct survey_node *n)
{
	return n->reachable && n->status.last != 0 && !is_removed(n);
}

/* Whether the two nodes may be refusing each other's connections for a harmless reason. A node that has missed a
 * membership change may refuse the new members until the leader reaches it. */
static bool may_be_strangers(const struct survey_node *a, const struct survey_node *b)
{
	return a->status.conf_index != b->status.conf_index && a->status.leader_id != a->at.id &&
	       b->status.leader_id != b->at.id;
}

static bool hears(const struct survey_node *n, const struct survey_node *sender)
{
	return n->status.n_reports > 0 &&
	       wire_find_contact(&n->status.reports[0], sender->at.id) != NULL;
}

/* Whether the messages of node `from` arrive at node `to`. The status of `to` must confirm that. An open connection
 * proves nothing, because TCP notices a network failure late.
 *
 * `if_no_member` is for the case that `from` does not list `to` as a member. If it is false, so is the result. If it is
 * true, the result says whether the replies of `from` arrive. */
static bool reaches(const struct survey_node *from, const struct survey_node *to, bool if_no_member)
{
	const struct wire_member *m = survey_member_of(&from->status, to->at.id);

	/* `from` does not list `to` as a member, so all that it sends to `to` are replies. The connection is broken
	 * only if `from` receives messages from `to`, while `to` receives no replies. */
	if (m == NULL)
		return if_no_member &&
		       (!hears(from, to) || hears(to, from) || to->status.n_reports == 0);
	return m->up &&
	       (to->status.n_reports == 0 || may_be_strangers(from, to) || hears(to, from));
}

static bool is_reached_by_a_node(const struct survey *s, const struct survey_node *to)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (n->reachable && n->at.id != to->at.id && reaches(n, to, false))
			return true;
	return false;
}

/* ---- ports ---- */

/* If node `n` refuses this host's certificate, an administrator may have run `raftctl recover` on `n`, and so excluded
 * this host. Add advice for that case. Do so even if this host sees a quorum, because several excluded nodes can elect
 * their own leader. Doctor on the host of `n` shows how to give up that side instead. */
static void advise_if_left_out(struct diagnosis *d, const struct survey_node *n)
{
	if (n->reachable || n->err.code != RFS_EIDENTITY || !d->facts->has_record ||
	    d->facts->answers_instead[n - d->survey->nodes] != 0)
		return;
	ONLY_IF(d->report, IF_RECOVERED_WITHOUT_HOST, .host = n->at.host);
	advise_rejoining(d);
}

/* In a cluster that was set up by hand, a node that rejects this host most likely has another cluster file. */
static bool has_other_cluster_file(const struct diagnosis *d, const struct survey_node *n)
{
	return !facts_is_managed(d->facts) && !n->reachable && n->err.code == RFS_EIDENTITY &&
	       d->facts->answers_instead[n - d->survey->nodes] == 0;
}

static void advise_comparing_cluster_files(struct diagnosis *d, const struct survey_node *n)
{
	report_task(d->report, STEP_EXAMINE,
	            "compare the cluster files of this host and of the node at %s: the name of the "
	            "cluster, the ids and addresses of the nodes, and the certificates",
	            n->address);
}

/* Whether `n` is on another host, and accepts connections but does not respond. */
static bool does_other_stall(const struct diagnosis *d, const struct survey_node *n)
{
	return survey_sign_of(n) == SIGN_STALLS && facts_own_node(d->facts, n->at.id) == NULL;
}

static void report_stalled_node(struct diagnosis *d, const struct survey_node *n)
{
	struct report *r = d->report;

	report_add(r, FINDING_PROBLEM,
	           "this host cannot reach node %llu, although it is running: %s %s. The link "
	           "probably has an MTU black hole, or the process is frozen",
	           ull(n->at.id), n->address, survey_sign_text(SIGN_STALLS));
	ADVISE(d, STEP_DOCTOR_THERE, .on = step_host_of(&n->at));
	report_remark(r,
	              "detects a frozen process, and shows whether the cluster works from there");
	report_explained(r, STEP_EXAMINE, SHELL_LINE("ping", "-c", "3", "-s", "9000", n->at.host),
	                 "sends full-size packets");
	ONLY_IF(r, IF_ONLY_SMALL_PING_PASSES, .node = n->at.id);
	ADVISE(d, STEP_LOWER_MTU, .node = n->at.id);
	ONLY_IF(r, IF_NODE_IS_BEYOND_REPAIR);
	report_task(r, STEP_FIX,
	            "shut down %s, or the proxy in front of it. Then run 'raftctl doctor' again",
	            n->at.host);
}

static void report_missing_answer(struct diagnosis *d, const struct survey_node *n)
{
	struct report *r = d->report;

	if (!view_node_runs(d->survey, n->at.id))
		r->check = CHECK_NODES;
	if (n->at.id != 0)
		report_add(r, FINDING_PROBLEM, "this host cannot reach node %llu%s: %s",
		           ull(n->at.id),
		           view_node_runs(d->survey, n->at.id) ? ", although it is running" : "",
		           n->err.msg);
	else
		report_add(r, FINDING_PROBLEM, "this host cannot reach a node: %s", n->err.msg);
	r->check = CHECK_PORTS;
	if (n->err.code == RFS_EIDENTITY || n->err.code == RFS_EVERSION) {
		if (has_other_cluster_file(d, n))
			advise_comparing_cluster_files(d, n);
		report_elsewhere(r, STEP_EXAMINE, SHELL_LITERAL("journalctl -t raftd -n 30"),
		                 "on %s", n->at.host);
		report_remark(r, "shows why the node rejects this host");
		advise_doctor_on(d, n);
		advise_if_left_out(d, n);
	} else if (view_node_runs(d->survey, n->at.id)) {
		advise_opening_port(d, n);
		if (d->facts->has_record) {
			ONLY_IF(r, IF_OTHER_HAS_PRIVATE_ADDRESS, .host = n->at.host);
			report_elsewhere(r, STEP_FIX,
			                 SHELL_LITERAL("raftctl move --advertise ADDRESS"),
			                 "on the host of node %llu", ull(n->at.id));
			report_remark(r, "ADDRESS is its public address");
		}
	} else {
		advise_doctor_on(d, n);
		advise_if_running(d, n);
		/* Advise replacing the node's host, except in two cases. After ECONNREFUSED, the host is evidently up.
		 * If the node's id is not known, the command for replacing it cannot be written. */
		if (n->err.code == -ECONNREFUSED || n->at.id == 0)
			return;
		ONLY_IF(r, IF_HOST_IS_LOST, .node = n->at.id);
		advise_replacing_host(d, n->at.id);
	}
}

static bool is_refused(const struct survey_node *from, const struct survey_node *to)
{
	const struct wire_member *m = survey_member_of(&from->status, to->at.id);

	return m != NULL && m->is_refused;
}

/* Report a node that rejects another node's certificate, data or version, although the network between them works.
 * Returns whether there is such a pair of nodes. */
static bool check_refusals(struct diagnosis *d)
{
	const size_t n = d->n_sorted;

	for (size_t i = 0; i < n * n; i++) {
		const struct survey_node *from = d->sorted[i / n], *to = d->sorted[i % n];

		if (!has_data(from) || !has_data(to) || !is_refused(from, to) ||
		    (d->has_quorum && may_be_strangers(from, to)))
			continue;
		report_add(d->report, FINDING_PROBLEM,
		           "node %llu reaches node %llu at %s, but one of them rejects the other's "
		           "certificate, data or version",
		           ull(from->at.id), ull(to->at.id), to->address);
		report_elsewhere(d->report, STEP_EXAMINE,
		                 SHELL_LITERAL("journalctl -t raftd -n 30"), "on %s",
		                 from->at.host);
		report_remark(d->report, "the line 'node %llu is not reachable' gives the reason",
		              ull(to->at.id));
		d->explains_no_quorum = true;
		return true;
	}
	return false;
}

/* Whether the status of `from` is evidence about the network path from `from` to `to`. That is normally so only if
 * `from` has data, because other nodes may refuse or ignore an empty node. The exception is a new node that receives
 * from `to` but cannot connect to it: the network fault may be the reason why it is still empty. */
static bool shows_network(const struct survey_node *from, const struct survey_node *to)
{
	const struct wire_member *m = survey_member_of(&from->status, to->at.id);

	return has_data(from) || (from->reachable && !is_removed(from) && m != NULL && !m->up &&
	                          !m->is_refused && hears(from, to));
}

/* Whether the connection from node `from` to node `to` is broken. A leader also marks a follower as unreachable if only
 * the follower's replies get lost. That case is excluded here, because the fault is in the other direction. */
static bool cannot_connect(const struct survey_node *from, const struct survey_node *to)
{
	bool is_leader = from->status.leader_id == from->at.id;

	/* A node that has stopped serving after a split ignores the nodes of the other side, so this is not a network
	 * fault. */
	if (to->status.split.has_stopped && survey_member_of(&from->status, to->at.id) == NULL)
		return false;
	return shows_network(from, to) && !to->status.is_diverged &&
	       !(has_data(to) && is_refused(from, to)) && !reaches(from, to, true) &&
	       !(is_leader && !reaches(to, from, true));
}

/* Whether `n` is an empty learner on this host that the cluster still lists at an old address. A node without a log
 * does not know the other members, so it cannot announce its new address to them. */
static bool has_moved_while_empty(const struct diagnosis *d, const struct survey_node *n)
{
	const struct wire_member *m = survey_member_of(view_members(d->survey), n->at.id);

	return n->status.last == 0 && facts_own_node(d->facts, n->at.id) != NULL && m != NULL &&
	       m->learner && strcmp(m->address, n->status.address) != 0;
}

/* Whether `from` was removed from the cluster, and still connects to an old address of `to`. A removed node does not
 * learn new addresses, so its failure to connect is not evidence of a firewall. */
static bool was_removed_before_move(const struct diagnosis *d, const struct survey_node *from,
                                    const struct survey_node *to)
{
	const struct wire_member *m = survey_member_of(&from->status, to->at.id);

	return d->has_quorum && survey_member_of(view_members(d->survey), from->at.id) == NULL &&
	       m != NULL && strcmp(m->address, to->status.address) != 0;
}

static void check_connections_to(struct diagnosis *d, const struct survey_node *to)
{
	const struct survey_node *from = NULL;
	size_t found = 0;
	SCOPED(buf_free) struct buf ids = {0};

	for (size_t i = 0; i < d->n_sorted; i++) {
		if (d->sorted[i] == to || !cannot_connect(d->sorted[i], to) ||
		    was_removed_before_move(d, d->sorted[i], to))
			continue;
		from = d->sorted[i];
		buf_printf(&ids, "%s%llu", found++ > 0 ? ", " : "", ull(from->at.id));
	}
	if (found > 0) {
		report_add(d->report, FINDING_PROBLEM,
		           "node%s %.*s cannot reach node %llu at %s, although it is running%s",
		           found > 1 ? "s" : "", (int)ids.len, (const char *)ids.data,
		           ull(to->at.id), to->address,
		           to->status.last == 0 ? ". It has no data" : "");
		/* Node `to` has an empty log. If it has lost its data, the other nodes refuse it, and doctor on its
		 * host will say so. */
		if (has_moved_while_empty(d, to))
			advise_rebuild(d, facts_own_node(d->facts, to->at.id));
		else if (to->status.last == 0)
			advise_doctor_on(d, to);
		advise_opening_port(d, to);
		if (found == 1 && !is_reached_by_a_node(d->survey, to)) {
			ONLY_IF(d->report, IF_PORT_IS_OPEN);
			ADVISE(d, STEP_ALLOW_OUTGOING, .on = step_host_of(&from->at));
		}
		d->explains_no_quorum = true;
	}
}

/* Whether node `from` can connect to none of the other nodes, although at least two of them respond to this host. */
static bool connects_to_none(const struct survey *s, const struct survey_node *from)
{
	unsigned missed = 0;

	for (const struct survey_node *to = s->nodes; to < s->nodes + s->n; to++) {
		if (to == from || to->hidden || !to->reachable || is_removed(to))
			continue;
		if (reaches(from, to, false))
			return false;
		missed += cannot_connect(from, to);
	}
	return missed >= 2;
}

/* Whether this host's outgoing connections seem to be blocked. The sign is that this host reaches no other node, but
 * still receives data from the host of node f->heard_node.
 *
 * Returns false if connecting to that node failed with ECONNREFUSED, because the attempt then got through. That node is
 * probably stopped, and the data comes from the mount on its host. */
static bool is_blocked_here(const struct facts *f)
{
	for (const struct survey_node *n = f->survey->nodes; n < f->survey->nodes + f->survey->n;
	     n++) {
		if (n->hidden || facts_own_node(f, n->at.id) != NULL)
			continue;
		if (n->reachable || n->has_accepted || n->err.code == RFS_EIDENTITY ||
		    n->err.code == RFS_EVERSION ||
		    (n->at.id == f->heard_node && n->err.code == -ECONNREFUSED))
			return false;
	}
	return f->heard_node != 0;
}

static void report_blocked_node(struct diagnosis *d, const struct config_node *at)
{
	const bool is_own = facts_own_node(d->facts, at->id) != NULL;

	report_add(d->report, FINDING_PROBLEM,
	           "%s (node %llu, %s) cannot open connections to the other nodes, although they "
	           "are running",
	           is_own ? "this host" : "a host", ull(at->id), at->host);
	ADVISE(d, STEP_CHECK_OUTGOING, .on = step_host_of(at));
	d->explains_no_quorum = true;
}

/* Report a host whose outgoing connections all fail. Returns whether there is such a host. */
static bool check_outgoing(struct diagnosis *d)
{
	const struct facts *f = d->facts;
	const struct survey_node *blocked = NULL;

	if (is_blocked_here(f)) {
		report_blocked_node(d, &f->nodes[0].at);
		ONLY_IF(d->report, IF_FIREWALL_IS_OPEN);
		for (const struct survey_node *n = f->survey->nodes;
		     n < f->survey->nodes + f->survey->n; n++)
			if (!n->hidden && facts_own_node(f, n->at.id) == NULL)
				advise_doctor_on(d, n);
		advise_if_any_running(d);
		return true;
	}
	for (const struct survey_node *n = f->survey->nodes; n < f->survey->nodes + f->survey->n;
	     n++) {
		if (n->hidden || !connects_to_none(f->survey, n))
			continue;
		/* A second node cannot connect to any other node either, so the cause is probably not the firewall of a
		 * single host. */
		if (blocked != NULL)
			return false;
		blocked = n;
	}
	if (blocked != NULL)
		report_blocked_node(d, &blocked->at);
	return blocked != NULL;
}

/* Report the nodes that cannot be reached. Two cases are left to other checks. diagnose_services() reports a node of
 * this host that does not respond or has no data. Without a quorum, diagnose_quorum() reports all missing nodes in one
 * finding. */
void diagnose_ports(struct diagnosis *d)
{
	const struct facts *f = d->facts;
	const size_t problems_before = d->report->n_problems;
	bool is_complete = true;

	if (d->explains_missing_links) {
		report_add(d->report, FINDING_SKIPPED, "see the problem above");
		return;
	}
	if (check_refusals(d) || check_outgoing(d))
		return;
	for (size_t i = 0; i < d->n_sorted; i++) {
		const struct survey_node *to = d->sorted[i];
		bool is_explained = facts_own_node(f, to->at.id) != NULL && problems_before > 0;
		bool is_blocked = does_other_stall(d, to) ||
		                  (!to->reachable && view_node_runs(d->survey, to->at.id));

		if (is_removed(to) || (!is_explained && (diagnose_wrong_address(d, to) ||
		                                         diagnose_empty_learner(d, to))))
			continue;
		if (!has_data(to) && (is_explained || (!d->has_quorum && !is_blocked)))
			is_complete = false;
		else if (to->reachable)
			check_connections_to(d, to);
		else if (does_other_stall(d, to) && to->at.id != 0)
			report_stalled_node(d, to);
		else
			report_missing_answer(d, to);
		d->explains_no_quorum |= is_blocked;
	}
	if (d->report->n_problems > problems_before)
		return;
	if (is_complete)
		report_add(d->report, FINDING_OK,
		           "this host can reach all nodes, and they can reach each other");
	else
		report_add(d->report, FINDING_SKIPPED, "not all nodes are working");
}

/* ---- the quorum ---- */

/* Advise reading the nodes' logs. This is the fallback if the cluster does not work although all nodes respond, and no
 * fact points to one of them. */
static void advise_examining_nodes(struct diagnosis *d)
{
	const struct facts *f = d->facts;

	for (size_t i = 0; i < f->n_nodes; i++)
		advise_log(d, &f->nodes[i].unit, "raftd");
	advise_doctor_elsewhere(d);
	if (d->n_sorted == 0 && f->n_nodes == 0)
		ADVISE(d, STEP_DOCTOR_THERE, .on.name = "a host with a node");
	ONLY_IF(d->report, IF_NOTHING_SHOWS_A_CAUSE);
	for (size_t i = 0; i < f->n_nodes; i++)
		advise_node_restart(d, &f->nodes[i]);
}

/* This host's node may have stopped serving in favour of a recovered node that is now missing. Advise rejoining for the
 * case that the recovered node is lost, but a third side of the split still works. */
static void advise_if_third_side_works(struct diagnosis *d)
{
	const struct facts *f = d->facts;

	if (!f->has_record || f->host.is_witness || f->n_nodes == 0 ||
	    !f->nodes[0].fence.has_stopped)
		return;
	ONLY_IF(d->report, IF_THIRD_SIDE_WORKS);
	advise_freeing_id(d);
	advise_rejoining(d);
}

/* The cluster may continue on hosts that this host's nodes do not list, after a takeover, a recovery or a change of the
 * members that they have missed. Only those hosts know that. */
static void advise_asking_all_hosts(struct diagnosis *d)
{
	ONLY_IF(d->report, IF_MISSING_NODES_STAY_DOWN);
	ADVISE(d, STEP_DOCTOR_THERE,
	       .on.name = "every other host, including standbys and removed hosts");
	report_remark(d->report, "shows whether the cluster continues there, for example after a "
	                         "takeover or recovery");
}

static void report_missing_majority(struct diagnosis *d, struct buf *text)
{
	const struct facts *f = d->facts;
	const struct survey_node *missing[SURVEY_NODES_MAX], *rejecting = NULL;
	size_t n_missing = 0, n_rejecting = 0;
	bool has_unreachable = false, may_have_moved = false;

	for (size_t i = 0; i < d->n_sorted; i++) {
		if (has_data(d->sorted[i]) || is_removed(d->sorted[i]))
			continue;
		missing[n_missing++] = d->sorted[i];
		if (has_other_cluster_file(d, d->sorted[i]) && n_rejecting++ == 0)
			rejecting = d->sorted[i];
		has_unreachable |= !d->sorted[i]->reachable;
		may_have_moved |=
		        !d->sorted[i]->reachable && d->sorted[i]->err.code != -ECONNREFUSED;
		buf_printf(text, "; node %llu: %s", ull(d->sorted[i]->at.id),
		           d->sorted[i]->reachable ? "no data" : d->sorted[i]->err.msg);
	}
	report_add(d->report, FINDING_PROBLEM, "%.*s", (int)text->len, (const char *)text->data);
	if (rejecting != NULL)
		advise_comparing_cluster_files(d, rejecting);
	/* All nodes run, so there is nothing to start, unblock or recover. */
	if (rejecting != NULL && n_rejecting == d->n_sorted) {
		d->explains_no_quorum = true;
		return;
	}
	for (size_t i = 0; i < n_missing; i++)
		advise_doctor_on(d, missing[i]);
	if (n_missing == 0)
		advise_examining_nodes(d);
	if (may_have_moved && !f->survey->answered)
		ADVISE(d, STEP_CHECK_OUTGOING);
	if (n_missing > 0)
		advise_asking_all_hosts(d);
	diagnose_lost_majority(d);
	advise_if_any_running(d);
	/* Offer this even after ECONNREFUSED, because the refusal may come from another machine that has taken over the
	 * node's old address. */
	if (has_unreachable && f->has_record) {
		ONLY_IF(d->report, IF_OTHERS_HAVE_MOVED);
		advise_host_command(d, SHELL_LITERAL("raftctl move ADDRESS"),
		                    "ADDRESS is the new address of one of them");
		if (may_have_moved && f->host.listen[0] != '\0') {
			ONLY_IF(d->report, IF_PUBLIC_ADDRESS_IS_NEW);
			advise_host_command(d, SHELL_LITERAL("raftctl move --advertise ADDRESS"),
			                    "ADDRESS is the new public address");
		}
	}
	if (f->has_record && !host_has_node(&f->host)) {
		ONLY_IF(d->report, IF_NODES_ARE_NEW);
		advise_host_command(d, SHELL_LITERAL("raftctl move ADDRESS"),
		                    "ADDRESS is the address of one of them");
	}
	for (size_t i = 0; i < n_missing; i++)
		advise_if_left_out(d, missing[i]);
	if (n_missing > 0)
		advise_if_third_side_works(d);
	if (has_unreachable && f->has_record) {
		ONLY_IF(d->report, IF_CLUSTER_WAS_RESTORED);
		advise_rejoining(d);
	}
	d->explains_no_quorum = true;
}

static void describe_quorum(const struct diagnosis *d, const struct tolerance *t, struct buf *text)
{
	struct buf note = {0};
	struct view v;

	view_init(&v, d->survey);
	if (!t->has_quorum && d->explains_no_quorum && is_blocked_here(d->facts))
		buf_printf(text, "this host cannot reach a majority; the other nodes may have one");
	else
		tolerance_describe(t, text);
	for (const struct view_node *n = v.nodes; !t->has_quorum && n < v.nodes + v.n; n++)
		if (view_awaits_recovered_node(&n->report))
			buf_printf(text, "; node %llu is waiting for the node that was recovered",
			           ull(n->id));
	for (const struct cluster_warning *w = warnings_of_cluster; w->put != NULL; w++) {
		if (w->put(d->survey, &note))
			buf_printf(text, "; %s", (const char *)note.data);
		buf_free(&note);
	}
}

void diagnose_quorum(struct diagnosis *d)
{
	const struct survey *s = d->survey;
	const struct tolerance t = tolerance_of_survey(s);
	const bool is_healthy = t.is_healthy;
	struct report *r = d->report;
	SCOPED(buf_free) struct buf text = {0};

	describe_quorum(d, &t, &text);
	if (!t.has_quorum && !d->explains_no_quorum) {
		report_missing_majority(d, &text);
	} else if (!t.takes_writes && r->n_problems == 0) {
		report_add(r, FINDING_PROBLEM, "%s", (const char *)text.data);
		advise_examining_nodes(d);
	} else {
		report_add(r, is_healthy ? FINDING_OK : FINDING_WARNING, "%.*s", (int)text.len,
		           (const char *)text.data);
		if (!is_healthy)
			advise_doctor(d, r->n_problems > 0
			                         ? DIAGNOSE_AGAIN
			                         : "run this again once the nodes have caught up");
	}
	if (!t.has_quorum)
		report_about(r, TOPIC_NO_QUORUM, (struct node_ids){0});
	/* diagnose_split() shows how a left-out voter returns. */
	if (is_healthy && t.voters == 2 && !t.joint && !splits_awaits_voter(splits_of_survey(s))) {
		report_add(r, FINDING_WARNING, "%s", warnings_of_two_voters(s, 0));
		advise_adding_hosts(d);
	}
}
