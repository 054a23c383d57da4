/* Receives a snapshot from another node, and replaces this node's state by it. */
#include "receiver.h"

#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../base/no_room.h"
#include "../../raft/conf.h"
#include "../../store/scrub.h"

#define LOST_MS   5000u /* if the sender is silent for this long, another node may replace it */
#define REPORT_MS 250u  /* how often to report to all members that a snapshot is arriving */
/* After a snapshot has not fitted, the node ignores offers until 1/8 of the reserve more is free, or until a pause has
 * ended. Each such pause is twice as long as the last. */
#define GAIN_PART    8u
#define PAUSE_MS_MIN 5000u
#define PAUSE_MS_MAX 120000u
#define GROWTH_MAX   3u /* on disk, a snapshot takes at most this many times its bytes */

struct chunk {
	struct chunk *next;
	size_t len;
	[[gnu::counted_by(len)]] uint8_t bytes[];
};

/* The snapshot that is being received. */
struct incoming {
	struct replica_job job; /* writes one chunk */
	struct receiver *rv;
	raft_id from;
	struct raft_pos pos;
	uint64_t heard_ms, reported_ms;
	struct chunk *queue; /* received and not written yet */
	uint64_t expected;   /* the next chunk to receive */
	uint64_t written;    /* the next chunk to write */
	bool writing, abandoned, complete;

	/* used by the job */
	struct store_import *import;
	struct ancestry ancestry; /* of the complete snapshot */
	struct chunk *chunk;
	int rc;
	struct rfs_err err;
};

struct receiver {
	struct core *core;
	struct space *space;
	const struct peer_links *links;
	const struct store_opts *store_opts;
	receiver_admits_fn *admits;
	receiver_installed_fn *installed;
	void *ctx;
	struct incoming *in; /* NULL: none */
	uint64_t tried_bytes; /* so much room had the last snapshot */
	uint64_t received_bytes; /* of the last snapshot */
	uint64_t pause_ms, resume_ms; /* resume_ms 0: offers are welcome */
};

struct receiver *receiver_new(struct core *core, struct space *space, const struct peer_links *links,
                              const struct store_opts *store_opts, receiver_admits_fn *admits,
                              receiver_installed_fn *installed, void *ctx)
{
	struct receiver *rv = mem_zalloc(sizeof(*rv));

	rv->core = core;
	rv->space = space;
	rv->links = links;
	rv->store_opts = store_opts;
	rv->admits = admits;
	rv->installed = installed;
	rv->ctx = ctx;
	return rv;
}

/* ---- answers ---- */

static void send_ack(struct core *core, raft_id to, struct raft_pos pos,
                     enum wire_snapshot_state state, uint64_t next, bool sync)
{
	const struct wire_snapshot_ack ack = {.from = core_id(core),
	                                      .to = to,
	                                      .pos = pos,
	                                      .next = next,
	                                      .state = state,
	                                      .sync = sync};

	core_send(core, to,
	          &(struct wire_message){.type = FRAME_SNAPSHOT_ACK, .snapshot_ack = &ack});
}

static void ack_sender(const struct incoming *in, enum wire_snapshot_state state)
{
	send_ack(in->rv->core, in->from, in->pos, state, in->written, false);
}

/* A witness's snapshot is tiny, and a new leader may need the witness for its first commit. */
static bool sender_is_lost(const struct incoming *in)
{
	const struct core *core = in->rv->core;

	return core_now_ms(core) - in->heard_ms >= LOST_MS ||
	       (core_is_witness(core) && core_status(core).leader != in->from);
}

/* While this node receives a snapshot, tell this to the other members, so that a new leader does
 * not send another one. */
static void report_transfer(struct incoming *in)
{
	struct core *core = in->rv->core;
	raft_id ids[3 * RAFT_MEMBERS_MAX];
	size_t n = raft_conf_members(core_conf(core), ids);
	uint64_t now = core_now_ms(core);

	if (now - in->reported_ms < REPORT_MS || sender_is_lost(in))
		return;
	in->reported_ms = now;
	for (size_t i = 0; i < n; i++)
		if (ids[i] != core_id(core) && ids[i] != in->from)
			send_ack(core, ids[i], in->pos, WIRE_SNAPSHOT_BUSY, 0, false);
}

