/* The command 'raftctl leave': undoes init or join.
 *
 * The data is only deleted if the cluster has committed the removal, because then a majority of the
 * remaining nodes has every change. In all other cases the data is renamed. */
#include <errno.h>
#include <unistd.h>
#include "../../base/log.h"
#include "../../client/uv/enroll.h"
#include "../../tls/host_files.h"
#include "../core/confirm.h"
#include "../../host/state/host.h"
#include "../../host/backups/host_backups.h"
#include "../../host/addresses/host_clone.h"
#include "../../host/state/host_cluster.h"
#include "../../host/programs/host_command.h"
#include "../../host/programs/host_data.h"
#include "../../host/state/host_offer.h"
#include "../../host/programs/host_sync.h"
#include "../../host/state/leave_effects.h"
#include "../../host/state/old_data.h"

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
	struct host_view view, after;
	struct rfs_err ignored = {0};

	if (check_removal(h, &view, err) != 0)
		return err->code;
	*is_unmounted = stop_mount_early(h, &view);
	/* The removal revokes this host's certificate, so the reply may be lost. */
	if (host_admin(h, WIRE_ADMIN_REMOVE, h->id, err) != 0 &&
	    (host_view_node(h, h->id, &after, &ignored) != 0 || !after.is_refused))
		return err->code;
	if (!view.is_member && h->state == HOST_READY)
		return rfs_err_set(err, RFS_EIDENTITY, "the node was removed earlier");
	return 0;
}

static int remove_from_cluster(const struct host *h, bool *is_unmounted, struct rfs_err *err)
{
	static struct config cfg;
	struct host_view view;
	char file[PATH_MAX];

	if (access(host_config_path(h, HOST_CLUSTER_FILE, file), F_OK) != 0 &&
	    h->state == HOST_UNFINISHED)
		return 0; /* no node has run here */
	if (host_has_node(h))
		return remove_node(h, is_unmounted, err);
	if (config_load(&cfg, file, err) != 0 || host_view_node(h, 0, &view, err) != 0)
		return err->code;
	if (host_is_revoked(h) || view.is_refused)
		return rfs_err_set(err, RFS_EIDENTITY, "the cluster has revoked this host");
	*is_unmounted = stop_mount_early(h, &view);
	return enroll_leave(&cfg, h->ctl->cluster->timeout_ms, err);
}

static int leave_with_new_keys(const struct host *h, struct rfs_err *err)
{
	static struct config cfg;
	char path[PATH_MAX];

	if (config_load(&cfg, host_config_path(h, HOST_CLUSTER_FILE, path), err) != 0 ||
	    config_absolute(host_data_path(h, HOST_NEW_TLS_DIR, path), cfg.tls.managed, err) != 0)
		return err->code;
	cfg.n_nodes = cfg.n_contacts = 0; /* they are those of the old site */
	if (config_tls_load_managed(&cfg, err) != 0)
		return err->code;
	return enroll_leave(&cfg, h->ctl->cluster->timeout_ms, err);
}

/* An interrupted `raftctl rejoin` may have received a second certificate. */
static void revoke_new_certificate(const struct host *h)
{
	struct rfs_err why = {0};
	char cert[PATH_MAX];

	if (access(host_data_path(h, HOST_NEW_TLS_DIR "/" HOST_CERT_FILE, cert), F_OK) != 0)
		return;
	if (leave_with_new_keys(h, &why) == 0)
		host_print_step("revoked the certificate of the unfinished rejoin");
	else
		host_print_step(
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
static int begin_leaving(struct host *h, struct rfs_err *err)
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
		host_print_step("removed %s from the cluster", h->name);
	} else if (rc == RFS_EIDENTITY && !interrupts_pending()) {
		host_print_step("the cluster no longer accepts %s", h->name);
	} else if (host_option(h, OPT_FORCE) != NULL && !interrupts_pending()) {
		host_print_step("leaving without the cluster's confirmation: %s", why.msg);
	} else {
		if (is_unmounted)
			(void)host_control(h, RUNNER_START, HOST_MOUNT, &ignored);
		return host_check_interrupt(err) != 0 ? err->code : refuse_to_leave(h, &why, err);
	}
	revoke_new_certificate(h);
	facts.may_have_only_copy |= host_get_leave_facts(h, false).may_have_only_copy;
	h->state = leave_deletes_data(facts, rc == 0) ? HOST_REMOVED : HOST_ABANDONED;
	if (rc == 0 && facts.may_have_only_copy)
		host_print_step("the nodes have differed, so this host may have the only copy of "
		                "some changes");
	return host_save(h, err);
}

static int ask_user(const struct host *h, enum leave_impact impact, struct rfs_err *err)
{
	int (*confirm)(struct ctl *, const char *, ...) =
	        impact == LEAVE_AFFECTS_USERS ? ctl_confirm : ctl_confirm_if_typed;

	if (impact == LEAVE_AFFECTS_NOBODY || host_option(h, OPT_FORCE) != NULL)
		return 0;
	if (host_option(h, OPT_CLONE) != NULL)
		return host_check_consent(
		        confirm(h->ctl, "this machine stops being the host %s", h->name), err);
	return host_check_consent(
	        confirm(h->ctl, "%s leaves cluster %s, and its data and keys are %s", h->name,
	                h->cluster,
	                leave_deletes_data(host_get_leave_facts(h, false), true) ? "deleted"
	                                                                         : "renamed"),
	        err);
}

