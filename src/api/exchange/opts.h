/* What the API gets from its node. */
#ifndef RFS_API_OPTS_H
#define RFS_API_OPTS_H

#include "../../config/config.h"
#include "../../replica/replica.h"

/* Everything is borrowed until the API has stopped. */
struct api_opts {
	struct replica *replica;
	const struct config *config;
	const struct config_node *self; /* api_port 0: no TCP port */
	const char *data_dir;           /* without TLS, the Unix socket is created here */
	struct tls_context *tls;        /* NULL: no encryption, and every client may change keys */
	unsigned files_max;             /* file descriptors for all connections together */
	/* Get the "host:port" at which a member serves the API; "": nowhere, or unknown. */
	void (*get_address)(void *ctx, raft_id member, char address[WIRE_TEXT_MAX]);
	void (*stopped)(void *ctx); /* see api_stop() */
	void *ctx;
};

#endif
