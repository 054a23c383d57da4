/* Delays each change until no mount can answer a read with the state before it. */
#include "gate.h"

#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/hash.h"
#include "../../base/mem.h"

#define SCATTER 0x9e3779b97f4a7c15ull /* 2^64 divided by the golden ratio, for hashing */

/* An object in the footprints of changes that are not applied yet. */
struct pin {
	uint64_t object;
	unsigned users, touching;
	unsigned proposed; /* admitted changes that touch the object */
	/* For each enum footprint_use: the last pass over the waiting changes in which one of them
	 * made that use of the object. */
	uint64_t waited_in[2];
	UT_hash_handle hh;
};

/* A hash slot that records which session changed an object recently. A colliding object may
 * overwrite the slot, which affects speed but not correctness. */
struct recent {
	uint64_t object;
	uint64_t session;         /* of the last change */
	uint64_t until_ms;        /* until then, other sessions may not cache the object */
	uint64_t others_until_ms; /* until then, even `session` may not cache the object */
};

struct gate {
	struct core *core;
	struct leases *leases;
	struct keepers *keepers;
	struct pin *pins;
	uint64_t unexamined; /* number of such tickets */
	bool is_open;        /* the leases of earlier leaders have ended */
	uint64_t pass;
	uint64_t waited_in; /* the last pass in which a change had to wait */
	uint64_t awaited_keeper_in; /* the last pass in which a change had to wait for a lock's keeper */
	bool has_news;
	uint64_t progress; /* count_progress() at the beginning of the pass */
	size_t n_recent;
	struct recent *recent;
};

struct gate *gate_new(struct core *core, struct leases *leases, struct keepers *keepers)
{
	struct gate *g = mem_zalloc(sizeof(*g));

	g->core = core;
	g->leases = leases;
	g->keepers = keepers;
	g->pass = 1;
	g->n_recent = core_opts(core)->lease_holds_max / 16 + 1;
	g->recent = mem_calloc(g->n_recent, sizeof(*g->recent));
	return g;
}

void gate_free(struct gate *g)
{
	rfs_check(g->pins == NULL && g->unexamined == 0);
	free(g->recent);
	free(g);
}

/* Returns a pseudo object id for a session and a file; with `ino` 0, for the session itself. No
 * mount caches such an object. The id only keeps the changes that share it in order. */
static uint64_t object_of_session(uint64_t session, uint64_t ino)
{
	return 3ull << 62 | (session * SCATTER + ino) * SCATTER >> 3;
}

/* ---- pins ---- */

static struct pin *find_pin(const struct gate *g, uint64_t object)
{
	struct pin *p;

	HASH_FIND(hh, g->pins, &object, sizeof(object), p);
	return p;
}

static void pin_all(struct gate *g, const struct footprint *f)
{
	for (size_t i = 0; i < f->n; i++) {
		struct pin *p = find_pin(g, f->items[i].object);

		if (p == NULL) {
			p = mem_zalloc(sizeof(*p));
			p->object = f->items[i].object;
			HASH_ADD(hh, g->pins, object, sizeof(p->object), p);
		}
		p->users++;
		p->touching += f->items[i].use == FOOTPRINT_TOUCHES;
	}
}

static void unpin_all(struct gate *g, const struct gate_ticket *t)
{
	for (size_t i = 0; i < t->footprint.n; i++) {
		struct pin *p = find_pin(g, t->footprint.items[i].object);
		bool touches = t->footprint.items[i].use == FOOTPRINT_TOUCHES;

		rfs_check(p != NULL && p->users > 0);
		rfs_check(!touches || (p->touching > 0 && (!t->admitted || p->proposed > 0)));
		p->touching -= touches;
		if (touches && t->admitted && --p->proposed == 0 &&
		    (p->waited_in[FOOTPRINT_DEPENDS] == g->pass || p->object == OBJECT_ALL))
			g->has_news = true;
		if (--p->users > 0)
			continue;
		HASH_DEL(g->pins, p);
		free(p);
	}
}

static bool is_touched(const struct gate *g, uint64_t object)
{
	const struct pin *p = find_pin(g, object);

	return p != NULL && p->touching > 0;
}

