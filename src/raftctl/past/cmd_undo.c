/* The command 'raftctl undo': takes back one group of changes, as 'raftctl log' shows it. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../../base/mem.h"
#include "../../model/key_table.h"
#include "../keys/point.h"
#include "../keys/take_key.h"
#include "changes.h"
#include "undo.h"

/* The search for a group begins this long after the given change, which need not be its last one. */
#define GROUP_NS_MAX (600ll * 1000000000)
#define SEARCH_ENDED 1

/* ---- finding the group ---- */

struct found_group {
	uint64_t wanted; /* the index of one of its changes; 0: the newest group */
	uint64_t number, from;
	struct past_line *lines; /* with their own strings, but without `other` */
	size_t n;
};

static int take_group(const struct past_group *g, void *ctx)
{
	struct found_group *found = ctx;

	if (g->stamp.index < found->wanted)
		return SEARCH_ENDED;
	if (found->wanted != 0 && !past_group_has(g, found->wanted))
		return 0;
	*found =
	        (struct found_group){found->wanted, g->stamp.index, g->from,
	                             mem_dup(g->lines, g->n_lines * sizeof(*g->lines)), g->n_lines};
	for (struct past_line *line = found->lines; line < found->lines + found->n; line++) {
		line->path = mem_strdup(line->path);
		line->old_path = mem_strdup(line->old_path);
		line->other = NULL;
	}
	return SEARCH_ENDED;
}

static void free_group(struct found_group *g)
{
	for (size_t i = 0; i < g->n; i++) {
		free((char *)g->lines[i].path);
		free((char *)g->lines[i].old_path);
	}
	free(g->lines);
}

static int search_group(struct ctl *ctl, const char *key, uint64_t to, struct found_group *g)
{
	const int rc = past_read_groups(ctl, &(struct past_query){key, .to = to}, take_group, g);

	return rc >= 0 ? CTL_DONE : ctl_past_failed(ctl, key, rc, false);
}

static int find_by_index(struct ctl *ctl, struct found_group *g)
{
	struct past_point p;
	char text[24];
	int rc = ctl_ask_point(ctl, &(struct when){PAST_BY_INDEX, .value = g->wanted}, &p);

	if (rc == 0) {
		const uint64_t date_ns = (uint64_t)MAX(p.stamp.date_ns, p.until_ns) + GROUP_NS_MAX;

		rc = ctl_ask_point(ctl, &(struct when){PAST_BY_DATE, .value = date_ns}, &p);
	}
	(void)snprintf(text, sizeof(text), "%" PRIu64, g->wanted);
	return rc == 0 ? search_group(ctl, "", MAX(p.stamp.index, g->wanted), g)
	               : ctl_point_failed(ctl, text, rc);
}

/* ---- the two trees ---- */

/* `then` had the name after the change, at `point`; ino 0: nothing. */
static void note_then(struct undo_name *now, uint64_t point, const struct fs_attr *then)
{
	const struct fs_attr *attr = &now->file->attr;

	now->is_changed = then->ino != attr->ino || then->version != attr->version;
	now->then_point = point;
	now->then_ino = now->is_changed && point != PAST_NOW ? then->ino : 0;
	if (point == PAST_NOW && then->ino == attr->ino && S_ISDIR(attr->mode))
		now->is_changed = then->mode != attr->mode || then->uid != attr->uid ||
		                  then->gid != attr->gid;
}

static int add_line(struct undo *u, const struct past_line *line)
{
	struct undo_name *name = NULL;
	int status = undo_add_key(u, line->path, PAST_NOW, &name);

	if (name != NULL)
		note_then(name, line->to, &line->after);
	if (status != CTL_DONE || line->before.ino == 0)
		return status;
	return undo_add_key(u, line->old_path, line->from, &name);
}

