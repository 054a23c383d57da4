/* The steps of a turn: propose, apply, end. See replica.h. */
#include "replica_priv.h"

#include <errno.h>
#include <stdlib.h>
#include "../base/mem.h"
#include "../base/minmax.h"
#include "../legacy/legacy.h"
#include "../store/check.h"
#include "../store/scrub.h"

/* One call of replica_apply() applies at most this many log entries and bytes. It also ends after the
 * entry that exceeds APPLY_WORK (store_work()), a few milliseconds. */
#define APPLY_ENTRIES STORE_PREFETCH_MAX
#define APPLY_BYTES   (1u << 20)
#define APPLY_WORK    32768u

#define PERIOD_MS 500u
/* The disk hangs if a write to the log takes longer than this and than two election timeouts. */
#define STALL_MS_MIN 1500u
/* Warn about a sync of the log that takes longer than this, at most once in SLOW_LOG_MS. */
#define SLOW_SYNC_US 500000u
#define SLOW_LOG_MS  1000u

void replica_set_time(struct replica *r, uint64_t mono_ns, uint64_t date_ns)
{
	core_set_time(r->core, mono_ns, date_ns);
}

/* ---- the log ---- */

void replica_poll_log(struct replica *r)
{
	uint64_t now = core_now_ms(r->core);
	struct wal_done done = {0};

	if (core_is_inactive(r->core))
		return;
	core_poll_log(r->core, &done);
	space_note_log(r->space, done.space);
	slow_disk_note_sync(r->slow_disk, done.sync_us_max);
	if (done.sync_us_max >= SLOW_SYNC_US && now - r->slow_logged_ms > SLOW_LOG_MS) {
		r->slow_logged_ms = now;
		log_warn("slow disk: a sync of the log took %llu ms (%s)",
		         ull(done.sync_us_max / 1000), core_dir(r->core));
	}
}

void replica_check_log_stall(struct replica *r, uint64_t busy_ms)
{
	uint64_t elections = 2u * (uint64_t)r->opts.raft.election_max_ms;
	bool stalled = busy_ms > (elections > STALL_MS_MIN ? elections : STALL_MS_MIN);

	if (stalled == r->log_stalled || core_is_inactive(r->core))
		return;
	r->log_stalled = stalled;
	if (stalled)
		log_error("the disk hangs: a write to the log in %s has taken %llu ms so far. "
		          "Until it works again, this "
		          "node neither leads nor votes",
		          core_dir(r->core), ull(busy_ms));
	else
		log_warn("the disk works again (%s)", core_dir(r->core));
	(void)core_step(r->core, (struct raft_event){.kind = RAFT_EV_DISK, .stalled = stalled});
}

/* ---- proposing ---- */

static void end_suspension(struct replica *r)
{
	if (r->resume_ms == 0 || core_now_ms(r->core) < r->resume_ms)
		return;
	r->resume_ms = 0;
	core_suspend(r->core, false);
	log_info("the suspension has ended");
	replica_poll_log(r);
}

static void work_periodically(struct replica *r)
{
	uint64_t now = core_now_ms(r->core);

	if (now < r->period_ms)
		return;
	r->period_ms = now + PERIOD_MS;
	sessions_expire(&r->sessions);
	keepers_check(&r->keepers);
	readers_work(&r->readers);
	reads_probe(r->reads);
	kept_results_expire(&r->kept_results, now);
	replica_mark_commit(r);
}

static void add_reservations(struct replica *r)
{
	struct fs_op op;

	while (keepers_next_change(&r->keepers, &op))
		changes_add_own(r->changes, &op);
}

void replica_propose(struct replica *r)
{
	end_suspension(r);
	if (core_is_inactive(r->core))
		return;
	/* A node that was left out may be recovered in turn. It must then lead, to make its own roster. */
	comparison_work(r->comparison, r->members.revoked && !trust_lists_former_voter(r->trust));
	replica_stop_serving(r);
	repair_work(&r->repair);
	core_tick(r->core);
	work_periodically(r);
	sessions_expire_files(&r->sessions);
	space_work(r->space);
	lingering_work(&r->lingering);
	settings_propose(&r->settings);
	trimming_work(r->trimming);
	leases_expire(r->leases);
	add_reservations(r);
	changes_propose(r->changes);
	slow_disk_work(r->slow_disk, !replica_refuses_reads(r));
	reads_start_round(r->reads);
	if (r->trust == NULL || registrar_is_idle(&r->registrar)) {
		members_promote(&r->members);
		addresses_record(r->addresses);
	}
	addresses_share(r->addresses);
	snapshots_work(&r->snapshots);
	if (core_out(r->core)->want_flush)
		(void)core_step(r->core, (struct raft_event){.kind = RAFT_EV_FLUSH});
}

