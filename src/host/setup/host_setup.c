/* The steps of init and join, and how a failure or `raftctl leave` undoes them.
 *
 * Two files show how far an earlier run has come:
 *
 *   no record              Nothing exists. Begin, and undo everything after a failure.
 *   no cluster file        At most keys exist. The same, but use the key again.
 *   HOST_UNFINISHED        The node may vote, or have data. Continue, and never undo.
 *   HOST_READY             Only start the programs. */
#include "host_setup.h"

#include <errno.h>

#include <time.h>
#include <unistd.h>
#include "../../base/check.h"
#include "../../base/no_room.h"
#include "../../tls/host_files.h"
#include "../addresses/host_address.h"
#include "../addresses/host_page.h"
#include "../backups/host_backups.h"
#include "../procedures/join.h"
#include "../procedures/wait.h"
#include "../programs/host_command.h"
#include "../programs/host_data.h"
#include "../programs/host_lost_settings.h"
#include "../programs/host_options.h"
#include "../programs/host_runner.h"
#include "../programs/host_sync.h"
#include "../state/host_cluster.h"
#include "../state/host_mount_point.h"
#include "../state/host_origin.h"
#include "../state/host_permanent.h"
#include "../state/host_saved_copies.h"
#include "../state/old_data.h"

#define REVOKED_TEXT                                                                               \
	"the cluster has revoked this host's certificate, and a host that is set up uses no "      \
	"token. Use 'raftctl rejoin' instead; 'raftctl doctor' prints all steps"

struct attempt {
	struct host *host;
	const struct host_setup *setup;
	bool has_record;      /* an earlier run has written the host's record */
	bool is_continued;    /* an earlier run has also written the cluster file */
	bool has_certificate; /* `create_keys` has succeeded */
	struct join join;
	bool is_in_use; /* programs may have written to the mount */
	int listener;         /* the control socket, with --foreground */
};

/* ---- before anything is changed ---- */

static int follow_token(const struct attempt *a, const struct host *saved, struct rfs_err *err)
{
	const struct host_setup *setup = a->setup;

	return setup->follow_token != NULL && !a->host->is_mount_only
	               ? setup->follow_token(a->host, saved, setup->ctx, err)
	               : 0;
}

static int leave_lost_cluster(struct host *h, struct host *saved, struct rfs_err *err)
{
	saved->state = HOST_ABANDONED;
	if (host_save(saved, err) != 0 || host_control(saved, RUNNER_REMOVE, HOST_NODE, err) != 0 ||
	    host_delete_files(saved, err) != 0)
		return err->code;
	host_unlock();
	dialog_report(h->dialog,
	              "left cluster %s, which does not answer, and kept its files as %s/*.left-*",
	              saved->cluster, saved->data_dir);
	if (h->choices.data_dir == NULL)
		memcpy(h->data_dir, saved->data_dir, sizeof(h->data_dir));
	if (h->choices.mount == NULL)
		memcpy(h->mount, saved->mount, sizeof(h->mount));
	for (size_t i = 0; i < saved->n_further; i++)
		if (!host_is_inside(saved->further[i].path, h->mount) &&
		    !host_is_inside(h->mount, saved->further[i].path))
			h->further[h->n_further++] = saved->further[i];
	return 0;
}

static int find_earlier_run(struct attempt *a, struct rfs_err *err)
{
	struct host *h = a->host, saved = *h;
	char path[PATH_MAX];
	int rc = host_load(&saved, h->foreground ? h->data_dir : HOST_ETC_DIR, err);

	if (rc != 0)
		return rc == -ENOENT ? 0 : rc;
	if (host_lock(&saved, err) != 0)
		return err->code;
	if (saved.state == HOST_REMOVED || saved.state == HOST_ABANDONED)
		return rfs_err_set(err, -EBUSY,
		                   "'raftctl leave' has not finished. Repeat it first");
	if (h->foreground && host_is_supervised(h))
		return rfs_err_set(err, -EBUSY, "another raftctl already runs the host in %s",
		                   h->data_dir);
	if (saved.state == HOST_READY && !host_has_node(&saved) &&
	    a->setup->change_cluster != NULL &&
	    (rc = a->setup->change_cluster(h, &saved, a->setup->ctx, err)) != 0)
		return rc < 0 ? rc : leave_lost_cluster(h, &saved, err);
	a->is_continued = saved.state == HOST_READY ||
	                  access(host_config_path(h, HOST_CLUSTER_FILE, path), F_OK) == 0;
	if (a->is_continued) {
		rc = follow_token(a, &saved, err);
		if (rc == 0)
			rc = host_compare_options(h, &saved, err);
		*h = saved;
		return rc;
	}
	a->has_record = strcmp(h->data_dir, saved.data_dir) == 0;
	h->created_data_dir = a->has_record && saved.created_data_dir;
	return 0;
}

