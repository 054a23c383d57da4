/* The settings of an agent (sync.h). */
#ifndef RFS_SYNC_SETTINGS_H
#define RFS_SYNC_SETTINGS_H

#include "shell.h"

enum sync_mode {
	SYNC_FOREVER,
	/* --once: exit when the host has the version that it should have, or cannot get that version. */
	SYNC_ONCE,
	/* --prepare, which is meant for a service that has not started yet. If the host has no version on its disk, the
	 * agent fetches one, and runs only the --check command on it. */
	SYNC_PREPARE,
};

/* The pause between a reload and the first health check, and between two checks. It must exceed 100 ms, because nginx
 * keeps its old workers for that long after a reload. An earlier check would test the old configuration. */
#define SYNC_HEALTH_PAUSE_MS 250u
#define SYNC_HEALTH_EVERY_MS 10000u
#define SYNC_INSPECT_MS      2000u
#define SYNC_REPAIR_MS       3000u
#define SYNC_FEW_HOSTS       16u

struct sync_settings {
	/* The synced directory's path in the cluster, without a slash at either end. */
	const char *key;
	const char *name; /* the name under which this host publishes its report */
	enum sync_mode mode;
	/* How many hosts may test concurrently (--at-a-time); 0: no rolling update. */
	uint32_t turns;
	uint64_t quiet_ms; /* how long the directory must be unchanged before the agent reads it */
	/* Without a rolling update: the delay before a failed test is repeated; 0: never. */
	uint64_t repeat_ms;
	uint64_t random; /* any random number except 0 */
	/* A hash of the commands that the user configured, such as --check. If the hash changes, the host retries a
	 * version that failed here with the old commands. */
	uint64_t commands;
	/* A hash of this host's machine id; 0: unknown. A clone of the host can have the same id. */
	uint64_t machine;
	bool has_reload, has_health_check;
	uint64_t health_wait_ms; /* after a reload, the health check may fail for this long */
	/* Once the health check passes after a reload, it must keep passing for this long. UINT64_MAX selects the
	 * default in trial.c. */
	uint64_t health_for_ms;
	/* How long the first host (the canary) runs a new version before the other hosts may load it. */
	uint64_t canary_ms;

	/* host/run.c sets the next five members to the constants at the top of this file, such as SYNC_HEALTH_PAUSE_MS.
	 * Only the simulator uses other values. */
	uint64_t health_pause_ms; /* the pause between two health checks in a test */
	uint64_t health_every_ms; /* the longest time between two health checks */
	/* The interval at which the agent checks the local directory for local edits. A large directory is checked less
	 * often. */
	uint64_t inspect_ms;
	/* After status reports were deleted from the cluster, this host waits this long for the other hosts to write
	 * theirs again. */
	uint64_t repair_ms;
	/* With up to this many hosts, each host reads and watches the status reports of all hosts. With more, it
	 * normally reads only some of them (shortlist.h). */
	uint32_t few_hosts;

	struct cluster *cluster; /* it must have a client */
	const struct sync_shell *shell;
	void *ctx; /* passed to the functions of `shell` */
};

static inline uint64_t sync_now_ms(const struct sync_settings *s)
{
	return cluster_now_ms(s->cluster);
}

/* --prepare publishes no report, and neither does --once without a rolling update. */
static inline bool sync_has_report(const struct sync_settings *s)
{
	return s->mode == SYNC_FOREVER || (s->mode == SYNC_ONCE && s->turns > 0);
}

#endif
