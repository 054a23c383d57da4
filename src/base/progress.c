/* Shows on the terminal how much of a long operation is done. */
#include "progress.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>
#include "clock.h"

#define EVERY_MS  200u
#define BAR_CELLS 24

void progress_format_bytes(uint64_t bytes, char *out, unsigned size)
{
	static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
	double v = (double)bytes;
	unsigned u = 0;

	for (; v >= 1024 && u < 4; u++)
		v /= 1024;
	(void)snprintf(out, size, u == 0 ? "%.0f %s" : "%.1f %s", v, units[u]);
}

void progress_begin(struct progress *p, const char *what, uint64_t total, bool bytes)
{
	if (p == NULL)
		return;
	*p = (struct progress){.what = what, .total = total, .bytes = bytes};
	p->began_ms = clock_mono_ms();
	p->terminal = isatty(STDERR_FILENO) != 0;
}

static void show_line(struct progress *p, uint64_t now)
{
	static const char full[] = "########################", none[] = "........................";
	uint64_t ms = now - p->began_ms > 0 ? now - p->began_ms : 1;
	double part = p->done < p->total ? (double)p->done / (double)p->total : 1;
	int cells = (int)(part * BAR_CELLS);
	char amount[32], rate[32];

	(void)fprintf(stderr, "\r%s", p->what);
	if (p->total > 0)
		(void)fprintf(stderr, " [%.*s%.*s] %3.0f %%", cells, full, BAR_CELLS - cells, none,
		              100 * part);
	progress_format_bytes(p->done, amount, sizeof(amount));
	progress_format_bytes(p->done * 1000 / ms, rate, sizeof(rate));
	if (p->bytes)
		(void)fprintf(stderr, "  %s  %s/s\x1b[K", amount, rate);
	else
		(void)fprintf(stderr, "  %" PRIu64 "\x1b[K", p->done);
	(void)fflush(stderr);
	p->shown = true;
}

void progress_set(struct progress *p, uint64_t done)
{
	uint64_t now;

	if (p == NULL)
		return;
	p->done = done;
	if (!p->terminal)
		return;
	now = clock_mono_ms();
	if (now - p->said_ms < EVERY_MS)
		return;
	p->said_ms = now;
	show_line(p, now);
}

uint64_t progress_end(struct progress *p)
{
	if (p == NULL)
		return 0;
	if (p->shown)
		(void)fprintf(stderr, "\r\x1b[K");
	p->shown = false;
	return clock_mono_ms() - p->began_ms;
}
