/* The *rescuer* is a helper process that exists while the local directory contains a version under test. If sync is
 * killed, the rescuer restores the last good version, and reloads the service. The state file still says that a test is
 * running, so sync reports that test as failed when it starts again. */
#ifndef RFS_SYNC_HOST_RESCUE_H
#define RFS_SYNC_HOST_RESCUE_H

#include "../directory/view.h"
#include "steps.h"

struct rescuer {
	pid_t pid; /* 0: no rescuer is running */
	int channel;
};

/* Start a rescuer, unless one is already running. It runs the commands of `steps`. Returns 0 or -errno. */
[[nodiscard]] int rescuer_start(struct rescuer *r, struct view *view, const struct steps *steps);
void rescuer_dismiss(struct rescuer *r);

#endif
