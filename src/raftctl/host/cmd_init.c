/* The command 'raftctl init': makes this host the first one of a new cluster. */
#include <inttypes.h>
#include <string.h>
#include "../../base/clock.h"
#include "../../base/fsdir.h"
#include "../../tls/host_files.h"
#include "../core/backup_options.h"
#include "cmd_init.h"
#include "../../host/programs/host_command.h"
#include "../../host/programs/host_options.h"
#include "../../host/setup/host_setup.h"

static int choose_cluster_id(const char *dir, struct rfs_err *err)
{
	struct roster r;
	int rc = host_files_read_roster(dir, &r, err);

	if (rc != 0)
		return rc;
	r.cluster_id = (uint32_t)clock_random_u64() | 1;
	rc = host_files_write_roster(dir, &r, err);
	roster_free(&r);
	return rc;
}

static int create_authority(struct host *h, void *ctx, struct rfs_err *err)
{
	struct roster_host first = {.node_id = h->id != 0 ? h->id : 1};
	char dir[PATH_MAX];

	(void)ctx;
	h->id = first.node_id;
	memcpy(first.name, h->name, sizeof(first.name));
	if (snprintf(first.address, sizeof(first.address), "%s", h->address) >=
	    (int)sizeof(first.address))
		return rfs_err_set(err, RFS_ECONFIG, "--listen: the address is too long");
	/* A run that was killed may have left keys. No node has used them. */
	(void)fsdir_remove_tree(host_data_path(h, HOST_TLS_DIR, dir));
	if (host_files_create_cluster(dir, h->cluster, &first, err) != 0 ||
	    (host_option(h, OPT_CLUSTER_NAME) != NULL && choose_cluster_id(dir, err) != 0))
		return err->code;
	host_print_step("created the certificate authority of cluster %s, and a certificate for %s",
	                h->cluster, h->name);
	return 0;
}

int init_host(struct host *h, int (*restore)(const struct host *h, struct rfs_err *err),
              struct rfs_err *err)
{
	const char *name = host_option(h, OPT_CLUSTER_NAME), *backup = host_option(h, OPT_RESTORE);
	const struct host_setup setup = {.create_keys = create_authority,
	                                 .create_data = restore,
	                                 .is_empty = backup == NULL};

	/* h->origin is saved in a file that everybody can read. */
	if (backup != NULL && rclone_is_remote(backup) && rclone_check_remote(backup, err) != 0)
		return err->code;
	if (name == NULL)
		(void)snprintf(h->cluster, sizeof(h->cluster), "raftfs-%06" PRIx64,
		               clock_random_u64() & 0xffffff);
	else if (cert_word_ok(name))
		(void)snprintf(h->cluster, sizeof(h->cluster), "%s", name);
	else
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "--cluster-name %s: use 1 to %u letters, digits, '.', '_' and '-'", name,
		        CERT_WORD_MAX);
	(void)snprintf(h->origin, sizeof(h->origin), "%s%s",
	               backup != NULL ? "init --restore " : "init", backup != NULL ? backup : "");
	return host_set_up(h, &setup, err);
}

static int init_empty_host(struct host *h, struct rfs_err *err)
{
	return init_host(h, NULL, err);
}

static int init_run(struct ctl *ctl)
{
	return host_run_command(ctl, init_empty_host);
}

static const struct ctl_option options[] = {
        HOST_SETUP_OPTIONS,
        OPTION_TEXT(OPT_CLUSTER_NAME, "NAME", "the name of the cluster (default: raftfs- and a random number)"),
        OPTION_OF(OPERAND_FILE, OPT_RESTORE, "BACKUP", "restore from a backup: a file, a directory, NAME:PATH, or latest"),
        BACKUP_INPUT_OPTIONS,
        CTL_OPTION_YES,
        {0},
};

static const char details[] =
        "  raftctl init\n"
        "  raftctl init --listen 10.0.0.1 --mount /etc/shared\n"
        "\n"
        "Creates the certificates and the cluster file, starts a node and a mount as systemd\n"
        "services, and prints the command for the next host.\n"
        "The data is in " HOST_DEFAULT_DATA_DIR ".\n"
        "\n"
        "The node listens on the address of the interface with the default route or, without\n"
        "such a route, on the only address of the host. If its port is not 7001, the default\n"
        "port of etcd's API is the node's port plus 100. If the default port of the API is in\n"
        "use, the node takes the next free one.\n"
        "\n"
        "With --advertise, the other hosts connect to that address, which NAT or port\n"
        "forwarding maps to this host. The node then listens on all addresses, with the same\n"
        "port, unless --listen names another address or port, such as 0.0.0.0:7001.\n"
        "\n"
        "Metrics and a status page are on the node's port plus 10000, or on the next free port.\n"
        "They are reachable only from this host, unless --metrics names an address such as\n"
        "0.0.0.0. They need no password, and show no keys or values.\n"
        "\n"
        "The host makes a backup every night: see 'raftctl backups --help'.\n"
        "\n"
        "The directory for the mount must be empty or new. Its path and that of the data\n"
        "directory may contain letters, digits and the characters /._-+@=~.\n"
        "\n"
        "With --foreground, the node and the mount run in this process group, and are\n"
        "restarted when they die. All output goes to standard output. Nothing is written\n"
        "outside the data directory and the mount point. This also works without root; the top\n"
        "directory of a new cluster then belongs to the user.\n"
        "\n"
        "If a step fails, the steps before it are undone. Repeating the command is safe: on a\n"
        "host that is set up, it only starts the node and the mount.\n"
        "\n"
        "Exit codes: 0 done; 1 failed; 2 wrong usage; 3 the node or the mount did not respond\n"
        "in time; 4 permission denied.\n";

const struct ctl_command cmd_init = {
        .name = "init",
        .operands = "",
        .summary = "make this host the first one of a new cluster",
        .details = details,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST,
        .options = options,
        .offline = true,
        .run = init_run,
        .delegated_option = OPT_RESTORE,
};
