/* See operations.h. */
#include "operations.h"

#include "../../base/fields.h"
#include "../../model/op_codec.h"
#include "../records/versions.h"

#define FLAGS_OF_0_2 (FS_F_DEFERRED | FS_F_MAPPED | FS_F_EACH | FS_F_KEEP_OWNER | FS_F_ANY_KEY)
#define FLAGS_OF_1_3 (FS_F_SUSPEND | FS_F_NAMED | FS_F_COVER | FS_F_HELD)

/* The changes that FS_VERSION_FIRST lacks, and the versions that have added them. */
static const uint8_t added_in[FS_OP_KINDS_END] = {
        [FS_OP_LOCK_RESERVE] = FS_VERSION_0_2,
        [FS_OP_FREE] = FS_VERSION_0_2,
        [FS_OP_ACCESS_SET] = FS_VERSION_0_2,
        [FS_OP_GROUPS_SET] = FS_VERSION_0_2,
        [FS_OP_PAST_SET] = FS_VERSION_0_2,
        [FS_OP_PAST_NAME] = FS_VERSION_0_2,
        [FS_OP_PAST_UNNAME] = FS_VERSION_0_2,
        [FS_OP_PAST_DROP] = FS_VERSION_0_2,
        [FS_OP_PAST_DRAIN] = FS_VERSION_0_2,
        [FS_OP_PAST_DESTROY] = FS_VERSION_0_2,
        [FS_OP_SCRUB] = FS_VERSION_0_2,
        [FS_OP_RESTORE] = FS_VERSION_0_2,
        [FS_OP_ETCD_COMPACT] = FS_VERSION_0_2,
        [FS_OP_IMPORT] = FS_VERSION_0_3,
        [FS_OP_STAGE] = FS_VERSION_0_3,
        [FS_OP_DEPLOY] = FS_VERSION_0_3,
        [FS_OP_BACKUP_POLICY_SET] = FS_VERSION_0_3,
        [FS_OP_LOCK_MAP] = FS_VERSION_0_4,
};

/* Whether `op` sets a field that is newer than `version`. src/model/op_codec.c numbers the fields. */
static bool has_newer_field(const struct fs_op *op, uint64_t version)
{
	const struct fields fields = fs_op_fields(op->kind);

	if (version < FS_VERSION_0_2)
		return fields_has_from(&fields, op, 68);
	if (version < FS_VERSION_0_3)
		return fields_has_from(&fields, op, 116);
	return version < FS_VERSION_0_4 && fields_has_from(&fields, op, 120);
}

bool older_op_fits(const struct fs_op *op, uint64_t version)
{
	uint32_t newer_flags = FLAGS_OF_1_3;

	if (version >= FS_VERSION_MIN)
		return fs_op_fits(op, version);
	if (version < FS_VERSION_0_2)
		newer_flags |= FLAGS_OF_0_2;
	return fs_op_fits(op, FS_VERSION_MIN) && added_in[op->kind] <= version &&
	       (op->flags & newer_flags) == 0 && !has_newer_field(op, version);
}
