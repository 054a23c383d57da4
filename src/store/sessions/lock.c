/* The rules for granting locks.
 *
 * flock(2) and fcntl(2) locks on an inode do not affect each other, as in Linux.
 *
 * A request is granted as soon as no held lock conflicts with it, as in Linux. The queue decides only
 * between requests that become possible together: the earliest one goes first. So readers that keep
 * overlapping can delay a writer for ever. But a request must not wait for another request: the holder
 * may wait for the new requester through a pipe or wait(2), which the store cannot see.
 *
 * A request from before FEATURE_LOCKS_PASS also waits for earlier requests that conflict with it,
 * unless its owner held a lock: see passes_queue().
 *
 * Byte ranges of one owner never overlap, as in Linux (posix_lock_inode()). A new lock is merged
 * with the owner's locks of the same mode that it overlaps or adjoins, and replaces the overlapping
 * part of its locks of the other mode. A flock(2) lock is converted as in Linux: at once if no lock
 * conflicts; otherwise the old lock is released first.
 *
 * A request that no lock blocks can still be refused: see find_refusal(). That is decided at the grant.
 *
 * A cover (FS_F_COVER) blocks every request but the claims of its own session.
 *
 * The locks of a suspended session block nobody. A grant that conflicts with one of them removes all
 * locks of that owner from the file.
 *
 * All nodes must grant the same locks. A decision depends only on the records of one inode, except
 * for -EDEADLK and passes_queue(). Those two are decided when the request arrives; its record keeps
 * the latter. So when a session ends, its inodes can be processed in any order. */
#include "lock.h"

#include <errno.h>
#include <stdlib.h>
#include <utlist.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../inodes/inode.h"

#define MODE  ((uint64_t)RECORD_LOCK_SHARED)
#define SPACE ((uint64_t)RECORD_LOCK_BYTES)

/* ---- conflicts ---- */

bool lock_same_owner(const struct record_lock *a, const struct record_lock *b)
{
	return a->session == b->session && a->owner == b->owner &&
	       ((a->flags ^ b->flags) & (SPACE | RECORD_LOCK_RESERVED | RECORD_LOCK_COVER)) == 0;
}

static bool same_mode(const struct record_lock *a, const struct record_lock *b)
{
	return ((a->flags ^ b->flags) & MODE) == 0;
}

static bool ranges_overlap(const struct record_lock *a, const struct record_lock *b)
{
	return a->first <= b->last && b->first <= a->last;
}

static bool ranges_touch(const struct record_lock *a, const struct record_lock *b)
{
	return a->first <= b->last + 1 && b->first <= a->last + 1;
}

/* Among requests, only a claim has `since`. */
static bool is_under_cover(const struct record_lock *r, const struct record_lock *cover)
{
	return lock_is_cover(cover) && r->session == cover->session && r->since != 0;
}

static bool locks_conflict(const struct record_lock *a, const struct record_lock *b)
{
	return ((a->flags ^ b->flags) & SPACE) == 0 && ranges_overlap(a, b) &&
	       (a->flags & b->flags & MODE) == 0 && !lock_same_owner(a, b) && !is_under_cover(b, a);
}

static bool has_cover_in(const struct lock *l, uint64_t session)
{
	while (l != NULL && (l->r.session != session || !lock_is_cover(&l->r)))
		l = l->next;
	return l != NULL;
}

bool lock_has_cover(const struct lock_file *f, uint64_t session)
{
	return has_cover_in(f->held, session) || has_cover_in(f->suspended, session);
}

const struct lock *lock_blocker(const struct lock_file *f, const struct record_lock *ask)
{
	const struct lock *l, *found = NULL;

	DL_FOREACH (f->held, l) {
		if (locks_conflict(&l->r, ask) && (found == NULL || l->r.first < found->r.first))
			found = l;
	}
	return found;
}

