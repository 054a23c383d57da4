/* Creates, starts and stops the parts of a replica, and connects them. */
#include "replica_priv.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "../base/minmax.h"
#include "../store/scrub.h"

#define APPEND_BYTES    (1u << 20)
#define INFLIGHT_BYTES  (8u << 20)
#define INFLIGHT_MSGS   256u
#define COMMIT_DELAY_MS 10u   /* see raft_opts.commit_delay_ms */
#define SPARE_BYTES     4096u /* a sync of fewer bytes writes a whole disk block anyway */
#define SPARE_DELAY_MS  5u
#define LOG_CACHE_PART  16u /* the log's cache gets 1/16 of replica_opts.memory_bytes */
#define FLUSH_ENTRIES   100000u
#define LEASE_MS        1000u
#define LEASE_QUIET_MS  1000u
#define LEASE_HOLDS_MAX 262144u
#define FAR_US          750u
#define PATIENCE_MS     10000u
#define SLICE_RECORDS   256u       /* less than a millisecond */
#define CHECK_BYTES     (1u << 20) /* a few milliseconds */

/* ---- events between the parts ---- */

static void handle_notice(struct replica *r, const struct raft_notice *note)
{
	if (note->kind == RAFT_NOTE_CONF || note->kind == RAFT_NOTE_INSTALLED) {
		members_conf_changed(r->members);
	} else if (note->kind == RAFT_NOTE_CONF_COMMITTED &&
	           members_conf_committed(r->members, note->index)) {
		r->send_status = true;
	} else if (note->kind == RAFT_NOTE_REMOVED) {
		members_note_removed(r->members);
	} else if (note->kind == RAFT_NOTE_TRANSFER_END && note->text != NULL) {
		members_transfer_failed(r->members, note->text);
	} else if (note->kind == RAFT_NOTE_LEADER && note->peer != 0) {
		members_leader_elected(r->members, note->peer);
		preference_note_leader(r->preference, note->peer);
		reads_probe(r->reads);
	}
}

static void stop_leading(struct replica *r)
{
	changes_fail_all(r->changes, RFS_EUNKNOWN);
	gate_close(r->gate);
	leases_clear(r->leases);
	readers_clear(r->readers);
	tentative_clear(r->tentative);
	keepers_clear(r->keepers);
	lingering_clear(r->lingering);
	writers_clear(r->writers);
	lock_waits_fail_all(r->lock_waits, RFS_ENOTLEADER);
	members_fail_all(r->members, RFS_ENOTLEADER);
	site_requests_fail_all(r->site_requests, RFS_ENOTLEADER);
}

static void on_step(void *ctx, const struct raft_out *out, enum raft_role was)
{
	struct replica *r = ctx;

	RFS_MAGIC_CHECK(r, REPLICA_MAGIC);
	for (size_t i = 0; i < out->n_notices; i++)
		handle_notice(r, &out->notices[i]);
	for (size_t i = 0; i < out->n_reads; i++)
		reads_on_ready(r->reads, &out->reads[i]);
	if (was != RAFT_LEADER && core_leads(r->core)) {
		sessions_begin(r->sessions);
		writers_begin(r->writers, core_now_ms(r->core));
		r->send_status = true; /* changes wait for mounts to report to the new leader */
	} else if (was == RAFT_LEADER && !core_leads(r->core)) {
		stop_leading(r); /* for a damaged leader, in the step of repair_begin() */
	}
	for (size_t i = 0; i < out->n_snapshot_to; i++)
		snapshots_start(r->snapshots, out->snapshot_to[i]);
}

static void on_change(void *ctx, const struct store_change *c)
{
	struct replica *r = ctx;

	RFS_MAGIC_CHECK(r, REPLICA_MAGIC);
	events_add(r->events, c);
}

static void on_lock(void *ctx, const struct store_lock_news *news)
{
	struct replica *r = ctx;

	RFS_MAGIC_CHECK(r, REPLICA_MAGIC);
	lock_waits_notify(r->lock_waits, news);
}

void replica_stop_serving(struct replica *r)
{
	const bool has_just_diverged = core_is_diverged(r->core) && !r->was_diverged;

	r->was_diverged = core_is_diverged(r->core);
	if (!repair_begin(r->repair) && !has_just_diverged)
		return;
	reads_fail_all(r->reads, RFS_ENOTLEADER);
	reads_catch_up_again(r->reads);
	long_reads_fail_all(r->long_reads, RFS_ESHUTDOWN);
	backups_end_all(r->backups, RFS_EBUSYLIMIT,
	                replica_is_damaged(r) ? CHUNKS_DAMAGED : "this node has diverged");
	snapshots_end_all(r->snapshots);
}

