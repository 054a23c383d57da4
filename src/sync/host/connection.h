/* Keeps sync's connection up to date when other programs replace the cluster file or the certificate. */
#ifndef RFS_SYNC_HOST_CONNECTION_H
#define RFS_SYNC_HOST_CONNECTION_H

#include "request.h"

/* Hashes of the files that configure the connection, for detecting changes. */
struct connection_files {
	/* A hash of the cluster file and of the host's private key. If it changes, sync must reconnect. */
	uint64_t identity;
	/* A hash of the files that contain certificates and node addresses. These files change routinely, so a change
	 * makes sync reconnect only if the cluster is unreachable. */
	uint64_t renewable;
};

struct sync_connection {
	char cluster_file[CONFIG_PATH_MAX]; /* "": no cluster file is used */
	struct connection_files opened, latest;
	uint64_t inspected_ms, reloaded_ms, connected_ms;
	bool is_outdated;
};

/* Connect the caller to the cluster. If it is already connected, reconnect only if sync_connection_refresh() has asked
 * for that. Errors: those of connection_open(). */
[[nodiscard]] int sync_connection_open(struct sync_connection *c, const struct sync_caller *caller,
                                       struct rfs_err *err);
/* Call this regularly, to load a renewed certificate. Returns true if the cluster file or the TLS files have changed in
 * a way that requires a new client. The caller must then stop using the old client, and call sync_connection_open(). */
bool sync_connection_refresh(struct sync_connection *c, const struct sync_caller *caller);

#endif
