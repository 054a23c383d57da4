/* Sends snapshots to nodes that need entries which the log no longer contains. */
#include "snapshots.h"

#include <stdlib.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../store/past.h"

#define WORK_MS    10u    /* how often to call snapshots_work() */
#define OFFER_MS   250u   /* between two offers */
#define SILENCE_MS 2000u  /* offer the snapshot again after the receiver was silent for this time */
#define GIVE_UP_MS 30000u /* abandon the snapshot after the receiver was silent for this time */
#define RETRY_MS   1000u  /* pause between a failed snapshot and the next one */
/* How long to keep log entries after a member reported that another node sends it a snapshot. */
#define HOLD_MS     10000u
#define PROGRESS_MS 5000u /* between two log messages about the progress */
#define INODE_BYTES 160u  /* about what an inode and its name add to a snapshot */

enum transfer_state {
	WAITING,   /* another node is sending the receiver a snapshot */
	OFFERING,  /* until the receiver asks for a chunk */
	SENDING,   /* chunks are being sent */
	INSTALLED, /* keep the log entries that the receiver needs next */
	FAILED,    /* the transfer has failed; after a pause, raft_step() may begin another */
};

struct transfer {
	struct snapshots *all;
	raft_id to;
	enum transfer_state state;
	struct chunks *chunks; /* while OFFERING or SENDING */
	struct raft_pos pos;
	bool is_bare; /* the receiver is a witness */
	uint64_t began_ms, heard_ms, offered_ms, failed_ms, logged_ms;
	uint64_t expected_bytes; /* an estimate */
	struct transfer *prev, *next;
};

struct snapshots {
	struct core *core;
	const struct changes *changes;
	const struct peer_links *links;
	struct transfer *first;
	/* The members that receive a snapshot from another node, and that snapshot's index. */
	struct node_report busy[RAFT_MEMBERS_MAX];
};

struct snapshots *snapshots_new(struct core *core, const struct changes *changes,
                                const struct peer_links *links)
{
	struct snapshots *ss = mem_zalloc(sizeof(*ss));

	ss->core = core;
	ss->changes = changes;
	ss->links = links;
	return ss;
}

void snapshots_free(struct snapshots *ss)
{
	rfs_check(ss->first == NULL);
	free(ss);
}

/* ---- the end of a transfer ---- */

static void close_chunks(struct transfer *s)
{
	if (s->chunks != NULL)
		chunks_close(s->chunks);
	s->chunks = NULL;
}

static void end_transfer(struct transfer *s)
{
	DL_DELETE(s->all->first, s);
	close_chunks(s);
	free(s);
}

static void fail_transfer(struct transfer *s, const char *why)
{
	rfs_check(s->state != INSTALLED && s->state != FAILED);
	log_warn("snapshot of entry %llu for node %llu abandoned: %s", ull(s->pos.index),
	         ull(s->to), why);
	s->state = FAILED;
	s->failed_ms = core_now_ms(s->all->core);
	close_chunks(s);
}

void snapshots_end_all(struct snapshots *ss)
{
	while (ss->first != NULL)
		end_transfer(ss->first);
}

void snapshots_restart_all(struct snapshots *ss, const char *why)
{
	struct transfer *s;

	DL_FOREACH (ss->first, s)
		if (s->chunks != NULL)
			fail_transfer(s, why);
}

/* ---- sending ---- */

static void send_message(const struct transfer *s, uint64_t seq, const struct buf *chunk)
{
	struct core *core = s->all->core;
	const struct wire_snapshot m = {
	        .from = core_id(core),
	        .to = s->to,
	        .term = core_status(core).term,
	        .pos = s->pos,
	        .seq = seq,
	        .is_bare = s->is_bare,
	        .data = chunk != NULL ? chunk->data : NULL,
	        .len = chunk != NULL ? (uint32_t)chunk->len : 0,
	};

	core_send(core, s->to, &(struct wire_message){.type = FRAME_SNAPSHOT, .snapshot = &m});
}

static void on_chunk(void *ctx, uint64_t seq, const struct buf *chunk)
{
	struct transfer *s = ctx;

	rfs_check(s->state == OFFERING || s->state == SENDING);
	if (s->state == SENDING && chunk != NULL)
		send_message(s, seq, chunk);
}

static void on_error(void *ctx, const struct rfs_err *err)
{
	fail_transfer(ctx, err->msg);
}