bool gate_is_pinned(const struct gate *g, uint64_t object)
{
	return g->unexamined > 0 || is_touched(g, object) || is_touched(g, OBJECT_ALL);
}

bool gate_session_is_ending(const struct gate *g, uint64_t session)
{
	return is_touched(g, object_of_session(session, 0));
}

/* ---- contention ---- */

static struct recent *find_recent(const struct gate *g, uint64_t object)
{
	return &g->recent[(object * SCATTER >> 32) % g->n_recent];
}

static void note_change(struct gate *g, uint64_t object, uint64_t session)
{
	struct recent *r = find_recent(g, object);

	if (r->object != object)
		*r = (struct recent){.object = object};
	else if (r->session != session)
		r->others_until_ms = r->until_ms;
	r->session = session;
	r->until_ms = core_now_ms(g->core) + core_opts(g->core)->lease_quiet_ms;
}

void gate_note_contention(struct gate *g, uint64_t object)
{
	note_change(g, object, 0);
}

bool gate_is_contended(const struct gate *g, uint64_t object, uint64_t session)
{
	const struct recent *r = find_recent(g, object);

	return r->object == object &&
	       core_now_ms(g->core) < (r->session == session ? r->others_until_ms : r->until_ms);
}

/* ---- admitting ---- */

/* The session that the change ends; 0: none. */
static uint64_t ended_session(const struct gate_ticket *t, const struct fs_op *op)
{
	if (op->kind == FS_OP_SESSION_EXPIRE)
		return op->session;
	return op->kind == FS_OP_SESSION_CLOSE ? t->session : 0;
}

static void compute_footprint(struct gate *g, struct gate_ticket *t, const struct fs_op *op)
{
	uint64_t ino = op->ino != 0 ? op->ino : op->entry.keep_ino;
	struct footprint *f = &t->footprint;

	unpin_all(g, t);
	f->n = 0;
	store_add_footprint(core_store(g->core), t->session, op, f);
	if (ino != 0)
		footprint_add(f, object_of_session(t->session, ino), FOOTPRINT_TOUCHES);
	if (ended_session(t, op) != 0)
		footprint_add(f, object_of_session(ended_session(t, op), 0), FOOTPRINT_TOUCHES);
	pin_all(g, f);
}

/* Whether an entry that is not applied yet may alter the object. */
static bool is_being_changed(const struct gate *g, const struct pin *p)
{
	const struct pin *all = find_pin(g, OBJECT_ALL);

	return p->proposed > 0 || g->unexamined > 0 || (all != NULL && all->proposed > 0);
}

/* Revoke what the change touches. Returns true if it has to wait for no mount and no other
 * change.
 *
 * A request for a lock may wait until the session of its keeper ends, and other changes queue
 * behind that request. So the expiry of a session overtakes them, or all would wait for ever. */
static bool clear_way(struct gate *g, const struct gate_ticket *t, const struct fs_op *op)
{
	const bool overtakes = op->kind == FS_OP_SESSION_EXPIRE && g->awaited_keeper_in == g->pass;
	bool clear = !leases_session_has_one(g->leases, ended_session(t, op));

	for (size_t i = 0; i < t->footprint.n; i++) {
		const struct footprint_item *item = &t->footprint.items[i];
		const struct pin *p = find_pin(g, item->object);

		if (item->use == FOOTPRINT_DEPENDS)
			clear &= !is_being_changed(g, p);
		else
			clear &= leases_revoke(g->leases, item->object) &&
			         (overtakes || p->waited_in[FOOTPRINT_DEPENDS] != g->pass);
		clear &= overtakes || p->waited_in[FOOTPRINT_TOUCHES] != g->pass;
	}
	return clear;
}

