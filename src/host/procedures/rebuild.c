/* The steps of `raftctl rebuild`. */
#include "rebuild.h"

#include "../../base/log.h"
#include "../addresses/host_clone.h"
#include "wait.h"

static int check_other_nodes(const struct host *h, bool *stays_learner,
                             struct host_contacts *others, struct rfs_err *err)
{
	struct rfs_err why = {0};
	struct host_view view;

	if (!host_has_node(h))
		return rfs_err_set(err, RFS_ECONFIG, "this host has no node to rebuild");
	if (host_view_node(h, h->id, &view, err) != 0)
		return err->code;
	*stays_learner = view.is_member ? view.stays_learner : machine_has(h, ITEM_LEARNER_MARK);
	*others = view.others;
	if (view.is_refused)
		return rfs_err_set(
		        err, RFS_EIDENTITY,
		        "the other nodes refuse this host. To find out why, run: raftctl doctor");
	if (host_check_refusal(h, refusal_of_rebuild, &why) != 0)
		return rfs_err_set(err, why.code, "nothing was changed: %s. Run 'raftctl doctor'",
		                   why.msg);
	return 0;
}

static int remove_stopped_node(const struct host *h, struct rfs_err *err)
{
	/* This request keeps the certificate valid while the node is no member. */
	const struct wire_admin expect = {.kind = WIRE_ADMIN_EXPECT, .member = h->id};

	if (host_control(h, RUNNER_STOP, HOST_NODE, err) != 0)
		return err->code;
	dialog_report(h->dialog, "stopped node %llu", ull(h->id));
	if ((!h->has_no_roster && host_admin(h, expect, err) != 0) ||
	    host_remove_node(h, h->id, err) != 0)
		return err->code;
	dialog_report(h->dialog, "removed node %llu from the cluster", ull(h->id));
	return 0;
}

int host_rebuild(const struct host *h, struct rfs_err *err)
{
	const struct host_machine *machine = h->machine;
	bool stays_learner = false;
	/* Only the node may know the newer members, so remember them for the time when it is stopped. */
	struct host_contacts others = {0};
	struct host informed = *h;

	informed.contacts = &others;
	h = &informed;
	if (host_check_unmoved(h, err) != 0 ||
	    check_other_nodes(h, &stays_learner, &others, err) != 0 ||
	    machine->set_mark(h, ITEM_LEARNER_MARK, stays_learner, err) != 0)
		return err->code;
	if (remove_stopped_node(h, err) != 0 || machine->set_damaged_data_aside(h, err) != 0 ||
	    host_add_node(h, stays_learner, err) != 0 ||
	    machine->set_mark(h, ITEM_LEARNER_MARK, false, err) != 0) {
		/* The node may still be a voter. */
		(void)host_control(h, RUNNER_START, HOST_NODE, &(struct rfs_err){0});
		return rfs_err_prefix(err, "the rebuild is not finished, so repeat the command");
	}
	dialog_report(h->dialog, "added node %llu to the cluster again", ull(h->id));
	return host_start(h, HOST_NODE, err) != 0 ? err->code : host_wait_for_vote(h, err);
}
