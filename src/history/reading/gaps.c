/* Finds file versions that `raftctl undo` needs, but that the history has not kept.
 *
 * Suppose that command A writes a file, and command B overwrites it before the history has kept A's version. B's change
 * then *covers* A. When the nodes list the changes, they put an extra item that names A just before B's change. */
#include "gaps.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../model/deploy.h"
#include "../../model/key_table.h"
#include "links.h"

struct gap_search {
	const struct history_found *found;
	bool is_job;
	const char *key;
	struct history_gap *gap;
	/* The change that is being examined may have overwritten file versions before the history could keep them.
	 * These flags say who wrote those versions:
	 * - covers_own: one of the commands that are being undone
	 * - covers_other_job: a command from another job (script or terminal), not from the job of the commands that
	 *   are being undone */
	bool covers_own, covers_other_job;
};

static void note_gap(struct history_gap *gap, const char *key, uint64_t from, uint64_t to)
{
	if (gap->from != 0 && gap->from <= from)
		return;
	(void)snprintf(gap->key, sizeof(gap->key), "%s", key);
	gap->from = from;
	gap->to = to;
}

static bool is_own(const struct history_choice *own, const struct past_stamp *stamp)
{
	return (stamp->job == own->job || stamp->job == 0) &&
	       bsearch(&stamp->command, own->commands, own->n, sizeof(uint32_t),
	               history_command_cmp) != NULL;
}

bool history_is_vanishing(const struct fs_attr *before, const struct fs_attr *after)
{
	return before->ino == after->ino && deploy_spares(before) && deploy_spares(after);
}

/* Whether the removal `c` happened automatically, and not by a user's command. A file is removed automatically if it
 * belongs to a session or has a time to live. A directory that etcd's API created disappears automatically with its
 * last key. */
static bool has_vanished(const struct past_change *c)
{
	return deploy_spares(&c->before) || (S_ISDIR(c->before.mode) && c->stamp.job == 0);
}

/* Whether the change `c` overwrote a file version that the undo needs and that the history has not kept. An undo of a
 * whole job (a script or terminal) restores the version from before the job's first change. So versions that were lost
 * between the job's own commands do not matter. */
static bool is_gap(const struct gap_search *s, const struct past_change *c)
{
	if (history_is_vanishing(&c->before, &c->after))
		return false;
	/* If `c` was made by a command that is not being undone, `c` is a gap if it overwrote a version that the undo
	 * needs (covers_own). There are two exceptions, in which nothing is left to undo:
	 *   - The file was removed automatically, for example because its time to live expired.
	 *   - Both inode numbers in `c` are 0. The nodes send such a change for a file that ended up unchanged, and for
	 *     a directory in which a file was removed automatically. */
	if (!is_own(&s->found->choice, &c->stamp))
		return s->covers_own &&
		       (c->after.ino != 0 || (c->before.ino != 0 && !has_vanished(c)));
	return c->is_sampled &&
	       (!s->is_job || s->covers_other_job || c->first_index < s->found->span.first);
}

static int take_change(const struct past_change *c, void *search)
{
	struct gap_search *s = search;
	const struct history_choice *own = &s->found->choice;
	char path[FS_PATH_BYTES_MAX + 1];
	struct past_change named = *c;

	if (c->before.ino == 0 && c->after.ino == 0 && !c->is_sampled) {
		s->covers_own |= is_own(own, &c->stamp);
		s->covers_other_job |= c->stamp.job != 0 && c->stamp.job != own->job;
		return 0;
	}
	(void)snprintf(path, sizeof(path), "%.*s", (int)c->path.len,
	               c->path.len > 0 ? c->path.p : "");
	named.path = fs_str_of(path);
	if (is_gap(s, c) && (!history_change_is_scratch(&named) || strcmp(path, s->key) == 0))
		note_gap(s->gap, path, c->from, c->to);
	s->gap->changes_scratch |= is_own(own, &c->stamp) && history_change_is_scratch(&named);
	s->covers_own = s->covers_other_job = false;
	return 0;
}

/* `line` is one change of the command being undone. Returns whether the changed file is at or below `key`, and was
 * moved by another command that renamed a directory above the file.
 *
 * The file's old and new paths differ if such a directory was renamed. The command being undone cannot have made that
 * rename: its list of changes would then have a line for the directory, but none for the files inside. */
static bool is_moved_by_other(const struct history_line *line, const char *key)
{
	return strcmp(line->path, line->old_path) != 0 &&
	       key_path_is_within(fs_str_of(line->path), fs_str_of(key));
}

