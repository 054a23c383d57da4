/* The test writes of the simulated administrator. Write number N creates the file "write-N", so that a later check can
 * see whether it was lost. */
#include <stdio.h>
#include "../../src/base/check.h"
#include "../../src/replica/replica_priv.h"
#include "admin.h"

#define POLL_US  20000u
#define AGAIN_US 200000u
#define LAST_US  5000000u

static struct fs_str path_of(unsigned number, char path[32])
{
	(void)snprintf(path, 32, "write-%u", number);
	return fs_str_of(path);
}

static bool has_write(const struct sim_node *v, unsigned number)
{
	char path[32];
	const struct fs_op op = {FS_OP_RESOLVE, .path = path_of(number, path)};
	struct fs_result res;

	return v->up && !replica_is_damaged(v->replica) &&
	       store_read(v->store, &op, &res, NULL) == 0 && res.err == 0;
}

static bool accepts_writes(const struct sim_node *v, bool needs_room)
{
	return node_leads(v) && !replica_refuses_reads(v->replica) &&
	       !(needs_room && (space_can_be_made(v->replica->space, UINT64_MAX) ||
	                        space_waits_for_witness(v->replica->space)));
}

/* Whether the leader uses positions again that another node has applied before a rollback. After a restart, that node may
 * be unable to see the difference (docs/reference/hosts.md, "Rollbacks that lose changes"). */
static bool reuses_term(const struct sim_node *leader)
{
	const struct raft_pos last = raft_get_status(leader->raft).last;

	FOR_EACH_NODE (leader->sim, v)
		if (leader->sim->is_forked && v->up && v->life > 1 &&
		    store_applied(v->store).term == last.term &&
		    store_applied(v->store).index > last.index)
			return true;
	return false;
}

bool admin_write(struct sim *s, uint64_t us, bool needs_room)
{
	const unsigned number = s->admin->n_writes++;
	char path[32];
	const struct fs_op put = {FS_OP_PUT, .put = {.path = path_of(number, path)}};

	rfs_check(number < ADMIN_WRITES_MAX);
	admin_wait(s, 0);
	for (uint64_t waited_us = 0; waited_us < us; waited_us += POLL_US) {
		FOR_EACH_NODE (s, v)
			if (waited_us % AGAIN_US == 0 && accepts_writes(v, needs_room))
				node_propose(v, &put);
		admin_wait(s, POLL_US);
		FOR_EACH_NODE (s, v) {
			if (!node_leads(v) || !has_write(v, number))
				continue;
			sim_trace(s, "node %u: acknowledges %s", v->at + 1, path);
			s->admin->must_survive[number] = true;
			s->admin->is_in_reused_term[number] = reuses_term(v);
			return true;
		}
	}
	return false;
}

void admin_accept_loss(struct sim *s, unsigned nodes)
{
	for (unsigned i = 0; i < s->admin->n_writes; i++) {
		bool is_held = false;

		FOR_EACH_NODE (s, v)
			is_held |= (nodes >> v->at & 1) != 0 && has_write(v, i);
		s->admin->must_survive[i] &= is_held;
	}
}

void admin_check_writes(struct sim *s)
{
	if (!admin_write(s, LAST_US, true))
		sim_fail(s, "the repaired cluster takes no write");
	for (unsigned i = 0; i < s->admin->n_writes; i++)
		if (s->admin->must_survive[i] &&
		    (!s->admin->is_in_reused_term[i] || s->totals.diverged > 0) &&
		    !has_write(admin_find_leader(s), i))
			sim_fail(s, "write-%u was acknowledged, and is lost without a warning", i);
}
