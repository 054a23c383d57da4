/* Collects changes up to a pause, lets links.c join them, and sums up each group in lines. */
#include "groups.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../../base/mem.h"
#include "links.h"

/* If there is no pause, groups end after so many changes, so that the memory is limited. */
#define EDITS_MAX 500000u

struct past_grouper {
	const char *key;
	bool has_scratch;
	past_group_cb *cb;
	void *ctx;
	struct past_edit **edits;
	size_t n, cap;
	int64_t oldest_ns; /* of the edits that an older one could join; INT64_MAX: there is none */
};

#define ORDER(a, b) (((a) > (b)) - ((a) < (b)))

const char *past_verb_name(enum past_verb verb)
{
	static const char *const names[] = {
	        [PAST_CREATED] = "created", [PAST_CHANGED] = "changed",
	        [PAST_REMOVED] = "removed", [PAST_ATTRIBUTES] = "attributes",
	        [PAST_RENAMED] = "renamed", [PAST_MOVED_AWAY] = "renamed"};

	return names[verb];
}

bool past_group_has(const struct past_group *g, uint64_t index)
{
	for (size_t i = 0; i < g->n_indexes; i++)
		if (g->indexes[i] == index)
			return true;
	return false;
}

/* ---- the lines of a group ---- */

int past_path_cmp(const char *a, const char *b)
{
	for (; *a == *b && *a != '\0'; a++)
		b++;
	if (*a == '\0' || *b == '\0' || (*a != '/' && *b != '/'))
		return ORDER((unsigned char)*a, (unsigned char)*b);
	return *a == '/' ? -1 : 1;
}

static bool is_below(const char *path, const char *dir)
{
	const size_t n = strlen(dir);

	return strncmp(path, dir, n) == 0 && path[n] == '/';
}

/* Sum up the edits of one name, the oldest first. Returns false if the name has come and gone. */
static bool sum_up_name(struct past_edit **edits, size_t n, struct past_line *line)
{
	const struct past_change *first = &edits[0]->c, *last = &edits[n - 1]->c;

	*line = (struct past_line){PAST_ATTRIBUTES,     last->path.p,   first->old_path.p,
	                           .from = first->from, .to = last->to, .before = first->before,
	                           .after = last->after};
	for (size_t i = 0; i < n; i++) {
		line->is_sampled |= past_edit_is_busy(edits[i]);
		if (!past_edit_keeps_contents(edits[i]))
			line->verb = PAST_CHANGED;
	}
	if (line->before.ino == 0 || line->after.ino == 0)
		line->verb = line->before.ino == 0 ? PAST_CREATED : PAST_REMOVED;
	return line->before.ino != 0 || line->after.ino != 0;
}

static int by_old_inode(const void *a, const void *b)
{
	return ORDER((*(struct past_line *const *)a)->before.ino,
	             (*(struct past_line *const *)b)->before.ino);
}

void past_find_renames(struct past_line *lines, size_t n)
{
	struct past_line **removed = mem_calloc(n + 1, sizeof(struct past_line *));
	size_t n_removed = 0;

	for (size_t i = 0; i < n; i++)
		if (lines[i].verb == PAST_REMOVED)
			removed[n_removed++] = &lines[i];
	qsort(removed, n_removed, sizeof(struct past_line *), by_old_inode);
	for (struct past_line *line = lines; line < lines + n; line++) {
		const struct past_line wanted = {.before.ino = line->after.ino}, *key = &wanted;
		struct past_line **source =
		        bsearch(&key, removed, n_removed, sizeof(struct past_line *), by_old_inode);

		if (source == NULL || (*source)->verb != PAST_REMOVED ||
		    line->before.ino == line->after.ino)
			continue;
		(*source)->verb = PAST_MOVED_AWAY;
		(*source)->other = line->path;
		line->verb = PAST_RENAMED;
		line->other = (*source)->old_path;
	}
	free(removed);
}

/* Let each new or removed directory stand for the names in it. Returns the remaining number of lines. */
static size_t fold_directories(struct past_line *lines, size_t n)
{
	size_t kept = 0;

	for (size_t i = 0; i < n; i++) {
		struct past_line *dir = kept > 0 ? &lines[kept - 1] : NULL;

		if (dir != NULL && (dir->verb == PAST_CREATED || dir->verb == PAST_REMOVED) &&
		    dir->verb == lines[i].verb && is_below(lines[i].path, dir->path)) {
			dir->from = MIN(dir->from, lines[i].from);
			dir->to = MAX(dir->to, lines[i].to);
		} else {
			lines[kept++] = lines[i];
		}
	}
	return kept;
}