/* Whether an earlier waiting request conflicts with the request `ask`. The requests before `end` in
 * the queue are earlier; NULL: all of them. */
static bool is_queued_behind(const struct lock_file *f, const struct record_lock *ask,
                             const struct lock *end)
{
	const struct lock *l;

	for (l = f->waiting; l != end; l = l->next)
		if (locks_conflict(&l->r, ask))
			return true;
	return false;
}

/* Find a lock of the same owner and mode that covers the whole range of the request `ask`. */
static const struct lock *find_covering(const struct lock_file *f, const struct record_lock *ask)
{
	const struct lock *l;

	DL_FOREACH (f->held, l) {
		if (lock_same_owner(&l->r, ask) && same_mode(&l->r, ask) &&
		    l->r.first <= ask->first && l->r.last >= ask->last)
			return l;
	}
	return NULL;
}

static struct lock *find_lock_of_owner(const struct lock_file *f, const struct record_lock *of)
{
	struct lock *l;

	DL_FOREACH (f->held, l) {
		if (lock_same_owner(&l->r, of))
			return l;
	}
	return NULL;
}

/* Whether the owner of the request `ask`, or its process, holds a lock on any file. */
static bool owner_holds_locks(const struct store *s, const struct record_lock *ask)
{
	const struct lock_holder *h = lock_holder_find(s, ask->session);
	const struct lock *l;

	if (h == NULL)
		return false;
	DL_FOREACH2(h->held, l, holder_next)
	{
		if (l->r.owner == ask->owner || (l->r.pid == ask->pid && ask->pid != 0))
			return true;
	}
	return false;
}

/* Whether the new request `ask` waits only for held locks. */
static bool passes_queue(const struct store *s, const struct record_lock *ask)
{
	return store_has(s, FEATURE_LOCKS_PASS) || owner_holds_locks(s, ask);
}

/* ---- locks that protect a shared mapping: see FS_F_MAPPED ---- */

static bool has_locked_bytes(const struct lock_file *f, uint64_t session)
{
	const struct lock *l;

	DL_FOREACH (f->held, l) {
		if (l->r.session == session && (l->r.flags & SPACE) != 0)
			return true;
	}
	return false;
}

bool lock_is_mapped_by_other(struct store *s, const struct lock_file *f,
                             const struct record_lock *ask)
{
	struct store_inode n;

	return (ask->flags & SPACE) != 0 && f->held != NULL &&
	       store_inode_read(s, f->ino, -ESTALE, &n) == 0 && n.mapped_by != ask->session &&
	       has_locked_bytes(f, n.mapped_by);
}

static void note_mapping(struct store *s, const struct lock_file *f, const struct record_lock *r)
{
	const uint64_t mapped_by = (r->flags & RECORD_LOCK_MAPS) != 0 ? r->session : 0;
	struct store_inode n;

	if ((r->flags & SPACE) == 0 || store_inode_read(s, f->ino, -ESTALE, &n) != 0 ||
	    n.mapped_by == mapped_by)
		return;
	n.mapped_by = mapped_by;
	store_inode_save_quietly(s, &n);
}

int lock_map(struct store *s, const struct lock_file *f, uint64_t session)
{
	const struct record_lock r = {.session = session, .flags = SPACE | RECORD_LOCK_MAPS};

	if (!has_locked_bytes(f, session))
		return 0;
	if (lock_is_mapped_by_other(s, f, &r))
		return -ENOLCK;
	note_mapping(s, f, &r);
	return 0;
}

/* ---- the locks of suspended sessions ---- */

static void remove_suspended(struct store *s, struct lock_file *f, struct record_lock lost)
{
	const bool spares_other_owners = store_has(s, FEATURE_FENCES);
	struct lock *l, *next;

	DL_FOREACH_SAFE (f->suspended, l, next) {
		if (spares_other_owners ? lock_same_owner(&l->r, &lost) : l->r.session == lost.session)
			lock_remove(s, f, l);
	}
}