static int check_new_host(const struct attempt *a, struct rfs_err *err)
{
	struct host *h = a->host;

	if (follow_token(a, NULL, err) != 0)
		return err->code;
	if (!host_has_node(h) && !h->is_mount_only &&
	    host_choose_address(a->setup->contact, h->address, err) != 0)
		return err->code;
	if ((!h->foreground && host_check_services(h, err) != 0) ||
	    (!a->has_record && host_check_data_dir(h, err) != 0) ||
	    (host_has_node(h) && (host_check_name(h, err) != 0 || host_check_listen(h, err) != 0)) ||
	    (host_has_data(h) && host_choose_api_port(h, err) != 0) || host_check_page(h, err) != 0)
		return err->code;
	return h->is_witness ? 0 : host_check_mount_point(h->mount, "Choose another directory with --mount DIR", err);
}

/* ---- the steps ---- */

static int create_record(const struct attempt *a, struct rfs_err *err)
{
	struct host *h = a->host;

	if (check_new_host(a, err) != 0 || host_create_data_dir(h, err) != 0 ||
	    host_lock(h, err) != 0)
		return err->code;
	/* Another raftctl may have set up the host before this one got the lock. */
	if (!a->has_record && host_check_data_dir(h, err) != 0)
		return err->code;
	h->created_mount = !h->is_witness && access(h->mount, F_OK) != 0;
	return host_save(h, err);
}

static int create_files(struct attempt *a, struct rfs_err *err)
{
	struct host *h = a->host;
	char path[PATH_MAX];
	int rc = host_begin_node_user(h, err);

	if (rc == 0)
		rc = a->setup->create_keys(h, a->setup->ctx, err);
	host_end_node_user();
	a->has_certificate = rc == 0;
	if (rc != 0 || host_save(h, err) != 0 || host_write_cluster_file(h, err) != 0)
		return err->code;
	dialog_report(h->dialog, "wrote %s", host_config_path(h, HOST_CLUSTER_FILE, path));
	if (h->api_port != 0)
		dialog_report(h->dialog, "the node serves etcd's API on port %u", h->api_port);
	return host_check_interrupt(err);
}

static int prepare_runner(struct attempt *a, struct rfs_err *err)
{
	if (!a->host->foreground)
		return host_install_services(a->host, err);
	a->listener = host_control_listen(a->host, err);
	if (a->host->state == HOST_READY && is_no_room(a->listener)) {
		dialog_report(a->host->dialog, "warning: %s; trying again until there is room",
		              err->msg);
		*err = (struct rfs_err){0};
		return 0;
	}
	return a->listener < 0 ? a->listener : 0;
}

/* If the root directory of the cluster's files still belongs to root, change its owner to the user of this process. */
static int take_top_directory(const struct host *h, struct rfs_err *err)
{
	const struct fs_op op = {
	        .kind = FS_OP_SETATTR,
	        .ino = FS_ROOT_INO,
	        .attr = {.valid = FS_SET_UID | FS_SET_GID, .uid = geteuid(), .gid = getegid()}};
	struct cluster *c = host_connect(h, err);
	struct cluster_call change = {0};
	struct fs_result top;
	int rc;

	if (c == NULL)
		return err->code;
	rc = cluster_ask(c, &(struct fs_op){.kind = FS_OP_GETATTR, .ino = FS_ROOT_INO}, &top);
	if (rc == 0 && top.attr.uid == 0 && top.attr.gid == 0) {
		cluster_send(c, &change, &op);
		client_set_source(change.req,
		                  &(struct change_source){0}); /* the history names no program */
		rc = cluster_wait(c, &change);
		cluster_call_end(&change);
	}
	host_disconnect(h, c);
	return rc == 0 ? 0
	               : rfs_err_set(err, rc, "cannot give the top directory to user %u: %s",
	                             op.attr.uid, rfs_strerror(rc));
}