static struct history_query steps_of(const struct history_found *found, const char *key)
{
	return (struct history_query){key, found->span.first - 1, .to = found->span.last};
}

void history_find_gap_ahead(struct cluster *cluster, const struct history_found *found,
                            const char *key)
{
	const struct history_query steps = steps_of(found, key);

	if (found->choice.job != 0)
		history_read_covered_ahead(cluster, &steps);
}

int history_find_gap(struct cluster *cluster, const struct history_found *found, bool is_job,
                     const char *key, struct history_gap *gap)
{
	const struct history_query steps = steps_of(found, key);
	struct gap_search s = {found, is_job, key, .gap = gap};

	gap->from = 0;
	gap->changes_scratch = false;
	for (size_t i = 0; i < found->n; i++) {
		const struct history_line *line = &found->lines[i];

		if (history_is_vanishing(&line->before, &line->after))
			continue;
		if ((line->is_sampled && !is_job) || is_moved_by_other(line, key))
			note_gap(gap, line->path, line->from, line->to);
	}
	return found->choice.job != 0 ? history_read_covered(cluster, &steps, take_change, &s) : 0;
}

static bool is_near_oldest(const struct past_status *history, const struct history_found *found)
{
	return found->choice.job != 0 &&
	       found->span.first_ns - history->oldest_ns < PAST_COMMAND_GAP_NS;
}

/* Build the operation that asks whether the command or job `found` made changes that no history point shows. The
 * operation points into the buffer `room`, which the caller frees. */
static struct fs_op activity_op(const struct history_found *found, bool is_job, struct buf *room)
{
	const struct past_source source = {found->choice.job,
	                                   is_job ? 0 : found->choice.commands[0]};
	struct fs_op op = {.kind = FS_OP_PAST_LIST};

	past_activity_put(&op, (struct past_activity){source, found->span.first, found->span.last},
	                  room);
	return op;
}

/* Ask the nodes whether the command or job `found` may have made changes that no history point shows. If so, set *loss
 * to HISTORY_LOSS_POSSIBLE. */
static int find_hidden_changes(struct cluster *cluster, const struct history_found *found,
                               bool is_job, enum history_loss *loss)
{
	SCOPED(buf_free) struct buf room = {0};
	const struct fs_op op = activity_op(found, is_job, &room);
	struct fs_result result = {0};
	const int rc = cluster_ask(cluster, &op, &result);

	if (result.value != PAST_LISTED_COMPLETE)
		*loss = HISTORY_LOSS_POSSIBLE;
	return rc;
}

void history_find_loss_ahead(struct cluster *cluster, const struct past_status *history,
                             const struct history_found *found)
{
	if (found->choice.job != 0) {
		SCOPED(buf_free) struct buf room = {0};
		const struct fs_op op = activity_op(found, false, &room);

		cluster_send_ahead(cluster, &op);
	}
	if (is_near_oldest(history, found))
		cluster_ask_point_ahead(
		        cluster, &(struct when){PAST_BY_INDEX, .value = history->oldest_index});
}

/* A command that ran near the start of the history may have lost its first changes when old history expired. The oldest
 * history point names the command that made the last expired change. If that is the command being undone, the loss is
 * certain. If it is another command, a loss is still possible, because the two commands may have run concurrently. */
int history_find_loss(struct cluster *cluster, const struct past_status *history,
                      const struct history_found *found, bool is_job, enum history_loss *loss)
{
	const int64_t pause_ns = found->span.first_ns - history->oldest_ns;
	struct past_point oldest;
	int rc;

	*loss = HISTORY_LOSS_NONE;
	rc = found->choice.job != 0 ? find_hidden_changes(cluster, found, is_job, loss) : 0;
	if (rc != 0 || !is_near_oldest(history, found))
		return rc;
	rc = cluster_ask_point(
	        cluster, &(struct when){PAST_BY_INDEX, .value = history->oldest_index}, &oldest);
	if (rc == 0 && oldest.kind == PAST_START)
		return 0;
	*loss = HISTORY_LOSS_POSSIBLE;
	if (rc == 0 && oldest.stamp.job == found->choice.job &&
	    (is_own(&found->choice, &oldest.stamp) ||
	     (is_job && pause_ns < (int64_t)SOURCE_PAUSE_NS)))
		*loss = HISTORY_LOSS_CERTAIN;
	return rc == RFS_ENOTKEPT ? 0 : rc; /* the oldest point expired in the meantime */
}
