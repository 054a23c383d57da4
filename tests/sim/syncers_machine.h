/* Simulates the host of one sync agent (struct sync_shell). The agent runs in a fiber. The host can crash before and
 * after each step, and its disk can fail or be lost. Checks that, outside a test, the local directory and the service
 * have the same complete version, and that this version passed its test. */
#ifndef RFS_SIM_SYNCERS_MACHINE_H
#define RFS_SIM_SYNCERS_MACHINE_H

#include "../../src/sync/settings.h"
#include "host.h"
#include "syncers_model.h"

#define SYNCER_COPIES          3u
#define SYNCER_HEALTH_WAIT_MS  15u
#define SYNCER_HEALTH_FOR_MS   20u
#define SYNCER_HEALTH_EVERY_MS 200u

/* One host with its agent. The caller initializes the fields from `host` to `service`. */
struct syncer {
	struct sim_host *host;
	struct syncers_model *model;
	unsigned number, turns;
	uint64_t crash_permille;
	uint64_t machine; /* the machine id; 0: the host has none */
	struct sim_service service;
	bool stays_down;

	struct synced_copy {
		uint64_t number; /* 0: this array element is unused */
		struct synced_files files;
		bool is_whole, has_passed, is_untested;
	} copies[SYNCER_COPIES];
	uint64_t shown;
	struct sync_report stored;
	bool shows_trial, has_tested;
	/* An administrator edited the local directory; the service loaded that edit. */
	bool is_edited, runs_edit;
	bool is_mixed; /* a switch to another version was interrupted, so the files may be mixed */

	/* For syncers_promises.h: */
	bool was_sick; /* the service failed its last health check before the current test */
	bool is_exempt, has_no_answer;
	bool is_reserved;  /* the agent is still checking the result of a reload */
	bool is_in_doubt;  /* the sick service got untested files, and has not worked since */
	bool is_disturbed; /* a reload of the working service has not returned yet */
	bool is_revoking;  /* the agent rolls back a version that failed after its test */
	uint64_t falsely_ok_us;

	struct fiber *fiber;
	bool is_running, is_idle, is_dead, has_rebooted;
	bool is_stuck; /* the last switch to another version failed with a disk error */
	struct cluster cluster;
	bool lists_slowly;
	size_t unanswered;          /* requests of the current round trip */
	enum fs_op_kind first_kind; /* of its first request */
	uint64_t asked_us;          /* when the agent began to wait for it */
	uint64_t wake_us, judged_us;
};

void syncer_boot(void *syncer);
/* Start the service with the files in the local directory, as an administrator or a reboot would. */
void syncer_start_service(struct syncer *m);
/* Kill the agent immediately. The host restarts soon, unless `stays_down` is set. */
void syncer_crash(struct syncer *m);
unsigned syncer_count_copies(const struct syncer *m);

#endif
