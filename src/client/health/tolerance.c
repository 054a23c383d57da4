/* Predicts from a view whether the voters commit after some of them have stopped. */
#include "tolerance.h"

#include "../../base/log.h"

/* ---- one set of failures ---- */

struct abilities {
	node_set voting;  /* nodes that may help to elect a leader */
	node_set sound;   /* nodes that could store what any leader sends */
	node_set current; /* sound nodes that keep up with the present leader, if there is one */
	node_set witness;
	bool trusts_all_links; /* no node has stopped, so the question is what works right now */
};

static node_set links_of(const struct view_node *n, const struct abilities *a)
{
	return a->trusts_all_links ? n->links : n->links & ~n->unreliable;
}

static bool is_sound(const struct view_node *n, enum tolerance_need need)
{
	const struct wire_health *r = &n->report;

	if (!n->runs || n->health == NODE_UNREACHABLE || n->health == NODE_DIVERGED ||
	    r->disk_hangs || r->is_damaged || r->is_rolled_back)
		return false;
	if (n->health == NODE_CUT_OFF && r->id == 0) /* nothing else is known about it */
		return false;
	if (need == NEED_COMMITS)
		return r->room != WIRE_ROOM_NONE;
	return !n->member->is_full && (r->room == 0 || r->room >= WIRE_ROOM_ENOUGH);
}

static struct abilities find_abilities(const struct view *v, node_set stopped,
                                       enum tolerance_need need)
{
	struct abilities a = {.trusts_all_links = stopped == 0};

	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++) {
		const node_set bit = n->bit & (v->old_voters | v->new_voters) & ~stopped;

		a.voting |= n->runs && n->health != NODE_DIVERGED ? bit : 0;
		a.sound |= is_sound(n, need) ? bit : 0;
		a.current |= n->health != NODE_CUT_OFF && !n->is_behind ? bit & a.sound : 0;
		a.witness |= n->member->is_witness ? bit : 0;
	}
	if (view_awaits_data(v))
		a.current &= ~a.witness;
	return a;
}

/* Any follower may have the longest log when the leader fails, and then votes for no other one. So a node
 * that lacks links to a majority can neither win nor be counted on. If nodes remain after all such nodes
 * are left out, the one with the longest log wins. A witness is not ahead of a majority that keeps up. */
static bool is_election_certain(const struct view *v, const struct abilities *a)
{
	node_set remaining = a->current, before = 0;

	while (remaining != before) {
		before = remaining;
		for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++)
			if (!view_is_majority(v, links_of(n, a) & remaining))
				remaining &= ~n->bit;
	}
	return (remaining & ~a->witness) != 0;
}

/* A node can win with the votes of nodes that store nothing. It then stays leader without committing. */
static bool can_every_winner_commit(const struct view *v, const struct abilities *a)
{
	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++) {
		const node_set unknown = (n->bit & v->reported) == 0 ? ~v->reported : 0;

		if ((n->bit & a->voting & ~a->witness) != 0 &&
		    view_is_majority(v, (n->links | unknown) & a->voting) &&
		    !view_is_majority(v, n->links & a->sound))
			return false;
	}
	return true;
}

bool tolerance_survives(const struct view *v, node_set stopped, enum tolerance_need need)
{
	const struct abilities a = find_abilities(v, stopped, need);

	if (v->leader != NULL && (v->leader->bit & a.current) != 0)
		return view_is_majority(v, a.current & links_of(v->leader, &a));
	return is_election_certain(v, &a) && can_every_winner_commit(v, &a);
}

/* ---- all sets of failures ---- */

static bool are_all_linked(const struct view *v, node_set nodes)
{
	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++)
		if ((n->bit & nodes) != 0 && (n->links & ~n->unreliable & nodes) != nodes)
			return false;
	return true;
}

/* `most`: the number of failures that leaves a majority of working voters. */
static unsigned count_survivable_failures(const struct view *v, unsigned most)
{
	const node_set voting = find_abilities(v, 0, NEED_WRITES).voting;

	if (are_all_linked(v, voting))
		return most;
	if (node_set_count(voting) > WIRE_CONTACTS_MAX) /* no cluster has so many members */
		return 0;
	for (node_set stopped = voting; stopped != 0; stopped = (stopped - 1) & voting)
		if (node_set_count(stopped) <= most && !tolerance_survives(v, stopped, NEED_WRITES))
			most = node_set_count(stopped) - 1;
	return most;
}

/* ---- the verdict ---- */

