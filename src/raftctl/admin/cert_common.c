/* Error reporting, option checks and cluster requests that the subcommands of 'raftctl cert' share. */
#include "cmd_cert.h"

#include <errno.h>
#include <unistd.h>
#include "../../base/fsdir.h"
#include "../../cluster/cluster.h"
#include "../../tls/host_files.h"

int cert_report_error(const struct ctl *ctl, const struct rfs_err *err)
{
	return ctl_error(ctl, err->code == -EINVAL ? CTL_USAGE : ctl_exit_of(err->code), "%s",
	                 err->msg);
}

int cert_check_managed_options(const struct ctl *ctl)
{
	if (!ctl_has_option(ctl, OPT_DAYS) && !ctl_has_option(ctl, OPT_AUTHORITY))
		return CTL_DONE;
	return ctl_error(ctl, CTL_USAGE,
	                 "--days and --authority apply only to clusters that were set up by hand");
}

int cert_find_authority(const struct ctl *ctl, const struct config *cfg, char dir[CONFIG_PATH_MAX])
{
	const char *given = ctl_args_option(&ctl->args, OPT_AUTHORITY);
	char key[TLS_PATH_MAX];

	if (given != NULL)
		(void)snprintf(dir, CONFIG_PATH_MAX, "%s", given);
	else if (fsdir_parent(cfg->tls.ca, dir) != 0)
		dir[0] = '\0';
	if (host_files_path(dir, HOST_CA_KEY_FILE, key, NULL) == 0 && access(key, F_OK) == 0)
		return CTL_DONE;
	return ctl_error(ctl, CTL_USAGE,
	                 "this cluster was set up by hand, so issuing a certificate needs the key "
	                 "of its certificate authority, but %s has no " HOST_CA_KEY_FILE
	                 ". Run this command with --authority CA-DIR on the machine where you ran "
	                 "'raftctl cert init CA-DIR'",
	                 dir);
}

int cert_call(struct ctl *ctl, const struct fs_op *op, struct buf *out)
{
	struct cluster_call call = {0};
	struct client_info info;
	int rc;

	cluster_send(ctl->cluster, &call, op);
	/* Unlike cluster_wait(), this loop keeps waiting for the reply after Ctrl-C. */
	while (!call.done)
		cluster_turn(ctl->cluster, ctl->cluster->timeout_ms);
	rc = call.result.err;
	if (out != NULL)
		buf_put(out, call.data.data, call.data.len);
	cluster_call_end(&call);
	if (rc == 0)
		return CTL_DONE;
	client_get_info(ctl->cluster->client, &info);
	return ctl_error(ctl, ctl_exit_of(rc), "%s%s%s", rfs_strerror(rc),
	                 info.last_error[0] != '\0' ? ": " : "", info.last_error);
}

int cert_get_rights(struct ctl *ctl, struct access_table **rights)
{
	SCOPED(buf_free) struct buf bytes = {0};
	int status = cert_call(ctl, &(struct fs_op){.kind = FS_OP_ACCESS_GET}, &bytes);

	if (status == CTL_DONE && (*rights = access_decode(bytes.data, bytes.len)) == NULL)
		status = ctl_error(ctl, CTL_NO,
		                   "the access rules in the leader's reply are damaged");
	return status;
}
