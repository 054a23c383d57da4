/* Sorts unsent frames into priority classes (lanes). This file decodes each frame to choose its lane, so that senders
 * need not know about lanes.
 *
 * Known fault: A leader of seven nodes needs 256 kbit/s. On a slower link, a large write can occasionally delay
 * renewals by seconds, and `raftctl lock run` may stop its command. Raise its `--session-timeout`, or use fewer
 * nodes. */
#include "backlog.h"

#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../raft/raft.h"
#include "../codec.h"

#define SMALL_BYTES_MAX 4096u

/* ---- the lane of a frame ---- */

/* A follower rejects a heartbeat that refers to a log entry which has not arrived yet. So a heartbeat may overtake
 * other frames only if it refers to no entry. */
static enum lane lane_of_raft(const struct raft_msg *m)
{
	return m->kind == RAFT_MSG_APPEND && (m->n > 0 || m->pos.index != 0) ? LANE_ORDERED
	                                                                     : LANE_URGENT;
}

static enum lane lane_of_call(uint64_t id, size_t len)
{
	return (id & WIRE_ID_BULK) != 0 && len > SMALL_BYTES_MAX ? LANE_BULK : LANE_ORDERED;
}

static enum lane lane_of_message(const struct wire_message *m, size_t len)
{
	switch ((unsigned)m->type) {
	case FRAME_RAFT: return lane_of_raft(m->raft);
	case FRAME_REQUEST: return lane_of_call(m->request->id, len);
	case FRAME_REPLY: return lane_of_call(m->reply->id, len);
	case FRAME_SNAPSHOT:
	case FRAME_BACKUP_PART: return LANE_BULK;
	case FRAME_KEEP_ALIVE:
	case FRAME_KEEP_ALIVE_REPLY:
	case FRAME_STATUS_REQUEST:
	case FRAME_STATUS:
	case FRAME_MOUNT:
	case FRAME_ROOM:
	case FRAME_ADDRESSES:
	case FRAME_COMPARISON: return LANE_URGENT;
	default: return LANE_ORDERED;
	}
}

/* A frame that cannot be decoded goes into LANE_ORDERED. Such frames occur because a node also forwards frames that it
 * does not understand. */
static void choose_lane(struct waiting_frame *w)
{
	const struct frame f = frame_at(w->bytes);
	void *decoded = wire_get(&f, NULL);
	const struct wire_message m = {.type = (enum frame_type)f.type, .any = decoded};

	w->lane = decoded != NULL ? lane_of_message(&m, f.len) : LANE_ORDERED;
	w->is_append = decoded != NULL && f.type == FRAME_RAFT && m.raft->kind == RAFT_MSG_APPEND;
	w->is_heartbeat = w->is_append && m.raft->n == 0;
	w->after_index = w->is_append ? m.raft->pos.index : 0;
	free(decoded);
}

/* ---- adding and removing ---- */

void backlog_advance(struct backlog *b, struct waiting_frame *f, size_t n)
{
	rfs_check(n <= f->len - f->sent);
	b->bytes -= n;
	if (f->lane != LANE_URGENT)
		b->passed_bytes = f->lane == LANE_BULK ? 0 : b->passed_bytes + n;
	f->sent += n;
	if (f->sent < f->len)
		return;
	DL_DELETE(b->lanes[f->lane], f);
	free(f);
}

static void drop_frame(struct backlog *b, struct waiting_frame *f)
{
	backlog_advance(b, f, f->len - f->sent);
}

/* If the last frame in the queue for `f` is a heartbeat, drop it, because the new heartbeat `f` supersedes it. To
 * confirm reads, the leader sends heartbeats as fast as a majority responds. These heartbeats would otherwise pile up
 * on the link to a slow follower. */
static void replace_last_heartbeat(struct backlog *b, struct waiting_frame *f)
{
	struct waiting_frame *last = b->lanes[f->lane] != NULL ? b->lanes[f->lane]->prev : NULL;

	if (last == NULL || !last->is_heartbeat)
		return;
	f->added_ms = last->added_ms;
	drop_frame(b, last);
}

void backlog_add(struct backlog *b, const struct buf *frames, uint64_t now_ms)
{
	for (size_t at = 0; at < frames->len;) {
		const size_t len = FRAME_HEADER_BYTES + frame_at(frames->data + at).len;
		struct waiting_frame *f = mem_alloc(sizeof(*f) + len);

		rfs_check(len <= frames->len - at);
		*f = (struct waiting_frame){.number = ++b->n_added, .added_ms = now_ms, .len = len};
		memcpy(f->bytes, frames->data + at, len);
		choose_lane(f);
		if (f->is_heartbeat)
			replace_last_heartbeat(b, f);
		DL_APPEND(b->lanes[f->lane], f);
		b->bytes += len;
		at += len;
	}
}

uint64_t backlog_sent_index(const struct backlog *b, uint64_t last_index)
{
	const struct waiting_frame *f;

	DL_FOREACH (b->lanes[LANE_ORDERED], f)
		if (f->is_append)
			return f->after_index;
	return last_index;
}

void backlog_drop_appends(struct backlog *b)
{
	struct waiting_frame *f, *next;

	DL_FOREACH_SAFE (b->lanes[LANE_ORDERED], f, next)
		if (f->is_append)
			drop_frame(b, f);
}

void backlog_free(struct backlog *b)
{
	while (b->bytes > 0)
		drop_frame(b, backlog_oldest(b));
}

/* ---- choosing the next frame to send ---- */

struct waiting_frame *backlog_oldest(const struct backlog *b)
{
	struct waiting_frame *oldest = NULL;

	for (unsigned i = 0; i < LANES; i++)
		if (b->lanes[i] != NULL && (oldest == NULL || b->lanes[i]->number < oldest->number))
			oldest = b->lanes[i];
	return oldest;
}

bool backlog_is_congested(const struct backlog *b, uint64_t now_ms)
{
	return b->bytes > 0 && now_ms - backlog_oldest(b)->added_ms >= BACKLOG_CONGESTED_MS;
}

struct waiting_frame *backlog_next(const struct backlog *b, size_t turn_bytes)
{
	struct waiting_frame *urgent = b->lanes[LANE_URGENT], *ordered = b->lanes[LANE_ORDERED];

	if (ordered == NULL || b->passed_bytes >= turn_bytes)
		return backlog_oldest(b);
	return urgent != NULL && urgent->number < ordered->number ? urgent : ordered;
}
