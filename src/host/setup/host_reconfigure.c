/* Recreates the settings of a host that has lost them, but still has its data directory. */
#include <errno.h>
#include <string.h>
#include <unistd.h>
#include "../../backup/backup_plan.h"
#include "../../base/network/listen.h"
#include "../addresses/host_address.h"
#include "../backups/host_backups.h"
#include "../programs/host_command.h"
#include "../programs/host_data.h"
#include "../programs/host_lost_settings.h"
#include "../programs/host_options.h"
#include "../programs/host_runner.h"
#include "../programs/host_sync.h"
#include "../state/host_mount_point.h"
#include "../state/host_offer.h"
#include "host_changes.h"

/* Choose the node's addresses after all copies of the settings are lost. The default is the node's address in the
 * cluster's list of hosts.
 *
 * If this host does not have the chosen address, it has moved or is behind NAT. In that case, fail with a message that
 * asks for the right address. A node that does not serve etcd's API is accepted anyway, because `raftctl move` can
 * correct its address later. */
static int choose_addresses(struct host *h, struct rfs_err *err)
{
	const char *api_port = h->choices.api_port;
	struct config_node node = host_get_node(h);

	if (host_apply_address_options(h, &node, err) != 0)
		return err->code;
	host_set_node(h, &node);
	if ((h->choices.listen != NULL || h->choices.advertise != NULL) &&
	    host_check_address_unused(h, err) != 0)
		return err->code;
	if (h->choices.listen != NULL && listen_probe_bind(config_listen_host(&node)) == 0)
		return 0; /* bindable but perhaps not assigned, like a floating IP address */
	if (listen_probe(config_listen_host(&node)) == 0 || h->is_witness ||
	    (api_port != NULL && strcmp(api_port, "0") == 0))
		return 0;
	return rfs_err_set(err, -EADDRNOTAVAIL,
	                   "this host does not have the node's address %s. If NAT maps that "
	                   "address to this host, add --advertise %s. If the address has changed, "
	                   "add --listen with the new one",
	                   config_listen_host(&node), SHELL_LINE(h->address).text);
}

static int check_host(struct host *h, enum host_loss loss, struct rfs_err *err)
{
	const char *mount = h->choices.mount;
	const struct {
		const char *option, *value;
	} guesses[] = {{"--mount", mount},
	               {"--listen", h->choices.listen},
	               {"--advertise", h->choices.advertise},
	               {"--api-port", h->choices.api_port},
	               {"--metrics", h->choices.metrics}};
	struct host other = {.machine = h->machine};

	if (!h->foreground && geteuid() != 0)
		return rfs_err_set(err, -EACCES, "only root can set up services. Use sudo");
	if (!h->foreground && host_load(&other, HOST_ETC_DIR, err) == 0 &&
	    strcmp(other.data_dir, h->data_dir) != 0) {
		(void)rfs_err_set(
		        err, -EEXIST,
		        HOST_ETC_DIR " now belongs to the host in %s. First run:", other.data_dir);
		return host_offer_leave(h, &other, "--force", err);
	}
	if (loss == HOST_LOST_ALL && host_has_node(h) && choose_addresses(h, err) != 0)
		return err->code;
	if (loss == HOST_LOST_ALL)
		return mount != NULL ? host_resolve_dir("--mount", mount, h->mount, err) : 0;
	for (size_t i = 0; i < sizeof(guesses) / sizeof(guesses[0]); i++)
		if (guesses[i].value != NULL)
			return rfs_err_set(err, RFS_ECONFIG,
			                   "omit %s, because %s has a copy of the settings",
			                   guesses[i].option, h->data_dir);
	return 0;
}

static bool can_control(const struct host *h)
{
	return !h->foreground || host_is_supervised(h);
}

/* Write a cluster file with defaults if there is none. A running node is stopped first, because it occupies
 * the ports that the new file should get. */
static int write_default_file(struct host *h, struct rfs_err *err)
{
	const bool stops = host_has_node(h) && can_control(h);
	char path[PATH_MAX];

	if (access(host_config_path(h, HOST_CLUSTER_FILE, path), F_OK) == 0)
		return 0;
	if ((stops && host_control(h, RUNNER_STOP, HOST_NODE, err) != 0) ||
	    (host_has_data(h) && host_choose_api_port(h, err) != 0) ||
	    host_write_cluster_file(h, err) != 0)
		return err->code;
	dialog_report(h->dialog,
	              "wrote %s with default settings, because there is no copy to restore", path);
	return 0;
}

/* Turn the daily backups off if their settings are lost. The defaults could delete old backups, or write
 * new ones without encryption. */
static int stop_unknown_backups(const struct host *h, struct rfs_err *err)
{
	char path[PATH_MAX];

	if (!host_has_data(h) || access(host_config_path(h, BACKUP_PLAN_FILE, path), F_OK) == 0)
		return 0;
	if (host_backups_switch(h, h->choices.backups, false, false, err) != 0)
		return err->code;
	dialog_report(h->dialog,
	              "the backup settings were lost. Run 'raftctl backups on' with your options");
	return 0;
}

/* host.json is written last, so the command can be repeated after a failure. */
static int write_settings(struct host *h, enum host_loss loss, struct rfs_err *err)
{
	static const char *const names[] = {HOST_CLUSTER_FILE, BACKUP_PLAN_FILE};
	int rc = h->foreground ? 0 : host_make_dir(HOST_ETC_DIR, err);

	for (size_t i = 0; rc == 0 && loss == HOST_LOST_FILES && i < 2; i++)
		if ((rc = host_put_copy_back(h, names[i], err)) == -ENOENT)
			rc = 0;
	if (rc != 0 || write_default_file(h, err) != 0 || stop_unknown_backups(h, err) != 0)
		return err->code;
	rc = loss == HOST_LOST_FILES ? host_put_copy_back(h, HOST_RECORD_FILE, err) : -ENOENT;
	return rc == -ENOENT ? host_save(h, err) : rc;
}

static int start_programs(const struct host *h, struct rfs_err *err)
{
	if (host_create_mount_points(h, err) != 0 ||
	    (!h->foreground && host_install_services(h, err) != 0) ||
	    (host_has_node(h) && host_control(h, RUNNER_START, HOST_NODE, err) != 0) ||
	    host_control(h, RUNNER_START, HOST_MOUNT, err) != 0)
		return err->code;
	host_backups_set_up(h, h->choices.backups);
	host_sync_start(h);
	return 0;
}

int host_reconfigure(struct host *h, struct rfs_err *err)
{
	const enum host_loss loss = host_find_loss(h, h->choices.data_dir);

	if (loss == HOST_LOST_NOTHING) {
		if (host_find(h, err) != 0 || host_check_ready(h, err) != 0)
			return err->code;
		dialog_report(h->dialog,
		              "nothing was changed, because this host still has its settings");
		return 0;
	}
	h->runner = h->foreground ? host_remote : host_services;
	if (check_host(h, loss, err) != 0 || host_lock(h, err) != 0 ||
	    write_settings(h, loss, err) != 0 || (can_control(h) && start_programs(h, err) != 0))
		return err->code;
	dialog_report(h->dialog, "this host is %s of cluster %s again, %s%s", h->name, h->cluster,
	              h->is_witness ? "as its witness" : "with the mount at ",
	              h->is_witness ? "" : h->mount);
	if (!can_control(h))
		host_print_start_command(h);
	return 0;
}
