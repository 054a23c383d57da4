/* Detects that this machine is a clone of another host, so that its commands do not act on behalf of the original. */
#include "host_clone.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/log.h"
#include "../../cluster/mount_list.h"
#include "../state/host_cluster.h"
#include "../state/host_mount_point.h"
#include "../state/host_offer.h"

/* How long to wait for the nodes' status. It is shorter than --timeout, so that a host can leave a dead cluster
 * quickly. */
#define ASK_MS   2000u
#define GRACE_MS 700u
#define POLL_MS  200u

/* ---- clones of a host without a node ---- */

/* Find out whether another machine runs a mount with this host's certificate. This machine may itself have additional
 * mounts with that certificate. Those have this machine's host name but a different mount point, and are ignored. */
static enum host_original find_other_mount(const struct host *h, struct cluster *client,
                                           const struct survey *s)
{
	char hostname[WIRE_AUTHOR_BYTES] = "";
	struct mount_list mounts;
	size_t n = 0;

	(void)gethostname(hostname, sizeof(hostname) - 1);
	mount_list_fetch(client, s, &mounts);
	for (size_t i = 0; i < mounts.n; i++) {
		const struct wire_mount *m = &mounts.at[i];

		n += mount_is_heard(m) && strcmp(m->host, h->name) == 0 &&
		     (strcmp(m->hostname, hostname) != 0 || strcmp(m->mount_point, h->mount) == 0);
	}
	free(mounts.at);
	return n > 1 || (n == 1 && host_probe_mount(h) != 0) ? HOST_ORIGINAL_HEARD
	                                                     : HOST_ORIGINAL_NONE;
}

/* ---- the checks ---- */

static enum host_original ask_nodes(const struct host *h)
{
	struct cluster *client = host_connect(h, NULL);
	enum host_original found;
	const struct survey *s;

	/* Without a client, the nodes cannot be queried. It is safe to assume that this host is not a clone, because
	 * its commands cannot reach the cluster either. */
	if (client == NULL)
		return HOST_ORIGINAL_NONE;
	s = cluster_survey(client, ASK_MS, GRACE_MS);
	found = host_has_node(h) ? host_find_original(h, s) : find_other_mount(h, client, s);
	host_disconnect(h, client);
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

static bool confirm_original(const struct host *h, enum host_original found)
{
	const uint64_t end_ms = clock_mono_ms() + MOUNT_HEARD_MS;

	for (bool is_last = false;
	     found == HOST_ORIGINAL_HEARD && !is_last && !interrupts_pending();) {
		uv_sleep(POLL_MS);
		is_last = clock_mono_ms() >= end_ms;
		found = ask_nodes(h);
	}
	return found != HOST_ORIGINAL_NONE;
}

int host_check_not_clone(const struct host *h, struct rfs_err *err)
{
	const bool is_clone = (host_has_node(h) && host_node_failure(h, NULL) == -ENOTUNIQ) ||
	                      confirm_original(h, ask_nodes(h));

	if (host_check_interrupt(err) != 0)
		return err->code;
	return is_clone ? host_refuse_clone(h, err) : 0;
}

int host_check_not_original(const struct host *h, struct rfs_err *err)
{
	struct ctl *client = host_has_node(h) ? host_connect_ctl(h, NULL) : NULL;
	bool is_original;

	if (client == NULL)
		return 0;
	is_original = host_is_original(h, cluster_survey(client->cluster, ASK_MS, GRACE_MS));
	ctl_free_second(h->ctl, client);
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
	return confirm_original(h, host_find_original(h, s));
}