/* Whether the suspended lock `l` would have prevented the grant of `ask`. */
static bool would_have_blocked(struct store *s, const struct lock *l, const struct record_lock *ask)
{
	struct store_inode n;

	if (l->r.session == ask->session)
		return false;
	if (locks_conflict(&l->r, ask))
		return true;
	return (l->r.flags & ask->flags & SPACE) != 0 &&
	       store_inode_read(s, l->ino, -ESTALE, &n) == 0 && n.mapped_by == l->r.session;
}

/* Call this before `ask` is granted, and before note_mapping(). */
static void displace_suspended(struct store *s, struct lock_file *f, const struct record_lock *ask)
{
	const struct lock *l = f->suspended;

	while (l != NULL) {
		if (would_have_blocked(s, l, ask)) {
			remove_suspended(s, f, l->r);
			l = f->suspended;
		} else {
			l = l->next;
		}
	}
}

/* Whether the suspended lock `l` still means what its holder believes. Reservations and covers have no holder. */
static bool may_inherit(struct store *s, const struct lock_file *f, const struct lock *l, raft_index since)
{
	struct store_inode n;

	if (lock_is_reserved(&l->r) || lock_is_cover(&l->r) || store_inode_read(s, f->ino, -ESTALE, &n) != 0)
		return false;
	if (!store_has(s, FEATURE_FENCES) && n.attr.version >= since)
		return false;
	return !lock_is_mapped_by_other(s, f, &l->r);
}

static void inherit_mapping(struct store *s, uint64_t ino, uint64_t suspended, uint64_t heir)
{
	struct store_inode n;

	if (store_inode_read(s, ino, -ESTALE, &n) != 0 || n.mapped_by != suspended)
		return;
	n.mapped_by = heir;
	store_inode_save_quietly(s, &n);
}

void store_locks_inherit(struct store *s, uint64_t suspended, raft_index since, uint64_t heir)
{
	struct lock_holder *h = lock_holder_find(s, suspended);
	struct lock *l, *next;

	if (h == NULL)
		return;
	DL_FOREACH_SAFE2(h->held, l, next, holder_next)
	{
		struct lock_file *f = lock_file_find(s, l->ino);

		if (!may_inherit(s, f, l, since)) {
			lock_remove(s, f, l);
			lock_file_trim(s, f);
		}
	}
	while ((l = h->held) != NULL) {
		struct record_lock r = l->r;

		r.session = heir;
		r.seq = 0; /* a LOCK_CANCEL of the heir must not find it */
		r.flags &= ~(uint64_t)RECORD_LOCK_SUSPENDED;
		inherit_mapping(s, l->ino, suspended, heir);
		lock_replace(s, lock_file_find(s, l->ino), l, &r);
	}
	lock_holder_free(s, h);
}

/* ---- deadlocks ---- */

/* A waiting request for a lock, or a new one that would have to wait. */
struct wait {
	const struct lock_file *f;
	const struct record_lock *r;
};

/* A breadth-first search for a deadlock: from requests to the locks that block them, and from those
 * locks to the requests of their owners. The search ends when its cost is too high. The cost of a
 * step depends only on numbers of locks and not on their order in memory, which differs between
 * nodes, so all nodes end the search at the same step. */
struct search {
	struct wait *found; /* requests for the next step */
	size_t n, cap;
	uint64_t mark; /* number of this search, which marks the requests that it has found */
	uint64_t cost;
};

/* Add all waiting requests of the owner of `held` to the next step of the deadlock search. */
static void add_requests_of_owner(const struct store *s, struct search *x, const struct lock *held)
{
	struct lock *l;

	DL_FOREACH2(held->holder->waiting, l, holder_next)
	{
		if (l->mark == x->mark || !lock_same_owner(&l->r, &held->r))
			continue;
		l->mark = x->mark;
		x->found = mem_grow(x->found, &x->cap, x->n + 1, sizeof(*x->found));
		x->found[x->n++] = (struct wait){lock_file_find(s, l->ino), &l->r};
	}
}

