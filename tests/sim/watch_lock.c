/* Checks the locks of clients with a simple model. A lock has one holder at a time. Clients get it
 * in the order in which they asked, and with growing tokens. Only the holder can change a file with
 * the token of its lock. The first node that applies a log entry updates the model. If a node loses
 * a lock in a crash or a snapshot, its next answer about this lock differs from the model. */
#include <errno.h>
#include "../../src/base/check.h"
#include "watch.h"

/* The model of the lock of file `ino`. NULL: not one of the files that simulated clients lock. */
static struct watch_lock *find_lock(struct sim *s, uint64_t ino)
{
	for (unsigned i = 0; i < SIM_KEYS && ino != 0; i++)
		if (s->keys[i].ino == ino)
			return &s->watch->locks[i];
	return NULL;
}

/* Remove the waiting request `seq` of a session, or all if `seq` is 0. Returns whether there was one. */
static bool remove_waiting(struct watch_lock *l, uint64_t session, uint64_t seq)
{
	unsigned n = l->n_waiting;

	l->n_waiting = 0;
	for (unsigned k = 0; k < n; k++)
		if (l->waiting[k].session != session || (seq != 0 && l->waiting[k].seq != seq))
			l->waiting[l->n_waiting++] = l->waiting[k];
	return l->n_waiting < n;
}

/* Release a lock, and grant it to the next session in the queue. `index` is the log entry that does
 * this. */
static void free_lock(struct watch_lock *l, raft_index index)
{
	l->session = 0;
	if (l->n_waiting == 0)
		return;
	l->session = l->waiting[0].session;
	l->token = index;
	while (l->n_waiting > 0 && l->waiting[0].session == l->session)
		(void)remove_waiting(l, l->session, l->waiting[0].seq);
}

static void end_session(struct sim_watch *w, uint64_t session, raft_index index)
{
	for (struct watch_lock *l = w->locks; l < w->locks + SIM_KEYS; l++) {
		(void)remove_waiting(l, session, 0);
		if (l->session == session)
			free_lock(l, index);
	}
}

static void take_lock(struct sim *s, struct watch_lock *l, const struct store_cmd *cmd,
                      const struct fs_result *r)
{
	uint64_t session = cmd->session;

	if ((r->err == -EAGAIN || r->err == RFS_EWAITING) && l->session == 0)
		sim_fail(s, "session %llu does not get a lock that is free", ull(session));
	if (r->err == RFS_EWAITING) {
		s->totals.waits++;
		rfs_check(l->n_waiting < WATCH_WAITS_MAX);
		l->waiting[l->n_waiting++] = (struct watch_wait){session, cmd->seq};
	}
	if (r->err != 0)
		return;
	if (l->session != 0 && l->session != session)
		sim_fail(s, "session %llu gets a lock that session %llu still holds", ull(session),
		         ull(l->session));
	if (l->session == 0 && r->value <= l->token)
		sim_fail(s,
		         "a lock gets the token %llu, which is not larger than its last token %llu",
		         ull(r->value), ull(l->token));
	l->session = session;
	l->token = r->value;
}

/* A LOCK_CANCEL has succeeded: it has removed a waiting request, or undone a granted one. */
static void cancel_lock(struct sim *s, struct watch_lock *l, const struct store_cmd *cmd,
                        raft_index index)
{
	if (remove_waiting(l, cmd->session, cmd->op->lock_seq))
		return;
	if (l->session != cmd->session || (cmd->op->flags & FS_F_LOCK_UNDO) == 0)
		sim_fail(s, "session %llu cancels a lock request that does not wait",
		         ull(cmd->session));
	free_lock(l, index);
}

static void check_fence(struct sim *s, const struct watch_lock *l, const struct store_cmd *cmd,
                        int err)
{
	bool holds = l->session == cmd->session && l->token == cmd->op->lock_token;

	if (holds != (err == 0) && !(err == -EDQUOT && EXCUSED(CALLS_MAY_LACK_SPACE)))
		sim_fail(s,
		         "a change by session %llu with lock token %llu returns error %d, but the "
		         "lock belongs to session %llu with token %llu",
		         ull(cmd->session), ull(cmd->op->lock_token), err, ull(l->session),
		         ull(l->token));
}

void watch_locks(struct sim *s, raft_index index, const struct store_cmd *cmd,
                 const struct fs_result *r)
{
	enum fs_op_kind kind = cmd->op->kind;
	struct sim_watch *w = s->watch;
	struct watch_lock *l;

	if (index <= w->locks_upto)
		return;
	w->locks_upto = index;
	if (kind == FS_OP_SESSION_EXPIRE) {
		s->totals.expired += r->err == 0;
		end_session(w, cmd->op->session, index);
	}
	if (kind == FS_OP_SESSION_CLOSE)
		end_session(w, cmd->session, index);
	if ((kind == FS_OP_LOCK_BREAK || kind == FS_OP_LOCK_CANCEL) && r->err != 0)
		return;
	if (kind != FS_OP_LOCK && kind != FS_OP_UNLOCK && kind != FS_OP_LOCK_BREAK &&
	    kind != FS_OP_LOCK_CANCEL && (cmd->op->flags & FS_F_FENCED) == 0)
		return;
	l = find_lock(s, kind == FS_OP_LOCK_BREAK ? r->attr.ino : cmd->op->ino);
	if (l == NULL || ((r->err == RFS_ESESSION || r->err == RFS_EUNKNOWN || r->err == -EINVAL) && EXCUSED(LOCK_MODELS_LACK_SESSIONS)))
		return;
	if (kind == FS_OP_LOCK)
		take_lock(s, l, cmd, r);
	else if (kind == FS_OP_LOCK_CANCEL)
		cancel_lock(s, l, cmd, index);
	else if (kind == FS_OP_LOCK_BREAK || (kind == FS_OP_UNLOCK && l->session == cmd->session))
		free_lock(l, index);
	else if (kind != FS_OP_UNLOCK)
		check_fence(s, l, cmd, r->err);
}
