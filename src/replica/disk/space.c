/* Keeps part of the disk free, so that files can still be deleted when the disk is almost full. */
#include "space.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../raft/conf.h"
#include "../../store/past.h"
#include "../requests/refusals.h"
#include "ballast.h"
#include "disk_size.h"
#include "pinned.h"

#define MEASURE_MS       200u        /* how often to measure the free disk space */
#define MEASURE_BYTES    (64u << 10) /* log growth after which to measure the free space */
#define ROOM_VALID_MS    2000u       /* how long another node's report about its disk is valid */
#define TRANSFER_MS      2000u       /* pause between leadership transfers due to a full disk */
#define LINGER_SHORT_MS  2000u       /* when space is short, free deleted files after this time */
#define LOG_LINE_MS      5000u       /* pause between repeated messages about a full disk */
#define QUIET_MS         5000u       /* clients are idle if none has sent a change for this time */
#define TRIM_LOST_MS     2000u       /* if a TRIM entry is not applied by then, propose another */
#define SETTLE_MS        5000u       /* see own_lacking_bytes() */
#define COPY_STEP_PART   16          /* one entry copies about this part of the reserve */

/* Log segments and so on: each size is 1/PART of the disk, between MIN and MAX. */
#define SEGMENT_PART          128
#define SEGMENT_BYTES_MIN     (512u << 10)
#define SEGMENT_BYTES_MAX     (8u << 20)
#define UNCOMMITTED_PART      16
#define UNCOMMITTED_BYTES_MIN (2 * RAFT_ENTRY_BYTES_MAX)
#define UNCOMMITTED_BYTES_MAX (64u << 20)
/* The log that is kept for followers takes at most 1/KEEP_PART of the disk, even if the setting keep_bytes is
 * higher. */
#define KEEP_PART             64
#define HOLD_BYTES_MAX        (128u << 20)
#define FLUSH_BYTES_MAX       (64u << 20)
/* The disk is tight if less than this many times the reserve is free. Then the space of deleted
 * data is freed early. */
#define TIGHT_RESERVES 2
/* A disk may have shrunk for good, for example by a new quota. So after a start, the reserve takes at most half of its
 * present size, or this much. */
#define SHRUNK_RESERVE_BYTES (64u << 20)

/* How much free space a disk has. Nodes send these numbers (struct wire_room). */
enum room {
	ROOM_NONE = 1,  /* not even enough space for the log */
	ROOM_SHORT = 2, /* enough space only for changes that add no data, like deletions */
	ROOM_ENOUGH = WIRE_ROOM_ENOUGH,
};

struct space {
	struct core *core;
	struct changes *changes;
	const struct sessions *sessions;
	struct reclaiming *reclaiming;
	struct disk_size *size;
	struct ballast *ballast;
	struct pinned *pinned;
	struct refusals refusals;

	uint64_t keep_bytes, hold_bytes, reserve_bytes, total_bytes, free_bytes;
	enum room room;
	bool log_waits;      /* the Raft log waits for disk space */
	bool flush_failed;   /* the disk had no room for the last flush of the state machine */
	bool probe_failed;   /* the disk had no room for the last probe */
	bool lacks_for_snapshot; /* see space_note_snapshot() */
	uint64_t flushed_ms; /* when the last flush ended */
	struct node_report others[RAFT_MEMBERS_MAX]; /* the enum room of the other nodes */
	struct node_report lacking[RAFT_MEMBERS_MAX]; /* their wire_room.lacking_bytes */

	uint64_t measured_ms;    /* when the free disk space was last measured */
	uint64_t short_ms;       /* when less than the reserve was last free */
	uint64_t measured_bytes; /* core_appended_bytes() at that time */
	uint64_t transfer_ms;    /* when a full disk last made this node transfer the leadership */
	uint64_t logged_ms;      /* when a message about a full disk was last printed */
	bool trim_proposed;      /* an entry that frees data is proposed and not applied yet */
	bool trim_applied;       /* an entry that frees data was applied in this turn */
	uint64_t trim_ms;        /* when the last entry that frees data was proposed */