static int run_steps(struct attempt *a, struct rfs_err *err)
{
	const struct host_setup *setup = a->setup;
	struct host *h = a->host;

	if (host_create_mount_points(h, err) != 0 ||
	    (!a->is_continued && create_files(a, err) != 0) ||
	    (host_has_node(h) && setup->contact != NULL &&
	     host_check_address_unused(h, err) != 0) ||
	    (setup->create_data != NULL && setup->create_data(h, setup->ctx, err) != 0) ||
	    prepare_runner(a, err) != 0)
		return err->code;
	a->join = (struct join){.adds_node = setup->contact != NULL,
	                        .replaced = setup->replaced,
	                        .now_s = time(NULL)};
	if (join_start(h, &a->join, err) != 0 ||
	    (setup->is_empty && geteuid() != 0 && take_top_directory(h, err) != 0) ||
	    host_wait_for_fresh_mount(h, err) != 0)
		return err->code;
	a->is_in_use = true;
	host_wait_for_further_mounts(h);
	host_backups_set_up(h, h->choices.backups);
	h->state = HOST_READY;
	return host_save(h, err);
}

/* ---- undoing ---- */

/* Make sure that the cluster does not know this host. */
static int withdraw_host(const struct attempt *a, struct rfs_err *err)
{
	char key[PATH_MAX];

	if (a->setup->withdraw == NULL ||
	    access(host_data_path(a->host, HOST_TLS_DIR "/" HOST_KEY_FILE, key), F_OK) != 0)
		return 0;
	if (!a->has_certificate)
		return rfs_err_set(err, RFS_EUNKNOWN,
		                   "the token may already be marked as used, and then works only "
		                   "with this host's key");
	return join_withdraw(a->host, &a->join, err, a->setup->withdraw, a->setup->ctx);
}

static void undo_steps(const struct attempt *a)
{
	const struct host *h = a->host;
	struct rfs_err why = {0}, err = {0};
	const bool must_stay = a->is_continued || a->is_in_use;
	bool is_withdrawn = !must_stay && withdraw_host(a, &why) == 0;

	if (must_stay || (a->join.may_be_member && !is_withdrawn)) {
		if (h->foreground)
			(void)host_control(h, RUNNER_REMOVE, HOST_NODE, &err);
		else if (a->join.has_started_mount)
			(void)host_control(h, RUNNER_START, HOST_MOUNT, &err);
		dialog_report(h->dialog,
		              "undid nothing, because the cluster may depend on this host. Repeat "
		              "the command to finish it, or run: raftctl leave");
	} else if (host_control(h, RUNNER_REMOVE, HOST_NODE, &err) != 0 ||
	           (is_withdrawn ? host_delete_files(h, &err) : host_delete_data(h, &err)) != 0) {
		dialog_report(h->dialog,
		              "cannot undo the setup of this host: %s. To try again: raftctl "
		              "leave --force",
		              err.msg);
	} else if (is_withdrawn) {
		dialog_report(h->dialog,
		              "undid all steps on this host; the command can be repeated");
	} else {
		dialog_report(h->dialog,
		              "undid all steps, but kept this host's key for the next attempt: %s",
		              why.msg);
	}
}

/* ---- the whole command ---- */

static int finish_setup(struct attempt *a, struct rfs_err *err)
{
	const struct host *h = a->host;

	if (a->is_continued)
		dialog_report(h->dialog, "continuing an unfinished '%s'",
		              host_origin_command(h).text);
	else if (create_record(a, err) != 0)
		return err->code;
	if (run_steps(a, err) != 0) {
		if (a->has_certificate && a->setup->explain_failure != NULL)
			a->setup->explain_failure(h, a->join.is_added, a->setup->ctx, err);
		undo_steps(a);
		return err->code;
	}
	host_copy_settings(h);
	host_unlock();
	host_print_page(h);
	host_print_etcdctl(h);
	h->caller->on_set_up(h->caller->ctx, h);
	return 0;
}

