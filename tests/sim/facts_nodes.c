/* Facts about machines, Raft, members and forks (facts.h). */
#include "../../src/raft/conf.h"
#include "../../src/replica/replica_priv.h"
#include "admin.h"
#include "facts.h"

/* ---- machines ---- */

static bool is_lost(const struct sim_node *v)
{
	return v->sim->admin != NULL && admin_host_of(v)->state == MACHINE_LOST;
}

static bool is_old(const struct sim_node *v)
{
	return v->up && v->is_old;
}

/* Whether the entry that `v` is applying takes at least another second. */
static bool is_in_slow_entry(const struct sim_node *v)
{
	return v->up && v->slow_entry.until_us > v->sim->now_us + 1000000;
}

static bool is_spoiled(const struct sim_node *v)
{
	return v->spoiled;
}

static bool has_full_disk(const struct sim_node *v)
{
	return v->full;
}

static bool has_hanging_disk(const struct sim_node *v)
{
	return v->hung_until > v->sim->now_us;
}

static bool has_had_disk_error(const struct sim_node *v)
{
	return v->up && (v->disk_faulty || v->dying) && memfs_fired(v->disk);
}

static bool has_later_date(const struct sim_node *v, const struct sim_node *other)
{
	return node_date_us(v) > node_date_us(other);
}

/* ---- Raft ---- */

static bool follows(const struct sim_node *v, const struct sim_node *other)
{
	return facts_node_runs(v) && raft_get_status(v->raft).leader == other->id;
}

static bool has_voted_for(const struct sim_node *v, const struct sim_node *other)
{
	return facts_node_runs(v) && facts_node_runs(other) &&
	       raft_get_status(v->raft).vote == other->id &&
	       raft_get_status(v->raft).term == raft_get_status(other->raft).term;
}

static bool is_empty(const struct sim_node *v)
{
	return facts_node_runs(v) && raft_get_status(v->raft).last.index == 0;
}

static bool has_applied_nothing(const struct sim_node *v)
{
	return facts_node_runs(v) && store_applied(v->store).index == 0;
}

static bool has_uncommitted_entries(const struct sim_node *v)
{
	return facts_node_runs(v) && raft_get_status(v->raft).uncommitted_bytes > 0;
}

static bool awaits_first_commit(const struct sim_node *v)
{
	return facts_node_runs(v) && node_leads(v) &&
	       raft_term_at(v->raft, raft_get_status(v->raft).commit) !=
	               raft_get_status(v->raft).term;
}

static bool has_full_log(const struct sim_node *v)
{
	return facts_node_runs(v) &&
	       raft_get_status(v->raft).uncommitted_bytes >= v->sim->plan.uncommitted_bytes;
}

static bool has_steady_clock(const struct sim_node *v)
{
	return facts_node_runs(v) && store_steady_ns(v->store) != 0;
}

static bool has_later_last_term(const struct sim_node *v, const struct sim_node *other)
{
	return facts_node_runs(v) && facts_node_runs(other) &&
	       raft_get_status(v->raft).last.term > raft_get_status(other->raft).last.term;
}

static bool has_higher_last_index(const struct sim_node *v, const struct sim_node *other)
{
	return facts_node_runs(v) && facts_node_runs(other) &&
	       raft_get_status(v->raft).last.index > raft_get_status(other->raft).last.index;
}

static bool has_newer_log(const struct sim_node *v, const struct sim_node *other)
{
	return has_later_last_term(v, other) ||
	       (!has_later_last_term(other, v) && has_higher_last_index(v, other));
}

static bool counts_lost_entries(const struct sim_node *v, const struct sim_node *other)
{
	struct raft_peer_status peer;

	return facts_node_runs(v) && raft_get_peer(v->raft, other->id, &peer) &&
	       facts_node_runs(other) && peer.match > raft_get_status(other->raft).last.index;
}

static bool is_receiving_snapshot(const struct sim_node *v, const struct sim_node *other)
{
	return facts_node_runs(v) && v->snapshot_from == other->id &&
	       receiver_is_busy(v->replica->receiver);
}

/* ---- members ---- */

static bool has_member(const struct sim_node *v, const struct sim_node *other)
{
	return raft_conf_is_member(&v->conf_now, other->id);
}

static bool has_voter(const struct sim_node *v, const struct sim_node *other)
{
	return raft_conf_is_voter(&v->conf_now, other->id);
}

static bool has_learner(const struct sim_node *v, const struct sim_node *other)
{
	return has_member(v, other) && !has_voter(v, other);
}

