/* Remembers which mount caches which object, revokes objects, and ends leases. */
#include "leases.h"

#include <stdlib.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/hash.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../store/footprint.h"
#include "standby_mounts.h"

/* A new leader remembers at most this many sessions that gave up their old leases. With more
 * sessions, the leader waits until the old leases expire. */
#define CONFIRMED_MAX 65536u

struct object {
	uint64_t number;
	struct hold *holds;
	UT_hash_handle hh;
};

/* Records that a certain mount may be caching a certain object. */
struct hold {
	struct lease *lease;
	struct object *object;
	uint64_t serial;     /* number of the last message that granted or revoked the object */
	uint64_t until_ms;   /* revoked: when the mount can no longer use the object; otherwise 0 */
	uint64_t awaited_ms; /* of a reader: since when a change waits for it; 0: none does */
	struct hold *object_prev, *object_next;
	struct hold *prev, *next; /* in lease->granted or lease->revoked */
	/* links in pool->by_age, which omits revoked holds and holds of OBJECT_ALL */
	struct hold *age_prev, *age_next;
	UT_hash_handle hh; /* in lease->by_object */
};

/* Holds that share the limit `holds_max`. */
struct pool {
	struct hold *by_age;
	uint64_t n_holds, n_aging;
};

struct lease {
	struct pool *pool;
	struct lease_delay *delay; /* NULL: the mount is no reader */
	uint64_t session, epoch;
	struct replica_client *client;
	uint64_t serial; /* of the last message to the mount */
	uint64_t until_ms;
	struct hold *granted, *revoked; /* `revoked` is in the order of the revocations */
	struct hold *by_object;         /* both kinds; the key is the address of the object */
	struct hold *all;               /* a mount that holds any object also holds OBJECT_ALL */
	uint64_t n_locks;               /* holds of locks, granted or revoked */
	UT_hash_handle hh;
};

/* A session that has reported to this leader, and so has given up the leases of earlier leaders. */
struct confirmed {
	uint64_t session;
	UT_hash_handle hh;
};

struct leases {
	struct core *core;
	struct keepers *keepers;
	uint64_t hold_ms; /* how long the leader respects a lease */
	uint64_t holds_max;
	struct lease *by_session;
	struct object *objects;
	struct pool of_writers, of_readers;
	uint64_t wake_ms; /* no lease or revocation ends before this time */
	uint64_t progress;
	uint64_t leases_begun;

	bool others_ended;
	struct confirmed *confirmed;
	struct standby_mounts standby_mounts;
};

/* A tenth more than the lease, because the clocks of leader and mount may drift. */
static uint64_t with_margin_ms(uint64_t lease_ms)
{
	return lease_ms + lease_ms / 10 + 1;
}

struct leases *leases_new(struct core *core, struct keepers *keepers)
{
	struct leases *ls = mem_zalloc(sizeof(*ls));

	ls->core = core;
	ls->hold_ms = with_margin_ms(core_opts(core)->lease_ms);
	ls->holds_max = core_opts(core)->lease_holds_max;
	ls->wake_ms = UINT64_MAX;
	ls->keepers = keepers;
	return ls;
}

void leases_free(struct leases *ls)
{
	rfs_check(ls->by_session == NULL && ls->confirmed == NULL);
	free(ls);
}

static void wake_by(struct leases *ls, uint64_t at_ms)
{
	if (at_ms < ls->wake_ms)
		ls->wake_ms = at_ms;
}

/* ---- holds ---- */

static struct object *find_object(const struct leases *ls, uint64_t number)
{
	struct object *o;

	HASH_FIND(hh, ls->objects, &number, sizeof(number), o);
	return o;
}

static struct hold *find_hold(const struct leases *ls, const struct lease *l, uint64_t number)
{
	const struct object *o = find_object(ls, number);
	struct hold *h;

	HASH_FIND_PTR(l->by_object, &o, h);
	return h;
}

static bool is_lock(uint64_t object)
{
	return object_locked_ino(object) != 0;
}

static struct hold *new_hold(struct leases *ls, struct lease *l, uint64_t number)
{
	struct object *o = find_object(ls, number);
	struct hold *h = mem_zalloc(sizeof(*h));