/* Waits for nothing: the other hosts may be down, and may need this node for a quorum. */
static int start_again(struct attempt *a, struct rfs_err *err)
{
	const struct host *h = a->host;

	if (a->setup->check_cluster != NULL && a->setup->check_cluster(h, a->setup->ctx, err) != 0)
		return err->code;
	host_delete_old_copy(h);
	if (host_create_mount_points(h, err) != 0 || prepare_runner(a, err) != 0 ||
	    (host_has_node(h) && host_control(h, RUNNER_START, HOST_NODE, err) != 0) ||
	    host_control(h, RUNNER_START, HOST_MOUNT, err) != 0)
		return err->code;
	host_backups_set_up(h, h->choices.backups);
	host_copy_settings(h);
	if (!is_no_room(a->listener)) /* otherwise host_supervise() unlocks */
		host_unlock();
	host_print_page(h);
	host_print_etcdctl(h);
	dialog_report(h->dialog, "this host already belongs to cluster %s; starting it %s%s",
	              h->cluster, h->is_witness ? "as a witness" : "with the mount at ",
	              h->is_witness ? "" : h->mount);
	if (a->setup->contact != NULL && host_has_node(h))
		dialog_report(h->dialog,
		              "to return to a recovered or restored cluster, use 'raftctl rejoin'");
	if (!host_is_revoked(h))
		return 0;
	/* The programs must run all the same, to notice if the cluster accepts this host again. */
	if (!h->foreground)
		return rfs_err_set(err, RFS_EIDENTITY, REVOKED_TEXT);
	dialog_report(h->dialog, "warning: " REVOKED_TEXT);
	return 0;
}

int host_set_up(struct host *h, const struct host_setup *setup, struct rfs_err *err)
{
	struct attempt a = {.host = h, .setup = setup, .listener = -1};

	if (host_parse_options(h, err) != 0)
		return err->code;
	if (!h->foreground && geteuid() != 0)
		return rfs_err_set(err, -EACCES,
		                   "only root can set up services. Use sudo, or add --foreground");
	if (!host_wait_while_left(h))
		return 0;
	if (host_check_no_loss(h->data_dir, err) != 0 ||
	    (!h->foreground && host_check_no_loss(NULL, err) != 0))
		return err->code;
	if (find_earlier_run(&a, err) != 0 ||
	    host_backups_check_options(h, h->choices.backups, err) != 0 ||
	    (h->state == HOST_READY ? start_again(&a, err) : finish_setup(&a, err)) != 0)
		return err->code;
	host_sync_start(h);
	return h->foreground ? host_supervise(h, a.listener, err) : 0;
}

int host_take_down(const struct host *h, bool is_clone, struct rfs_err *err)
{
	/* No cluster has confirmed that it continues without this host's data. */
	const bool may_be_newest = h->state == HOST_ABANDONED && !host_is_revoked(h);

	rfs_check(h->state == HOST_REMOVED || h->state == HOST_ABANDONED);
	host_sync_stop(h);
	host_backups_remove(h);
	if (host_control(h, RUNNER_REMOVE, HOST_NODE, err) != 0)
		return err->code;
	for (size_t i = 0; i < h->n_further; i++)
		dialog_report(h->dialog, "unmounted %s", h->further[i].path);
	if (h->is_witness)
		dialog_report(h->dialog, "stopped the witness");
	else
		dialog_report(h->dialog, "unmounted %s%s", h->mount,
		              host_has_node(h) ? ", and stopped the node" : "");
	if (host_delete_files(h, err) != 0)
		return err->code;
	if (h->state == HOST_REMOVED)
		dialog_report(h->dialog, "deleted the data and the keys in %s", h->data_dir);
	else
		dialog_report(h->dialog,
		              "kept the data and the keys as %s/*.left-*; delete them when you "
		              "no longer need them, 'raftctl split' lists nothing, and no warning "
		              "below says to keep them",
		              h->data_dir);
	if (!is_clone) /* backups with its name may be those of the original */
		old_data_print(h, may_be_newest);
	return 0;
}
