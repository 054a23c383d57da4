/* Applies committed entries to the state machine, and answers their clients.
 *
 * One entry can change a hundred thousand records. So entries are applied in a fiber (base/fiber.h). The fiber
 * pauses after each *slice*, a limited amount of work, and replica_apply() then returns to the event loop. The
 * operations need not know about slices.
 *
 * Known fault: A very large change delays all other clients, even those of other files. A deployment of 10,000 files
 * takes about half a second. Split it if that matters. */
#include "replica_priv.h"

#include <stdlib.h>
#include "../base/check.h"
#include "../base/fiber.h"
#include "../base/mem.h"
#include "../base/minmax.h"
#include "../legacy/legacy.h"
#include "../store/check.h"

/* Entries are applied in groups. A group has at most this many log entries and bytes. It also ends once its entries
 * have done APPLY_WORK units of store_work(), which takes a few milliseconds. */
#define APPLY_ENTRIES STORE_PREFETCH_MAX
#define APPLY_BYTES   (1u << 20)
#define APPLY_WORK    32768u

/* Log entries that are applied together, with one store_commit(). For an entry that is not a command, its elements of
 * `cmds` and `ops` are empty. */
struct apply_group {
	size_t n;
	struct raft_entry entries[APPLY_ENTRIES];
	struct store_cmd cmds[APPLY_ENTRIES];
	struct fs_op ops[APPLY_ENTRIES];
	/* Copies of the entries' data, because the log may free its own copies while the fiber is paused. */
	struct buf payloads;
};

struct applier {
	struct fiber *fiber;
	struct apply_group group;
	int rc; /* the result of applying the last group */
	struct rfs_err err;
};

/* ---- reading a group ---- */

static void copy_payloads(struct apply_group *g, size_t n)
{
	const uint8_t *at;

	rfs_check(n <= APPLY_ENTRIES);
	buf_clear(&g->payloads);
	/* Makes payloads.data non-NULL even if all entries are empty. */
	(void)buf_reserve(&g->payloads, 1);
	for (size_t i = 0; i < n; i++)
		buf_put(&g->payloads, g->entries[i].data, g->entries[i].len);
	at = g->payloads.data;
	for (size_t i = 0; i < n; i++) {
		g->entries[i].data = at;
		at += g->entries[i].len;
	}
}

/* Decode the first `n` entries of the group. If the first one is tentative (leases/tentative.h), `fate` says whether to
 * apply or to skip it.
 *
 * Returns the number of decoded entries. Decoding stops before a later tentative entry, and before a malformed command.
 * A malformed command is an error only if it is first, because the entries before it must still be applied. */
static ssize_t decode_group(struct apply_group *g, size_t n, enum decision fate,
                            struct rfs_err *err)
{
	rfs_check(fate != DECISION_OPEN);
	if (n > 0 && g->entries[0].kind == RAFT_ENTRY_TENTATIVE && fate == DECISION_VALID)
		g->entries[0].kind = RAFT_ENTRY_COMMAND;
	for (size_t i = 0; i < n; i++) {
		const struct raft_entry *e = &g->entries[i];

		if (e->kind == RAFT_ENTRY_TENTATIVE && i > 0)
			return (ssize_t)i;
		if (e->kind != RAFT_ENTRY_COMMAND) {
			g->ops[i] = (struct fs_op){.kind = FS_OP_NONE};
			g->cmds[i] = (struct store_cmd){.op = &g->ops[i]};
		} else if (wire_get_command(e->data, e->len, &g->cmds[i], &g->ops[i],
		                            i == 0 ? err : NULL) != 0) {
			return i > 0 ? (ssize_t)i
			             : rfs_err_prefix(err, "log entry %llu", ull(e->pos.index));
		}
	}
	return (ssize_t)n;
}

static int read_group(struct replica *r, struct apply_group *g, enum decision fate,
                      struct rfs_err *err)
{
	const raft_index applied = core_applied(r->core);
	const uint64_t n = min_u64(core_may_apply(r->core) - applied, APPLY_ENTRIES);
	ssize_t got = wal_read(core_wal(r->core), applied + 1, n, APPLY_BYTES, g->entries, err);