/* ---- abandoning a snapshot ---- */

/* Free the snapshot that is being received. If a job is writing a chunk, chunk_written() does
 * it. */
static void abandon(struct incoming *in)
{
	struct chunk *c, *next;

	in->abandoned = true;
	if (in->writing)
		return;
	rfs_check(in->rv->in == in);
	in->rv->in = NULL;
	store_import_abandon(in->import);
	ancestry_free(&in->ancestry);
	LL_FOREACH_SAFE(in->queue, c, next)
	free(c);
	free(in);
}

static void pause_for_room(struct receiver *rv)
{
	rv->pause_ms = clamp_u64(PAUSE_MS_MIN, 2 * rv->pause_ms, PAUSE_MS_MAX);
	rv->resume_ms = core_now_ms(rv->core) + rv->pause_ms;
	space_note_snapshot(rv->space, false);
}

static void end_pause_if_due(struct receiver *rv)
{
	const struct disk_level disk = space_level(rv->space);

	/* If less is free than the snapshot can explain, something else has filled the disk, and may free it again. */
	rv->tried_bytes = min_u64(rv->tried_bytes, disk.free_bytes + GROWTH_MAX * rv->received_bytes);
	if (core_now_ms(rv->core) < rv->resume_ms &&
	    disk.free_bytes <= rv->tried_bytes + disk.reserve_bytes / GAIN_PART)
		return;
	rv->resume_ms = 0;
	space_note_snapshot(rv->space, true);
}

/* The leader offers another snapshot later. */
static void abandon_after_error(struct incoming *in, const struct rfs_err *err)
{
	log_error("snapshot of entry %llu from node %llu abandoned: %s", ull(in->pos.index),
	          ull(in->from), err->msg);
	if (is_no_room(err->code))
		pause_for_room(in->rv);
	ack_sender(in, WIRE_SNAPSHOT_USELESS);
	abandon(in);
}

void receiver_free(struct receiver *rv)
{
	if (rv->in != NULL)
		abandon(rv->in);
	rfs_check(rv->in == NULL);
	free(rv);
}

bool receiver_is_busy(const struct receiver *rv)
{
	return rv->in != NULL;
}

bool receiver_waits_for_state(const struct receiver *rv)
{
	return rv->in != NULL && rv->in->complete;
}

/* ---- chunks ---- */

/* Write a chunk of the snapshot. in->rc is 1 after the last chunk, 0 after others, or an error. */
static void write_chunk(struct replica_job *job)
{
	struct incoming *in = (struct incoming *)job;
	const struct replica_shell *sh = core_shell(in->rv->core);

	in->rc = 0;
	if (in->import == NULL)
		in->rc = sh->store_import(sh->ctx, in->rv->store_opts, &in->import, &in->err);
	if (in->rc == 0)
		in->rc = store_import_chunk(in->import, in->chunk->bytes, in->chunk->len, &in->err);
	if (in->rc != 1)
		return;
	in->ancestry = store_import_take_ancestry(in->import);
	in->rc = store_import_finish(in->import, &in->err);
	in->import = NULL;
	if (in->rc == 0)
		in->rc = 1;
}

static void chunk_written(struct replica_job *job);

static void write_next(struct incoming *in)
{
	if (in->writing || in->complete || in->queue == NULL)
		return;
	in->chunk = in->queue;
	LL_DELETE(in->queue, in->chunk);
	in->writing = true;
	core_start_job(in->rv->core, &in->job, REPLICA_JOB_WRITE, write_chunk, chunk_written);
}

static void chunk_written(struct replica_job *job)
{
	struct incoming *in = (struct incoming *)job;

	rfs_check(in->writing && in->written < in->expected);
	in->writing = false;
	free(in->chunk);
	if (in->abandoned || core_is_inactive(in->rv->core)) {
		abandon(in);
	} else if (in->rc == 1) {
		log_info("snapshot of entry %llu from node %llu is complete", ull(in->pos.index),
		         ull(in->from));
		in->complete = true;
	} else if (in->rc == 0) {
		in->written++;
		ack_sender(in, WIRE_SNAPSHOT_WANTS);
		write_next(in);
	} else {
		abandon_after_error(in, &in->err);
	}
}

/* ---- messages ---- */