static const struct undo_name *find_present(const struct undo *u, const char *key)
{
	const struct undo_name *name = u->now.root;
	struct fs_str rest = fs_str_of(key), part;
	char text[FS_NAME_BYTES_MAX + 1];

	while (key_table_path_next(fs_str_of(key), &rest, &part)) {
		(void)snprintf(text, sizeof(text), "%.*s", (int)part.len, part.p);
		name = undo_find_name(name, text);
	}
	return name;
}

/* An undo must not bring back a file that somebody has removed after the change. */
static void note_lost_files(struct undo *u, const struct found_group *g)
{
	for (const struct past_line *line = g->lines; line < g->lines + g->n; line++) {
		struct undo_file *before = undo_find_file(&u->old, line->before.ino),
		                 *after = undo_find_file(&u->old, line->after.ino);

		if (line->after.ino == 0 || find_present(u, line->path) != NULL)
			continue;
		if (before != NULL)
			before->lost_key = line->path;
		if (after != NULL)
			after->lost_key = line->path;
	}
}

static int compare_with_then(struct undo *u, struct undo_name *dir)
{
	const uint64_t point = dir->then_point,
	               ino = dir->is_changed ? dir->then_ino : dir->file->attr.ino;
	struct ctl_dir list = {0};
	int rc = 0;

	UNDO_EACH_CHILD (child, dir)
		if (child->then_point == 0)
			child->is_changed = point != PAST_NOW || dir->is_changed;
	if (point != PAST_NOW && ino != 0)
		rc = undo_list_at(u, point, ino, &list);
	for (size_t i = 0; i < list.n; i++) {
		struct undo_name *child = undo_find_name(dir, list.at[i].name);

		if (child != NULL && child->then_point == 0)
			note_then(child, point, &list.at[i].attr);
	}
	UNDO_EACH_CHILD (child, dir)
		child->then_point = child->then_point != 0 ? child->then_point : point;
	ctl_dir_free(&list);
	return rc == 0 || rc == -ENOTDIR ? CTL_DONE : undo_failed(u, dir, rc, false);
}

/* Add the names in new directories. A directory that is only moved back takes its names along. */
static int list_present(struct undo *u, struct undo_name *name)
{
	int status = CTL_DONE;

	if (undo_is_dir(name) && !name->is_frame && name->file->twin == NULL &&
	    (status = undo_list_dir(u, name)) == CTL_DONE)
		status = compare_with_then(u, name);
	UNDO_EACH_CHILD (child, name)
		if (status == CTL_DONE)
			status = list_present(u, child);
	return status;
}

static bool is_at_or_below(const char *path, const char *dir)
{
	return strcmp(path, dir) == 0 || access_path_is_below(fs_str_of(path), fs_str_of(dir));
}

/* Add the other halves of renames into or out of `key`. `all` is the group in the log of the whole tree. */
static int add_partners(struct undo *u, const char *key, const struct found_group *all)
{
	bool *is_added = mem_calloc(all->n + 1, sizeof(bool)), has_grown = true;
	int status = CTL_DONE;

	while (status == CTL_DONE && has_grown) {
		has_grown = false;
		for (size_t i = 0; status == CTL_DONE && i < all->n; i++) {
			const struct past_line *line = &all->lines[i];

			if (is_added[i] || is_at_or_below(line->path, key))
				continue;
			if (!is_at_or_below(key, line->path)) {
				is_added[i] = undo_find_file(&u->now, line->before.ino) != NULL ||
				              undo_find_file(&u->old, line->after.ino) != NULL;
				has_grown |= is_added[i];
				status = is_added[i] ? add_line(u, line) : CTL_DONE;
			} else if (line->verb == PAST_RENAMED || line->verb == PAST_MOVED_AWAY) {
				(void)progress_end(&u->progress);
				status = ctl_error(u->ctl, CTL_NO,
				                   "the last change of %s is the rename of the "
				                   "directory %s. To "
				                   "undo that: raftctl undo %" PRIu64,
				                   key, line->path, all->number);
			}
		}
	}
	free(is_added);
	return status;
}

