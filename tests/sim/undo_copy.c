/* See undo_copy.h. The check has no model of locks. It only records which lock requests the store granted. */
#include "undo_copy.h"

#include <errno.h>
#include <stdlib.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/model/etcd.h"
#include "../../src/model/op_table.h"
#include "../../src/store/records/state.h"
#include "../support/engine_mem.h"

#define LOCKS_MAX 16u
#define LEASE_ID  1000000u /* an etcd lease id that no load uses */

struct undo_copy {
	struct past_watch *w;
	struct rng rng;
	struct store_engine *engine;
	struct store *store;
	uint64_t seq;
	struct store_origin origin; /* the job, command and history policy for the next change */
	/* The sessions of raftctl, of the script that runs raftctl (`caller`), and of an unrelated program
	 * (`rival`). */
	uint64_t raftctl, caller, rival;
	/* The trees of the undo; set only while the session `rival` may request locks. */
	const struct trees *trees;
	/* The inodes on which the session `rival` has exclusive locks. */
	uint64_t locked[LOCKS_MAX];
	size_t n_locked;
	struct cluster cluster;
};

/* ---- the store ---- */

static struct store_engine *copy_records(struct store *from)
{
	struct store_engine *copy = engine_mem_open();
	struct engine_bytes key, value;
	struct engine_iter it;

	rfs_check(store_commit(from, NULL) == 0);
	for (uint8_t kind = 1; kind < 128; kind++) {
		const struct engine_bytes prefix = {&kind, 1};

		engine_iter_open(from->e, &it, prefix, prefix);
		while (engine_iter_next(&it, &key, &value, NULL) == 1)
			engine_put(copy, key, value);
		engine_iter_close(&it);
	}
	engine_commit(copy);
	return copy;
}

struct undo_copy *undo_copy_new(struct past_watch *w, uint64_t seed)
{
	struct store *from = w->sim->newest;
	struct undo_copy c = {w,
	                      {seed},
	                      .engine = copy_records(from),
	                      .origin.point_policy.keep = PAST_KEEP_NOTHING};
	const struct store_opts opts = {.engine = c.engine, .version_max = from->opts.version_max};
	struct rfs_err err = {0};

	if (store_open(&c.store, "", &opts, &err) != 0)
		sim_fail(w->sim, "a copy of the store does not open: %s", err.msg);
	c.store->limits = from->limits;
	return mem_dup(&c, sizeof(c));
}

void undo_copy_free(struct undo_copy *c)
{
	cluster_drop_replies(&c->cluster);
	store_abandon(c->store);
	engine_close(c->engine);
	free(c);
}

static struct fs_result apply_op(struct undo_copy *c, uint64_t session, const struct fs_op *op)
{
	const uint64_t seq = session != 0 ? ++c->seq : 0;
	const struct store_cmd cmd = {
	        session, seq, seq, c->w->last_change.date_ns, op, .origin = c->origin};
	struct raft_pos pos = store_applied(c->store);
	struct fs_result res;

	pos.index++;
	rfs_check(store_apply(c->store, pos, &cmd, &res, NULL) == 0);
	return res;
}

static uint64_t open_session(struct undo_copy *c)
{
	return apply_op(c, 0, &(struct fs_op){FS_OP_SESSION_OPEN, .timeout_ms = 1000}).value;
}

struct fs_result undo_copy_change(struct undo_copy *c, uint32_t command, enum past_keep keep,
                                  const struct fs_op *op)
{
	const struct store_origin plain = c->origin;
	struct fs_result res;

	if (c->caller == 0)
		c->caller = open_session(c);
	c->origin = (struct store_origin){.source = {command, .command = command},
	                                  .point_policy.keep = keep};
	res = apply_op(c, c->caller, op);
	c->origin = plain;
	return res;
}

void undo_copy_begin_drop(struct undo_copy *c, raft_index first, raft_index last)
{
	struct fs_op drop = {.kind = FS_OP_PAST_DROP};
	struct buf points = {0};

	while (first <= last)
		buf_put_u64(&points, first++);
	drop.past.points = points.data;
	drop.past.points_len = (uint32_t)points.len;
	c->store->limits.past_steps = 1;
	rfs_check(apply_op(c, 0, &drop).err == 0);
	buf_free(&points);
}

void undo_copy_expire(struct undo_copy *c, uint64_t session)
{
	(void)apply_op(c, 0, &(struct fs_op){FS_OP_SESSION_EXPIRE, .session = session});
}

/* Create an etcd key that is attached to the lease LEASE_ID. The key's directory is removed together with its last
 * key. */
static void put_leased_key(struct undo_copy *c, uint64_t session, struct fs_str key)
{
	struct fs_op put = {.kind = FS_OP_ETCD_CHANGE};
	struct buf steps = {0};

	etcd_step_put(&steps, &(struct etcd_step){ETCD_PUT, .range.key = key, .lease = LEASE_ID});
	put.etcd.steps = steps.data;
	put.etcd.steps_len = (uint32_t)steps.len;
	(void)apply_op(c, session, &put);
	buf_free(&steps);
}

void undo_copy_continue(struct undo_copy *c, const struct watched_entry *of)
{
	const uint64_t service = open_session(c), user = open_session(c);
	const struct store_origin plain = c->origin;

	c->origin.point_policy.keep = PAST_KEEP_CHANGE;
	(void)apply_op(c, service,
	               &(struct fs_op){FS_OP_ETCD_GRANT, .lease = {.id = LEASE_ID, .ttl_s = 60}});
	put_leased_key(c, service, FS_STR("+leased/alive"));
	(void)apply_op(
	        c, service,
	        &(struct fs_op){FS_OP_PUT, FS_F_OWNED, .put.path = FS_STR("+service/alive")});
	c->origin = (struct store_origin){.source = {of->job, .command = of->command},
	                                  .point_policy.keep = PAST_KEEP_VERSIONS};
	(void)apply_op(c, user, &(struct fs_op){FS_OP_PUT, .put.path = FS_STR("+service/conf")});
	put_leased_key(c, user, FS_STR("+leased/conf"));
	c->origin = plain;
	(void)apply_op(c, service, &(struct fs_op){FS_OP_ETCD_REVOKE, .lease.id = LEASE_ID});
	undo_copy_expire(c, service);
}