/* Find the locks that block the request `r`. True: one of them belongs to the owner of the request
 * `ask`, which would be a deadlock. */
static bool leads_back(const struct store *s, struct search *x, const struct lock_file *f,
                       const struct record_lock *r, const struct record_lock *ask)
{
	const struct lock *l;

	DL_FOREACH (f->held, l) {
		if (!locks_conflict(&l->r, r))
			continue;
		if (lock_same_owner(&l->r, ask))
			return true;
		add_requests_of_owner(s, x, l);
	}
	return false;
}

static bool may_take_step(struct store *s, struct search *x, const struct wait *step, size_t n)
{
	const struct lock *l;

	for (size_t i = 0; i < n; i++)
		x->cost += step[i].f->n_held;
	for (size_t i = 0; i < n && x->cost <= STORE_LOCKS_SEARCHED_MAX; i++)
		DL_FOREACH (step[i].f->held, l)
			x->cost += locks_conflict(&l->r, step[i].r) ? l->holder->n_waiting : 0;
	if (x->cost > STORE_LOCKS_SEARCHED_MAX)
		return false;
	if (x->cost > s->locks->searched_most)
		s->locks->searched_most = x->cost;
	return true;
}

/* Whether the request `ask` would wait for a lock whose owner waits, directly or indirectly, for
 * the owner of `ask`. As in Linux, only fcntl(2) locks are checked: the owner of a flock(2) lock is
 * an open file, and files do not wait. If the search would take too long, it finds no deadlock. */
static bool is_deadlock(struct store *s, const struct lock_file *f, const struct record_lock *ask)
{
	struct search x = {.mark = ++s->locks->marks};
	struct wait *step;
	bool found = false;
	size_t n = 1;

	if ((ask->flags & SPACE) == 0)
		return false;
	step = mem_alloc(sizeof(*step));
	*step = (struct wait){f, ask};
	while (!found && n > 0 && may_take_step(s, &x, step, n)) {
		x.found = NULL;
		x.n = x.cap = 0;
		for (size_t i = 0; i < n && !found; i++)
			found = leads_back(s, &x, step[i].f, step[i].r, ask);
		free(step);
		step = x.found;
		n = x.n;
	}
	free(step);
	return found;
}

/* ---- ranges ---- */

/* Remove the range `piece` from the lock `l`. If a part remains before the piece and another one
 * after it, the later part becomes a new lock. Its id contains the index of the current log entry;
 * this is unique, because a log entry splits at most one lock in this way. */
static void cut_out(struct store *s, struct lock_file *f, struct lock *l,
                    const struct record_lock *piece)
{
	struct record_lock rest = l->r;

	rest.first = piece->last + 1;
	if (l->r.first >= piece->first && l->r.last <= piece->last) {
		lock_remove(s, f, l);
		return;
	}
	if (l->r.first >= piece->first)
		l->r.first = rest.first;
	else
		l->r.last = piece->first - 1;
	lock_save(s, l);
	if (l->r.last < piece->first && rest.last > piece->last)
		lock_add(s, f, piece->asked | RECORD_LOCK_ID_REST, &rest);
}

/* Before the lock `r` is granted: merge the owner's locks of the same mode that overlap or adjoin
 * into `r`, and remove the range of `r` from the owner's locks of the other mode. */
static void merge_locks_of_owner(struct store *s, struct lock_file *f, struct record_lock *r)
{
	const struct record_lock asked = *r;
	struct lock *l, *next;

	DL_FOREACH_SAFE (f->held, l, next) {
		if (!lock_same_owner(&l->r, &asked))
			continue;
		if (same_mode(&l->r, &asked) && ranges_touch(&l->r, &asked)) {
			r->first = l->r.first < r->first ? l->r.first : r->first;
			r->last = l->r.last > r->last ? l->r.last : r->last;
			lock_remove(s, f, l);
		} else if (ranges_overlap(&l->r, &asked)) {
			cut_out(s, f, l, &asked);
		}
	}
}