	if (o == NULL) {
		o = mem_zalloc(sizeof(*o));
		o->number = number;
		HASH_ADD(hh, ls->objects, number, sizeof(o->number), o);
	}
	h->lease = l;
	h->object = o;
	DL_PREPEND2(o->holds, h, object_prev, object_next);
	DL_APPEND(l->granted, h);
	HASH_ADD_PTR(l->by_object, object, h);
	l->pool->n_holds++;
	l->n_locks += is_lock(number);
	return h;
}

static void stop_aging(struct hold *h)
{
	if (h->age_prev == NULL)
		return;
	rfs_check(h->lease->pool->n_aging > 0);
	DL_DELETE2(h->lease->pool->by_age, h, age_prev, age_next);
	h->age_prev = NULL;
	h->lease->pool->n_aging--;
}

static void begin_delay(const struct leases *ls, struct hold *h)
{
	struct lease_delay *d = h->lease->delay;

	if (d == NULL || h->awaited_ms != 0)
		return;
	h->awaited_ms = core_now_ms(ls->core);
	if (d->n_awaited++ == 0)
		d->since_ns = core_now_ns(ls->core);
}

static void end_delay(const struct leases *ls, const struct hold *h)
{
	struct lease_delay *d = h->lease->delay;

	if (h->awaited_ms == 0)
		return;
	rfs_check(d->n_awaited > 0);
	d->longest_ms = max_u64(d->longest_ms, core_now_ms(ls->core) - h->awaited_ms);
	if (--d->n_awaited == 0)
		d->total_ns += core_now_ns(ls->core) - d->since_ns;
}

static void free_hold(struct leases *ls, struct hold *h)
{
	struct object *o = h->object;
	struct lease *l = h->lease;

	rfs_check(l->pool->n_holds > 0);
	stop_aging(h);
	end_delay(ls, h);
	if (h->until_ms != 0)
		DL_DELETE(l->revoked, h);
	else
		DL_DELETE(l->granted, h);
	HASH_DEL(l->by_object, h);
	DL_DELETE2(o->holds, h, object_prev, object_next);
	l->n_locks -= is_lock(o->number);
	if (o->holds == NULL) {
		ls->progress += h->until_ms != 0;
		HASH_DEL(ls->objects, o);
		free(o);
	}
	l->pool->n_holds--;
	free(h);
}

static void free_all_holds(struct leases *ls, struct lease *l)
{
	while (l->granted != NULL)
		free_hold(ls, l->granted);
	while (l->revoked != NULL)
		free_hold(ls, l->revoked);
	l->all = NULL;
}

/* ---- revoking ---- */

/* Ask the mount to drop the object. The leader waits at most until the current end of the lease.
 * A later renewal does not extend this wait: the mount receives the revocation first, or notices
 * from the renewal's serial number that a message is missing. */
static void revoke_hold(struct leases *ls, struct hold *h)
{
	struct lease *l = h->lease;
	const struct wire_revoke m = {l->epoch, ++l->serial, h->object->number};

	rfs_check(h->until_ms == 0);
	stop_aging(h);
	DL_DELETE(l->granted, h);
	DL_APPEND(l->revoked, h);
	h->serial = m.serial;
	h->until_ms = l->until_ms;
	wake_by(ls, h->until_ms);
	core_counts(ls->core)->leases.revocations++;
	client_send(l->client, &(struct wire_message){.type = FRAME_REVOKE, .revoke = &m});
}

bool leases_revoke(struct leases *ls, uint64_t object)
{
	const struct object *o = find_object(ls, object);

	if (o == NULL)
		return true;
	for (struct hold *h = o->holds; h != NULL; h = h->object_next) {
		if (h->until_ms == 0)
			revoke_hold(ls, h);
		begin_delay(ls, h);
	}
	return false;
}

/* Forget the revoked objects that the mount has dropped, or can no longer use. */
static void end_revocations(struct leases *ls, struct lease *l, uint64_t seen)
{
	uint64_t now = core_now_ms(ls->core);
	struct hold *h;

	while ((h = l->revoked) != NULL && (h->serial <= seen || h->until_ms <= now)) {
		bool ends_lock = h == l->all ? l->n_locks > 0 : is_lock(h->object->number);

		if (ends_lock && h->serial > seen)
			keepers_doubt(ls->keepers, l->session, l->epoch, h->serial);
		if (h == l->all)
			free_all_holds(ls, l);
		else
			free_hold(ls, h);
	}
}

/* ---- granting ---- */

