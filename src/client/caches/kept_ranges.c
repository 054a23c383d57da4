/* Decides which fcntl(2) locks the mount grants itself, and when they must enter the log. */
#include "kept_ranges.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../model/fence.h"
#include "cache.h"

#define FILES_MAX  256u
#define RANGES_MAX 64u /* of one file */
/* Without a cover, a shared lock blocks writers only while the mount can confirm revocations. So it is claimed soon. */
#define UNCOVERED_MS 20u
#define COVERED_MS   1000u /* after this time, a lock is claimed in spite of the cover */
/* A cover without exclusive locks is released after this time. If the host dies before, writers wait for its session to end. */
#define IDLE_COVER_MS 50u

/* A file begins as SHARING, and moves only down this list. It is freed when nothing is left to grant or to release. */
enum kept_state {
	KEPT_SHARING,  /* the table has only shared locks, of which the log knows nothing */
	KEPT_ASKING,   /* the request for a cover has no answer yet */
	KEPT_COVERED,  /* the log has the cover */
	KEPT_RECALLED, /* see continue_recall() */
};

struct kept_file {
	uint64_t ino;
	enum kept_state state;
	uint64_t right; /* the object whose revocation recalls the file */
	uint64_t token; /* of all its locks */
	struct range_table table;
	bool must_release;     /* the log may have a cover */
	bool has_logged_locks; /* the log may have other locks, so the right to all ranges is void */
	uint64_t used_ms;      /* KEPT_COVERED: when the table last had an exclusive lock */
	/* KEPT_RECALLED: until then, no writer can get a conflicting lock */
	uint64_t safe_until_ms;
	struct kept_file *prev, *next;
};

/* ---- files ---- */

static struct kept_file *find_file(const struct kept_ranges *k, uint64_t ino)
{
	struct kept_file *f;

	DL_SEARCH_SCALAR(k->files, f, ino, ino);
	return f;
}

static struct kept_file *add_file(struct kept_ranges *k, uint64_t ino, uint64_t right)
{
	struct kept_file *f = mem_alloc(sizeof(*f));

	*f = (struct kept_file){.ino = ino, .right = right, .token = k->index};
	DL_PREPEND(k->files, f);
	client_schedule(k->requests->core);
	return f;
}

static void free_file(struct kept_ranges *k, struct kept_file *f)
{
	DL_DELETE(k->files, f);
	range_table_clear(&f->table);
	free(f);
}

void kept_ranges_clear(struct kept_ranges *k)
{
	while (k->files != NULL)
		free_file(k, k->files);
	buf_free(&k->answer);
	k->index = 0;
}

static bool is_busy(const struct kept_file *f)
{
	return f != NULL && (f->state == KEPT_ASKING || f->state == KEPT_RECALLED);
}

static bool has_owner(const struct kept_file *f, uint64_t owner)
{
	return f != NULL && range_table_find(&f->table, owner) != NULL;
}

/* ---- recalling ---- */

static struct fs_op cover_op(enum fs_op_kind kind, const struct kept_file *f)
{
	return (struct fs_op){kind, FS_F_LOCK_BYTES | FS_F_COVER, .ino = f->ino};
}

static struct fs_op claim_op(const struct kept_file *f)
{
	return (struct fs_op){FS_OP_LOCK, FS_F_LOCK_BYTES | FS_F_LEASED, .ino = f->ino,
	                      .lock_token = f->token};
}

static void send_own(void *kept_ranges, const struct fs_op *op, const struct store_origin *origin)
{
	struct kept_ranges *k = kept_ranges;
	struct client_req *r = req_new(k->requests, op, REQ_CLAIMS_LOCK);

	r->origin = *origin;
	req_move(r, REQ_OUTBOX);
}

static void recall_file(struct kept_ranges *k, const struct kept_terms *t, struct kept_file *f)
{
	if (f->state == KEPT_RECALLED)
		return;
	f->safe_until_ms = f->state == KEPT_COVERED ? UINT64_MAX : t->until_ms;
	f->state = KEPT_RECALLED;
	client_schedule(k->requests->core);
}

void kept_ranges_note_drop(struct kept_ranges *k, const struct kept_terms *t, uint64_t object)
{
	for (struct kept_file *f = k->files; f != NULL; f = f->next)
		if (object == OBJECT_ALL || object == f->right)
			recall_file(k, t, f);
}

bool kept_ranges_are_recalling(const struct kept_ranges *k)
{
	const struct kept_file *f;

	DL_SEARCH_SCALAR(k->files, f, state, KEPT_RECALLED);
	return f != NULL;
}