static void begin_transfer(struct transfer *s)
{
	struct snapshots *ss = s->all;
	const struct chunks_reader reader = {.ctx = s, .on_chunk = on_chunk, .on_error = on_error};
	const struct store_snapshot_info *info;
	struct rfs_err err = {0};

	rfs_check(s->state == WAITING && s->chunks == NULL);
	if (core_damage(ss->core) == NULL)
		store_save_events(core_store(ss->core));
	if (chunks_open(&s->chunks, ss->core, ss->changes, core_opts(ss->core)->chunk_bytes,
	                &reader, &err) != 0) {
		fail_transfer(s, err.msg);
		return;
	}
	s->is_bare = s->to == raft_conf_witness(core_conf(ss->core));
	if (s->is_bare)
		store_snapshot_make_bare(chunks_snapshot(s->chunks),
		                         store_epoch(core_store(ss->core)));
	else
		store_snapshot_add_events(chunks_snapshot(s->chunks));
	info = store_snapshot_info(chunks_snapshot(s->chunks));
	s->pos = info->pos;
	s->state = OFFERING;
	s->began_ms = s->heard_ms = s->logged_ms = core_now_ms(ss->core);
	s->expected_bytes = info->counts.bytes + info->counts.inodes * INODE_BYTES +
	                    (s->is_bare ? 0 : store_past_status(core_store(ss->core)).bytes);
	log_info("snapshot of entry %llu for node %llu: %llu inodes, %llu bytes of files",
	         ull(s->pos.index), ull(s->to), ull(info->counts.inodes), ull(info->counts.bytes));
}

/* Whether another node sends a snapshot to node `id`. */
static bool is_busy(struct snapshots *ss, raft_id id)
{
	const struct node_report *t = core_find_report(ss->busy, id);

	return t->id == id && core_now_ms(ss->core) - t->heard_ms < SILENCE_MS;
}

/* ---- messages of the receiver ---- */

static struct transfer *find_transfer(const struct snapshots *ss, raft_id to)
{
	struct transfer *s;

	DL_SEARCH_SCALAR(ss->first, s, to, to);
	return s;
}

void snapshots_start(struct snapshots *ss, raft_id to)
{
	struct transfer *s = find_transfer(ss, to);

	if (s != NULL && s->state != INSTALLED)
		return;
	if (s != NULL)
		end_transfer(s); /* it was installed, but the receiver needs a new one */
	s = mem_zalloc(sizeof(*s));
	s->all = ss;
	s->to = to;
	DL_APPEND(ss->first, s);
	if (!is_busy(ss, to) && !core_is_mid_entry(ss->core))
		begin_transfer(s);
}

static void continue_at(struct transfer *s, uint64_t next)
{
	/* On a long link, several offers are answered. The chunks for the first answer are on their way. */
	if (s->state == SENDING)
		return;
	if (chunks_seek(s->chunks, next) != 0)
		return; /* the next offer tries again */
	if (next > 0)
		log_info("snapshot of entry %llu for node %llu: continuing with chunk %llu",
		         ull(s->pos.index), ull(s->to), ull(next));
	s->state = SENDING;
}

/* Report to raft_step() that node `to` has a snapshot up to entry `pos`; {0}: sending it failed. */
static void report_end(struct snapshots *ss, raft_id to, struct raft_pos pos)
{
	(void)core_step(ss->core, (struct raft_event){.kind = RAFT_EV_SNAPSHOT_STATUS,
	                                              .snapshot = {.peer = to, .pos = pos}});
}

static void finish_transfer(struct transfer *s)
{
	log_info("snapshot of entry %llu for node %llu: installed, %llu bytes in %llu ms",
	         ull(s->pos.index), ull(s->to), ull(chunks_bytes(s->chunks)),
	         ull(core_now_ms(s->all->core) - s->began_ms));
	s->state = INSTALLED;
	close_chunks(s);
	report_end(s->all, s->to, s->pos);
}

static void handle_busy(struct snapshots *ss, const struct wire_snapshot_ack *ack)
{
	struct transfer *s = find_transfer(ss, ack->from);

	*core_find_report(ss->busy, ack->from) =
	        (struct node_report){ack->from, ack->pos.index, core_now_ms(ss->core)};
	if (s == NULL || (s->state != OFFERING && s->state != SENDING))
		return;
	log_info("node %llu is receiving a snapshot of entry %llu from another node, so this "
	         "node sends none",
	         ull(s->to), ull(ack->pos.index));
	s->state = WAITING;
	close_chunks(s);
}