bool leases_add_holder(struct leases *ls, struct lease *l, uint64_t object)
{
	struct hold *h = find_hold(ls, l, object);

	if (l->all == NULL)
		l->all = new_hold(ls, l, OBJECT_ALL);
	if (l->all->until_ms != 0 ||
	    (h != NULL ? h->until_ms != 0 : l->pool->n_holds >= ls->holds_max))
		return false;
	if (h == NULL)
		h = new_hold(ls, l, object);
	h->serial = l->serial + 1;
	stop_aging(h);
	DL_APPEND2(l->pool->by_age, h, age_prev, age_next);
	l->pool->n_aging++;
	return true;
}

void leases_stamp(struct lease *l, struct wire_grant *grant)
{
	grant->epoch = l->epoch;
	grant->serial = ++l->serial;
}

/* ---- leases ---- */

static struct lease *find_session(const struct leases *ls, uint64_t session)
{
	struct lease *l;

	HASH_FIND(hh, ls->by_session, &session, sizeof(session), l);
	return l;
}

static void end_lease(struct leases *ls, struct lease *l)
{
	free_all_holds(ls, l);
	rfs_check(l->by_object == NULL && l->n_locks == 0);
	HASH_DEL(ls->by_session, l);
	client_unref(l->client);
	free(l);
	ls->progress++;
}

struct lease *leases_find(const struct leases *ls, const struct replica_client *c,
                          const struct wire_lease *report)
{
	struct lease *l = find_session(ls, report->session);

	return l != NULL && l->epoch == report->epoch && l->client == c ? l : NULL;
}

struct lease *leases_renew(struct leases *ls, struct replica_client *c,
                           const struct wire_lease *report, uint64_t lease_ms,
                           struct lease_delay *delay)
{
	struct lease *l = leases_find(ls, c, report);

	rfs_check(core_leads(ls->core));
	if (l == NULL && find_session(ls, report->session) != NULL)
		return NULL;
	if (l == NULL) {
		l = mem_zalloc(sizeof(*l));
		l->session = report->session;
		l->epoch = report->epoch;
		l->client = c;
		l->pool = delay != NULL ? &ls->of_readers : &ls->of_writers;
		l->delay = delay;
		/* The gap in the serial numbers makes the mount drop the objects of an ended
		 * lease. */
		l->serial = ++ls->leases_begun << 36;
		client_ref(c);
		HASH_ADD(hh, ls->by_session, session, sizeof(l->session), l);
	}
	l->until_ms = core_now_ms(ls->core) + with_margin_ms(lease_ms);
	wake_by(ls, l->until_ms);
	return l;
}

bool leases_exist(const struct leases *ls)
{
	return ls->by_session != NULL;
}

bool leases_session_has_one(const struct leases *ls, uint64_t session)
{
	return find_session(ls, session) != NULL;
}

/* ---- the leases of earlier leaders ---- */

static bool has_confirmed(const struct leases *ls, uint64_t session)
{
	struct confirmed *c;

	HASH_FIND(hh, ls->confirmed, &session, sizeof(session), c);
	return c != NULL;
}

static void add_confirmed(struct leases *ls, uint64_t session)
{
	struct confirmed *c;

	if (ls->others_ended || has_confirmed(ls, session) ||
	    HASH_COUNT(ls->confirmed) >= CONFIRMED_MAX)
		return;
	c = mem_zalloc(sizeof(*c));
	c->session = session;
	HASH_ADD(hh, ls->confirmed, session, sizeof(c->session), c);
}

static bool is_silent(const struct leases *ls, uint64_t session)
{
	return store_session_caches(core_store(ls->core), session) && !has_confirmed(ls, session);
}

struct roll_call {
	const struct leases *leases;
	bool is_complete;
};

static void check_session(void *ctx, uint64_t id, uint64_t timeout_ms)
{
	struct roll_call *call = ctx;
	const struct leases *ls = call->leases;

	(void)timeout_ms;
	call->is_complete = call->is_complete &&
	                    (!is_silent(ls, id) ||
	                     standby_mounts_lack_lease(&ls->standby_mounts, ls->core, id, ls->hold_ms));
}

bool leases_of_others_given_up(const struct leases *ls)
{
	struct roll_call call = {ls, .is_complete = true};

	store_each_session(core_store(ls->core), check_session, &call);
	return call.is_complete;
}

uint64_t leases_hold_ms(const struct leases *ls)
{
	return ls->hold_ms;
}

static void doubt_silent_session(void *ctx, uint64_t id, uint64_t timeout_ms)
{
	struct leases *ls = ctx;

	(void)timeout_ms;
	if (is_silent(ls, id))
		keepers_doubt(ls->keepers, id, 0, 0);
}

