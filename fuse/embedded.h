/* The embedded node, for a user without a cluster file. The user's first mount runs a single node
 * in its process, and writes the node's address to a file. Further mounts and raftctl read that
 * file, and are clients of that node. */
#ifndef RFS_FUSE_EMBEDDED_H
#define RFS_FUSE_EMBEDDED_H

#include <uv.h>
#include "../src/config/config.h"

struct embedded {
	char dir[CONFIG_PATH_MAX];           /* the node's data */
	char endpoint_file[CONFIG_PATH_MAX]; /* contains HOST:PORT */
	uint16_t port;
	uv_timer_t *retry; /* while the disk has no room for that file; otherwise NULL */
};

/* Find or create the embedded node's data directory, and configure the node. 0 or -errno. */
[[nodiscard]] int embedded_config(struct embedded *e, struct config *cfg, struct rfs_err *err);

/* Write the embedded node's address to its file, atomically. If the disk is full, return 0, and
 * keep trying until embedded_stop_publishing(). */
[[nodiscard]] int embedded_publish(struct embedded *e, uv_loop_t *loop, uint16_t port,
                                   struct rfs_err *err);
void embedded_stop_publishing(struct embedded *e);

/* Set cfg->nodes[0] to the address of the node that another process runs. 0 or -errno. */
[[nodiscard]] int embedded_read_endpoint(const struct embedded *e, struct config *cfg,
                                         struct rfs_err *err);

#endif
