#include "host_sync.h"

#include <glob.h>
#include <string.h>
#include "../state/host.h"
#include "host_runner.h"

#define SYNC_UNITS "raftfs-sync@*.service"

static void control_units(const struct host *h, const char *verb, const char *units,
                          const char *option)
{
	struct rfs_err err = {0};

	if (!h->foreground && host_systemctl(verb, units, option, &err) != 0)
		dialog_report(h->dialog, "warning: %s", err.msg);
}

void host_sync_start(const struct host *h)
{
	glob_t links = {0};

	if (glob(HOST_UNITS_DIR "/*.wants/" SYNC_UNITS, 0, NULL, &links) == 0)
		for (size_t i = 0; i < links.gl_pathc; i++)
			control_units(h, "start", strrchr(links.gl_pathv[i], '/') + 1,
			              "--no-block");
	globfree(&links);
}

void host_sync_restart(const struct host *h)
{
	control_units(h, "try-restart", SYNC_UNITS, NULL);
}

void host_sync_stop(const struct host *h)
{
	control_units(h, "stop", SYNC_UNITS, NULL);
}
