/* The command 'raftctl rebuild': replaces the data of this host's node with a copy from the others.
 * A node without its data could vote twice in a term, so it is removed and added again. */
#include <errno.h>
#include <inttypes.h>
#include "../../datadir/learner_mark.h"
#include "../../datadir/paths.h"
#include "../../host/addresses/host_address.h"
#include "../../host/state/host_cluster.h"
#include "../../host/programs/host_command.h"
#include "../../host/programs/host_data.h"
#include "../../host/state/host_wait.h"

static int check_other_nodes(const struct host *h, bool *stays_learner, struct rfs_err *err)
{
	struct rfs_err why = {0};
	struct host_view view;
	char dir[PATH_MAX];

	if (!host_has_node(h))
		return rfs_err_set(err, RFS_ECONFIG, "this host has no node to rebuild");
	if (host_view_node(h, h->id, &view, err) != 0)
		return err->code;
	*stays_learner =
	        view.is_member ? view.stays_learner : learner_mark_exists(host_node_path(h, dir));
	if (view.is_refused)
		return rfs_err_set(
		        err, RFS_EIDENTITY,
		        "the other nodes refuse this host. To find out why, run: raftctl doctor");
	if (host_check_refusal(h, refusal_of_rebuild, &why) != 0)
		return rfs_err_set(err, why.code, "nothing was changed: %s. Run 'raftctl doctor'",
		                   why.msg);
	return 0;
}

static int set_learner_mark(const struct host *h, bool stays_learner, struct rfs_err *err)
{
	char dir[PATH_MAX];
	int rc = host_begin_node_user(h, err);

	if (rc == 0)
		rc = learner_mark_set(host_node_path(h, dir), stays_learner, err);
	host_end_node_user();
	return rc;
}

static int remove_stopped_node(const struct host *h, struct rfs_err *err)
{
	if (host_control(h, RUNNER_STOP, HOST_NODE, err) != 0)
		return err->code;
	host_print_step("stopped node %" PRIu64, h->id);
	/* WIRE_ADMIN_EXPECT keeps the certificate valid while the node is no member. */
	if (host_admin(h, WIRE_ADMIN_EXPECT, h->id, err) != 0 ||
	    host_admin(h, WIRE_ADMIN_REMOVE, h->id, err) != 0)
		return err->code;
	host_print_step("removed node %" PRIu64 " from the cluster", h->id);
	return 0;
}

static int move_data_aside(const struct host *h, struct rfs_err *err)
{
	char dir[PATH_MAX], kept[PATH_MAX];
	int rc = host_begin_node_user(h, err);

	if (rc == 0)
		rc = datadir_set_aside(host_node_path(h, dir), kept, err);
	host_end_node_user();
	if (rc == 0)
		host_print_step("kept the old data as %s; %s", kept,
		                datadir_is_diverged(kept) || datadir_has_other_side(kept)
		                        ? "it may have changes that no other node has"
		                        : "delete it when the node is a voter again");
	return rc == -ENOENT ? 0 : rc;
}

static int rebuild_node(struct host *h, struct rfs_err *err)
{
	struct rfs_err ignored = {0};
	bool stays_learner = false;

	if (host_open_ready(h, err) != 0 || host_check_unmoved(h, err) != 0 ||
	    check_other_nodes(h, &stays_learner, err) != 0 ||
	    set_learner_mark(h, stays_learner, err) != 0)
		return err->code;
	if (remove_stopped_node(h, err) != 0 || move_data_aside(h, err) != 0 ||
	    host_add_node(h, stays_learner, err) != 0 || set_learner_mark(h, false, err) != 0) {
		(void)host_control(h, RUNNER_START, HOST_NODE,
		                   &ignored); /* it may still be a voter */
		return rfs_err_prefix(err, "the rebuild is not finished, so repeat the command");
	}
	host_print_step("added node %" PRIu64 " to the cluster again", h->id);
	return host_start(h, HOST_NODE, err) != 0 ? err->code : host_wait_for_vote(h, err);
}

static int rebuild_run(struct ctl *ctl)
{
	return host_run_command(ctl, rebuild_node);
}

static const char details[] =
        "  raftctl rebuild\n"
        "\n"
        "Use this if the data of this host's node is damaged or lost, or if it has diverged and\n"
        "you prefer the data of the majority. The node keeps its id and its certificate, and\n"
        "receives all data from the other nodes. Those must form a majority without this node.\n"
        "The old data is kept as nodes/ID.damaged-TIME. The directory stays mounted. Repeating\n"
        "the command is safe.\n"
        "\n"
        "Exit codes: 0 the node is a voter again; 1 failed; 2 wrong usage, or the host is not\n"
        "set up; 3 too few nodes respond; 4 permission denied.\n";

const struct ctl_command cmd_rebuild = {
        .name = "rebuild",
        .operands = "",
        .summary = "replace this node's data with a copy from the other nodes",
        .details = details,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST,
        .offline = true,
        .run = rebuild_run,
};