static bool is_learner(const struct sim_node *v)
{
	return has_learner(v, v);
}

static bool calls_itself_removed(const struct sim_node *v)
{
	return facts_node_runs(v) && members_is_removed(v->replica->members);
}

static bool has_old_member(const struct sim_node *v)
{
	FOR_EACH_NODE (v->sim, other)
		if (other->is_old && has_member(v, other))
			return true;
	return false;
}

static bool sends_to_removed(const struct sim_node *v, const struct sim_node *other)
{
	struct raft_peer_status peer;

	return facts_node_runs(v) && raft_get_peer(v->raft, other->id, &peer) && peer.leaving;
}

static bool is_storing_members(const struct sim_node *v)
{
	return facts_node_runs(v) &&
	       raft_get_status(v->raft).durable < raft_get_status(v->raft).conf_index;
}

static bool lists_old_address(const struct sim_node *v, const struct sim_node *other)
{
	const struct raft_member *m = raft_conf_member(&v->conf_now, other->id);

	return m != NULL && strcmp(m->address, node_address(other)) != 0;
}

/* ---- forks ---- */

static bool is_rolled_back(const struct sim_node *v)
{
	return facts_node_runs(v) && comparison_is_rolled_back(v->replica->comparison);
}

static bool has_diverged(const struct sim_node *v)
{
	return facts_node_runs(v) && core_is_diverged(v->replica->core);
}

/* Returns the entry after which `v` knows that its state differs from that of `other`, or 0. */
static raft_index find_difference(const struct sim_node *v, const struct sim_node *other)
{
	const struct lineage_records *r;

	if (!facts_node_runs(v))
		return 0;
	r = lineage_file_records(v->replica->lineage_file);
	for (size_t i = 0; i < r->n_peers; i++)
		if (r->peers[i].id == other->id)
			return r->peers[i].differs_at;
	return 0;
}

static bool knows_difference(const struct sim_node *v, const struct sim_node *other)
{
	return find_difference(v, other) != 0;
}

static bool is_below_difference(const struct sim_node *v, const struct sim_node *other)
{
	return facts_node_runs(v) && store_applied(v->store).index < find_difference(v, other);
}

const struct fact node_facts[] = {
        {"$ runs", .of_node = facts_node_runs},
        {"$ is the witness", .of_node = node_is_witness},
        {"$ is lost", .of_node = is_lost},
        {"$ is old", .of_node = is_old},
        {"$ is in a slow entry", .of_node = is_in_slow_entry},
        {"$ is spoiled", .of_node = is_spoiled},
        {"$ has a full disk", .of_node = has_full_disk},
        {"$ has a hanging disk", .of_node = has_hanging_disk},
        {"$ has had a disk error", .of_node = has_had_disk_error},
        {"$ has a later date than $", .of_pair = has_later_date},
        {"$ leads", .of_node = node_leads},
        {"$ follows $", .of_pair = follows},
        {"$ has voted for $", .of_pair = has_voted_for},
        {"$ is empty", .of_node = is_empty},
        {"$ has applied nothing", .of_node = has_applied_nothing},
        {"$ has uncommitted entries", .of_node = has_uncommitted_entries},
        {"$ awaits its first commit", .of_node = awaits_first_commit},
        {"$ has a full log", .of_node = has_full_log},
        {"$ has a steady clock", .of_node = has_steady_clock},
        {"$ has a later last term than $", .of_pair = has_later_last_term},
        {"$ has a higher last index than $", .of_pair = has_higher_last_index},
        {"$ has a newer log than $", .of_pair = has_newer_log},
        {"$ counts entries that $ lacks", .of_pair = counts_lost_entries},
        {"$ is receiving a snapshot from $", .of_pair = is_receiving_snapshot},
        {"$ has the member $", .of_pair = has_member},
        {"$ has the voter $", .of_pair = has_voter},
        {"$ has the learner $", .of_pair = has_learner},
        {"$ is a learner", .of_node = is_learner},
        {"$ calls itself removed", .of_node = calls_itself_removed},
        {"$ has an old member", .of_node = has_old_member},
        {"$ still sends to the removed $", .of_pair = sends_to_removed},
        {"$ is storing its members", .of_node = is_storing_members},
        {"$ lists an old address of $", .of_pair = lists_old_address},
        {"$ is rolled back", .of_node = is_rolled_back},
        {"$ has diverged", .of_node = has_diverged},
        {"$ knows a difference from $", .of_pair = knows_difference},
        {"$ is below its difference from $", .of_pair = is_below_difference},
        {0},
};
