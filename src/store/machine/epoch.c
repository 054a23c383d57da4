/* Begins a new *epoch* after `raftctl restore` or `raftctl recover`. Both commands continue from a state that may be
 * much older than the old cluster's last state. Clients may still hold inode numbers, session ids, fencing tokens and
 * versions that the old cluster issued after that state. So the new epoch skips these numbers.
 *
 * The number of the epoch is stored in the field `content` of the root directory's inode. That field has no other use,
 * and nodes of every protocol version keep it and pass it on in Raft snapshots. */
#include "../store.h"

#include <sys/param.h>
#include "../ancestry.h"
#include "../inodes/inode.h"
#include "../watch_backlog/backlog.h"
#include "../lifetime/load.h"
#include "apply.h"

/* After a restore, log indexes and inode numbers continue at a number derived from the system time: the time since
 * DATE_US_MIN, in ticks of this many microseconds. That number stays below 10^14, because Lua's JSON encoder writes
 * only 14 digits. */
#define TICK_US     10u
#define DATE_US_MIN 1700000000000000ull /* in 2023; an earlier system time must be wrong */
#define DATE_US_END 2600000000000000ull /* in 2052 */
/* A restore normally derives the next log index from the system time. If that index would not be above those in use,
 * the restore skips at least this many indexes instead. This many ticks of TICK_US are 16 days. */
#define GAP_MIN (1ull << 37)
/* Releases up to 0.2.0 used the system time in microseconds as the first log index after a restore. This limit keeps
 * such indexes below 2^53, so that programs that read JSON numbers as doubles get them exactly. */
#define OLD_DATE_US_END 7000000000000000ull /* in 2191 */

uint64_t store_choose_epoch(const struct store *s, uint64_t date_ns, uint64_t random)
{
	const uint64_t used = MAX(s->m.applied.index, s->m.next_ino);
	const uint64_t date_us = date_ns / 1000, steady_us = store_steady_ns(s) / 1000;

	if (used >= DATE_US_MIN) {
		if (date_us > used && date_us < OLD_DATE_US_END)
			return date_us;
	} else if (date_us >= DATE_US_MIN && date_us < DATE_US_END) {
		if ((date_us - DATE_US_MIN) / TICK_US > used)
			return (date_us - DATE_US_MIN) / TICK_US;
		/* The indexes in use are higher than the index derived from the system time, because an earlier restore
		 * ran with a wrong clock. So skip GAP_MIN indexes, plus one for each TICK_US that has passed since the
		 * store last recorded the time. */
		if (steady_us >= DATE_US_MIN && date_us > steady_us)
			return used + GAP_MIN + (date_us - steady_us) / TICK_US;
	}
	return used + GAP_MIN + random % GAP_MIN;
}

static struct raft_pos next_pos(const struct store *s)
{
	return (struct raft_pos){s->m.applied.index + 1, s->m.applied.term};
}

static int skip_numbers(struct store *s, struct raft_pos start, struct rfs_err *err)
{
	struct store_inode root;
	int rc;

	s->m.applied.index = start.index - 1;
	rc = store_begin(s, start, err);
	if (rc != 0)
		return rc;
	s->m.next_ino = start.index + 1;
	if (store_inode_load(s, FS_ROOT_INO, STORE_FAILED, &root) == 0) {
		s->root_content = root.content = start.index;
		store_inode_save_quietly(s, &root);
	}
	return store_end(s, err);
}

struct ending {
	struct store *s;
	uint64_t date_ns;
};

/* End a client's session from before the restore. The files that it owns stay for one more session timeout, so that the
 * client can register again. */
static void end_old_session(void *ctx, uint64_t id, uint64_t)
{
	const struct ending *e = ctx;
	const struct fs_op op = {FS_OP_SESSION_EXPIRE, FS_F_OWNED, .session = id};
	const struct store_cmd cmd = {.time_ns = e->date_ns, .op = &op};
	struct fs_result ignored;

	/* The result of store_apply() can be ignored, because an error stays in s->fail. */
	if (store_session_has_client(e->s, id))
		(void)store_apply(e->s, next_pos(e->s), &cmd, &ignored, NULL);
}

/* The restored files may differ from those that the session's locks protected. */
static void end_suspended_session(void *ctx, uint64_t id)
{
	const struct ending *e = ctx;
	const struct fs_op op = {FS_OP_SESSION_EXPIRE, .session = id};
	struct fs_result ignored;

	(void)store_apply(e->s, next_pos(e->s),
	                  &(struct store_cmd){.time_ns = e->date_ns, .op = &op}, &ignored, NULL);
}

int store_begin_epoch(struct store *s, struct raft_pos start, const void *conf, size_t len,
                      uint64_t date_ns, struct rfs_err *err)
{
	int rc = skip_numbers(s, start, err);

	if (rc != 0)
		return rc;
	store_each_session(s, end_old_session, &(struct ending){s, date_ns});
	store_each_suspended_session(s, end_suspended_session, &(struct ending){s, date_ns});
	rc = store_set_membership(s, next_pos(s), conf, len, err);
	if (rc != 0)
		return rc;
	s->m.installed = s->m.applied;
	/* Forget the list of earlier states, which is used to detect diverged nodes. The administrator chose this
	 * state, so states of the old epoch must not count as conflicts. */
	store_ancestry(s)->n = store_ancestry(s)->n_saved = 0;
	/* A watch must learn that it has missed changes, so discard all buffered events. */
	store_backlog_free(s);
	return store_backlog_load(s) == 0 ? 0 : store_give_failure(s, err);
}
