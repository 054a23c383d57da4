#include "clock_offset.h"

/* Later dates are not plausible, and could overflow the differences. */
#define DATE_MS_MAX (INT64_MAX / 2)

void clock_offset_add_reply(struct clock_offset *offset, const struct survey_node *n)
{
	const uint64_t date_ms = n->status.date_ms;
	const bool was_set_back = n->answered_date_ms < n->asked_date_ms;
	int64_t min_ms, max_ms;

	if (!n->reachable || date_ms == 0 || date_ms > DATE_MS_MAX || was_set_back)
		return;
	/* All three dates are rounded down to milliseconds, so each difference can be off by one. */
	min_ms = (int64_t)date_ms - (int64_t)n->answered_date_ms - 1;
	max_ms = (int64_t)date_ms - (int64_t)n->asked_date_ms + 1;
	if (!offset->is_known || min_ms > offset->max_ms || max_ms < offset->min_ms)
		*offset = (struct clock_offset){true, min_ms, max_ms};
	if (min_ms > offset->min_ms)
		offset->min_ms = min_ms;
	if (max_ms < offset->max_ms)
		offset->max_ms = max_ms;
}

int64_t clock_offset_proven_ms(const struct clock_offset *offset)
{
	if (offset->min_ms > 0)
		return offset->min_ms;
	return offset->max_ms < 0 ? -offset->max_ms : 0;
}

void clock_offset_describe(const struct clock_offset *offset, struct buf *out)
{
	const long long min_ms = offset->min_ms, max_ms = offset->max_ms;

	if (!offset->is_known)
		buf_printf(out, "has not sent its time");
	else if (min_ms > 0)
		buf_printf(out, "is %lld to %lld ms ahead", min_ms, max_ms);
	else if (max_ms < 0)
		buf_printf(out, "is %lld to %lld ms behind", -max_ms, -min_ms);
	else
		buf_printf(out, "is within %lld ms", max_ms > -min_ms ? max_ms : -min_ms);
}
