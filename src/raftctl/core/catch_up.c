/* Finds and shows the progress of a node that is catching up. */
#include "catch_up.h"

#include <stdio.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/log.h"
#include "../../client/health/tolerance.h"
#include "output.h"

#define FIRST_MS 1000u /* the delay before progress is shown for the first time */
/* How often the progress is printed: TERMINAL_MS applies to a terminal, and FILE_MS to a file or pipe. */
#define TERMINAL_MS 200u
#define FILE_MS     5000u

static bool is_receiving(const struct survey *s, raft_id id)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		for (size_t i = 0; n->reachable && i < n->status.n_reports; i++)
			if (wire_find_link(&n->status.reports[i], id).is_moving)
				return true;
	return false;
}

struct catch_up catch_up_of(const struct survey *s, raft_id id)
{
	const struct wire_status *st = view_members(s);
	const struct wire_member *m = survey_member_of(st, id);
	const struct survey_node *own = survey_answer_of(s, id);

	/* Find out whether some node is sending a Raft snapshot to node `id`. Check all nodes, because a leader that
	 * has stepped down still finishes its transfer. */
	for (size_t i = 0; i < s->n; i++) {
		const struct wire_member *to = survey_member_of(&s->nodes[i].status, id);

		if (to != NULL && to->snapshot && to->up)
			return (struct catch_up){true, to->snapshot_sent, to->snapshot_bytes,
			                         false};
	}
	if (m == NULL || st->leader_id == 0)
		return (struct catch_up){0};
	return (struct catch_up){false, own != NULL ? own->status.applied : m->match, st->commit,
	                         is_receiving(s, id)};
}

const char *catch_up_describe(const struct catch_up *c, char out[CATCH_UP_TEXT_BYTES])
{
	const size_t size = CATCH_UP_TEXT_BYTES;

	if (c->total == 0)
		(void)snprintf(out, size,
		               c->is_snapshot ? "receiving a snapshot" : "waiting for a leader");
	else if (!c->is_snapshot)
		(void)snprintf(out, size, "applied %llu of %llu log entries%s", ull(c->done),
		               ull(c->total), c->is_moving ? "; more are on the way" : "");
	else if (c->done >= c->total)
		(void)snprintf(out, size, "received %s", ctl_size(c->done).text);
	else
		(void)snprintf(out, size, "received %s of about %s (%u %%)", ctl_size(c->done).text,
		               ctl_size(c->total).text,
		               (unsigned)(100 * (double)c->done / (double)c->total));
	return out;
}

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
