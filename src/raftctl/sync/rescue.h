/* The *rescuer* is a process that exists while DIR shows a trial. If sync is killed, it brings the good version back,
 * and reloads the service. The stored report stays as it is, so the next sync reports the failure. */
#ifndef RFS_RAFTCTL_SYNC_RESCUE_H
#define RFS_RAFTCTL_SYNC_RESCUE_H

#include "options.h"
#include "directory/view.h"

struct rescuer {
	pid_t pid; /* 0: there is none */
	int channel;
};

/* Start a rescuer, unless there is one. Returns 0 or -errno. */
int rescuer_start(struct rescuer *r, struct view *view, const struct sync_options *options);
void rescuer_dismiss(struct rescuer *r);

#endif
