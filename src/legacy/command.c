/* Decodes the commands of the first release, and translates them to today's operations. */
#include "command.h"

#include "../base/fields.h"

/* clang-format off */
#define STRUCT old_op
static const struct field op[] = {
	[1] = FIELD(kind), FIELD(flags), FIELD(valid), FIELD(ino), FIELD(parent), FIELD(parent2),
	[7] = FIELD(keep_ino), FIELD_STR(name), FIELD_STR(name2), FIELD(mode), FIELD(uid),
	[12] = FIELD(gid), FIELD(rdev), FIELD(offset), FIELD(size), FIELD(atime_ns),
	[17] = FIELD(mtime_ns), FIELD(ctime_ns), FIELD_STR(data), FIELD(version),
	[21] = FIELD(lock_owner), FIELD(lock_token), FIELD(lock_session), FIELD(lock_seq),
	[25] = FIELD(pid), FIELD(ino2), FIELD(offset2), FIELD(umask),
};
#undef STRUCT
static const struct fields op_fields = FIELDS(op, struct old_op, .exact = true);

#define STRUCT old_command
static const struct field command[] = {
	[1] = FIELD(session), FIELD(seq), FIELD(lowest), FIELD(time_ns),
	[5] = FIELD_ENCODED(op_bytes, op_len),
};
#undef STRUCT
static const struct fields command_fields = FIELDS(command, struct old_command, .exact = true);
/* clang-format on */

int old_command_get(const void *p, size_t n, struct old_command *c, struct rfs_err *err)
{
	int rc;

	*c = (struct old_command){0};
	rc = fields_get(p, n, &command_fields, c, err);
	if (rc == 0 && c->op_bytes == NULL)
		rc = rfs_err_set(err, RFS_ECORRUPT, "a command contains no operation");
	return rc == 0 ? fields_get(c->op_bytes, c->op_len, &op_fields, &c->op, err) : rc;
}

static uint32_t translate_flags(uint32_t old)
{
	return (old & (OLD_F_WRITTEN_BEFORE - 1u)) | ((old & OLD_F_ACL) != 0 ? FS_F_ACL : 0u) |
	       ((old & OLD_F_KILL_SGID) != 0 ? FS_F_KILL_SGID : 0u);
}

/* Fill in the arguments of all kinds of operations at once. That is harmless, because each kind reads only its own. */
struct fs_op old_op_translate(const struct old_op *o)
{
	return (struct fs_op){
	        .kind = o->kind < OLD_OP_ADOPT ? (enum fs_op_kind)o->kind : FS_OP_NONE,
	        .flags = translate_flags(o->flags),
	        .ino = o->ino,
	        .version = o->version,
	        .lock_owner = o->lock_owner,
	        .lock_token = o->lock_token,
	        .timeout_ms = o->size,
	        .session = o->ino,
	        .age_ms = o->size,
	        .lock_seq = o->lock_seq,
	        .path = o->name,
	        .entry = {o->parent, o->name, o->parent2, o->name2, o->keep_ino},
	        .create = {o->parent, o->name, o->mode, o->uid, o->gid, o->umask, o->rdev, o->data},
	        .attr = {o->mode, o->uid, o->gid, o->valid, o->size, o->atime_ns, o->mtime_ns,
	                 o->ctime_ns},
	        .write = {o->offset, o->data.p, o->data.len},
	        .range = {o->offset, o->size, (enum fs_falloc)o->mode, o->ino2, o->offset2},
	        .put = {o->name, o->data.p, o->data.len, o->mode, o->uid, o->gid},
	        .txn = {o->data.p, o->data.len, o->mode, o->uid, o->gid},
	        .lock = {o->offset, o->size, o->pid},
	        .xattr = {o->name, o->data.p, o->data.len},
	        .quota = {o->name, o->size, o->offset},
	};
}