/* From now on, a shared lock that a mount has granted earlier cannot be claimed. */
static void note_write_lock(struct store *s, const struct lock_file *f, const struct record_lock *r)
{
	struct store_inode n;

	if ((r->flags & (SPACE | MODE)) != SPACE || !store_has(s, FEATURE_KEPT_RANGES) ||
	    store_inode_read(s, f->ino, -ESTALE, &n) != 0)
		return;
	n.write_locked_at = s->pos.index;
	store_inode_save_quietly(s, &n);
}

static void grant_lock(struct store *s, struct lock_file *f, struct record_lock *r)
{
	const struct lock *own = find_lock_of_owner(f, r);

	note_write_lock(s, f, r);
	r->token = s->pos.index;
	if (own != NULL && (r->since == 0 || (r->flags & SPACE) != 0))
		r->since = own->r.since;
	else if (r->since == 0)
		r->since = s->pos.index;
	r->flags &= ~(uint64_t)(RECORD_LOCK_WAITS | RECORD_LOCK_JUMPS | RECORD_LOCK_MAPS);
	merge_locks_of_owner(s, f, r);
	lock_add(s, f, r->asked, r);
}

/* ---- the queue ---- */

/* Call opts.on_lock, because the request `r` for a lock no longer waits. */
static void report_end_of_wait(struct store *s, const struct lock_file *f,
                               const struct record_lock *r, int err)
{
	const struct store_lock_news news = {
	        .session = r->session,
	        .seq = r->seq,
	        .ino = f->ino,
	        .asked = r->asked,
	        .err = err,
	        .token = r->token,
	};

	if (s->opts.on_lock != NULL)
		s->opts.on_lock(s->opts.ctx, &news);
}

static bool can_be_granted(const struct lock_file *f, const struct lock *l)
{
	const struct lock *held;

	DL_FOREACH (f->held, held) {
		if (locks_conflict(&held->r, &l->r))
			return false;
	}
	return (l->r.flags & RECORD_LOCK_JUMPS) != 0 || !is_queued_behind(f, &l->r, l);
}

/* The rules besides conflicts. A process already holds a claimed lock, so the limits do not apply to it. But a session
 * can claim any number of ranges, so their limits are only twice as high. */
static int find_refusal(struct store *s, const struct lock_file *f, const struct record_lock *ask)
{
	const struct lock_holder *h = lock_holder_find(s, ask->session);
	const bool is_claim = ask->since != 0 && store_has(s, FEATURE_LOCK_KEEPER);
	const size_t times = is_claim ? 2 : 1;

	if (lock_is_mapped_by_other(s, f, ask) && lock_blocker(f, ask) == NULL)
		return -ENOLCK;
	if ((is_claim && (ask->flags & SPACE) == 0) || find_covering(f, ask) != NULL)
		return 0;
	return (h != NULL && h->n >= times * STORE_LOCKS_SESSION_MAX) || f->n_held >= times * STORE_LOCKS_INODE_MAX
	               ? -ENOLCK
	               : 0;
}

/* While the request has waited, its session may have mapped the file under another lock. */
static void end_wait(struct store *s, struct lock_file *f, struct lock *l)
{
	struct record_lock r = l->r;
	int rc = 0;

	lock_remove(s, f, l);
	if (store_has(s, FEATURE_WAITING_MAPS) && (rc = find_refusal(s, f, &r)) == 0) {
		displace_suspended(s, f, &r);
		if ((r.flags & RECORD_LOCK_MAPS) != 0 || !has_locked_bytes(f, r.session))
			note_mapping(s, f, &r);
	}
	if (rc == 0)
		grant_lock(s, f, &r);
	report_end_of_wait(s, f, &r, rc);
}

