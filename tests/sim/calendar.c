/* Simulates faults and events that are related to time: long pauses, wrong system times, and the upgrade to a new
 * release. */
#include "certs.h"
#include "editors.h"
#include "node.h"
#include "rollbacks.h"

#define PICK(s, array) (array)[rng_below(&(s)->rng, sizeof(array) / sizeof((array)[0]))]
#define US_PER_S       1000000
/* The system time at which a run with the fault `wrong_date` begins. Other runs begin in 1970. */
#define FIRST_DATE_S 1800000000

void calendar_pass_time(struct sim *s, uint64_t us)
{
	sim_trace(s, "%llu s pass", ull(us / US_PER_S));
	s->skipped_us += us;
	for (unsigned i = 0; i < s->plan.nodes; i++)
		node_set_clock(&s->nodes[i], us, s->nodes[i].clock.rate);
	for (struct sim_host *h = s->hosts; h != NULL; h = h->next)
		host_jump(h, us);
	certs_note_skipped(s, (int64_t)(us / US_PER_S));
}

static void pause_all(struct sim *s)
{
	static const uint64_t short_s[] = {3, 3, 70, 70, 70, 1500, 5000},
	                      long_s[] = {DAY_S / 2, DAY_S + 4000, 2 * DAY_S, 31 * DAY_S};
	const uint64_t seconds = rng_permille(&s->rng, 200) ? PICK(s, long_s) : PICK(s, short_s);

	calendar_pass_time(s, US_PER_S * seconds);
	editors_note_pause(s);
}

/* Returns the error of the system time of `v` while that time is wrong, in seconds. A positive error means that the
 * clock is ahead. */
static int64_t date_error_s(const struct sim_node *v)
{
	static const int64_t errors_s[] = {1000 * DAY_S,  -FIRST_DATE_S, 1000 * DAY_S,
	                                   10000 * DAY_S, -3 * DAY_S,    -100 * DAY_S};

	return errors_s[(v->sim->seed + v->id) % (sizeof(errors_s) / sizeof(*errors_s))];
}

int64_t calendar_set_first_date(struct sim *s)
{
	const int64_t date_s = s->plan.wrong_date != 0 ? FIRST_DATE_S : 0;

	for (unsigned i = 0; i < s->plan.nodes; i++)
		s->nodes[i].clock.date_us += date_s * US_PER_S;
	return date_s;
}

int64_t calendar_right_date_us(const struct sim_node *v)
{
	return (int64_t)node_date_us(v) -
	       (v->clock.has_wrong_date ? date_error_s(v) * US_PER_S : 0);
}

static void set_date(struct sim_node *v, bool is_wrong)
{
	if (v->clock.has_wrong_date == is_wrong)
		return;
	v->clock.has_wrong_date = is_wrong;
	v->clock.date_us += date_error_s(v) * (is_wrong ? US_PER_S : -US_PER_S);
	sim_trace(v->sim, "node %u: its date is %s", v->at + 1,
	          !is_wrong             ? "right again"
	          : date_error_s(v) > 0 ? "years ahead"
	                                : "behind");
}

/* ---- the upgrade ---- */

bool calendar_has_old_release(const struct sim *s)
{
	return s->plan.upgrade_us != 0 &&
	       (s->now_us < s->began_us || s->now_us - s->began_us < s->plan.upgrade_us);
}

/* Upgrade one node that still runs the old release, by restarting it. */
static void upgrade_a_node(struct sim *s)
{
	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		if (!v->up || !v->is_old)
			continue;
		sim_note_fault(s, &s->plan.upgrade_us);
		node_crash(v, END_KILL);
		sim_post(s, 1000, SIM_RESTART, v->at);
		return;
	}
}

static void turn_page(void *sim)
{
	struct sim *s = sim;
	struct sim_node *chosen = &s->nodes[rng_below(&s->rng, s->plan.nodes)];

	sim_after(s, rng_between(&s->rng, 10000, 300000), turn_page, s);
	if (!calendar_has_old_release(s) && (s->calm || !rollbacks_pauses_faults(s)))
		upgrade_a_node(s);
	if (sim_strikes(s, &s->plan.long_pause))
		pause_all(s);
	if (sim_strikes(s, &s->plan.wrong_date))
		set_date(chosen, !chosen->clock.has_wrong_date);
	for (unsigned i = 0; s->calm && i < s->plan.nodes; i++)
		set_date(&s->nodes[i], false);
}

void calendar_start(struct sim *s)
{
	if (s->plan.upgrade_us + s->plan.long_pause + s->plan.wrong_date != 0)
		sim_after(s, 1, turn_page, s);
}