/* ---- the locks of other programs ---- */

/* With the probability `permille`, request a random lock on one of the files that the undo changes. Returns whether an
 * exclusive lock was granted. */
static bool try_lock(struct undo_copy *c, uint64_t session, unsigned permille)
{
	const struct tree_name *name = c->trees->steps[rng_below(&c->rng, c->trees->n_steps)].name;
	struct fs_op op = {FS_OP_LOCK, .ino = name->file->attr.ino, .lock_owner = c->seq};
	int err;

	if (!rng_permille(&c->rng, permille) || !name->is_present || c->n_locked == LOCKS_MAX)
		return false;
	if (rng_permille(&c->rng, 600)) {
		op.flags = FS_F_LOCK_BYTES;
		op.lock.offset = rng_below(&c->rng, 4) << 30;
		op.lock.size = rng_below(&c->rng, 3);
	}
	op.flags |= rng_permille(&c->rng, 300) ? FS_F_LOCK_SHARED : 0;
	err = apply_op(c, session, &op).err;
	c->w->sim->totals.undo_rivals += err == -EAGAIN;
	if (err != 0 || (op.flags & FS_F_LOCK_SHARED) != 0)
		return false;
	if (session == c->rival)
		c->locked[c->n_locked++] = op.ino;
	return true;
}

static void answer_op(void *copy, const struct fs_op *op, struct fs_result *res)
{
	struct undo_copy *c = copy;

	/* Sometimes expire raftctl's session before the steps, and with it the locks. The real client then sends the
	 * change in a new session. */
	if (op->kind == FS_OP_RESTORE && rng_permille(&c->rng, 100)) {
		undo_copy_expire(c, c->raftctl);
		c->raftctl = open_session(c);
	}
	if (c->trees != NULL)
		(void)try_lock(c, c->rival, op->kind == FS_OP_RESTORE ? 1000 : 60);
	*res = fs_op_is_write(op->kind) ? apply_op(c, c->raftctl, op)
	                                : tree_read(c->w->sim, c->store, op);
	if (op->kind == FS_OP_RESTORE && res->err == 0)
		c->trees = NULL;
}

struct cluster *undo_copy_cluster(struct undo_copy *c)
{
	if (c->cluster.answer == NULL)
		c->cluster = cluster_of_answers(answer_op, c);
	return &c->cluster;
}

/* Whether the undo may ignore `lock`. The locks of the simulation's loads are treated as the caller's own, so that only
 * the session `rival` can block the undo. */
static bool is_own_lock(struct cluster *cluster, const struct fs_lock *lock)
{
	const struct undo_copy *c = cluster->answer_ctx;

	return lock->session == c->caller || lock->session == c->raftctl ||
	       (lock->session != c->rival && EXCUSED(UNDO_IGNORES_LOCKS_OF_LOADS));
}

/* ---- the undo ---- */

static bool lock_and_send(struct undo_copy *c, struct undo *u)
{
	struct lock_list left = {.cluster = undo_copy_cluster(c)};
	struct cluster *planned_on = u->cluster;
	struct sim *s = c->w->sim;
	bool has_own, is_done;
	int rc;

	u->plan.session = c->raftctl = open_session(c);
	c->caller = open_session(c);
	c->rival = open_session(c);
	c->trees = &u->trees;
	c->cluster.keeps_large = u->cluster->keeps_large;
	u->cluster = u->plan.cluster = &c->cluster;
	u->plan.user.is_own_lock = is_own_lock;
	has_own = try_lock(c, c->caller, 400);
	(void)try_lock(c, c->rival, 150);
	rc = undo_protect(u);
	if (rc != 0 && (u->reason != UNDO_LOCKED || c->n_locked == 0))
		sim_fail(
		        s,
		        "an undo gets no locks, although no other program has an exclusive one: %d",
		        rc);
	is_done = rc == 0 && undo_send(u) == 0;
	s->totals.undos_locked_out += rc != 0;
	s->totals.undos_under_lock += is_done && has_own && u->plan.n_guarded > 0;
	c->trees = NULL;
	if (rc == 0)
		plan_unlock(&u->plan);
	if (lock_list_get(&left, c->raftctl) != 0 || left.n > 0)
		sim_fail(s, "an undo keeps %zu locks", left.n);
	lock_list_free(&left);
	u->cluster = u->plan.cluster = planned_on;
	return is_done;
}

bool undo_copy_run(struct undo_copy *c, struct undo *u, struct tree_copy *result)
{
	const struct tree_copy *before = watch_past_present(c->w->sim);
	const bool is_done = u->trees.n_steps == 0 || lock_and_send(c, u);

	*result = tree_copy(&c->w->copier, c->store, 0, before);
	for (size_t i = 0; i < c->n_locked; i++) {
		const struct copied_file *a = tree_find_inode(before, c->locked[i]),
		                         *b = tree_find_inode(result, c->locked[i]);

		if (a != NULL && b != NULL &&
		    a->parts[COPIED_CONTENT].hash != b->parts[COPIED_CONTENT].hash)
			sim_fail(c->w->sim,
			         "an undo writes into '/%s', which another program has locked",
			         a->path);
	}
	return is_done;
}