static bool admits_snapshot(void *ctx, raft_id from, const struct ancestry *ancestry)
{
	struct replica *r = ctx;

	RFS_MAGIC_CHECK(r, REPLICA_MAGIC);
	return comparison_admits_snapshot(r->comparison, from, ancestry);
}

static void on_installed(void *ctx, const struct raft_conf *conf)
{
	struct replica *r = ctx;

	RFS_MAGIC_CHECK(r, REPLICA_MAGIC);
	compaction_reset(r->compaction);
	scrubbing_reset(r->scrubbing);
	lineage_note_store(r->lineage);
	if (repair_end(r->repair)) {
		checking_repeat_soon(r->checking);
		comparison_note_repair(r->comparison);
	}
	if (conf != NULL)
		incarnations_update(r->incarnations, conf);
	replica_report_version(r);
	events_begin(r->events);
	ledger_work(r->ledger);
}

static void fill_comparison(void *ctx, struct wire_comparison *m)
{
	struct replica *r = ctx;

	RFS_MAGIC_CHECK(r, REPLICA_MAGIC);
	replica_get_health(r, &m->health);
	incarnations_share(r->incarnations, m);
}

/* ---- start ---- */

/* Open the state machine, and begin to check it. A node starts even if it is damaged, to repair it. */
static int open_store(struct replica *r, const struct wal_recovered *rec, struct rfs_err *err)
{
	struct rfs_err damage = {0};
	int rc = core_open_store(r->core, &damage);

	if (rc == 0 && core_applied(r->core) >= rec->base.index) {
		reclaiming_limit(r->reclaiming, space_level(r->space));
		checking_begin(r->checking);
		return 0;
	}
	if (rc == 0) {
		(void)rfs_err_set(&damage, RFS_ECORRUPT,
		                  "%s: the state ends with entry %llu, but the log begins after "
		                  "entry %llu: the entries between them are missing",
		                  core_dir(r->core), ull(core_applied(r->core)),
		                  ull(rec->base.index));
	} else if (rc != RFS_ECORRUPT || rec->last.index == 0) {
		*err = damage;
		return rc;
	}
	rc = core_open_placeholder(r->core, err);
	if (rc == 0)
		core_fail_store(r->core, &damage);
	return rc;
}

/* Check that the log contains the state machine's last entry. If the node crashed
 * after a snapshot had replaced the state machine and before the log was reset, reset it now
 * (docs/internals/snapshot-format.md, "The log"). */
static int check_log(struct replica *r, struct wal_recovered *rec, struct rfs_err *err)
{
	struct raft_pos applied = store_applied(core_store(r->core)),
	                installed = store_installed(core_store(r->core));
	struct raft_entry e = {.pos = rec->base};
	struct wal *wal = core_wal(r->core);
	const char *dir = core_dir(r->core);

	if (applied.index < rec->base.index) /* the empty store that replaces a damaged one */
		return 0;
	if ((applied.index == rec->base.index || wal_entry_at(wal, applied.index, &e)) &&
	    e.pos.term == applied.term)
		return 0;
	if (applied.index != installed.index || applied.term != installed.term)
		return rfs_err_set(
		        err, RFS_ECORRUPT,
		        "%s: the state ends with entry %llu of term %llu, but the log, which ends "
		        "with entry %llu, does not contain it: the log has lost entries",
		        dir, ull(applied.index), ull(applied.term), ull(rec->last.index));
	log_info("the log now begins after the snapshot, which ends with entry %llu",
	         ull(applied.index));
	if (rec->term < applied.term) {
		rec->term = applied.term;
		rec->vote = 0;
		rec->is_state_unsynced = true;
		wal_set_state(wal, rec->term, 0, 0);
	}
	rec->base = rec->last = applied;
	rec->n_unsynced = 0;
	return wal_reset(wal, applied, err);
}

/* Get the last applied configuration, or that of the founders. A damaged store may have lost it. The
 * node then has none, and so starts no election, unless its log has one. */
