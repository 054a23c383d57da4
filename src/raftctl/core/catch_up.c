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

void catch_up_show(struct catch_up_display *d, raft_id id, const struct catch_up *c)
{
	const uint64_t now_ms = clock_mono_ms();
	char text[CATCH_UP_TEXT_BYTES];

	if (d->next_ms == 0)
		d->next_ms = now_ms + FIRST_MS;
	if (now_ms < d->next_ms)
		return;
	d->has_line = isatty(STDERR_FILENO) != 0;
	d->next_ms = now_ms + (d->has_line ? TERMINAL_MS : FILE_MS);
	(void)fprintf(stderr, "node %llu is catching up: %s%s", ull(id), catch_up_describe(c, text),
	              d->has_line ? "\x1b[K\r" : "\n");
}

void catch_up_hide(struct catch_up_display *d)
{
	if (d->has_line)
		(void)fputs("\x1b[K", stderr);
	d->has_line = false;
}

void ctl_show_catch_up(void *ctl, raft_id id, const struct catch_up *progress)
{
	static struct catch_up_display display; /* of the one terminal */

	(void)ctl;
	if (progress != NULL) {
		catch_up_show(&display, id, progress);
		return;
	}
	catch_up_hide(&display);
	display = (struct catch_up_display){0};
}
