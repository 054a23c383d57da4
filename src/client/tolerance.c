/* Computes how many more failures the cluster survives. */
#include "tolerance.h"

#include "../base/log.h"

/* A leader of an older release reports no earlier_commit. A node may then lack this many entries. */
#define LAG_ENTRIES_MAX 10000u

/* ---- one node ---- */

const struct wire_status *tolerance_members(const struct survey *s)
{
	struct survey_leader leader;

	survey_get_leader(s, &leader);
	/* The leader uses its latest configuration, even if that is not committed. */
	return leader.claims ? &survey_answer_of(s, leader.id)->status : survey_membership(s);
}

bool tolerance_awaits_recovered_node(const struct wire_status *st)
{
	return st->last_term != 0 && raft_has_recovery_between(st->last_term, st->term);
}

/* `m`: the node in the list of members, or NULL. `own`: its status, or NULL. */
static bool is_in_contact(const struct survey_leader *leader, raft_id id,
                          const struct wire_member *m, const struct wire_status *own)
{
	if (leader->claims)
		return m != NULL && m->up;
	if (!leader->known)
		return own != NULL && !tolerance_awaits_recovered_node(own);
	return id == leader->id || (own != NULL && own->leader_id == leader->id);
}

/* Whether the node lacks entries that node `ahead` has known to be committed for seconds. */
static bool is_behind(const struct wire_status *ahead, const struct wire_member *m,
                      const struct wire_status *own)
{
	raft_index has = own != NULL && own->durable > m->match ? own->durable : m->match;

	if (own == NULL && has == 0) /* only a leader that the node has answered knows `match` */
		return false;
	return has < ahead->earlier_commit || (ahead->earlier_commit == 0 && has < ahead->commit &&
	                                       ahead->commit - has > LAG_ENTRIES_MAX);
}

/* `st`: see tolerance_members(). A damaged store differs too, but is repaired. */
static bool is_diverged(const struct wire_status *st, const struct wire_member *m,
                        const struct wire_status *own)
{
	if (own != NULL)
		return own->is_diverged && !own->is_damaged;
	return m != NULL && m->differs && !st->is_diverged;
}

enum node_health tolerance_health_of(const struct survey *s, raft_id id)
{
	const struct survey_node *n = survey_answer_of(s, id);
	const struct wire_status *own = n != NULL ? &n->status : NULL, *st = tolerance_members(s);
	const struct wire_member *m = survey_member_of(st, id);
	struct survey_leader leader;

	survey_get_leader(s, &leader);
	if (is_diverged(st, m, own))
		return NODE_DIVERGED;
	if (own != NULL && own->disk_hangs)
		return NODE_DISK_HANGS;
	if (own != NULL && own->is_rolled_back)
		return NODE_ROLLED_BACK;
	if (!is_in_contact(&leader, id, m, own))
		return own != NULL ? NODE_CUT_OFF : NODE_DOWN;
	if (own != NULL && own->is_damaged)
		return NODE_DAMAGED;
	if ((own != NULL && own->room != 0 && own->room < WIRE_ROOM_ENOUGH) ||
	    (m != NULL && m->is_full))
		return NODE_DISK_FULL;
	if (leader.known && m != NULL && (m->snapshot || m->lags || is_behind(st, m, own)))
		return NODE_CATCHING_UP;
	return NODE_WORKS;
}

bool tolerance_nodes_differ(const struct survey *s)
{
	for (size_t i = 0; i < s->n; i++)
		if (!s->nodes[i].hidden && tolerance_health_of(s, s->nodes[i].at.id) == NODE_DIVERGED)
			return true;
	return false;
}

const char *node_health_name(enum node_health health)
{
	switch (health) {
	case NODE_DOWN: return "down";
	case NODE_CUT_OFF: return "cut off";
	case NODE_DISK_HANGS: return "disk hangs";
	case NODE_DAMAGED: return "damaged";
	case NODE_DIVERGED: return "diverged";
	case NODE_ROLLED_BACK: return "rolled back";
	case NODE_DISK_FULL: return "disk full";
	case NODE_CATCHING_UP: return "catching up";
	case NODE_WORKS: break;
	}
	return "ok";
}

/* ---- the witness ---- */

static bool is_log_older(const struct wire_status *a, const struct wire_status *b)
{
	return a->last_term != b->last_term ? a->last_term < b->last_term : a->last < b->last;
}

/* The status of the witness, or of the voter with data that has the newest log; NULL: none answers. */
static const struct wire_status *find_newest_log(const struct survey *s, bool of_witness)
{
	const struct wire_status *newest = NULL;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		const struct wire_member *m = survey_member_of(tolerance_members(s), n->at.id);

		if (n->reachable && m != NULL && !m->learner && m->is_witness == of_witness &&
		    (newest == NULL || is_log_older(newest, &n->status)))
			newest = &n->status;
	}
	return newest;
}

const char *tolerance_warn_of_two(const struct survey *s, raft_id without)
{
	const struct wire_status *st = tolerance_members(s);

	for (size_t i = 0; st != NULL && i < st->n_members; i++)
		if (st->members[i].is_witness && !st->members[i].learner &&
		    st->members[i].id != without)
			return TOLERANCE_ONE_SERVER;
	return TOLERANCE_TWO_VOTERS;
}

