/* Prevents a raftctl command from writing to a file on which another program holds an exclusive lock.
 *
 * The command takes two shared locks on each file that it overwrites: a flock(2) lock, and an fcntl(2) lock on all
 * bytes. These two locks conflict only with exclusive locks. While the command holds them, no program can get an
 * exclusive lock on the file. Checking the cluster's list of locks would not be enough: after a program unlocks a file,
 * its mount can keep the lock cached, and the list does not show cached locks.
 *
 * The program that started raftctl, such as flock(1), may hold an exclusive lock on raftctl's behalf (own_locks.c). The
 * command does not lock the ranges that such a lock covers.
 *
 * Files that are locked in this way are called *guarded*. If the command changes an SQLite database, all files of that
 * database are guarded. For a database in WAL mode, the fcntl(2) lock is exclusive instead of shared. */
#include <errno.h>
#include <unistd.h>
#include "../base/check.h"
#include "../cluster/pipeline.h"
#include "plan.h"

#define POLL_MS      20u
#define END_OF_BYTES (1ull << 63)

/* The locks on one file: `n` consecutive entries of a struct lock_list, starting at `at`. */
struct file_locks {
	const struct named_lock *at;
	size_t n;
};

static struct file_locks find_locks_of(const struct lock_list *all, uint64_t ino)
{
	struct file_locks of = {lock_list_find(all, ino), 0};

	if (of.at == NULL)
		return of;
	while (of.at > all->at && of.at[-1].lock.ino == ino)
		of.at--;
	while (of.at + of.n < all->at + all->n && of.at[of.n].lock.ino == ino)
		of.n++;
	return of;
}

/* Fetch the cluster's locks into `all`, and set `is_locked` and `is_blocked` in each file of the plan. Returns -EAGAIN
 * if any file has `is_blocked` set, which means that the command must not change it now. */
static int judge_files(struct plan *plan, struct lock_list *all)
{
	int rc = lock_list_get(all, 0);

	if (rc != 0)
		return rc;
	for (struct plan_file *f = plan->files; f < plan->files + plan->n; f++) {
		const struct file_locks of = find_locks_of(all, f->ino);

		f->is_locked = false;
		f->is_blocked = f->is_unmerged_log;
		for (size_t i = 0; i < of.n; i++) {
			const struct fs_lock *l = &of.at[i].lock;

			plan_judge_lock(f, l,
			                plan_is_guarded(f) && (l->flags & FS_F_LOCK_WAIT) == 0 &&
			                        plan->user.is_own_lock != NULL &&
			                        plan->user.is_own_lock(plan->cluster, l));
		}
		if (f->is_blocked)
			rc = -EAGAIN;
	}
	return rc;
}

int plan_find_locks(struct plan *plan)
{
	struct lock_list all = {.cluster = plan->cluster};
	int rc = plan_find_databases(plan);

	if (rc == 0 && plan->n > 0)
		rc = judge_files(plan, &all);
	lock_list_free(&all);
	return rc == -EAGAIN ? 0 : rc;
}

/* ---- taking and releasing locks ---- */

/* Pipeline callback for the reply to a lock or unlock request. Sets plan_file->is_blocked if the reply is -EAGAIN or
 * -ENOLCK. -ENOLCK means that a program has locked the file and mapped it for writing, so no other host can lock the
 * file. -ESTALE is ignored: the file no longer exists, so the attempt to change it will fail later. */
static int take_answer(void *plan_file, struct cluster_call *call)
{
	struct plan_file *f = plan_file;
	const int rc = call->result.err;

	f->is_blocked |= rc == -EAGAIN || rc == -ENOLCK;
	return rc == -EAGAIN || rc == -ENOLCK || rc == -ESTALE ? 0 : rc;
}

/* Returns the first exclusive lock in `of` that starts at or after the offset `at`, or NULL. Requests that still wait
 * for a lock are ignored. `kind` selects flock locks (0) or byte-range locks (FS_F_LOCK_BYTES). */
