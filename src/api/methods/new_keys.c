#include "new_keys.h"

#include <unistd.h>
#include "../../model/op_table.h"

/* Choose the uid or gid of a new key. Use the `configured` id if there is one. Otherwise use root if the cluster uses
 * TLS, and the id of the node's process (`own`) if it does not.
 *
 * On another host, `own` may be the id of any user, who could then read the key. Without TLS that does no harm, because
 * every user can read the key from the nodes anyway. */
static uint32_t choose_id(const struct config *config, uint32_t configured, uint32_t own)
{
	if (configured != CONFIG_NO_ID)
		return configured;
	return config->tls.on ? 0 : own;
}

void new_keys_set_modes(struct fs_op *op, const struct config *config)
{
	/* Cache the process's ids, because each put would otherwise cost two system calls. */
	static uint32_t uid = CONFIG_NO_ID, gid;

	if (uid == CONFIG_NO_ID) {
		uid = geteuid();
		gid = getegid();
	}
	op->etcd.uid = choose_id(config, config->key_uid, uid);
	op->etcd.gid = choose_id(config, config->key_gid, gid);
	if (fs_op_grows(op))
		op->etcd.mode = config->key_mode;
}
