/* Finds the local holders of directory locks, and decides which of their requests wait or fail. */
#include "directory_locks.h"

#include <utlist.h>
#include "../open_files/handle.h"
#include "../open_files/past_inodes.h"
#include "locks.h"
#include "../../../src/base/log.h"
#include "../../../src/base/minmax.h"
#include "../../../src/base/text.h"

/* Reading one descriptor in /proc takes about 5 µs. Each one that is read in vain adds a millisecond to the *debt* of
 * the thread that opened the directory, and time pays the debt off. Above these debts, the mount does not search. So a
 * thread that locks nothing loses about a millisecond at first, and then about 0.5% of its time. */
#define LOOKUP_DEBT_MS_MAX 64u
#define CHANGE_DEBT_MS_MAX 128u
/* A database writes only after it has locked. No other search can use up this reserve for its first change. */
#define FIRST_CHANGE_DEBT_MS_MAX 16384u

#define HANDLES_MAX 64u /* of one directory, whose openers are searched */
#define DEPTH_MAX   32u /* of a path; the known names can be old, and form a circle */

/* ---- finding the holder ---- */

static enum flock_answer search_thread(const struct mount *m, pid_t tid, uint64_t ino,
                                       struct flock_search *s)
{
	if (tid <= 0 || m->shell->processes->find_flock == NULL)
		return FLOCK_NO_DESCRIPTOR;
	return m->shell->processes->find_flock(m, tid, ino, s);
}

/* Search the thread that has opened `f`. If that has no descriptor any more, `heir` may have inherited one. Adds the
 * number of descriptors read to *n_read. */
static bool find_holder(const struct mount *m, const struct file *f, pid_t heir,
                        struct directory_holder *holder, unsigned *n_read)
{
	struct flock_search s = {.fd = -1};
	pid_t tid = f->pid, parent;
	enum flock_answer answer = search_thread(m, tid, f->directory, &s);

	if (answer == FLOCK_NO_DESCRIPTOR && heir != tid) {
		tid = heir;
		answer = search_thread(m, tid, f->directory, &s);
	}
	*n_read += s.n_read;
	*holder = (struct directory_holder){.fd = s.fd, .locker = s.locker, .handle = f->handle};
	return answer == FLOCK_EXCLUSIVE &&
	       m->shell->processes->get_ids(m, tid, &holder->process, &parent);
}

enum flock_answer directory_locks_check_holder(const struct mount *m, struct open_directory *d)
{
	struct flock_search s = {.fd = d->holder.fd};
	const enum flock_answer answer = search_thread(m, d->holder.process, d->ino, &s);

	if (answer == FLOCK_EXCLUSIVE) {
		d->holder.fd = s.fd;
		d->holder.locker = s.locker;
	}
	return answer;
}

/* Whether thread `tid` may rely on the lock: it belongs to the holder, descends from it, or shares its descriptor. */
static bool acts_for(const struct mount *m, pid_t tid, const struct directory_holder *holder,
                     uint64_t ino)
{
	return m->shell->processes->descends_from(m, tid, holder->process) == PROCESS_YES ||
	       search_thread(m, tid, ino, &(struct flock_search){.fd = -1}) == FLOCK_EXCLUSIVE;
}

/* ---- beginning a mirror ---- */

static void begin_mirror(struct mount *m, struct open_directory *d,
                         const struct directory_holder *holder)
{
	rfs_check(d->mirror == MIRROR_NONE);
	d->holder = *holder;
	d->wait_end_ms = mount_now_ms(m) + m->options->timeout_ms / 2;
	open_directories_set_mirror(&m->directories, d, MIRROR_DUE);
	mount_set_timer(m, MOUNT_TIMER_DIRECTORIES, 0);
}

bool directory_locks_find_next_holder(struct mount *m, const struct open_directory *d,
                                      const struct file *except, struct directory_holder *holder)
{
	unsigned n_read = 0;

	for (size_t k = 0; k < min_u64(open_directory_count(d), HANDLES_MAX); k++) {
		const struct file *f = file_find(m, open_directory_handle(d, k));

		if (f != except && !f->was_listed && find_holder(m, f, 0, holder, &n_read))
			return true;
	}
	return false;
}