static const struct fs_lock *find_exclusive(struct file_locks of, uint32_t kind, uint64_t at)
{
	const struct fs_lock *first = NULL;

	for (size_t i = 0; i < of.n; i++) {
		const struct fs_lock *l = &of.at[i].lock;

		if (l->flags == kind && l->offset >= at &&
		    (first == NULL || l->offset < first->offset))
			first = l;
	}
	return first;
}

/* Lock the file `f`, except for the ranges that already have an exclusive lock. `of` lists the file's existing locks.
 * Every exclusive lock in that list is held on raftctl's behalf, for example by flock(1). Otherwise try_locks() would
 * have failed before calling this function. `kind` selects a flock lock (0) or byte-range locks (FS_F_LOCK_BYTES). */
static void lock_around_own(struct pipeline *p, struct plan_file *f, struct file_locks of,
                            uint32_t kind)
{
	const uint32_t mode = f->is_in_wal_mode && kind != 0 ? 0 : FS_F_LOCK_SHARED;

	for (uint64_t at = 0; at < END_OF_BYTES;) {
		const struct fs_lock *own = find_exclusive(of, kind, at);
		const struct fs_op op = {
		        FS_OP_LOCK, kind | mode, f->ino,
		        .lock = {at, own != NULL ? own->offset - at : 0, (uint32_t)getpid()}};

		if (own == NULL || own->offset > at)
			(void)pipeline_send(p, &op, take_answer, f);
		at = own != NULL && own->size != 0 ? own->offset + own->size : END_OF_BYTES;
	}
}

static int try_locks(struct plan *plan)
{
	struct lock_list all = {.cluster = plan->cluster};
	struct pipeline p = {.cluster = plan->cluster};
	int rc = plan_find_databases(plan);

	if (rc != 0)
		return rc;
	for (size_t i = 0, n = 0; i < plan->n && n < PLAN_GUARDED_MAX; i++) {
		struct plan_file *f = &plan->files[i];

		if (!plan_is_guarded(f))
			continue;
		if (n++ == 0 && (rc = judge_files(plan, &all)) != 0)
			break;
		lock_around_own(&p, f, find_locks_of(&all, f->ino), 0);
		lock_around_own(&p, f, find_locks_of(&all, f->ino), FS_F_LOCK_BYTES);
		plan->n_guarded = p.n_sent > 0 ? i + 1 : 0;
	}
	lock_list_free(&all);
	if (pipeline_drain(&p) != 0)
		return p.rc;
	for (size_t i = 0; i < plan->n_guarded; i++)
		rc = plan->files[i].is_blocked ? -EAGAIN : rc;
	/* Release all locks before the caller waits and retries. The program that holds a lock on one of the files may
	 * need to lock the other files before it can finish. */
	if (rc != 0)
		plan_unlock(plan);
	return rc;
}

int plan_lock(struct plan *plan, uint64_t wait_ms)
{
	const uint64_t deadline_ms = cluster_now_ms(plan->cluster) + wait_ms;
	int rc;

	rfs_check(plan->n_guarded == 0 && !plan->user.is_dry);
	while ((rc = try_locks(plan)) == -EAGAIN &&
	       cluster_pause(plan->cluster, POLL_MS, deadline_ms))
		continue;
	if (plan->cluster->client != NULL)
		plan->session = client_session(plan->cluster->client);
	return rc;
}

int plan_change(struct plan *plan, struct fs_op op, struct fs_result *result)
{
	rfs_check(!plan->user.is_dry);
	if (plan->n_guarded > 0) {
		op.flags |= FS_F_FENCED;
		op.lock_session = plan->session;
	}
	if (cluster_ask(plan->cluster, &op, result) == 0)
		plan->index = result->index;
	return result->err;
}

void plan_unlock(struct plan *plan)
{
	struct pipeline p = {.cluster = plan->cluster};

	for (; plan->n_guarded > 0; plan->n_guarded--) {
		struct plan_file *f = &plan->files[plan->n_guarded - 1];
		struct fs_op op = {FS_OP_UNLOCK, .ino = f->ino};

		if (!plan_is_guarded(f))
			continue;
		(void)pipeline_send(&p, &op, take_answer, f);
		op.flags = FS_F_LOCK_BYTES;
		(void)pipeline_send(&p, &op, take_answer, f);
	}
	(void)pipeline_drain(&p);
}
