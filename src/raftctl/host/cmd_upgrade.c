/* The command 'raftctl upgrade': replaces the mount and the node by the installed programs. */
#include "host_address.h"
#include "host_backups.h"
#include "host_cluster.h"
#include "host_command.h"
#include "host_handover.h"
#include "host_mount_point.h"
#include "host_runner.h"
#include "host_wait.h"

/* Refuse a restart that would cost the quorum, unless all other voters run: a cluster of one or two
 * nodes loses its quorum in every restart. */
static int check_quorum(const struct host *h, struct rfs_err *err)
{
	struct host_view view;

	if (host_view_node(h, h->id, &view, err) != 0)
		return err->code;
	if (view.answers && view.other_voters_up < view.other_voters &&
	    !host_others_have_quorum(&view))
		return rfs_err_set(
		        err, RFS_ENOQUORUM,
		        "only %u of the %u other voters can be reached, so the cluster "
		        "would stop during the restart. Start the missing nodes, or add --force",
		        view.other_voters_up, view.other_voters);
	return 0;
}

/* Repeats the check, because the command may have waited for locks since the first one. */
static int restart_node(const struct host *h, bool force, struct rfs_err *err)
{
	if ((!force && check_quorum(h, err) != 0) ||
	    host_control(h, RUNNER_STOP, HOST_NODE, err) != 0 || host_start(h, HOST_NODE, err) != 0)
		return err->code;
	return force ? 0 : host_wait_for_vote(h, err);
}

/* All checks come before the first change. A handover comes before the restart of the node, because
 * its failure does no harm. A new mount comes after it, because it may need the node. */
static int upgrade_host(struct host *h, struct rfs_err *err)
{
	bool force = host_option(h, "force") != NULL;
	enum host_mount_plan plan = HOST_MOUNT_START;

	if (host_open_ready(h, err) != 0 ||
	    (host_has_node(h) && !force && check_quorum(h, err) != 0) ||
	    (!h->is_witness && host_plan_mount(h, force, &plan, err) != 0))
		return err->code;
	if (host_create_mount_point(h, err) != 0 ||
	    (!h->foreground && host_install_services(h, err) != 0) ||
	    (plan == HOST_MOUNT_HAND_OVER && host_replace_mount(h, force, plan, err) != 0) ||
	    (host_has_node(h) && restart_node(h, force, err) != 0) ||
	    (plan != HOST_MOUNT_HAND_OVER && !h->is_witness &&
	     host_replace_mount(h, force, plan, err) != 0) ||
	    (!force && host_wait_for_fresh_mount(h, err) != 0))
		return err->code;
	host_backups_set_up(h);
	host_print_page(h);
	host_print_step("this host runs the installed version; continue with the next host");
	return 0;
}

static int upgrade_run(struct ctl *ctl)
{
	return host_run_command(ctl, upgrade_host);
}

static const struct ctl_option options[] = {
        {"force", NULL, "continue even if other nodes are down, or programs lose locks"},
        {0},
};

static const char details[] =
        "  apt install ./raftd_*.deb ./raftfs_*.deb && raftctl upgrade\n"
        "  ./install.sh && raftctl upgrade      # on a host that was installed from the archive\n"
        "\n"
        "Run this on one host after the other. It checks that the cluster can do without this\n"
        "node, hands the mount over to the installed raftfs, restarts the node, and waits until\n"
        "the node has caught up. Programs keep their open files and locks, and only notice a\n"
        "pause. If the handover fails, the old raftfs continues.\n"
        "\n"
        "A mount of version 0.1.0 cannot hand over, and neither can one whose kernel options,\n"
        "such as ro or acl, have changed. The command then mounts again, and programs lose\n"
        "their open files. It first waits as long as --timeout until they have released all\n"
        "locks. If locks remain, it names them and changes nothing.\n"
        "\n"
        "If other nodes are down and the cluster needs this one, the command refuses. --force\n"
        "skips both checks, and does not wait for other nodes.\n"
        "\n"
        "Exit codes: 0 done; 1 failed, or locks remain; 2 wrong usage, or the host is not set up;\n"
        "3 too few nodes answer; 4 permission denied.\n";

const struct ctl_command cmd_upgrade = {
        .name = "upgrade",
        .operands = "",
        .summary = "switch this host's node and mount to the installed version",
        .details = details,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST,
        .options = options,
        .offline = true,
        .run = upgrade_run,
};