static unsigned majority_of(const struct tolerance *t)
{
	return t->voters / 2 + 1;
}

/* Returns the number of working voters minus the number that a majority needs. */
static int count_spare_voters(const struct tolerance *t)
{
	return (int)t->working - (int)majority_of(t);
}

static bool is_connected(const struct view *v, const struct view_node *n)
{
	if (n->health == NODE_DIVERGED || n->health == NODE_CUT_OFF)
		return false;
	return v->leader != NULL ? (v->leader->links & n->bit) != 0 : n->runs;
}

/* Without a leader, a voter that has lost its data shows no other fault. But the others refuse its vote. */
static bool lacks_data(const struct view *v, const struct view_node *n)
{
	return v->leader == NULL && n->answer != NULL && n->answer->last == 0 && v->members->last != 0;
}

static struct tolerance count_voters(const struct view *v, node_set group)
{
	struct tolerance t = {0};

	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++) {
		if ((n->bit & group) == 0)
			continue;
		t.voters++;
		t.connected += is_connected(v, n);
		t.working += n->health == NODE_WORKS && !lacks_data(v, n);
		t.full += n->health == NODE_DISK_FULL;
	}
	t.has_quorum = v->leader != NULL && t.connected >= majority_of(&t);
	return t;
}

static struct tolerance count_weaker_group(const struct view *v)
{
	const struct tolerance a = count_voters(v, v->old_voters);
	const struct tolerance b = count_voters(v, v->new_voters);

	if (a.has_quorum != b.has_quorum)
		return a.has_quorum ? b : a;
	return count_spare_voters(&a) < count_spare_voters(&b) ? a : b;
}

static node_set find_voters_with(const struct view *v, enum node_health health)
{
	node_set found = 0;

	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++)
		found |= n->health == health ? n->bit : 0;
	return found & (v->old_voters | v->new_voters);
}

/* The nodes that have answered may have missed a change of the members. */
static bool knows_present_members(const struct view *v)
{
	if (v->leader != NULL && v->leader->report.id != 0)
		return v->leader->report.conf_index == v->members->conf_index;
	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++)
		if (n->report.leader_id != 0 && (view_find(v, n->report.leader_id) == NULL ||
		                                 n->report.conf_index > v->members->conf_index))
			return false;
	return true;
}

/* The link between two nodes without reports is unknown. */
static bool has_gaps(const struct view *v)
{
	const node_set unreachable = find_voters_with(v, NODE_UNREACHABLE);

	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++)
		if (n->health == NODE_UNREACHABLE && n->error == RFS_EIDENTITY)
			return true; /* after a recovery, that node alone may be the cluster */
	if (v->leader == NULL)
		return view_may_be_majority(v, unreachable);
	return unreachable != 0 || node_set_count(find_voters_with(v, NODE_WORKS) & ~v->reported) > 1;
}

/* Whether `n` has certainly not stored a later change of the members. A node that has lost data may have forgotten one. */
static bool confirms_members(const struct view *v, const struct view_node *n)
{
	return n->report.id != 0 && n->report.conf_index <= v->members->conf_index &&
	       !n->report.is_rolled_back && !lacks_data(v, n);
}

/* A change of the members needs a majority of the voters. So the list is current if no majority is possible without a
 * node that confirms it. That a node is down now proves nothing, because it may have voted before it stopped. */
static struct tolerance_basis find_basis(const struct view *v)
{
	struct tolerance_basis b = {.source = v->members->node_id, .last = v->members->last};
	node_set confirming = 0;

	for (const struct view_node *n = v->nodes; n < v->nodes + v->n; n++) {
		confirming |= confirms_members(v, n) ? n->bit : 0;
		if (n->report.id == 0)
			b.silent[b.n_silent++] = n->id;
	}
	b.may_be_outdated = view_may_be_majority(v, ~confirming);
	return b;
}

static bool reaches_leader(const struct view *v)
{
	for (const struct view_node *n = v->nodes; v->leader != NULL && n < v->nodes + v->n; n++)
		if (n->answer != NULL && !n->member->is_witness && (n->links & v->leader->bit) != 0)
			return true;
	return false;
}

struct tolerance tolerance_without(const struct survey *s, raft_id id)
{
	struct tolerance t;
	struct view v;
	node_set voters;