static int get_conf(struct replica *r, struct raft_recovered *state, struct rfs_err *err)
{
	const struct replica_shell *sh = core_shell(r->core);
	struct raft_pos pos;
	const void *bytes;
	size_t len;

	store_get_membership(core_store(r->core), &pos, &bytes, &len);
	state->conf_index = pos.index;
	if (pos.index == 0 && core_damage(r->core) != NULL && wal_base(core_wal(r->core)).index > 0)
		return 0;
	if (pos.index == 0)
		return sh->founders(sh->ctx, &state->conf, err);
	if (!raft_conf_decode(&state->conf, bytes, len))
		return rfs_err_set(
		        err, RFS_ECORRUPT,
		        "%s: the membership configuration of log entry %llu is not valid",
		        core_dir(r->core), ull(pos.index));
	return 0;
}

static void log_recovered(const struct replica *r, const struct wal_recovered *rec)
{
	if (rec->created) {
		log_info("new data directory %s", core_dir(r->core));
		return;
	}
	if (rec->torn)
		log_warn("log: removed an incomplete write at the end, which was never "
		         "acknowledged: %s",
		         rec->torn_text);
	log_info("recovered: term %llu, log entries %llu to %llu in %llu segments, state applied "
	         "up to entry %llu (%s)",
	         ull(rec->term), ull(rec->base.index + 1), ull(rec->last.index), ull(rec->segments),
	         ull(core_applied(r->core)), core_dir(r->core));
}

static void set_defaults(struct replica_opts *o)
{
	if (o->raft.append_bytes_max == 0)
		o->raft.append_bytes_max = APPEND_BYTES;
	if (o->raft.inflight_bytes_max == 0)
		o->raft.inflight_bytes_max = INFLIGHT_BYTES;
	if (o->raft.inflight_msgs_max == 0)
		o->raft.inflight_msgs_max = INFLIGHT_MSGS;
	if (o->raft.commit_delay_ms == 0)
		o->raft.commit_delay_ms = COMMIT_DELAY_MS;
	if (o->raft.spare_bytes == 0)
		o->raft.spare_bytes = SPARE_BYTES;
	if (o->raft.spare_delay_ms == 0)
		o->raft.spare_delay_ms = SPARE_DELAY_MS;
	if (o->log.cache_bytes == 0)
		o->log.cache_bytes = o->memory_bytes / LOG_CACHE_PART;
	if (o->flush_entries == 0)
		o->flush_entries = FLUSH_ENTRIES;
	if (o->lease_ms == 0)
		o->lease_ms = LEASE_MS;
	if (o->lease_quiet_ms == 0)
		o->lease_quiet_ms = LEASE_QUIET_MS;
	if (o->lease_holds_max == 0)
		o->lease_holds_max = LEASE_HOLDS_MAX;
	if (o->far_us == 0)
		o->far_us = FAR_US;
	if (o->patience_ms == 0)
		o->patience_ms = PATIENCE_MS;
	if (o->slice_records == 0)
		o->slice_records = SLICE_RECORDS;
	if (o->check_step_bytes == 0)
		o->check_step_bytes = CHECK_BYTES;
	if (o->log.ops == NULL)
		o->log.ops = &file_ops_posix;
	o->log.opens_without_room = true;
}

static void make_core(struct replica *r, const struct replica_shell *shell)
{
	const struct replica_opts *o = &r->opts;

	r->store_opts = (struct store_opts){.version_max = o->protocol_version_max,
	                                    .memory_bytes = o->memory_bytes -
	                                                    o->memory_bytes / LOG_CACHE_PART,
	                                    .memory_bytes_max = o->memory_bytes_max,
	                                    .opens_without_room = true,
	                                    .events_bytes = o->events_bytes,
	                                    .on_change = on_change,
	                                    .on_lock = on_lock,
	                                    .on_slice_end = replica_end_slice,
	                                    .slice_records = o->slice_records,
	                                    .ctx = r};
	r->core = core_new(o, shell, &r->store_opts, on_step, r);
}

