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
#include "source.h"

/* The author of a log entry. All members are 0 for the leader itself, for a client without TLS, and in old logs. */
struct store_origin {
	struct fs_caller caller;
	/* The id of the node that sent the command on behalf of `caller`, using the node's own session. 0: the caller
	 * sent the command itself. */
	uint64_t via;
	bool has_uid;
	uint32_t uid; /* the user id that the caller reported; it is not verified */
	/* The leader refused the command because the caller does not have access, and removed the operation's names and
	 * data. Applying the command gives -EACCES. A retry of an earlier command gets that command's stored reply
	 * instead. */
	bool is_refused;
	/* The caller's name, for display only; "": not known. */
	char author[ACCESS_NAME_BYTES_MAX + 1];
	/* The disks were nearly full when the leader proposed this command. So the history does not keep the file
	 * contents that the command replaces, unless a user's snapshot needs them. */
	bool lacks_room;
	/* The program that made the change. */
	struct change_source source;
	/* Which states around this change the history keeps, as decided by the leader. */
	struct point_policy point_policy;
};

/* A command, as a log entry contains it. */
struct store_cmd {
	uint64_t session; /* the client's session; 0: none, so a command sent twice runs twice */
	uint64_t seq;     /* sequence number within the session: 1, 2, … */
	/* The client has received the replies to all commands with a `seq` below this number. */
	uint64_t lowest;
	uint64_t time_ns; /* when the leader proposed the command, in ns since the epoch */
	const struct fs_op *op;
	/* When the leader proposed the command, on the cluster's monotonic clock (store_steady_ns()); 0: unknown. That
	 * clock keeps counting across changes of leader. */
	uint64_t steady_ns;
	struct store_origin origin;
};

/* Encode the change `c` of the state machine as the payload of a log entry. */
void wire_put_command(struct buf *b, const struct store_cmd *c);
/* Like wire_put_command(), for an operation that is encoded already. c->op and the fields after it are not used. */
void wire_put_encoded_command(struct buf *b, const struct store_cmd *c, const void *op_bytes,
                              uint32_t op_len);
/* Complete a payload from wire_put_encoded_command() by appending `steady_ns` and `origin`. They take at most
 * WIRE_STAMP_BYTES_MAX bytes. */
#define WIRE_STAMP_BYTES_MAX 220u
void wire_put_stamp(struct buf *b, uint64_t steady_ns, const struct store_origin *origin);
/* Decode the payload of a log entry. c->op then points to `op`, whose names and data point into
 * `p`. Errors: RFS_ECORRUPT. */
[[nodiscard]] int wire_get_command(const void *p, size_t n, struct store_cmd *c, struct fs_op *op,
                                   struct rfs_err *err);

/* Encode and decode a protocol version as the payload of a log entry of kind RAFT_ENTRY_VERSION. */
void wire_put_version(struct buf *b, uint32_t version);
[[nodiscard]] int wire_get_version(const void *p, size_t n, uint32_t *version, struct rfs_err *err);

#endif