/* An earlier leader renewed a lease only after a quorum had confirmed its term. So the mount asked
 * for the renewal before this node was elected, and counts the lease from that moment. */
bool leases_of_others_ended(struct leases *ls)
{
	uint64_t ended_ms = core_led_since_ms(ls->core) + ls->hold_ms;

	rfs_check(core_leads(ls->core));
	if (ls->others_ended || !core_is_up_to_date(ls->core))
		return ls->others_ended;
	ls->others_ended = core_now_ms(ls->core) >= ended_ms || leases_of_others_given_up(ls);
	if (!ls->others_ended)
		wake_by(ls, ended_ms);
	if (ls->others_ended) {
		store_each_session(core_store(ls->core), doubt_silent_session, ls);
		keepers_begin(ls->keepers);
	}
	return ls->others_ended;
}

/* ---- reports of mounts ---- */

/* Free the holds of the objects that the mount reports as dropped. Keep a hold if the mount had
 * not yet received the last message about it: that message may grant the object again. */
static void forget_dropped(struct leases *ls, struct lease *l, const struct wire_lease *report)
{
	struct reader r = reader_of(report->dropped, report->dropped_len);

	for (unsigned i = 0; i < WIRE_DROPPED_MAX && reader_left(&r) >= sizeof(uint64_t); i++) {
		struct hold *h = find_hold(ls, l, reader_u64(&r));

		if (h != NULL && h != l->all && h->serial <= report->seen)
			free_hold(ls, h);
	}
}

bool leases_take_report(struct leases *ls, const struct wire_lease *report)
{
	struct lease *l;

	if (report->session == 0 || !core_leads(ls->core) ||
	    report->term != core_status(ls->core).term)
		return false;
	add_confirmed(ls, report->session);
	core_counts(ls->core)->leases.hits += report->hits;
	core_counts(ls->core)->leases.misses += report->misses;
	l = find_session(ls, report->session);
	if (l != NULL && l->epoch < report->epoch) {
		end_lease(ls, l);
	} else if (l != NULL && l->epoch == report->epoch) {
		end_revocations(ls, l, report->seen);
		forget_dropped(ls, l, report);
	}
	keepers_take_report(ls->keepers, report);
	return true;
}

/* ---- time ---- */

/* Make room in the pool before it is full, because a revocation takes time. */
static void make_room(struct leases *ls, const struct pool *p)
{
	while (p->n_aging > ls->holds_max - ls->holds_max / 4)
		revoke_hold(ls, p->by_age);
}

void leases_expire(struct leases *ls)
{
	uint64_t now = core_now_ms(ls->core);
	struct lease *l, *next;

	standby_mounts_work(&ls->standby_mounts, ls->core);
	make_room(ls, &ls->of_writers);
	make_room(ls, &ls->of_readers);
	if (now < ls->wake_ms)
		return;
	ls->wake_ms = UINT64_MAX;
	HASH_ITER (hh, ls->by_session, l, next) {
		end_revocations(ls, l, 0);
		/* The mount drops its locks when it sees the gap before its next lease. */
		if (l->until_ms <= now && l->n_locks > 0)
			keepers_doubt(ls->keepers, l->session, l->epoch, l->serial + 1);
		if (l->until_ms <= now)
			end_lease(ls, l);
		else
			wake_by(ls, l->revoked != NULL ? l->revoked->until_ms : l->until_ms);
	}
}

uint64_t leases_wake_ms(const struct leases *ls)
{
	return ls->wake_ms;
}

uint64_t leases_progress(const struct leases *ls)
{
	return ls->progress;
}

void leases_get_counts(const struct leases *ls, struct wire_lease_counts *out)
{
	out->leases = HASH_COUNT(ls->by_session);
	out->objects = ls->of_writers.n_aging + ls->of_readers.n_aging;
}

/* ---- the end ---- */

void leases_clear(struct leases *ls)
{
	struct confirmed *c, *next;

	while (ls->by_session != NULL)
		end_lease(ls, ls->by_session);
	HASH_ITER (hh, ls->confirmed, c, next) {
		HASH_DEL(ls->confirmed, c);
		free(c);
	}
	rfs_check(ls->objects == NULL);
	rfs_check(ls->of_writers.n_holds == 0 && ls->of_readers.n_holds == 0);
	ls->others_ended = false;
}
