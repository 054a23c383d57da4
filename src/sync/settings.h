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

	struct client *client;
	const struct sync_cluster *cluster;
	const struct sync_shell *shell;
	void *ctx; /* of the shell */
};

#endif
