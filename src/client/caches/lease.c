/* Keeps a mount's cache linearizable. Also grants processes the locks that the leader has delegated
 * to the mount.
 *
 * Known fault: A very large change can suspend a mount's cache. This happens if the mount must record a lock meanwhile,
 * or if the leader has just changed. Reads then wait for the cluster. The cache resumes automatically. */
#include "lease.h"

#include <stdlib.h>
#include <utlist.h>
#include "../../base/log.h"
#include "../../base/mem.h"
#include "../../model/past.h"
#include "cache.h"
#include "../nodes/crowd.h"
#include "own_changes.h"
#include "prefetch.h"

#define RENEW_AGAIN_MS 50u /* pause before a renewal that was not granted is repeated */
/* After a process has held a locally granted lock for this long, the mount enters the lock into the
 * log. Other hosts then see who holds it. */
#define CLAIM_MS 5u
#define PAST_CACHE_PART 2u /* the history can take half as much memory again as the present */
#define RENEWAL_LATE_MS 100u /* a renewal normally has its answer in this time */

/* Not the loop's time: the process may have been stopped since the loop has read the clock. */
static uint64_t exact_ms(const struct client_lease *l)
{
	return client_exact_us(l->core) / 1000;
}

static struct kept_terms terms_of(const struct client_lease *l)
{
	return (struct kept_terms){l->cache, exact_ms(l), l->until_ms, l->followed.session};
}

void lease_start(struct client_lease *l)
{
	l->ranges.requests = l->requests;
	if (!client_caches(l->core))
		return;
	l->cache = cache_new(l->core->opts.cache_bytes);
	l->prefetch = prefetch_new(l->core->opts.cache_bytes);
	l->past.bytes_max = l->core->opts.cache_bytes / PAST_CACHE_PART;
}

static void free_lock(struct client_lease *l, struct local_lock *k)
{
	DL_DELETE(l->locks, k);
	free(k);
}

static void free_lapsed(struct client_lease *l)
{
	if (l->lapsed != NULL)
		cache_free(l->lapsed);
	l->lapsed = NULL;
}

void lease_free(struct client_lease *l)
{
	free_lapsed(l);
	while (l->locks != NULL)
		free_lock(l, l->locks);
	kept_ranges_clear(&l->ranges);
	if (l->cache != NULL)
		cache_free(l->cache);
	free(l->prefetch);
	past_cache_clear(&l->past);
	buf_free(&l->dropped);
}

struct lease_counts lease_get_counts(const struct client_lease *l)
{
	const uint64_t now_ms = exact_ms(l);
	struct lease_counts counts = l->counts;

	counts.left_ms = now_ms < l->until_ms ? l->until_ms - now_ms : 0;
	counts.paused_ms = now_ms < l->paused_until_ms ? l->paused_until_ms - now_ms : 0;
	counts.objects = cache_objects(l->cache);
	counts.bytes = cache_bytes(l->cache);
	return counts;
}

/* ---- locks that the leader has delegated to the mount ---- */

struct local_lock *lease_find_lock(const struct client_lease *l, uint64_t ino)
{
	struct local_lock *k;

	DL_SEARCH_SCALAR(l->locks, k, claim.ino, ino);
	return k;
}

static bool take_lock(struct client_lease *l, const struct fs_op *op, uint64_t now_ms,
                      struct fs_result *res)
{
	uint64_t token = now_ms < l->until_ms ? cache_find_right(l->cache, object_of_lock(op->ino)) : 0;
	struct local_lock *k;

	if (token == 0 || lease_find_lock(l, op->ino) != NULL)
		return false;
	k = mem_zalloc(sizeof(*k));
	k->claim = *op;
	k->claim.flags = (op->flags & FS_F_LOCK_SHARED) | FS_F_LEASED;
	k->claim.lock_token = token;
	k->claim_at_ms = now_ms + CLAIM_MS;
	DL_APPEND(l->locks, k);
	*res = (struct fs_result){.value = token, .index = token};
	return true;
}

