/* The *agent* is `raftctl sync` on one host. It keeps a local directory equal to one in the cluster, tests each version,
 * and takes turns with the other hosts (docs/internals/sync.md). Each file uses only those before it:
 *
 *   calls.h    sends operations            rules.h    which version to load, and when
 *   tree.h     reads a version             local.h    tests a copy, and goes back
 *   report.h   what a host says            member.h   the host's own files on the board
 *   board.h    the reports of all hosts    agent.h    the loop */
#ifndef RFS_SYNC_AGENT_H
#define RFS_SYNC_AGENT_H

#include "../client/client.h"
#include "report.h"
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
	uint32_t turns;    /* see struct sync_report */
	uint64_t quiet_ms; /* how long the directory must be unchanged before the agent reads it */
	uint64_t random;   /* any random number except 0 */
	/* A hash of the user's commands. If it has changed, the host repeats a test that has failed here. */
	uint64_t commands;

	struct client *client;
	const struct sync_cluster *cluster;
	const struct sync_shell *shell;
	void *ctx; /* of the shell */
};

/* Run the agent. `stored` is the last saved report, or zero. The agent first undoes an interrupted test, which needs no
 * cluster. SYNC_FOREVER outlasts all errors of the cluster.
 *
 * Returns 0 if the host has the version that it should have, which with turns can be an earlier one. Errors: -EINTR:
 * must_stop(); -ECANCELED: the version has failed here, or is rejected and there is no other; RFS_ENOTKEPT; -EBUSY: another
 * agent has this name; and those of sync_tree_scan() and of the shell. The caller prints `err`. */
int sync_agent_run(const struct sync_settings *settings, const struct sync_report *stored,
                   struct rfs_err *err);

#endif
