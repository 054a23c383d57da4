/* Sends this node's signed split report (roster/split_report.h) to the other side of a split, and handles the reports
 * of other nodes. See envoy.h. */
#include "envoy.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"

/* This node resends its split report after a pause. The pause starts at PAUSE_MS_MIN, and grows by a quarter each time,
 * up to PAUSE_MS_MAX. */
#define PAUSE_MS_MIN 250u
#define PAUSE_MS_MAX 2000u

struct envoy {
	struct core *core;
	struct addresses *addresses;
	struct ledger *ledger;
	struct fencing *fencing;
	struct cloned_sides *cloned_sides;

	char contact[WIRE_TEXT_MAX]; /* an extra address to send the next report to, or "" */
	uint64_t due_ms, pause_ms;
};

/* An outgoing message with this node's split report. The message is encoded and signed only when it is first sent. */
struct letter {
	const struct split_report *report;
	struct wire_split message;
	struct buf bytes;
};

struct envoy *envoy_new(struct core *core, struct addresses *addresses, struct ledger *ledger,
                        struct fencing *fencing, struct cloned_sides *cloned_sides)
{
	struct envoy *e = mem_alloc(sizeof(*e));

	*e = (struct envoy){core, addresses, ledger, fencing, .cloned_sides = cloned_sides};
	return e;
}

void envoy_free(struct envoy *e)
{
	free(e);
}

/* Whether this node exchanges split reports with other nodes. A node with an empty log does not, because it belongs to
 * neither side of a split. */
static bool has_side(const struct envoy *e)
{
	return !core_is_inactive(e->core) && core_status(e->core).last.index != 0;
}

static const char *find_leader(const struct envoy *e)
{
	const raft_id leader = core_status(e->core).leader;

	return leader != 0 ? addresses_of(e->addresses, leader) : "";
}

/* ---- sending ---- */

/* Whether `raftctl rejoin` has given up this node's side, and the winner has yet to describe itself. The report must
 * not count meanwhile, because it would stop the winner if this side has the higher rank. */
static bool is_about_to_yield(const struct envoy *e, const struct split_report *own)
{
	return core_opts(e->core)->yield_to[0] != '\0' && !split_report_has_winner(own);
}

static const struct wire_split *seal_letter(const struct envoy *e, struct letter *l)
{
	const struct replica_shell *sh = core_shell(e->core);

	if (l->bytes.len > 0)
		return &l->message;
	split_report_encode(l->report, &l->bytes);
	l->message = (struct wire_split){l->bytes.data, .report_len = (uint32_t)l->bytes.len};
	l->message.is_unvouched = is_about_to_yield(e, l->report);
	if (sh->keyring != NULL && !l->message.is_unvouched)
		sh->keyring->sign_report(sh->ctx, l->bytes.data, l->bytes.len,
		                         l->message.signature);
	return &l->message;
}

static void send_letter(const struct envoy *e, struct letter *l, const char *address)
{
	const struct replica_shell *sh = core_shell(e->core);

	if (address[0] != '\0' && strcmp(address, l->report->sender.address) != 0)
		sh->carry_split(sh->ctx, address, seal_letter(e, l));
}

/* Send this node's report to `member`, a node on the winning side of the split. Try two addresses: the one that the
 * winning side last reported, and the one in this node's cluster file. If the hosts of both sides have changed their
 * addresses, only the address in the cluster file can still work. */
static void send_to_winner(const struct envoy *e, struct letter *l, const struct split_node *member)
{
	const char *listed = addresses_get_listed(e->addresses, member->id);

	send_letter(e, l, member->address);
	if (strcmp(listed, member->address) != 0)
		send_letter(e, l, listed);
}

/* Send this node's report to the other nodes of the split. These include a standby that was removed while it was
 * silent, because the split record lists it as lost.
 *
 * If the split has stopped this node, its report also names the key that signed the winner's report. Each receiver
 * checks that key itself. */
static void send_round(const struct envoy *e, struct letter *l, bool has_news)
{
	const struct split_report *own = l->report;
	const struct split_record *record = &own->side.record;
	/* A member that was down must learn of a copy before that copy reaches it. */
	const bool warns_of_copy =
	        own->n_copies > 0 && (has_news || cloned_sides_is_seen(e->cloned_sides));
	const bool tells_members = split_report_has_winner(own) || warns_of_copy;

	for (const struct split_node *n = record->nodes; n < record->nodes + record->n_nodes; n++)
		if (split_node_is_watched(n, core_date_s(e->core)))
			send_letter(e, l,
			            split_has_member(&own->side, n)
			                    ? addresses_of(e->addresses, n->id)
			                    : n->address);
	for (size_t i = 0; i < own->winner.n_members; i++)
		send_to_winner(e, l, &own->winner.members[i]);
	for (size_t i = 0; tells_members && i < own->side.n_members; i++)
		send_letter(e, l, addresses_of(e->addresses, own->side.members[i].id));
	if (own->n_pending > 0 && ledger_take_report(e->ledger, &own->side, own, true))
		send_letter(e, l, find_leader(e));
	send_letter(e, l, core_opts(e->core)->yield_to);
	send_letter(e, l, e->contact);
}

