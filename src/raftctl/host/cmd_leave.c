/* The command 'raftctl leave': undoes init or join.
 *
 * The data is only deleted if the cluster has committed the removal, because then a majority of the
 * remaining nodes has every change. In all other cases the data is renamed. */
#include <errno.h>
#include <unistd.h>
#include "../../base/log.h"
#include "../../client/uv/enroll.h"
#include "host_backups.h"
#include "host_cluster.h"
#include "host_command.h"
#include "host_data.h"
#include "host_record.h"

/* Error: RFS_EIDENTITY if the cluster has removed this host earlier, or refuses it. */
static int remove_node(const struct host *h, struct rfs_err *err)
{
	struct host_view view, after;
	struct rfs_err ignored = {0};

	if (host_view_node(h, h->id, &view, err) != 0)
		return err->code;
	if (view.is_voter && view.other_voters == 0)
		return rfs_err_set(err, -EBUSY,
		                   "node %llu is the last node, so the cluster would end",
		                   ull(h->id));
	if (view.is_refused)
		return rfs_err_set(err, RFS_EIDENTITY, "the other nodes refuse this host");
	if (view.other_voters_up == 0)
		return rfs_err_set(err, RFS_ENOQUORUM, "no other node answers");
	if (view.is_voter && 2 * view.other_voters_up <= view.other_voters)
		return rfs_err_set(
		        err, RFS_ENOQUORUM,
		        "only %u of the %u other voters can be reached, which is no majority. "
		        "Start the missing nodes, or remove them with 'raftctl member remove ID'",
		        view.other_voters_up, view.other_voters);
	/* The removal revokes this host's certificate, so the reply may be lost. */
	if (host_admin(h, WIRE_ADMIN_REMOVE, h->id, err) != 0 &&
	    (host_view_node(h, h->id, &after, &ignored) != 0 || !after.is_refused))
		return err->code;
	if (!view.is_member && h->state == HOST_READY)
		return rfs_err_set(err, RFS_EIDENTITY, "the node was removed earlier");
	return 0;
}

static int remove_from_cluster(const struct host *h, struct rfs_err *err)
{
	static struct config cfg;
	char file[PATH_MAX];

	if (access(host_config_path(h, HOST_CLUSTER_FILE, file), F_OK) != 0 &&
	    h->state == HOST_UNFINISHED)
		return 0; /* no node has run here */
	if (host_has_node(h))
		return remove_node(h, err);
	if (config_load(&cfg, file, err) != 0)
		return err->code;
	return enroll_leave(&cfg, h->ctl->timeout_ms, err);
}

/* Ask the cluster to remove this host, and record the result. */
static int begin_leaving(struct host *h, struct rfs_err *err)
{
	struct rfs_err why = {0};
	int rc = remove_from_cluster(h, &why);

	if (rc == 0)
		host_print_step("removed %s from the cluster", h->name);
	else if (host_check_interrupt(err) != 0)
		return err->code;
	else if (rc == RFS_EIDENTITY)
		host_print_step("the cluster no longer accepts %s", h->name);
	else if (host_option(h, "force") != NULL)
		host_print_step("leaving without the cluster's confirmation: %s", why.msg);
	else
		return rfs_err_set(
		        err, rc,
		        "%s. To leave anyway, and keep a copy of the data: raftctl leave --force",
		        why.msg);
	h->state = rc == 0 ? HOST_REMOVED : HOST_ABANDONED;
	return host_save(h, err);
}

static int leave_cluster(struct host *h, struct rfs_err *err)
{
	if (host_open(h, err) != 0)
		return err->code;
	if ((h->state == HOST_READY || h->state == HOST_UNFINISHED) && begin_leaving(h, err) != 0)
		return err->code;
	host_backups_remove(h);
	if (h->runner->remove(h, err) != 0)
		return err->code;
	host_print_step("unmounted %s%s", h->mount,
	                host_has_node(h) ? ", and stopped the node" : "");
	if (host_delete_files(h, err) != 0)
		return err->code;
	if (h->state == HOST_REMOVED)
		host_print_step("deleted the data and the keys in %s", h->data_dir);
	else
		host_print_step("kept the data and the keys as %s/*.left-*; delete them when you "
		                "no longer need them",
		                h->data_dir);
	return 0;
}

static int leave_run(struct ctl *ctl)
{
	return host_run_command(ctl, leave_cluster);
}

static const struct ctl_option options[] = {
        {"force", NULL, "leave even if the cluster cannot remove this host"},
        {0},
};

static const char details[] =
        "  raftctl leave\n"
        "\n"
        "Undoes 'raftctl init' or 'raftctl join': the cluster removes this host, the mount and\n"
        "the node stop, and this host's data and keys are deleted.\n"
        "\n"
        "--force is needed on the last node, if the cluster does not answer, and if the other\n"
        "nodes would have no majority. The data and the keys are then renamed to *.left-TIME\n"
        "instead of deleted. They are also kept if the cluster has removed this host earlier.\n"
        "\n"
        "Exit codes: 0 done; 1 failed, or this is the last node; 2 wrong usage, or the host is\n"
        "not set up; 3 too few nodes answer; 4 permission denied.\n";

const struct ctl_command cmd_leave = {
        .name = "leave",
        .operands = "",
        .summary = "remove this host from its cluster",
        .details = details,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST,
        .options = options,
        .offline = true,
        .run = leave_run,
};
