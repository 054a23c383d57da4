/* Implements service.h. */
#include "service.h"

#include "../../src/base/log.h"
#include "../../src/base/service_manager.h"

static int covered_id = -1; /* of the dead mount below this one; -1: none */

void service_become_ready(struct program *p)
{
	covered_id = mountpoint_covered_id(p->mountpoint);
	service_manager_notify("READY=1");
	service_manager_start_watchdog(&p->loop);
}

void service_end(const struct program *p)
{
	struct rfs_err err = {0};

	if (covered_id >= 0 && mountpoint_id(p->mountpoint) == covered_id &&
	    mountpoint_unmount_dead(p->mountpoint, false, &err) < 0)
		log_warn("%s", err.msg);
}