	uint64_t flushed_past_bytes; /* the size of the history at the last flush */
	uint64_t freeing_bytes_max;
};

/* ---- sizes ---- */

static bool measure(struct space *s)
{
	const struct replica_shell *sh = core_shell(s->core);
	uint64_t reserve;

	if (!sh->disk_room(sh->ctx, &s->total_bytes, &s->free_bytes))
		return false;
	disk_size_note(s->size, s->total_bytes);
	reserve = min_u64(wire_room_reserve_bytes(disk_size_bytes(s->size)),
	                  max_u64(s->total_bytes / 2, SHRUNK_RESERVE_BYTES));
	s->reserve_bytes = max_u64(s->reserve_bytes, reserve);
	if (s->free_bytes < s->reserve_bytes)
		s->short_ms = core_now_ms(s->core);
	return true;
}

static void set_default(uint64_t *size, uint64_t value)
{
	if (*size == 0)
		*size = value;
}

struct space *space_new(struct core *core, struct changes *changes, const struct sessions *sessions,
                        struct reclaiming *reclaiming, struct replica_opts *opts)
{
	struct space *s = mem_zalloc(sizeof(*s));
	uint64_t total;

	s->core = core;
	s->changes = changes;
	s->sessions = sessions;
	s->reclaiming = reclaiming;
	s->size = disk_size_new(core);
	s->ballast = ballast_new(core);
	s->pinned = pinned_new(core);
	s->room = ROOM_ENOUGH;
	s->flushed_past_bytes = s->freeing_bytes_max = UINT64_MAX;
	total = measure(s) ? s->total_bytes : UINT64_MAX;
	set_default(&opts->log.segment_bytes,
	            clamp_u64(SEGMENT_BYTES_MIN, total / SEGMENT_PART, SEGMENT_BYTES_MAX));
	set_default(
	        &opts->raft.uncommitted_bytes_max,
	        clamp_u64(UNCOMMITTED_BYTES_MIN, total / UNCOMMITTED_PART, UNCOMMITTED_BYTES_MAX));
	set_default(&opts->flush_bytes,
	            clamp_u64(SEGMENT_BYTES_MIN, total / SEGMENT_PART, FLUSH_BYTES_MAX));
	s->keep_bytes = min_u64(total / KEEP_PART, opts->keep_bytes);
	s->hold_bytes = clamp_u64(SEGMENT_BYTES_MIN, total / KEEP_PART, HOLD_BYTES_MAX);
	return s;
}

void space_free(struct space *s)
{
	pinned_free(s->pinned);
	ballast_free(s->ballast);
	disk_size_free(s->size);
	refusals_forget(&s->refusals, NULL, NULL);
	free(s);
}

static bool is_tight(const struct space *s)
{
	return s->free_bytes < TIGHT_RESERVES * s->reserve_bytes;
}

/* When little disk space is free, the log keeps no entries for other nodes. */
uint64_t space_keep_bytes(const struct space *s)
{
	return is_tight(s) ? 0 : s->keep_bytes;
}

uint64_t space_hold_bytes(const struct space *s)
{
	return is_tight(s) ? 0 : s->hold_bytes;
}

/* ---- this node's disk ---- */

static uint64_t own_lacking_bytes(const struct space *s)
{
	/* Hysteresis: a disk that has just been full needs 1/8 more than the reserve. That ends after a while, because the
	 * disk may never have so much space. */
	const bool was_just_full = s->room != ROOM_ENOUGH && core_now_ms(s->core) - s->short_ms < SETTLE_MS;
	const uint64_t want = s->reserve_bytes + (was_just_full ? s->reserve_bytes / 8 : 0);

	return want - min_u64(want, s->free_bytes);
}

static enum room room_now(const struct space *s)
{
	const struct outline *store = core_outline(s->core);

	if ((s->log_waits && !ballast_may_help(s->ballast)) ||
	    ((s->flush_failed || outline_is_unwritable(store)) && outline_is_full(store)))
		return ROOM_NONE;
	if (s->log_waits || s->probe_failed || s->lacks_for_snapshot || outline_is_unwritable(store))
		return ROOM_SHORT;
	return own_lacking_bytes(s) > 0 ? ROOM_SHORT : ROOM_ENOUGH;
}