/* ---- applying ---- */

/* The entries of one call of replica_apply(). For an entry without a command, `cmds` and `ops` are
 * empty. */
struct apply_group {
	struct raft_entry entries[APPLY_ENTRIES];
	struct store_cmd cmds[APPLY_ENTRIES];
	struct fs_op ops[APPLY_ENTRIES];
};

/* Decode the first `n` entries; `fate` is that of the first one. Returns how many precede the next
 * tentative entry or the first invalid command. Only an invalid first entry is an error, because the
 * entries before an invalid one must be applied first. */
static ssize_t decode_group(struct apply_group *g, size_t n, enum decision fate,
                            struct rfs_err *err)
{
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

static void answer_client(struct replica *r, const struct raft_entry *e,
                          const struct store_cmd *cmd, const struct fs_result *res)
{
	struct replica_client *c;
	struct wire_reply reply = {.result = *res};

	if (!changes_take_request(r->changes, e->pos, cmd->op, &c, &reply))
		return;
	if (res->data_len > ETCD_RESULT_BYTES_MAX) /* see kept_results.h */
		reply.result.data_len = 0;
	if (res->err == RFS_EWAITING)
		lock_waits_add(&r->lock_waits, c, reply.id, cmd, res);
	else
		client_reply_with(c, &reply);
}

/* A leader proposes only what all members understand (settings.h). A node that does not understand
 * an entry must stop: if it skipped the entry, its state would differ from that of the others. */
static int apply_entry(struct replica *r, const struct raft_entry *e, const struct store_cmd *cmd,
                       struct rfs_err *err)
{
	const struct replica_shell *sh = core_shell(r->core);
	const struct raft_pos before = store_applied(core_store(r->core));
	struct fs_result res = {0};
	const int rc = e->kind == RAFT_ENTRY_MIGRATED
	                       ? legacy_apply(core_store(r->core), e, err)
	                       : store_apply_entry(core_store(r->core), e, cmd, &res, err);

	if (rc != 0)
		return rfs_err_prefix(err, "log entry %llu", ull(e->pos.index));
	if (sh->applied != NULL)
		sh->applied(sh->ctx, e, e->kind == RAFT_ENTRY_COMMAND ? cmd : NULL, &res);
	compaction_note_applied(&r->compaction, e->len);
	lineage_note_applied(r->lineage, before, e);
	if (e->kind == RAFT_ENTRY_VERSION)
		replica_report_version(r);
	if (e->kind == RAFT_ENTRY_COMMAND) {
		core_follow_steady_clock(r->core);
		space_note_applied(r->space, cmd->op);
		lingering_note_applied(&r->lingering, cmd->op);
		trimming_note_applied(r->trimming, cmd->op);
		sessions_applied(&r->sessions, cmd, &res);
		keepers_note_applied(&r->keepers, cmd->op);
		kept_results_add(&r->kept_results, cmd->op, &res, core_now_ms(r->core));
	}
	answer_client(r, e, cmd, &res);
	return 0;
}

static int apply_entries(struct replica *r, raft_index first, raft_index last, enum decision fate,
                         struct rfs_err *err)
{
	uint64_t n = last - first + 1 < APPLY_ENTRIES ? last - first + 1 : APPLY_ENTRIES;
	struct store *store = core_store(r->core);
	const uint64_t work_end = store_work(store) + APPLY_WORK;
	struct apply_group *g = r->group;
	ssize_t got;