static bool release_lock(struct client_lease *l, const struct fs_op *op, struct fs_result *res)
{
	struct local_lock *k = lease_find_lock(l, op->ino);

	if (k == NULL || k->claimed || k->claim.lock_owner != op->lock_owner)
		return false;
	*res = (struct fs_result){.index = k->claim.lock_token};
	free_lock(l, k);
	return true;
}

static void send_due_claims(struct client_lease *l, uint64_t now_ms)
{
	struct local_lock *k;
	struct client_req *r;

	DL_FOREACH (l->locks, k) {
		if (k->claimed || k->claim_at_ms > now_ms)
			continue;
		k->claimed = true;
		cache_drop(l->cache, object_of_lock(k->claim.ino));
		r = req_new(l->requests, &k->claim, REQ_CLAIMS_LOCK);
		r->origin = k->origin;
		req_move(r, REQ_OUTBOX);
	}
}

bool lease_has_local_locks(const struct client_lease *l)
{
	return l->locks != NULL || l->ranges.files != NULL;
}

void lease_claim_ended(struct client_lease *l, const struct fs_op *op, int err)
{
	const struct kept_terms terms = terms_of(l);
	struct local_lock *k = lease_find_lock(l, op->ino);

	if (!object_op_is_flock(op))
		kept_ranges_take_result(&l->ranges, &terms, op, err);
	else if (k != NULL)
		free_lock(l, k);
	if (err != 0 && op->kind == FS_OP_LOCK && object_op_is_claim(op) && l->on_unclaimed != NULL)
		l->on_unclaimed(l->on_unclaimed_ctx, op);
}

/* Drop an object. If it is a lock that a process holds, claim the lock at once. */
static void drop_object(struct client_lease *l, uint64_t object)
{
	struct local_lock *k;

	cache_drop(l->cache, object);
	if (object == OBJECT_ALL)
		prefetch_forget(l->prefetch);
	if (object == OBJECT_ALL || object == object_of_past())
		past_cache_clear(&l->past);
	if (l->ranges.files != NULL) {
		const struct kept_terms terms = terms_of(l);

		kept_ranges_note_drop(&l->ranges, &terms, object);
	}
	if (l->on_drop != NULL)
		l->on_drop(l->on_drop_ctx, object, false);
	DL_FOREACH (l->locks, k)
		if (object == OBJECT_ALL || object == object_of_lock(k->claim.ino))
			k->claim_at_ms = 0;
}

/* Once the mount reports a lock as dropped, the leader may grant it to others. So the report waits
 * until the dropped locks that processes still hold are in the log. */
static bool may_report(const struct client_lease *l)
{
	const struct local_lock *k;

	DL_FOREACH (l->locks, k)
		if (k->claim_at_ms == 0)
			return false;
	return !kept_ranges_are_recalling(&l->ranges) && !l->holds_reports && l->followed.session != 0 && l->followed.connection != 0;
}

/* ---- the leader ---- */

static void follow(struct client_lease *l, const struct lease_leader *leader)
{
	const struct lease_leader *old = &l->followed;

	if (leader->session == old->session && leader->term == old->term &&
	    leader->connection == old->connection && leader->wants_lease == old->wants_lease)
		return;
	while (leader->session != old->session && l->locks != NULL)
		free_lock(l, l->locks); /* locks end with their session */
	if (leader->session != old->session)
		kept_ranges_clear(&l->ranges);
	if (l->core->opts.keeps_lapsed_cache && cache_objects(l->cache) > 0) {
		free_lapsed(l);
		l->lapsed = l->cache;
		l->cache = cache_new(l->core->opts.cache_bytes);
	}
	l->followed = *leader;
	l->epoch++;
	l->seen = l->until_ms = l->renew_at_ms = l->idle_renew_at_ms = l->paused_until_ms = 0;
	l->must_report = true;
	drop_object(l, OBJECT_ALL);
}

