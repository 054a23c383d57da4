/* Receives the history's changes from new to old, and buffers them until no older change can belong to the same user
 * command. Then it reports that command as a group, with one line for each name. An *edit* is one buffered change, and
 * a *step* is the interval between two consecutive history points. */
#include "groups.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../../base/mem.h"
#include "../../model/access.h"
#include "links.h"

/* The maximum number of buffered changes. When it is reached, all groups are reported even if they are incomplete, to
 * limit memory use. */
#define EDITS_MAX 500000u

struct edits {
	struct history_edit **at;
	size_t n, cap;
};

struct history_grouper {
	const char *key;
	bool has_scratch;
	history_group_cb *cb;
	void *ctx;
	const struct history_choice *choice; /* NULL: report all commands */
	struct edits edits;
	/* Changes that do not record their command (before release 0.3.0), and that links.c has not yet grouped. */
	struct edits unlinked;
	/* The changes of the commands that `choice` does not list. Empty if `choice` is NULL. */
	struct edits others;
	/* The time of the oldest change in `unlinked`, or INT64_MAX. A pause before this time shows that the commands
	 * in `unlinked` are complete, and can be grouped. Files that change all the time (history_edit_is_busy()) are
	 * ignored. */
	int64_t oldest_ns;
	uint64_t step_from; /* the history point before the change that was added last */
	int64_t step_ns;
	/* The number of edits that remained in the buffer after the last report_groups(). */
	size_t n_left;
	history_probe_cb *probe; /* may be NULL */
	void *probe_ctx;
};

#define ORDER(a, b) (((a) > (b)) - ((a) < (b)))

const char *history_verb_name(enum history_verb verb)
{
	static const char *const names[] = {
	        [HISTORY_CREATED] = "created", [HISTORY_CHANGED] = "changed",
	        [HISTORY_REMOVED] = "removed", [HISTORY_ATTRIBUTES] = "attributes",
	        [HISTORY_RENAMED] = "renamed", [HISTORY_MOVED_AWAY] = "renamed"};

	return names[verb];
}

bool history_group_has(const struct history_group *g, uint64_t index)
{
	for (size_t i = 0; i < g->n_indexes; i++)
		if (g->indexes[i] == index)
			return true;
	return false;
}

int history_command_cmp(const void *a, const void *b)
{
	return ORDER(*(const uint32_t *)a, *(const uint32_t *)b);
}

/* ---- the lines of a group ---- */

int history_path_cmp(const char *a, const char *b)
{
	for (; *a == *b && *a != '\0'; a++)
		b++;
	if (*a == '\0' || *b == '\0' || (*a != '/' && *b != '/'))
		return ORDER((unsigned char)*a, (unsigned char)*b);
	return *a == '/' ? -1 : 1;
}

/* Combine the `n` changes of one name, which are sorted from old to new, into one line. */
static void sum_up_name(struct history_edit **edits, size_t n, struct history_line *line)
{
	const struct past_change *first = &edits[0]->c, *last = &edits[n - 1]->c;

	*line = (struct history_line){HISTORY_ATTRIBUTES,  last->path.p,   first->old_path.p,
	                              .from = first->from, .to = last->to, .before = first->before,
	                              .after = last->after};
	for (size_t i = 0; i < n; i++) {
		line->is_sampled |= history_edit_is_busy(edits[i]);
		line->is_replaced |= edits[i]->c.before.ino != edits[i]->c.after.ino;
		if (!history_edit_keeps_contents(edits[i]))
			line->verb = HISTORY_CHANGED;
	}
	if (line->before.ino == 0 || line->after.ino == 0)
		line->verb = line->before.ino == 0 ? HISTORY_CREATED : HISTORY_REMOVED;
}

static bool has_come_and_gone(const struct history_line *line)
{
	return line->before.ino == 0 && line->after.ino == 0;
}

static int by_old_inode(const void *a, const void *b)
{
	return ORDER((*(struct history_line *const *)a)->before.ino,
	             (*(struct history_line *const *)b)->before.ino);
}

