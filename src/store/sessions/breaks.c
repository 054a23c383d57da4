/* Keeps the latest breaks of locks in the record of each session. */
#include "breaks.h"

#include <errno.h>
#include <string.h>
#include "../inodes/inode.h"
#include "lock.h"
#include "session.h"

/* A new break replaces an older one of the same file. If there is no room, the oldest remaining break applies to all
 * files. So a mount that has missed that many breaks treats all its older locks as lost. */
static void add_break(struct record_session *r, struct fence_mark added)
{
	struct fence_mark *const last = &r->breaks[RECORD_BREAKS_MAX - 1];
	struct fence_mark *gap = r->breaks;

	while (gap < last && gap->index != 0 && gap->ino != added.ino)
		gap++;
	const bool overflows = gap->index != 0 && gap->ino != added.ino;

	memmove(r->breaks + 1, r->breaks, (size_t)(gap - r->breaks) * sizeof(*gap));
	r->breaks[0] = added;
	if (overflows)
		last->ino = 0;
}

/* A suspended session learns of its losses from its heir. */
void store_breaks_note(struct store *s, const struct lock_file *f)
{
	if (!store_has(s, FEATURE_FENCES))
		return;
	for (const struct lock *l = f->held; l != NULL; l = l->next) {
		struct record_session *r = store_session_record(s, l->r.session);

		if (r == NULL || r->breaks[0].index == s->pos.index)
			continue;
		add_break(r, (struct fence_mark){f->ino, s->pos.index});
		store_session_save(s, l->r.session, r);
	}
}

static bool has_lost_shared_lock(struct store *s, struct fence_mark shared)
{
	const struct lock_file *f = lock_file_find(s, shared.ino);
	struct store_inode n;

	if (f != NULL && lock_has_cover(f, s->session))
		return false;
	return store_inode_read(s, shared.ino, -ESTALE, &n) == 0 &&
	       n.write_locked_at > shared.index;
}

int store_breaks_check_fence(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const struct record_session *r = store_session_record(s, s->session);
	struct reader marks = reader_of(op->fence.p, op->fence.len);
	struct fence_mark known, shared;
	bool is_lost;

	if (r == NULL || !fence_mark_next(&marks, &known) || op->fence.len > FENCE_BYTES_MAX)
		return -EINVAL;
	is_lost = r->breaks[0].index > known.index;
	while (!is_lost && fence_mark_next(&marks, &shared))
		is_lost = has_lost_shared_lock(s, shared);
	if (!is_lost)
		return marks.bad ? -EINVAL : 0;
	buf_clear(&s->out);
	for (size_t i = 0; i < RECORD_BREAKS_MAX && r->breaks[i].index > known.index; i++)
		fence_mark_put(&s->out, r->breaks[i]);
	res->data = s->out.data;
	res->data_len = (uint32_t)s->out.len;
	return RFS_ELOCKLOST;
}