/* How much the cluster must delete to give this node room. No amount is known to help if the node cannot even record
 * the deletion, or if its writes fail although enough bytes are free. */
static uint64_t bytes_to_free(const struct space *s)
{
	if (s->room == ROOM_NONE || (s->room == ROOM_SHORT && own_lacking_bytes(s) == 0))
		return UINT64_MAX;
	return own_lacking_bytes(s);
}

static void log_room(struct space *s, enum room was)
{
	uint64_t now = core_now_ms(s->core);

	if (s->room == ROOM_ENOUGH) {
		log_info("the disk has room again: %llu MiB are free in %s",
		         ull(s->free_bytes >> 20), core_dir(s->core));
		return;
	}
	if (s->room == ROOM_SHORT && was == ROOM_NONE && now - s->logged_ms < LOG_LINE_MS)
		return;
	s->logged_ms = now;
	if (own_lacking_bytes(s) == 0) {
		log_warn("disk full: %llu MiB are free in %s, but %s", ull(s->free_bytes >> 20), core_dir(s->core),
		         s->lacks_for_snapshot ? "a second copy of the store does not fit"
		                               : "writes fail for lack of space. Check quotas and inodes");
		return;
	}
	log_warn("disk full: %llu KiB are free in %s; the last %llu KiB are reserved for deleting "
	         "data%s",
	         ull(s->free_bytes >> 10), core_dir(s->core), ull(s->reserve_bytes >> 10),
	         s->room == ROOM_NONE ? ". The log is waiting for free space" : "");
}

void space_send_report_to(const struct space *s, raft_id id, struct wire_room r)
{
	r.node_id = core_id(s->core);
	r.room = s->room;
	r.lacking_bytes = bytes_to_free(s);
	core_send(s->core, id, &(struct wire_message){.type = FRAME_ROOM, .room = &r});
}

void space_send_report(const struct space *s, struct wire_room r)
{
	raft_id ids[3 * RAFT_MEMBERS_MAX];
	size_t n = raft_conf_members(core_conf(s->core), ids);

	for (size_t i = 0; i < n; i++)
		if (ids[i] != core_id(s->core))
			space_send_report_to(s, ids[i], r);
}

static void update_room(struct space *s)
{
	enum room was = s->room;

	s->measured_bytes = core_appended_bytes(s->core);
	if (!measure(s))
		return;
	s->room = room_now(s);
	if (s->room == was)
		return;
	log_room(s, was);
	space_send_report(s, (struct wire_room){0});
}

void space_note_log(struct space *s, int space)
{
	bool waits = space != 0;

	if (waits == s->log_waits)
		return;
	s->log_waits = waits;
	update_room(s);
}

void space_note_snapshot(struct space *s, bool has_room)
{
	s->lacks_for_snapshot = !has_room;
}

void space_note_probe(struct space *s, bool had_room)
{
	s->probe_failed = !had_room;
}

/* ---- the disks of other nodes ---- */

void space_receive_room(struct space *s, raft_id from, const struct wire_room *r)
{
	*core_find_report(s->others, from) = (struct node_report){
	        from, clamp_u64(ROOM_NONE, r->room, ROOM_ENOUGH), core_now_ms(s->core)};
	*core_find_report(s->lacking, from) =
	        (struct node_report){from, r->lacking_bytes, core_now_ms(s->core)};
}

/* The disk space of node `id`. Another node repeats its report only while it has too little. */
static enum room room_of(struct space *s, raft_id id)
{
	const struct node_report *o = core_find_report(s->others, id);

	if (id == core_id(s->core))
		return s->room;
	return o->id == id && core_now_ms(s->core) - o->heard_ms <= ROOM_VALID_MS
	               ? (enum room)o->value
	               : ROOM_ENOUGH;
}

/* Whether node `id` is connected, and has not recently reported less disk space than `least`. */
static bool has_room(struct space *s, raft_id id, enum room least)
{
	return (id == core_id(s->core) || core_version_of(s->core, id) != 0) &&
	       room_of(s, id) >= least;
}

