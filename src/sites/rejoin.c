/* The steps of `raftctl rejoin`. A repeated command continues where the earlier run stopped:
 *
 * With ITEM_NEW_KEYS, the earlier run began to get new TLS keys, and may have used up the join token. This host's node
 * may still be running with its old data.
 *
 * If the cluster accepts the host's certificate, the keys are already replaced. Usually, the node then only has to be
 * added to the cluster and started. */
#include <string.h>
#include "../base/check.h"
#include "../base/log.h"
#include "../host/addresses/host_address.h"
#include "../host/addresses/host_clone.h"
#include "../host/procedures/wait.h"
#include "../tls/token.h"
#include "sites.h"

#define POLL_MS 100u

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
	struct cluster *c = host_connect(h, err);
	const struct wire_member *own;
	const struct survey_node *n;
	int rc = 0;

	if (c == NULL)
		return err->code;
	c->n_nodes = 1;
	c->nodes[0] = (struct config_node){0};
	(void)config_parse_endpoint(contact, c->nodes[0].host, &c->nodes[0].port);
	n = &cluster_survey(c, c->timeout_ms, 0)->nodes[0];
	own = survey_member_of(&n->status, h->id);
	*needs = (struct needs){.keys = !n->reachable,
	                        .data = own == NULL,
	                        .start = own == NULL || wire_member_is_standby(own)};
	if (!n->reachable && n->err.code != RFS_EIDENTITY)
		rc = rfs_err_set(err, RFS_ENOQUORUM, "nothing was changed: %s", n->err.msg);
	else if (!needs->start && !machine_has(h, ITEM_REJOIN_MARK))
		rc = rfs_err_set(
		        err, -EEXIST,
		        "nothing was changed: rejoin is for a host that a takeover has removed "
		        "from the cluster, but the node at %s lists this host as a voter. Specify "
		        "the address of a node that took over, or run 'raftctl doctor'",
		        contact);
	host_disconnect(h, c);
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

/* ---- the changes that only this node has ----
 *
 * The node itself counts them, and saves them in a backup (src/replica/splits/fencing.h). */

static bool is_filed_at(const struct host *h, const char *contact)
{
	const struct fence_facts fence = h->machine->read_fence(h);
	bool is_winner = fence.has_yielded || !fence.has_record;

	for (size_t i = 0; i < fence.n_winners; i++)
		is_winner |= strcmp(fence.winners[i].address, contact) == 0;
	return fence.is_filed && is_winner;
}

static int restart_to_yield(const struct host *h, const char *contact, struct rfs_err *err)
{
	if (h->machine->ask_to_yield(h, contact, err) != 0)
		return err->code;
	dialog_report(h->dialog, "restarting node %llu, to find the changes that no other node has",
	              ull(h->id));
	/* Stop the node before starting it, because its process may still exist, but be suspended or hung. */
	(void)host_control(h, RUNNER_STOP, HOST_NODE, &(struct rfs_err){0});
	return host_control(h, RUNNER_START, HOST_NODE, err);
}

static int explain_failure(const struct host *h, struct rfs_err *err)
{
	const struct fence_facts fence = h->machine->read_fence(h);
	const struct datadir_lock_state lock = h->machine->probe_node(h);

	if (fence.save_error[0] != '\0')
		return rfs_err_set(err, -EIO, "cannot save the changes of node %llu: %s",
		                   ull(h->id), fence.save_error);
	if (lock.failure.code != 0)
		return rfs_err_set(
		        err, RFS_ENOQUORUM,
		        "node %llu cannot start, so its unmerged changes cannot be saved. To "
		        "rejoin without saving them, add --force. The node failed with: %s",
		        ull(h->id), lock.failure.msg);
	return rfs_err_set(err, RFS_ENOQUORUM,
	                   "node %llu has not found out which of its changes the cluster is "
	                   "missing. Make sure that the node is running, and can reach all hosts "
	                   "of the new site. To rejoin without saving those changes, add --force",
	                   ull(h->id));
}

