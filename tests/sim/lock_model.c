/* A reference model of Linux's file locks. It keeps each lock as a set of bytes, so it need not split and merge ranges
 * as the store does. */
#include "lock_model.h"

#include <errno.h>
#include <stdlib.h>
#include <utlist.h>
#include "../../src/base/mem.h"
#include "tree_copy.h"

#define ALL_BYTES ((1u << LOCK_MODEL_BYTES) - 1)
/* The model represents a flock(2) lock as a lock on one extra byte, so that it conflicts with no byte-range lock. */
#define FLOCK_BIT (1u << LOCK_MODEL_BYTES)

struct model_lock {
	uint64_t session, owner, seq;
	unsigned bytes; /* bit i: byte i is locked */
	bool is_shared;
	struct model_lock *prev, *next;
};

static unsigned bytes_of(uint32_t flags, uint64_t offset, uint64_t size)
{
	if ((flags & FS_F_LOCK_BYTES) == 0)
		return FLOCK_BIT;
	return ((size == 0 ? ALL_BYTES : (1u << size) - 1) << offset) & ALL_BYTES;
}

static struct model_lock lock_of_command(const struct store_cmd *cmd)
{
	const struct fs_op *op = cmd->op;

	return (struct model_lock){.session = cmd->session,
	                           .owner = op->lock_owner,
	                           .seq = cmd->seq,
	                           .bytes = bytes_of(op->flags, op->lock.offset, op->lock.size),
	                           .is_shared = (op->flags & FS_F_LOCK_SHARED) != 0};
}

static struct model_lock lock_of_list(const struct fs_lock *l)
{
	return (struct model_lock){.session = l->session,
	                           .owner = l->owner,
	                           .bytes = bytes_of(l->flags, l->offset, l->size),
	                           .is_shared = (l->flags & FS_F_LOCK_SHARED) != 0};
}

static void append_lock(struct model_lock **list, const struct model_lock *l)
{
	struct model_lock *copy = mem_alloc(sizeof(*copy));

	*copy = *l;
	DL_APPEND(*list, copy);
}

static void remove_lock(struct model_lock **list, struct model_lock *l)
{
	DL_DELETE(*list, l);
	free(l);
}

static bool has_same_owner(const struct model_lock *a, const struct model_lock *b)
{
	return a->session == b->session && a->owner == b->owner;
}

static bool is_blocked(const struct lock_model *m, const struct model_lock *ask)
{
	for (const struct model_lock *l = m->held; l != NULL; l = l->next)
		if (!has_same_owner(l, ask) && (l->bytes & ask->bytes) != 0 &&
		    !(l->is_shared && ask->is_shared))
			return true;
	return false;
}

/* Whether the locks in `list` already cover all bytes of `ask`, with the same owner and mode. */
static bool is_covered(const struct model_lock *list, const struct model_lock *ask)
{
	unsigned missing = ask->bytes;

	for (const struct model_lock *l = list; l != NULL; l = l->next)
		if (has_same_owner(l, ask) && l->is_shared == ask->is_shared)
			missing &= ~l->bytes;
	return missing == 0;
}

static void unlock_bytes(struct lock_model *m, struct model_lock range)
{
	struct model_lock *l, *next;

	DL_FOREACH_SAFE (m->held, l, next) {
		if (has_same_owner(l, &range))
			l->bytes &= ~range.bytes;
		if (l->bytes == 0)
			remove_lock(&m->held, l);
	}
}

static bool try_lock(struct lock_model *m, const struct model_lock *ask)
{
	if (is_blocked(m, ask))
		return false;
	unlock_bytes(m, *ask);
	append_lock(&m->held, ask);
	return true;
}

static void wake_waiting(struct lock_model *m)
{
	struct model_lock *l, *next;

	for (bool again = true; again;) {
		again = false;
		DL_FOREACH_SAFE (m->waiting, l, next) {
			if (!try_lock(m, l))
				continue;
			remove_lock(&m->waiting, l);
			again = true;
		}
	}
}

/* Returns the result that a LOCK command must have. The model allows -EDEADLK for any blocked byte-range
 * request; test_store_locks_model.c checks which of them really are deadlocks. */
static int run_lock(struct lock_model *m, const struct store_cmd *cmd, bool is_deadlock)
{
	const struct model_lock ask = lock_of_command(cmd);

	if (is_covered(m->held, &ask) || try_lock(m, &ask))
		return 0;
	if (ask.bytes == FLOCK_BIT)
		unlock_bytes(m, ask);
	if ((cmd->op->flags & FS_F_LOCK_WAIT) == 0)
		return -EAGAIN;
	if (is_deadlock && ask.bytes != FLOCK_BIT && EXCUSED(DEADLOCKS_ARE_NOT_PREDICTED))
		return -EDEADLK;
	append_lock(&m->waiting, &ask);
	return RFS_EWAITING;
}