bool space_is_full_at(struct space *s, raft_id id)
{
	return room_of(s, id) < ROOM_ENOUGH;
}

/* For quorum_has_room(), which asks has_room() about each voter. */
struct room_query {
	struct space *space;
	enum room least; /* a voter needs this much; ROOM_NONE: it must only be connected */
	uint64_t freed_bytes; /* for has_room_after_freeing() */
};

static uint64_t has_room_value(const void *ctx, raft_id id)
{
	const struct room_query *q = ctx;

	return has_room(q->space, id, q->least);
}

static bool quorum_has_room(struct space *s, enum room least)
{
	const struct room_query q = {s, least, 0};

	return raft_conf_quorum(core_conf(s->core), has_room_value, &q) > 0;
}

uint64_t space_stable_bytes(const struct space *s)
{
	return disk_size_bytes(s->size);
}

struct disk_level space_level(const struct space *s)
{
	return (struct disk_level){s->free_bytes, s->reserve_bytes, is_tight(s)};
}

uint64_t space_reserve_bytes(const struct space *s)
{
	return s->reserve_bytes;
}

/* Whether so many disks are full that changes are rejected. */
static bool is_exhausted(struct space *s)
{
	return !quorum_has_room(s, ROOM_ENOUGH) && quorum_has_room(s, ROOM_NONE);
}

static bool stores_data(const struct space *s, raft_id id)
{
	return id != raft_conf_witness(core_conf(s->core));
}

static uint64_t has_room_after_freeing(const void *ctx, raft_id id)
{
	const struct room_query *q = ctx;
	struct space *s = q->space;
	const uint64_t lacking_bytes = id == core_id(s->core)
	                                       ? bytes_to_free(s)
	                                       : core_find_report(s->lacking, id)->value;
	const bool is_enough = stores_data(s, id) && q->freed_bytes >= lacking_bytes;

	return has_room(s, id, is_enough ? ROOM_NONE : q->least);
}

bool space_can_be_made(struct space *s, uint64_t freed_bytes)
{
	const struct room_query q = {s, ROOM_ENOUGH, freed_bytes};

	return is_exhausted(s) &&
	       raft_conf_quorum(core_conf(s->core), has_room_after_freeing, &q) > 0;
}

/* Whether deletions must be stored in the reserve of a voter with data. */
static bool needs_full_server(struct space *s)
{
	const struct raft_conf *conf = core_conf(s->core);
	raft_id ids[3 * RAFT_MEMBERS_MAX];

	if (!is_exhausted(s))
		return false;
	for (size_t i = raft_conf_members(conf, ids); i-- > 0;)
		if (raft_conf_is_voter(conf, ids[i]) && stores_data(s, ids[i]) &&
		    has_room(s, ids[i], ROOM_NONE) && space_is_full_at(s, ids[i]))
			return true;
	return false;
}

bool space_waits_for_witness(struct space *s)
{
	return is_exhausted(s) && !space_can_be_made(s, UINT64_MAX);
}

bool space_blocks_the_log(struct space *s)
{
	return !quorum_has_room(s, ROOM_SHORT) && quorum_has_room(s, ROOM_NONE);
}

bool space_is_needed(struct space *s)
{
	return is_tight(s) || needs_full_server(s);
}

/* ---- rejecting changes ---- */

/* Whether the log certainly contains no earlier copy of this request. If it may contain one, do not
 * answer ENOSPC: the copy may still be applied. */
static bool is_new(const struct space *s, const struct wire_request *r)
{
	return core_is_up_to_date(s->core) &&
	       sessions_last_proposed(s->sessions, r->session) < r->seq &&
	       store_session_is_new(core_store(s->core), r->session, r->seq);
}

/* Answer another copy of a request that this node has refused. If the client has missed the refusal,
 * another leader may have made the change since. Then the log entry only fetches the stored reply. */
static int refuse_again(const struct space *s, const struct wire_request *r)
{
	if (!core_is_up_to_date(s->core))
		return RFS_EBUSYLIMIT;
	return store_session_is_new(core_store(s->core), r->session, r->seq) ? -ENOSPC : 0;
}

