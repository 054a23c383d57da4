/* A struct cluster on this machine: the real client on an event loop of its own, the real clock, and Ctrl-C
 * (base/process/interrupts.h). A connection can be opened and closed several times. While it is closed, its cluster can
 * only wait. */
#ifndef RFS_CLUSTER_LOCAL_CONNECTION_H
#define RFS_CLUSTER_LOCAL_CONNECTION_H

#include <uv.h>
#include "../../base/dialog.h"
#include "../../base/process/interrupts.h"
#include "../../config/config.h"
#include "../cluster.h"

#define CONNECTION_ADDRESS_BYTES (CONFIG_HOST_MAX + 16)
#define HOST_RECORD_FILE         "host.json" /* see host_load() */

/* For a user who may not use the certificate of the host. */
#define CONNECTION_CERT_ADVICE                                                                     \
	"For a certificate of your own, ask root on a host with a node to type 'raftctl cert "     \
	"create NAME --owner USER --out DIR'. Then use --cluster DIR"

/* Which cluster to connect to, and how. All zero: the cluster of the usual cluster file. */
struct connection_target {
	const char *file;     /* the cluster file or its directory; NULL: the usual places */
	const char *data_dir; /* set if the user has named `file` as a host's data directory */
	struct config_tls_given tls; /* replaces the certificate of the cluster file */
	/* Connect to these addresses instead of those in the cluster file. Their node ids are 0. */
	struct config_node endpoints[CONFIG_NODES_MAX];
	size_t n_endpoints;
	/* The timeout that the user has chosen, or 0. Progress on a slow link does not extend it. */
	uint64_t timeout_ms;
	bool notices_revocation; /* after a refused connection, client_info.is_revoked is valid */
};

struct connection {
	struct cluster cluster;
	const struct dialog *dialog; /* gets the warning that a cluster file is ignored */
	uv_loop_t *loop;             /* NULL while the connection is closed */
	struct tls_context *tls;     /* NULL: no TLS */
	/* Paths of the certificate files for `tls`. If tls_settled, connection_open() uses them instead of the
	 * target's. It sets tls_settled, so the certificate stays the same when the next target is another one. */
	struct config_tls tls_files;
	bool tls_settled;
	/* The path of HOST_RECORD_FILE beside the cluster file, or "". */
	char host_record[CONFIG_PATH_MAX + sizeof(HOST_RECORD_FILE)];
};

/* Returns a closed connection with the given cluster.timeout_ms. `dialog` is borrowed, and may be NULL. */
struct connection *connection_new(uint64_t timeout_ms, const struct dialog *dialog);
/* Close and free `c`, which may be NULL. */
void connection_free(struct connection *c);
/* Returns the connection that `cluster` belongs to. It must belong to one. */
struct connection *connection_of(const struct cluster *cluster);

/* Find the cluster, and create a client, which starts to connect. `to` is only read during the call. Errors:
 * RFS_ECONFIG, and -errno for a file that cannot be read. */
[[nodiscard]] int connection_open(struct connection *c, const struct connection_target *to,
                                  struct rfs_err *err);
bool connection_is_open(const struct connection *c);
void connection_close(struct connection *c); /* does nothing if it is closed */
/* Whether a closed connection has left a lookup of a host name running. exit(3) would wait for it, so use _exit(2). */
bool connection_left_lookup(void);

/* Run the event loop, if there is one, until an event such as an answer arrives or `fd` is readable, at most `ms`
 * milliseconds. Returns what poll(2) reports about `fd`. */
[[nodiscard]] int connection_poll(struct connection *c, int fd, int ms);
/* Wait until `fd` is readable, and read at most `n` bytes. Returns their number, 0 at the end, -EINTR after Ctrl-C, or
 * another -errno. The event loop runs meanwhile, so that the session stays alive. */
ssize_t connection_read(struct connection *c, int fd, void *to, size_t n);
/* Append the rest of `fd` to `text`; a NUL follows it. Errors: -EFBIG, and those of connection_read(). */
[[nodiscard]] int connection_read_text(struct connection *c, int fd, size_t bytes_max,
                                       struct buf *text);

#endif
