/* Describes the fault of a link in words. */
#include "fault_text.h"

void fault_text_put(const struct wire_link *report, struct buf *out)
{
	const bool is_present = report->is_present;

	switch (report->fault) {
	case WIRE_LINK_DROPS_LARGE:
		buf_printf(out, "%s large packets", is_present ? "drops" : "dropped");
		break;
	case WIRE_LINK_BREAKS:
		buf_printf(out, "%s breaking (at least %u times)", is_present ? "keeps" : "kept",
		           report->amount);
		break;
	case WIRE_LINK_LOSES:
		buf_printf(out, "%s packets (about %u %%)", is_present ? "loses" : "lost",
		           report->amount);
		break;
	case WIRE_LINK_SLOW:
		buf_printf(out, "%s too slow for its load (raftfs %s about %u kbit/s)",
		           is_present ? "is" : "was", is_present ? "gets" : "got", report->amount);
		break;
	case WIRE_LINK_GOOD:
	case WIRE_LINK_FAULTS:
	default: buf_printf(out, "%s a fault", is_present ? "has" : "had");
	}
	if (!is_present && report->age_s < 120)
		buf_printf(out, " until %u s ago", report->age_s);
	else if (!is_present)
		buf_printf(out, " until %u minutes ago", report->age_s / 60);
}