/* Make the node stop serving and accept the takeover. Then wait until it has saved its unmerged changes, and the side
 * of `contact` has recorded them. */
static int secure_changes(const struct host *h, const char *contact, struct rfs_err *err)
{
	uint64_t deadline_ms;

	/* An empty data directory has no changes to save. This case occurs if `raftctl rejoin` was interrupted after it
	 * had moved the old data aside, and a reboot then started the node again. */
	if (machine_has(h, ITEM_EMPTY_LOG))
		return 0;
	if (!is_filed_at(h, contact) && restart_to_yield(h, contact, err) != 0)
		return rfs_err_prefix(err, "cannot restart node %llu", ull(h->id));
	deadline_ms = machine_now_ms(h) + 3 * h->timeout_ms;
	while (!is_filed_at(h, contact) && machine_pause(h, POLL_MS, deadline_ms))
		continue;
	if (!is_filed_at(h, contact))
		return explain_failure(h, err);
	if (h->machine->read_fence(h).changes.node == 0)
		dialog_report(h->dialog, "node %llu has no changes that the cluster is missing",
		              ull(h->id));
	return 0;
}

/* ---- the steps ---- */

static int stop_programs(const struct host *h, struct rfs_err *err)
{
	if (machine_check_interrupt(h, err) != 0 ||
	    host_control(h, RUNNER_STOP, HOST_MOUNT, err) != 0 ||
	    host_control(h, RUNNER_STOP, HOST_NODE, err) != 0)
		return err->code;
	dialog_report(h->dialog, "stopped node %llu and the mount", ull(h->id));
	return 0;
}

static int set_data_aside(const struct host *h, const char *contact, bool is_forced,
                          struct rfs_err *err)
{
	if (!machine_has(h, ITEM_NODE_DIR))
		return stop_programs(h, err);
	if (secure_changes(h, contact, err) != 0 && !machine_is_interrupted(h) && !is_forced)
		return err->code;
	*err = (struct rfs_err){0};
	return stop_programs(h, err) != 0 ? err->code : h->machine->set_left_data_aside(h, err);
}

static int start_standby(const struct host *h, struct rfs_err *err)
{
	if (host_add_node(h, true, err) != 0 || host_start(h, HOST_NODE, err) != 0 ||
	    host_start(h, HOST_MOUNT, err) != 0 || host_wait_for_vote(h, err) != 0)
		return err->code;
	return host_wait_for_fresh_mount(h, err);
}

int rejoin_site(const struct host *h, const struct rejoin *r, struct rfs_err *err)
{
	char contact[CONNECTION_ADDRESS_BYTES];
	struct needs needs = {true, true, true};

	if (check_host_and_token(h, r->token, err) != 0 || host_check_unmoved(h, err) != 0 ||
	    host_parse_address(r->contact, contact, err) != 0)
		return err->code;
	if (!machine_has(h, ITEM_NEW_KEYS) && ask_contact(h, contact, &needs, err) != 0)
		return err->code;
	if (needs.keys) {
		if (h->machine->enroll_again(h, contact, r->token, err) != 0)
			return err->code;
		dialog_report(h->dialog, "received a new certificate from cluster %s", h->cluster);
	}
	/* A node must never run with the old data and the new keys, so its data is moved aside first. */
	rfs_check(needs.data || !needs.keys);
	if (h->machine->set_mark(h, ITEM_REJOIN_MARK, true, err) != 0 ||
	    (needs.data && set_data_aside(h, contact, r->is_forced, err) != 0) ||
	    (needs.keys && h->machine->replace_keys(h, err) != 0) ||
	    (needs.start && start_standby(h, err) != 0))
		return rfs_err_prefix(err, "the host is not a standby yet, so repeat the command");
	if (r->on_ready != NULL)
		r->on_ready(h, needs.start);
	return h->machine->set_mark(h, ITEM_REJOIN_MARK, false, err);
}
