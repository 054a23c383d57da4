/* Compares the mount's locks with those that have survived its session, and continues the requests that have waited. */
#include "session_end.h"

#include "../locks/locks.h"
#include "../open_files/handle.h"
#include "../state/lost_inodes.h"
#include "ops.h"
#include "../requests/reroute.h"

/* A lock without a token has not been granted to its program, because the request has failed or is to be sent again. */
static struct held_lock *find_granted(struct mount *m, const struct fs_op *op)
{
	const struct inode *i = inode_find(&m->inodes, op->ino);
	struct held_lock *l =
	        i != NULL ? held_lock_find(i, op->lock_owner, lock_op_is_of_bytes(op)) : NULL;

	return l != NULL && l->token != 0 && !l->lost ? l : NULL;
}

static bool next_as_unlock(const struct mount *m, struct reader *kept, struct fs_op *op)
{
	struct fs_lock l;

	if (!fs_lock_next(kept, &l))
		return false;
	*op = (struct fs_op){.kind = FS_OP_UNLOCK,
	                     .flags = l.flags & FS_F_LOCK_BYTES,
	                     .ino = lost_inodes_kernel_ino(m, l.ino),
	                     .lock_owner = l.owner};
	return true;
}

void session_end_note_resumed(struct mount *m, struct reader kept)
{
	struct reader again = kept;
	struct fs_op op;

	if (m->closing)
		return;
	while (next_as_unlock(m, &kept, &op)) {
		struct held_lock *l = find_granted(m, &op);

		if (l != NULL)
			l->has_survived = true;
	}
	locks_lose_all(m);
	/* Release the locks that no program knows of, before any request for them is sent again. */
	while (next_as_unlock(m, &again, &op))
		if (find_granted(m, &op) == NULL)
			lock_start_own_unlock(m, &op, m->uid);
	requests_reroute(m);
}

void session_end_note_lost(struct mount *m)
{
	session_end_note_resumed(m, (struct reader){0});
}
