/* Asks the leader whether the locks of this mount still exist. */
#include "lock_probes.h"

#include <errno.h>
#include <stdlib.h>
#include <utlist.h>
#include "../open_files/handle.h"
#include "locks.h"
#include "lost_locks.h"
#include "../../../src/base/mem.h"
#include "../../../src/base/minmax.h"

#define TICK_MS_MIN 50u
#define TICK_MS_MAX 1000u
/* The mount waits at least this many timer ticks before it asks the leader about the same lock again. */
#define TICKS_PER_PROBE  4u
#define PROBES_MAX       32u /* the most lock queries that await a reply at the same time */
#define PROBE_TIMEOUT_MS 10000u

/* A pending query to the leader about one lock. The mount may free the lock before the reply arrives, so this struct
 * identifies the lock by inode, owner and type instead of by a pointer. */
struct lock_probe {
	struct mount *mount;
	uint64_t ino, owner, began_ms;
	bool bytes;
	struct client_req *sent;
	struct lock_probe *prev, *next;
};

static void free_probe(struct mount *m, struct lock_probe *p)
{
	DL_DELETE(m->lock_probes, p);
	free(p);
}

/* Mark the lock `l` as lost if the leader's reply `res` says that the lock does not exist.
 *
 * A new leader can reply before it has applied the log entry that granted the lock. So this function ignores a reply
 * whose log index is below l->check.min_index, which must be at least the index of that entry.
 *
 * Normally the lock's fencing token, l->token, is the index of that entry. But if the mount granted the lock from its
 * cache, the entry was written afterwards, and has a higher index. So min_index is the higher of l->token and the
 * latest index that the client has seen. */
static void judge_lock(struct mount *m, struct held_lock *l, const struct fs_result *res)
{
	if (res->err != -ENOENT || !held_lock_is_settled(l))
		return;
	if (l->check.min_index == 0)
		l->check.min_index = max_u64(l->token, client_seen(m->client).pos.index);
	if (res->index >= l->check.min_index)
		held_lock_lose(m, l);
}

static void on_probe_answered(void *probe, const struct fs_result *res)
{
	struct lock_probe *p = probe;
	const struct inode *i = inode_find(&p->mount->inodes, p->ino);
	struct held_lock *l = i != NULL ? held_lock_find(i, p->owner, p->bytes) : NULL;

	if (l != NULL && l->check.is_running && l->check.began_ms == p->began_ms) {
		l->check.is_running = false;
		judge_lock(p->mount, l, res);
	}
	free_probe(p->mount, p);
}

static void send_probe(struct mount *m, struct held_lock *l)
{
	struct lock_probe *p = mem_alloc(sizeof(*p));
	struct fs_op op = {.kind = FS_OP_LOCK_AWAIT,
	                   .flags = l->bytes ? FS_F_LOCK_BYTES : 0,
	                   .ino = l->file->inode->ino,
	                   .lock_owner = l->owner,
	                   .lock_session = client_session(m->client)};

	l->check.is_running = true;
	l->check.began_ms = mount_now_ms(m);
	*p = (struct lock_probe){m, op.ino, l->owner, l->check.began_ms, .bytes = l->bytes};
	DL_APPEND(m->lock_probes, p);
	view_op(&m->view, &op);
	p->sent = client_submit(m->client, &op, PROBE_TIMEOUT_MS, on_probe_answered, p);
	client_ask_leader(p->sent);
}

static void send_due_probes(struct mount *m, uint64_t period_ms)
{
	const uint64_t now_ms = mount_now_ms(m);
	const struct lock_probe *p;
	unsigned n;

	DL_COUNT(m->lock_probes, p, n);
	for (const struct inode *i = m->inodes.by_ino; i != NULL; i = i->hh.next) {
		for (struct held_lock *l = i->locks; l != NULL && n < PROBES_MAX; l = l->next) {
			if (l->check.is_running || now_ms < l->check.began_ms + period_ms ||
			    !held_lock_is_settled(l))
				continue;
			send_probe(m, l);
			n++;
		}
	}
}

static uint64_t count_locks(const struct mount *m)
{
	uint64_t n = 0;

	for (const struct inode *i = m->inodes.by_ino; i != NULL; i = i->hh.next)
		for (const struct held_lock *l = i->locks; l != NULL; l = l->next)
			n++;
	return n;
}

void lock_probes_on_timer(struct mount *m)
{
	const uint64_t session_ms = client_get_opts(m->client)->session_timeout_ms;
	const uint64_t tick_ms = max_u64(TICK_MS_MIN, min_u64(session_ms / 10, TICK_MS_MAX));
	const struct wire_lost_locks lost = lost_locks_find_open(m);
	const uint64_t n_locks = count_locks(m);

	client_set_lost_locks(m->client, &lost);
	client_set_holds_locks(m->client, n_locks > 0);
	if (n_locks == 0 || m->closing)
		return;
	/* Query each lock less often if there are many locks. Only PROBES_MAX queries run at a time, so with a fixed
	 * interval, the first locks would always be due again before the last ones were reached. */
	send_due_probes(m, tick_ms * (TICKS_PER_PROBE + n_locks / PROBES_MAX));
	mount_set_timer(m, MOUNT_TIMER_LOCKS, tick_ms);
}

void lock_probes_cancel(struct mount *m)
{
	while (m->lock_probes != NULL) {
		client_cancel(m->lock_probes->sent);
		free_probe(m, m->lock_probes);
	}
}
