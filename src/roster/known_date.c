/* Decides whether a node accepts the date on its host's clock. */
#include "known_date.h"

static bool has_stayed_behind(struct known_date *d, int64_t clock_s, uint64_t now_ms)
{
	if (clock_s < KNOWN_DATE_MIN_S && d->date_s >= KNOWN_DATE_MIN_S) {
		d->accept_at_ms = 0;
		return false;
	}
	if (d->accept_at_ms == 0)
		d->accept_at_ms =
		        now_ms + (d->has_accepted ? KNOWN_DATE_STEP_MS : KNOWN_DATE_BOOT_MS);
	return now_ms >= d->accept_at_ms;
}

int64_t known_date_update(struct known_date *d, int64_t clock_s, uint64_t now_ms)
{
	int64_t counted_s;

	if (d->at_ms == 0)
		d->at_ms = now_ms;
	counted_s = d->date_s + (int64_t)((now_ms - d->at_ms) / 1000);
	if (clock_s < counted_s - KNOWN_DATE_SLACK_S && !has_stayed_behind(d, clock_s, now_ms))
		return counted_s;
	*d = (struct known_date){.date_s = clock_s, .at_ms = now_ms, .has_accepted = true};
	return clock_s;
}
