/* Updates the replicated record of a split (roster/split.h), and handles the admin requests that change it. See
 * ledger.h. */
#include "ledger.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../raft/conf.h"

#define PROPOSE_MS 100u
#define SILENT_MS  1000u

static_assert(SPLIT_MEMBERS_MAX >= RAFT_MEMBERS_MAX && SPLIT_ADDRESS_BYTES > RAFT_ADDRESS_MAX,
              "all members and their addresses must fit into a report");

struct ledger {
	struct core *core;
	struct changes *changes;
	struct members *members;
	const struct incarnations *incarnations;
	struct trust *trust;
	struct registrar *registrar;

	struct split_record applied, draft;
	uint64_t applied_hash;
	raft_term draft_term; /* `draft` is valid only while this node is the leader in this term */
	uint64_t propose_ms;
	/* The standbys that were not responding at the last check. */
	struct split_node silent[RAFT_MEMBERS_MAX];
	size_t n_silent;
};

struct ledger *ledger_new(struct core *core, struct changes *changes, struct members *members,
                          const struct incarnations *incarnations, struct trust *trust,
                          struct registrar *registrar)
{
	struct ledger *l = mem_alloc(sizeof(*l));

	*l = (struct ledger){core, changes, members, incarnations, trust, .registrar = registrar};
	return l;
}

void ledger_free(struct ledger *l)
{
	free(l);
}

/* ---- this node's side of the split ---- */

const struct split_record *ledger_record(const struct ledger *l)
{
	return &l->applied;
}

const struct roster *ledger_roster(const struct ledger *l)
{
	return l->trust != NULL ? trust_in_use(l->trust) : NULL;
}

void ledger_take_roster(const struct ledger *l, const struct split_report *r)
{
	if (l->trust != NULL)
		(void)trust_receive_roster(
		        l->trust, 0, &(struct wire_roster){r->roster, .roster_len = r->roster_len},
		        &(struct rfs_err){0});
}

struct split_rank ledger_rank(const struct ledger *l)
{
	const bool has_data = !core_is_witness(l->core) && core_damage(l->core) == NULL;

	return (struct split_rank){core_status(l->core).last.term,
	                           has_data ? outline_epoch(core_outline(l->core)) : 0,
	                           l->trust != NULL ? ledger_roster(l)->generation : 0};
}

static struct split_node describe_member(const struct ledger *l, raft_id id)
{
	const uint64_t incarnation = id == core_id(l->core)
	                                     ? core_opts(l->core)->raft.incarnation
	                                     : incarnations_find(l->incarnations, id);

	return split_describe_node(id, incarnation, core_address_of(l->core, id), ledger_roster(l));
}

void ledger_describe(const struct ledger *l, struct split_report *own)
{
	struct split_node sender = describe_member(l, core_id(l->core));
	struct split_side *s = &own->side;
	raft_id ids[3 * RAFT_MEMBERS_MAX];

	sender.state = own->sender.state;
	sender.serial = own->sender.serial;
	own->sender = sender;
	s->rank = ledger_rank(l);
	s->record = l->applied;
	s->n_members = raft_conf_members(core_conf(l->core), ids);
	for (size_t i = 0; i < s->n_members; i++)
		s->members[i] = describe_member(l, ids[i]);
}

/* ---- l->draft: the next split record, which the leader will propose ---- */

/* Returns the current time in seconds since 1970, for use as the start of a polling period. After a split, the cluster
 * polls each node on another side for SPLIT_WATCH_S seconds. This function does not rely on the system clock alone: if
 * that clock were behind and were corrected later, the polling would end too early. */
static int64_t watch_begin_s(const struct ledger *l)
{
	if (l->trust != NULL)
		return trust_date_s(l->trust);
	return (int64_t)(max_u64(core_date_ns(l->core), core_steady_ns(l->core)) / 1000000000u);
}

static bool has_draft(const struct ledger *l)
{
	return core_leads(l->core) && l->draft_term == core_status(l->core).term;
}

/* If member `id` has caught up with this leader, mark the member as stopped in l->draft, because it no longer serves
 * the other side of the split. That needs no split report from the member. */
static void note_member(struct ledger *l, raft_id id)
{
	const struct split_node member = describe_member(l, id);
	const struct split_rank own = ledger_rank(l);
	struct raft_peer_status peer;

	if (id != core_id(l->core) && (!raft_get_peer(core_raft(l->core), id, &peer) ||
	                               peer.match < core_status(l->core).commit))
		return;
	for (struct split_node *n = l->draft.nodes; n < l->draft.nodes + l->draft.n_nodes; n++) {
		const bool has_address = strcmp(n->address, member.address) == 0;

		if (split_find_node(n, 1, &member) != NULL && !split_outranks(l->draft.rival, own))
			n->state = SPLIT_STOPPED;
		if (has_address || (n->name[0] != '\0' && strcmp(n->name, member.name) == 0))
			n->is_awaited = false;
		if (!has_address)
			continue;
		if (member.role == SPLIT_WITNESS && n->role == SPLIT_WITNESS)
			n->state =
			        SPLIT_STOPPED; /* it had no data, so there is nothing to report */
		if (!split_node_is_open(n))
			n->until_s = 0;
		else if (split_find_node(n, 1, &member) == NULL)
			/* The member has the address of the node `n`, but a different data directory. So the leader
			 * does not know whether `n` has stopped. */
			n->state = SPLIT_UNHEARD;
	}
}

