/* After an undo has failed, prints a `raftctl revert` command that the user can run instead. */
#include "undo_advice.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../../model/key_table.h"
#include "../../raftctl/core/offer.h"
#include "../../cluster/cluster.h"
#include "../../raftctl/keys/calls/point.h"

#define OTHERS_SHOWN 3u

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

static bool is_kept_at(struct ctl *ctl, const char *key, uint64_t index)
{
	struct exact_search s = exact_search_key(&(struct when){PAST_BY_INDEX, .value = index},
	                                         fs_str_of(key), false);
	struct fs_result page;
	int rc;

	do {
		(void)cluster_ask(ctl->cluster, &s.op, &page);
		rc = exact_search_take(&s, &page);
	} while (rc == 1);
	return rc == 0 && s.at != 0;
}

enum outlook { REVERT_WORKS, REVERT_REMOVES, REVERT_SKIPS_SOME, REVERT_FAILS };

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

/* Append to `out` the first few files that the steps in `t` would change, but that `command` did not change. */
static void put_other_files(const struct trees *t, const struct history_found *command,
                            struct buf *out)
{
	const char *last = NULL;
	size_t n = 0;

	TREES_EACH_STEP (step, t) {
		if (step->is_implied || step->kind == RESTORE_MTIME || step->name->key == last ||
		    is_changed_by(command, step->name->key))
			continue;
		last = step->name->key;
		if (n++ < OTHERS_SHOWN)
			buf_printf(out, "%s%s", n > 1 ? ", " : ", such as ", last);
	}
	if (n > OTHERS_SHOWN)
		buf_printf(out, " and %zu more", n - OTHERS_SHOWN);
}

/* Predict the outcome of a revert with a dry run. It is not enough that the key existed at `point`, because the history
 * may have kept a file without its contents. */
static enum outlook rehearse_revert(const struct undo_request *r, const char *key, uint64_t point,
                                    struct buf *others)
{
	enum outlook outlook = REVERT_WORKS;
	struct undo u;

	if (undo_begin(&u, r->u.ctl) == CTL_DONE && strcmp(key, KEY_TABLE_NAME) != 0) {
		struct tree_name *now = undo_add_key(&u, key, PAST_NOW, NULL),
		                 *old = undo_add_key(&u, key, point, NULL);

		if (now != NULL && old == NULL)
			outlook = REVERT_REMOVES;
		if (now != NULL)
			undo_list_tree(&u, now);
		if (old != NULL)
			undo_list_tree(&u, old);
		undo_match(&u);
		put_other_files(&u.trees, &r->part, others);
		for (size_t i = 0; i < u.n_skips; i++)
			if (u.skips[i].why != 0)
				outlook = strcmp(u.skips[i].key, key) == 0 ? REVERT_FAILS
				                                           : REVERT_SKIPS_SOME;
	}
	undo_end(&u);
	return outlook;
}

/* Print the `raftctl revert` command that restores `key` to the history point `point`. If that is the state just before
 * a user command, `command` is that command's number, and the suggestion uses --before. Otherwise `command` is 0. */
static void print_revert(const struct undo_request *r, const char *key, uint64_t point,
                         uint64_t command)
{
	struct buf others = {0};
	const enum outlook outlook = rehearse_revert(r, key, point, &others);
	const struct shell_line revert = SHELL_LINE(
	        "raftctl", "revert", shell_key(key).text, command != 0 ? "--before" : "--to",
	        shell_number(command != 0 ? command : point).text, r->u.touches ? "--touch" : NULL,
	        outlook == REVERT_SKIPS_SOME ? "--skip-missing" : NULL);

	buf_put_u8(&others, '\0');
	if (outlook == REVERT_FAILS)
		(void)ctl_offer(r->u.ctl, CTL_DONE,
		                SHELL_LINE("raftctl", "log", "-p", shell_key(key).text).text,
		                "the contents of %s at point %" PRIu64
		                " were not kept either. To see the remaining versions",
		                key, point);
	else
		(void)ctl_offer(r->u.ctl, CTL_DONE, ctl_on_same_cluster(r->u.ctl, revert).text,
		                "a revert also rolls back what other programs wrote%s. To revert "
		                "to %s%s, and lose all later changes there",
		                (const char *)others.data,
		                command != 0 ? "the state before the command"
		                             : "the nearest earlier version",
		                outlook == REVERT_REMOVES ? ", in which this key does not exist"
		                                          : "");
	buf_free(&others);
}

void undo_advise_revert(const struct undo_request *r)
{
	const struct history_found *g = &r->part;
	const uint64_t from =
	        r->gap.from != 0 && (g->n == 0 || r->gap.from < g->from) ? r->gap.from : g->from;
	struct dir_list places = {0};

	if (r->key != NULL)
		add_place(&places, r->key);
	if (r->gap.from != 0 && r->gap.key[0] != '\0')
		add_place(&places, r->gap.key);
	for (size_t i = 0; r->key == NULL && i < g->n; i++)
		add_place(&places, g->lines[i].path);
	if (places.n > PLAN_LINES_MAX)
		print_revert(r, "", from, 0);
	for (size_t i = 0; places.n <= PLAN_LINES_MAX && i < places.n; i++) {
		const bool is_before = !r->is_job && r->gap.from == 0 &&
		                       is_kept_at(r->u.ctl, places.at[i].name, g->first_index - 1);

		print_revert(r, places.at[i].name, from, is_before ? g->number : 0);
	}
	dir_list_free(&places);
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
		char *key = mem_strndup(c->path.p, c->path.len);

		add_place(&lost->places, key);
		lost->from = c->from;
		free(key);
	}
	return 0;
}

void undo_advise_for_lost_number(struct undo_request *r, uint64_t number)
{
	struct lost_number lost = {.number = number};

	(void)history_read_steps(r->u.ctl, &(struct history_query){"", number - 1, .to = number},
	                      note_covering_change, &lost);
	if (lost.places.n > 0)
		ctl_warn(r->u.ctl,
		         "some versions from that time were not kept. The nearest earlier ones are "
		         "at point %" PRIu64 ". If the command changed one of these keys:",
		         lost.from);
	for (size_t i = 0; i < lost.places.n; i++)
		print_revert(r, lost.places.at[i].name, lost.from, 0);
	dir_list_free(&lost.places);
}