static bool has_own_request(const struct kept_ranges *k, uint64_t ino)
{
	for (const struct client_req *r = k->requests->by_id; r != NULL; r = r->hh.next)
		if (r->owner == REQ_CLAIMS_LOCK && r->op->ino == ino && !object_op_is_flock(r->op))
			return true;
	return false;
}

/* Each step waits for the answers of the one before, because the nodes may apply requests in any order. */
static void continue_recall(struct kept_ranges *k, const struct kept_terms *t, struct kept_file *f)
{
	const struct fs_op claim = claim_op(f), release = cover_op(FS_OP_UNLOCK, f);

	rfs_check(f->state == KEPT_RECALLED);
	if (has_own_request(k, f->ino))
		return;
	if (f->table.owners != NULL) {
		range_table_each(&f->table, &claim, send_own, k);
		range_table_clear(&f->table);
		f->has_logged_locks = true;
	} else if (f->must_release) {
		f->must_release = false;
		send_own(k, &release, &(struct store_origin){0});
	} else {
		if (f->has_logged_locks)
			cache_drop(t->cache, object_of_all_ranges(f->ino));
		free_file(k, f);
	}
}

void kept_ranges_take_result(struct kept_ranges *k, const struct kept_terms *t,
                             const struct fs_op *op, int err)
{
	struct kept_file *f = find_file(k, op->ino);

	if (f == NULL || op->kind == FS_OP_UNLOCK || object_op_is_claim(op))
		return;
	if (err != 0) {
		f->has_logged_locks = true;
		recall_file(k, t, f);
	} else if (f->state == KEPT_ASKING) {
		f->state = KEPT_COVERED;
		f->used_ms = t->now_ms;
	}
}

/* A change whose outcome is unknown may still arrive. It must not take effect under the lock's next holder. */
static void recall_if_change_was_abandoned(struct kept_ranges *k, const struct kept_terms *t)
{
	if (k->n_abandoned != k->requests->n_abandoned)
		kept_ranges_note_drop(k, t, OBJECT_ALL);
	k->n_abandoned = k->requests->n_abandoned;
}

bool kept_ranges_doubt(const struct kept_ranges *k, const struct kept_terms *t, uint64_t ino)
{
	const struct kept_file *f = find_file(k, ino);

	if (f == NULL || f->state == KEPT_COVERED)
		return false;
	return t->now_ms >= (f->state == KEPT_RECALLED ? f->safe_until_ms : t->until_ms);
}

/* Under a cover, no other session gets a lock unless this session ends, or the cover is broken. */
void kept_ranges_put_marks(const struct kept_ranges *k, struct buf *fence)
{
	static_assert((FILES_MAX + 1) * 2 * 10 <= FENCE_BYTES_MAX, "a varint has up to 10 bytes");
	for (const struct kept_file *f = k->files; f != NULL; f = f->next)
		if (f->state != KEPT_COVERED && f->safe_until_ms != UINT64_MAX &&
		    (f->table.owners != NULL || has_own_request(k, f->ino)))
			fence_mark_put(fence, (struct fence_mark){f->ino, f->token});
}

/* ---- granting ---- */

enum grant {
	GRANT_ANSWERED,
	GRANT_NEEDS_COVER,
	GRANT_NEEDS_LEADER,
};

/* The strongest right that the mount has for the file, or 0. */
static uint64_t find_right(const struct kept_terms *t, uint64_t ino)
{
	if (t->now_ms >= t->until_ms)
		return 0;
	if (cache_find_right(t->cache, object_of_all_ranges(ino)) != 0)
		return object_of_all_ranges(ino);
	if (cache_find_right(t->cache, object_of_shared_ranges(ino)) != 0)
		return object_of_shared_ranges(ino);
	return 0;
}

static bool has_room(const struct kept_ranges *k, const struct kept_file *f)
{
	unsigned n;

	if (f != NULL)
		return range_table_count(&f->table) < RANGES_MAX;
	DL_COUNT(k->files, f, n);
	return n < FILES_MAX;
}

/* Call this before the table changes. If that ends the last exclusive lock, the cover is due earlier. */
static void note_use_of_cover(struct kept_ranges *k, const struct kept_terms *t,
                              struct kept_file *f)
{
	if (!range_table_has_exclusive(&f->table))
		return;
	f->used_ms = t->now_ms;
	client_schedule(k->requests->core);
}

static enum grant try_lock(struct kept_ranges *k, const struct kept_terms *t,
                           const struct fs_op *op, const struct client_locker *who,
                           struct fs_result *res)
{
	const uint64_t right = find_right(t, op->ino);
	struct kept_file *f = find_file(k, op->ino);
	struct fs_lock blocker;

