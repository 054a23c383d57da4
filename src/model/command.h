/* The payloads of log entries: commands for the state machine, and protocol versions.
 *
 * A command is encoded as a protobuf message. An older program refuses a command with an unknown
 * field, so a new field needs a new protocol version (FS_VERSION_MAX, op.h). */
#ifndef RFS_MODEL_COMMAND_H
#define RFS_MODEL_COMMAND_H

#include <stddef.h>
#include <stdint.h>
#include "../base/buf.h"
#include "../base/err.h"
#include "op_codec.h"

/* A command, as a log entry contains it. */
struct store_cmd {
	uint64_t session; /* the client's session; 0: none, so a command sent twice runs twice */
	uint64_t seq;     /* sequence number within the session: 1, 2, … */
	/* The client has received the replies to all commands with a `seq` below this number. */
	uint64_t lowest;
	uint64_t time_ns; /* when the leader proposed the command, in ns since the epoch */
	const struct fs_op *op;
	/* The same moment on the cluster's steady clock (store_steady_ns()); 0: unknown. */
	uint64_t steady_ns;
};

/* Encode the change `c` of the state machine as the payload of a log entry. */
void wire_put_command(struct buf *b, const struct store_cmd *c);
/* The same for an operation that is encoded already. c->op and c->steady_ns are not used. */
void wire_put_encoded_command(struct buf *b, const struct store_cmd *c, const void *op_bytes,
                              uint32_t op_len);
/* Append store_cmd.steady_ns to the payload of a log entry that lacks it. 0 appends nothing. */
#define WIRE_STEADY_BYTES_MAX 11u
void wire_put_steady_time(struct buf *b, uint64_t steady_ns);
/* Decode the payload of a log entry. c->op then points to `op`, whose names and data point into
 * `p`. Errors: RFS_ECORRUPT. */
int wire_get_command(const void *p, size_t n, struct store_cmd *c, struct fs_op *op,
                     struct rfs_err *err);

/* Encode and decode a protocol version as the payload of a log entry of kind RAFT_ENTRY_VERSION. */
void wire_put_version(struct buf *b, uint32_t version);
int wire_get_version(const void *p, size_t n, uint32_t *version, struct rfs_err *err);

#endif