static void follow_leader(struct client_lease *l)
{
	const struct lease_leader leader = {
	        .session = l->session->id,
	        .term = l->leader->term,
	        .connection = l->leader->target != NULL ? l->leader->targets : 0,
	        .wants_lease = l->leader->target != &l->leader->links->forward &&
	                       l->core->closing == CLOSE_NOT && !session_is_resuming(l->session),
	};

	follow(l, &leader);
}

/* Returns false for a message that is old or repeated. */
static bool accept_message(struct client_lease *l, uint64_t epoch, uint64_t serial)
{
	if (epoch != l->epoch || serial <= l->seen)
		return false;
	/* A gap in the serial numbers means that the leader has begun a new lease, or that a
	 * message was lost. Cached objects may be stale in both cases, so empty the cache. */
	if (serial != l->seen + 1) {
		drop_object(l, OBJECT_ALL);
		l->must_report = true;
	}
	l->seen = serial;
	return true;
}

void lease_take_revoke(struct client_lease *l, const struct wire_revoke *m)
{
	if (l->cache == NULL)
		return;
	client_schedule(l->core);
	if (!accept_message(l, m->epoch, m->serial))
		return;
	drop_object(l, m->object);
	if (l->on_drop != NULL)
		l->on_drop(l->on_drop_ctx, m->object, true);
	l->must_report = true;
	l->counts.revocations++;
}

/* The cache for the present, or for the point `at` of the history. */
static struct cached_point use_cache(struct client_lease *l, uint64_t at)
{
	return at != 0 ? *past_cache_use(&l->past, at)
	               : (struct cached_point){0, l->cache, l->prefetch};
}

static bool reads_files(const struct fs_op *op)
{
	return object_read_is_cacheable(op) ||
	       (op->kind != FS_OP_PAST_FIND && object_read_is_of_past(op));
}

static void add_granted(struct client_lease *l, const struct fs_op *op,
                        const struct wire_reply *reply)
{
	const struct wire_grant *grant = &reply->grant;
	struct cache *cache = use_cache(l, grant->at).cache;
	struct reader entries = reader_of(grant->entries, grant->entries_len),
	              inodes = reader_of(grant->inodes, grant->inodes_len);
	struct object_entry e;

	for (; object_entry_next(&entries, &e); l->counts.prefetched++)
		cache_add_entry(cache, &e);
	while (object_inode_next(&inodes, &e.inode))
		cache_add_inode(cache, &e.inode);
	cache_add_listings(cache, reader_of(grant->listings, grant->listings_len));
	cache_add_xattrs(cache, reader_of(grant->xattrs, grant->xattrs_len));
	if (grant->result && op != NULL)
		cache_add_result(cache, op, &reply->result);
}

void lease_take_reply(struct client_lease *l, const struct fs_op *op,
                      const struct wire_reply *reply)
{
	const struct wire_grant *grant = &reply->grant;

	if (l->cache == NULL)
		return;
	l->ranges.index = max_u64(l->ranges.index, reply->result.index);
	if (reply->result.index != 0) /* the outage is over */
		free_lapsed(l);
	if (op != NULL && reads_files(op))
		prefetch_note_reply(use_cache(l, op->at).prefetch, op, reply, exact_ms(l));
	if (op != NULL)
		own_changes_take_reply(l->cache, op, reply);
	if (grant->pause_ms != 0 && grant->epoch == l->epoch) {
		l->paused_until_ms = exact_ms(l) + grant->pause_ms;
		l->renew_at_ms = l->paused_until_ms;
	}
	if (!accept_message(l, grant->epoch, grant->serial))
		return;
	if (grant->lease_ms != 0) {
		/* End the lease a tenth early: the clocks of mount and leader may drift. */
		l->until_ms = grant->asked_ms + grant->lease_ms - grant->lease_ms / 10;
		l->renew_at_ms = grant->asked_ms + grant->lease_ms / 3;
		/* Counted from the answer, so that the mounts which have shared a read round also share the next one. */
		if (exact_ms(l) - grant->asked_ms <= grant->lease_ms / 10)
			l->idle_renew_at_ms = exact_ms(l) + grant->lease_ms * 3 / 4;
	}
	if (grant->at != PAST_NOW)
		add_granted(l, op, reply);
	else if (op != NULL)
		past_cache_add_found(&l->past, op, &reply->result);
}

