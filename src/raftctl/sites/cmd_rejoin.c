/* The command 'raftctl rejoin': after a takeover, turns a host of the old site into a standby. The host keeps its name,
 * its id and its settings, and gets new TLS keys and a new copy of the data.
 *
 * The command can be repeated after an interruption, and then continues where the earlier run stopped:
 *
 * If HOST_NEW_TLS_DIR exists, the earlier run began to get new TLS keys, and may have used up the join token. This
 * host's node may still be running with its old data.
 *
 * If the cluster accepts the certificate in HOST_TLS_DIR, the keys are already replaced. Usually, the node then only
 * has to be added to the cluster and started. */
#include <errno.h>
#include <string.h>
#include <unistd.h>
#include "../../base/fsdir.h"
#include "../../base/log.h"
#include "../../client/uv/enroll.h"
#include "../../tls/token.h"
#include "../../host/addresses/host_address.h"
#include "../../host/backups/host_backup_files.h"
#include "../../host/state/host_cluster.h"
#include "../../host/programs/host_command.h"
#include "../../host/programs/host_data.h"
#include "../../host/programs/host_sync.h"
#include "../../host/state/host_wait.h"
#include "../../sites/left_changes.h"

static bool exists(const struct host *h, const char *name)
{
	char path[PATH_MAX];

	return access(host_data_path(h, name, path), F_OK) == 0;
}

/* ---- finding out which steps are still needed ---- */

struct needs {
	bool keys; /* get new TLS keys, because the new site rejects this host's certificate */
	/* Move the node's data aside. Set if the new site does not list this node as a member, because the node then
	 * still has the data of the old site. */
	bool data;
	/* Add the node as a standby, and start it. False only if the node is already a voter, which happens if an
	 * interrupted `raftctl rejoin` was followed by a switchover. */
	bool start;
};

static int ask_contact(const struct host *h, const char *contact, struct needs *needs,
                       struct rfs_err *err)
{
	struct ctl *client = host_connect_ctl(h, err);
	const struct wire_member *own;
	const struct survey_node *n;
	int rc = 0;

	if (client == NULL)
		return err->code;
	client->cluster->n_nodes = 1;
	client->cluster->nodes[0] = (struct config_node){0};
	(void)config_parse_endpoint(contact, client->cluster->nodes[0].host,
	                            &client->cluster->nodes[0].port);
	n = &cluster_survey(client->cluster, client->cluster->timeout_ms, 0)->nodes[0];
	own = survey_member_of(&n->status, h->id);
	*needs = (struct needs){.keys = !n->reachable,
	                        .data = own == NULL,
	                        .start = own == NULL || wire_member_is_standby(own)};
	if (!n->reachable && n->err.code != RFS_EIDENTITY)
		rc = rfs_err_set(err, RFS_ENOQUORUM, "nothing was changed: %s", n->err.msg);
	else if (!needs->start && !exists(h, HOST_REJOIN_MARK))
		rc = rfs_err_set(
		        err, -EEXIST,
		        "nothing was changed: rejoin is for a host that a takeover has removed "
		        "from the cluster, but the node at %s lists this host as a voter. Specify "
		        "the address of a node that took over, or run 'raftctl doctor'",
		        contact);
	ctl_free_second(h->ctl, client);
	return rc;
}

static int check_host_and_token(const struct host *h, const char *token, struct rfs_err *err)
{
	if (!host_has_node(h))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "this host has no node, so it does not need to rejoin. After a "
		                   "takeover, its mount switches to the new site automatically. If "
		                   "the mount has not switched, run: raftctl doctor");
	if (h->is_witness)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "this host is a witness, which stores no files, so it cannot be "
		                   "a standby. To see the commands that add it to the cluster "
		                   "again, run: raftctl doctor");
	if (token_is_mount_only(token) || token_is_for_witness(token))
		return rfs_err_set(err, -EACCES,
		                   "the token is only for a witness or for a host without a node, "
		                   "so it cannot add a standby. Create a suitable token with "
		                   "'raftctl token create --role standby'");
	return 0;
}

/* ---- performing the steps of a rejoin ---- */

