/* Reports degraded network links: those between two nodes, and those from a mount on this host to a node. */
#include <string.h>
#include "../../base/log.h"
#include "../../client/health/poor_links.h"
#include "diagnose.h"

/* Advise how to examine the network link from host `from` to host `to`. */
static void advise_examining(struct report *r, uint32_t fault, const char *from, const char *to)
{
	/* The size of the ping payload that, with the IP and ICMP headers, fills the Ethernet MTU of 1500 bytes. An
	 * IPv6 header is 20 bytes longer than an IPv4 header. */
	const unsigned payload_bytes = strchr(to, ':') != NULL ? 1452 : 1472;

	if (fault == WIRE_LINK_DROPS_LARGE)
		report_elsewhere(r, STEP_EXAMINE,
		                 SHELL_LINE("ping", "-c", "3", "-M", "do", "-s",
		                            shell_number(payload_bytes).text, to),
		                 "on %s. If only smaller packets get through, lower the MTU on "
		                 "both hosts, or fix the MTU of the tunnel between them",
		                 from);
	else if (fault == WIRE_LINK_SLOW)
		report_explained(
		        r, STEP_FIX, SHELL_LITERAL("raftctl top --once --sort bytes"),
		        "shows which programs and files cause the traffic. If it is needed, the "
		        "hosts need a faster link");
	else
		report_elsewhere(r, STEP_EXAMINE, SHELL_LINE("ping", "-c", "60", to),
		                 "on %s. Check the cables, switches, tunnels and firewalls on the "
		                 "path, and whether other traffic saturates the link",
		                 from);
}

static struct config_node place_of(const struct view_node *n)
{
	struct config_node at = {0};

	(void)config_parse_endpoint(n->member->address, at.host, &at.port);
	return at;
}

static void report_link(struct diagnosis *d, const struct poor_link *l)
{
	const bool is_b_here = facts_own_node(d->facts, l->b->id) != NULL;
	const struct config_node from = place_of(is_b_here ? l->b : l->a);
	const struct config_node to = place_of(is_b_here ? l->a : l->b);
	/* Report an unreliable link as a problem only if the nodes at both ends are running, or if the link drops large
	 * packets. Otherwise only warn, because the real cause may be that one of the two hosts has failed. */
	const bool is_cause =
	        l->report.is_unreliable &&
	        (l->report.fault == WIRE_LINK_DROPS_LARGE || (l->a->runs && l->b->runs));
	SCOPED(buf_free) struct buf text = {0};

	poor_link_describe(l, &text);
	report_add(d->report, is_cause ? FINDING_PROBLEM : FINDING_WARNING, "%s",
	           (const char *)text.data);
	advise_examining(d->report, l->report.fault, from.host, to.host);
	d->explains_missing_links |= is_cause && (l->a->links & l->b->bit) == 0;
	d->explains_no_quorum |= d->explains_missing_links;
}

static void check_mount_link(struct diagnosis *d, const struct mount_facts *m)
{
	const struct link_status *link = &m->status.poor_link;

	if (m->code != 0 || link->fault == WIRE_LINK_GOOD)
		return;
	report_add(d->report, FINDING_WARNING, "%s: %s", m->path, link->text);
	advise_examining(d->report, link->fault, "this host", link->host);
}

void diagnose_links(struct diagnosis *d)
{
	const size_t before = d->report->n_findings;
	/* Whether the loop below has reported a degraded link to or from a node on this host. If so, the links of this
	 * host's mounts are not checked, because the mounts use the same network path as that node. */
	bool has_own = false;
	struct view v;

	view_init(&v, d->survey);
	for (struct poor_link l = {0}; poor_links_next(&v, &l);) {
		report_link(d, &l);
		has_own |= facts_own_node(d->facts, l.a->id) != NULL ||
		           facts_own_node(d->facts, l.b->id) != NULL;
	}
	for (size_t i = 0; i < d->facts->n_mounts && !has_own; i++)
		check_mount_link(d, &d->facts->mounts[i]);
	if (d->report->n_findings > before)
		return;
	if (d->survey->answered)
		report_add(d->report, FINDING_OK, "no node reports a degraded link");
	else
		report_add(d->report, FINDING_SKIPPED, "no node responds");
}
