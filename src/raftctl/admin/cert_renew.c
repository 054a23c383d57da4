/* cert renew: gets a new certificate for the existing key in a directory that `cert create` made. */
#include "cmd_cert.h"

#include <errno.h>
#include <string.h>
#include "../../base/clock.h"
#include "../../base/fsdir.h"
#include "../../tls/host_files.h"
#include "../../tls/issue.h"
#include "../../tls/managed.h"
#include "../core/output.h"

static int print_renewed(const struct ctl *ctl, const char *file)
{
	struct issue_facts facts;
	struct rfs_err err = {0};
	json_t *object;

	if (issue_show(file, &facts, &err) != 0)
		return cert_report_error(ctl, &err);
	if (!ctl->args.json) {
		text_print(stdout, "renewed %s: valid until %.10s\n", file,
		           shown_date(facts.ends_s).text);
		return CTL_DONE;
	}
	object = json_pack("{s:s, s:s}", "name", facts.name.name, "expires",
	                   shown_date(facts.ends_s).text);
	ctl_json_set_bytes(object, "cert", file, strlen(file));
	ctl_json_print(object);
	return CTL_DONE;
}

/* Wait until a node has signed the new certificate. This function does not request the certificate: the client library
 * asks each node automatically as soon as it connects (client/services/renewal.h). */
static int await_certificate(struct ctl *own)
{
	const struct fs_op ping = {.kind = FS_OP_STATFS};
	uint64_t deadline_ms = clock_mono_ms() + own->cluster->timeout_ms;
	struct rfs_err err = {0};
	int status = cert_call(own, &ping, NULL);

	if (status != CTL_DONE)
		return status;
	while (tls_managed_get_outcome(own->connection->tls, &err) == -EINPROGRESS)
		if (!cluster_await_event(own->cluster, own->cluster->timeout_ms, deadline_ms))
			return ctl_error(own, CTL_NO_ANSWER,
			                 "timed out waiting for a node to sign the certificate");
	if (err.code != 0)
		return cert_report_error(own, &err);
	/* The client library sends the new certificate to the leader automatically. raftctl must not exit before the
	 * certificate arrives, so send one more request after it and wait for the reply. */
	return cert_call(own, &ping, NULL);
}

static int renew_from_cluster(struct ctl *ctl, const struct config *cfg)
{
	struct rfs_err err = {0};
	struct ctl *own;
	int status;

	if (cert_check_managed_options(ctl) != CTL_DONE)
		return CTL_USAGE;
	if (cfg->own_id != 0)
		return ctl_error(ctl, CTL_USAGE,
		                 "%s belongs to a node, which renews its certificate automatically",
		                 cfg->path);
	own = ctl_new_second(ctl);
	own->args.command = ctl->args.command;
	own->args.target.file = cfg->path;
	own->args.target.n_endpoints = ctl->args.target.n_endpoints;
	memcpy(own->args.target.endpoints, ctl->args.target.endpoints,
	       sizeof(own->args.target.endpoints));
	own->cluster->timeout_ms = ctl->cluster->timeout_ms;
	/* Use the certificate that is being renewed, even if $RAFTFS_CERT names another one. */
	own->connection->tls_files = cfg->tls;
	own->connection->tls_settled = true;
	if (ctl_open(own, &err) != 0 || tls_managed_demand_cert(own->connection->tls, &err) != 0)
		status = cert_report_error(ctl, &err);
	else
		status = await_certificate(own);
	ctl_free_second(ctl, own);
	return status;
}

static int renew_by_hand(const struct ctl *ctl, const struct config *cfg, int days)
{
	char authority[CONFIG_PATH_MAX], dir[PATH_MAX], file[TLS_PATH_MAX], pem[ROSTER_PEM_BYTES];
	struct rfs_err err = {0};

	if (fsdir_parent(cfg->path, dir) != 0 ||
	    host_files_path(dir, HOST_CERT_FILE, file, NULL) != 0 ||
	    strcmp(file, cfg->tls.client_cert) != 0)
		return ctl_error(ctl, CTL_USAGE, "%s was not created by 'raftctl cert create'",
		                 cfg->path);
	if (cert_find_authority(ctl, cfg, authority) != CTL_DONE)
		return CTL_USAGE;
	if (host_files_check_writable(dir, &err) != 0 ||
	    issue_again(authority, file, days, pem, &err) != 0 ||
	    host_files_write(dir, HOST_CERT_FILE, pem, &err) != 0)
		return cert_report_error(ctl, &err);
	return CTL_DONE;
}

int cert_renew_run(struct ctl *ctl, const char *dir, int days)
{
	static struct config cfg;
	char path[TLS_PATH_MAX];
	struct rfs_err err = {0};
	int status;

	if (host_files_path(dir, CERT_CLUSTER_FILE, path, &err) != 0 ||
	    config_load(&cfg, path, &err) != 0)
		return cert_report_error(ctl, &err);
	status = cfg.tls.managed[0] != '\0' ? renew_from_cluster(ctl, &cfg)
	                                    : renew_by_hand(ctl, &cfg, days);
	return status == CTL_DONE ? print_renewed(ctl, cfg.tls.client_cert) : status;
}
