/* Finds what the user may want instead of an undo: a revert, or the undo of another command. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../../model/key_table.h"
#include "undo_priv.h"

/* If a script made the newest change, the user may want to undo an older command instead. These constants limit how far
 * back undo_find_covered() searches for such a command: the time, the pages of history points made by the script
 * itself, and the number of points before those pages. */
#define COVERED_NS_MAX     (600ll * 1000000000)
#define COVERED_PAGES_MAX  4u
#define COVERED_POINTS_MAX 32u

/* ---- another command ---- */

/* The search for a command that the user may have meant instead of `newest`. For example, a script keeps writing to a
 * directory, and the user edits a file there. The newest change is then the script's, but the user wants to undo the
 * edit. So find the last command of another job that ran between two changes of the job of `newest`. */
struct covered_search {
	const struct past_stamp *newest;
	struct history_found *found;
	bool is_covered;
};

static int take_covered(const struct history_group *g, void *ctx)
{
	struct covered_search *s = ctx;

	if (g->stamp.job != s->newest->job && s->found->n == 0)
		history_found_set(s->found, g);
	s->is_covered = s->found->n > 0 && (g->stamp.job == s->newest->job);
	return s->is_covered || s->newest->date_ns - g->stamp.date_ns > COVERED_NS_MAX;
}

/* Returns the log index of the last history point before `change` that another job may have made, or 0. This reads only
 * the points, which is far cheaper than reading their changes. */
static uint64_t find_point_of_other_job(struct cluster *cluster, const struct past_stamp *change)
{
	struct history_points page = {.n = HISTORY_POINTS_PAGE};
	uint64_t index = change->index;

	for (unsigned n = 0; n < COVERED_PAGES_MAX && page.n == HISTORY_POINTS_PAGE; n++) {
		(void)history_read_points(cluster, index, &page);
		for (size_t i = 0; i < page.n; i++) {
			index = page.at[i].stamp.index;
			if (page.at[i].stamp.job != change->job)
				return index;
		}
	}
	return 0;
}

bool undo_find_covered(const struct undo *u, struct history_found *covered)
{
	struct covered_search s = {&u->part.stamp, .found = covered};
	const struct history_query q = {u->key != NULL ? u->key : "",
	                                .to = find_point_of_other_job(u->cluster, s.newest),
	                                .points_max = COVERED_POINTS_MAX, .hides_reports = true};

	(void)history_read_groups(u->cluster, &q, take_covered, &s);
	if (!s.is_covered || covered->stamp.job == 0 ||
	    history_spans_find_command(u->spans, &covered->stamp, 0, HISTORY_REACH_NS,
	                               &covered->span) != 0)
		return false;
	covered->number = covered->span.last;
	return true;
}

/* ---- a revert ---- */

/* Add `key` to `places`, the paths for which a revert is suggested. Keys below the same top-level directory are merged
 * into their common ancestor. So the suggestion covers the whole tree only if the top directory itself has changed. */
static void add_place(struct dir_list *places, const char *key)
{
	const bool stands_alone = key_table_has_path(fs_str_of(key), &(struct fs_str){0});

	for (size_t i = 0; i < places->n; i++) {
		char *place = places->at[i].name;
		size_t len = strlen(place);

		if (key_path_is_within(fs_str_of(key), fs_str_of(place)))
			return;
		while (len > 0 &&
		       (place[len] != '/' ||
		        !key_path_is_within(fs_str_of(key), (struct fs_str){place, (uint32_t)len})))
			len--;
		if (len > 0 && !stands_alone) {
			place[len] = '\0';
			return;
		}
	}
	if (places->n <= PLAN_LINES_MAX)
		dir_list_add(places, fs_str_of(key), &(struct fs_attr){0});
}

static bool is_kept_at(struct cluster *cluster, const char *key, uint64_t index)
{
	struct exact_search s = exact_search_key(&(struct when){PAST_BY_INDEX, .value = index},
	                                         fs_str_of(key), false);

	return cluster_search_exactly(cluster, &s) == 0 && s.at != 0;
}

static bool is_changed_by(const struct history_found *command, const char *key)
{
	char *path = mem_strdup(key), *slash;
	bool is_changed = history_found_line(command, path) != NULL;

	while (!is_changed && (slash = strrchr(path, '/')) != NULL) {
		const struct history_line *dir;

		*slash = '\0';
		dir = history_found_line(command, path);
		is_changed = dir != NULL && dir->verb != HISTORY_ATTRIBUTES;
	}
	free(path);
	return is_changed;
}

