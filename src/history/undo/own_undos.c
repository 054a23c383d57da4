/* The history does not record which commands were undos, so this file guesses. A later command of raftctl counts as an
 * undo of a job (a script or terminal) if each of its changes does one of two things:
 * - It removes a file that the job had created.
 * - It gives a file that the job had changed an mtime from before the job's end. */
#include <stdlib.h>
#include <string.h>
#include "../../base/hash.h"
#include "../../base/mem.h"
#include "undo_priv.h"

struct job_change {
	uint64_t from; /* the history point before the job first changed the name */
	bool was_made; /* the job being undone created the name */
};

struct job_name {
	struct job_change change;
	UT_hash_handle hh;
	char path[];
};

struct undo_search {
	const struct history_found *job;
	struct job_name *names;
	uint64_t job_end; /* the history point after the job's last change */
	struct history_found *out;
	size_t cap;
};

static void note_name(struct undo_search *s, const char *path, uint64_t from, bool was_made)
{
	struct job_name *name;

	HASH_FIND_STR(s->names, path, name);
	if (name == NULL) {
		name = mem_zalloc(sizeof(*name) + strlen(path) + 1);
		memcpy(name->path, path, strlen(path));
		HASH_ADD_STR(s->names, path, name);
	}
	name->change.from = from;
	name->change.was_made |= was_made;
}

static int note_command(const struct history_group *g, void *search)
{
	struct undo_search *s = search;

	for (size_t i = 0; i < g->n_lines && g->stamp.job == s->job->stamp.job; i++) {
		note_name(s, g->lines[i].path, g->lines[i].from, g->lines[i].before.ino == 0);
		s->job_end = g->to > s->job_end ? g->to : s->job_end;
		note_name(s, g->lines[i].old_path, g->lines[i].from, false);
	}
	return 0;
}

/* Look up whether the job being undone has changed or created `path`, or a directory above it. The result's `from` is
 * the history point before the first such change, or 0 if there was none. */
static struct job_change find_change(const struct undo_search *s, const char *path)
{
	struct job_change all = {0};
	struct job_name *name;

	for (size_t len = strlen(path); len > 0; len--) {
		if (path[len] != '\0' && path[len] != '/')
			continue;
		HASH_FIND(hh, s->names, path, len, name);
		if (name != NULL && (all.from == 0 || name->change.from < all.from))
			all.from = name->change.from;
		all.was_made |= name != NULL && name->change.was_made;
	}
	return all;
}

static bool is_undo(const struct undo_search *s, const struct history_group *g)
{
	bool is = fs_str_cmp(g->stamp.program, FS_STR("raftctl")) == 0;

	for (const struct history_line *line = g->lines; is && line < g->lines + g->n_lines;
	     line++) {
		const struct job_change change = find_change(s, line->path);

		is = change.from != 0 &&
		     (line->after.ino == 0 ? change.was_made
		                           : line->after.mtime_ns <= s->job->span.last_ns);
	}
	return is;
}

static int take_undo(const struct history_group *g, void *search)
{
	struct undo_search *s = search;
	struct history_found *out = s->out;

	if (g->first_index <= s->job->span.last || !is_undo(s, g))
		return 0;
	out->lines = mem_grow(out->lines, &s->cap, out->n + g->n_lines, sizeof(*out->lines));
	for (const struct history_line *line = g->lines; line < g->lines + g->n_lines; line++) {
		/* If the earlier undo has renamed a directory back, it has not restored the files inside. They should
		 * still be as the job left them. So compare them with the end of the job. */
		const bool is_moved_dir =
		        line->verb == HISTORY_RENAMED && S_ISDIR(line->after.mode);

		out->lines[out->n++] =
		        (struct history_line){line->verb,
		                              mem_strdup(line->path),
		                              mem_strdup(line->path),
		                              .from = find_change(s, line->path).from,
		                              .to = is_moved_dir ? s->job_end : line->to,
		                              .after = line->after};
	}
	return 0;
}

static int compare_lines(const void *first, const void *second)
{
	const struct history_line *a = first, *b = second;
	const int order = strcmp(a->path, b->path);

	return order != 0 ? order : (a->to > b->to) - (a->to < b->to);
}

int undo_find_earlier_undos(struct undo *u)
{
	const struct history_found *job = &u->part;
	struct history_found *out = &u->undos;
	struct undo_search s = {job, .out = out};
	int rc = history_read_groups(
	        u->cluster, &(struct history_query){"", job->span.first - 1, .to = job->span.last},
	        note_command, &s);
	struct job_name *name = s.names, *next;

	if (rc == 0)
		rc = history_read_groups(
		        u->cluster, &(struct history_query){"", job->span.last, .to = PAST_NOW},
		        take_undo, &s);
	if (out->n > 0)
		qsort(out->lines, out->n, sizeof(*out->lines), compare_lines);
	HASH_CLEAR(hh, s.names);
	for (; name != NULL; name = next) {
		next = name->hh.next;
		free(name);
	}
	return rc == 0 ? 0 : cluster_explain_history(u->cluster, "history", rc, false, &u->failure);
}
