#include "courier.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../roster/split_report.h"

/* A client waits this long before it starts to relay reports between the sides of a split (courier.h). Most raftctl
 * commands exit sooner, and so relay nothing. */
#define FIRST_MS 300u
#define ROUND_MS 2000u
/* A client relays reports between the sides of a split at intervals of ROUND_MS + CROWD_MS * (number of clients). The
 * longer interval in a large cluster limits the load on the nodes, because every relayed report costs a TLS
 * handshake. */
#define CROWD_MS 50u

static int64_t date_s(const struct courier *co)
{
	return (int64_t)(co->core->shell.date_ms(co->core->shell.ctx) / 1000);
}

static const struct roster *own_roster(const struct courier *co)
{
	return co->core->shell.roster != NULL ? co->core->shell.roster(co->core->shell.ctx) : NULL;
}

static void carry_to(const struct courier *co, const char *address, const struct wire_split *m)
{
	co->core->shell.carry_split(co->core->shell.ctx, address, m);
}

/* Send the split report `m` to the nodes in `r`, which a takeover or recovery excluded from the cluster. Skip the nodes
 * that no longer need to be contacted (split_node_is_watched()). Returns false if all were skipped. */
static bool carry_to_left_out(struct courier *co, const struct split_record *r,
                              const struct wire_split *m)
{
	bool has_any = false;

	co->is_calm = true;
	for (const struct split_node *n = r->nodes; n < r->nodes + r->n_nodes; n++) {
		if (!split_node_is_watched(n, date_s(co)))
			continue;
		co->is_calm &= !split_node_may_serve(n, date_s(co));
		has_any = true;
		if (strcmp(n->address, co->home) != 0)
			carry_to(co, n->address, m);
	}
	return has_any;
}

static bool lists_address(const struct split_node *nodes, size_t n, const char *address)
{
	while (n > 0 && strcmp(nodes[n - 1].address, address) != 0)
		n--;
	return n > 0;
}

/* Notify the other side of a split (src/roster/split.h). `s` is the side that this client uses, and `m` is the report
 * that describes `s`. Send `m` to the nodes that `s` excluded. Also send `m` to any other node address that the client
 * knows and that is not a member of `s`, because a node of the other side may be listening there. */
static void spread_report(struct courier *co, const struct split_side *s,
                          const struct wire_split *m)
{
	if (!carry_to_left_out(co, &s->record, m)) {
		co->home[0] = '\0';
		return;
	}
	for (size_t i = 0; i < co->links->n; i++) {
		const char *address = co->links->nodes[i]->address;

		if (strcmp(address, co->home) != 0 &&
		    !lists_address(s->members, s->n_members, address) &&
		    !lists_address(s->record.nodes, s->record.n_nodes, address))
			carry_to(co, address, m);
	}
}

/* Send a split report to each node that was excluded by a takeover or recovery. This works even if no node on the
 * client's own side of the split responds, because the report is built from the client's copy of the roster
 * (src/roster/roster.h), which lists the excluded nodes. The report is unsigned, so those nodes only show a warning.
 * Returns whether there was any node to notify. */
static bool spread_roster(struct courier *co)
{
	struct split_report *r;
	SCOPED(buf_free) struct buf b = {0};
	bool has_any;

	if (own_roster(co) == NULL)
		return false;
	r = split_report_of_roster(own_roster(co));
	split_report_encode(r, &b);
	has_any = carry_to_left_out(co, &r->side.record,
	                            &(struct wire_split){b.data, .report_len = (uint32_t)b.len});
	free(r);
	return has_any;
}

static void follow_if_called(const struct courier *co, const struct split_report *r,
                             const struct wire_split *m)
{
	const struct client_shell *sh = &co->core->shell;

	if (own_roster(co) == NULL || !split_calls_back(r, own_roster(co), date_s(co)) ||
	    !sh->has_signed_report(r->sender.key, m->report, m->report_len, m->signature) ||
	    !sh->take_roster(sh->ctx, &(struct wire_roster){r->roster, .roster_len = r->roster_len},
	                     &(struct rfs_err){0}))
		return;
	(void)link_learn(co->links, r->sender.id, r->sender.address);
	for (size_t i = 0; i < co->links->n; i++)
		link_dial_soon(co->links->nodes[i]);
	client_schedule(co->core);
}

void courier_take_answer(struct courier *co, const char *address, const struct wire_split *m)
{
	struct split_report *r = split_report_decode(m->report, m->report_len);

	if (r != NULL && strcmp(address, co->home) != 0) {
		if (co->home[0] != '\0')
			carry_to(co, co->home, m);
		co->is_calm = false;
		follow_if_called(co, r, m);
	} else if (r != NULL && co->awaits_home) {
		co->awaits_home = false;
		spread_report(co, &r->side, m);
	}
	free(r);
}

void courier_start(struct courier *co)
{
	const struct roster *r = own_roster(co);

	co->due_ms =
	        r != NULL && r->split.n_nodes > 0 ? client_now(co->core) + FIRST_MS : CLIENT_NEVER;
}

void courier_take_status(struct courier *co, const struct link *l, const struct wire_status *st)
{
	if (!st->split.needs_couriers || st->split.has_stopped ||
	    (link_is_forwarded(l) && co->home[0] != '\0'))
		return;
	(void)snprintf(co->home, sizeof(co->home), "%s", l->address);
	co->is_calm &= st->split.n_items == 0;
	if (co->due_ms != CLIENT_NEVER)
		return;
	co->due_ms = client_now(co->core) + FIRST_MS +
	             co->core->shell.random(co->core->shell.ctx) %
	                     (1 + CROWD_MS * co->links->most_clients);
	client_schedule(co->core);
}

uint64_t courier_due(const struct courier *co)
{
	return co->core->closing == CLOSE_NOT && !co->core->opts.only_given_nodes ? co->due_ms
	                                                                          : CLIENT_NEVER;
}

void courier_work(struct courier *co)
{
	bool has_spread = false;

	if (client_now(co->core) < courier_due(co))
		return;
	if (co->home[0] == '\0' || co->awaits_home || co->is_calm)
		has_spread = spread_roster(co);
	/* Ask the node at co->home, which is on this client's side of the split, for its signed report. This request
	 * costs a TLS handshake, so skip it if all nodes of the other side are stopped or declared lost. The client
	 * still contacts such nodes for weeks. While none of them responds, they only need the unsigned report that
	 * spread_roster() sends. */
	co->awaits_home = co->home[0] != '\0' && !(has_spread && co->is_calm);
	if (co->awaits_home)
		carry_to(co, co->home, &(struct wire_split){0});
	co->due_ms = has_spread || co->awaits_home
	                     ? client_now(co->core) + ROUND_MS + CROWD_MS * co->links->most_clients
	                     : CLIENT_NEVER;
}