static int enroll_again(const struct host *h, const char *contact, const char *token,
                        struct rfs_err *err)
{
	char dir[PATH_MAX];
	const struct enroll_opts opts = {.dir = host_data_path(h, HOST_NEW_TLS_DIR, dir),
	                                 .contact = contact,
	                                 .token = token,
	                                 .name = h->name,
	                                 .address = h->address,
	                                 .node_id = h->id,
	                                 .timeout_ms = h->ctl->cluster->timeout_ms};
	struct cert_name me;

	if (enroll_join(&opts, &me, err) != 0)
		return err->code;
	if (strcmp(me.cluster, h->cluster) == 0)
		return 0;
	(void)enroll_undo(&opts, &(struct rfs_err){0});
	(void)fsdir_remove_tree(dir);
	return rfs_err_set(err, RFS_EIDENTITY,
	                   "nothing was changed, because the node at %s belongs to cluster %s, but "
	                   "this host belongs to cluster %s",
	                   contact, me.cluster, h->cluster);
}

static int get_new_keys(const struct host *h, const char *contact, const char *token,
                        struct rfs_err *err)
{
	int rc = host_begin_node_user(h, err);

	if (rc == 0)
		rc = enroll_again(h, contact, token, err);
	host_end_node_user();
	if (rc == 0)
		host_print_step("received a new certificate from cluster %s", h->cluster);
	return rc;
}

static int stop_programs(const struct host *h, struct rfs_err *err)
{
	if (host_check_interrupt(err) != 0 || host_control(h, RUNNER_STOP, HOST_MOUNT, err) != 0 ||
	    host_control(h, RUNNER_STOP, HOST_NODE, err) != 0)
		return err->code;
	host_print_step("stopped node %llu and the mount", ull(h->id));
	return 0;
}

/* Move the directory with the node's data aside, and create an empty one. The old directory also holds the report of
 * this host's daily backups. That report is still valid, so copy it into the new directory. */
static int move_nodes_dir(const struct host *h, struct rfs_err *err)
{
	struct wire_backup_report report;
	char dir[PATH_MAX];
	int rc;

	host_backups_read_report(h, &report);
	if (host_keep_aside(h, HOST_NODES_DIR, err) != 0)
		return err->code;
	host_print_step("kept the old data in %s/*.left-*. It contains all secrets, so delete it "
	                "once its changes are merged and 'raftctl split' lists nothing",
	                h->data_dir);
	rc = host_begin_node_user(h, err);
	if (rc == 0)
		rc = fsdir_make(host_data_path(h, HOST_NODES_DIR, dir), err);
	host_end_node_user();
	return rc != 0 ? rc : host_backups_write_report(h, &report, NULL, err);
}

static int secure_left_changes(const struct host *h, const char *contact, struct rfs_err *err)
{
	if (left_changes_secure(h, contact, err) != 0 && !interrupts_pending() &&
	    host_option(h, OPT_FORCE) == NULL)
		return err->code;
	*err = (struct rfs_err){0};
	return host_check_interrupt(err);
}

static int set_data_aside(const struct host *h, const char *contact, struct rfs_err *err)
{
	char dir[PATH_MAX];

	if (access(host_node_path(h, dir), F_OK) != 0)
		return stop_programs(h, err);
	if (secure_left_changes(h, contact, err) != 0 || stop_programs(h, err) != 0)
		return err->code;
	return move_nodes_dir(h, err);
}

static int replace_keys(const struct host *h, struct rfs_err *err)
{
	char from[PATH_MAX], to[PATH_MAX];
	int rc;

	if (host_keep_aside(h, HOST_TLS_DIR, err) != 0)
		return err->code;
	rc = host_begin_node_user(h, err);
	if (rc == 0 && rename(host_data_path(h, HOST_NEW_TLS_DIR, from),
	                      host_data_path(h, HOST_TLS_DIR, to)) != 0)
		rc = host_errno(err, "rename", from);
	if (rc == 0)
		rc = fsdir_sync_parent(to, err);
	host_end_node_user();
	return rc;
}

