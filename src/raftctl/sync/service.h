/* Asks systemd whether the user's service runs. A service that does not run cannot test a version. */
#ifndef RFS_RAFTCTL_SYNC_SERVICE_H
#define RFS_RAFTCTL_SYNC_SERVICE_H

#include "../core/ctl.h"

enum unit_state {
	UNIT_UNKNOWN, /* no unit is named, or systemd does not answer */
	UNIT_RUNNING,
	UNIT_MISSING,
	UNIT_DUE,  /* it is about to start, and has not read its files yet */
	UNIT_BUSY, /* it starts, stops or reloads */
	UNIT_STOPPED,
	UNIT_FAILED, /* also if its process has exited with 0, and nobody has asked systemd to stop it */
};

/* `unit` may be NULL. The client keeps running. `restarts` may be NULL; it gets the number of automatic restarts. */
enum unit_state service_get_state(struct ctl *ctl, const char *unit, uint64_t *restarts);

#endif