void history_find_renames(struct history_line *lines, size_t n)
{
	struct history_line **removed = mem_calloc(n + 1, sizeof(struct history_line *));
	size_t n_removed = 0;

	for (size_t i = 0; i < n; i++)
		if (lines[i].verb == HISTORY_REMOVED)
			removed[n_removed++] = &lines[i];
	qsort(removed, n_removed, sizeof(struct history_line *), by_old_inode);
	for (struct history_line *line = lines; line < lines + n; line++) {
		const struct history_line wanted = {.before.ino = line->after.ino}, *key = &wanted;
		struct history_line **source = bsearch(&key, removed, n_removed,
		                                       sizeof(struct history_line *), by_old_inode);

		if (source == NULL || (*source)->verb != HISTORY_REMOVED ||
		    line->before.ino == line->after.ino)
			continue;
		(*source)->verb = HISTORY_MOVED_AWAY;
		(*source)->other = line->path;
		line->verb = HISTORY_RENAMED;
		line->is_sampled |= (*source)->is_sampled;
		line->other = (*source)->old_path;
	}
	free(removed);
}

static bool has_same_verb(const struct history_line *dir, const struct history_line *line)
{
	return (dir->verb == HISTORY_CREATED || dir->verb == HISTORY_REMOVED) &&
	       dir->verb == line->verb;
}

static bool is_temporary_work(const struct history_line *dir, const struct history_line *line)
{
	return has_come_and_gone(dir) ||
	       ((dir->before.ino == 0 || dir->after.ino == 0) && dir->is_replaced &&
	        line->before.ino != 0 && (line->after.ino != 0 || dir->before.ino == 0));
}

static bool is_in_replaced(const struct history_line *dir, const struct history_line *)
{
	return dir->is_replaced;
}

/* Merge lines into the line of a directory above them, so that `rm -r dir` shows as one line. `folds` decides which
 * lines are merged. Returns the number of remaining lines. */
static size_t fold_directories(struct history_line *lines, size_t n,
                               bool (*folds)(const struct history_line *dir,
                                             const struct history_line *line))
{
	struct history_line *dir = NULL;
	size_t kept = 0;

	for (size_t i = 0; i < n; i++) {
		const bool is_inside = dir != NULL && access_path_is_below(fs_str_of(lines[i].path),
		                                                           fs_str_of(dir->path));

		if (is_inside && folds(dir, &lines[i])) {
			dir->from = MIN(dir->from, lines[i].from);
			dir->to = MAX(dir->to, lines[i].to);
			dir->is_sampled |= lines[i].is_sampled;
			continue;
		}
		lines[kept] = lines[i];
		if (!is_inside || !dir->is_replaced || folds == has_same_verb)
			dir = &lines[kept];
		kept++;
	}
	return kept;
}

static int by_line_path(const void *path, const void *line)
{
	return history_path_cmp(path, ((const struct history_line *)line)->path);
}

/* Find the lines that conflict with `e`, a change of another command. A line conflicts if undoing it would undo `e`
 * too. Stores the log index of `e` in the other_index of these lines. */
static void mark_shared(struct history_line *lines, size_t n, const struct history_edit *e)
{
	char *path = mem_strdup(e->c.path.p), *end = path + e->c.path.len;

	for (bool is_above = false; end != NULL; end = strrchr(path, '/'), is_above = true) {
		struct history_line *line;

		*end = '\0';
		line = bsearch(path, lines, n, sizeof(*lines), by_line_path);
		if (line != NULL && e->c.from >= line->from && e->c.from < line->to &&
		    (!is_above || (line->is_replaced && line->after.ino != 0)))
			line->other_index = MAX(line->other_index, e->c.stamp.index);
	}
	free(path);
}

static size_t simplify_lines(const struct history_grouper *g, struct history_group *group,
                             struct history_line *lines, size_t n)
{
	size_t n_folded = n, kept = 0;

	if (group->stamp.job != 0)
		n_folded = fold_directories(lines, n,
		                            g->choice != NULL ? is_in_replaced : is_temporary_work);
	group->has_inner_changes = g->choice != NULL && n_folded < n;
	for (size_t i = 0; i < n_folded; i++)
		if (!has_come_and_gone(&lines[i]))
			lines[kept++] = lines[i];
	history_find_renames(lines, kept);
	kept = fold_directories(lines, kept, has_same_verb);
	for (size_t i = 0; i < g->others.n; i++)
		mark_shared(lines, kept, g->others.at[i]);
	return kept;
}

