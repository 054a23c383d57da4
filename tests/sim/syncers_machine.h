/* The shell of one agent, which runs in a fiber. The host can crash before and after each step, and its disk can fail or
 * be lost. Whenever no test runs, the directory and the service must have the same whole version, which has passed. */
#ifndef RFS_SIM_SYNCERS_MACHINE_H
#define RFS_SIM_SYNCERS_MACHINE_H

#include "../../src/sync/settings.h"
#include "host.h"
#include "syncers_model.h"

#define SYNCER_COPIES 3u

/* The caller sets the members up to `crash_permille`. */
struct syncer {
	struct sim_host *host;
	struct syncers_model *model;
	unsigned number, turns;
	uint64_t crash_permille;
	bool stays_down;

	struct synced_copy {
		uint64_t number; /* 0: this place is free */
		struct synced_files files;
		bool is_whole, has_passed;
	} copies[SYNCER_COPIES];
	uint64_t shown;
	struct sync_report stored;
	struct synced_files loaded; /* by the service */

	struct fiber *fiber;
	bool is_running, is_idle, is_dead, has_rebooted;
	bool is_stuck; /* the disk has refused the last switch */
	size_t unanswered;
	uint64_t wake_us;
};

void syncer_boot(void *syncer);
/* End the agent at once. The host starts again soon, unless it `stays_down`. */
void syncer_crash(struct syncer *m);
unsigned syncer_count_copies(const struct syncer *m);

#endif