static int start_standby(const struct host *h, struct rfs_err *err)
{
	if (host_add_node(h, true, err) != 0 || host_start(h, HOST_NODE, err) != 0 ||
	    host_start(h, HOST_MOUNT, err) != 0 || host_wait_for_vote(h, err) != 0 ||
	    host_wait_for_fresh_mount(h, err) != 0)
		return err->code;
	host_sync_restart(h);
	return 0;
}

/* Create or remove the marker of an unfinished rejoin. While the marker exists, `raftctl doctor` advises running
 * `raftctl rejoin` again. */
static int mark_unfinished(const struct host *h, bool is_unfinished, struct rfs_err *err)
{
	char mark[PATH_MAX];
	int rc = host_begin_node_user(h, err);

	(void)host_data_path(h, HOST_REJOIN_MARK, mark);
	if (rc == 0 && is_unfinished)
		rc = fsdir_make(mark, err);
	else if (rc == 0 && rmdir(mark) != 0)
		rc = host_errno(err, "delete", mark);
	host_end_node_user();
	return rc;
}

static int rejoin_host(struct host *h, struct rfs_err *err)
{
	const char *token = h->ctl->args.operands[1];
	char contact[CONNECTION_ADDRESS_BYTES];
	struct needs needs = {true, true, true};

	if (host_open_ready(h, err) != 0 || check_host_and_token(h, token, err) != 0 ||
	    host_check_unmoved(h, err) != 0 ||
	    host_parse_address(h->ctl->args.operands[0], contact, err) != 0)
		return err->code;
	if ((!exists(h, HOST_NEW_TLS_DIR) && ask_contact(h, contact, &needs, err) != 0) ||
	    (needs.keys && get_new_keys(h, contact, token, err) != 0))
		return err->code;
	/* Move the node's data aside before replacing the TLS keys, so that a node never runs with the old data and the
	 * new keys. */
	if (mark_unfinished(h, true, err) != 0 ||
	    (needs.data && set_data_aside(h, contact, err) != 0) ||
	    (needs.keys && replace_keys(h, err) != 0) ||
	    (needs.start && start_standby(h, err) != 0))
		return rfs_err_prefix(err, "the host is not a standby yet, so repeat the command");
	host_print_step("ready: this host is a %s of cluster %s", needs.start ? "standby" : "voter",
	                h->cluster);
	left_changes_print(h);
	return mark_unfinished(h, false, err);
}

static int rejoin_run(struct ctl *ctl)
{
	return host_run_command(ctl, rejoin_host);
}

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_FORCE, "continue even if unmerged changes cannot be saved"),
        {0},
};

static const char details[] =
        "  raftctl rejoin 10.1.0.4 TOKEN\n"
        "\n"
        "Run this on each host of the old site when it returns after 'raftctl takeover'.\n"
        "ADDRESS is a node that took over. To get ADDRESS and TOKEN, run\n"
        "'raftctl token create --role standby' on the host of such a node. With --uses 3,\n"
        "one token works for three hosts.\n"
        "\n"
        "This host becomes a standby, and keeps its name, id and settings. Its mount restarts.\n"
        "If its node has changes that the cluster is missing, the command saves them in a\n"
        "backup, lists the files, and prints the command that merges them. The old data stays\n"
        "in the data directory as nodes.left-TIME.\n"
        "\n"
        "In a split brain, the command also stops the other nodes on this host's side.\n"
        "\n"
        "This host's node can find its unmerged changes only if it is running and can reach\n"
        "the new site. Otherwise the command fails. With --force, the command continues, and\n"
        "prints the command that backs up the old data.\n"
        "\n"
        "Repeating the command is safe. To fail back to this site, use 'raftctl switchover'.\n"
        "\n"
        "Exit codes: 0 the host is a standby; 1 failed; 2 wrong usage, or the host is not set\n"
        "up; 3 no response in time; 4 the token was rejected, or permission denied.\n";

const struct ctl_command cmd_rejoin = {
        .name = "rejoin",
        .operands = "ADDRESS TOKEN",
        .summary = "make a host of the old site a standby after a takeover",
        .details = details,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST,
        .options = options,
        .operands_min = 2,
        .operands_max = 2,
        .offline = true,
        .run = rejoin_run,
        .has_no_dash_operands = true,
};
