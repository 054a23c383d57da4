/* The operations BACKUP_POLICY_SET and BACKUP_POLICY_GET. */
#include "../common/op_fn.h"

#include <errno.h>

int store_op_backup_policy_set(struct store *s, const struct fs_op *op, struct fs_result *)
{
	const struct record_key k = record_key(RECORD_SETTINGS, SETTING_BACKUP_POLICY, 0);

	if (op->write.data_len == 0)
		return -EINVAL;
	if (op->write.data_len > FS_BACKUP_POLICY_BYTES_MAX)
		return -E2BIG;
	store_state_put(s, &k, op->write.data, op->write.data_len);
	return store_status(s);
}

int store_op_backup_policy_get(struct store *s, const struct fs_op *, struct fs_result *)
{
	const struct record_key k = record_key(RECORD_SETTINGS, SETTING_BACKUP_POLICY, 0);
	struct engine_bytes value;

	if (store_state_get(s, &k, &value) == 1)
		buf_put(&s->out, value.p, value.len);
	return store_status(s);
}