	view_init(&v, s);
	if (v.members == NULL)
		return (struct tolerance){.is_partial = true};
	if (view_find(&v, id) != NULL) {
		v.old_voters &= ~view_find(&v, id)->bit;
		v.new_voters &= ~view_find(&v, id)->bit;
	}
	voters = v.old_voters | v.new_voters;
	t = count_weaker_group(&v);
	t.joint = v.members->conf_joint;
	t.leader = v.leader != NULL ? v.leader->id : 0;
	t.is_partial = has_gaps(&v) || !knows_present_members(&v);
	t.reaches_leader = t.has_quorum && reaches_leader(&v);
	t.takes_writes = t.has_quorum && count_spare_voters(&t) >= 0 && knows_present_members(&v) &&
	                 tolerance_survives(&v, 0, NEED_WRITES);
	if (!t.has_quorum)
		t.basis = find_basis(&v);
	if (!t.takes_writes)
		return t;
	t.failures = count_survivable_failures(&v, (unsigned)count_spare_voters(&t));
	for (const struct view_node *n = v.nodes; n < v.nodes + v.n; n++)
		t.has_unreliable_link |= (n->bit & voters) != 0 && (n->unreliable & voters) != 0;
	t.is_healthy = find_voters_with(&v, NODE_WORKS) == voters && are_all_linked(&v, voters);
	return t;
}

struct tolerance tolerance_of_survey(const struct survey *s)
{
	return tolerance_without(s, 0);
}

/* ---- the sentence ---- */

static void describe_outcome(const struct tolerance *t, struct buf *out)
{
	if (!t->has_quorum)
		buf_printf(out, count_spare_voters(t) < 0 ? "no majority" : "no working majority");
	else if (t->connected - t->full < majority_of(t))
		buf_printf(out, "the cluster refuses writes");
	else if (!t->takes_writes)
		buf_printf(out, "writes %s", count_spare_voters(t) < 0 ? "must wait" : "may stop");
	else if (t->failures == 0)
		buf_printf(out, "the cluster survives no more failures");
	else
		buf_printf(out, "the cluster survives %u more failure%s", t->failures,
		           t->failures == 1 ? "" : "s");
}

static void describe_basis(const struct tolerance *t, struct buf *out)
{
	const struct tolerance_basis *b = &t->basis;

	if (b->n_silent == 0 && !b->may_be_outdated && !t->is_partial)
		return;
	buf_printf(out, ". This rests on the member list of node %llu, as of log entry %llu",
	           ull(b->source), ull(b->last));
	for (size_t i = 0; i < b->n_silent; i++) {
		if (i == 0)
			buf_printf(out, ". Node%s ", b->n_silent > 1 ? "s" : "");
		else
			buf_printf(out, "%s", i + 1 < b->n_silent ? ", " : " and ");
		buf_printf(out, "%llu", ull(b->silent[i]));
	}
	if (b->n_silent > 0)
		buf_printf(out, " %s not respond", b->n_silent > 1 ? "do" : "does");
	if (t->is_partial)
		buf_printf(out, ". The nodes that this host cannot reach may have a majority");
	else if (b->may_be_outdated)
		buf_printf(out,
		           ". If the members have changed since, other hosts may have a majority");
}

/* If the list of members may be outdated, the verdict says "as far as this host can see". That alone does not set
 * is_partial (the field and metric partial_view), so alerts still fire. */
void tolerance_describe(const struct tolerance *t, struct buf *out)
{
	const bool is_uncertain = t->is_partial || t->basis.may_be_outdated;

	if (t->voters == 0) {
		buf_printf(out,
		           "no majority, as far as this host can see: no member of the cluster "
		           "answers");
		return;
	}
	describe_outcome(t, out);
	buf_printf(out, "%s: %u of %u voters work%s",
	           is_uncertain ? ", as far as this host can see" : "", t->working, t->voters,
	           t->working == 1 ? "s" : "");
	if (count_spare_voters(t) < 0)
		buf_printf(out, ", but a %s needs %u", t->has_quorum ? "write" : "majority",
		           majority_of(t));
	else if (!t->has_quorum)
		buf_printf(out, ", but there is no leader");
	else if (!t->is_partial && (!t->takes_writes || (int)t->failures < count_spare_voters(t)))
		buf_printf(out, ", but not all of them reach each other%s",
		           t->has_unreliable_link ? " reliably" : "");
	if (t->full > 0)
		buf_printf(out, " (%u %s full)", t->full, t->full == 1 ? "disk is" : "disks are");
	if (t->joint)
		buf_printf(out, " (the voters are being changed)");
	if (!t->has_quorum)
		describe_basis(t, out);
}
