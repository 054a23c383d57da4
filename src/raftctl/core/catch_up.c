/* Shows the progress of a node that is catching up. */
#include "catch_up.h"

#include <stdio.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/log.h"

#define FIRST_MS 1000u /* the delay before progress is shown for the first time */
/* How often the progress is printed: TERMINAL_MS applies to a terminal, and FILE_MS to a file or pipe. */
#define TERMINAL_MS 200u
#define FILE_MS     5000u

/* The state of the one terminal. */
static uint64_t next_ms;
static bool has_line; /* it shows a progress line now */

void ctl_show_catch_up(void *, raft_id id, const struct catch_up *progress)
{
	const uint64_t now_ms = clock_mono_ms();
	char text[CATCH_UP_TEXT_BYTES];

	if (progress == NULL) {
		if (has_line)
			(void)fputs("\x1b[K", stderr);
		has_line = false;
		next_ms = 0;
		return;
	}
	if (next_ms == 0)
		next_ms = now_ms + FIRST_MS;
	if (now_ms < next_ms)
		return;
	has_line = isatty(STDERR_FILENO) != 0;
	next_ms = now_ms + (has_line ? TERMINAL_MS : FILE_MS);
	(void)fprintf(stderr, "node %llu is catching up: %s%s", ull(id),
	              catch_up_describe(progress, text), has_line ? "\x1b[K\r" : "\n");
}