	if (got < 0)
		return (int)got;
	copy_payloads(g, (size_t)got);
	got = decode_group(g, (size_t)got, fate, err);
	if (got < 0)
		return (int)got;
	g->n = (size_t)got;
	return 0;
}

/* ---- in the fiber ---- */

void replica_report_version(struct replica *r)
{
	const struct replica_shell *sh = core_shell(r->core);
	uint32_t version = store_version(core_store(r->core));

	if (version == r->version)
		return;
	r->version = version;
	sh->version_raised(sh->ctx, version);
}

static void answer_client(struct replica *r, const struct raft_entry *e,
                          const struct store_cmd *cmd, const struct fs_result *res)
{
	struct replica_client *c;
	struct wire_reply reply = {.result = *res};

	if (!changes_take_request(r->changes, e->pos, cmd->op, &c, &reply))
		return;
	/* A result that is too large for a reply is left out. The API takes it from kept_results.h instead. */
	if (res->data_len > ETCD_RESULT_BYTES_MAX)
		reply.result.data_len = 0;
	if (res->err == RFS_EWAITING)
		lock_waits_add(r->lock_waits, c, reply.id, cmd, res);
	else
		client_reply_with(c, &reply);
}

/* Apply one entry, and reply to its client. A leader proposes only entries that all members support (settings.h). If
 * this node still cannot interpret an entry, it must stop: if it skipped the entry, its state would differ from that of
 * the others. */
static int apply_entry(struct replica *r, const struct raft_entry *e, const struct store_cmd *cmd,
                       struct rfs_err *err)
{
	const struct replica_shell *sh = core_shell(r->core);
	const struct raft_pos before = store_applied(core_store(r->core));
	struct fs_result res = {0};
	int rc;

	clients_note_entry(r->clients, e, cmd);
	rc = e->kind == RAFT_ENTRY_MIGRATED
	             ? legacy_apply(core_store(r->core), e, err)
	             : store_apply_entry(core_store(r->core), e, cmd, &res, err);
	if (rc != 0)
		return rfs_err_prefix(err, "log entry %llu", ull(e->pos.index));
	if (core_is_inactive(r->core)) /* the node failed while the fiber was paused */
		return 0;
	if (sh->applied != NULL)
		sh->applied(sh->ctx, e, e->kind == RAFT_ENTRY_COMMAND ? cmd : NULL, &res);
	compaction_note_applied(r->compaction, e->len);
	lineage_note_applied(r->lineage, before, e);
	if (e->kind == RAFT_ENTRY_VERSION)
		replica_report_version(r);
	if (e->kind == RAFT_ENTRY_COMMAND) {
		core_follow_steady_clock(r->core);
		if (r->trust != NULL)
			trust_note_applied(r->trust, cmd->op);
		space_note_applied(r->space, cmd->op);
		lingering_note_applied(r->lingering, cmd->op);
		trimming_note_applied(r->trimming, cmd->op);
		sessions_applied(r->sessions, cmd, &res);
		keepers_note_applied(r->keepers, cmd->op);
		kept_results_add(r->kept_results, cmd->op, &res, core_now_ms(r->core));
	}
	answer_client(r, e, cmd, &res);
	return 0;
}

/* Whether to apply the next entry of the current group. Among other reasons, the group ends after a change to the
 * roster (the list of permitted hosts), so that a revocation takes effect before the next entry. */
static bool may_go_on(const struct replica *r, uint64_t work_end)
{
	const struct store *store = core_store(r->core);

	return !r->was_mid_entry && !core_is_inactive(r->core) && !store_is_full(store) &&
	       store_work(store) < work_end && !trust_is_behind_store(r->trust);
}