void envoy_work(struct envoy *e, bool has_news)
{
	struct letter l = {0};

	if ((!has_news && core_now_ms(e->core) < e->due_ms) || !has_side(e))
		return;
	l.report = fencing_report(e->fencing);
	send_round(e, &l, has_news);
	e->contact[0] = '\0';
	e->pause_ms = has_news || l.bytes.len == 0
	                      ? PAUSE_MS_MIN
	                      : clamp_u64(PAUSE_MS_MIN, e->pause_ms * 5 / 4, PAUSE_MS_MAX);
	e->due_ms = core_now_ms(e->core) + e->pause_ms;
	buf_free(&l.bytes);
}

void envoy_add_contact(struct envoy *e, const char *address)
{
	(void)snprintf(e->contact, sizeof(e->contact), "%s", address);
}

/* ---- receiving ---- */

static bool is_authentic(const struct envoy *e, const struct wire_split *m,
                         const struct split_report *r)
{
	const struct replica_keyring *keyring = core_shell(e->core)->keyring;

	if (keyring == NULL)
		return !m->is_unvouched;
	return keyring->has_signed_report(r->sender.key, m->report, m->report_len, m->signature);
}

static void relay_message(const struct envoy *e, struct wire_split m, const char *address)
{
	const struct replica_shell *sh = core_shell(e->core);

	if (m.is_relayed || address[0] == '\0')
		return;
	m.is_relayed = true;
	sh->carry_split(sh->ctx, address, &m);
}

/* Enter a report into the record of the split. A copy stays out of the record, because doctor would advise merging it.
 * The exception is a copy that an administrator has given up in favour of this side. */
static void record_report(const struct envoy *e, const struct wire_split *m,
                          const struct split_report *r, bool is_signed)
{
	const struct split_report *own = fencing_report(e->fencing);
	const raft_id original = cloned_sides_find_original(e->cloned_sides, own, &r->side);

	if (fencing_has_winner(e->fencing))
		return;
	if (original == 0 || r->has_yielded) {
		if (ledger_take_report(e->ledger, &own->side, r, is_signed))
			relay_message(e, *m, find_leader(e));
	} else if (is_signed && original != core_id(e->core)) {
		/* The copy does not know where its original is, which alone can expose it. */
		relay_message(e, *m, addresses_of(e->addresses, original));
	}
}

/* Process the split report in `m`. Returns false if the report is invalid or comes from an unrelated cluster. If `m` is
 * a reply, `dialled` is the address that this node connected to. Otherwise `dialled` is NULL. */
static bool take_message(struct envoy *e, const struct wire_split *m, const char *dialled)
{
	struct split_report *r = split_report_decode(m->report, m->report_len);
	const struct split_report *own = fencing_report(e->fencing);
	const bool is_related = r != NULL && split_are_related(&own->side, &r->side);
	const bool is_signed = is_related && is_authentic(e, m, r);

	/* Learn the sender's address from `r` if the sender was on the losing side of a split and has stopped serving,
	 * but this node still lists the sender as a member. The address may have changed during the split, and such a
	 * sender will not open a Raft connection to this node. */
	if (is_signed && split_report_has_winner(r) && r->sender.id != own->sender.id &&
	    split_has_member(&own->side, &r->sender))
		addresses_take_hint(e->addresses, r->sender.id, r->sender.address);
	if (is_signed && dialled == NULL)
		/* Ignore a roster that arrives in a request. Nodes add the roster only to their replies, so this report
		 * is a reply that a client has relayed. Its roster has only the part that the client may see. */
		r->roster_len = 0;
	if (is_signed && dialled != NULL && strcmp(dialled, core_opts(e->core)->yield_to) == 0)
		fencing_yield(e->fencing, r);
	else if (is_signed)
		fencing_take_report(e->fencing, r);
	if (is_signed)
		cloned_sides_note_report(e->cloned_sides, own, r);
	if (is_related)
		record_report(e, m, r, is_signed);
	free(r);
	return is_related;
}

void envoy_take_answer(struct envoy *e, const char *address, const struct wire_split *m)
{
	if (has_side(e))
		(void)take_message(e, m, address);
}

/* Append a reply with this node's split report to `out`. If `caller` is not NULL, also include the part of the roster
 * (the list of known hosts) that `caller` may see. If `caller` has switched to the other side of the split, it needs
 * that roster to reconnect to this node's side. */
static void put_answer(const struct envoy *e, const struct roster_host *caller, struct buf *out)
{
	struct split_report *own = mem_dup(fencing_report(e->fencing), sizeof(*own));
	struct letter l = {.report = own};
	SCOPED(buf_free) struct buf roster = {0};

	if (caller != NULL && !core_is_witness(e->core) && !split_report_has_winner(own))
		roster_encode_for(ledger_roster(e->ledger), caller, &roster);
	own->roster = roster.data;
	own->roster_len = (uint32_t)roster.len;
	wire_put(out, FRAME_SPLIT, seal_letter(e, &l));
	buf_free(&l.bytes);
	free(own);
}

void envoy_answer(struct envoy *e, const struct wire_split *m, const char *caller_key,
                  struct buf *out)
{
	const struct roster *roster = ledger_roster(e->ledger);
	const struct roster_host *caller =
	        roster != NULL ? roster_find_key(roster, caller_key) : NULL;

	if (has_side(e) && (take_message(e, m, NULL) || roster == NULL || caller != NULL))
		put_answer(e, caller, out);
	else
		wire_put(out, FRAME_SPLIT, &(struct wire_split){0});
}
