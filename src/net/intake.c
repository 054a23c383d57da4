/* Limits for incomplete frames of clients. A frame may need up to 8 MiB of memory, and there may be
 * thousands of clients. Therefore:
 *
 * - A client must not be silent for net_limits.frame_timeout_ms in the middle of a frame.
 * - All incomplete frames together may use net_limits.frames_bytes_max. Above it, reading pauses on
 *   all these connections except the one with the oldest incomplete frame, so that one frame always
 *   makes progress. A connection that is not paused is then closed if it sends nothing for 2 s,
 *   or if its frame takes frame_timeout_ms longer than it would at 64 kbit/s.
 *
 * Other nodes are exempt: they are few, and must not wait for clients. Connections before their
 * hello are exempt, too: their frames are short (HELLO_BYTES_MAX) and have their own timeout. */
#include <errno.h>
#include <utlist.h>
#include "conn_priv.h"

#define FRAME_BYTES_PER_MS 8u
#define SILENT_MS_MAX      2000u

static bool memory_is_used_up(const struct net_listener *l)
{
	return l->unfinished_bytes > l->limits->frames_bytes_max;
}

void intake_note(struct net_conn *c, bool took)
{
	struct net_listener *l = c->listener;
	const size_t pieces_bytes = pacer_incomplete_bytes(&c->pacer);
	bool unfinished = c->caller == CALLER_CLIENT && c->state == CONN_READY && !c->paused &&
	                  c->in.len + pieces_bytes > 0;

	if (took || !unfinished)
		listener_forget_frame(c);
	if (!unfinished)
		return;
	c->frame_read_ms = uv_now(c->loop);
	if (!c->unfinished) {
		c->unfinished = true;
		c->frame_ms = c->frame_read_ms;
		DL_APPEND2(l->unfinished, c, unfinished_prev, unfinished_next);
	}
	l->unfinished_bytes += c->in.cap + pieces_bytes - c->counted;
	c->counted = c->in.cap + pieces_bytes;
	if (memory_is_used_up(l) && l->unfinished != c) {
		c->starved = true;
		conn_read_off(c);
	}
}

/* Whether there is memory to read more from a client. Its receive buffer may then double. */
static bool has_room_for(const struct net_listener *l, const struct net_conn *c)
{
	return l->unfinished == c ||
	       l->unfinished_bytes + c->counted <= l->limits->frames_bytes_max;
}

static void check_frame_timeout(struct net_conn *c, uint64_t now_ms)
{
	uint64_t took_ms = now_ms - c->frame_ms, silent_ms = now_ms - c->frame_read_ms;
	const size_t bytes = c->frame_bytes + pacer_incomplete_bytes(&c->pacer);

	if (silent_ms > c->limits->frame_timeout_ms ||
	    (memory_is_used_up(c->listener) &&
	     took_ms > c->limits->frame_timeout_ms + bytes / FRAME_BYTES_PER_MS))
		conn_fail(c, -ETIMEDOUT,
		          "only a part of a frame was received within %u s",
		          (unsigned)(took_ms / 1000));
	else if (silent_ms > SILENT_MS_MAX && memory_is_used_up(c->listener))
		conn_fail(c, RFS_EBUSYLIMIT,
		          "the client sent no more data of an incomplete frame for %u s, and other "
		          "clients need the memory",
		          (unsigned)(silent_ms / 1000));
}

bool intake_check(struct net_conn *c, uint64_t now_ms)
{
	if (!c->starved) {
		check_frame_timeout(c, now_ms);
		return false;
	}
	if (!has_room_for(c->listener, c))
		return false;
	c->starved = false;
	c->frame_ms += now_ms - c->frame_read_ms; /* exclude the pause from the frame's timeout */
	c->frame_read_ms = now_ms;
	return true;
}
