/* Encodes and decodes the payloads of log entries. */
#include "command.h"

#include "../base/fields.h"
#include "../entry/entry.h"

/* The payload of a log entry. */
struct command {
	/* The entries of old logs lack cmd.steady_ns and cmd.origin. */
	struct store_cmd cmd;
	const void *op_bytes;
	uint32_t op_len;
};

/* clang-format off */
#define STRUCT command
static const struct field command[] = {
	[1] = FIELD(cmd.session), FIELD(cmd.seq), FIELD(cmd.lowest), FIELD(cmd.time_ns),
	[FS_OP_FIELD] = FIELD_ENCODED(op_bytes, op_len), FIELD(cmd.steady_ns),
	[9] = FIELD(cmd.origin.caller.id), FIELD(cmd.origin.caller.is_limited), FIELD(cmd.origin.via),
	[12] = FIELD(cmd.origin.has_uid), FIELD(cmd.origin.uid), FIELD(cmd.origin.is_refused),
	[15] = FIELD(cmd.origin.author), FIELD(cmd.origin.lacks_room),
	[17] = FIELD(cmd.origin.source.job), FIELD(cmd.origin.source.command),
	[19] = FIELD(cmd.origin.source.program), FIELD(cmd.origin.source.user),
	[21] = FIELD(cmd.origin.point_policy.keep), FIELD(cmd.origin.point_policy.sample_s), FIELD(cmd.origin.point_policy.owner),
};
#undef STRUCT
/* clang-format on */
static const struct fields command_fields = FIELDS(command, struct command, .exact = true);

void wire_put_encoded_command(struct buf *b, const struct store_cmd *cmd, const void *op_bytes,
                              uint32_t op_len)
{
	const struct command c = {
	        {cmd->session, cmd->seq, cmd->lowest, .time_ns = cmd->time_ns}, op_bytes, op_len};

	fields_put(b, &command_fields, &c);
}

void wire_put_command(struct buf *b, const struct store_cmd *cmd)
{
	/* Without an encoded operation, this writes only the fields that precede the operation. */
	wire_put_encoded_command(b, cmd, NULL, 0);
	fs_op_put(b, cmd->op);
	wire_put_stamp(b, cmd->steady_ns, &cmd->origin);
}

void wire_put_stamp(struct buf *b, uint64_t steady_ns, const struct store_origin *origin)
{
	fields_put(b, &command_fields,
	           &(const struct command){.cmd = {.steady_ns = steady_ns, .origin = *origin}});
}

int wire_get_command(const void *p, size_t n, struct store_cmd *c, struct fs_op *op,
                     struct rfs_err *err)
{
	struct command got = {.cmd.op = op};
	int rc;

	if (n > RAFT_ENTRY_BYTES_MAX)
		return rfs_err_set(err, RFS_ECORRUPT,
		                   "log entry of %zu bytes exceeds the limit of %u", n,
		                   RAFT_ENTRY_BYTES_MAX);
	rc = fields_get(p, n, &command_fields, &got, err);
	if (rc != 0)
		return rc;
	*c = got.cmd;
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
