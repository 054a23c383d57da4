/* The command 'raftctl upgrade': restarts the node and the mount with the installed programs. */
#include "host_backups.h"
#include "host_cluster.h"
#include "host_command.h"
#include "host_services.h"
#include "host_wait.h"

static int restart_program(const struct host *h, enum host_program program, struct rfs_err *err)
{
	return h->runner->stop(h, program, err) != 0 ? err->code : host_start(h, program, err);
}

static int restart_node(const struct host *h, bool force, struct rfs_err *err)
{
	struct host_view view;

	if (force)
		return restart_program(h, HOST_NODE, err);
	if (host_view_node(h, h->id, &view, err) != 0)
		return err->code;
	/* Refuse a restart that would cost the quorum, unless all other voters run: a cluster of
	 * one or two nodes loses its quorum in every restart. */
	if (view.answers && view.other_voters_up < view.other_voters &&
	    !host_others_have_quorum(&view))
		return rfs_err_set(
		        err, RFS_ENOQUORUM,
		        "only %u of the %u other voters can be reached, so the cluster "
		        "would stop during the restart. Start the missing nodes, or add --force",
		        view.other_voters_up, view.other_voters);
	return restart_program(h, HOST_NODE, err) != 0 ? err->code : host_wait_for_vote(h, err);
}

static int upgrade_host(struct host *h, struct rfs_err *err)
{
	bool force = host_option(h, "force") != NULL;

	if (host_open_ready(h, err) != 0 ||
	    (!h->foreground && host_install_services(h, err) != 0) ||
	    (host_has_node(h) && restart_node(h, force, err) != 0) ||
	    restart_program(h, HOST_MOUNT, err) != 0 ||
	    (!force && host_wait_for_fresh_mount(h, err) != 0))
		return err->code;
	host_backups_set_up(h);
	host_print_step("this host runs the installed version; continue with the next host");
	return 0;
}

static int upgrade_run(struct ctl *ctl)
{
	return host_run_command(ctl, upgrade_host);
}

static const struct ctl_option options[] = {
        {"force", NULL, "restart even if other nodes are down, and do not wait for them"},
        {0},
};

static const char details[] =
        "  apt install ./raftd_*.deb ./raftfs_*.deb && raftctl upgrade\n"
        "\n"
        "Run this on one host after the other. It checks that the cluster can do without this\n"
        "node, restarts the node, waits until the node has caught up, and restarts the mount.\n"
        "Programs on this host lose their open files and locks in the directory.\n"
        "\n"
        "If other nodes are down and the cluster needs this one, the command refuses, except\n"
        "with --force.\n"
        "\n"
        "Exit codes: 0 done; 1 failed; 2 wrong usage, or the host is not set up; 3 too few\n"
        "nodes answer; 4 permission denied.\n";

const struct ctl_command cmd_upgrade = {
        .name = "upgrade",
        .operands = "",
        .summary = "restart this host's node and mount with the installed version",
        .details = details,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST,
        .options = options,
        .offline = true,
        .run = upgrade_run,
};
