/* Remembers which mount caches which object, revokes objects, and ends leases. */
#include "leases.h"

#include <stdlib.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/hash.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../store/footprint.h"
#include "holdings.h"
#include "standby_mounts.h"
#include "unseen_grants.h"

/* A new leader remembers at most this many sessions that gave up their old leases. With more
 * sessions, the leader waits until the old leases expire. */
#define CONFIRMED_MAX 65536u
/* A lease that was not renewed in time stays in the table for this many lease periods. */
#define LAPSED_LEASES 10u

/* A revocation that the mount has not confirmed yet. */
struct revocation {
	struct held_object *object; /* NULL: OBJECT_ALL */
	uint64_t serial;
	uint64_t until_ms;   /* when the mount can no longer use the object */
	uint64_t awaited_ms; /* of a reader: since when a change waits for it; 0: none does */
	struct revocation *prev, *next;
};

/* Leases that share the limit `holds_max`, for their objects and for their revocations. */
struct pool {
	struct lease *leases;
	struct held_objects objects;
	uint64_t n_revocations;
};

struct lease {
	struct pool *pool;
	struct lease *prev, *next; /* in the pool */
	struct holdings holdings;  /* granted or being revoked */
	struct lease_delay *delay; /* NULL: the mount is no reader */
	uint64_t session, epoch;
	struct replica_client *client;
	uint64_t serial; /* of the last message to the mount */
	uint64_t until_ms;
	/* The mount cannot use its objects, but keeps them. No change waits for it. */
	bool has_lapsed;
	bool holds_all; /* a mount that holds any object also holds OBJECT_ALL */
	struct unseen_grants unseen;
	struct revocation *revocations; /* in the order of sending; none follows OBJECT_ALL */
	uint64_t n_locks;               /* among the holdings */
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
	struct pool of_writers, of_readers;
	uint64_t wake_ms; /* no lease or revocation ends before this time */
	uint64_t progress;
	uint64_t leases_begun, n_lapsed;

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

static bool is_lock(uint64_t object)
{
	return object_locked_ino(object) != 0;
}

static void remove_holding(struct leases *ls, struct lease *l, struct held_object *o)
{
	l->n_locks -= is_lock(o->number);
	ls->progress += holdings_remove(&l->holdings, &l->pool->objects, o);
}

/* ---- revoking ---- */

static void begin_delay(const struct leases *ls, const struct lease *l, struct revocation *r)
{
	if (l->delay == NULL || l->has_lapsed || r->awaited_ms != 0)
		return;
	r->awaited_ms = core_now_ms(ls->core);
	if (l->delay->n_awaited++ == 0)
		l->delay->since_ns = core_now_ns(ls->core);
}

static void end_delay(const struct leases *ls, struct lease_delay *d, const struct revocation *r)
{
	if (r->awaited_ms == 0)
		return;
	rfs_check(d->n_awaited > 0);
	d->longest_ms = max_u64(d->longest_ms, core_now_ms(ls->core) - r->awaited_ms);
	if (--d->n_awaited == 0)
		d->total_ns += core_now_ns(ls->core) - d->since_ns;
}

static bool is_all_revoked(const struct lease *l)
{
	return l->revocations != NULL && l->revocations->prev->object == NULL;
}

/* Ask the mount to drop `o`, or everything if `o` is NULL. The leader waits at most until the current end of the lease.
 * A later renewal does not extend this wait: the mount receives the revocation first, or notices from the renewal's
 * serial number that a message is missing. */
static void send_revocation(struct leases *ls, struct lease *l, struct held_object *o)
{
	const struct wire_revoke m = {l->epoch, ++l->serial, o != NULL ? o->number : OBJECT_ALL};
	struct revocation *r = mem_alloc(sizeof(*r));

	*r = (struct revocation){o, m.serial, .until_ms = l->until_ms};
	DL_APPEND(l->revocations, r);
	l->pool->n_revocations++;
	wake_by(ls, r->until_ms);
	core_counts(ls->core)->leases.revocations++;
	client_send(l->client, &(struct wire_message){.type = FRAME_REVOKE, .revoke = &m});
}

/* A change of thousands of files in a fleet would need millions of revocations. So above a limit, each mount gets a
 * single one, for everything. */
static void revoke_object(struct leases *ls, struct pool *p, struct held_object *o)
{
	uint32_t n_left = o->n_holders;

	held_objects_set_revoked(&p->objects, o);
	for (struct lease *l = p->leases; n_left > 0; l = l->next) {
		if (!holdings_have(&l->holdings, o))
			continue;
		n_left--;
		if (!is_all_revoked(l))
			send_revocation(ls, l, p->n_revocations < ls->holds_max ? o : NULL);
	}
}

/* The revocation that takes `o` from a holder. */
static struct revocation *find_revocation(const struct lease *l, const struct held_object *o)
{
	struct revocation *r = l->revocations->prev;