/* List the files that the steps in `t` would change, but that `command` did not change. */
static void list_other_files(const struct trees *t, const struct history_found *command,
                             struct text_list *out)
{
	const char *last = NULL;

	TREES_EACH_STEP (step, t) {
		if (step->is_implied || step->kind == RESTORE_MTIME || step->name->key == last ||
		    is_changed_by(command, step->name->key))
			continue;
		last = step->name->key;
		text_list_add(out, "%s", last);
	}
}

/* Predict the outcome of a revert with a dry run, and pass it to `cb`. It is not enough that the key existed at the
 * point, because the history may have kept a file without its contents. */
static void rehearse_revert(const struct undo *failed, struct undo_revert revert,
                            undo_revert_cb *cb, void *ctx)
{
	struct undo u;

	if (undo_begin(&u, failed->cluster, failed->plan.user, failed->options) == 0 &&
	    strcmp(revert.key, KEY_TABLE_NAME) != 0) {
		struct tree_name *now = undo_add_key(&u, revert.key, PAST_NOW, NULL),
		                 *old = undo_add_key(&u, revert.key, revert.point, NULL);

		if (now != NULL && old == NULL)
			revert.outlook = REVERT_REMOVES;
		if (now != NULL)
			undo_list_tree(&u, now);
		if (old != NULL)
			undo_list_tree(&u, old);
		undo_match(&u);
		list_other_files(&u.trees, &failed->part, &revert.others);
		for (size_t i = 0; i < u.n_skips; i++)
			if (u.skips[i].why != 0)
				revert.outlook = strcmp(u.skips[i].key, revert.key) == 0
				                         ? REVERT_FAILS
				                         : REVERT_SKIPS_SOME;
	}
	(void)progress_end(u.plan.user.progress);
	revert.failure = &u.failure;
	cb(ctx, &revert);
	text_list_free(&revert.others);
	undo_end(&u);
}

void undo_advise_revert(const struct undo *u, undo_revert_cb *cb, void *ctx)
{
	const struct history_found *g = &u->part;
	const uint64_t from =
	        u->gap.from != 0 && (g->n == 0 || u->gap.from < g->from) ? u->gap.from : g->from;
	SCOPED(dir_list_free) struct dir_list places = {0};

	if (u->key != NULL)
		add_place(&places, u->key);
	if (u->gap.from != 0 && u->gap.key[0] != '\0')
		add_place(&places, u->gap.key);
	for (size_t i = 0; u->key == NULL && i < g->n; i++)
		add_place(&places, g->lines[i].path);
	if (places.n > PLAN_LINES_MAX)
		rehearse_revert(u, (struct undo_revert){"", .point = from}, cb, ctx);
	for (size_t i = 0; places.n <= PLAN_LINES_MAX && i < places.n; i++) {
		const bool is_before =
		        !u->is_job && u->gap.from == 0 &&
		        is_kept_at(u->cluster, places.at[i].name, g->first_index - 1);

		rehearse_revert(u,
		                (struct undo_revert){places.at[i].name, from,
		                                     .command = is_before ? g->number : 0},
		                cb, ctx);
	}
}

struct lost_number {
	uint64_t number;
	struct dir_list places;
	uint64_t from;
};

static int note_covering_change(const struct past_change *c, void *lost_number)
{
	struct lost_number *lost = lost_number;

	if (c->is_sampled && c->path.len > 0 && c->first_index <= lost->number &&
	    lost->number < c->stamp.index) {
		SCOPED(mem_free_text) char *key = mem_strndup(c->path.p, c->path.len);

		add_place(&lost->places, key);
		lost->from = c->from;
	}
	return 0;
}

void undo_advise_for_lost_number(const struct undo *u, uint64_t number, undo_revert_cb *cb,
                                 void *ctx)
{
	struct lost_number lost = {.number = number};

	(void)history_read_steps(u->cluster, &(struct history_query){"", number - 1, .to = number},
	                         note_covering_change, &lost);
	if (lost.places.n > 0)
		dialog_warn(
		        u->plan.user.dialog,
		        "some versions from that time were not kept. The nearest earlier ones are "
		        "at point %" PRIu64 ". If the command changed one of these keys:",
		        lost.from);
	for (size_t i = 0; i < lost.places.n; i++)
		rehearse_revert(u, (struct undo_revert){lost.places.at[i].name, .point = lost.from},
		                cb, ctx);
	dir_list_free(&lost.places);
}