int space_check_change(struct space *s, const struct wire_request *r,
                       bool (*expects_room)(void *ctx), void *ctx)
{
	enum room least = fs_op_grows(&r->op) ? ROOM_ENOUGH : ROOM_SHORT;

	rfs_check(core_leads(s->core));
	if (r->session == 0 || fs_op_has(r->op.kind, FS_URGENT) || object_op_is_claim(&r->op) || object_op_takes_cover(&r->op))
		return 0;
	if (refusals_has(&s->refusals, r))
		return refuse_again(s, r);
	if (quorum_has_room(s, least))
		return 0;
	/* If no quorum is connected, accept the change. It waits for a quorum. */
	if (!quorum_has_room(s, ROOM_NONE))
		return 0;
	if (!is_new(s, r))
		return 0;
	return !expects_room(ctx) && refusals_add(&s->refusals, r) ? -ENOSPC : RFS_EBUSYLIMIT;
}

static raft_id voter_with_room(struct space *s, enum room least)
{
	const struct raft_conf *conf = core_conf(s->core);
	struct raft_peer_status st;
	raft_id ids[3 * RAFT_MEMBERS_MAX], best = 0;
	size_t n = raft_conf_members(conf, ids);
	raft_index match = 0;

	for (size_t i = 0; i < n; i++) {
		if (ids[i] == core_id(s->core) || !raft_conf_stays_voter(conf, ids[i]) ||
		    !stores_data(s, ids[i]) || !has_room(s, ids[i], least) ||
		    !raft_get_peer(core_raft(s->core), ids[i], &st) || st.match < match)
			continue;
		match = st.match;
		best = ids[i];
	}
	return best;
}

/* A leader that cannot store or apply what the others have committed answers nothing. Any room is better then. */
static bool holds_others_up(const struct space *s)
{
	return s->room == ROOM_NONE && core_status(s->core).commit > core_applied(s->core);
}

static void transfer_leadership(struct space *s)
{
	const enum room least = holds_others_up(s) ? ROOM_SHORT : ROOM_ENOUGH;
	uint64_t now = core_now_ms(s->core);
	raft_id to;

	if (!core_leads(s->core) || now - s->transfer_ms < TRANSFER_MS ||
	    !quorum_has_room(s, least))
		return;
	to = voter_with_room(s, least);
	if (to == 0)
		return;
	s->transfer_ms = now;
	log_info("this node's disk is full: transferring the leadership to node %llu", ull(to));
	(void)core_step(s->core, (struct raft_event){.kind = RAFT_EV_TRANSFER, .peer = to});
}

/* ---- the history's copies of deleted files ---- */

static void limit_copies(struct space *s)
{
	const struct past_status past = store_past_status(core_store(s->core));
	const uint64_t bytes = past.bytes + past.large_bytes;
	uint64_t room; /* what is free when the new copies are flushed */

	if (s->total_bytes == 0)
		return;
	s->flushed_past_bytes = min_u64(s->flushed_past_bytes, bytes);
	room = s->free_bytes - min_u64(bytes - s->flushed_past_bytes, s->free_bytes);
	changes_set_lacks_room(s->changes, room < s->reserve_bytes || needs_full_server(s));
	if (past.n_names == 0 || room >= TIGHT_RESERVES * s->reserve_bytes)
		s->freeing_bytes_max = UINT64_MAX;
	else if (room >= s->reserve_bytes / 2 && !s->flush_failed)
		s->freeing_bytes_max = s->reserve_bytes / COPY_STEP_PART;
	else /* wait until a compaction has freed the originals, or the names are deleted */
		s->freeing_bytes_max = 0;
}

uint64_t space_freeing_bytes_max(const struct space *s)
{
	return s->freeing_bytes_max;
}

/* ---- freeing the space of deleted files ---- */

/* Whether the leader should propose an entry that frees deleted data. Lingering files (deleted, but
 * kept for a while) count only if clients are idle: client changes free them. */