/* Remove the held and waiting locks that request `seq` of a session has added. If `seq` is 0, remove all
 * locks of the session. */
static void remove_requests(struct lock_model *m, uint64_t session, uint64_t seq)
{
	struct model_lock **lists[] = {&m->held, &m->waiting};
	struct model_lock *l, *next;

	for (size_t i = 0; i < 2; i++)
		DL_FOREACH_SAFE (*lists[i], l, next) {
			if (l->session == session && (seq == 0 || l->seq == seq))
				remove_lock(lists[i], l);
		}
}

/* watch_sessions.c checks the list of the inherited locks. Here they only must not conflict with others. */
static void inherit_locks(struct sim *s, struct lock_model *m, const struct fs_result *res)
{
	struct reader r = reader_of(res->data, res->data_len);
	struct fs_lock l;

	while (res->value == res->index && fs_lock_next(&r, &l)) {
		const struct model_lock inherited = lock_of_list(&l);

		if (l.ino == m->ino && !try_lock(m, &inherited))
			sim_fail(s, "process %llu inherits a lock that another one holds",
			         ull(l.owner));
	}
}

static int count_bytes(const struct model_lock *list)
{
	int n = 0;

	for (const struct model_lock *l = list; l != NULL; l = l->next)
		n += __builtin_popcount(l->bytes);
	return n;
}

static void compare_with_store(struct sim *s, const struct lock_model *m)
{
	const struct fs_op list = {FS_OP_LOCK_LIST, .ino = m->ino,
	                           .list.bytes_max = FS_READ_BYTES_MAX};
	const struct fs_result res = tree_read(s, s->newest, &list);
	struct reader r = reader_of(res.data, res.data_len);
	int unseen = count_bytes(m->held) + count_bytes(m->waiting);
	struct fs_lock l;

	while (fs_lock_next(&r, &l) && l.ino == m->ino) {
		const bool waits = (l.flags & FS_F_LOCK_WAIT) != 0;
		const struct model_lock stored = lock_of_list(&l);

		if (!is_covered(waits ? m->waiting : m->held, &stored))
			sim_fail(s, "process %llu %s a lock, but not in the model of Linux",
			         ull(l.owner), waits ? "waits for" : "holds");
		unseen -= count_bytes(&stored);
	}
	if (unseen != 0)
		sim_fail(s, "the store lacks a lock or a request that the model of Linux has");
}

void lock_model_follow(struct sim *s, struct lock_model *m, const struct store_cmd *cmd,
                       const struct fs_result *res)
{
	const enum fs_op_kind kind =
	        cmd->op->ino == 0 || cmd->op->ino == m->ino ? cmd->op->kind : FS_OP_NONE;

	if ((res->err == RFS_ESESSION || res->err == RFS_EUNKNOWN || res->err == RFS_EBUSYLIMIT) &&
	    EXCUSED(LOCK_MODELS_LACK_SESSIONS))
		return;
	if (kind == FS_OP_LOCK) {
		const int expected = run_lock(m, cmd, res->err == -EDEADLK);

		if (res->err != expected)
			sim_fail(s,
			         "a lock of process %llu returns %d, but %d in the model of Linux",
			         ull(cmd->op->lock_owner), res->err, expected);
		s->totals.waits += expected == RFS_EWAITING;
	} else if (kind == FS_OP_UNLOCK) {
		unlock_bytes(m, lock_of_command(cmd));
	} else if (kind == FS_OP_LOCK_CANCEL && res->err == 0) {
		remove_requests(m, cmd->session, cmd->op->lock_seq);
	} else if (kind == FS_OP_LOCK_BREAK && res->err == 0 && res->attr.ino == m->ino) {
		while (m->held != NULL)
			remove_lock(&m->held, m->held);
	} else if (kind == FS_OP_SESSION_EXPIRE && res->err == 0) {
		remove_requests(m, cmd->op->session, 0);
	} else if (kind == FS_OP_SESSION_OPEN && res->err == 0) {
		inherit_locks(s, m, res);
	} else if (kind == FS_OP_SESSION_CLOSE) {
		remove_requests(m, cmd->session, 0);
	}
	wake_waiting(m);
	compare_with_store(s, m);
}

void lock_model_free(struct lock_model *m)
{
	while (m->held != NULL)
		remove_lock(&m->held, m->held);
	while (m->waiting != NULL)
		remove_lock(&m->waiting, m->waiting);
}
