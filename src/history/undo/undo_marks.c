/* An unfinished undo is marked by a snapshot with the name unfinished-undo-NUMBER-COMMAND (see struct mark). */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "undo_priv.h"

#define MARK_PREFIX "unfinished-undo-"

struct mark {
	/* The number in `raftctl log` of the command that is being undone. */
	uint64_t number;
	/* The command id that the history records for the undo's own changes. */
	uint32_t command;
};

static void change_mark(struct cluster *cluster, enum fs_op_kind kind, struct mark mark)
{
	SCOPED(mem_free_text)
	char *name = mem_printf(MARK_PREFIX "%" PRIu64 "-%" PRIx32, mark.number, mark.command);

	(void)cluster_ask(cluster, &(struct fs_op){kind, .past.name = fs_str_of(name)}, NULL);
}

struct marks {
	struct mark at[HISTORY_POINTS_PAGE];
	size_t n;
	/* The log index of the oldest snapshot that marks an unfinished undo. */
	uint64_t oldest;

	uint64_t found;
	bool is_newest;
};

static void read_marks(struct cluster *cluster, struct marks *all)
{
	struct history_points named;

	*all = (struct marks){.oldest = PAST_NOW, .is_newest = true};
	(void)history_read_snapshots(cluster, &named);
	for (const struct past_point *p = named.at; p < named.at + named.n; p++) {
		char *name = mem_strndup(p->name.p, p->name.len), *end = name;
		const uint64_t number = strncmp(name, MARK_PREFIX, strlen(MARK_PREFIX)) == 0
		                                ? strtoull(name + strlen(MARK_PREFIX), &end, 10)
		                                : 0;

		if (number != 0 && *end == '-') {
			all->at[all->n++] =
			        (struct mark){number, (uint32_t)strtoul(end + 1, NULL, 16)};
			all->oldest = p->stamp.index < all->oldest ? p->stamp.index : all->oldest;
		}
		free(name);
	}
}

void undo_mark_unfinished(const struct undo *u)
{
	change_mark(u->cluster, FS_OP_PAST_NAME, (struct mark){u->number, u->options.own_command});
}

void undo_unmark_unfinished(const struct undo *u, bool only_own)
{
	struct marks all;

	read_marks(u->cluster, &all);
	for (size_t i = 0; i < all.n; i++)
		if (all.at[i].number == u->number &&
		    (!only_own || all.at[i].command == u->options.own_command))
			change_mark(u->cluster, FS_OP_PAST_UNNAME, all.at[i]);
}

static int find_marked(const struct history_group *g, void *marks)
{
	struct marks *all = marks;

	for (size_t i = 0; i < all->n; i++)
		all->found =
		        all->at[i].command == g->stamp.command ? all->at[i].number : all->found;
	all->is_newest &= all->found != 0;
	return all->found != 0;
}

uint64_t undo_find_unfinished(struct cluster *cluster, const char *key, bool *is_newest)
{
	struct marks all;

	read_marks(cluster, &all);
	if (all.n > 0)
		(void)history_read_groups(cluster,
		                          &(struct history_query){key, all.oldest, .to = PAST_NOW},
		                          find_marked, &all);
	*is_newest = all.is_newest;
	return all.found;
}