/* Other parts expect the applied index to rise, even when a damaged store is replaced. */
static enum raft_snapshot_fate fate_of(const struct receiver *rv, struct raft_pos pos)
{
	return pos.index > core_applied(rv->core) ? raft_snapshot_fate(core_raft(rv->core), pos)
	                                          : RAFT_SNAPSHOT_USELESS;
}

static bool is_from_leader(const struct receiver *rv, const struct wire_snapshot *s)
{
	struct raft_status st = core_status(rv->core);

	return s->term == st.term && s->from == st.leader;
}

/* Handle the offer of a snapshot while no snapshot is being received. */
static void handle_offer(struct receiver *rv, const struct wire_snapshot *s)
{
	struct raft_status st = core_status(rv->core);
	/* A former leader may finish sending a snapshot, but not begin to send one. */
	bool led_before = !is_from_leader(rv, s) && s->term <= st.term && st.leader != 0;

	rfs_check(rv->in == NULL);
	if (led_before || fate_of(rv, s->pos) == RAFT_SNAPSHOT_USELESS) {
		send_ack(rv->core, s->from, s->pos, WIRE_SNAPSHOT_USELESS, 0, false);
		return;
	}
	if (!is_from_leader(rv, s) || rv->resume_ms != 0)
		return;
	rv->tried_bytes = space_level(rv->space).free_bytes;
	rv->received_bytes = 0;
	log_info("snapshot of entry %llu offered by node %llu: receiving it", ull(s->pos.index),
	         ull(s->from));
	rv->in = mem_zalloc(sizeof(*rv->in));
	rv->in->rv = rv;
	rv->in->from = s->from;
	rv->in->pos = s->pos;
}

/* Handle a message about another snapshot than the one that is being received. */
static void handle_other(struct receiver *rv, const struct wire_snapshot *s)
{
	struct incoming *in = rv->in;

	if (in->from != s->from && !sender_is_lost(in)) {
		send_ack(rv->core, s->from, in->pos, WIRE_SNAPSHOT_BUSY, 0, false);
	} else if (is_from_leader(rv, s)) {
		log_info("snapshot of entry %llu from node %llu abandoned: node %llu offers "
		         "another one",
		         ull(in->pos.index), ull(in->from), ull(s->from));
		abandon(in);
	}
}

static void handle_chunk(struct incoming *in, const struct wire_snapshot *s)
{
	struct chunk *c;

	/* Ignore other chunks than the next one: the sender sends missing chunks again. */
	if (s->seq != in->expected || in->complete)
		return;
	c = mem_alloc(sizeof(*c) + s->len);
	c->len = s->len;
	in->rv->received_bytes += s->len;
	memcpy(c->bytes, s->data, s->len);
	LL_APPEND(in->queue, c);
	in->expected++;
	write_next(in);
}

void receiver_handle(struct receiver *rv, const struct wire_snapshot *s)
{
	bool is_offer = s->data == NULL;
	struct incoming *in = rv->in;

	if (in != NULL &&
	    (in->from != s->from || in->pos.index != s->pos.index || in->pos.term != s->pos.term))
		handle_other(rv, s);
	if (rv->in == NULL && is_offer && core_status(rv->core).role == RAFT_FOLLOWER)
		handle_offer(rv, s);
	in = rv->in;
	if (in == NULL || in->abandoned || in->from != s->from || in->pos.index != s->pos.index)
		return;
	in->heard_ms = core_now_ms(rv->core);
	if (is_offer)
		send_ack(rv->core, in->from, in->pos, WIRE_SNAPSHOT_WANTS, in->expected, true);
	else
		handle_chunk(in, s);
}

/* ---- installation ---- */

static int report_installed(struct receiver *rv, struct raft_pos pos, bool was_damaged,
                            struct rfs_err *err)
{
	const struct replica_shell *sh = core_shell(rv->core);
	struct raft_event ev = {.kind = RAFT_EV_SNAPSHOT_INSTALLED, .snapshot = {.pos = pos}};
	struct raft_conf conf = {0};
	struct raft_pos at;
	const void *bytes;
	size_t len;