void snapshots_handle_ack(struct snapshots *ss, const struct wire_snapshot_ack *ack)
{
	struct transfer *s = find_transfer(ss, ack->from);

	rfs_check(!ack->is_damaged);
	if (ack->state == WIRE_SNAPSHOT_BUSY) {
		handle_busy(ss, ack);
		return;
	}
	if (s == NULL || (s->state != OFFERING && s->state != SENDING) ||
	    ack->pos.index != s->pos.index || ack->pos.term != s->pos.term)
		return;
	s->heard_ms = core_now_ms(ss->core);
	switch (ack->state) {
	case WIRE_SNAPSHOT_WANTS:
		if (ack->sync)
			continue_at(s, ack->next);
		else if (s->state == SENDING)
			chunks_acknowledge(s->chunks, ack->next);
		return;
	case WIRE_SNAPSHOT_INSTALLED: finish_transfer(s); return;
	case WIRE_SNAPSHOT_USELESS:
		fail_transfer(s, "the receiver does not need this snapshot, or cannot store it");
		return;
	case WIRE_SNAPSHOT_BUSY: return;
	}
}

/* ---- time ---- */

static void continue_transfer(struct transfer *s)
{
	const uint32_t slack_ms = peer_links_slack_ms(s->all->links, s->to);
	const bool has_backlog = core_has_backlog(s->all->core, s->to);
	uint64_t now = core_now_ms(s->all->core), silent_ms;

	if (has_backlog && peer_links_is_sending(s->all->links, s->to))
		s->heard_ms = now;
	silent_ms = now - s->heard_ms;
	if (silent_ms > GIVE_UP_MS) {
		fail_transfer(s, "the receiver has been silent for too long");
		return;
	}
	if (s->state == SENDING && now - s->logged_ms >= PROGRESS_MS) {
		s->logged_ms = now;
		log_info("snapshot of entry %llu for node %llu: sent %llu of about %llu bytes",
		         ull(s->pos.index), ull(s->to), ull(chunks_bytes(s->chunks)),
		         ull(s->expected_bytes));
	}
	/* If chunks may be lost, offer the snapshot again: the receiver names the next chunk. */
	if (core_version_of(s->all->core, s->to) == 0 ||
	    (s->state == SENDING && !has_backlog && silent_ms > SILENCE_MS + slack_ms))
		s->state = OFFERING;
	if (s->state == SENDING) {
		chunks_work(s->chunks);
	} else if (now >= s->offered_ms + OFFER_MS) {
		s->offered_ms = now;
		send_message(s, 0, NULL);
	}
}

static void update_transfer(struct transfer *s)
{
	struct snapshots *ss = s->all;
	uint64_t now = core_now_ms(ss->core);
	struct raft_peer_status ps = {0};
	bool known = raft_get_peer(core_raft(ss->core), s->to, &ps);
	raft_id to = s->to;

	rfs_check((s->chunks != NULL) == (s->state == OFFERING || s->state == SENDING));
	switch (s->state) {
	case WAITING:
		if (known && !ps.snapshot)
			end_transfer(s); /* it has installed the other snapshot */
		else if (!is_busy(ss, s->to))
			begin_transfer(s);
		return;
	case OFFERING:
	case SENDING: continue_transfer(s); return;
	case INSTALLED:
		if (!known || ps.match >= s->pos.index || now - s->heard_ms >= GIVE_UP_MS)
			end_transfer(s);
		return;
	case FAILED:
		if (now - s->failed_ms < RETRY_MS)
			return;
		end_transfer(s);
		report_end(ss, to, (struct raft_pos){0});
		return;
	}
}

void snapshots_work(struct snapshots *ss)
{
	struct transfer *s, *next;

	DL_FOREACH_SAFE (ss->first, s, next) {
		bool begun = s->state == OFFERING || s->state == SENDING;

		if ((!core_leads(ss->core) && !begun) ||
		    !raft_conf_is_member(core_conf(ss->core), s->to))
			end_transfer(s);
		else
			update_transfer(s);
	}
}

uint64_t snapshots_wake_ms(const struct snapshots *ss)
{
	return ss->first != NULL ? core_now_ms(ss->core) + WORK_MS : UINT64_MAX;
}

/* ---- status ---- */

raft_index snapshots_need_log_from(const struct snapshots *ss)
{
	uint64_t now = core_now_ms(ss->core);
	raft_index from = UINT64_MAX;
	const struct transfer *s;

	DL_FOREACH (ss->first, s)
		if ((s->chunks != NULL || s->state == INSTALLED) && s->pos.index < from)
			from = s->pos.index;
	for (size_t i = 0; i < RAFT_MEMBERS_MAX; i++) {
		const struct node_report *t = &ss->busy[i];

		if (t->id != 0 && now - t->heard_ms < HOLD_MS && t->value < from)
			from = t->value;
	}
	return from;
}

void snapshots_get_status(const struct snapshots *ss, struct wire_member *m)
{
	const struct transfer *s = find_transfer(ss, m->id);

	m->snapshot = s != NULL && (s->state == OFFERING || s->state == SENDING);
	if (!m->snapshot)
		return;
	m->snapshot_sent = chunks_bytes(s->chunks);
	m->snapshot_bytes = s->expected_bytes;
}
