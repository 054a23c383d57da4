/* Measures for how long the leader has not answered. */
#include "silence.h"

#include "../../base/minmax.h"

#define FROZEN_MS_MIN 1000u /* a turn that is this late shows that the process did not run */

static bool was_frozen(const struct silence *s, uint64_t now_ms)
{
	return s->turn_due_ms != 0 && now_ms >= s->turn_due_ms + FROZEN_MS_MIN;
}

void silence_note_request(struct silence *s, uint64_t now_ms)
{
	if (!s->is_waiting)
		s->waiting_since_ms = now_ms;
	s->is_waiting = true;
}

void silence_note_answer(struct silence *s)
{
	s->has_answered = true;
	s->is_waiting = false;
}

void silence_note_turn(struct silence *s, uint64_t now_ms, uint64_t due_ms)
{
	if (was_frozen(s, now_ms))
		s->waiting_since_ms = now_ms;
	s->turn_due_ms = due_ms != UINT64_MAX ? max_u64(due_ms, now_ms) : 0;
}

void silence_inherit(struct silence *s, uint64_t now_ms, uint64_t silent_ms)
{
	if (s->has_answered)
		return;
	s->has_answered = s->is_waiting = true;
	s->waiting_since_ms = now_ms - min_u64(silent_ms, now_ms);
}

uint64_t silence_ms(const struct silence *s, uint64_t now_ms)
{
	if (!s->has_answered)
		return UINT64_MAX;
	if (was_frozen(s, now_ms))
		return 0;
	return s->is_waiting ? now_ms - s->waiting_since_ms : 0;
}
