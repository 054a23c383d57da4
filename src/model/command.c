/* Encodes and decodes the payloads of log entries. */
#include "command.h"

#include "../base/fields.h"
#include "../entry/entry.h"

/* The payload of a log entry. */
struct command {
	uint64_t session, seq, lowest, time_ns;
	const void *op_bytes;
	uint32_t op_len;
	/* since FS_VERSION_0_2: */
	uint64_t steady_ns;
	struct store_origin origin;
};

/* clang-format off */
#define STRUCT command
static const struct field command[] = {
	[1] = FIELD(session), FIELD(seq), FIELD(lowest), FIELD(time_ns),
	[FS_OP_FIELD] = FIELD_ENCODED(op_bytes, op_len), FIELD(steady_ns),
	[9] = FIELD(origin.caller.id), FIELD(origin.caller.is_limited), FIELD(origin.via),
	[12] = FIELD(origin.has_uid), FIELD(origin.uid), FIELD(origin.is_refused), FIELD(origin.author),
	[16] = FIELD(origin.lacks_room),
	[17] = FIELD(origin.source.job), FIELD(origin.source.command), FIELD(origin.source.program),
	FIELD(origin.source.user),
	[21] = FIELD(origin.wish.keep), FIELD(origin.wish.sample_s), FIELD(origin.wish.owner),
};
#undef STRUCT
/* clang-format on */
static const struct fields command_fields = FIELDS(command, struct command, .exact = true);

void wire_put_encoded_command(struct buf *b, const struct store_cmd *cmd, const void *op_bytes,
                              uint32_t op_len)
{
	const struct command c = {
	        .session = cmd->session,
	        .seq = cmd->seq,
	        .lowest = cmd->lowest,
	        .time_ns = cmd->time_ns,
	        .op_bytes = op_bytes,
	        .op_len = op_len,
	};

	fields_put(b, &command_fields, &c);
}

void wire_put_command(struct buf *b, const struct store_cmd *cmd)
{
	wire_put_encoded_command(b, cmd, NULL, 0); /* the fields before the operation */
	fs_op_put(b, cmd->op);
	wire_put_stamp(b, cmd->steady_ns, &cmd->origin);
}

void wire_put_stamp(struct buf *b, uint64_t steady_ns, const struct store_origin *origin)
{
	fields_put(b, &command_fields,
	           &(const struct command){.steady_ns = steady_ns, .origin = *origin});
}

int wire_get_command(const void *p, size_t n, struct store_cmd *c, struct fs_op *op,
                     struct rfs_err *err)
{
	struct command got = {0};
	int rc;

	if (n > RAFT_ENTRY_BYTES_MAX)
		return rfs_err_set(err, RFS_ECORRUPT,
		                   "log entry of %zu bytes exceeds the limit of %u", n,
		                   RAFT_ENTRY_BYTES_MAX);
	rc = fields_get(p, n, &command_fields, &got, err);
	if (rc != 0)
		return rc;
	*c = (struct store_cmd){
	        .session = got.session,
	        .seq = got.seq,
	        .lowest = got.lowest,
	        .time_ns = got.time_ns,
	        .op = op,
	        .steady_ns = got.steady_ns,
	        .origin = got.origin,
	};
	return fs_op_get(got.op_bytes, got.op_len, op, err);
}

void wire_put_version(struct buf *b, uint32_t version)
{
	buf_put_u32(b, version);
}

int wire_get_version(const void *p, size_t n, uint32_t *version, struct rfs_err *err)
{
	struct reader r = reader_of(p, n);

	*version = reader_u32(&r);
	if (r.bad || reader_left(&r) != 0 || *version == 0)
		return rfs_err_set(
		        err, RFS_ECORRUPT,
		        "a log entry of %zu bytes does not contain a valid protocol version", n);
	return 0;
}
