/* The first and the last step of a turn; apply.c has the one between them. See replica.h. */
#include "replica_priv.h"

#include "../base/minmax.h"
#include "../store/scrub.h"

#define PERIOD_MS 500u

void replica_set_time(struct replica *r, uint64_t mono_ns, uint64_t date_ns)
{
	core_set_time(r->core, mono_ns, date_ns);
}

void replica_note_waiting_clients(struct replica *r)
{
	sessions_note_waiting_clients(r->sessions);
}

/* ---- the log ---- */

void replica_poll_log(struct replica *r)
{
	struct wal_done done = {0};

	if (core_is_inactive(r->core))
		return;
	core_poll_log(r->core, &done);
	space_note_log(r->space, done.space);
	slow_disk_note_sync(r->slow_disk, &done);
	if (!core_is_inactive(r->core))
		disk_health_note_log(r->disk_health, &done);
}

void replica_check_log_stall(struct replica *r, uint64_t stalled_ms)
{
	if (!core_is_inactive(r->core))
		disk_health_work(r->disk_health, stalled_ms);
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

/* A keep-alive can wait behind a large write in the buffers of a link. */
static void renew_session(void *sessions, uint64_t id)
{
	sessions_heard(sessions, id);
}

static void work_periodically(struct replica *r)
{
	uint64_t now = core_now_ms(r->core);

	if (now < r->period_ms)
		return;
	r->period_ms = now + PERIOD_MS;
	if (core_leads(r->core))
		clients_find_moving(r->clients, renew_session, r->sessions);
	if (sessions_find_silent(r->sessions))
		sessions_expire_after(r->sessions, reads_request_round(r->reads));
	keepers_check(r->keepers);
	readers_work(r->readers);
	reads_probe(r->reads);
	standby_lag_work(r->standby_lag);
	preference_work(r->preference);
	kept_results_expire(r->kept_results, now);
	replica_mark_commit(r);
}

static void add_reservations(struct replica *r)
{
	struct fs_op op;

	while (keepers_next_change(r->keepers, &op))
		changes_add_own(r->changes, &op);
}

static void flush_raft(struct replica *r)
{
	if (core_out(r->core)->want_flush)
		(void)core_step(r->core, (struct raft_event){.kind = RAFT_EV_FLUSH});
}

/* In the middle of an entry, a node sends heartbeats and starts read rounds, but decides nothing else. */
static void keep_talking(struct replica *r)
{
	core_tick(r->core);
	reads_start_round(r->reads);
	flush_raft(r);
}

/* The report about disk space serves as the keep-alive: it names no term. */
static void send_keep_alives(struct replica *r)
{
	raft_id ids[PEER_KEEP_ALIVES_MAX];
	const size_t n = peer_health_due_keep_alives(r->peer_health, comparison_is_paused(r->comparison), ids);

	for (size_t i = 0; i < n; i++)
		if (ids[i] != core_id(r->core))
			space_send_report_to(r->space, ids[i], (struct wire_room){0});
}

void replica_propose(struct replica *r)
{
	end_suspension(r);
	if (core_is_inactive(r->core))
		return;
	if (peer_links_work(r->peer_links))
		clients_report_progress(r->clients);
	/* A node that was left out may be recovered in turn. It must then lead, to make its own roster. */
	comparison_work(r->comparison,
	                fencing_is_fenced(r->fencing) ||
	                        (members_is_revoked(r->members) && !trust_lists_former_voter(r->trust)),
	                fencing_term_to_follow(r->fencing));
	if (!fencing_is_fenced(r->fencing) && !members_is_revoked(r->members))
		send_keep_alives(r);
	if (core_is_mid_entry(r->core)) {
		keep_talking(r);
		return;
	}
	r->was_mid_entry = false;
	replica_stop_serving(r);
	repair_work(r->repair);
	core_tick(r->core);
	work_periodically(r);
	sessions_expire(r->sessions, reads_confirmed_round(r->reads));
	sessions_expire_files(r->sessions);
	space_work(r->space);
	lingering_work(r->lingering);
	settings_propose(r->settings);
	trimming_work(r->trimming);
	leases_expire(r->leases);
	add_reservations(r);
	ledger_work(r->ledger);
	envoy_work(r->envoy, fencing_work(r->fencing));
	changes_propose(r->changes);
	slow_disk_work(r->slow_disk, !replica_refuses_reads(r));
	reads_start_round(r->reads);
	if (r->trust == NULL || registrar_is_idle(r->registrar)) {
		members_check_probes(r->members);
		members_promote(r->members);
		addresses_record(r->addresses);
	}
	site_requests_work(r->site_requests, r->trust == NULL || registrar_is_idle(r->registrar));
	addresses_share(r->addresses);
	/* A receiver waits for a snapshot as long as it is offered, and refuses that of the winning side. */
	if (fencing_is_fenced(r->fencing))
		snapshots_end_all(r->snapshots);
	snapshots_work(r->snapshots);
	flush_raft(r);
}

/* ---- the end of a turn ---- */

static void receive_snapshot(struct replica *r)
{
	if (receiver_waits_for_state(r->receiver)) {
		/* Stop reading the state machine that will be replaced. */
		snapshots_end_all(r->snapshots);
		long_reads_close_readers(r->long_reads);
		backups_end_all(r->backups, RFS_EBUSYLIMIT,
		                "this node is replacing its data by a snapshot");
	}
	receiver_work(r->receiver, fencing_may_drop_data(r->fencing));
}

static void send_status_to_all(struct replica *r)
{
	struct wire_status st;

	if (!r->send_status)
		return;
	r->send_status = false;
	st = (struct wire_status){0};
	replica_get_status(r, &st);
	clients_send_all(r->clients, &(struct wire_message){.type = FRAME_STATUS, .status = &st});
}

/* Returns true if the next turn must begin at once. */
static bool manage_certs(struct replica *r)
{
	if (r->trust == NULL)
		return false;
	trust_work(r->trust);
	return registrar_work(r->registrar);
}

static bool must_check_yield(const struct replica *r)
{
	const struct store *store = core_store(r->core);

	return replica_is_damaged(r) || receiver_is_busy(r->receiver) ||
	       compaction_waits_for_store(r->compaction) ||
	       (store_scrub_wanted(store) > store_scrubbed(store) && !checking_is_urgent(r->checking));
}

/* Do what a node does not do with a damaged store. Returns when the next turn must begin for that. */
static uint64_t use_store(struct replica *r)
{
	const bool must_tidy = store_tidy(core_store(r->core));
	uint64_t wake;

	long_reads_work(r->long_reads);
	backups_work(r->backups);
	scrubbing_work(r->scrubbing);
	if (compaction_waits_for_store(r->compaction))
		long_reads_close_readers(r->long_reads);
	compaction_work(r->compaction);
	send_status_to_all(r);
	wake = must_tidy ? 0 : scrubbing_wake_ms(r->scrubbing);
	if (replica_is_diverged(r)) /* a client that gets no events asks another node */
		return wake;
	return events_send(r->events, reads_was_current(r->reads))
	               ? 0
	               : min_u64(wake, events_wake_ms(r->events));
}

static void end_turn_mid_entry(struct replica *r)
{
	const uint64_t now_ms = core_now_ms(r->core);

	if (!r->was_mid_entry)
		r->mid_entry_ms = now_ms;
	r->was_mid_entry = true;
	if (core_leads(r->core) && replica_is_busy(r) && now_ms - r->busy_sent_ms >= WIRE_BUSY_MS) {
		r->busy_sent_ms = now_ms;
		r->send_status = true;
	}
	if (!replica_refuses_reads(r)) {
		reads_answer_renewals(r->reads);
		events_send_heartbeats(r->events);
	}
	if (!replica_is_damaged(r))
		send_status_to_all(r);
	(void)core_end_turn(r->core);
	r->wake_ms = 0;
}

void replica_end_turn(struct replica *r)
{
	uint64_t wake;

	if (core_is_inactive(r->core)) {
		r->wake_ms = r->resume_ms != 0 ? r->resume_ms : UINT64_MAX;
		return;
	}
	if (core_is_mid_entry(r->core)) {
		end_turn_mid_entry(r);
		return;
	}
	if (!replica_refuses_reads(r))
		reads_answer_ready(r->reads);
	if (!replica_refuses_reads(r) && (store_is_full(core_store(r->core)) || !core_is_up_to_date(r->core)))
		reads_answer_renewals(r->reads);
	replica_stop_serving(r);
	checking_work(r->checking, must_check_yield(r));
	receive_snapshot(r);
	if (core_is_inactive(r->core)) /* installing the snapshot has failed */
		return;
	wake = replica_is_damaged(r) ? repair_wake_ms(r->repair) : use_store(r);
	if (manage_certs(r) || r->was_mid_entry || sessions_can_expire(r->sessions, reads_confirmed_round(r->reads)))
		wake = 0;
	wake = min_u64(wake, top_work(r->top, !replica_refuses_reads(r) && reads_was_current(r->reads)));
	wake = min_u64(wake, snapshots_wake_ms(r->snapshots));
	wake = min_u64(wake, changes_wake_ms(r->changes));
	wake = min_u64(wake, reads_wake_ms(r->reads));
	wake = min_u64(wake, tentative_wake_ms(r->tentative));
	wake = min_u64(wake, space_wake_ms(r->space));
	wake = min_u64(wake, lingering_wake_ms(r->lingering));
	wake = min_u64(wake, settings_wake_ms(r->settings));
	wake = min_u64(wake, trimming_wake_ms(r->trimming));
	wake = min_u64(wake, checking_wake_ms(r->checking));
	wake = min_u64(wake, peer_links_wake_ms(r->peer_links));
	wake = min_u64(wake, comparison_wake_ms(r->comparison));
	wake = min_u64(wake, reads_save_commit(r->reads, false));
	wake = min_u64(wake, gate_has_news(r->gate) ? 0 : leases_wake_ms(r->leases));
	wake = min_u64(wake, keepers_have_work(r->keepers) ? 0 : r->period_ms);
	r->wake_ms = min_u64(wake, core_end_turn(r->core));
}

uint64_t replica_wake_ms(const struct replica *r)
{
	return r->wake_ms;
}