/* If a standby was removed from the cluster while it was unreachable, add it to the split record l->draft. The nodes
 * then keep polling that standby, because `raftctl takeover` may have run on it in the meantime. */
static void watch_removed_standbys(struct ledger *l)
{
	const struct raft_conf *conf = core_conf(l->core);
	struct raft_peer_status peer;

	for (const struct split_node *n = l->silent; n < l->silent + l->n_silent; n++)
		if (!raft_conf_is_member(conf, n->id))
			split_watch_node(&l->draft, n, watch_begin_s(l));
	l->n_silent = 0;
	for (const struct raft_member *m = conf->members; m < conf->members + conf->n_members; m++)
		if (raft_conf_is_standby(conf, m->id) &&
		    raft_get_peer(core_raft(l->core), m->id, &peer) &&
		    (peer.match == 0 || core_raft_ms(l->core) - peer.heard_ms > SILENT_MS))
			l->silent[l->n_silent++] = describe_member(l, m->id);
}

static void propose_in_roster(struct ledger *l)
{
	struct roster next;

	if (!registrar_is_idle(l->registrar))
		return;
	roster_copy(&next, trust_applied(l->trust));
	next.split = l->draft;
	if (next.generation <= l->draft.defeated_generation)
		next.generation = l->draft.defeated_generation + 1;
	(void)registrar_propose_if_changed(l->registrar, &next, &(struct rfs_err){0});
	roster_free(&next);
}

static void propose_alone(struct ledger *l)
{
	SCOPED(buf_free) struct buf b = {0};

	split_record_encode(&l->draft, &b);
	changes_add_own(l->changes,
	                &(struct fs_op){FS_OP_ROSTER_SET, .roster = {.old_hash = l->applied_hash,
	                                                             .data = b.data,
	                                                             .data_len = (uint32_t)b.len}});
}

void ledger_work(struct ledger *l)
{
	const struct store_roster stored = store_get_roster(core_store(l->core));
	raft_id ids[3 * RAFT_MEMBERS_MAX];

	if (stored.hash != l->applied_hash &&
	    !split_record_decode(&l->applied, stored.data, stored.len))
		log_error("the stored list of the nodes that the last takeover or recovery "
		          "excluded from the cluster is damaged");
	l->applied_hash = stored.hash;
	if (core_now_ms(l->core) < l->propose_ms || !core_leads(l->core) ||
	    !core_is_up_to_date(l->core))
		return;
	l->propose_ms = core_now_ms(l->core) + PROPOSE_MS;
	if (!has_draft(l))
		l->draft = l->applied;
	l->draft_term = core_status(l->core).term;
	watch_removed_standbys(l);
	for (size_t i = l->draft.n_nodes > 0 ? raft_conf_members(core_conf(l->core), ids) : 0;
	     i-- > 0;)
		note_member(l, ids[i]);
	if (changes_have_roster(l->changes) || split_record_equal(&l->draft, &l->applied))
		return;
	if (l->trust != NULL)
		propose_in_roster(l);
	else
		propose_alone(l);
}

bool ledger_take_report(struct ledger *l, const struct split_side *own,
                        const struct split_report *r, bool is_authentic)
{
	struct split_record trial = l->applied;

	split_take_report(has_draft(l) ? &l->draft : &trial, own, r, is_authentic,
	                  watch_begin_s(l));
	return !core_leads(l->core) && !split_record_equal(&trial, &l->applied);
}

/* ---- requests ---- */

static void carry_out(struct split_record *r, const struct wire_admin *ask)
{
	const struct split_changes changes = {ask->member, .epoch = ask->epoch,
	                                      .newest = ask->newest, .common = ask->common};

	if (ask->kind == WIRE_ADMIN_SPLIT_MERGED)
		split_note_merged(r, &changes);
	else if (ask->kind == WIRE_ADMIN_SPLIT_DISCARD)
		split_discard(r, &changes);
	else
		for (size_t i = 0; i < ask->n_members; i++)
			split_declare_lost(r, ask->members[i]);
}

static bool names_node(const struct split_record *r, raft_id id)
{
	for (size_t i = 0; i < r->n_changes; i++)
		if (r->changes[i].node == id)
			return true;
	return split_find_node(r->nodes, r->n_nodes, &(struct split_node){.id = id}) != NULL;
}

