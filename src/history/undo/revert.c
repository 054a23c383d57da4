/* Finds what a revert restores: a whole directory or a file, as it was at one point. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include "../../base/check.h"
#include "../../model/key_table.h"
#include "undo_priv.h"

int undo_read_point(struct undo *u, const char *key, uint64_t point)
{
	/* The directory .raft/keys itself is never removed or created, so only the keys in it are reverted. */
	const bool is_table = strcmp(key, KEY_TABLE_NAME) == 0;
	struct tree_name *now = is_table ? NULL : undo_add_key(u, key, PAST_NOW, NULL);
	struct tree_name *old = is_table ? NULL : undo_add_key(u, key, point, NULL);
	size_t n_table_keys = undo_add_table_keys(u, key, PAST_NOW);

	rfs_check(point != PAST_NOW && u->number == 0);
	n_table_keys += undo_add_table_keys(u, key, point);
	(void)progress_end(u->plan.user.progress);
	if (u->failure.code == 0 && now == NULL && old == NULL && n_table_keys == 0)
		return failure_set(&u->failure, -ENOENT,
		                   "%s: no such key, either now or at point %" PRIu64, key,
		                   exact_index_of(point));
	u->reverted_dir = now == NULL || trees_is_dir(now) ? key : NULL;
	if (now != NULL)
		undo_list_tree(u, now);
	if (old != NULL)
		undo_list_tree(u, old);
	return u->failure.code;
}

/* Callback for history_read_steps(). Returns 1 if `c` may include a change from before the command `ctx` (a
 * history_found). One `c` can stand for several changes of a name. */
static int is_earlier_change(const struct past_change *c, void *ctx)
{
	const struct history_found *command = ctx;

	if (c->stamp.job == command->stamp.job && c->stamp.command == command->stamp.command &&
	    c->stamp.job != 0 && !c->is_sampled)
		return 0;
	return c->first_index < command->first_index;
}

/* The command may have started by writing temporary files,
 * which the history does not show. So use the history point that precedes its first known change, unless that would
 * also revert another command's change of the key. */
uint64_t undo_index_before(struct cluster *cluster, const char *key,
                           const struct history_found *command)
{
	const uint64_t index = command->first_index - 1;
	const struct history_query step = {key, index, .to = index + 1, .hides_reports = true};
	struct past_point p;

	if (command->n > 0 &&
	    cluster_ask_point(cluster, &(struct when){PAST_BY_INDEX, .value = index}, &p) == 0 &&
	    history_read_steps(cluster, &step, is_earlier_change, (void *)command) == 0)
		return p.stamp.index;
	return index;
}

struct overlap {
	const struct history_found *command;
	char *key;
};

/* Callback for history_read_steps(): looks for a change that another command made while o->command was running. If `c`
 * is such a change, stores its key in o->key and returns 1. */
static int find_overlap(const struct past_change *c, void *ctx)
{
	struct overlap *o = ctx;
	const struct past_stamp *own = &o->command->stamp;

	if (own->job == 0 || (c->stamp.job == own->job && c->stamp.command == own->command) ||
	    c->stamp.index < o->command->first_index || c->stamp.index > o->command->number)
		return 0;
	(void)snprintf(o->key, FS_PATH_BYTES_MAX + 1, "%.*s", (int)c->path.len, c->path.p);
	return 1;
}

int undo_find_overlap(struct cluster *cluster, const char *key, const struct history_found *command,
                      char other[FS_PATH_BYTES_MAX + 1])
{
	const struct history_query during = {key, command->first_index, .to = command->number,
	                                     .hides_reports = true};

	return history_read_steps(cluster, &during, find_overlap,
	                          &(struct overlap){command, other});
}