/* A lock or a request in the range from byte `first` to byte `last` has ended or changed. Grant the
 * waiting requests that have become possible, in their order. Only requests that overlap with this
 * range need to be checked. A grant can make further requests possible, when it changes a lock of
 * its owner from exclusive to shared. So the range is extended by the range of each grant, and the
 * search is repeated until it grants nothing. */
static void grant_waiting(struct store *s, struct lock_file *f, uint64_t first, uint64_t last)
{
	struct lock *l, *next;
	bool again;

	do {
		again = false;
		DL_FOREACH_SAFE (f->waiting, l, next) {
			const struct record_lock r = l->r;

			if (r.first > last || r.last < first)
				continue;
			s->locks->settled++;
			if (!can_be_granted(f, l))
				continue;
			end_wait(s, f, l);
			first = r.first < first ? r.first : first;
			last = r.last > last ? r.last : last;
			again = true;
		}
	} while (again && f->waiting != NULL);
}

int lock_ask(struct store *s, struct lock_file *f, struct record_lock *ask, bool wait,
             struct fs_result *res)
{
	const struct lock *covering = find_covering(f, ask);
	const int refusal = find_refusal(s, f, ask);
	struct lock *own;

	if (refusal != 0)
		return refusal;
	if (covering != NULL) {
		note_mapping(s, f, ask);
		res->value = covering->r.token;
		return 0;
	}
	if (lock_blocker(f, ask) == NULL &&
	    (!wait || !is_queued_behind(f, ask, NULL) || passes_queue(s, ask))) {
		displace_suspended(s, f, ask);
		note_mapping(s, f, ask);
		grant_lock(s, f, ask);
		grant_waiting(s, f, ask->first, ask->last);
		res->value = ask->token;
		return 0;
	}
	if (wait && f->n_waiting >= STORE_LOCKS_WAITING_MAX)
		return -ENOLCK;
	if (wait && is_deadlock(s, f, ask))
		return -EDEADLK;
	own = (ask->flags & SPACE) == 0 ? find_lock_of_owner(f, ask) : NULL;
	if (own != NULL) {
		lock_remove(s, f, own);
		grant_waiting(s, f, 0, RECORD_LOCK_LAST_MAX);
	}
	if (!wait)
		return -EAGAIN;
	ask->flags |= RECORD_LOCK_WAITS;
	if (!store_has(s, FEATURE_WAITING_MAPS))
		ask->flags &= ~(uint64_t)RECORD_LOCK_MAPS;
	if (passes_queue(s, ask))
		ask->flags |= RECORD_LOCK_JUMPS;
	lock_add(s, f, ask->asked, ask);
	res->value = ask->asked;
	return RFS_EWAITING;
}

/* ---- the end of locks ---- */

void lock_give_up(struct store *s, struct lock_file *f, struct record_lock range)
{
	struct lock *l, *next;

	DL_FOREACH_SAFE (f->held, l, next) {
		if (lock_same_owner(&l->r, &range) && ranges_overlap(&l->r, &range))
			cut_out(s, f, l, &range);
	}
	grant_waiting(s, f, range.first, range.last);
}

void lock_cancel(struct store *s, struct lock_file *f, struct lock *l)
{
	const uint64_t first = l->r.first, last = l->r.last;

	report_end_of_wait(s, f, &l->r, -EINTR);
	lock_remove(s, f, l);
	grant_waiting(s, f, first, last);
}

uint64_t lock_break(struct store *s, struct lock_file *f)
{
	const uint64_t n = f->n_held;

	while (f->held != NULL)
		lock_remove(s, f, f->held);
	while (f->suspended != NULL)
		lock_remove(s, f, f->suspended);
	grant_waiting(s, f, 0, RECORD_LOCK_LAST_MAX);
	return n;
}