	while (r->object != o && r->object != NULL)
		r = r->prev;
	return r;
}

static bool revoke_in_pool(struct leases *ls, struct pool *p, uint64_t object)
{
	struct held_object *o = held_objects_find(&p->objects, object);

	if (o == NULL)
		return true;
	if (!o->is_revoked)
		revoke_object(ls, p, o);
	if (p == &ls->of_readers && !o->is_awaited)
		for (struct lease *l = p->leases; l != NULL; l = l->next)
			if (holdings_have(&l->holdings, o))
				begin_delay(ls, l, find_revocation(l, o));
	o->is_awaited = true;
	return false;
}

static bool revoke_everything(struct leases *ls)
{
	bool is_done = true;

	for (struct lease *l = ls->by_session; l != NULL; l = l->hh.next) {
		if (!l->holds_all)
			continue;
		if (!is_all_revoked(l))
			send_revocation(ls, l, NULL);
		begin_delay(ls, l, find_revocation(l, NULL));
		is_done = false;
	}
	return is_done;
}

bool leases_revoke(struct leases *ls, uint64_t object)
{
	bool is_done;

	if (object == OBJECT_ALL)
		return revoke_everything(ls);
	is_done = revoke_in_pool(ls, &ls->of_writers, object);
	return revoke_in_pool(ls, &ls->of_readers, object) && is_done;
}

static void free_revocation(struct leases *ls, struct lease *l, struct revocation *r)
{
	end_delay(ls, l->delay, r);
	DL_DELETE(l->revocations, r);
	l->pool->n_revocations--;
	free(r);
}

static void remove_all_holdings(struct leases *ls, struct lease *l)
{
	while (l->revocations != NULL)
		free_revocation(ls, l, l->revocations);
	ls->progress += holdings_clear(&l->holdings, &l->pool->objects) + l->holds_all;
	l->holds_all = false;
	l->n_locks = 0;
}

/* Forget the revoked objects that the mount has dropped, or can no longer use. */
static void end_revocations(struct leases *ls, struct lease *l, uint64_t seen)
{
	uint64_t now = core_now_ms(ls->core);
	struct revocation *r;

	while ((r = l->revocations) != NULL && (r->serial <= seen || r->until_ms <= now)) {
		struct held_object *o = r->object;
		bool ends_lock = o == NULL ? l->n_locks > 0 : is_lock(o->number);

		if (ends_lock && r->serial > seen)
			keepers_doubt(ls->keepers, l->session, l->epoch, r->serial);
		free_revocation(ls, l, r);
		if (o == NULL)
			remove_all_holdings(ls, l);
		else
			remove_holding(ls, l, o);
	}
}

/* ---- granting ---- */

bool leases_add_holder(struct leases *ls, struct lease *l, uint64_t object)
{
	struct held_objects *all = &l->pool->objects;
	const struct held_object *o = held_objects_find(all, object);

	if (l->has_lapsed || is_all_revoked(l) ||
	    (o != NULL ? o->is_revoked : held_objects_count(all) >= ls->holds_max))
		return false;
	if (holdings_add(&l->holdings, all, object))
		l->n_locks += is_lock(object);
	l->holds_all = true;
	unseen_grants_add(&l->unseen, object, l->serial + 1);
	return true;
}

bool leases_others_hold(const struct leases *ls, const struct lease *l, uint64_t object)
{
	const struct held_object *o = held_objects_find(&ls->of_writers.objects, object);

	return o != NULL && (o->n_holders > 1 || !holdings_have(&l->holdings, o));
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
	remove_all_holdings(ls, l);
	unseen_grants_free(&l->unseen);
	ls->n_lapsed -= l->has_lapsed;
	DL_DELETE(l->pool->leases, l);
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
		DL_APPEND(l->pool->leases, l);
		HASH_ADD(hh, ls->by_session, session, sizeof(l->session), l);
	}
	ls->n_lapsed -= l->has_lapsed;
	l->has_lapsed = false;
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
	const struct lease *l = find_session(ls, session);