void directory_locks_mirror_next_holder(struct mount *m, struct open_directory *d)
{
	struct directory_holder holder;

	if (directory_locks_find_next_holder(m, d, NULL, &holder))
		begin_mirror(m, d, &holder);
}

/* Programs that walk a tree list each directory that they open, and then look up or remove its names. They cost no
 * search, and a cleaner such as systemd-tmpfiles is never refused. */
static bool is_worth_a_search(const struct request *r, const struct file *f)
{
	const enum fs_op_kind kind = r->args.op.kind;

	return !f->was_listed || kind == FS_OP_MKNOD || kind == FS_OP_LINK || kind == FS_OP_RENAME;
}

/* Removals do not count, because a program that removes a tree opens each of its directories. */
static bool adds_data(const struct request *r)
{
	return r->is_change && r->args.op.kind != FS_OP_UNLINK && r->args.op.kind != FS_OP_RMDIR;
}

static struct search_debt *find_debt(struct mount *m, pid_t tid, uint64_t now_ms)
{
	struct search_debt *debt = &m->directories.debts[(unsigned)tid % SEARCH_DEBTS];

	if (debt->tid != tid || debt->paid_at_ms < now_ms)
		*debt = (struct search_debt){tid, now_ms};
	return debt;
}

static void warn_of_late_mirror(const struct mount *m, const struct open_directory *d)
{
	static struct log_limit limit;
	SCOPED(buf_free) struct buf path = {0}, text = {0};

	if (!log_limit_allows(&limit, "messages about late locks of directories"))
		return;
	inode_put_path(&m->inodes, m->options->subdir, d->ino, &path);
	text_put_escaped(&text, (const char *)path.data, path.len);
	log_warn("process %d may have changed the directory \"%.*s\" before its lock excluded "
	         "other hosts; lock a file instead",
	         (int)d->holder.process, (int)text.len,
	         text.len > 0 ? (const char *)text.data : "");
}

/* `r` uses a name in the directory `ino`, or changes a file there. Begin a mirror if that directory is locked. A holder that has listed it may
 * be a cleaner, so only its own requests count. */
static void mirror_if_locked(const struct request *r, uint64_t ino)
{
	const uint64_t debt_ms_max = r->is_change ? CHANGE_DEBT_MS_MAX : LOOKUP_DEBT_MS_MAX;
	struct mount *m = r->mount;
	struct open_directory *d = open_directories_find(&m->directories, ino);

	if (d == NULL || d->mirror != MIRROR_NONE || past_has(m, ino))
		return;
	for (size_t k = 0; k < min_u64(open_directory_count(d), HANDLES_MAX); k++) {
		struct file *f = file_find(m, open_directory_handle(d, k));
		const bool is_first_change = adds_data(r) && !f->was_listed && !f->has_seen_change;
		struct directory_holder holder;
		struct search_debt *debt;
		unsigned n_read = 0;
		uint64_t now_ms;

		if (!is_worth_a_search(r, f))
			continue;
		now_ms = mount_now_ms(m);
		debt = find_debt(m, f->pid, now_ms);
		if (debt->paid_at_ms - now_ms >
		    (is_first_change ? FIRST_CHANGE_DEBT_MS_MAX : debt_ms_max)) {
			f->has_missed_change |= r->is_change;
			continue;
		}
		f->has_seen_change |= is_first_change;
		if (find_holder(m, f, r->caller, &holder, &n_read) &&
		    (!f->was_listed || acts_for(m, r->caller, &holder, ino))) {
			begin_mirror(m, d, &holder);
			if (f->has_missed_change)
				warn_of_late_mirror(m, d);
			f->has_missed_change = false;
			return;
		}
		f->has_missed_change = false;
		debt->paid_at_ms += n_read;
	}
}

/* ---- the requests of a holder ---- */

struct held_lock *directory_locks_find_granted(struct mount *m, const struct open_directory *d)
{
	const struct inode *i = inode_find(&m->inodes, d->ino);

	return i != NULL ? held_lock_find(i, DIRECTORY_LOCK_OWNER, false) : NULL;
}