/* A mount may have to claim a lock before it confirms, and the claim must precede the change. */
static bool awaits_only_mounts(const struct gate *g, const struct gate_ticket *t,
                               const struct fs_op *op)
{
	for (size_t i = 0; i < t->footprint.n; i++) {
		const struct footprint_item *item = &t->footprint.items[i];
		const struct pin *p = find_pin(g, item->object);

		if (item->object == OBJECT_ALL || object_locked_ino(item->object) != 0 || object_is_of_ranges(item->object) ||
		    p->waited_in[FOOTPRINT_TOUCHES] == g->pass ||
		    (item->use == FOOTPRINT_DEPENDS ? is_being_changed(g, p)
		                                    : p->waited_in[FOOTPRINT_DEPENDS] == g->pass))
			return false;
	}
	return ended_session(t, op) == 0;
}

/* Whether no mount may still hold a lock that the change would take or break. */
static bool keepers_agree(struct gate *g, const struct gate_ticket *t, const struct fs_op *op)
{
	for (size_t i = 0; keepers_have_doubts(g->keepers) && i < t->footprint.n; i++) {
		uint64_t ino = object_locked_ino(t->footprint.items[i].object);

		if (ino != 0 && !keepers_allow(g->keepers, t->session, op->kind, ino)) {
			g->awaited_keeper_in = g->pass;
			return false;
		}
	}
	return true;
}

static void record_outcome(struct gate *g, const struct gate_ticket *t)
{
	for (size_t i = 0; i < t->footprint.n; i++) {
		const struct footprint_item *item = &t->footprint.items[i];
		struct pin *p = find_pin(g, item->object);

		if (!t->admitted) {
			p->waited_in[item->use] = g->pass;
		} else if (item->use == FOOTPRINT_TOUCHES) {
			p->proposed++;
			note_change(g, item->object, t->session);
		}
	}
}

bool gate_admit(struct gate *g, struct gate_ticket *t, const struct fs_op *op)
{
	rfs_check(!t->admitted);
	/* Admit a claim (a request to log a lock that a mount has granted locally) at once. Waiting
	 * could deadlock: the mount confirms a revocation or a new leader only after its claims are
	 * answered. A reservation stands for a claim. */
	if (object_op_is_claim(op) || op->kind == FS_OP_LOCK_RESERVE)
		return t->admitted = true;
	if (!g->is_open)
		return false;
	/* The same holds for a cover. It waits only if it arrives so late that others may grant shared locks. */
	if (object_op_takes_cover(op) && leases_revoke(g->leases, object_of_shared_ranges(op->ino))) {
		compute_footprint(g, t, op);
		t->admitted = true;
		record_outcome(g, t);
		return true;
	}
	if (!leases_exist(g->leases) && g->waited_in != g->pass && t->footprint.n == 0 &&
	    ended_session(t, op) == 0 && !keepers_have_doubts(g->keepers)) {
		g->unexamined++;
		return t->admitted = t->unexamined = true;
	}
	/* Names may have changed while the change has waited, so its footprint is computed
	 * again. */
	if (t->footprint.n == 0 || clear_way(g, t, op)) {
		compute_footprint(g, t, op);
		t->admitted = clear_way(g, t, op);
		t->awaits_only_mounts = !t->admitted && awaits_only_mounts(g, t, op);
	}
	t->admitted = t->admitted && keepers_agree(g, t, op);
	if (!t->admitted)
		g->waited_in = g->pass;
	record_outcome(g, t);
	return t->admitted;
}

static uint64_t count_progress(const struct gate *g)
{
	return leases_progress(g->leases) + keepers_progress(g->keepers);
}

bool gate_has_news(struct gate *g)
{
	if (!core_leads(g->core))
		return false;
	if (!g->is_open)
		return leases_of_others_ended(g->leases);
	return g->waited_in == g->pass && (g->has_news || g->progress != count_progress(g));
}

void gate_begin_pass(struct gate *g)
{
	rfs_check(core_leads(g->core));
	g->is_open = true;
	g->pass++;
	g->has_news = false;
	g->progress = count_progress(g);
}

bool gate_is_open(const struct gate *g)
{
	return g->is_open;
}

void gate_close(struct gate *g)
{
	g->is_open = false;
}

void gate_release(struct gate *g, struct gate_ticket *t)
{
	rfs_check(!t->unexamined || g->unexamined > 0);
	unpin_all(g, t);
	if (t->unexamined && --g->unexamined == 0)
		g->has_news = true;
}