	store_get_membership(core_store(rv->core), &at, &bytes, &len);
	if (at.index != 0) {
		if (!raft_conf_decode(&conf, bytes, len))
			return rfs_err_set(
			        err, RFS_ECORRUPT,
			        "the membership configuration in the snapshot is not valid");
		ev.snapshot.conf = &conf;
		ev.snapshot.conf_index = at.index;
	} else if (was_damaged) { /* the node may have started without a configuration */
		if (sh->founders(sh->ctx, &conf, err) != 0)
			return err->code;
		ev.snapshot.conf = &conf;
	}
	rfs_check(core_step(rv->core, ev) == 0); /* raft_snapshot_fate() allowed it */
	rv->installed(rv->ctx, at.index != 0 ? &conf : NULL);
	return 0;
}

/* After `raftctl recover`, the log and the store may have changes that the recovered node lacks. */
static bool leaves_epoch(struct raft_pos own, struct raft_pos pos)
{
	return own.index != 0 && raft_has_recovery_between(own.term, pos.term);
}

static int keep_store_of_old_epoch(struct receiver *rv, struct raft_pos pos, struct rfs_err *err)
{
	struct store *store = core_store(rv->core);

	if (!leaves_epoch(store_applied(store), pos))
		return 0;
	log_warn("the cluster was recovered from another node; this node keeps its old store as store.replaced-TIME");
	return store_keep_when_replaced(store, err);
}

static int install_snapshot(struct receiver *rv, struct raft_pos pos, enum raft_snapshot_fate fate,
                            struct rfs_err *err)
{
	const bool was_damaged = core_damage(rv->core) != NULL;
	int rc = was_damaged ? 0 : keep_store_of_old_epoch(rv, pos, err);
	struct raft_pos applied;

	if (rc == 0)
		rc = core_replace_store(rv->core, err);
	if (rc != 0)
		return rc;
	applied = store_applied(core_store(rv->core));
	if (applied.index != pos.index || applied.term != pos.term)
		return rfs_err_set(err, RFS_ECORRUPT,
		                   "the installed snapshot ends at another log entry than its "
		                   "sender reported");
	if (fate == RAFT_SNAPSHOT_DROP_LOG)
		rc = wal_reset(core_wal(rv->core), pos, err);
	return rc == 0 ? report_installed(rv, pos, was_damaged, err) : rc;
}

void receiver_work(struct receiver *rv, bool may_leave_epoch)
{
	struct incoming *in = rv->in;
	enum raft_snapshot_fate fate;
	struct rfs_err err = {0};

	if (rv->resume_ms != 0)
		end_pause_if_due(rv);
	if (in == NULL || in->abandoned)
		return;
	fate = fate_of(rv, in->pos);
	if (fate == RAFT_SNAPSHOT_USELESS) {
		log_info(
		        "snapshot of entry %llu from node %llu abandoned: the log has received the "
		        "missing entries",
		        ull(in->pos.index), ull(in->from));
		ack_sender(in, WIRE_SNAPSHOT_USELESS);
		abandon(in);
		return;
	}
	if (peer_links_is_receiving(rv->links, in->from))
		in->heard_ms = core_now_ms(rv->core);
	report_transfer(in);
	if (!may_leave_epoch && leaves_epoch(core_status(rv->core).last, in->pos))
		return;
	if (!in->complete || core_store_is_held(rv->core) ||
	    core_status(rv->core).role != RAFT_FOLLOWER)
		return;
	/* Log compaction and recovery expect the store not to be ahead of the log on disk. */
	if (fate == RAFT_SNAPSHOT_KEEP_LOG && core_status(rv->core).durable < in->pos.index)
		return;
	rfs_check(!in->writing && in->pos.index > core_applied(rv->core));
	if (!leaves_epoch(store_applied(core_store(rv->core)), in->pos) &&
	    !rv->admits(rv->ctx, in->from, &in->ancestry)) {
		(void)rfs_err_set(&err, RFS_EPROTO, "it would overwrite changes that it lacks");
		abandon_after_error(in, &err);
	} else if (install_snapshot(rv, in->pos, fate, &err) == 0) {
		rv->pause_ms = 0;
		ack_sender(in, WIRE_SNAPSHOT_INSTALLED);
		abandon(in);
	} else if (is_no_room(err.code) && core_store(rv->core) != NULL &&
	           core_applied(rv->core) < in->pos.index) {
		abandon_after_error(in, &err);
	} else {
		core_fail(rv->core, &err);
	}
}