/* `edits` is sorted by path, and then by time. */
static int report_group(const struct past_grouper *g, struct past_edit **edits, size_t n)
{
	struct past_line *lines = mem_calloc(n, sizeof(*lines));
	uint64_t *indexes = mem_calloc(n, sizeof(*indexes));
	struct past_group group = {
	        .from = PAST_NOW, .lines = lines, .indexes = indexes, .n_indexes = n};
	int rc = 0;

	for (size_t i = 0, first = 0; i < n; i++) {
		indexes[i] = edits[i]->c.stamp.index;
		if (indexes[i] >= group.stamp.index)
			group.stamp = edits[i]->c.stamp;
		if (i + 1 < n && fs_str_cmp(edits[i]->c.path, edits[i + 1]->c.path) == 0)
			continue;
		group.n_lines += sum_up_name(edits + first, i + 1 - first, &lines[group.n_lines]);
		first = i + 1;
	}
	past_find_renames(lines, group.n_lines);
	group.n_lines = fold_directories(lines, group.n_lines);
	for (size_t i = 0; i < group.n_lines; i++) {
		group.from = MIN(group.from, lines[i].from);
		group.to = MAX(group.to, lines[i].to);
	}
	if (group.n_lines > 0)
		rc = g->cb(&group, g->ctx);
	free(lines);
	free(indexes);
	return rc;
}

/* ---- the changes between two pauses ---- */

static int by_time(const void *a, const void *b)
{
	const struct past_change *x = &(*(struct past_edit *const *)a)->c,
	                         *y = &(*(struct past_edit *const *)b)->c;

	if (x->from != y->from)
		return ORDER(x->from, y->from);
	return x->stamp.index != y->stamp.index ? ORDER(x->stamp.index, y->stamp.index)
	                                        : strcmp(x->path.p, y->path.p);
}

static int by_group(const void *a, const void *b)
{
	const struct past_edit *x = *(struct past_edit *const *)a,
	                       *y = *(struct past_edit *const *)b;
	int order = ORDER(y->number, x->number);

	if (order == 0)
		order = past_path_cmp(x->c.path.p, y->c.path.p);
	return order != 0 ? order : by_time(a, b);
}

static void clear_edits(struct past_grouper *g)
{
	while (g->n > 0)
		free(g->edits[--g->n]);
	g->oldest_ns = INT64_MAX;
}

/* The nodes may send a change twice. */
static void remove_repeated(struct past_grouper *g)
{
	size_t kept = 0;

	for (size_t i = 0; i < g->n; i++) {
		if (kept > 0 && by_time(&g->edits[kept - 1], &g->edits[i]) == 0)
			free(g->edits[i]);
		else
			g->edits[kept++] = g->edits[i];
	}
	g->n = kept;
}

int past_grouper_flush(struct past_grouper *g)
{
	int rc = 0;

	if (g->n == 0)
		return 0;
	qsort(g->edits, g->n, sizeof(struct past_edit *), by_time);
	remove_repeated(g);
	past_link_edits(g->edits, g->n);
	for (size_t i = 0; i < g->n; i++) {
		struct past_edit *root = past_edit_root(g->edits[i]);

		root->number = MAX(root->number, g->edits[i]->c.stamp.index);
	}
	for (size_t i = 0; i < g->n; i++)
		g->edits[i]->number = past_edit_root(g->edits[i])->number;
	qsort(g->edits, g->n, sizeof(struct past_edit *), by_group);
	for (size_t i = 0, first = 0; i < g->n && rc == 0; i++) {
		if (i + 1 < g->n && g->edits[i + 1]->number == g->edits[i]->number)
			continue;
		rc = report_group(g, g->edits + first, i + 1 - first);
		first = i + 1;
	}
	clear_edits(g);
	return rc;
}

static char *copy_string(char *to, struct fs_str *s)
{
	if (s->len > 0)
		memcpy(to, s->p, s->len);
	s->p = to;
	return to + s->len + 1;
}

static struct past_edit *new_edit(const struct past_change *c, const struct past_step *step)
{
	struct past_edit *e = mem_zalloc(sizeof(*e) + (size_t)c->path.len + c->old_path.len +
	                                 c->stamp.author.len + 3);

	e->c = *c;
	e->step = *step;
	(void)copy_string(copy_string(copy_string(e->strings, &e->c.path), &e->c.old_path),
	                  &e->c.stamp.author);
	return e;
}

int past_grouper_add(struct past_grouper *g, const struct past_change *c,
                     const struct past_step *step)
{
	struct past_edit *e = new_edit(c, step);
	int rc = 0;

	if (g->n > 0 && g->edits[g->n - 1]->c.from != c->from &&
	    (g->n >= EDITS_MAX || step->last_ns < g->oldest_ns - PAST_PAUSE_NS))
		rc = past_grouper_flush(g);
	if (!g->has_scratch && past_change_is_scratch(&e->c) && strcmp(e->c.path.p, g->key) != 0) {
		free(e);
		return rc;
	}
	if (!past_edit_is_busy(e))
		g->oldest_ns = step->first_ns;
	g->edits = mem_grow(g->edits, &g->cap, g->n + 1, sizeof(struct past_edit *));
	g->edits[g->n++] = e;
	return rc;
}

struct past_grouper *past_grouper_new(const char *key, bool has_scratch, past_group_cb *cb,
                                      void *ctx)
{
	const struct past_grouper g = {key, has_scratch, cb, ctx, .oldest_ns = INT64_MAX};

	return mem_dup(&g, sizeof(g));
}

void past_grouper_free(struct past_grouper *g)
{
	clear_edits(g);
	free(g->edits);
	free(g);
}