/* ---- answering ---- */

static bool has_open_change(const struct client_lease *l, uint64_t ino)
{
	for (const struct client_req *r = l->requests->by_id; r != NULL; r = r->hh.next)
		if (r->op->ino == ino && req_is_change(r))
			return true;
	return false;
}

/* Whether the mount is in a crowd, and no program has read since its last renewal. */
static bool is_idle(const struct client_lease *l)
{
	return l->counts.hits == l->reported.hits && l->counts.misses == l->reported.misses &&
	       crowd_surrounds(l->leader);
}

bool lease_is_undisturbed(const struct client_lease *l)
{
	const uint64_t now_ms = exact_ms(l);

	for (const struct client_req *r = l->requests->by_id; r != NULL; r = r->hh.next)
		if (r->owner == REQ_OF_CALLER && !r->is_background)
			return false;
	return now_ms < l->until_ms && (!l->renewing || now_ms < l->asked_ms + RENEWAL_LATE_MS);
}

bool lease_answer(struct client_lease *l, const struct fs_op *op, struct fs_result *res)
{
	struct cached_point used;
	uint64_t now_ms;
	bool hit;

	if (l->cache == NULL)
		return false;
	/* An UNLOCK must not overtake a change that was made under the lock. */
	if (object_op_is_flock(op) && (has_open_change(l, op->ino) || req_may_apply_late(l->requests)))
		return false;
	follow_leader(l);
	now_ms = exact_ms(l);
	if (object_op_is_flock(op)) {
		hit = op->kind == FS_OP_LOCK ? take_lock(l, op, now_ms, res)
		                             : release_lock(l, op, res);
		if (hit)
			client_schedule(l->core);
		return hit;
	}
	if (op->kind == FS_OP_PAST_FIND)
		return now_ms < l->until_ms && object_read_is_of_past(op) &&
		       past_cache_find(&l->past, op, res);
	if (!reads_files(op))
		return false;
	used = use_cache(l, op->at);
	if (l->idle_renew_at_ms != 0 && is_idle(l))
		client_schedule(l->core); /* the renewal is now due earlier */
	hit = now_ms < l->until_ms && !lease_doubts_read(l, op) &&
	      cache_answer(used.cache, op, res);
	l->counts.hits += hit;
	l->counts.misses += !hit;
	prefetch_note_read(used.prefetch, op, hit ? res : NULL, now_ms);
	return hit;
}

bool lease_answer_ranges(struct client_lease *l, const struct fs_op *op, const struct client_locker *who,
                         struct fs_result *res)
{
	struct kept_terms terms;

	if (l->cache == NULL)
		return false;
	follow_leader(l);
	terms = terms_of(l);
	return kept_ranges_answer(&l->ranges, &terms, op, who, res);
}

bool lease_doubts_ranges(const struct client_lease *l, uint64_t ino)
{
	struct kept_terms terms;

	if (l->ranges.files == NULL)
		return false;
	terms = terms_of(l);
	return kept_ranges_doubt(&l->ranges, &terms, ino);
}

bool lease_doubts_read(const struct client_lease *l, const struct fs_op *op)
{
	return (op->kind == FS_OP_READ || op->kind == FS_OP_SEEK) && lease_doubts_ranges(l, op->ino);
}

struct cache *lease_valid_cache(struct client_lease *l)
{
	if (l->cache == NULL)
		return NULL;
	follow_leader(l);
	return exact_ms(l) < l->until_ms ? l->cache : NULL;
}

bool lease_look_up_ahead(struct client_lease *l, const struct fs_op *op, struct fs_result *res)
{
	if (lease_valid_cache(l) == NULL || !cache_answer(l->cache, op, res))
		return false;
	prefetch_note_read(l->prefetch, op, res, exact_ms(l));
	return true;
}