static bool has_to_free(const struct space *s)
{
	const struct store *store = core_store(s->core);
	bool quiet = core_now_ms(s->core) - changes_last_ms(s->changes) >= QUIET_MS;
	struct store_freeing f;

	store_get_freeing(store, &f);
	return f.contents > 0 || f.trees > 0 || f.has_pending_unlinks ||
	       (store_has_to_sort(store) && !is_tight(s)) ||
	       (quiet && store_has_to_free(store, core_date_ns(s->core)));
}

/* Whether the log needs an entry only to record the time. That is not worth scarce space. */
static bool has_to_record_time(const struct space *s)
{
	return !is_tight(s) && store_steady_is_behind(core_store(s->core), core_steady_ns(s->core));
}

/* Propose an entry that frees some deleted files, unless one is in the log already. */
static void propose_trim(struct space *s)
{
	const struct fs_op op = {.kind = FS_OP_TRIM,
	                         .age_ms = is_tight(s) ? LINGER_SHORT_MS : UINT64_MAX};
	uint64_t now = core_now_ms(s->core);

	if (!core_leads(s->core) || core_has_old_protocol(s->core) || s->freeing_bytes_max == 0 ||
	    !(has_to_free(s) || has_to_record_time(s)) ||
	    (s->trim_proposed && now - s->trim_ms < TRIM_LOST_MS))
		return;
	changes_add_own(s->changes, &op);
	s->trim_proposed = true;
	s->trim_ms = now;
}

void space_note_applied(struct space *s, const struct fs_op *op)
{
	if (op->kind == FS_OP_TRIM) {
		s->trim_proposed = false;
		s->trim_applied = true;
	}
	if (fs_op_is_write(op->kind) && !fs_op_grows(op))
		reclaiming_note_removal(s->reclaiming);
}

/* ---- the state machine on a full disk ---- */

void space_note_flush(struct space *s, bool had_room)
{
	s->flush_failed = !had_room;
	s->flushed_ms = core_now_ms(s->core);
	if (had_room && measure(s))
		s->flushed_past_bytes = UINT64_MAX; /* limit_copies() sets the present size */
}

bool space_wants_flush(const struct space *s)
{
	uint64_t now = core_now_ms(s->core);

	return is_tight(s) && reclaiming_is_promising(s->reclaiming) &&
	       now - s->flushed_ms >= MEASURE_MS;
}

/* ---- time ---- */

static bool is_session_open(void *core, uint64_t session)
{
	return store_session_known(core_store(core), session);
}

static void work_regularly(struct space *s)
{
	s->measured_ms = core_now_ms(s->core);
	refusals_forget(&s->refusals, is_session_open, s->core);
	update_room(s);
	disk_size_work(s->size);
	if (s->log_waits)
		ballast_release(s->ballast);
	else if (s->room == ROOM_ENOUGH && !is_tight(s))
		ballast_restore(s->ballast, s->reserve_bytes);
	reclaiming_work(s->reclaiming, space_level(s));
	propose_trim(s);
	if (s->room == ROOM_ENOUGH)
		return;
	/* repeat the report to the other nodes: a message may get lost */
	space_send_report(s, (struct wire_room){0});
	transfer_leadership(s);
}

void space_work(struct space *s)
{
	uint64_t now = core_now_ms(s->core);
	bool trimmed = s->trim_applied;

	s->trim_applied = false;
	if (core_leads(s->core))
		limit_copies(s);
	if (now >= space_wake_ms(s))
		work_regularly(s);
	else if (core_appended_bytes(s->core) - s->measured_bytes >= MEASURE_BYTES)
		update_room(s);
	pinned_work(s->pinned, space_level(s), reclaiming_is_promising(s->reclaiming));
	/* If clients are idle or space is needed, propose at once to free more deleted files. Do
	 * the same to sort a directory, because changes may wait for that. */
	if (trimmed && (now - changes_last_ms(s->changes) >= MEASURE_MS || is_tight(s) ||
	                store_has_to_sort(core_store(s->core))))
		propose_trim(s);
}

uint64_t space_wake_ms(const struct space *s)
{
	return s->measured_ms + MEASURE_MS;
}

uint32_t space_room(const struct space *s)
{
	return s->room;
}

void space_get_status(const struct space *s, struct wire_status *st)
{
	st->disk_free = s->free_bytes;
	st->room = s->room;
}