	if (right == 0 || (op->flags & FS_F_MAPPED) != 0 || !has_room(k, f) ||
	    (!who->has_no_locks && !has_owner(f, op->lock_owner)))
		return GRANT_NEEDS_LEADER;
	if (f != NULL && range_table_find_conflict(&f->table, op, &blocker)) {
		*res = (struct fs_result){.err = -EAGAIN, .index = f->token};
		return (op->flags & FS_F_LOCK_WAIT) != 0 ? GRANT_NEEDS_LEADER : GRANT_ANSWERED;
	}
	if ((op->flags & FS_F_LOCK_SHARED) == 0 && (f == NULL || f->state != KEPT_COVERED))
		return right == object_of_all_ranges(op->ino) ? GRANT_NEEDS_COVER
		                                              : GRANT_NEEDS_LEADER;
	if (f == NULL)
		f = add_file(k, op->ino, right);
	note_use_of_cover(k, t, f);
	range_table_lock(&f->table, op, t->now_ms)->origin = who->origin;
	*res = (struct fs_result){.value = f->token, .index = f->token};
	return GRANT_ANSWERED;
}

/* An UNLOCK must not overtake a change of the file that was made under the lock. */
static bool has_open_change(const struct kept_ranges *k, uint64_t ino)
{
	for (const struct client_req *r = k->requests->by_id; r != NULL; r = r->hh.next)
		if (r->op->ino == ino && req_is_change(r) && !fs_op_has(r->op->kind, FS_SETS_LOCK))
			return true;
	return false;
}

static enum grant try_unlock(struct kept_ranges *k, const struct kept_terms *t,
                             const struct fs_op *op, struct fs_result *res)
{
	struct kept_file *f = find_file(k, op->ino);

	if (!has_owner(f, op->lock_owner) || !has_room(k, f) || has_open_change(k, op->ino))
		return GRANT_NEEDS_LEADER;
	note_use_of_cover(k, t, f);
	*res = (struct fs_result){.value = range_table_unlock(&f->table, op), .index = f->token};
	if (f->table.owners == NULL && f->state == KEPT_SHARING)
		free_file(k, f);
	return GRANT_ANSWERED;
}

/* With the right to all ranges, the table has every lock of the file. */
static enum grant try_test(struct kept_ranges *k, const struct kept_terms *t,
                           const struct fs_op *op, struct fs_result *res)
{
	const struct kept_file *f = find_file(k, op->ino);
	struct fs_lock blocker;

	if (find_right(t, op->ino) != object_of_all_ranges(op->ino))
		return GRANT_NEEDS_LEADER;
	*res = (struct fs_result){.index = k->index};
	if (f == NULL || !range_table_find_conflict(&f->table, op, &blocker))
		return GRANT_ANSWERED;
	blocker.ino = op->ino;
	blocker.session = t->session;
	blocker.token = res->value = f->token;
	buf_clear(&k->answer);
	fs_lock_put(&k->answer, &blocker);
	res->data = k->answer.data;
	res->data_len = (uint32_t)k->answer.len;
	return GRANT_ANSWERED;
}

static enum grant try_request(struct kept_ranges *k, const struct kept_terms *t,
                              const struct fs_op *op, const struct client_locker *who,
                              struct fs_result *res)
{
	recall_if_change_was_abandoned(k, t);
	if (is_busy(find_file(k, op->ino)))
		return GRANT_NEEDS_LEADER;
	if (op->kind == FS_OP_LOCK)
		return try_lock(k, t, op, who, res);
	if (op->kind == FS_OP_UNLOCK)
		return try_unlock(k, t, op, res);
	return try_test(k, t, op, res);
}

bool kept_ranges_answer(struct kept_ranges *k, const struct kept_terms *t, const struct fs_op *op,
                        const struct client_locker *who, struct fs_result *res)
{
	rfs_check(object_op_is_about_ranges(op));
	return try_request(k, t, op, who, res) == GRANT_ANSWERED;
}

/* ---- requests that wait in the outbox ---- */

static void ask_for_cover(struct kept_ranges *k, const struct client_req *r)
{
	const uint64_t ino = r->op->ino;
	struct kept_file *f = find_file(k, ino);
	struct fs_op cover;

	if (f == NULL)
		f = add_file(k, ino, 0);
	rfs_check(f->state == KEPT_SHARING);
	f->state = KEPT_ASKING;
	f->right = object_of_all_ranges(ino);
	f->must_release = true;
	cover = cover_op(FS_OP_LOCK, f);
	cover.lock_token = f->token;
	cover.lock.pid = r->op->lock.pid;
	send_own(k, &cover, &r->origin);
}

