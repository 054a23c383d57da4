/* Keeps sync's connection in step with the cluster file and the certificate, which other programs replace. */
#ifndef RFS_RAFTCTL_SYNC_CONNECTION_H
#define RFS_RAFTCTL_SYNC_CONNECTION_H

#include "../core/ctl.h"

/* Hashes of the contents of files. */
struct connection_files {
	uint64_t identity;  /* the cluster file, and the key of a managed host */
	uint64_t renewable; /* certificates and addresses, which also change in normal operation */
};

struct connection {
	char cluster_file[CONFIG_PATH_MAX]; /* "": none */
	struct connection_files opened, latest;
	uint64_t inspected_ms, reloaded_ms, connected_ms;
	bool is_outdated;
};

/* Create the client, unless there is one that is not outdated. Errors: those of ctl_open(). */
int connection_open(struct connection *c, struct ctl *ctl, struct rfs_err *err);
/* Call this regularly. Loads a renewed certificate. Returns true if the files need a new client: the caller then ends
 * its use of the old one, and calls connection_open(). */
bool connection_refresh(struct connection *c, struct ctl *ctl);

#endif