bool lease_answer_lapsed(struct client_lease *l, const struct fs_op *op, struct fs_result *res)
{
	if (l->cache == NULL || !object_read_is_cacheable(op))
		return false;
	return cache_answer(l->cache, op, res) || (l->lapsed != NULL && cache_answer(l->lapsed, op, res));
}

/* ---- sending ---- */

static struct wire_lease make_report(struct client_lease *l)
{
	l->must_report = false;
	return (struct wire_lease){.session = l->followed.session,
	                           .term = l->followed.term,
	                           .epoch = l->epoch,
	                           .seen = l->seen};
}

/* Whether a lock of the file that the mount has granted must be in the log before `op`. For a change of
 * the file, this shows readers without a lock that the writer has not finished. */
static bool needs_claim(const struct fs_op *op)
{
	if (op->kind == FS_OP_LOCK_AWAIT) /* the mount asks whether the lock still exists */
		return true;
	if (object_op_is_flock(op))
		return !object_op_is_claim(op);
	return (op->flags & FS_F_FENCED) != 0 || (fs_op_is_write(op->kind) && !fs_op_has(op->kind, FS_SETS_LOCK));
}

bool lease_may_send(struct client_lease *l, const struct fs_op *op)
{
	if (l->ranges.files != NULL) {
		const struct kept_terms terms = terms_of(l);

		if (lease_doubts_read(l, op) || !kept_ranges_may_send(&l->ranges, &terms, op))
			return false;
	}
	if (!needs_claim(op) || lease_find_lock(l, op->ino) == NULL)
		return true;
	drop_object(l, object_of_lock(op->ino));
	return false;
}

static void give_back(struct client_lease *l, uint64_t object)
{
	drop_object(l, object);
	buf_put_u64(&l->dropped, object);
}

static void give_back_name(struct client_lease *l, uint64_t dir, struct fs_str name)
{
	uint64_t ino = dir != 0 ? cache_find_name(l->cache, dir, name) : 0;

	if (ino != 0)
		give_back(l, object_of_inode(ino));
	if (dir != 0) {
		give_back(l, object_of_name(dir, name));
		give_back(l, object_of_inode(dir));
	}
}

/* Drop what a change will probably touch. This only saves time: the leader revokes the rest. */
static void give_back_touched(struct client_lease *l, const struct fs_op *op)
{
	struct fs_place places[FS_OP_PLACES_MAX];
	uint64_t rights[OBJECT_RANGE_RIGHTS];

	for (size_t i = 0, n = object_range_rights_against(op, rights); i < n; i++)
		give_back(l, rights[i]);
	if (object_op_is_flock(op) && !object_op_is_claim(op))
		give_back(l, object_of_lock(op->ino));
	if (fs_op_has(op->kind, FS_SETS_LOCK) || op->kind == FS_OP_LOCK_TEST)
		return;
	own_changes_begin(l->cache, op);
	if (op->ino != 0)
		give_back(l, object_of_inode(op->ino));
	for (size_t i = 0, n = fs_op_places(op, places); i < n; i++)
		give_back_name(l, places[i].dir, places[i].name);
}

static void ask_for_more(struct client_lease *l, struct wire_request *q, uint64_t now_ms)
{
	struct cached_point used;

	if (!q->lease.is_valid || !reads_files(&q->op))
		return;
	used = use_cache(l, q->op.at);
	q->lease.prefetch = prefetch_choose(used.prefetch, used.cache, q, now_ms);
}

void lease_prepare(struct client_lease *l, const struct client_req *r, const struct link *to,
                   struct wire_request *q)
{
	uint64_t now_ms;

