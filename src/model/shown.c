/* Formats sizes and dates. */
#include "shown.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "../base/progress.h"
#include "../base/time_zone.h"
#include "when.h"

struct shown_size shown_size(uint64_t bytes)
{
	struct shown_size size;

	progress_format_bytes(bytes, size.text, sizeof(size.text));
	return size;
}

struct shown_date shown_date(int64_t at_s)
{
	struct shown_date date;

	(void)when_format_utc(at_s, date.text);
	return date;
}

struct shown_date shown_local_date(int64_t date_ns)
{
	struct shown_date date;
	size_t n;

	static_assert(sizeof(date.text) >= WHEN_TEXT_BYTES, "a local date fits");
	n = strlen(when_format_local(date_ns, date.text));
	/* Scripts get the same text as with TZ=UTC. They have the warning on standard error. */
	if (time_zone_unknown_name() != NULL && isatty(STDOUT_FILENO))
		(void)snprintf(date.text + n, sizeof(date.text) - n, "%s", time_zone_suffix());
	return date;
}