/* Whether the inode is the directory `top` or lies below it, as far as the latest lookups show. */
static bool is_within(const struct mount *m, uint64_t ino, uint64_t top)
{
	for (unsigned depth = 0; ino != top && ino != 0 && depth < DEPTH_MAX; depth++) {
		const struct known_name *n = inode_latest_name(&m->inodes, ino);

		ino = n != NULL ? n->parent : 0;
	}
	return ino == top;
}

/* The directory in which the program of `r` has used a name; 0: none. */
static uint64_t parent_of(const struct request *r)
{
	return r->parent != 0 ? r->parent : r->args.found_in;
}

/* A lookup matters only in the directory itself, because each path into the tree passes it. */
static bool depends_on_lock(const struct request *r, const struct open_directory *d)
{
	const struct mount *m = r->mount;
	const struct file *f = r->args.file;

	if (!r->is_change)
		return parent_of(r) == d->ino && acts_for(m, r->caller, &d->holder, d->ino);
	if (!is_within(m, r->parent != 0 ? r->parent : r->args.op.ino, d->ino) &&
	    !is_within(m, r->args.op.entry.new_parent, d->ino))
		return false;
	/* No caller is known for the pages of a mapping, or for a delayed truncation. */
	return acts_for(m, r->caller, &d->holder, d->ino) ||
	       (f != NULL && f->pid != r->caller && acts_for(m, f->pid, &d->holder, d->ino));
}

/* With read=available or read=local, a read must not fail because no majority can grant the lock. */
static bool may_wait_for_cluster(const struct request *r, const struct open_directory *d)
{
	const struct mount *m = r->mount;

	if (r->is_change || m->options->read == READ_LINEARIZABLE)
		return true;
	return !m->stale && mount_now_ms(m) < d->wait_end_ms;
}

static enum directory_verdict judge_mirror(struct request *r, struct open_directory *d,
                                           uint64_t *deadline_ms)
{
	switch (d->mirror) {
	case MIRROR_NONE:
	case MIRROR_GRANTED:
	case MIRROR_UNAVAILABLE: break;
	case MIRROR_DUE:
	case MIRROR_ASKING:
		if (may_wait_for_cluster(r, d) && depends_on_lock(r, d))
			return DIRECTORY_WAIT;
		break;
	case MIRROR_QUEUED:
		if (!depends_on_lock(r, d))
			break;
		*deadline_ms =
		        max_u64(*deadline_ms, d->wait_end_ms + r->mount->options->timeout_ms);
		return mount_now_ms(r->mount) < d->wait_end_ms ? DIRECTORY_WAIT : DIRECTORY_TAKEN;
	}
	return DIRECTORY_GO;
}

/* Whether `r` looks up a name, or changes files or names, for a program. */
static bool uses_files(const struct request *r)
{
	if (r->own)
		return r->args.kind == REQUEST_TRUNCATION;
	return r->is_change ? !fs_op_has(r->args.op.kind, FS_SETS_LOCK) : parent_of(r) != 0;
}

/* The directory in which `r` uses a name or changes a file; 0: none is known. */
static uint64_t directory_of(const struct request *r)
{
	const struct known_name *n;

	if (parent_of(r) != 0)
		return parent_of(r);
	n = inode_latest_name(&r->mount->inodes, r->args.op.ino);
	return n != NULL ? n->parent : 0;
}

enum directory_verdict directory_locks_judge(struct request *r, uint64_t *deadline_ms)
{
	struct open_directories *all = &r->mount->directories;
	struct open_directory *d;

	if (all->by_ino == NULL || !uses_files(r))
		return DIRECTORY_GO;
	mirror_if_locked(r, directory_of(r));
	if (r->args.op.kind == FS_OP_RENAME && r->args.op.entry.new_parent != r->parent)
		mirror_if_locked(r, r->args.op.entry.new_parent);
	DL_FOREACH (all->mirrored, d) {
		const enum directory_verdict verdict = judge_mirror(r, d, deadline_ms);

		if (verdict != DIRECTORY_GO)
			return verdict;
	}
	return DIRECTORY_GO;
}