static int by_number(const void *a, const void *b)
{
	return ORDER(*(const uint64_t *)a, *(const uint64_t *)b);
}

/* A file that the command also changed under an ordinary name is not an editor's scratch file. So a rename to or from a
 * name such as .a.swp keeps both of its halves. */
static void include_renamed_scratch(struct history_edit **edits, size_t n)
{
	uint64_t *inos = mem_calloc(2 * n, sizeof(*inos));
	size_t n_inos = 0, n_scratch = 0;

	for (size_t i = 0; i < n; i++) {
		const struct past_change *c = &edits[i]->c;

		n_scratch += edits[i]->is_left_out;
		if (!edits[i]->is_left_out && c->before.ino != 0)
			inos[n_inos++] = c->before.ino;
		if (!edits[i]->is_left_out && c->after.ino != 0)
			inos[n_inos++] = c->after.ino;
	}
	if (n_scratch > 0)
		qsort(inos, n_inos, sizeof(*inos), by_number);
	for (struct history_edit **e = edits; e < edits + n; e++)
		if ((*e)->is_left_out)
			(*e)->is_left_out = bsearch(&(*e)->c.before.ino, inos, n_inos,
			                            sizeof(*inos), by_number) == NULL &&
			                    bsearch(&(*e)->c.after.ino, inos, n_inos, sizeof(*inos),
			                            by_number) == NULL;
	free(inos);
}

/* Build the group for the changes of one command, and pass it to the callback. `edits` is sorted by path, and then by
 * time. */