/* Answer a request that has waited for a cover or a recall. Returns false if there is none. */
static bool answer_waiting(struct kept_ranges *k, const struct kept_terms *t)
{
	for (struct client_req *r = k->requests->lists[REQ_OUTBOX]; r != NULL; r = r->next) {
		struct fs_result res;
		enum grant grant;

		if (r->owner != REQ_OF_CALLER || r->sent || !object_op_is_about_ranges(r->op))
			continue;
		grant = try_request(k, t, r->op,
		                    &(struct client_locker){r->has_no_locks, r->origin}, &res);
		if (grant == GRANT_NEEDS_COVER)
			ask_for_cover(k, r);
		if (grant == GRANT_ANSWERED) {
			req_answer(r, &res);
			return true;
		}
	}
	return false;
}

static bool conflicts_with_right(const struct kept_file *f, const struct fs_op *op)
{
	uint64_t rights[OBJECT_RANGE_RIGHTS];

	for (size_t i = 0, n = object_range_rights_against(op, rights); i < n; i++)
		if (rights[i] == f->right)
			return true;
	return false;
}

bool kept_ranges_may_send(struct kept_ranges *k, const struct kept_terms *t, const struct fs_op *op)
{
	struct kept_file *f = find_file(k, op->ino);
	const bool is_about_bytes =
	        (op->flags & FS_F_LOCK_BYTES) != 0 || op->kind == FS_OP_LOCK_MAP;

	if (f == NULL || !is_about_bytes || object_op_is_claim(op) || object_op_takes_cover(op))
		return true;
	if ((op->flags & FS_F_FENCED) != 0 && f->state == KEPT_COVERED)
		return true;
	if (is_busy(f))
		return false;
	if (!has_owner(f, op->lock_owner) && !conflicts_with_right(f, op))
		return true;
	recall_file(k, t, f);
	return false;
}

/* ---- time ---- */

static uint64_t recall_at_ms(const struct kept_file *f, const struct kept_terms *t)
{
	const struct range_owner *oldest = f->table.owners;

	switch (f->state) {
	case KEPT_SHARING: return oldest->since_ms + UNCOVERED_MS;
	case KEPT_COVERED:
		if (range_table_has_exclusive(&f->table))
			return min_u64(oldest->since_ms + COVERED_MS, t->until_ms);
		/* The holder of a shared lock may be about to convert it. */
		return f->used_ms + IDLE_COVER_MS + (oldest != NULL ? UNCOVERED_MS : 0);
	case KEPT_ASKING:
	case KEPT_RECALLED: break;
	}
	return CLIENT_NEVER;
}

void kept_ranges_work(struct kept_ranges *k, const struct kept_terms *t)
{
	struct kept_file *f, *next;

	recall_if_change_was_abandoned(k, t);
	DL_FOREACH_SAFE (k->files, f, next) {
		if (recall_at_ms(f, t) <= t->now_ms)
			recall_file(k, t, f);
		if (f->state == KEPT_RECALLED)
			continue_recall(k, t, f);
	}
	while (answer_waiting(k, t)) {
	}
}

uint64_t kept_ranges_due_ms(const struct kept_ranges *k, const struct kept_terms *t)
{
	uint64_t due_ms = CLIENT_NEVER;

	for (const struct kept_file *f = k->files; f != NULL; f = f->next)
		due_ms = min_u64(due_ms, recall_at_ms(f, t));
	return due_ms;
}

/* ---- a handover ---- */

/* The new client releases a cover of each file, which does no harm if there is none. */
void kept_ranges_save(const struct kept_ranges *k, range_table_fn each, void *ctx)
{
	for (const struct kept_file *f = k->files; f != NULL; f = f->next) {
		const struct fs_op claim = claim_op(f), cover = cover_op(FS_OP_LOCK, f);

		each(ctx, &cover, &(struct store_origin){0});
		range_table_each(&f->table, &claim, each, ctx);
	}
}

void kept_ranges_inherit(struct kept_ranges *k, const struct fs_op *lock,
                         const struct store_origin *origin)
{
	struct kept_file *f = find_file(k, lock->ino);

	if (f == NULL)
		f = add_file(k, lock->ino, 0);
	f->state = KEPT_RECALLED;
	f->must_release = true;
	if (object_op_takes_cover(lock))
		return;
	f->token = lock->lock_token;
	range_table_lock(&f->table, lock, 0)->origin = *origin;
}
