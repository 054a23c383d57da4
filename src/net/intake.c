/* Limits for incomplete frames of clients. A frame may need up to 8 MiB of memory, and there may be
 * thousands of clients. Therefore:
 *
 * - A frame must arrive within net_limits.frame_timeout_ms plus the time that it needs at
 *   64 kbit/s. So a write of 1 MiB may take more than two minutes.
 * - All incomplete frames together may use net_limits.frames_bytes_max. Above it, reading pauses on
 *   all these connections except the one with the oldest incomplete frame, so that one frame always
 *   makes progress. A connection that is not paused is then closed if it sends nothing for 2 s.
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
	bool unfinished =
	        c->caller == CALLER_CLIENT && c->state == CONN_READY && !c->paused && c->in.len > 0;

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
	l->unfinished_bytes += c->in.cap - c->counted;
	c->counted = c->in.cap;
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

	if (took_ms > c->limits->frame_timeout_ms + c->frame_bytes / FRAME_BYTES_PER_MS)
		conn_fail(c, -ETIMEDOUT,
		          "only %zu of %zu bytes of a frame were received within %u s", c->in.len,
		          c->frame_bytes, (unsigned)(took_ms / 1000));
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
