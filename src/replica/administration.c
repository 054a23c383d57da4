/* Checks the administrative requests of clients, and passes each to the part of the replica that executes it. */
#include "replica_priv.h"

#include <errno.h>
#include "../raft/conf.h"
#include "../wire/last_copy.h"

#define SUSPEND_MS_MAX 3600000u

static void suspend_node(struct replica *r, struct replica_client *c, const struct wire_admin *ask)
{
	uint64_t ms = ask->period_ms;

	if (!r->opts.allow_suspend) {
		members_reply(r->members, c, ask->id, -EPERM,
		              "node %llu cannot be suspended: its configuration does not set "
		              "[debug] allow_suspend = true",
		              ull(core_id(r->core)));
	} else if (ms == 0 || ms > SUSPEND_MS_MAX) {
		members_reply(r->members, c, ask->id, -EINVAL,
		              "a node can be suspended for 1 ms to %u s, not for %llu ms",
		              SUSPEND_MS_MAX / 1000, ull(ms));
	} else {
		log_warn("an administrator suspended this node for %llu ms", ull(ms));
		members_reply(r->members, c, ask->id, 0, "node %llu is suspended for %llu ms",
		              ull(core_id(r->core)), ull(ms));
		r->resume_ms = core_now_ms(r->core) + ms;
		core_suspend(r->core, true);
	}
}

/* Returns the string that identifies the host of client `c` in the table of mounts (mount_table.h). If the cluster
 * manages the certificates, that string is the client's public key. Otherwise it is the client's author name, which
 * `raftctl log` shows. */
static const char *host_of(const struct replica *r, struct replica_client *c)
{
	return r->trust != NULL ? c->key : c->author;
}

void replica_take_mount_report(struct replica *r, struct replica_client *c,
                               const struct wire_mount *report)
{
	top_take_mount(r->top, c, report);
	if (!mount_table_take_report(r->mounts, c, host_of(r, c), report, core_now_ms(r->core)) &&
	    log_limit_allows(&r->unlisted_mounts, "messages about too many mounts"))
		log_warn("%s: 'raftctl status' will not show this client's mount, because a node "
		         "lists at most %u mounts, and at most %u per host",
		         c->name, MOUNT_TABLE_MAX, MOUNT_TABLE_HOST_MAX);
}

/* Send client `c` the list of mounts. Administrators see all mounts; any other client sees only those of its own
 * host. */
static void send_mounts(struct replica *r, struct replica_client *c, uint64_t request)
{
	struct wire_admin_reply reply = {.id = request};
	SCOPED(buf_free) struct buf list = {0};

	mount_table_put_list(r->mounts, r->trust != NULL ? trust_in_use(r->trust) : NULL,
	                     client_has_right(c, FS_RIGHT_ADMIN) ? NULL : host_of(r, c),
	                     core_now_ms(r->core), &list);
	reply.roster = list.data;
	reply.roster_len = (uint32_t)list.len;
	client_send(c, &(struct wire_message){.type = FRAME_ADMIN_REPLY, .admin_reply = &reply});
}

/* If `ask` removes a member with data, and leaves only one voter with data, returns that voter. Otherwise returns 0. */
static raft_id find_last_server(const struct raft_conf *conf, const struct wire_admin *ask)
{
	const raft_id witness = raft_conf_witness(conf);
	raft_id last = 0;

	if (ask->kind != WIRE_ADMIN_REMOVE || ask->member == witness ||
	    !raft_conf_is_member(conf, ask->member))
		return 0;
	for (unsigned i = 0; i < conf->n_voters; i++) {
		if (conf->voters[i] == ask->member || conf->voters[i] == witness)
			continue;
		if (last != 0)
			return 0;
		last = conf->voters[i];
	}
	return last;
}

/* Nobody can repair the store of the last server, so a removal waits until that store is known to be intact. A leader
 * never removes itself, so the last server leads by then. Returns whether the client was asked to repeat its request.
 *
 * While the store is being checked, the client's timeout counts only the time without progress. The result counts for
 * a minute, so a repeated command finds it. */
static bool delay_removal(struct replica *r, struct replica_client *c, const struct wire_admin *ask)
{
	const raft_id last = core_leads(r->core) ? find_last_server(core_conf(r->core), ask) : 0;
	const bool is_own = last == core_id(r->core);

	if (is_own ? replica_is_damaged(r) : repair_is_needed_by(r->repair, last))
		members_reply(r->members, c, ask->id, RFS_EBUSYLIMIT,
		              "node %llu would be the last server, and must first replace its "
		              "damaged store",
		              ull(last));
	else if (is_own && !checking_demand(r->checking))
		members_reply(r->members, c, ask->id, RFS_EBUSYLIMIT,
		              LAST_COPY_IS_CHECKED " (node %llu, step %llu)", ull(last),
		              ull(checking_count_steps(r->checking)));
	else
		return false;
	return true;
}

/* Handle a request to add, remove or change a member. Before calling members_handle(), look up in the roster (the list
 * of permitted hosts) whether that member is a witness or a standby. A member that is not in the roster counts as a
 * witness if the request says so, or if the request comes from a witness's host. */
static void change_members(struct replica *r, struct replica_client *c,
                           const struct wire_admin *given)
{
	const struct roster_host *h =
	        r->trust != NULL ? roster_find_node(trust_in_use(r->trust), given->member) : NULL;
	struct wire_admin ask = *given;

	ask.is_witness = h != NULL ? h->is_witness : ask.is_witness || c->witness != 0;
	ask.learner |= h != NULL && h->is_standby;
	if (!delay_removal(r, c, &ask))
		members_handle(r->members, c, &ask);
}

void replica_handle_admin(struct replica *r, struct replica_client *c, const struct wire_admin *ask)
{
	if (ask->kind == WIRE_ADMIN_MOUNTS) {
		send_mounts(r, c, ask->id);
		return;
	}
	if (ask->kind == WIRE_ADMIN_TOP) {
		top_take_question(r->top, c, ask->id);
		return;
	}
	client_begin_request(c);
	if (client_check_right(c, FS_RIGHT_ADMIN, "administration") != 0)
		members_reply(
		        r->members, c, ask->id, -EACCES,
		        "permission denied: this needs an admin certificate (--cert FILE --key "
		        "FILE)");
	else if (ask->kind == WIRE_ADMIN_TRANSFER && repair_is_needed_by(r->repair, ask->member))
		members_reply(r->members, c, ask->id, -EINVAL,
		              "node %llu cannot lead, because its store is damaged",
		              ull(ask->member));
	else if (ask->kind == WIRE_ADMIN_SUSPEND)
		suspend_node(r, c, ask);
	else if (!site_requests_handle(r->site_requests, c, ask) &&
	         !ledger_handle(r->ledger, c, ask))
		change_members(r, c, ask);
}