/* No constructor can fail, or needs the log or the store. So all parts exist if the recovery fails. */
static void make_parts(struct replica *r)
{
	struct core *core = r->core;

	r->peer_health = peer_health_new(core);
	r->peer_links = peer_links_new(core, r->peer_health);

	r->clients = clients_new(core);
	r->events = events_new(core);
	r->lock_waits = lock_waits_new(core);
	r->mounts = mount_table_new(r->started_ms);
	r->top = top_new(r->core, core_shell(r->core)->keyring != NULL);
	r->kept_results = kept_results_new();
	r->writers = writers_new();
	r->postponed = postponed_new();

	r->keepers = keepers_new(core);
	r->leases = leases_new(core, r->keepers);
	r->gate = gate_new(core, r->leases, r->keepers);
	r->readers = readers_new(core, r->leases);
	r->grants = grants_new(core, r->leases, r->readers, r->gate);
	r->tentative = tentative_new(core, r->leases);

	r->changes = changes_new(core, r->gate, r->grants, r->tentative);
	r->sessions = sessions_new(core, r->changes);
	r->long_reads = long_reads_new(core);
	r->reads = reads_new(core, r->grants, r->sessions, r->long_reads, r->tentative);

	r->incarnations = incarnations_new(core);
	r->members = members_new(core, r->incarnations);
	r->addresses = addresses_new(core, r->incarnations, r->members);
	r->settings = settings_new(core, r->changes, r->incarnations);
	if (core_shell(core)->keyring != NULL) {
		r->trust = trust_new(core);
		r->registrar = registrar_new(core, r->changes, r->members, r->trust);
	}
	r->roster_requests = roster_requests_new(core, r->trust, r->registrar);

	r->reclaiming = reclaiming_new(core);
	r->space = space_new(core, r->changes, r->sessions, r->reclaiming, &r->opts);
	r->disk_health = disk_health_new(core, r->space);
	r->slow_disk = slow_disk_new(core, r->space);
	r->snapshots = snapshots_new(core, r->changes, r->peer_links);
	r->receiver = receiver_new(core, r->space, r->peer_links, &r->store_opts, admits_snapshot, on_installed, r);
	r->backups = backups_new(core, r->changes);
	r->compaction = compaction_new(core, r->space, r->snapshots);
	r->scrubbing = scrubbing_new(core, r->compaction, r->snapshots, r->receiver);
	r->repair = repair_new(core, r->changes, r->snapshots, r->receiver, r->incarnations);

	r->lingering = lingering_new(core, r->changes, r->space);
	r->trimming = trimming_new(core, r->changes, r->space);

	r->standby_lag = standby_lag_new(core, r->reads);
	r->preference = preference_new(core, r->peer_links, r->slow_disk);
	r->site_requests = site_requests_new(core, r->peer_health, r->members, r->standby_lag);

	r->ledger = ledger_new(core, r->changes, r->members, r->incarnations, r->trust, r->registrar);
	r->cloned_sides = cloned_sides_new(core, r->peer_health);
	r->fencing = fencing_new(core, r->members, r->ledger, r->cloned_sides);
	r->envoy = envoy_new(core, r->addresses, r->ledger, r->fencing, r->cloned_sides);

	r->checking = checking_new(core);
	r->lineage_file = lineage_file_new(core);
	r->lineage = lineage_new(core, lineage_file_records(r->lineage_file));
	r->comparison = comparison_new(core, r->lineage_file, r->lineage, r->checking,
	                               fill_comparison, r);
	r->runs = runs_new(core);
	r->last_change = last_change_new(core);
}

static int recover(struct replica *r, struct rfs_err *err)
{
	struct raft_recovered *state = mem_zalloc(sizeof(*state));
	struct wal_recovered rec = {0};
	int rc = core_open_log(r->core, &rec, err);

	if (rc == 0)
		rc = open_store(r, &rec, err);
	/* Only log and store have format numbers, which show that a newer release wrote them. */
	if (rc == 0)
		rc = incarnations_load(r->incarnations, err);
	if (rc == 0)
		rc = check_log(r, &rec, err);
	if (rc == 0)
		rc = get_conf(r, state, err);
	if (rc == 0) {
		events_begin(r->events);
		log_recovered(r, &rec);
		r->opts.raft.incarnation = rec.identity.incarnation;
		lineage_file_load(r->lineage_file);
		state->applied = core_applied(r->core);
		state->commit = max_u64(lineage_file_raise_commit(r->lineage_file, rec.commit),
		                        min_u64(rec.noted_commit, rec.last.index - rec.n_unsynced));
		reads_set_saved_commit(r->reads, rec.commit);
		tentative_set_recovered(r->tentative, state->commit);
		rc = core_start(r->core, &rec, state, err);
	}
	free(state);
	return rc == 0 ? repair_check_possible(r->repair, err) : rc;
}

int replica_open(struct replica **out, const struct replica_opts *opts,
                 const struct replica_shell *shell, uint64_t mono_ns, uint64_t date_ns,
                 struct rfs_err *err)
{
	struct replica *r = mem_zalloc(sizeof(*r));
	char set_aside[WIRE_TEXT_MAX];
	int rc;

