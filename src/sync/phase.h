/* The state of a rollout on one host, and its transitions. docs/internals/sync.md explains the phases. */
#ifndef RFS_SYNC_PHASE_H
#define RFS_SYNC_PHASE_H

#include "report.h"

/* The phases from SYNC_IS_TESTING on hold an update slot. */
enum sync_phase {
	SYNC_IS_HEALTHY,
	SYNC_IS_SICK,    /* the service fails, and no rollout is to blame */
	SYNC_IS_STOPPED, /* an administrator stopped the unit */
	SYNC_IS_TESTING, /* sync has reloaded a healthy service */
	SYNC_IS_TRYING, /* sync has reloaded a sick service with a version that has passed nowhere */
	SYNC_IS_IN_DOUBT, /* the service does not work after a test, and the version may be the cause */
	SYNC_IS_BROKEN,  /* the service does not work after a test, and the version is the cause */
	SYNC_IS_CUT_OFF, /* new connections to the cluster fail since a test */
	SYNC_PHASES
};

enum sync_event {
	SYNC_WORKS, /* a check found that the service works */
	SYNC_FAILS,
	SYNC_STOPS,
	SYNC_IS_HARMED,      /* the service fails, and there is evidence against the last version */
	SYNC_INHERITS_SLOT,  /* a lost report with this host's name holds a slot */
	SYNC_LOSES_CLUSTER,  /* the cluster is unreachable even after the rollback */
	SYNC_LOADS_PROVEN,   /* sync reloads a trusted version, or a service that is down */
	SYNC_LOADS_UNPROVEN, /* sync reloads another version */
	SYNC_TEST_ENDS,
	SYNC_EVENTS
};

enum sync_phase sync_phase_after(enum sync_phase phase, enum sync_event event);
/* The health that the host's report shows in `phase`. */
enum sync_health sync_phase_health(enum sync_phase phase);
/* Whether a unit that has failed in `phase` was ended by sync, which may therefore start it. */
bool sync_phase_owns_failure(enum sync_phase phase);
/* The phase in which an agent continues after a restart. */
enum sync_phase sync_phase_of_report(const struct sync_report *r);

#endif
