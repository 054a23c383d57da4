/* Finds the present contents that a plan removes or overwrites, and that the history will not keep. */
#include <stdlib.h>
#include <string.h>
#include "../../model/key_table.h"
#include "../core/survey.h"
#include "../keys/point.h"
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

static enum past_mode find_mode(const struct undo *u, const struct undo_name *name)
{
	const struct access_table *t = u->rights.table;
	char *text = undo_path(name);
	const struct fs_str path = fs_str_of(text);
	struct fs_str in_table;
	const bool is_in_table = key_table_has_path(path, &in_table);
	enum past_mode mode = u->history.mode;
	uint32_t len = 0;

	for (const struct access_dir *d = t->dirs; d < t->dirs + t->n_dirs && mode != PAST_OFF;
	     d++) {
		if (d->history == PAST_INHERIT || (d->path.len < len && d->history != PAST_OFF) ||
		    !(is_in_table ? key_table_is_within(in_table, d->path)
		                  : key_path_is_within(path, d->path)))
			continue;
		mode = d->history;
		len = d->path.len;
	}
	free(text);
	return mode;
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
	const enum past_mode mode = find_mode(u, step->name);

	if (ctl_is_too_large_to_keep(u->ctl, f->attr.size))
		return u->ctl->keeps_large ? "the history does not keep files above 1.5 MiB"
		                           : "the history does not keep files above 1 MiB";
	if (mode == PAST_OFF)
		return "the history is off in this directory";
	if (mode == PAST_METADATA && f->attr.size > 0)
		return "the history keeps only metadata in this directory";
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