	return l != NULL && !l->has_lapsed;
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

static void check_session(void *ctx, uint64_t id, uint64_t)
{
	struct roll_call *call = ctx;
	const struct leases *ls = call->leases;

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

static void doubt_silent_session(void *ctx, uint64_t id, uint64_t)
{
	struct leases *ls = ctx;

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

/* Forget the objects that the mount reports as dropped. Keep an object if a message that the mount had not received yet
 * may grant it again. A revoked object stays until its revocation ends. */
static void forget_dropped(struct leases *ls, struct lease *l, const struct wire_lease *report)
{
	struct reader r = reader_of(report->dropped, report->dropped_len);

	unseen_grants_confirm(&l->unseen, report->seen);
	for (unsigned i = 0; i < WIRE_DROPPED_MAX && reader_left(&r) >= sizeof(uint64_t); i++) {
		struct held_object *o = held_objects_find(&l->pool->objects, reader_u64(&r));

		if (o != NULL && !o->is_revoked && holdings_have(&l->holdings, o) &&
		    !unseen_grants_may_have(&l->unseen, o->number, report->seen))
			remove_holding(ls, l, o);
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
static void make_room(struct leases *ls, struct pool *p)
{
	while (p->objects.n_aging > ls->holds_max - ls->holds_max / 4)
		revoke_object(ls, p, p->objects.by_age);
}

/* The time of `l` is over. A late renewal shall not cost the mount its cache, because a whole fleet would read its files
 * again after each stall of the leader. So the lease only lapses, and the leader keeps sending revocations. */
static void lapse_or_end(struct leases *ls, struct lease *l)
{
	const uint64_t end_ms = l->until_ms + LAPSED_LEASES * ls->hold_ms;

	/* The mount drops its locks when it sees the gap before its next lease. */
	if (l->n_locks > 0)
		keepers_doubt(ls->keepers, l->session, l->epoch, l->serial + 1);
	if (l->n_locks > 0 || !client_is_connected(l->client) || end_ms <= core_now_ms(ls->core)) {
		end_lease(ls, l);
		return;
	}
	ls->progress += !l->has_lapsed;
	ls->n_lapsed += !l->has_lapsed;
	l->has_lapsed = true;
	wake_by(ls, end_ms);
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
		if (l->until_ms <= now)
			lapse_or_end(ls, l);
		else
			wake_by(ls, l->revocations != NULL ? l->revocations->until_ms : l->until_ms);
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
	out->leases = HASH_COUNT(ls->by_session) - ls->n_lapsed;
	out->objects = ls->of_writers.objects.n_holdings + ls->of_readers.objects.n_holdings;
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
	held_objects_free(&ls->of_writers.objects);
	held_objects_free(&ls->of_readers.objects);
	ls->others_ended = false;
}
