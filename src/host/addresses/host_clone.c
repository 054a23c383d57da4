/* Detects that this machine is a clone of another host, so that its commands do not act on behalf of the original. */
#include "host_clone.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "../../base/log.h"
#include "../../cluster/mount_list.h"
#include "../state/host_offer.h"
#include "host_address.h"

/* How long to wait for the nodes' status. It is shorter than --timeout, so that a host can leave a dead cluster
 * quickly. */
#define ASK_MS   2000u
#define GRACE_MS 700u
#define POLL_MS  200u

/* ---- clones of a host without a node ---- */

/* Find out whether another machine runs a mount with this host's certificate. This machine may itself have additional
 * mounts with that certificate. Those have this machine's host name but a different mount point, and are ignored. */
static enum host_original find_other_mount(const struct host *h, struct cluster *c,
                                           const struct survey *s)
{
	char hostname[WIRE_AUTHOR_BYTES] = "";
	struct mount_list mounts;
	size_t n = 0;

	(void)gethostname(hostname, sizeof(hostname) - 1);
	mount_list_fetch(c, s, &mounts);
	for (size_t i = 0; i < mounts.n; i++) {
		const struct wire_mount *m = &mounts.at[i];

		n += mount_is_heard(m) && strcmp(m->host, h->name) == 0 &&
		     (strcmp(m->hostname, hostname) != 0 || strcmp(m->mount_point, h->mount) == 0);
	}
	free(mounts.at);
	return n > 1 || (n == 1 && !h->machine->has_mount(h->mount, false)) ? HOST_ORIGINAL_HEARD
	                                                                    : HOST_ORIGINAL_NONE;
}

/* ---- the checks ---- */

static enum host_original ask_nodes(const struct host *h)
{
	struct cluster *c = host_connect(h, NULL);
	enum host_original found;
	const struct survey *s;

	/* Without a client, the nodes cannot be queried. It is safe to assume that this host is not a clone, because
	 * its commands cannot reach the cluster either. */
	if (c == NULL)
		return HOST_ORIGINAL_NONE;
	s = cluster_survey(c, ASK_MS, GRACE_MS);
	found = host_has_node(h) ? host_find_original(h, s) : find_other_mount(h, c, s);
	host_disconnect(h, c);
	return found;
}

int host_refuse_clone(const struct host *h, struct rfs_err *err)
{
	char why[sizeof(h->name) + 80];

	if (host_has_node(h))
		(void)snprintf(why, sizeof(why),
		               "this host is a clone: another machine runs node %llu", ull(h->id));
	else
		(void)snprintf(
		        why, sizeof(why),
		        "the certificate is shared by clones: another machine runs a mount as %s",
		        h->name);
	(void)rfs_err_set(err, -ENOTUNIQ,
	                  "%s. Nothing was changed. 'raftctl leave --clone' resets this machine so "
	                  "that it can be set up as a new host",
	                  why);
	return host_offer_leave(h, h, "--clone", err);
}

bool host_confirm_original(const struct host *h, enum host_original found)
{
	const uint64_t deadline_ms = machine_now_ms(h) + MOUNT_HEARD_MS;

	while (found == HOST_ORIGINAL_HEARD && machine_pause(h, POLL_MS, deadline_ms))
		found = ask_nodes(h);
	return found != HOST_ORIGINAL_NONE;
}

int host_check_not_clone(const struct host *h, struct rfs_err *err)
{
	const bool is_clone =
	        (host_has_node(h) && h->machine->probe_node(h).failure.code == -ENOTUNIQ) ||
	        host_confirm_original(h, ask_nodes(h));

	if (machine_check_interrupt(h, err) != 0)
		return err->code;
	return is_clone ? host_refuse_clone(h, err) : 0;
}

int host_check_unmoved(const struct host *h, struct rfs_err *err)
{
	const struct config_node node = host_get_node(h);

	if (host_has_node(h) && host_check_not_clone(h, err) != 0)
		return err->code;
	if (!host_has_node(h) || h->machine->probe_address(config_listen_host(&node)) == 0)
		return 0;
	return rfs_err_set(
	        err, -EADDRNOTAVAIL,
	        "nothing was changed, because this host does not have the node's address "
	        "%s. The node's data is not affected. If the address has changed, run: "
	        "raftctl move",
	        config_listen_host(&node));
}

int host_check_not_original(const struct host *h, struct rfs_err *err)
{
	struct cluster *c = host_has_node(h) ? host_connect(h, NULL) : NULL;
	bool is_original;

	if (c == NULL)
		return 0;
	is_original = host_is_original(h, cluster_survey(c, ASK_MS, GRACE_MS));
	host_disconnect(h, c);
	if (!is_original)
		return 0;
	return rfs_err_set(err, -EBUSY,
	                   "this host is not a clone: the cluster uses node %llu on this machine. "
	                   "Nothing was changed. To remove this host from the cluster, omit "
	                   "--clone. If this machine is a copy on an isolated network, add --force",
	                   ull(h->id));
}

bool host_has_original(const struct host *h, const struct survey *s)
{
	return host_confirm_original(h, host_find_original(h, s));
}
