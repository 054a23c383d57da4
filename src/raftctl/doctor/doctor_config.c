/* `raftctl doctor` checks the cluster file, and finds out what should run on this host. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/fsdir.h"
#include "../../base/local_host.h"
#include "../../datadir/paths.h"
#include "../host/host_record.h"
#include "doctor.h"

/* Load the record that `raftctl init` and `raftctl join` write beside the cluster file. */
static void check_record(struct doctor *d, const char *dir)
{
	struct rfs_err err = {0};
	int rc = host_load(&d->host, dir, &err);

	d->has_record = rc == 0;
	d->has_services = d->has_record ? !d->host.foreground
	                                : strcmp(dir, HOST_ETC_DIR) == 0 &&
	                                          access("/run/systemd/system", F_OK) == 0;
	if (rc != 0 && rc != -ENOENT) {
		doctor_report(d, DOCTOR_PROBLEM, "%s", err.msg);
		if (rc == -EACCES && geteuid() != 0)
			doctor_advise(d, "sudo raftctl doctor --cluster %s",
			              doctor_quote(dir).text);
		else
			doctor_advise(d, "ls -l %s/" HOST_RECORD_FILE, doctor_quote(dir).text);
	} else if (rc == 0 && d->host.state == HOST_UNFINISHED) {
		doctor_report(d, DOCTOR_PROBLEM, "'raftctl %s' has not finished", d->host.origin);
		doctor_advise_setup(d);
	} else if (rc == 0 && d->host.state != HOST_READY) {
		doctor_report(d, DOCTOR_PROBLEM, "'raftctl leave' has not finished");
		doctor_advise(d, "raftctl leave --data-dir %s",
		              doctor_quote(d->host.data_dir).text);
	}
}

/* Whether a raftfs without a cluster file runs a node of its own. */
static bool has_embedded_node(void)
{
	char dir[CONFIG_PATH_MAX], path[DOCTOR_PATH_MAX];

	if (config_embedded_dir(dir, NULL) != 0)
		return false;
	(void)snprintf(path, sizeof(path), "%s/endpoint", dir);
	return access(path, F_OK) == 0;
}

static bool check_missing_file(struct doctor *d, const struct rfs_err *why)
{
	const struct ctl_args *args = &d->ctl->args;

	if (why->code == -ENOENT && (args->n_endpoints > 0 || has_embedded_node())) {
		doctor_report(d, DOCTOR_SKIPPED, "there is no cluster file");
		return true;
	}
	if (args->data_dir != NULL || why->code == -ENOENT)
		check_record(d, args->data_dir != NULL ? args->data_dir : HOST_ETC_DIR);
	doctor_report(d, DOCTOR_PROBLEM, "%s", why->msg);
	if (d->has_record)
		doctor_advise_setup(d);
	else
		doctor_advise(d, "raftctl doctor --cluster FILE  # on a new host: raftctl init, or "
		                 "raftctl join");
	return false;
}

bool doctor_check_config(struct doctor *d)
{
	char path[CONFIG_PATH_MAX], real[PATH_MAX], dir[PATH_MAX];
	struct rfs_err err = {0};

	if (config_find(d->ctl->args.cluster, path, &err) != 0)
		return check_missing_file(d, &err);
	if (realpath(path, real) != NULL && fsdir_parent(real, dir) == 0)
		check_record(d, dir);
	if (config_load(&d->cfg, path, &err) != 0 ||
	    config_tls_override(&d->cfg, &d->ctl->args.tls, &err) != 0) {
		doctor_report(d, DOCTOR_PROBLEM, "%s", err.msg);
		if (err.code == -EACCES)
			doctor_advise(d, "sudo raftctl doctor --cluster %s",
			              doctor_quote(path).text);
		else if (d->has_record &&
		         strstr(err.msg, path) == NULL) /* an error in HOST_TLS_DIR */
			doctor_advise(d, DOCTOR_JOIN_AGAIN);
		else
			doctor_advise(d, "editor %s", doctor_quote(path).text);
		return false;
	}
	doctor_report(d, DOCTOR_OK, "%s is valid; the cluster is named %s", path, d->cfg.name);
	return true;
}

/* ---- the nodes of this host ---- */

static void add_own_node(struct doctor *d, raft_id id)
{
	struct doctor_node *node = &d->nodes[d->n_nodes++];

	node->id = id;
	if (d->cfg.path[0] == '\0')
		(void)host_node_path(&d->host, node->data_dir);
	else
		(void)datadir_of_node(node->data_dir, sizeof(node->data_dir), d->cfg.data_directory,
		                      id);
	node->user = doctor_find_node_user(d, node);
}

/* A cluster file may still list a node that was removed, or that has moved to another host. */
static bool is_outdated(const struct doctor *d, const struct config_node *node)
{
	for (size_t i = 0; d->survey != NULL && i < d->survey->n; i++)
		if (d->survey->nodes[i].at.id == node->id)
			return d->survey->nodes[i].hidden;
	return false;
}

void doctor_find_own_nodes(struct doctor *d)
{
	raft_id own_id = d->has_record ? d->host.id : d->cfg.own_id;

	if (d->has_record || d->cfg.tls.managed[0] != '\0') {
		if (own_id != 0)
			add_own_node(d, own_id);
		return;
	}
	for (size_t i = 0; i < d->cfg.n_nodes; i++)
		if (!is_outdated(d, &d->cfg.nodes[i]) && local_host_is(d->cfg.nodes[i].host, NULL))
			add_own_node(d, d->cfg.nodes[i].id);
}

bool doctor_is_own_node(const struct doctor *d, raft_id id)
{
	for (size_t i = 0; i < d->n_nodes; i++)
		if (d->nodes[i].id == id)
			return true;
	return false;
}