/* Refuse before the question, and in a dry run. The check is repeated just before the removal. */
static int refuse_early(const struct host *h, struct rfs_err *err)
{
	struct rfs_err why = {0};
	struct host_view view;

	if (h->state == HOST_READY && host_has_node(h) && host_option(h, OPT_FORCE) == NULL &&
	    host_option(h, OPT_CLONE) == NULL && check_removal(h, &view, &why) != 0 &&
	    why.code != RFS_EIDENTITY && why.code != -ENOTUNIQ)
		return refuse_to_leave(h, &why, err);
	buf_clear(h->next_command); /* it belongs to `why` */
	return 0;
}

/* The cluster keeps the member and the certificate, because they belong to the original. */
static int begin_leaving_as_clone(struct host *h, struct rfs_err *err)
{
	host_print_step("the cluster was not changed, and still has the host %s", h->name);
	h->state = HOST_ABANDONED;
	return host_save(h, err);
}

static int leave_cluster(struct host *h, struct rfs_err *err)
{
	const bool is_clone = host_option(h, OPT_CLONE) != NULL;
	enum leave_impact impact = LEAVE_AFFECTS_NOBODY;
	bool has_begun;

	if (host_open(h, err) != 0)
		return err->code;
	has_begun = h->state == HOST_REMOVED || h->state == HOST_ABANDONED;
	if (!has_begun && !is_clone && host_check_not_clone(h, err) != 0)
		return err->code;
	if (!has_begun && is_clone && host_option(h, OPT_FORCE) == NULL &&
	    host_check_not_original(h, err) != 0)
		return err->code;
	if (h->state == HOST_READY)
		impact = is_clone ? leave_print_local_effects(h) : leave_print_effects(h);
	if (h->state == HOST_READY)
		host_print_step("- the command %s",
		                leave_describe(host_get_leave_facts(h, is_clone)));
	if (refuse_early(h, err) != 0)
		return err->code;
	if (host_option(h, OPT_DRY_RUN) != NULL) {
		host_print_step("nothing was changed, because of --dry-run");
		return 0;
	}
	if (host_check_interrupt(err) != 0 || ask_user(h, impact, err) != 0)
		return err->code;
	if (!has_begun && (is_clone ? begin_leaving_as_clone(h, err) : begin_leaving(h, err)) != 0)
		return err->code;
	host_sync_stop(h);
	host_backups_remove(h);
	if (host_control(h, RUNNER_REMOVE, HOST_NODE, err) != 0)
		return err->code;
	if (h->is_witness)
		host_print_step("stopped the witness");
	else
		host_print_step("unmounted %s%s", h->mount,
		                host_has_node(h) ? ", and stopped the node" : "");
	if (host_delete_files(h, err) != 0)
		return err->code;
	if (h->state == HOST_REMOVED)
		host_print_step("deleted the data and the keys in %s", h->data_dir);
	else
		host_print_step("kept the data and the keys as %s/*.left-*; delete them when you "
		                "no longer need them, and 'raftctl split' lists nothing",
		                h->data_dir);
	if (!is_clone) /* backups with its name may be those of the original */
		old_data_print(h);
	return 0;
}

static int leave_run(struct ctl *ctl)
{
	return host_run_command(ctl, leave_cluster);
}

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_FORCE, "leave even if the cluster cannot remove this host"),
        OPTION_FLAG(OPT_CLONE, "reset this cloned machine, without changing the cluster"),
        OPTION_FLAG(OPT_DRY_RUN, "only show what would break"),
        CTL_OPTION_YES,
        {0},
};

static const char details[] =
        "  raftctl leave --dry-run\n"
        "  raftctl leave\n"
        "\n"
        "Undoes 'raftctl init' or 'raftctl join': the cluster removes this host, the mount and\n"
        "the node stop, and this host's data and keys are deleted.\n"
        "\n"
        "First it says what will break: how many failures the cluster then survives, which\n"
        "programs use the mount, their locks and owned files, clients of etcd's API, and\n"
        "backups. When run interactively, it asks for confirmation if programs use this host,\n"
        "or if its node is a voter.\n"
        "\n"
        "--force is needed on the last node, if the cluster does not respond, and if the other\n"
        "nodes would have no majority. The data and the keys are then renamed to *.left-TIME\n"
        "instead of deleted. They are also kept if the cluster removed this host earlier, or if\n"
        "the host has data from a time when the nodes differed.\n"
        "\n"
        "On a clone of a running host, the command refuses, even with --force. --clone stops\n"
        "the mount and the node, and renames the data and the keys. The original stays a member,\n"
        "and this machine can then join as a new host. If the cluster uses the node of this\n"
        "machine, --clone needs --force.\n"
        "\n"
        "Exit codes: 0 done; 1 failed, or this is the last node or a clone; 2 wrong usage, or the\n"
        "host is not set up; 3 too few nodes respond; 4 permission denied.\n";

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
