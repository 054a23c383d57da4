/* Decides when a node checks its store, and how fast. */
#include "checking.h"

#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../store/check.h"

/* At the start, a node checks this much of its store before it serves clients. That is about 40,000 small files. */
#define FIRST_STEP_BYTES (32u << 20)
/* The pause after each step of a check, as a multiple of the step's duration. BUSY_PAUSES applies if entries were
 * applied meanwhile, and IDLE_PAUSES otherwise. The pause has a limit, because an unfinished check keeps old database
 * files on the disk. */
#define BUSY_PAUSES  50u
#define IDLE_PAUSES  3u
#define PAUSE_MS_MAX 500u
#define RETRY_MS     100u   /* if a check cannot begin, try again after this time */
#define PASSED_MS    60000u /* the result of a demanded check counts for this long */

enum demand {
	DEMAND_NONE,
	DEMAND_NEW, /* a check that is in progress began too early */
	DEMAND_RUNNING,
	DEMAND_PASSED,
};

struct checking {
	struct replica_job job; /* runs one step of the check in the background */
	struct core *core;

	struct store_check *check; /* NULL if no check is in progress */
	bool is_in_step;
	uint64_t due_ms; /* when the next step may begin */
	uint64_t began_ms, step_began_ns;
	raft_index applied; /* the store's applied index when the last step ended */
	uint64_t good_s;    /* when a check last found no damage, in seconds since 1970 */
	int rc;             /* result of the last step; 1: the check is not finished */
	struct rfs_err err;
	uint64_t steps;

	enum demand demand;
	uint64_t passed_ms;
	raft_index passed_conf; /* the index of the configuration at that time */
};

struct checking *checking_new(struct core *core)
{
	struct checking *ck = mem_zalloc(sizeof(*ck));

	ck->core = core;
	return ck;
}

static bool is_enabled(const struct checking *ck)
{
	return core_opts(ck->core)->check_interval_ms != 0;
}

static bool open_check(struct checking *ck)
{
	rfs_check(ck->check == NULL);
	ck->check = store_check_open(core_store(ck->core));
	if (ck->check == NULL)
		return false;
	core_hold_store(ck->core);
	ck->began_ms = core_now_ms(ck->core);
	ck->steps = 0;
	return true;
}

static void close_check(struct checking *ck)
{
	rfs_check(!ck->is_in_step);
	if (ck->check == NULL)
		return;
	store_check_close(ck->check);
	core_release_store(ck->core);
	ck->check = NULL;
}

void checking_free(struct checking *ck)
{
	close_check(ck);
	free(ck);
}

static void finish_check(struct checking *ck)
{
	rfs_check(ck->check != NULL && ck->rc != 1);
	close_check(ck);
	ck->due_ms = core_now_ms(ck->core) + core_opts(ck->core)->check_interval_ms;
	if (ck->rc == 0) {
		ck->good_s = (uint64_t)core_date_s(ck->core);
		if (ck->demand == DEMAND_RUNNING) {
			ck->demand = DEMAND_PASSED;
			ck->passed_ms = core_now_ms(ck->core);
			ck->passed_conf = core_status(ck->core).conf_index;
		}
		return;
	}
	ck->demand = DEMAND_NONE;
	ck->err.code = RFS_ECORRUPT; /* a read error counts as damage too */
	core_fail_store(ck->core, &ck->err);
}

void checking_begin(struct checking *ck)
{
	struct store *store = core_store(ck->core);
	struct rfs_err err;

	if (!is_enabled(ck) || !open_check(ck))
		return;
	ck->rc = store_check_continue(
	        ck->check, store_has_damage_mark(store) ? UINT64_MAX : FIRST_STEP_BYTES, &ck->err);
	if (ck->rc != 1)
		finish_check(ck);
	if (ck->rc == 0 && store_set_damage_mark(store, false, &err) != 0)
		log_warn("%s", err.msg);
}

void checking_repeat_soon(struct checking *ck)
{
	ck->due_ms = 0;
}

/* ---- checks on demand ---- */

bool checking_is_urgent(const struct checking *ck)
{
	return ck->demand == DEMAND_NEW || ck->demand == DEMAND_RUNNING;
}

bool checking_has_passed(const struct checking *ck)
{
	return ck->demand == DEMAND_PASSED && core_now_ms(ck->core) - ck->passed_ms < PASSED_MS &&
	       core_status(ck->core).conf_index == ck->passed_conf;
}

bool checking_demand(struct checking *ck)
{
	if (!is_enabled(ck) || checking_has_passed(ck))
		return true;
	if (!checking_is_urgent(ck))
		ck->demand = DEMAND_NEW;
	return false;
}

uint64_t checking_count_steps(const struct checking *ck)
{
	return ck->steps;
}

/* ---- steps ---- */

static void read_records(struct replica_job *job)
{
	struct checking *ck = (struct checking *)job;

	ck->rc = store_check_continue(ck->check, core_opts(ck->core)->check_step_bytes, &ck->err);
}

static void on_records_read(struct replica_job *job)
{
	struct checking *ck = (struct checking *)job;
	const uint64_t pauses = core_applied(ck->core) != ck->applied ? BUSY_PAUSES : IDLE_PAUSES;
	const uint64_t pause_ms = (core_now_ns(ck->core) - ck->step_began_ns) * pauses / 1000000;

	rfs_check(ck->is_in_step && ck->check != NULL);
	ck->is_in_step = false;
	ck->steps++;
	ck->applied = core_applied(ck->core);
	ck->due_ms = core_now_ms(ck->core) + min_u64(pause_ms, PAUSE_MS_MAX);
	if (ck->rc == 0)
		log_info("checked the store in %llu ms: it is intact",
		         ull(core_now_ms(ck->core) - ck->began_ms));
	if (ck->rc != 1)
		finish_check(ck);
}

void checking_work(struct checking *ck, bool must_yield)
{
	const uint64_t now = core_now_ms(ck->core);

	if (ck->is_in_step)
		return;
	if (must_yield || ck->demand == DEMAND_NEW)
		close_check(ck);
	if (ck->demand == DEMAND_NEW)
		ck->demand = DEMAND_RUNNING;
	if (now < checking_wake_ms(ck) && !checking_is_urgent(ck))
		return;
	if (must_yield || (ck->check == NULL && !open_check(ck))) {
		ck->due_ms = now + RETRY_MS;
		return;
	}
	ck->is_in_step = true;
	ck->step_began_ns = core_now_ns(ck->core);
	/* If the background job is cancelled before it runs, `rc` stays 1, which means "not finished". */
	ck->rc = 1;
	core_start_job(ck->core, &ck->job, REPLICA_JOB_READ, read_records, on_records_read);
}

uint64_t checking_wake_ms(const struct checking *ck)
{
	return ck->is_in_step || !is_enabled(ck) ? UINT64_MAX : ck->due_ms;
}

uint64_t checking_last_good_s(const struct checking *ck)
{
	return ck->good_s;
}