/* Add the file of `l`, which is about to end, to the list *touched. Returns that file. */
static struct lock_file *touch_file(struct store *s, const struct lock *l, struct lock_file **touched)
{
	struct lock_file *f = lock_file_find(s, l->ino);

	if (!f->touched) {
		LL_PREPEND2(*touched, f, touched_next);
		f->touched = true;
		f->touched_first = l->r.first;
		f->touched_last = l->r.last;
	}
	f->touched_first = min_u64(f->touched_first, l->r.first);
	f->touched_last = max_u64(f->touched_last, l->r.last);
	return f;
}

static void grant_touched(struct store *s, struct lock_file *touched)
{
	struct lock_file *f, *next;

	LL_FOREACH_SAFE2(touched, f, next, touched_next)
	{
		f->touched = false;
		grant_waiting(s, f, f->touched_first, f->touched_last);
		lock_file_trim(s, f);
	}
}

static void remove_lock_of_session(struct store *s, struct lock *l, struct lock_file **touched)
{
	struct lock_file *f = touch_file(s, l, touched);

	if (lock_waits(&l->r))
		report_end_of_wait(s, f, &l->r, RFS_ESESSION);
	lock_remove(s, f, l);
}

/* When a session ends, remove all its locks and requests first, and only then grant other requests.
 * Otherwise a request of this session could be granted. */
void store_locks_end_session(struct store *s, uint64_t session)
{
	struct lock_holder *h = lock_holder_find(s, session);
	struct lock_file *touched = NULL;

	if (h == NULL)
		return;
	while (h->n > 0)
		remove_lock_of_session(s, h->waiting != NULL ? h->waiting : h->held, &touched);
	lock_holder_free(s, h);
	grant_touched(s, touched);
}

void store_locks_suspend_session(struct store *s, uint64_t session)
{
	struct lock_holder *h = lock_holder_find(s, session);
	struct lock_file *touched = NULL;

	if (h == NULL)
		return;
	while (h->waiting != NULL)
		remove_lock_of_session(s, h->waiting, &touched);
	/* Each lock moves to the end of the list. */
	for (size_t n = h->n; n > 0; n--) {
		struct record_lock r = h->held->r;

		r.flags |= RECORD_LOCK_SUSPENDED;
		lock_replace(s, touch_file(s, h->held, &touched), h->held, &r);
	}
	grant_touched(s, touched);
}

/* ---- checks for store_verify() ---- */

static const char *check_held(const struct lock *l)
{
	const struct lock *other;

	for (other = l->next; other != NULL; other = other->next) {
		if (locks_conflict(&other->r, &l->r) && locks_conflict(&l->r, &other->r))
			return "two conflicting locks are held";
		if (lock_same_owner(&other->r, &l->r) && ranges_overlap(&other->r, &l->r))
			return "two locks of one owner overlap";
		if (lock_same_owner(&other->r, &l->r) && other->r.since != l->r.since)
			return "two locks disagree about when their owner got its first lock";
	}
	return NULL;
}

int store_locks_verify(struct store *s)
{
	struct lock_file *f, *next;
	const char *bad = NULL;
	const struct lock *l;

	HASH_ITER (hh, s->locks->files, f, next) {
		DL_FOREACH (f->held, l) {
			if (bad == NULL)
				bad = check_held(l);
		}
		DL_FOREACH (f->suspended, l) {
			if (bad == NULL && lock_blocker(f, &l->r) != NULL)
				bad = "a suspended lock conflicts with a held one";
		}
		DL_FOREACH (f->waiting, l) {
			if (bad == NULL && can_be_granted(f, l))
				bad = "a request for a lock waits, although nothing conflicts with "
				      "it";
		}
		if (bad != NULL)
			return store_fail(s, RFS_ECORRUPT, "inode %llu: %s",
			                  (unsigned long long)f->ino, bad);
	}
	return 0;
}