static void apply_group(void *replica)
{
	struct replica *r = replica;
	struct applier *a = r->applier;
	struct apply_group *g = &a->group;
	struct store *store = core_store(r->core);
	const uint64_t work_end = store_work(store) + APPLY_WORK;

	RFS_MAGIC_CHECK(r, REPLICA_MAGIC);
	rfs_check(a->rc == 0);
	store_prefetch(store, g->ops, g->n);
	for (size_t i = 0; i < g->n && a->rc == 0 && may_go_on(r, work_end); i++)
		a->rc = apply_entry(r, &g->entries[i], &g->cmds[i], &a->err);
	if (a->rc == 0)
		a->rc = store_commit(store, &a->err);
}

void replica_end_slice(void *replica)
{
	struct replica *r = replica;

	RFS_MAGIC_CHECK(r, REPLICA_MAGIC);
	/* A new store also calls this while it commits its root directory. That happens outside of the fiber, so there
	 * is nothing to pause. */
	if (r->applier == NULL || !fiber_is_running(r->applier->fiber))
		return;
	core_pause_entry(r->core, r->applier->fiber);
}

/* ---- outside of the fiber ---- */

static void fail_to_apply(struct replica *r, const struct rfs_err *err)
{
	/* A damaged store can be repaired. Any other error is fatal: the log is damaged, or has an entry that this
	 * release does not know. */
	if (store_has_met_damage(core_store(r->core)))
		core_fail_store(r->core, err);
	else
		core_fail(r->core, err);
}

/* Whether to apply more entries now. Requests are postponed while an entry is half applied. So once such an entry is
 * finished, applying stops until the next turn of the event loop. Otherwise a series of long entries would starve these
 * requests. */
static bool has_to_apply(const struct replica *r)
{
	return !r->was_mid_entry && !core_is_inactive(r->core) && !replica_is_damaged(r) &&
	       core_applied(r->core) < core_may_apply(r->core);
}

/* Handle an error of the group that was just applied, and then the postponed events. Returns whether there is more to
 * apply. */
static bool end_group(struct replica *r)
{
	if (r->applier->rc != 0)
		fail_to_apply(r, &r->applier->err);
	if (trust_is_behind_store(r->trust) && !core_is_inactive(r->core))
		trust_follow_store(r->trust);
	replica_run_postponed(r);
	return has_to_apply(r);
}

static bool begin_group(struct replica *r)
{
	struct applier *a = r->applier;
	enum decision fate;

	if (a == NULL) {
		a = r->applier = mem_zalloc(sizeof(*a));
		a->fiber = fiber_new();
	}
	a->err.code = 0;
	a->rc = tentative_judge_next(r->tentative, &fate, &a->err);
	if (a->rc == 0 && fate == DECISION_OPEN)
		return false;
	if (a->rc == 0)
		a->rc = read_group(r, &a->group, fate, &a->err);
	core_freeze_outline(r->core);
	if (a->rc == 0 && !fiber_start(a->fiber, apply_group, r))
		return true;
	return end_group(r);
}

/* Committing a large entry to the engine is split into slices too. Between two slices, watches still get their
 * heartbeats.
 *
 * If a new leader is still applying a large entry, a client that has already seen a later state waits as in an outage
 * (client/seen.h). Mounts keep their cache leases meanwhile, except for a mount that waits for the claim of a revoked
 * lock. That mount loses its cache lease, but keeps the lock. */
bool replica_apply(struct replica *r)
{
	if (core_is_mid_entry(r->core))
		return !fiber_resume(r->applier->fiber) || end_group(r);
	return has_to_apply(r) && !store_is_full(core_store(r->core)) && begin_group(r);
}

bool replica_is_mid_entry(const struct replica *r)
{
	return core_is_mid_entry(r->core);
}

void replica_finish_entry(struct replica *r)
{
	while (core_is_mid_entry(r->core))
		(void)replica_apply(r);
}

void replica_free_applier(struct replica *r)
{
	if (r->applier == NULL)
		return;
	fiber_free(r->applier->fiber);
	buf_free(&r->applier->group.payloads);
	free(r->applier);
}
