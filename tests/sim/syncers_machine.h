/* The shell of one agent, which runs in a fiber. The host can crash before and after each step, and its disk can fail or
 * be lost. Whenever no test runs, the directory and the service must have the same whole version, which has passed. */
#ifndef RFS_SIM_SYNCERS_MACHINE_H
#define RFS_SIM_SYNCERS_MACHINE_H

#include "../../src/sync/settings.h"
#include "host.h"
#include "syncers_model.h"

#define SYNCER_COPIES          3u
#define SYNCER_HEALTH_WAIT_MS  15u
#define SYNCER_HEALTH_FOR_MS   20u
#define SYNCER_HEALTH_EVERY_MS 200u

/* The caller sets the members up to `service`. */
struct syncer {
	struct sim_host *host;
	struct syncers_model *model;
	unsigned number, turns;
	uint64_t crash_permille;
	uint64_t machine; /* 0: it has no id */
	struct sim_service service;
	bool stays_down;

	struct synced_copy {
		uint64_t number; /* 0: this place is free */
		struct synced_files files;
		bool is_whole, has_passed, is_untested;
	} copies[SYNCER_COPIES];
	uint64_t shown;
	struct sync_report stored;
	bool shows_trial, has_tested;
	bool is_edited,
	        runs_edit; /* a person has changed the directory, and the service has loaded that */
	bool is_mixed;     /* a change of the directory was interrupted */

	/* For syncers_promises.h: */
	bool was_sick; /* at its last health check before the present test */
	bool is_exempt, has_no_answer;
	uint64_t falsely_ok_us;

	struct fiber *fiber;
	bool is_running, is_idle, is_dead, has_rebooted;
	bool is_stuck; /* the disk has refused the last switch */
	size_t unanswered;
	uint64_t wake_us, judged_us;
};

void syncer_boot(void *syncer);
/* Start the service with the files in its directory, as a person or a boot does. */
void syncer_start_service(struct syncer *m);
/* End the agent at once. The host starts again soon, unless it `stays_down`. */
void syncer_crash(struct syncer *m);
unsigned syncer_count_copies(const struct syncer *m);

#endif