	RFS_MAGIC_SET(r, REPLICA_MAGIC);
	r->opts = *opts;
	set_defaults(&r->opts);
	make_core(r, shell);
	core_set_time(r->core, mono_ns, date_ns);
	r->started_ms = core_now_ms(r->core);
	make_parts(r);
	rc = recover(r, err);
	if (rc != 0) {
		core_stop(r->core);
		replica_free(r, NULL);
		return rc;
	}
	*out = r;
	store_find_set_aside(core_store(r->core), set_aside, sizeof(set_aside));
	r->had_set_aside = set_aside[0] != '\0';
	lineage_note_store(r->lineage);
	incarnations_begin(r->incarnations);
	comparison_begin(r->comparison);
	ledger_work(r->ledger);
	fencing_begin(r->fencing);
	replica_report_version(r);
	members_conf_changed(r->members);
	return 0;
}

/* ---- stop ---- */

static void end_requests(struct replica *r)
{
	/* End waiting requests with an error, so that the clients try another node at once. */
	changes_fail_all(r->changes, RFS_EUNKNOWN);
	lock_waits_fail_all(r->lock_waits, RFS_ESHUTDOWN);
	reads_fail_all(r->reads, RFS_ESHUTDOWN);
	long_reads_fail_all(r->long_reads, RFS_ESHUTDOWN);
	members_fail_all(r->members, RFS_ESHUTDOWN);
	site_requests_fail_all(r->site_requests, RFS_ESHUTDOWN);
	backups_end_all(r->backups, RFS_ESHUTDOWN, "the node is shutting down");
	snapshots_end_all(r->snapshots);
}

void replica_stop(struct replica *r)
{
	replica_finish_entry(r);
	end_requests(r);
	/* There is no store if a Raft snapshot could not be installed. */
	if (core_store(r->core) != NULL) {
		store_reclaim_stop(core_store(r->core)); /* freeing or scrubbing could take long */
		(void)reads_save_commit(r->reads, true);
	}
	lineage_file_save_now(r->lineage_file);
	core_stop(r->core);
}

/* In the reverse order of make_parts(), so that each part is freed before those that it uses. */
static void free_parts(struct replica *r)
{
	last_change_free(r->last_change);
	runs_free(r->runs);
	comparison_free(r->comparison);
	lineage_free(r->lineage);
	lineage_file_free(r->lineage_file);
	checking_free(r->checking);

	envoy_free(r->envoy);
	fencing_free(r->fencing);
	cloned_sides_free(r->cloned_sides);
	ledger_free(r->ledger);

	site_requests_free(r->site_requests);
	preference_free(r->preference);
	standby_lag_free(r->standby_lag);

	trimming_free(r->trimming);
	lingering_free(r->lingering);

	repair_free(r->repair);
	scrubbing_free(r->scrubbing);
	compaction_free(r->compaction);
	backups_free(r->backups);
	receiver_free(r->receiver);
	snapshots_free(r->snapshots);
	slow_disk_free(r->slow_disk);
	disk_health_free(r->disk_health);
	space_free(r->space);
	reclaiming_free(r->reclaiming);

	roster_requests_free(r->roster_requests);
	registrar_free(r->registrar);
	trust_free(r->trust);
	settings_free(r->settings);
	addresses_free(r->addresses);
	members_free(r->members);
	incarnations_free(r->incarnations);

	reads_free(r->reads);
	long_reads_free(r->long_reads);
	sessions_free(r->sessions);
	changes_free(r->changes);

	tentative_free(r->tentative);
	grants_free(r->grants);
	readers_free(r->readers);
	gate_free(r->gate);
	leases_free(r->leases);
	keepers_free(r->keepers);

	postponed_free(r->postponed);
	writers_free(r->writers);
	kept_results_free(r->kept_results);
	top_free(r->top);
	mount_table_free(r->mounts);
	lock_waits_free(r->lock_waits);
	events_free(r->events);
	clients_free(r->clients);

	peer_links_free(r->peer_links);
	peer_health_free(r->peer_health);
}

void replica_free(struct replica *r, struct store **store)
{
	clients_disconnect(r->clients);
	replica_finish_entry(r);
	end_requests(r);
	stop_leading(r);
	free_parts(r);
	core_free(r->core, store);
	replica_free_applier(r);
	free(r);
}