	if (l->cache == NULL || to != l->leader->target ||
	    (!r->may_cache && r->owner == REQ_OF_CALLER))
		return;
	now_ms = exact_ms(l);
	buf_clear(&l->dropped);
	if (fs_op_is_write(q->op.kind) || q->op.kind == FS_OP_LOCK_TEST)
		give_back_touched(l, &q->op);
	if (!may_report(l) || (q->op.kind == FS_OP_RENEW && !l->followed.wants_lease))
		return;
	q->lease = make_report(l);
	q->lease.is_valid = now_ms < l->until_ms;
	q->lease.version = FS_VERSION_MIN;
	q->lease.caches_past =
	        to->cluster_version >= FS_VERSION_2_0 && object_read_is_of_past(&q->op);
	q->lease.dropped = l->dropped.data;
	q->lease.dropped_len = (uint32_t)l->dropped.len;
	if (q->op.kind == FS_OP_UNLOCK && object_op_is_flock(&q->op) && q->lease.is_valid)
		q->op.flags |= FS_F_LEASED;
	if (q->op.kind == FS_OP_RENEW) {
		q->lease.asked_ms = l->asked_ms = now_ms;
		l->idle_renew_at_ms = 0;
		q->lease.hits = l->counts.hits - l->reported.hits;
		q->lease.misses = l->counts.misses - l->reported.misses;
		l->reported = l->counts;
		l->renew_at_ms = now_ms + RENEW_AGAIN_MS;
	}
	if (l->core->opts.prefetches)
		ask_for_more(l, q, now_ms);
}

/* ---- the turn ---- */

/* An idle mount renews less than half as often. If its lease then lapses, it only has to wait for the next renewal. */
static uint64_t renew_at_ms(const struct client_lease *l)
{
	if (l->renewing || !l->followed.wants_lease || !may_report(l))
		return CLIENT_NEVER;
	return is_idle(l) ? max_u64(l->renew_at_ms, l->idle_renew_at_ms) : l->renew_at_ms;
}

bool lease_work(struct client_lease *l)
{
	const uint64_t now_ms = exact_ms(l);

	if (l->cache == NULL)
		return false;
	/* A mount without a lease sends no renewals, and the leader may have missed its last report. */
	l->must_report |= l->keep_alives != l->session->keep_alives && !l->followed.wants_lease;
	l->keep_alives = l->session->keep_alives;
	follow_leader(l);
	if (l->core->closing == CLOSE_NOT) {
		const struct kept_terms terms = terms_of(l);

		kept_ranges_work(&l->ranges, &terms);
	}
	if (l->must_report && may_report(l)) {
		const struct wire_lease report = make_report(l);

		link_send_in_turn(l->leader->target, FRAME_LEASE, &report);
	}
	if (l->core->closing != CLOSE_NOT)
		return false;
	send_due_claims(l, now_ms);
	if (renew_at_ms(l) > now_ms)
		return false;
	l->renewing = true;
	req_move(req_new(l->requests, &(struct fs_op){.kind = FS_OP_RENEW}, REQ_RENEWS_LEASE), REQ_OUTBOX);
	return true;
}

uint64_t lease_due(const struct client_lease *l)
{
	const struct kept_terms terms = terms_of(l);
	uint64_t at_ms = min_u64(renew_at_ms(l), kept_ranges_due_ms(&l->ranges, &terms));
	const struct local_lock *k;

	DL_FOREACH (l->locks, k)
		if (!k->claimed)
			at_ms = min_u64(at_ms, k->claim_at_ms);
	if (at_ms == CLIENT_NEVER || l->core->closing != CLOSE_NOT)
		return CLIENT_NEVER;
	return client_now(l->core) + at_ms - min_u64(at_ms, exact_ms(l));
}

/* ---- a handover ---- */

void lease_inherit(struct client_lease *l, uint64_t session, uint64_t epoch)
{
	if (l->epoch < epoch)
		l->epoch = epoch;
	follow(l, &(struct lease_leader){.session = session});
}

void lease_inherit_lock(struct client_lease *l, const struct fs_op *claim,
                        const struct store_origin *origin, bool is_claimed)
{
	struct local_lock *k;

	if (!object_op_is_flock(claim)) {
		kept_ranges_inherit(&l->ranges, claim, origin);
		return;
	}
	k = mem_alloc(sizeof(*k));
	*k = (struct local_lock){.claim = *claim, .origin = *origin, .claimed = is_claimed};
	DL_APPEND(l->locks, k);
}
