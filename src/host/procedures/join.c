/* The steps of `raftctl join` that make the node a member, and how they are undone. */
#include "join.h"

#include <string.h>
#include "../../base/check.h"
#include "../../base/log.h"
#include "../state/host_cluster.h"
#include "membership.h"
#include "wait.h"

/* ---- replacing a dead node ---- */

static int remove_and_lock_out(const struct host *h, const struct join *j, raft_id id,
                               struct rfs_err *err)
{
	struct cluster *c = host_connect(h, err);
	struct failure f = {0};
	struct roster r;
	int rc;

	if (c == NULL)
		return err->code;
	rc = host_take_answer(h, membership_confirm_removal(c, h->dialog, id, j->now_s, &r, NULL),
	                      err);
	if (rc == 0)
		rc = host_remove_node(h, id, err);
	/* This failure is no reason to undo the join. */
	if (rc == 0 && membership_finish_removal(c, &r, id, &f) != 0)
		dialog_warn(h->dialog, "%s:\n  %s", f.text, f.remedy->text);
	host_disconnect(h, c);
	failure_free(&f);
	roster_free(&r);
	return rc;
}

static int remove_dead_node(const struct host *h, const struct join *j, struct rfs_err *err)
{
	struct host_view view;
	raft_id id;

	if (host_view_node(h, h->id, &view, err) != 0)
		return err->code;
	if (view.is_member) /* an earlier run has come further, and j->replaced may now name this node */
		return 0;
	if (host_find_node(h, j->replaced, &id, err) != 0)
		return rfs_err_prefix(err, "--replace");
	if (host_view_node(h, id, &view, err) != 0)
		return err->code;
	if (view.runs)
		return rfs_err_set(err, -EBUSY,
		                   "node %llu still runs, so it is not replaced. Join without "
		                   "--replace, and then run 'raftctl leave' on the old host",
		                   ull(id));
	if (remove_and_lock_out(h, j, id, err) != 0)
		return err->code;
	dialog_report(h->dialog, "removed node %llu from the cluster", ull(id));
	return 0;
}

/* If this host has asked for the name of the host that it replaces, it has that name now. */
static int take_over_name(struct host *h, struct rfs_err *err)
{
	struct cluster *c = host_connect(h, err);
	const struct wire_member *m;
	bool is_renamed;

	if (c == NULL)
		return err->code;
	m = survey_member_of(view_members(host_survey(c)), h->id);
	is_renamed = m != NULL && cert_word_ok(m->name) && strcmp(m->name, h->name) != 0;
	if (is_renamed)
		(void)snprintf(h->name, sizeof(h->name), "%s", m->name);
	host_disconnect(h, c);
	if (!is_renamed)
		return 0;
	dialog_report(h->dialog, "this host now has the name %s", h->name);
	/* The nodes name the author of changes when a mount connects. */
	return host_control(h, RUNNER_STOP, HOST_MOUNT, err) != 0 ? err->code
	                                                          : host_start(h, HOST_MOUNT, err);
}

/* ---- joining ---- */

static int explain_used_address(const struct host *h, struct rfs_err *err)
{
	struct host_view view;
	raft_id id;

	if (host_find_node(h, h->address, &id, err) == 0 &&
	    host_view_node(h, id, &view, err) == 0 && view.runs)
		return rfs_err_set(err, -EADDRINUSE,
		                   "%s is the address of node %llu, which runs. Choose another "
		                   "address, or first run 'raftctl move' on that node's host",
		                   h->address, ull(id));
	return rfs_err_set(err, -EADDRINUSE,
	                   "%s is the address of another node. If this host takes its place, add "
	                   "--replace %s",
	                   h->address, SHELL_LINE(h->address).text);
}

static int add_node(struct host *h, struct join *j, struct rfs_err *err)
{
	int rc;

	if (j->replaced != NULL && remove_dead_node(h, j, err) != 0)
		return err->code;
	rc = host_add_node(h, j->stays_learner, err);
	if (rc == -EADDRINUSE)
		return explain_used_address(h, err);
	if (rc != 0)
		return rc;
	j->is_added = true;
	dialog_report(h->dialog, "added node %llu to the cluster%s", ull(h->id),
	              h->is_witness ? " as its witness" : "; it now receives the data");
	return j->replaced != NULL ? take_over_name(h, err) : 0;
}

int join_start(struct host *h, struct join *j, struct rfs_err *err)
{
	if (host_has_node(h) && host_start(h, HOST_NODE, err) != 0)
		return err->code;
	j->has_started_mount = !h->is_witness;
	if (host_start(h, HOST_MOUNT, err) != 0)
		return err->code;
	if (!host_has_node(h))
		return 0;
	/* Adding the node comes last, because the cluster depends on a node that votes. */
	j->may_be_member = j->adds_node;
	if (j->adds_node && add_node(h, j, err) != 0)
		return err->code;
	return host_wait_for_vote(h, err);
}

/* ---- undoing ---- */

/* Whether the cluster can commit the removal of this host's node while that node is stopped. A voter may be needed for
 * the majority, and a learner that receives data may become a voter at any moment. */
static bool can_stop_node_early(const struct host *h)
{
	struct host_view view;

	return host_view_node(h, h->id, &view, &(struct rfs_err){0}) == 0 && view.has_leader &&
	       view.is_settled && !view.is_voter && view.applied == 0;
}

int join_withdraw(const struct host *h, const struct join *j, struct rfs_err *err,
                  int (*undo)(const struct host *h, void *ctx, struct rfs_err *err), void *ctx)
{
	struct rfs_err ignored = {0};
	bool stops_node;
	int rc;

	rfs_check(j->may_be_member || !j->is_added);
	/* A running mount or node would report that its certificate is revoked. */
	if (j->has_started_mount)
		(void)host_control(h, RUNNER_STOP, HOST_MOUNT, &ignored);
	stops_node = j->may_be_member && can_stop_node_early(h);
	if (stops_node)
		(void)host_control(h, RUNNER_STOP, HOST_NODE, &ignored);
	rc = undo(h, ctx, err);
	if (rc != 0 && stops_node)
		(void)host_control(h, RUNNER_START, HOST_NODE, &ignored);
	return rc;
}
