/* The steps of `raftctl leave` that concern the cluster. */
#include "leave.h"

#include "../addresses/host_clone.h"
#include "../state/host_offer.h"

/* Check that the cluster can remove the node. Error: RFS_EIDENTITY if the cluster refuses this host. */
static int check_removal(const struct host *h, struct host_view *view, struct rfs_err *err)
{
	/* Nodes that `recover` has left out together still accept each other. */
	if (host_is_revoked(h))
		return rfs_err_set(err, RFS_EIDENTITY, "the cluster has revoked this host");
	if (host_view_node(h, h->id, view, err) != 0)
		return err->code;
	if (view->is_clone)
		return host_refuse_clone(h, err);
	if (view->is_refused && !(view->is_voter && view->other_voters == 0))
		return rfs_err_set(err, RFS_EIDENTITY, "the other nodes refuse this host");
	return host_check_refusal(h, refusal_of_removal, err);
}

/* Stop the mount while its certificate is valid, so that it can close its session, which releases its
 * locks at once. Without a leader the removal will probably fail, so the mount stays. */
static bool stop_mount_early(const struct host *h, const struct host_view *view)
{
	struct rfs_err ignored = {0};

	return view->has_leader && !h->is_witness &&
	       host_control(h, RUNNER_STOP, HOST_MOUNT, &ignored) == 0;
}

/* Error: RFS_EIDENTITY if the cluster has removed this host earlier, or refuses it. */
static int remove_node(const struct host *h, bool *is_unmounted, struct rfs_err *err)
{
	struct host_view view = {0}, after;
	struct rfs_err ignored = {0};

	if (check_removal(h, &view, err) != 0)
		return err->code;
	*is_unmounted = stop_mount_early(h, &view);
	/* The removal revokes this host's certificate, so the reply may be lost. */
	if (host_remove_node(h, h->id, err) != 0 &&
	    (host_view_node(h, h->id, &after, &ignored) != 0 || !after.is_refused))
		return err->code;
	if (!view.is_member && h->state == HOST_READY)
		return rfs_err_set(err, RFS_EIDENTITY, "the node was removed earlier");
	return 0;
}

static int remove_from_cluster(const struct host *h, bool *is_unmounted, struct rfs_err *err)
{
	struct host_view view;

	if (h->state == HOST_UNFINISHED && !machine_has(h, ITEM_CLUSTER_FILE))
		return 0; /* no node has run here */
	if (host_has_node(h))
		return remove_node(h, is_unmounted, err);
	if (h->machine->check_cluster_file(h, err) != 0 || host_view_node(h, 0, &view, err) != 0)
		return err->code;
	if (host_is_revoked(h) || view.is_refused)
		return rfs_err_set(err, RFS_EIDENTITY, "the cluster has revoked this host");
	*is_unmounted = stop_mount_early(h, &view);
	return h->machine->return_certificate(h, false, err);
}

/* An interrupted `raftctl rejoin` may have received a second certificate. */
static void revoke_new_certificate(const struct host *h)
{
	struct rfs_err why = {0};

	if (!machine_has(h, ITEM_NEW_CERT))
		return;
	if (h->machine->return_certificate(h, true, &why) == 0)
		dialog_report(h->dialog, "revoked the certificate of the unfinished rejoin");
	else
		dialog_report(
		        h->dialog,
		        "the certificate of the unfinished rejoin may stay listed for a day: %s",
		        why.msg);
}

static int refuse_to_leave(const struct host *h, const struct rfs_err *why, struct rfs_err *err)
{
	(void)rfs_err_set(err, why->code, "%s.%s To leave anyway:", why->msg,
	                  why->code == RFS_ENOQUORUM ? " 'raftctl doctor' says what to do." : "");
	return host_offer_leave(h, h, "--force", err);
}