/* The leader applies `ask` to l->draft, the next split record, which ledger_work() proposes later. Until that proposal
 * is committed and applied, the leader replies with RFS_EBUSYLIMIT, which makes the client retry. */
bool ledger_handle(struct ledger *l, struct replica_client *c, const struct wire_admin *ask)
{
	struct split_record trial;

	if (ask->kind < WIRE_ADMIN_SPLIT_LOST || ask->kind > WIRE_ADMIN_SPLIT_DISCARD)
		return false;
	for (size_t i = 0; has_draft(l) && i < ask->n_members; i++) {
		if (names_node(&l->draft, ask->members[i]))
			continue;
		members_reply(l->members, c, ask->id, -ENOENT,
		              "node %llu was not left out by any takeover or recovery",
		              ull(ask->members[i]));
		return true;
	}
	trial = l->applied;
	carry_out(&trial, ask);
	if (has_draft(l))
		carry_out(&l->draft, ask);
	if (!core_leads(l->core))
		members_reply(l->members, c, ask->id, RFS_ENOTLEADER, "node %llu is not the leader",
		              ull(core_id(l->core)));
	else if (!has_draft(l) || !split_record_equal(&trial, &l->applied))
		members_reply(l->members, c, ask->id, RFS_EBUSYLIMIT,
		              "the leader has not committed the new state of the excluded nodes "
		              "and their changes yet");
	else
		members_reply(l->members, c, ask->id, 0, "the record of the split is up to date");
	return true;
}

/* ---- describing the split in this node's status ---- */

static struct wire_split_item describe_changes(const struct split_record *r,
                                               const struct split_changes *c)
{
	const struct split_node *node =
	        split_find_node(r->nodes, r->n_nodes, &(struct split_node){.id = c->node});
	struct wire_split_item item = {c->node,           .newest = c->newest,
	                               .epoch = c->epoch, .common = c->common,
	                               .count = c->count, .is_partial = c->is_partial};

	memcpy(item.name, c->name, sizeof(item.name));
	if (node != NULL && strcmp(node->name, c->name) == 0)
		memcpy(item.address, node->address, sizeof(node->address));
	return item;
}

static struct wire_split_item describe_node(const struct split_record *r,
                                            const struct split_node *node)
{
	struct wire_split_item item = {node->id, .serves = node->state == SPLIT_SERVES,
	                               .incarnation = node->incarnation, .role = node->role};

	if (node->state == SPLIT_UNHEARD && node->role != SPLIT_WITNESS &&
	    split_last_epoch(r).is_takeover)
		item.role = SPLIT_STANDBY;
	memcpy(item.name, node->name, sizeof(node->name));
	memcpy(item.address, node->address, sizeof(node->address));
	return item;
}

/* A witness that still runs is no second cluster. If it has servers, the record lists them too. */
static bool keeps_split_open(const struct split_node *node)
{
	return split_node_is_open(node) &&
	       !(node->role == SPLIT_WITNESS && node->state == SPLIT_SERVES);
}

static int compare_items(const void *a, const void *b)
{
	const struct wire_split_item *x = a, *y = b;
	const int order =
	        raft_pos_is_older(x->newest, y->newest) - raft_pos_is_older(y->newest, x->newest);

	return order != 0 ? order : (x->id > y->id) - (x->id < y->id);
}

void ledger_get_status(const struct ledger *l, struct wire_split_status *st)
{
	const struct split_record *r = &l->applied;
	size_t n = 0, n_nodes;

	st->n_awaited = 0;
	for (const struct split_node *node = r->nodes;
	     node < r->nodes + r->n_nodes && n < WIRE_SPLIT_ITEMS_MAX; node++) {
		st->needs_couriers |= split_node_is_watched(node, core_date_s(l->core));
		if (keeps_split_open(node))
			st->items[n++] = describe_node(r, node);
		else if (node->is_awaited && st->n_awaited < WIRE_SPLIT_AWAITED_MAX)
			st->awaited[st->n_awaited++] = describe_node(r, node);
	}
	n_nodes = n;
	for (size_t i = 0; i < r->n_changes && n < WIRE_SPLIT_ITEMS_MAX; i++)
		if (split_changes_are_open(&r->changes[i]))
			st->items[n++] = describe_changes(r, &r->changes[i]);
	qsort(st->items + n_nodes, n - n_nodes, sizeof(*st->items), compare_items);
	st->n_items = n;
	if (n_nodes > 0) {
		st->end = split_last_epoch(r).end;
		st->parent = split_last_epoch(r).parent;
		st->commit = split_last_epoch(r).commit;
	}
	st->has_record =
	        r->n_nodes > 0 && (r->n_epochs > 0 || r->rival.term != 0 || n + st->n_awaited > 0);
}
