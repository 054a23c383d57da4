/* An account says when its debt will be paid, so it needs no timer. The accounts are in the record m, and
 * all numbers here belong to the protocol version. */
#include "jobs.h"

#include <sys/param.h>
#include "../records/notes.h"
#include "../records/steady.h"

#define NS_PER_S       1000000000ull
#define FIRST_CHANGES  8u     /* so many changes of a job may use the reserve */
#define EARLY_CHANGES  64u    /* so many get a point each */
#define LONG_JOB       20000u /* later changes of quick files are as cheap as samples */
#define UNIT_BYTES     16384u /* a point costs one unit, and one more for so many bytes of images */
#define UNITS_MAX      64u
#define RESERVE_FACTOR 4u
#define YOUNG_SEQ_MAX  64u /* a session with fewer commands is probably no mount */

struct tariff {
	uint64_t unit_ns, units_max;
};
static const struct tariff of_job = {60 * NS_PER_S, 512}, of_host = {5 * NS_PER_S, 4096};

/* ---- accounts ---- */

/* Without TLS, hosts have no names. A mount then counts as a host, and all short sessions share one. */
static uint64_t host_id(uint64_t author, uint64_t session)
{
	return author != 0 ? ~author : ~(session << 20);
}

static uint64_t own_host_id(const struct store *s)
{
	return host_id(s->author, s->seq > YOUNG_SEQ_MAX ? s->session : 0);
}

static uint64_t needed_until_ns(const struct record_account *a)
{
	return a->id != 0 ? MAX(a->paid_ns, a->last_ns + SOURCE_PAUSE_NS) : 0;
}

static struct record_account *find_account(struct store *s, uint64_t id)
{
	for (size_t i = 0; i < RECORD_ACCOUNTS && s->past.accounts[i].id != 0; i++)
		if (s->past.accounts[i].id == id)
			return &s->past.accounts[i];
	return NULL;
}

/* A new account takes the first place that is free, or else that with the least debt. */
static struct record_account *open_account(struct store *s, uint64_t id, uint64_t now_ns)
{
	struct record_account *a = find_account(s, id), *all = s->past.accounts;

	if (a != NULL && a->last_ns <= now_ns)
		return a;
	if (a == NULL) {
		a = all;
		for (size_t i = 1; i < RECORD_ACCOUNTS && needed_until_ns(a) > now_ns; i++)
			if (needed_until_ns(&all[i]) < needed_until_ns(a))
				a = &all[i];
	}
	*a = (struct record_account){id, .last_ns = now_ns};
	return a;
}

static bool has_credit(struct store *s, uint64_t id, struct tariff t, uint64_t factor,
                       uint64_t now_ns)
{
	const struct record_account *a = find_account(s, id);

	return a == NULL || a->last_ns > now_ns ||
	       a->paid_ns < now_ns + factor * t.units_max * t.unit_ns;
}

static bool can_pay(struct store *s, uint64_t job, uint64_t host, bool uses_reserve,
                    uint64_t now_ns)
{
	const uint64_t factor = uses_reserve ? RESERVE_FACTOR : 1;

	return job != 0 && has_credit(s, job, of_job, factor, now_ns) &&
	       has_credit(s, host, of_host, factor, now_ns);
}

/* Others can cause points for an account that has no credit. That must not add to its debt for ever. */
static void charge_account(struct store *s, uint64_t id, struct tariff t, uint64_t units,
                           uint64_t now_ns)
{
	struct record_account *a = open_account(s, id, now_ns);

	a->paid_ns = MIN(MAX(a->paid_ns, now_ns) + units * t.unit_ns,
	                 now_ns + (RESERVE_FACTOR * t.units_max + UNITS_MAX) * t.unit_ns);
}

/* Returns the number of the job's earlier changes. */
static uint64_t count_change(struct store *s, uint64_t now_ns)
{
	struct record_account *a = open_account(s, s->source.job, now_ns);

	if (now_ns - a->last_ns >= SOURCE_PAUSE_NS)
		a->changes = 0;
	a->last_ns = now_ns;
	return a->changes++;
}

/* ---- points ---- */

struct job_points store_jobs_choose(struct store *s, const struct record_point *newest)
{
	const struct store_notes *notes = s->notes;
	const struct store_replaced *other = &notes->of_other_job;
	const uint64_t now_ns = (uint64_t)store_timer_ns(s), job = s->source.job,
	               host = own_host_id(s);
	const uint64_t number = job != 0 ? count_change(s, now_ns) : UINT64_MAX;
	const bool is_calm = notes->pace == PACE_CALM, is_slow = notes->pace > PACE_QUICK;
	const bool replaces_other = other->version > newest->stamp.index,
	           replaces_own = notes->own_version > newest->stamp.index;
	const bool pays = can_pay(s, job, host, is_calm && number < FIRST_CHANGES, now_ns);
	struct job_points points = {.after = pays && is_slow && number < EARLY_CHANGES};

	points.charges_replaced =
	        replaces_other && !points.after &&
	        can_pay(s, other->job, host_id(other->author, 0), is_calm, now_ns);
	points.before = points.after || points.charges_replaced ||
	                (pays && (replaces_other || (replaces_own && is_slow) ||
	                          (number == 0 && notes->pace != PACE_HOT)));
	points.is_precious =
	        job != 0 && (is_slow || (notes->pace == PACE_QUICK && number < LONG_JOB &&
	                                 (!replaces_other || number < FIRST_CHANGES)));
	return points;
}

void store_jobs_charge(struct store *s, const struct job_points *points, uint64_t bytes)
{
	const struct store_replaced *other = &s->notes->of_other_job;
	const uint64_t now_ns = (uint64_t)store_timer_ns(s),
	               units = MIN(1 + bytes / UNIT_BYTES, UNITS_MAX);

	if (s->source.job != 0) {
		charge_account(s, s->source.job, of_job, units, now_ns);
		charge_account(s, own_host_id(s), of_host, units, now_ns);
	}
	if (points->charges_replaced) {
		charge_account(s, other->job, of_job, units, now_ns);
		charge_account(s, host_id(other->author, 0), of_host, units, now_ns);
	}
}