	if (g == NULL)
		g = r->group = mem_alloc(sizeof(*g));
	got = wal_read(core_wal(r->core), first, n, APPLY_BYTES, g->entries, err);
	if (got >= 0)
		got = decode_group(g, (size_t)got, fate, err);
	if (got < 0)
		return (int)got;
	store_prefetch(store, g->ops, (size_t)got);
	for (ssize_t i = 0; i < got && !store_is_full(store) && store_work(store) < work_end; i++) {
		int rc = apply_entry(r, &g->entries[i], &g->cmds[i], err);

		if (rc != 0)
			return rc;
	}
	return store_commit(store, err);
}

bool replica_apply(struct replica *r)
{
	enum decision fate;
	raft_index upto, next;
	struct rfs_err err = {0};

	if (core_is_inactive(r->core) || replica_is_damaged(r) ||
	    store_is_full(core_store(r->core)))
		return false;
	upto = core_may_apply(r->core);
	next = core_applied(r->core) + 1;
	if (next > upto)
		return false;
	if (tentative_judge_next(&r->tentative, &fate, &err) != 0 ||
	    (fate != DECISION_OPEN && apply_entries(r, next, upto, fate, &err) != 0)) {
		/* Otherwise the log is damaged, or has an entry that this program does not know. */
		if (store_has_met_damage(core_store(r->core)))
			core_fail_store(r->core, &err);
		else
			core_fail(r->core, &err);
		return false;
	}
	return fate != DECISION_OPEN && core_applied(r->core) < upto;
}

/* ---- the end of a turn ---- */

static void receive_snapshot(struct replica *r)
{
	if (receiver_waits_for_state(&r->receiver)) {
		/* Stop reading the state machine that will be replaced. */
		snapshots_end_all(&r->snapshots);
		long_reads_close_readers(&r->long_reads);
		backups_end_all(&r->backups, RFS_EBUSYLIMIT,
		                "this node is replacing its data by a snapshot");
	}
	receiver_work(&r->receiver);
}

static void send_status_to_all(struct replica *r)
{
	struct wire_status st;

	if (!r->send_status)
		return;
	r->send_status = false;
	st = (struct wire_status){0};
	replica_get_status(r, &st);
	clients_send_all(&r->clients, &(struct wire_message){.type = FRAME_STATUS, .status = &st});
}

/* Returns true if the next turn must begin at once. */
static bool manage_certs(struct replica *r)
{
	if (r->trust == NULL)
		return false;
	trust_work(r->trust);
	return registrar_work(&r->registrar);
}

static bool must_check_yield(const struct replica *r)
{
	const struct store *store = core_store(r->core);

	return replica_is_damaged(r) || receiver_is_busy(&r->receiver) ||
	       store_scrub_wanted(store) > store_scrubbed(store);
}

/* Do what a node does not do with a damaged store. Returns when the next turn must begin for that. */
static uint64_t use_store(struct replica *r)
{
	uint64_t wake;

	long_reads_work(&r->long_reads);
	backups_work(&r->backups);
	scrubbing_work(&r->scrubbing);
	compaction_work(&r->compaction);
	send_status_to_all(r);
	if (replica_is_diverged(r)) /* a client that gets no events asks another node */
		return scrubbing_wake_ms(&r->scrubbing);
	wake = events_send(&r->events, reads_was_current(r->reads)) ? 0
	                                                            : events_wake_ms(&r->events);
	return min_u64(wake, scrubbing_wake_ms(&r->scrubbing));
}

void replica_end_turn(struct replica *r)
{
	uint64_t wake;

	if (core_is_inactive(r->core)) {
		r->wake_ms = r->resume_ms != 0 ? r->resume_ms : UINT64_MAX;
		return;
	}
	if (!replica_refuses_reads(r))
		reads_answer_ready(r->reads);
	replica_stop_serving(r);
	checking_work(&r->checking, must_check_yield(r));
	receive_snapshot(r);
	if (core_is_inactive(r->core)) /* installing the snapshot has failed */
		return;
	wake = replica_is_damaged(r) ? repair_wake_ms(&r->repair) : use_store(r);
	if (manage_certs(r))
		wake = 0;
	wake = min_u64(wake, snapshots_wake_ms(&r->snapshots));
	wake = min_u64(wake, changes_wake_ms(r->changes));
	wake = min_u64(wake, tentative_wake_ms(&r->tentative));
	wake = min_u64(wake, space_wake_ms(r->space));
	wake = min_u64(wake, lingering_wake_ms(&r->lingering));
	wake = min_u64(wake, settings_wake_ms(&r->settings));
	wake = min_u64(wake, trimming_wake_ms(r->trimming));
	wake = min_u64(wake, checking_wake_ms(&r->checking));
	wake = min_u64(wake, comparison_wake_ms(r->comparison));
	wake = min_u64(wake, reads_save_commit(r->reads, false));
	wake = min_u64(wake, gate_has_news(r->gate) ? 0 : leases_wake_ms(r->leases));
	wake = min_u64(wake, keepers_have_work(&r->keepers) ? 0 : r->period_ms);
	r->wake_ms = min_u64(wake, core_end_turn(r->core));
}

uint64_t replica_wake_ms(const struct replica *r)
{
	return r->wake_ms;
}
