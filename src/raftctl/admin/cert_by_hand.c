/* What 'cert create' and 'cert renew' need in a cluster that is set up by hand. */
#include "cmd_cert.h"

#include <string.h>
#include <unistd.h>
#include "../../base/fsdir.h"
#include "../../model/access.h"
#include "../../tls/host_files.h"

int cert_find_authority(const struct ctl *ctl, const struct config *cfg, char dir[CONFIG_PATH_MAX])
{
	const char *given = ctl_args_option(&ctl->args, "authority");
	char key[TLS_PATH_MAX];

	if (given != NULL)
		(void)snprintf(dir, CONFIG_PATH_MAX, "%s", given);
	else if (fsdir_parent(cfg->tls.ca, dir) != 0)
		dir[0] = '\0';
	if (host_files_path(dir, HOST_CA_KEY_FILE, key, NULL) == 0 && access(key, F_OK) == 0)
		return CTL_DONE;
	return ctl_error(
	        ctl, CTL_USAGE,
	        "this cluster is set up by hand, so only the key of its authority can issue "
	        "a certificate, and %s has no " HOST_CA_KEY_FILE ". On the machine where "
	        "'raftctl cert init CA-DIR' has run, repeat this command with --authority CA-DIR",
	        dir);
}

int cert_join_groups(struct ctl *ctl, const char *name, const char *groups)
{
	struct access_change c = {ACCESS_JOIN,
	                          {access_id_of_name(fs_str_of(name)), .name = fs_str_of(name)}};
	struct fs_op op = {.kind = FS_OP_GROUPS_SET};
	struct buf changes = {0};
	int status;

	if (tls_context_name(ctl->tls)->role < CERT_ADMIN)
		return ctl_error(ctl, CTL_REFUSED,
		                 "--group: permission denied: this needs an admin certificate "
		                 "(--cert FILE --key FILE)");
	status = cert_call(ctl, &(struct fs_op){.kind = FS_OP_STATFS}, NULL); /* gets the version */
	if (status != CTL_DONE)
		return status;
	if (client_protocol_version(ctl->client) < FS_VERSION_0_2)
		return ctl_error(ctl, CTL_NO, ROSTER_NEEDS_UPGRADE);
	for (const char *at = groups; *at != '\0'; at += strspn(at, ",")) {
		c.member.group = (struct fs_str){at, (uint32_t)strcspn(at, ",")};
		at += c.member.group.len;
		access_change_put(&changes, &c);
	}
	op.groups.changes = changes.data;
	op.groups.changes_len = (uint32_t)changes.len;
	status = cert_call(ctl, &op, NULL);
	buf_free(&changes);
	return status;
}
