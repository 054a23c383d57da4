/* Finds the present contents that a plan removes or overwrites, and that the history will not keep. */
#include <stdlib.h>
#include <string.h>
#include "../core/survey.h"
#include "../keys/point.h"
#include "modes.h"
#include "undo.h"

#define SURVEY_MS 2000u
#define GRACE_MS  200u

/* The nodes do not say whether an update changes the contents or only attributes. If they could not read
 * the old contents, these are the present ones. */
static bool ends_contents(const struct undo_step *step)
{
	const struct undo_file *f = step->name->file, *old = step->old;

	if (S_ISDIR(f->attr.mode))
		return false;
	if (step->kind == RESTORE_UPDATE)
		return old->attr.size != f->attr.size || (old->attr.mtime_ns != f->attr.mtime_ns &&
		                                          old->verdict.bytes >= old->attr.size);
	return step->kind == RESTORE_REMOVE && f->twin == NULL && f->n_names >= f->attr.nlink;
}

/* Why the history keeps no file at all, if the plan ends so many bytes. */
static const char *find_shortage(const struct undo *u, uint64_t bytes)
{
	const struct survey *s;
	const char *why = NULL;
	uint64_t bytes_max = u->history.bytes_max;

	if (u->history.is_full)
		return "the history is full";
	s = ctl_survey(u->ctl, SURVEY_MS, GRACE_MS);
	for (size_t i = 0; i < s->n; i++) {
		const struct wire_status *st = &s->nodes[i].status;

		if (!s->nodes[i].reachable || st->leader_id != st->node_id)
			continue;
		if (ctl_disk_is_full(st))
			why = "the disks are nearly full";
		if (st->history.bytes_max != 0)
			bytes_max = st->history.bytes_max;
	}
	ctl_surveys_end(u->ctl);
	return why == NULL && bytes > bytes_max ? "these files are more than the history can hold"
	                                        : why;
}

static const char *find_reason(const struct undo *u, const struct undo_step *step)
{
	const struct undo_file *f = step->name->file;
	char *key = undo_path(step->name);
	const char *why =
	        past_find_loss(u->ctl, u->rights.table, u->history.mode, key, f->attr.size);

	free(key);
	if (why != NULL)
		return why;
	return undo_vanishes(f) ? "files that are owned or have a time to live are not brought back"
	                        : NULL;
}

void undo_find_losses(struct undo *u, bool has_snapshot)
{
	struct undo_step *const end = u->steps + u->n_steps;
	const char *shortage;
	uint64_t bytes = 0;

	for (struct undo_step *step = u->steps; step < end; step++) {
		const uint64_t size = step->name->file->attr.size;

		if (!ends_contents(step))
			continue;
		step->loss = find_reason(u, step);
		step->needs_force = ctl_is_too_large_to_keep(u->ctl, size) ||
		                    (step->loss != NULL && !undo_vanishes(step->name->file));
		bytes += step->loss == NULL ? size : 0;
	}
	shortage = bytes > 0 && !has_snapshot ? find_shortage(u, bytes) : NULL;
	for (struct undo_step *step = u->steps; shortage != NULL && step < end; step++)
		if (step->loss == NULL && ends_contents(step) && step->name->file->attr.size > 0)
			step->loss = shortage;
}
