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
#include "../host/procedures/join.h"
#include "../host/procedures/wait.h"
#include "../tls/token.h"
#include "sites.h"

#define POLL_MS 100u

/* ---- finding out which steps are still needed ---- */

struct needs {
	bool keys; /* get new TLS keys, because the cluster rejects this host's certificate */
	/* Move the node's data aside. Set if the cluster does not list this node as a member, because the node then
	 * still has its old data. */
	bool data;
};

/* Returns the entry of `text` in the roster, if it is a token for a voter. */
static const struct roster_token *find_voter_token(const struct roster *r, const char *text)
{
	char hash[ROSTER_HASH_BYTES];
	struct token token;

	if (r == NULL || token_parse(&token, text, NULL) != 0)
		return NULL;
	token_hash_secret(token.secret, hash);
	for (const struct roster_token *t = r->tokens; t < r->tokens + r->n_tokens; t++)
		if (strcmp(t->hash, hash) == 0 && !t->is_standby)
			return t;
	return NULL;
}

static int refuse_stopped_contact(const struct host *h, const char *contact, struct rfs_err *err)
{
	const struct fence_facts fence = h->machine->read_fence(h);

	return rfs_err_set(
	        err, -EEXIST,
	        "nothing was changed, because the node at %s was left out too. Specify a "
	        "node of the working cluster%s%s",
	        contact, fence.n_winners > 0 ? ", such as " : "",
	        fence.n_winners > 0 ? fence.winners[0].address : "");
}

/* A member only continues or repeats a rejoin. `own` is its entry at the contact. */
static int check_member(const struct host *h, const char *contact, const struct wire_member *own,
                        const struct roster *roster, const char *token, struct rfs_err *err)
{
	const struct fence_facts fence = h->machine->read_fence(h);
	const struct roster_token *for_voter = find_voter_token(roster, token);
	const bool has_used_it =
	        for_voter != NULL && roster_has_used(roster_find_node(roster, h->id), for_voter);
	const bool may_repeat = wire_member_is_standby(own) || has_used_it;

	if (fence.has_stopped && !fence.will_follow)
		return host_refuse_listed_node(h, contact, err);
	if (wire_member_is_standby(own) && for_voter != NULL && !has_used_it &&
	    !machine_has(h, ITEM_REJOIN_MARK))
		return rfs_err_set(
		        err, -EEXIST,
		        "nothing was changed, because this host is already a standby of the "
		        "cluster. To make it a voter, run: %s",
		        SHELL_LINE("raftctl", "member", "promote", shell_number(h->id).text).text);
	if (may_repeat || h->is_witness || machine_has(h, ITEM_REJOIN_MARK))
		return 0;
	return rfs_err_set(
	        err, -EEXIST,
	        "nothing was changed: rejoin is for a host that the cluster has left out, "
	        "but the node at %s lists this host as a voter. Specify the address of a "
	        "node that continues without this host, or run 'raftctl doctor'",
	        contact);
}

static int ask_contact(const struct host *h, const char *contact, const char *token,
                       struct needs *needs, struct rfs_err *err)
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
	*needs = (struct needs){.keys = !n->reachable, .data = own == NULL};
	if (!n->reachable && n->err.code != RFS_EIDENTITY)
		rc = rfs_err_set(err, RFS_ENOQUORUM, "nothing was changed: %s", n->err.msg);
	else if (!needs->data && n->status.split.has_stopped &&
	         strcmp(n->status.role, "removed") == 0)
		rc = refuse_stopped_contact(h, contact, err);
	else if (!needs->data)
		rc = check_member(h, contact, own, cluster_own_roster(c), token, err);
	host_disconnect(h, c);
	return rc;
}

/* The token chooses between a voter and a standby. A witness or a host without a node has other settings, so only
 * `raftctl leave` and `join` change these roles. */
