/* Builds the advice to use --advertise for a host that seems to be behind NAT. */
#include "host_nat.h"

#include <errno.h>
#include <string.h>
#include "../../base/network/listen.h"
#include "../../tls/host_files.h"
#include "../state/host_offer.h"

static void add_advice(const struct host *h, const char *condition, const char *announced,
                       bool keeps_listen, struct rfs_err *err)
{
	const struct host_caller *caller = h->caller;
	const struct rfs_err cause = *err;

	(void)host_offer(h, caller->repeat_behind_nat(caller->ctx, announced, keeps_listen), err);
	(void)rfs_err_set(err, cause.code, "%s. %s, run%s:", cause.msg, condition,
	                  caller->hides_token ? " this with the same token" : "");
}

void host_nat_explain_listen(const struct host *h, struct rfs_err *err)
{
	add_advice(h, "If NAT or port forwarding maps that address to this host", h->address, false,
	           err);
}

void host_nat_explain_silence(const struct host *h, const struct config_node *node,
                              const struct config_node *seen_at, struct rfs_err *err)
{
	const struct rfs_err cause = *err;
	char announced[CONNECTION_ADDRESS_BYTES];

	if (seen_at->port != 0 && listen_probe(seen_at->host) == -EADDRNOTAVAIL &&
	    strcmp(seen_at->host, node->host) != 0 &&
	    (node->listen_port == 0 || listen_is_numeric(node->host))) {
		config_format_endpoint(seen_at->host, node->port, announced, sizeof(announced));
		(void)rfs_err_set(err, cause.code,
		                  "the other nodes cannot connect to %s. They see this host at a "
		                  "different address, %s, so it may be behind NAT",
		                  h->address, seen_at->host);
		add_advice(h, "If connections to that address reach this host", announced, true,
		           err);
	} else if (node->listen_port != 0) {
		(void)rfs_err_set(err, cause.code,
		                  "%s. That address must be forwarded to port %u of this host",
		                  cause.msg, node->listen_port);
	} else if (seen_at->port == 0) {
		(void)rfs_err_set(err, cause.code,
		                  "%s. If this host is behind NAT, add --advertise with its public "
		                  "address",
		                  cause.msg);
	}
}

void host_nat_explain_contact(const struct host *h, const char *contact, struct rfs_err *err)
{
	const char *announced = NULL;
	bool is_listed = false;
	char dir[PATH_MAX];
	struct roster r;

	if (host_files_read_roster(host_data_path(h, HOST_TLS_DIR, dir), &r,
	                           &(struct rfs_err){0}) != 0)
		return;
	for (const struct roster_host *o = r.hosts; o < r.hosts + r.n_hosts; o++) {
		if (o->role != CERT_NODE || o->node_id == h->id)
			continue;
		is_listed |= strcmp(o->address, contact) == 0;
		announced = announced != NULL ? announced : o->address;
	}
	if (announced != NULL && !is_listed) {
		(void)rfs_err_set(
		        err, err->code,
		        "this host reached the cluster at %s, but the nodes announce other "
		        "addresses, such as %s, and do not respond there. If the host at %s is "
		        "behind NAT, run this command on that host, and then join again:",
		        contact, announced, contact);
		(void)host_offer(h, SHELL_LINE("raftctl", "move", "--advertise", contact), err);
	}
	roster_free(&r);
}