/* Ask the cluster to remove this host, and record the result. */
static int begin_leaving(struct host *h, bool is_forced, struct rfs_err *err)
{
	struct rfs_err why = {0}, ignored = {0};
	/* Before the removal, because that revokes the host. */
	struct leave_facts facts = host_get_leave_facts(h, false);
	bool is_unmounted = false;
	int rc = remove_from_cluster(h, &is_unmounted, &why);

	if (rc == -ENOTUNIQ) {
		*err = why;
		return rc;
	}
	if (rc == 0) {
		dialog_report(h->dialog, "removed %s from the cluster", h->name);
	} else if (rc == RFS_EIDENTITY && !machine_is_interrupted(h)) {
		dialog_report(h->dialog, "the cluster no longer accepts %s", h->name);
	} else if (is_forced && !machine_is_interrupted(h)) {
		dialog_report(h->dialog, "leaving without the cluster's confirmation: %s", why.msg);
	} else {
		if (is_unmounted)
			(void)host_control(h, RUNNER_START, HOST_MOUNT, &ignored);
		return machine_check_interrupt(h, err) != 0 ? err->code
		                                            : refuse_to_leave(h, &why, err);
	}
	revoke_new_certificate(h);
	facts.may_have_only_copy |= host_get_leave_facts(h, false).may_have_only_copy;
	h->state = leave_deletes_data(facts, rc == 0) ? HOST_REMOVED : HOST_ABANDONED;
	if (rc == 0 && facts.may_have_only_copy)
		dialog_report(h->dialog,
		              "the nodes have differed, so this host may have the only copy of "
		              "some changes");
	return h->machine->save(h, err);
}

static int ask_user(const struct host *h, const struct leave_request *r, struct rfs_err *err)
{
	int rc;

	if (r->is_forced)
		return 0;
	if (r->is_clone)
		rc = dialog_confirm(h->dialog, NULL, "this machine stops being the host %s",
		                    h->name);
	else
		rc = dialog_confirm(
		        h->dialog, NULL, "%s leaves cluster %s, and its data and keys are %s",
		        h->name, h->cluster,
		        leave_deletes_data(host_get_leave_facts(h, false), true) ? "deleted"
		                                                                 : "renamed");
	return host_take_answer(h, rc, err);
}

/* Refuse before the question, and in a dry run. The check is repeated just before the removal. */
static int refuse_early(const struct host *h, const struct leave_request *r, struct rfs_err *err)
{
	struct rfs_err why = {0};
	struct host_view view;

	if (h->state == HOST_READY && host_has_node(h) && !r->is_forced && !r->is_clone &&
	    check_removal(h, &view, &why) != 0 && why.code != RFS_EIDENTITY &&
	    why.code != -ENOTUNIQ)
		return refuse_to_leave(h, &why, err);
	buf_clear(&h->caller->next_command); /* it belongs to `why` */
	return 0;
}

/* The cluster keeps the member and the certificate, because they belong to the original. */
static int begin_leaving_as_clone(struct host *h, struct rfs_err *err)
{
	dialog_report(h->dialog, "the cluster was not changed, and still has the host %s", h->name);
	h->state = HOST_ABANDONED;
	return h->machine->save(h, err);
}

int leave_cluster(struct host *h, const struct leave_request *r, struct rfs_err *err)
{
	const bool has_begun = h->state == HOST_REMOVED || h->state == HOST_ABANDONED;
	bool affects_others = false;

	if (!has_begun && !r->is_clone && host_check_not_clone(h, err) != 0)
		return err->code;
	if (!has_begun && r->is_clone && !r->is_forced && host_check_not_original(h, err) != 0)
		return err->code;
	if (h->state == HOST_READY && r->show_effects != NULL) {
		affects_others = r->show_effects(h);
		dialog_report(h->dialog, "- the command %s",
		              leave_describe(host_get_leave_facts(h, r->is_clone)));
	}
	if (refuse_early(h, r, err) != 0)
		return err->code;
	if (r->is_dry_run)
		return 0;
	if (machine_check_interrupt(h, err) != 0 || (affects_others && ask_user(h, r, err) != 0))
		return err->code;
	if (has_begun)
		return 0;
	return r->is_clone ? begin_leaving_as_clone(h, err) : begin_leaving(h, r->is_forced, err);
}