static int check_token(const struct host *h, const char *token, struct rfs_err *err)
{
	if (!host_has_node(h) && !token_is_mount_only(token))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "this host has no node, so it needs a token from 'raftctl token "
		                   "create --role client', or with the role reader or admin");
	if (h->is_witness && !token_is_for_witness(token))
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "this host is a witness, so it needs a token from 'raftctl token "
		        "create --role witness'");
	if (host_has_data(h) && (token_is_mount_only(token) || token_is_for_witness(token)))
		return rfs_err_set(err, -EACCES,
		                   "the token is only for a witness or for a host without a node. "
		                   "Create one with 'raftctl token create', and add '--role "
		                   "standby' for a standby");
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
	return rfs_err_set(
	        err, RFS_ENOQUORUM,
	        "node %llu has not found out which of its changes the cluster is "
	        "missing. Make sure that the node is running, and can reach all hosts "
	        "of the working cluster. To rejoin without saving those changes, add --force",
	        ull(h->id));
}

/* Make the node stop serving and accept the other side. Then wait until it has saved its unmerged changes, and the side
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
	    (!h->is_witness && host_control(h, RUNNER_STOP, HOST_MOUNT, err) != 0) ||
	    (host_has_node(h) && host_control(h, RUNNER_STOP, HOST_NODE, err) != 0))
		return err->code;
	dialog_report(h->dialog, "stopped raftfs on this host");
	return 0;
}

static int set_data_aside(const struct host *h, const char *contact, bool is_forced,
                          struct rfs_err *err)
{
	if (!host_has_node(h) || !machine_has(h, ITEM_NODE_DIR))
		return stop_programs(h, err);
	/* A restored cluster takes no report from the old nodes, so their data is saved afterwards (left_changes.h). */
	if (host_has_data(h) && !machine_has(h, ITEM_RESTORED_KEYS) &&
	    secure_changes(h, contact, err) != 0 && !machine_is_interrupted(h) && !is_forced)
		return err->code;
	*err = (struct rfs_err){0};
	return stop_programs(h, err) != 0 ? err->code : h->machine->set_left_data_aside(h, err);
}

static int switch_keys(struct host *h, struct rfs_err *err)
{
	return h->machine->replace_keys(h, err) != 0 ? err->code
	                                             : h->machine->adopt_identity(h, err);
}

static int find_needs(struct host *h, const char *contact, const char *token, struct needs *needs,
                      struct rfs_err *err)
{
	const bool has_new_keys = machine_has(h, ITEM_NEW_KEYS);

	*needs = (struct needs){true, true};
	if (!has_new_keys && machine_has(h, ITEM_REJOIN_MARK) &&
	    h->machine->adopt_identity(h, err) != 0)
		return err->code;
	if (host_check_unmoved(h, err) != 0)
		return err->code;
	return has_new_keys ? 0 : ask_contact(h, contact, token, needs, err);
}

int rejoin_host(struct host *h, const struct rejoin *r, struct rfs_err *err)
{
	struct join j = {.adds_node = true, .stays_learner = r->stays_learner};
	char contact[CONNECTION_ADDRESS_BYTES];
	struct needs needs;

	if (check_token(h, r->token, err) != 0 ||
	    host_parse_address(r->contact, contact, err) != 0 ||
	    find_needs(h, contact, r->token, &needs, err) != 0)
		return err->code;
	if (needs.keys) {
		if (h->machine->enroll_again(h, contact, r->token, err) != 0)
			return err->code;
		dialog_report(h->dialog, "received a new certificate from %s", contact);
	}
	/* A node must never run with the old data and the new keys, so its data is moved aside first. */
	rfs_check(needs.data || !needs.keys);
	needs.data &= host_has_node(h) || needs.keys;
	if (h->machine->set_mark(h, ITEM_REJOIN_MARK, true, err) != 0 ||
	    (needs.data && set_data_aside(h, contact, r->is_forced, err) != 0) ||
	    (needs.keys && switch_keys(h, err) != 0) || join_start(h, &j, err) != 0 ||
	    host_wait_for_fresh_mount(h, err) != 0)
		return rfs_err_prefix(err, "the host has not rejoined yet, so repeat the command");
	host_wait_for_further_mounts(h);
	if (r->on_ready != NULL)
		r->on_ready(h);
	return h->machine->set_mark(h, ITEM_REJOIN_MARK, false, err);
}
