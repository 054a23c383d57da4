/* Finds out whether the service works now, from its unit and from the user's health check. */
#ifndef RFS_SYNC_HEALTH_H
#define RFS_SYNC_HEALTH_H

#include "local.h"

struct sync_finding {
	enum sync_service service;
	struct rfs_err why; /* unless it works */
};

/* What to demand of the service. With both times 0, it is checked once. */
struct sync_exam {
	enum sync_purpose purpose;
	uint64_t wait_ms; /* it may fail for this long at first */
	uint64_t for_ms;  /* then it must work for this long */
};

static inline bool sync_service_works(enum sync_service service)
{
	return service == SYNC_SERVICE_RUNS || service == SYNC_SERVICE_IS_UNKNOWN;
}

static inline bool sync_unit_is_down(enum sync_service service)
{
	return service == SYNC_SERVICE_IS_STOPPED || service == SYNC_SERVICE_HAS_FAILED;
}

/* Run a command for the version under test if `purpose` is SYNC_FOR_TRIAL, and otherwise for the good one. */
int sync_run_step(const struct sync_local *l, enum sync_step step, enum sync_purpose purpose,
                  struct rfs_err *err);
struct sync_finding sync_health_examine(const struct sync_local *l, struct sync_exam exam);
/* Check once, and once more after a quick failure. */
struct sync_finding sync_health_confirm(const struct sync_local *l, enum sync_purpose purpose);
/* The pause before the next check of a service that has been unchanged for `age_ms`, if the last one took `check_ms`. */
uint64_t sync_health_pause_ms(const struct sync_settings *s, uint64_t age_ms, uint64_t check_ms);
/* The service has failed after working for `age_ms`. If the damage outlasts the rollback, it may take as long to show again. */
void sync_health_note_late_failure(struct sync_local *l, uint64_t age_ms);
/* The state that a finding leads to, if no change is to blame. A broken service stays broken until it works. */
enum sync_health sync_health_after(const struct sync_report *r, enum sync_service service);
/* Record the state in the report, and log a change. */
void sync_health_set(struct sync_local *l, enum sync_health health, const char *symptom);

#endif
