/* Sets up a host, and takes it down. `raftctl init` and `raftctl join` share one sequence of steps. */
#ifndef RFS_HOST_SETUP_HOST_SETUP_H
#define RFS_HOST_SETUP_HOST_SETUP_H

#include "../state/host.h"

/* Callbacks for the steps in which init and join differ. All except `create_keys` may be NULL. */
struct host_setup {
	/* The address of an existing node that this host joins, or NULL. The route to it determines this host's own
	 * address. */
	const char *contact;
	const char *replaced; /* as in struct join */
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
	/* Removes the host's certificate and its node from the cluster after a failed setup. */
	int (*withdraw)(const struct host *h, void *ctx, struct rfs_err *err);
	/* Fills the node's data directory, for example from a backup. Called before the node starts. */
	int (*create_data)(const struct host *h, void *ctx, struct rfs_err *err);
	/* Called if a step after `create_keys` failed, before the setup is undone. May replace the message in `err`
	 * with a better one. `is_added`: the node is a member. */
	void (*explain_failure)(const struct host *h, bool is_added, void *ctx,
	                        struct rfs_err *err);
	void *ctx;
	bool is_empty; /* the setup creates a new cluster that has no files yet */
};

/* Set up the host. The caller must have set h->origin. With --foreground, this function returns
 * only when the node and the mount have stopped. */
[[nodiscard]] int host_set_up(struct host *h, const struct host_setup *setup, struct rfs_err *err);

/* Make this host the first one of a new cluster (host_init.c). With h->choices.backup, `restore` creates the node's data;
 * otherwise it is NULL. */
[[nodiscard]] int host_init(struct host *h, struct rfs_err *err,
                            int (*restore)(const struct host *h, void *ctx, struct rfs_err *err),
                            void *ctx);

struct join_request {
	char contact[CONNECTION_ADDRESS_BYTES]; /* "HOST:PORT" of any node with data */
	const char *token;                      /* "-": it was not read yet */
	bool is_token_in_file;
	/* Set r->token if it is still "-". Only called if the token is needed, because its file may be deleted. */
	int (*read_token)(struct join_request *r, struct rfs_err *err);
	const char *replaced; /* as in struct join */
	const char *
	        node_option; /* the name of a choice that asks for something that only a node has, or NULL */
	uint64_t wait_ms; /* for a cluster that is not up yet */
};

/* Add this host to the cluster of r->contact (host_join.c). */
[[nodiscard]] int host_join(struct host *h, struct join_request *r, struct rfs_err *err);

/* After leave_cluster(), stop the programs, and delete or rename the files as h->state says. */
[[nodiscard]] int host_take_down(const struct host *h, bool is_clone, struct rfs_err *err);

#endif
