/* Tracks which old file contents the history is allowed to discard when it is too large. The leader lists them in a
 * PAST_DROP entry. */
#include <sys/param.h>
#include "watch_past.h"

static void note_emptied(struct past_watch *w, const struct fs_op *op)
{
	struct reader r = reader_of(op->past.images, op->past.images_len);

	if (reader_left(&r) > 0 && !(w->was_too_large && EXCUSED(HISTORY_OVER_ITS_LIMIT)) &&
	    !(watch_past_may_lack_room(w) && EXCUSED(HISTORY_WITHOUT_SPACE)))
		sim_fail(w->sim, "contents are removed, although the limits allow them to stay");
	while (reader_left(&r) > 0) {
		const struct past_cursor at = past_cursor_get(&r);
		/* Extract the inode or content number. store_journal_key() puts the kind of the record into the lowest
		 * three bits. */
		const uint64_t number = at.first >> 3;
		raft_index *emptied_at = tree_find_inode(&w->entries[at.point].tree, number) != NULL
		                                 ? &w->inodes[number].emptied_at
		                                 : &w->emptied_at;

		*emptied_at = MAX(*emptied_at, at.point);
	}
}

void watch_loads_applied(struct past_watch *w, const struct store_cmd *cmd)
{
	if (cmd != NULL && cmd->op->kind == FS_OP_PAST_DROP)
		note_emptied(w, cmd->op);
	w->was_too_large |= w->status.bytes > MIN(w->bytes_max, watch_past_disk_limit_bytes(w));
}

static bool is_snapshot(const struct store *store, uint64_t point)
{
	struct store_point p;

	for (size_t i = 0; store_get_point(store, i, &p); i++)
		if (p.index == point)
			return p.has_name;
	return false;
}

bool watch_loads_may_lack(const struct past_watch *w, const struct store *store, uint64_t point,
                          uint64_t ino)
{
	return MAX(w->emptied_at, w->inodes[ino].emptied_at) >= point && !is_snapshot(store, point);
}
