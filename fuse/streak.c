/* Implements streak.h. */
#include "streak.h"

void streak_note_request(struct streak *s, pid_t tid, uint64_t now_ns)
{
	if ((tid != 0 && tid != s->tid) || now_ns - s->last_ns > STREAK_GAP_NS)
		streak_end(s);
	if (tid == 0)
		return;
	s->tid = tid;
	s->last_ns = now_ns;
	s->requests++;
}

bool streak_begin_sharing(struct streak *s)
{
	if (s->requests < STREAK_REQUESTS_MIN || s->last_ns < s->pause_end_ns)
		return false;
	s->shared_at = s->requests;
	return true;
}

void streak_end(struct streak *s)
{
	if (streak_is_sharing(s)) {
		if (s->pause_ns == 0 || s->requests - s->shared_at >= STREAK_SHORT)
			s->pause_ns = STREAK_PAUSE_MIN_NS;
		else if (s->pause_ns < STREAK_PAUSE_MAX_NS)
			s->pause_ns *= 2;
		s->pause_end_ns = s->last_ns + s->pause_ns;
	}
	s->requests = s->shared_at = 0;
}
