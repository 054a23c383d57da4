/* The test writes of the simulated administrator. Write number N creates the file "write-N", or appends N to a shared
 * file, so that a later check can see whether it was lost. */
#include <stdio.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/replica/replica_priv.h"
#include "disaster.h"
#include "splits.h"

#define POLL_US  20000u
#define AGAIN_US 200000u
#define LAST_US  5000000u

unsigned admin_add_write(struct sim *s, unsigned shared_file)
{
	rfs_check(s->admin->n_writes < ADMIN_WRITES_MAX);
	s->admin->shared_file[s->admin->n_writes] = shared_file;
	return s->admin->n_writes++;
}

struct fs_str admin_path_of(const struct sim *s, unsigned number)
{
	const unsigned file = s->admin->shared_file[number];
	static char path[32];

	(void)snprintf(path, sizeof(path), "%s-%u", file != 0 ? "shared" : "write",
	               file != 0 ? file : number);
	return fs_str_of(path);
}

/* Returns NULL if the write is one of those that this file describes. */
static const struct disaster_change *find_change(const struct sim *s, unsigned number)
{
	const struct disaster_change *c =
	        s->disaster != NULL ? &s->disaster->changes[number] : NULL;

	return c != NULL && c->kind != CHANGE_NONE ? c : NULL;
}

static bool concerns(const struct sim *s, unsigned number, const char *key)
{
	const struct disaster_change *c = find_change(s, number);

	return c != NULL ? disaster_concerns(c, key) : strcmp(admin_path_of(s, number).p, key) == 0;
}

static bool is_in_store(const struct sim *s, struct store *store, unsigned number)
{
	struct fs_op op = {FS_OP_RESOLVE, .path = admin_path_of(s, number)};
	struct fs_result res;

	if (find_change(s, number) != NULL)
		return disaster_has_change(store, find_change(s, number), number);
	if (store_read(store, &op, &res, NULL) != 0 || res.err != 0)
		return false;
	if (s->admin->shared_file[number] == 0)
		return true;
	op = (struct fs_op){FS_OP_READ, .ino = res.attr.ino,
	                    .range.size = ADMIN_WRITES_MAX * sizeof(number)};
	rfs_check(store_read(store, &op, &res, NULL) == 0);
	for (size_t at = 0; at < res.data_len; at += sizeof(number))
		if (memcmp((const char *)res.data + at, &number, sizeof(number)) == 0)
			return true;
	return false;
}

static bool has_write(const struct sim_node *v, unsigned number)
{
	return v->up && !replica_is_damaged(v->replica) && is_in_store(v->sim, v->store, number);
}

static bool accepts_writes(const struct sim_node *v, bool needs_room)
{
	return node_leads(v) && !replica_refuses_reads(v->replica) &&
	       !(needs_room && (space_can_be_made(v->replica->space, UINT64_MAX) ||
	                        space_waits_for_witness(v->replica->space)));
}

bool admin_write(struct sim *s, uint64_t us, bool needs_room)
{
	const unsigned number = admin_add_write(s, 0);

	admin_wait(s, 0);
	for (uint64_t waited_us = 0; waited_us < us; waited_us += POLL_US) {
		FOR_EACH_NODE (s, v)
			if (waited_us % AGAIN_US == 0 && accepts_writes(v, needs_room))
				node_propose(v,
				             &(struct fs_op){FS_OP_PUT,
				                             .put.path = admin_path_of(s, number)});
		admin_wait(s, POLL_US);
		FOR_EACH_NODE (s, v) {
			if (!node_leads(v) || !has_write(v, number))
				continue;
			sim_trace(s, "node %u: acknowledges write-%u", v->at + 1, number);
			s->admin->must_survive[number] = true;
			return true;
		}
	}
	return false;
}

static bool mark_writes_on_disk(struct sim_node *v, struct store *store, struct wal *wal,
                                const struct wal_recovered *log, void *is_held)
{
	store = splits_copy_data(v, wal, log->last.index, &(struct rfs_err){0});
	for (unsigned i = 0; store != NULL && i < v->sim->admin->n_writes; i++)
		((bool *)is_held)[i] |= is_in_store(v->sim, store, i);
	store_close(store);
	return false;
}

static void mark_writes_of_running_node(struct sim_node *v, bool is_held[ADMIN_WRITES_MAX])
{
	const struct wal_recovered log = {.last.index = raft_get_status(v->raft).durable};

	(void)mark_writes_on_disk(v, NULL, v->wal, &log, is_held);
}

void admin_accept_loss(struct sim *s, unsigned nodes)
{
	bool is_held[ADMIN_WRITES_MAX] = {false};

	if (s->disaster != NULL)
		return;
	FOR_EACH_NODE (s, v)
		if ((nodes >> v->at & 1) != 0 && v->up && !node_is_witness(v) &&
		    !replica_is_damaged(v->replica))
			mark_writes_of_running_node(v, is_held);
	for (unsigned i = 0; i < s->admin->n_writes; i++)
		if (s->admin->must_survive[i] && !is_held[i] && EXCUSED(RECOVERY_LOSES_CHANGES))
			s->admin->must_survive[i] = false;
}

void admin_forget_lost_writes(struct sim *s)
{
	bool is_held[ADMIN_WRITES_MAX] = {false}, was_held[ADMIN_WRITES_MAX] = {false};

	FOR_EACH_NODE (s, v) {
		if (node_is_witness(v) || admin_host_of(v)->state == MACHINE_BLANK ||
		    !v->has_started)
			continue;
		if (v->up)
			mark_writes_of_running_node(v, is_held);
		else
			(void)node_change_data(v, mark_writes_on_disk,
			                       admin_host_of(v)->state == MACHINE_LOST ? was_held
			                                                               : is_held);
	}
	for (unsigned i = 0; i < s->admin->n_writes; i++) {
		for (const struct sim_backup *b = s->backups; b != NULL; b = b->next)
			(b->host != NULL ? is_held : was_held)[i] |= is_in_store(s, b->store, i);
		s->admin->is_excused[i] |=
		        !is_held[i] && was_held[i] && EXCUSED(ALL_COPIES_ARE_LOST);
	}
}

void admin_accept_conflict(struct sim *s, struct store *backup, const char *key)
{
	sim_trace(s, "raftctl: conflict: %s", key);
	s->totals.conflicts++;
	for (unsigned i = 0; i < s->admin->n_writes; i++)
		if (concerns(s, i, key) && is_in_store(s, backup, i) &&
		    EXCUSED(MERGE_REPORTS_CONFLICT))
			s->admin->is_excused[i] = true;
}

void admin_check_writes(struct sim *s)
{
	if (!admin_write(s, LAST_US, true))
		sim_fail(s, "the repaired cluster takes no write");
	for (unsigned i = 0; i < s->admin->n_writes; i++)
		if (s->admin->must_survive[i] && !s->admin->is_excused[i] &&
		    !has_write(admin_find_leader(s), i))
			sim_fail(s, "write-%u was acknowledged, and is lost without a warning", i);
}
