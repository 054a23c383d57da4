/* Determines whether the service currently works, from the state of its systemd unit and from the user's health
 * check. */
#ifndef RFS_SYNC_HEALTH_H
#define RFS_SYNC_HEALTH_H

#include "local.h"

struct sync_finding {
	enum sync_service service;
	struct rfs_err why; /* set if the service does not work */
};

/* The conditions that the service must meet in sync_health_examine(). If wait_ms and for_ms are both 0, the service is
 * checked only once. */
struct sync_exam {
	enum sync_purpose purpose;
	uint64_t wait_ms; /* how long to wait for the service to start working */
	uint64_t for_ms;  /* after that, the service must work for this long */
};

static inline bool sync_service_works(enum sync_service service)
{
	return service == SYNC_SERVICE_RUNS || service == SYNC_SERVICE_IS_UNKNOWN;
}

static inline bool sync_unit_is_down(enum sync_service service)
{
	return service == SYNC_SERVICE_IS_STOPPED || service == SYNC_SERVICE_HAS_EXITED ||
	       service == SYNC_SERVICE_HAS_FAILED;
}

/* Run the command that the user configured for `step`: --check, --exec or --health. If `purpose` is SYNC_FOR_TRIAL, the
 * command runs for the version under test. Otherwise it runs for the last version that passed on this host. */
[[nodiscard]] int sync_run_step(const struct sync_local *l, enum sync_step step,
                                enum sync_purpose purpose, struct rfs_err *err);
struct sync_finding sync_health_examine(const struct sync_local *l, struct sync_exam exam);
/* Check the service. If the check fails quickly, repeat it once to confirm the failure. */
struct sync_finding sync_health_confirm(const struct sync_local *l, enum sync_purpose purpose);
/* Returns the pause before the next health check. `age_ms` is the time since the service was last reloaded or its
 * health changed. `check_ms` is the duration of the last check. */
uint64_t sync_health_pause_ms(const struct sync_settings *s, uint64_t age_ms, uint64_t check_ms);
/* Record that a new version made the service fail after the service had worked for `age_ms`. If the rollback leaves
 * some damage, that damage could take equally long to show. So this function raises l->probation_ms, the period in
 * which another failure is still blamed on that version. */
void sync_health_note_late_failure(struct sync_local *l, uint64_t age_ms);
enum sync_event sync_event_of(enum sync_service service);
/* Move the host to its next phase. If that changes its health, record `symptom` in l->report, and log it. */
void sync_health_note(struct sync_local *l, enum sync_event event, const char *symptom);

#endif