bool tolerance_awaits_data(const struct survey *s)
{
	const struct wire_status *witness = find_newest_log(s, true),
	                         *best = find_newest_log(s, false);
	struct survey_leader leader;

	survey_get_leader(s, &leader);
	return !leader.known && witness != NULL && best != NULL && is_log_older(best, witness);
}

/* Append the voters with data that work, or those that do not answer. Returns their number. */
static unsigned put_servers(const struct survey *s, bool that_work, struct buf *out)
{
	const struct wire_status *st = tolerance_members(s);
	unsigned n = 0;

	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++)
		if (!m->learner && !m->is_witness &&
		    (that_work ? !m->lags : survey_answer_of(s, m->id) == NULL))
			buf_printf(out, "%snode %llu",
			           n++ == 0    ? ""
			           : that_work ? " and "
			                       : " or ",
			           ull(m->id));
	return n;
}

bool tolerance_warn_of_witness(const struct survey *s, struct buf *out)
{
	const struct wire_status *st = tolerance_members(s), *witness = find_newest_log(s, true);
	const struct wire_status *best = find_newest_log(s, false);

	if (st != NULL && st->needs_witness) {
		buf_printf(out, "new writes are only on the disk of ");
		buf_printf(out, put_servers(s, true, out) == 1
		                        ? ", because the witness stores no data. If that node "
		                          "fails, the cluster waits for it"
		                        : ", because the witness stores no data");
		return true;
	}
	if (!tolerance_awaits_data(s))
		return false;
	buf_printf(out, "the cluster waits for ");
	if (put_servers(s, false, out) == 0)
		buf_printf(out, "data that no node has any more");
	buf_printf(out,
	           ": the witness knows of changes up to log entry %llu, but node %llu has only "
	           "those up to %llu. 'raftctl recover' on node %llu would give up the later ones",
	           ull(witness->last), ull(best->node_id), ull(best->last), ull(best->node_id));
	return true;
}

/* ---- the cluster ---- */

static unsigned majority_of(const struct tolerance *t)
{
	return t->voters / 2 + 1;
}

/* Returns the number of working voters minus the number that a majority needs. */
static int count_spare_voters(const struct tolerance *t)
{
	return (int)t->working - (int)majority_of(t);
}

static void count_voter(struct tolerance *group, enum node_health health)
{
	group->voters++;
	group->connected += health != NODE_DOWN && health != NODE_CUT_OFF && health != NODE_DIVERGED;
	group->working += health == NODE_WORKS;
	group->full += health == NODE_DISK_FULL;
}

static bool is_connected(const struct tolerance *group)
{
	return group->connected >= majority_of(group);
}

static bool is_weaker(const struct tolerance *a, const struct tolerance *b)
{
	return is_connected(a) != is_connected(b) ? is_connected(b)
	                                          : count_spare_voters(a) < count_spare_voters(b);
}

struct tolerance tolerance_without(const struct survey *s, raft_id id)
{
	const struct wire_status *st = tolerance_members(s);
	struct tolerance old_group = {0}, new_group = {0}, t;
	struct survey_leader leader;

	if (st == NULL)
		return (struct tolerance){0};
	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++) {
		enum node_health health = tolerance_health_of(s, m->id);

		if (m->learner || m->id == id)
			continue;
		if (!m->only_new)
			count_voter(&old_group, health);
		if (!m->only_old)
			count_voter(&new_group, health);
	}
	survey_get_leader(s, &leader);
	t = is_weaker(&old_group, &new_group) ? old_group : new_group;
	t.joint = st->conf_joint;
	t.has_quorum = leader.known && is_connected(&t);
	t.takes_writes = leader.known && count_spare_voters(&t) >= 0;
	t.failures = t.takes_writes ? (unsigned)count_spare_voters(&t) : 0;
	return t;
}

struct tolerance tolerance_of_survey(const struct survey *s)
{
	return tolerance_without(s, 0);
}

static void describe_outcome(const struct tolerance *t, struct buf *out)
{
	if (!t->has_quorum)
		buf_printf(out, "no quorum");
	else if (t->connected - t->full < majority_of(t))
		buf_printf(out, "the cluster refuses writes");
	else if (!t->takes_writes)
		buf_printf(out, "writes must wait");
	else if (t->failures == 0)
		buf_printf(out, "the cluster survives no more failures");
	else
		buf_printf(out, "the cluster survives %u more failure%s", t->failures,
		           t->failures == 1 ? "" : "s");
}

void tolerance_describe(const struct tolerance *t, struct buf *out)
{
	if (t->voters == 0) {
		buf_printf(out, "no quorum: no member of the cluster answers");
		return;
	}
	describe_outcome(t, out);
	buf_printf(out, ": %u of %u voters work%s", t->working, t->voters,
	           t->working == 1 ? "s" : "");
	if (count_spare_voters(t) < 0)
		buf_printf(out, ", but a %s needs %u", t->has_quorum ? "write" : "quorum",
		           majority_of(t));
	else if (!t->has_quorum)
		buf_printf(out, ", but there is no leader");
	if (t->full > 0)
		buf_printf(out, " (%u %s full)", t->full, t->full == 1 ? "disk is" : "disks are");
	if (t->joint)
		buf_printf(out, " (the voters are being changed)");
}
