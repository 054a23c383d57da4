/* How an agent (agent.h) is set up. */
#ifndef RFS_SYNC_SETTINGS_H
#define RFS_SYNC_SETTINGS_H

#include "../client/client.h"
#include "shell.h"

enum sync_mode {
	SYNC_FOREVER,
	SYNC_ONCE, /* end when the host has the right version, or cannot get it */
	/* For a service that has not started yet: if there is no copy, get one, and run only the check. */
	SYNC_PREPARE,
};

#define SYNC_HEALTH_PAUSE_MS 250u /* after a reload, nginx keeps its old workers for 100 ms */
#define SYNC_HEALTH_EVERY_MS 10000u
#define SYNC_INSPECT_MS      2000u
#define SYNC_REPAIR_MS       3000u
#define SYNC_FEW_HOSTS       16u

struct sync_settings {
	const char *key;  /* without a slash at either end */
	const char *name; /* of this host on the board (board.h) */
	enum sync_mode mode;
	uint32_t turns;     /* see struct sync_report */
	uint64_t quiet_ms;  /* how long the directory must be unchanged before the agent reads it */
	uint64_t repeat_ms; /* without turns: when to repeat a failed test; 0: never */
	uint64_t random;    /* any random number except 0 */
	/* A hash of the user's commands. If it has changed, the host repeats a test that has failed here. */
	uint64_t commands;
	uint64_t machine; /* a hash of the machine's id, which some clones share; 0: unknown */
	bool has_reload, has_health_check;
	uint64_t health_wait_ms; /* after a reload, the health check may fail for this long */
	uint64_t health_for_ms;  /* then it must pass for this long; UINT64_MAX: see trial.c */
	uint64_t canary_ms; /* how long the first host runs a version before the others begin */

	/* Only the simulator uses other values than those above. */
	uint64_t health_pause_ms; /* between two health checks in a test */
	uint64_t health_every_ms; /* the longest time between two health checks */
	uint64_t inspect_ms;      /* between two checks of a small local directory */
	uint64_t repair_ms;       /* how long the hosts get to write deleted reports again */
	uint32_t few_hosts;       /* each host reads and watches a board up to this size whole */

	struct client *client;
	const struct sync_cluster *cluster;
	const struct sync_shell *shell;
	void *ctx; /* of the shell */
};

static inline uint64_t sync_now_ms(const struct sync_settings *s)
{
	return s->shell->now_ms(s->ctx);
}

static inline bool sync_has_report(const struct sync_settings *s)
{
	return s->mode == SYNC_FOREVER || (s->mode == SYNC_ONCE && s->turns > 0);
}

#endif