static int report_group(const struct history_grouper *g, struct history_edit **edits, size_t n)
{
	struct history_line *lines = mem_calloc(n, sizeof(*lines));
	uint64_t *indexes = mem_calloc(n, sizeof(*indexes));
	struct history_group group = {.first_index = PAST_NOW,
	                              .from = PAST_NOW,
	                              .lines = lines,
	                              .indexes = indexes,
	                              .n_indexes = n};
	bool is_shown = false;
	int rc = 0;

	include_renamed_scratch(edits, n);
	for (size_t i = 0, first = 0; i < n; i++) {
		is_shown |= !edits[i]->is_left_out;
		indexes[i] = edits[i]->c.stamp.index;
		group.first_index =
		        MIN(group.first_index, history_change_first_index(&edits[i]->c));
		if (indexes[i] >= group.stamp.index)
			group.stamp = edits[i]->c.stamp;
		if (i + 1 < n && fs_str_cmp(edits[i]->c.path, edits[i + 1]->c.path) == 0)
			continue;
		if (is_shown)
			sum_up_name(edits + first, i + 1 - first, &lines[group.n_lines++]);
		is_shown = false;
		first = i + 1;
	}
	group.n_lines = simplify_lines(g, &group, lines, group.n_lines);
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

/* ---- from changes to groups ---- */

static int by_time(const void *a, const void *b)
{
	const struct past_change *x = &(*(struct history_edit *const *)a)->c,
	                         *y = &(*(struct history_edit *const *)b)->c;

	if (x->from != y->from)
		return ORDER(x->from, y->from);
	if (x->stamp.index != y->stamp.index)
		return ORDER(x->stamp.index, y->stamp.index);
	/* One log entry can remove a name and create it again. The removal sorts first. */
	return fs_str_cmp(x->path, y->path) == 0 ? ORDER(x->after.ino != 0, y->after.ino != 0)
	                                         : strcmp(x->path.p, y->path.p);
}

static int by_group(const void *a, const void *b)
{
	const struct history_edit *x = *(struct history_edit *const *)a,
	                          *y = *(struct history_edit *const *)b;
	int order = ORDER(y->number, x->number);

	if (order == 0)
		order = history_path_cmp(x->c.path.p, y->c.path.p);
	return order != 0 ? order : by_time(a, b);
}

static int by_command(const void *a, const void *b)
{
	const struct past_stamp *x = &(*(struct history_edit *const *)a)->c.stamp,
	                        *y = &(*(struct history_edit *const *)b)->c.stamp;

	if (x->job != y->job)
		return ORDER(x->job, y->job);
	return x->command != y->command ? ORDER(x->command, y->command) : by_time(a, b);
}

static void add_edit(struct edits *list, struct history_edit *e)
{
	list->at = mem_grow(list->at, &list->cap, list->n + 1, sizeof(struct history_edit *));
	list->at[list->n++] = e;
}

static void free_edits(struct edits *list)
{
	while (list->n > 0)
		free(list->at[--list->n]);
	free(list->at);
}

/* Sort the list, and remove duplicates, because the nodes may send a change twice. */
static void sort_edits(struct edits *list, int (*order)(const void *a, const void *b))
{
	size_t kept = 0;

	if (list->n > 0)
		qsort(list->at, list->n, sizeof(struct history_edit *), order);
	for (size_t i = 0; i < list->n; i++) {
		if (kept > 0 && by_time(&list->at[kept - 1], &list->at[i]) == 0)
			free(list->at[i]);
		else
			list->at[kept++] = list->at[i];
	}
	list->n = kept;
}

static void number_unlinked(struct history_grouper *g)
{
	struct edits *list = &g->unlinked;

	sort_edits(list, by_time);
	history_link_edits(list->at, list->n);
	for (size_t i = 0; i < list->n; i++) {
		struct history_edit *root = history_edit_root(list->at[i]);

		root->number = MAX(root->number, list->at[i]->c.stamp.index);
	}
	for (size_t i = 0; i < list->n; i++) {
		list->at[i]->number = history_edit_root(list->at[i])->number;
		list->at[i]->begin_ns = INT64_MAX;
		add_edit(&g->edits, list->at[i]);
	}
	list->n = 0;
	g->oldest_ns = INT64_MAX;
}

/* Whether the change `e` belongs to the same user command as `last`. The ids of job and command must be equal, and
 * there must be no long pause between the two changes. */
static bool continues_command(const struct history_edit *last, const struct history_edit *e)
{
	return last->c.stamp.job == e->c.stamp.job && last->c.stamp.command == e->c.stamp.command &&
	       e->step.first_ns - last->step.last_ns <= PAST_COMMAND_GAP_NS;
}

static void number_commands(struct history_grouper *g)
{
	struct history_edit **at = g->edits.at;
	uint64_t number = 0;

	sort_edits(&g->edits, by_command);
	for (size_t i = 0, first = 0; i < g->edits.n; i++) {
		if (at[i]->c.stamp.job == 0) {
			first = i + 1;
			continue;
		}
		if (!at[i]->is_left_out)
			number = MAX(number, at[i]->c.stamp.index);
		if (i + 1 < g->edits.n &&
		    (g->choice != NULL || continues_command(at[i], at[i + 1])))
			continue;
		for (size_t k = first; k <= i; k++) {
			at[k]->number = number != 0 ? number : at[i]->c.stamp.index;
			at[k]->begin_ns = at[first]->step.first_ns;
		}
		first = i + 1;
		number = 0;
	}
}

static bool is_complete(const struct history_grouper *g, const struct history_edit *e,
                        int64_t unread_ns)
{
	return e->begin_ns > unread_ns + PAST_COMMAND_GAP_NS ||
	       (g->probe != NULL && g->probe(&e->c.stamp, g->step_from, g->probe_ctx));
}

/* Pass the complete groups to the callback, newest first. The history is read backwards, and the changes up to the time
 * `unread_ns` are still unread. A group that begins soon after that time may be incomplete, so stop at such a group. */
static int report_groups(struct history_grouper *g, int64_t unread_ns)
{
	struct history_edit **at = g->edits.at;
	uint64_t newest_unlinked = 0;
	size_t first = 0;
	int rc = 0;

	if (g->edits.n == 0)
		return 0;
	for (size_t i = 0; i < g->unlinked.n; i++)
		newest_unlinked = MAX(newest_unlinked, g->unlinked.at[i]->c.stamp.index);
	number_commands(g);
	sort_edits(&g->edits, by_group);
	for (size_t i = 0; i < g->edits.n && rc == 0; i++) {
		if (at[i]->number < newest_unlinked ||
		    (i == first && !is_complete(g, at[i], unread_ns)))
			break;
		if (i + 1 < g->edits.n && at[i + 1]->number == at[i]->number)
			continue;
		rc = report_group(g, at + first, i + 1 - first);
		while (first <= i)
			free(at[first++]);
	}
	g->n_left = g->edits.n -= first;
	memmove(at, at + first, g->edits.n * sizeof(struct history_edit *));
	return rc;
}

int history_grouper_flush(struct history_grouper *g)
{
	number_unlinked(g);
	return report_groups(g, INT64_MIN);
}

/* Report the groups that are complete, before the changes of `step` are added. `step` is the next older interval
 * between two history points.
 *
 * report_groups() is slow, because it sorts all buffered changes. So it runs only when their number has doubled, or
 * when a long pause has completed all groups. */
static int begin_step(struct history_grouper *g, const struct history_step *step)
{
	if (g->edits.n + g->unlinked.n >= EDITS_MAX)
		return history_grouper_flush(g);
	if (step->last_ns < g->oldest_ns - HISTORY_PAUSE_NS)
		number_unlinked(g);
	if (g->edits.n > 2 * g->n_left || step->last_ns < g->step_ns - PAST_COMMAND_GAP_NS)
		return report_groups(g, step->last_ns);
	return 0;
}

static char *copy_string(char *to, struct fs_str *s)
{
	if (s->len > 0)
		memcpy(to, s->p, s->len);
	s->p = to;
	return to + s->len + 1;
}

static struct history_edit *new_edit(const struct past_change *c, const struct history_step *step)
{
	struct history_edit *e =
	        mem_zalloc(sizeof(*e) + (size_t)c->path.len + c->old_path.len +
	                   c->stamp.author.len + c->stamp.program.len + c->stamp.user.len + 5);
	char *next = e->strings;

	e->c = *c;
	e->step = *step;
	next = copy_string(copy_string(next, &e->c.path), &e->c.old_path);
	next = copy_string(copy_string(next, &e->c.stamp.author), &e->c.stamp.program);
	(void)copy_string(next, &e->c.stamp.user);
	return e;
}

static bool is_chosen(const struct history_choice *choice, const struct past_stamp *stamp)
{
	return stamp->job == choice->job && bsearch(&stamp->command, choice->commands, choice->n,
	                                            sizeof(uint32_t), history_command_cmp) != NULL;
}

/* Whether `c` removes a file that belongs to a session or has a time to live. Such a removal never conflicts with an
 * undo. */
static bool is_vanishing(const struct past_change *c)
{
	return c->after.ino == 0 && (c->before.owner != 0 || c->before.ttl_s != 0);
}

int history_grouper_add(struct history_grouper *g, const struct past_change *c,
                        const struct history_step *step)
{
	const int rc = g->choice == NULL && g->step_from != c->from ? begin_step(g, step) : 0;
	const bool is_other = g->choice != NULL && !is_chosen(g->choice, &c->stamp);
	struct history_edit *e = new_edit(c, step);

	g->step_from = c->from;
	g->step_ns = step->first_ns;
	e->is_left_out = !g->has_scratch && history_change_is_scratch(&e->c) &&
	                 strcmp(e->c.path.p, g->key) != 0;
	if ((e->is_left_out && (is_other || c->stamp.job == 0)) || (is_other && is_vanishing(c))) {
		free(e);
	} else if (is_other || c->stamp.job != 0) {
		add_edit(is_other ? &g->others : &g->edits, e);
	} else {
		if (!history_edit_is_busy(e))
			g->oldest_ns = step->first_ns;
		add_edit(&g->unlinked, e);
	}
	return rc;
}

struct history_grouper *history_grouper_new(const char *key, bool has_scratch,
                                            const struct history_choice *choice,
                                            history_group_cb *cb, void *ctx)
{
	const struct history_grouper g = {key, has_scratch, cb,
	                                  ctx, choice,      .oldest_ns = INT64_MAX};

	return mem_dup(&g, sizeof(g));
}

void history_grouper_set_probe(struct history_grouper *g, history_probe_cb *probe, void *ctx)
{
	g->probe = probe;
	g->probe_ctx = ctx;
}

void history_grouper_free(struct history_grouper *g)
{
	free_edits(&g->edits);
	free_edits(&g->unlinked);
	free_edits(&g->others);
	free(g);
}
