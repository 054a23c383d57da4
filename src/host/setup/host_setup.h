/* Sets up a host. `raftctl init` and `raftctl join` share this sequence of steps. */
#ifndef RFS_HOST_SETUP_HOST_SETUP_H
#define RFS_HOST_SETUP_HOST_SETUP_H

#include "../state/host.h"

/* Callbacks for the steps in which init and join differ. All except `create_keys` may be NULL. */
struct host_setup {
	/* The address of an existing node that this host joins, or NULL. The route to it determines this host's own
	 * address. */
	const char *contact;
	/* Adapts the setup to the join token: sets h->is_mount_only if the token is for a host without a node. `saved`
	 * has the settings from an earlier attempt to join, or is NULL. */
	int (*follow_token)(struct host *h, const struct host *saved, void *ctx,
	                    struct rfs_err *err);
	/* Decides whether a host without a node switches to another cluster. Called if such a host is already set up,
	 * with its settings in `saved`. Returns 0 if the host stays in its cluster. Returns 1 if that cluster is lost
	 * and another one has accepted the host; the setup then starts from scratch. */
	int (*change_cluster)(struct host *h, const struct host *saved, void *ctx,
	                      struct rfs_err *err);
	/* Called before a host that is already set up starts again. Fails if the command line is meant for another
	 * cluster. */
	int (*check_cluster)(const struct host *h, void *ctx, struct rfs_err *err);
	/* Creates the host's key and certificate in HOST_TLS_DIR, and sets the name, id and cluster in `h`. Called as
	 * the node's user. */
	int (*create_keys)(struct host *h, void *ctx, struct rfs_err *err);
	/* Undoes `create_keys` and `add_node` after a failed setup: removes the host's certificate and its node from
	 * the cluster. Called as the node's user. */
	int (*withdraw)(const struct host *h, void *ctx, struct rfs_err *err);
	/* Fills the node's data directory, for example from a backup. Called before the node starts. */
	int (*create_data)(const struct host *h, struct rfs_err *err);
	/* Adds the node to the cluster. Called after the node and the mount have started. */
	int (*add_node)(struct host *h, void *ctx, struct rfs_err *err);
	/* Called if a step after `create_keys` failed, before the setup is undone. May replace the message in `err`
	 * with a better one. */
	void (*explain_failure)(const struct host *h, void *ctx, struct rfs_err *err);
	void *ctx;
	bool is_empty; /* the setup creates a new cluster that has no files yet */
};

/* Set up the host. The caller must have set h->origin. With --foreground, this function returns
 * only when the node and the mount have stopped. */
int host_set_up(struct host *h, const struct host_setup *setup, struct rfs_err *err);

#endif