/* ---- the command ---- */

/* `key` NULL: undo the whole group. */
static int undo_group(struct undo *u, const struct found_group *g, const char *key)
{
	struct found_group all = {.wanted = g->number};
	int status = key != NULL ? find_by_index(u->ctl, &all) : CTL_DONE;
	char again[48];

	for (size_t i = 0; status == CTL_DONE && i < g->n; i++)
		status = add_line(u, &g->lines[i]);
	if (status == CTL_DONE && key != NULL)
		status = add_partners(u, key, &all);
	note_lost_files(u, g);
	if (status == CTL_DONE)
		status = list_present(u, u->now.root);
	if (status == CTL_DONE)
		status = undo_list_old(u, u->old.root);
	(void)snprintf(again, sizeof(again), "raftctl undo %" PRIu64, g->number);
	u->again = again;
	if (status == CTL_DONE)
		status = undo_run(u, g->from);
	u->again = NULL;
	free_group(&all);
	return status;
}

static int undo_command(struct ctl *ctl)
{
	const char *text = ctl->args.operands[0];
	char key[FS_PATH_BYTES_MAX + 1];
	struct found_group g = {0};
	const bool is_index = text_to_number(text, &g.wanted) && g.wanted != 0;
	int status = is_index ? CTL_DONE : ctl_take_folder(ctl, 0, key);
	struct undo u;

	if (status != CTL_DONE)
		return status;
	if (text[0] == '\0')
		return ctl_usage_error(ctl, "KEY is empty. For the last change of any key, write /",
		                       NULL);
	g.wanted = is_index ? g.wanted : 0;
	status = undo_begin(&u, ctl);
	if (status == CTL_DONE)
		status = is_index ? find_by_index(ctl, &g) : search_group(ctl, key, PAST_NOW, &g);
	if (status == CTL_DONE && g.n == 0 && is_index)
		status = ctl_error(
		        ctl, CTL_NO,
		        "%s: 'raftctl log' has no change with this number. For the key with this "
		        "name, write /%s",
		        text, text);
	else if (status == CTL_DONE && g.n == 0)
		status = ctl_error(ctl, CTL_NO, "%s: the history has no change of this key", text);
	if (status == CTL_DONE)
		status = undo_group(&u, &g, is_index || key[0] == '\0' ? NULL : key);
	undo_end(&u);
	free_group(&g);
	return status;
}

static const struct ctl_option options[] = {UNDO_OPTIONS, {0}};

static const char details[] =
        "  raftctl undo app/db.conf\n"
        "  raftctl undo app\n"
        "  raftctl undo 1207\n"
        "\n"
        "Takes back the last change of KEY or below it, or the change with this number in\n"
        "'raftctl log'. A save in an editor, a rename and an rm -r are one change each. Write a\n"
        "key that is a number with a slash: /1207.\n"
        "\n"
        "The command refuses to overwrite what has changed since. An undo is a new change, so a\n"
        "second 'raftctl undo KEY' takes the first one back. To go further back, give the\n"
        "numbers, the newest first, or use 'raftctl revert'. Owned files and files with a time to\n"
        "live are not brought back.\n"
        "\n"
        "An undo is atomic up to 1,024 steps and 4 MiB. A larger one asks first and makes a\n"
        "snapshot; after an interruption, continue it with 'raftctl undo INDEX'.\n"
        "\n"
        "Exit codes: 0 done; 1 not done, or not completely; 2 wrong usage; 3 no answer from a\n"
        "majority in time; 4 permission denied.\n";

const struct ctl_command cmd_undo = {
        .name = "undo",
        .operands = "KEY|INDEX",
        .summary = "take back a change",
        .details = details,
        .operands_min = 1,
        .operands_max = 1,
        .options = options,
        .run = undo_command,
};
