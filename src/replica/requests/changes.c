/* Proposes clients' changes as entries of the Raft log, and finds the client to answer for each.
 *
 * Known fault: An overloaded leader does not serve its clients in turn. One request can time out while later ones
 * succeed. Reduce the load, and retry. */
#include "changes.h"

#include <errno.h>
#include <stdlib.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../base/spares.h"
#include "../../store/past.h"
#include "../../wire/codec.h"
#include "batching.h"
#include "budget.h"

/* Memory for changes that wait for mounts or for other changes. The second half is reserved for
 * clients that use less than MODEST_CLIENT_BYTES of it, so that one client cannot stop the others. */
#define WAITING_BYTES_MAX   (128u << 20)
#define MODEST_CLIENT_BYTES (256u << 10)
#define TENTATIVE_MAX       64u /* open entries; a node searches the log for the fate of each */

/* A log entry that this leader proposes, and the client that waits until it is applied. */
struct change {
	struct raft_pos pos;           /* set when the entry is proposed */
	struct replica_client *client; /* client to answer; NULL: the leader made this change */
	uint64_t request, arrived_ns;
	struct wire_lease report; /* in the request */
	struct store_origin origin;
	struct gate_ticket ticket;
	bool lacks_right;
	/* With `lacks_right`: the number of the refused step, and the encoded refusal. */
	uint64_t refused_step;
	struct buf refusal;
	struct store_cmd cmd;
	/* While the change waits: the payload of its entry, and the operation in it. */
	struct buf payload;
	struct fs_op *op;
	/* While the change waits, and `pos` is a tentative entry: when that becomes void. */
	uint64_t void_at_ms;
	bool was_tentative;
	bool sets_roster, ends_session;
	struct change *prev, *next;
};

struct changes {
	struct core *core;
	struct gate *gate;
	struct grants *grants;
	struct tentative *tentative;
	struct budget *budget;

	struct change *waiting; /* changes that may not be proposed yet, oldest first */
	uint64_t waiting_bytes;
	size_t n_open;       /* those of them whose tentative entry has no decision yet */
	uint64_t void_at_ms; /* the earliest one of these */

	/* The entries of the next proposal. Their payloads follow one another in `bytes`, which
	 * moves in memory when it grows. So the pointers to the payloads are set last. */
	struct raft_entry *entries;
	size_t n, cap_entries;
	struct buf bytes;
	struct change *next; /* one for each element of `entries` */
	bool is_urgent; /* the next proposal has an entry of the leader itself, so it must not wait */
	bool lacks_room;
	struct batching batching;
	/* the next proposal waits for more changes until then; 0: it does not wait */
	uint64_t propose_at_ns;

	struct change *proposed; /* entries that are not applied yet */
	uint64_t n_proposed;
	unsigned n_rosters; /* changes with `sets_roster`, in all three lists */
	bool has_refused_session_end;
	uint64_t applied_ns; /* when the last change was applied */
	struct buf refusal;  /* of the current reply */

	uint64_t last_ms;
};

struct changes *changes_new(struct core *core, struct gate *gate, struct grants *grants,
                            struct tentative *tentative)
{
	struct changes *ch = mem_zalloc(sizeof(*ch));

	ch->core = core;
	ch->gate = gate;
	ch->grants = grants;
	ch->tentative = tentative;
	ch->budget = budget_new();
	return ch;
}

static void free_change(struct changes *ch, struct change *c)
{
	ch->n_rosters -= c->sets_roster;
	spares_free(c->ticket.footprint.items);
	buf_free(&c->payload);
	buf_free(&c->refusal);
	spares_free(c->op);
	spares_free(c);
}

/* Reject the requests of a list of changes, and free the list. Even a void entry makes its change if
 * the decision gets lost. */
static void refuse_all(struct changes *ch, struct change **list, int code)
{
	struct change *c, *next;

	DL_FOREACH_SAFE (*list, c, next) {
		if (c->client != NULL)
			client_refuse(c->client, c->request,
			              c->was_tentative ? RFS_EUNKNOWN : code);
		ch->has_refused_session_end |= c->ends_session;
		gate_release(ch->gate, &c->ticket);
		free_change(ch, c);
	}
	*list = NULL;
}

void changes_free(struct changes *ch)
{
	rfs_check(ch->waiting == NULL && ch->next == NULL && ch->proposed == NULL);
	buf_free(&ch->bytes);
	buf_free(&ch->refusal);
	free(ch->entries);
	budget_free(ch->budget);
	free(ch);
}

/* ---- the next proposal ---- */

static struct change *new_change(const struct changes *ch)
{
	struct change *c = mem_zalloc(sizeof(*c));

	c->arrived_ns = core_now_ns(ch->core);
	return c;
}

/* Add an entry to the next proposal. Its payload is the end of ch->bytes, from `start` on. */
static void add_entry(struct changes *ch, enum raft_entry_kind kind, size_t start, struct change *c)
{
	uint32_t len = (uint32_t)(ch->bytes.len - start);

	ch->entries = mem_grow(ch->entries, &ch->cap_entries, ch->n + 1, sizeof(*ch->entries));
	ch->entries[ch->n++] = (struct raft_entry){.kind = kind, .len = len};
	DL_APPEND(ch->next, c);
	ch->is_urgent |= c->client == NULL;
	core_counts(ch->core)->changes++;
	core_counts(ch->core)->change_bytes += len;
}

static struct point_policy choose_policy(struct changes *ch, const struct change *c,
                                    const struct fs_op *op)
{
	const struct point_policy policy =
	        budget_choose(ch->budget, core_store(ch->core), &c->origin, c->ticket.session, op, core_now_ns(ch->core));

	return store_has_too_many_points(core_store(ch->core))
	               ? (struct point_policy){PAST_KEEP_NOTHING, .owner = policy.owner}
	               : policy;
}

/* Complete the command at the end of ch->bytes. A new leader knows the steady time only when it has
 * applied the entries of earlier terms. */
static void put_stamp(struct changes *ch, struct change *c, const struct fs_op *op)
{
	rfs_check(!core_has_old_protocol(ch->core));
	c->origin.lacks_room = ch->lacks_room;
	c->origin.point_policy = choose_policy(ch, c, op);
	wire_put_stamp(&ch->bytes, core_is_up_to_date(ch->core) ? core_steady_ns(ch->core) : 0, &c->origin);
}

/* A late copy of a request must not bring a destroyed value back into the log. If the state machine will not execute
 * the command that begins at `start` of ch->bytes, remove its names and data. The entry still yields the stored reply. */
static void strip_if_repeated(struct changes *ch, size_t start, struct change *c, const struct fs_op *op)
{
	const struct store *s = core_store(ch->core);
	struct store_cmd cmd;
	struct fs_op bare;

	/* A session's id is the index of the entry that opens it. A suspended session still executes a claim. */
	if (c->cmd.session == 0 || c->cmd.session > core_applied(ch->core) || object_op_is_claim(op) ||
	    store_session_is_new(s, c->cmd.session, c->cmd.seq))
		return;
	bare = *op;
	fs_op_drop_strings(&bare);
	cmd = c->cmd;
	cmd.op = &bare;
	c->origin.is_refused = true;
	ch->bytes.len = start;
	wire_put_command(&ch->bytes, &cmd);
}

/* Like add_entry() for a command. */
static void add_command(struct changes *ch, size_t start, struct change *c, const struct fs_op *op)
{
	strip_if_repeated(ch, start, c, op);
	put_stamp(ch, c, op);
	add_entry(ch, RAFT_ENTRY_COMMAND, start, c);
}

static bool has_room_for(const struct changes *ch, const struct replica_client *c)
{
	bool is_modest = c->waiting_bytes < MODEST_CLIENT_BYTES;

	return ch->waiting_bytes < (is_modest ? WAITING_BYTES_MAX : WAITING_BYTES_MAX / 2);
}

/* Add (`sign` 1) or subtract (-1) the memory of a waiting change. */
static void count_waiting(struct changes *ch, const struct change *c, int sign)
{
	int64_t bytes = sign * (int64_t)(sizeof(*c) + sizeof(*c->op) + c->payload.cap);

	rfs_check(bytes > 0 || ch->waiting_bytes >= (uint64_t)-bytes);
	ch->waiting_bytes += (uint64_t)bytes;
	if (c->client != NULL)
		c->client->waiting_bytes += (uint64_t)bytes;
}

/* Like add_command(). If the command has to wait, move its payload out of the next proposal. */
static void add_or_wait(struct changes *ch, size_t start, struct change *c, const struct fs_op *op)
{
	if (gate_admit(ch->gate, &c->ticket, op)) {
		add_command(ch, start, c, op);
		return;
	}
	buf_put(&c->payload, ch->bytes.data + start, ch->bytes.len - start);
	ch->bytes.len = start;
	c->op = mem_alloc(sizeof(*c->op));
	rfs_check(wire_get_command(c->payload.data, c->payload.len, &c->cmd, c->op, NULL) == 0);
	count_waiting(ch, c, 1);
	DL_APPEND(ch->waiting, c);
}

static void put_waiting_command(struct changes *ch, struct change *c)
{
	c->cmd.time_ns = core_date_ns(ch->core); /* keep the dates in the log in order */
	wire_put_command(&ch->bytes, &c->cmd);
}

static void decide_entry(struct changes *ch, struct change *c, enum decision fate)
{
	rfs_check(c->void_at_ms != 0 && ch->n_open > 0);
	tentative_decide(ch->tentative, c->pos.index, fate);
	c->void_at_ms = 0;
	ch->n_open--;
}

/* The tentative entry of an admitted change takes the place of an ordinary one. */
static void validate_entry(struct changes *ch, struct change *c)
{
	struct change *later = ch->proposed;

	rfs_check(c->ticket.admitted && c->was_tentative);
	decide_entry(ch, c, DECISION_VALID);
	while (later != NULL && later->pos.index < c->pos.index)
		later = later->next;
	DL_PREPEND_ELEM(ch->proposed, later, c);
	ch->n_proposed++;
	core_counts(ch->core)->changes++;
	core_counts(ch->core)->change_bytes += c->payload.len;
}

static void admit_waiting(struct changes *ch)
{
	struct wire_lease_counts *counts = &core_counts(ch->core)->leases;
	struct change *c, *next;

	gate_begin_pass(ch->gate);
	DL_FOREACH_SAFE (ch->waiting, c, next) {
		uint64_t waited_us = (core_now_ns(ch->core) - c->arrived_ns) / 1000;
		size_t start = ch->bytes.len;

		if (!gate_admit(ch->gate, &c->ticket, c->op))
			continue;
		counts->wait_us_max = max_u64(counts->wait_us_max, waited_us);
		count_waiting(ch, c, -1);
		DL_DELETE(ch->waiting, c);
		if (c->void_at_ms != 0) {
			validate_entry(ch, c);
		} else {
			put_waiting_command(ch, c);
			add_command(ch, start, c, c->op);
		}
		buf_free(&c->payload);
	}
}

/* ---- changes that the caller may not make ---- */

/* Every change is checked when it is applied. A change that the present rights forbid must not pass
 * the gate, or it could empty the caches of other mounts. It still goes through the log, without its
 * data: it may be the repetition of a change that was made, and must then get that reply. */
static void add_without_gate(struct changes *ch, struct change *c, const struct wire_request *r,
                             struct fs_op op)
{
	const struct store_cmd cmd = {r->session, r->seq, r->lowest, core_date_ns(ch->core),
	                              .op = &op};
	const size_t start = ch->bytes.len;

	fs_op_drop_strings(&op);
	wire_put_command(&ch->bytes, &cmd);
	add_command(ch, start, c, &op);
}

static bool owns_file(struct store *s, const struct wire_request *r)
{
	struct fs_result res;

	return store_read(s, &(struct fs_op){FS_OP_GETATTR, .ino = r->op.ino}, &res, NULL) == 0 &&
	       res.has_attr && res.attr.owner == r->session;
}

/* Returns false if the change must pass the gate. Without a right, a caller may still release its own
 * lock, which no other mount can have, and remove its own file.
 *
 * A change that the access rules refuse still gets a log entry. The number of these entries has no limit of its own,
 * because a client could write as many entries with other changes that fail. */
static bool add_if_refused(struct changes *ch, struct change *c, const struct wire_request *r)
{
	struct store *s = core_store(ch->core);
	const bool unlocks = r->op.kind == FS_OP_UNLOCK;
	struct fs_result res;

	if (store_check_rights(s, r->origin.caller, &r->op, &res) != 0) {
		c->origin.is_refused = c->lacks_right = true;
		c->refused_step = res.value;
		buf_put(&c->refusal, res.data, res.data_len);
		add_without_gate(ch, c, r, r->op);
		return true;
	}
	if (!(unlocks || r->op.kind == FS_OP_REMOVE_OWNED) ||
	    store_level_of_inode(s, store_view_of(s, r->origin.caller), r->op.ino) ==
	            ACCESS_WRITE ||
	    (!unlocks && owns_file(s, r)))
		return false;
	add_without_gate(ch, c, r, unlocks ? r->op : (struct fs_op){.kind = FS_OP_REMOVE_OWNED});
	return true;
}

/* ---- adding ---- */

int changes_add(struct changes *ch, struct replica_client *c, const struct wire_request *r)
{
	const struct store_cmd cmd = {r->session, r->seq, r->lowest,
	                              .time_ns = core_date_ns(ch->core)};
	size_t start = ch->bytes.len;
	struct change *change;

	rfs_check(core_leads(ch->core));
	rfs_check(c->unanswered > 0);
	if (!object_op_is_claim(&r->op) && !has_room_for(ch, c))
		return RFS_EBUSYLIMIT;
	change = new_change(ch);
	change->client = c;
	change->cmd = cmd;
	change->request = r->id;
	change->report = r->lease;
	change->origin = r->origin;
	change->ticket.session = r->session;
	change->ticket.footprint.is_by_limited_caller = r->origin.caller.is_limited;
	if (r->origin.caller.is_limited && core_is_up_to_date(ch->core) &&
	    add_if_refused(ch, change, r))
		return 0;
	wire_put_encoded_command(&ch->bytes, &cmd, r->op_bytes, r->op_len);
	if (ch->bytes.len - start > RAFT_ENTRY_BYTES_MAX - WIRE_STAMP_BYTES_MAX) {
		ch->bytes.len = start;
		free_change(ch, change);
		return -EFBIG;
	}
	add_or_wait(ch, start, change, &r->op);
	ch->last_ms = core_now_ms(ch->core);
	return 0;
}

void changes_add_own(struct changes *ch, const struct fs_op *op)
{
	const struct store_cmd cmd = {.time_ns = core_date_ns(ch->core), .op = op};
	struct change *c = new_change(ch);
	size_t start = ch->bytes.len;

	rfs_check(core_status(ch->core).role == RAFT_LEADER);
	rfs_check(fs_op_version(op) <= store_version(core_store(ch->core)));
	wire_put_command(&ch->bytes, &cmd);
	c->sets_roster = op->kind == FS_OP_ROSTER_SET;
	c->ends_session = op->kind == FS_OP_SESSION_EXPIRE;
	ch->n_rosters += c->sets_roster;
	add_or_wait(ch, start, c, op);
}

bool changes_have_roster(const struct changes *ch)
{
	return ch->n_rosters > 0;
}

bool changes_take_refused_session_end(struct changes *ch)
{
	const bool has_refused = ch->has_refused_session_end;

	ch->has_refused_session_end = false;
	return has_refused;
}

/* The command has no sequence number, so it does nothing else. */
void changes_add_session_owner(struct changes *ch, uint64_t session, struct fs_caller owner)
{
	struct change *c = new_change(ch);

	rfs_check(core_leads(ch->core) && owner.id != 0);
	c->origin.caller = owner;
	add_without_gate(ch, c, &(struct wire_request){.session = session},
	                 (struct fs_op){.kind = FS_OP_RELEASE});
}

void changes_add_version(struct changes *ch, uint32_t version)
{
	size_t start = ch->bytes.len;

	rfs_check(core_leads(ch->core) && version > store_version(core_store(ch->core)));
	wire_put_version(&ch->bytes, version);
	add_entry(ch, RAFT_ENTRY_VERSION, start, new_change(ch));
}

void changes_set_lacks_room(struct changes *ch, bool lacks_room)
{
	ch->lacks_room = lacks_room;
}

static void propose_next(struct changes *ch)
{
	const uint8_t *at = ch->bytes.data;
	const struct raft_entry *appended;
	struct change *c;
	int rc;

	for (size_t i = 0; i < ch->n; i++) {
		ch->entries[i].data = at;
		at += ch->entries[i].len;
	}
	rfs_check(ch->n > 0 && at == ch->bytes.data + ch->bytes.len);
	rc = core_step(ch->core, (struct raft_event){.kind = RAFT_EV_PROPOSE,
	                                             .propose = {ch->entries, ch->n}});
	budget_settle(ch->budget, rc == 0);
	if (rc != 0) {
		refuse_all(ch, &ch->next, rc);
	} else {
		rfs_check(core_out(ch->core)->n_append == ch->n);
		appended = core_out(ch->core)->append;
		DL_FOREACH (ch->next, c)
			c->pos = appended++->pos;
		DL_CONCAT(ch->proposed, ch->next);
		ch->next = NULL;
		ch->n_proposed += ch->n;
	}
	ch->n = 0;
	ch->is_urgent = false;
	buf_clear(&ch->bytes);
}

static bool waits_for_more(struct changes *ch)
{
	const struct batching_load load = {.queued = ch->n,
	                                   .queued_bytes = ch->bytes.len,
	                                   .queued_ns = ch->next->arrived_ns,
	                                   .proposed = ch->n_proposed,
	                                   .applied_ns = ch->applied_ns};

	ch->propose_at_ns = batching_wait_until(&ch->batching, &load, core_now_ns(ch->core));
	return ch->propose_at_ns != 0;
}

/* The change must have a sequence number, because it can get a second entry. */
static void propose_tentative(struct changes *ch, struct change *c, uint64_t void_at_ms)
{
	struct raft_entry e = {.kind = RAFT_ENTRY_TENTATIVE};
	int rc;

	rfs_check(ch->n == 0 && ch->bytes.len == 0);
	rfs_check(!c->ticket.admitted && c->void_at_ms == 0);
	put_waiting_command(ch, c);
	strip_if_repeated(ch, 0, c, c->op);
	put_stamp(ch, c, c->op);
	e.data = ch->bytes.data;
	e.len = (uint32_t)ch->bytes.len;
	rc = core_step(ch->core, (struct raft_event){RAFT_EV_PROPOSE, .propose = {&e, 1}});
	budget_settle(ch->budget, rc == 0);
	if (rc == 0) {
		c->pos = core_out(ch->core)->append->pos;
		c->void_at_ms = void_at_ms;
		c->was_tentative = true;
		ch->n_open++;
	}
	buf_clear(&ch->bytes);
}

/* A tentative entry must follow the admitted changes. It must not overtake a waiting change whose
 * footprint can still grow, because that footprint would not take the entry into account. */
static void replicate_waiting(struct changes *ch)
{
	const uint64_t void_at_ms = tentative_offer_ms(ch->tentative);

	for (struct change *c = ch->waiting;
	     c != NULL && c->ticket.awaits_only_mounts && void_at_ms != 0 && ch->n == 0 &&
	     ch->n_open < TENTATIVE_MAX;
	     c = c->next)
		if (!c->was_tentative && c->cmd.session != 0 && c->cmd.seq != 0)
			propose_tentative(ch, c, void_at_ms);
}

static void void_late_entries(struct changes *ch)
{
	size_t left = ch->n_open;

	ch->void_at_ms = UINT64_MAX;
	for (struct change *c = ch->waiting; left > 0; c = c->next) {
		rfs_check(c != NULL);
		if (c->void_at_ms == 0)
			continue;
		left--;
		if (c->void_at_ms <= core_now_ms(ch->core))
			decide_entry(ch, c, DECISION_VOID);
		else if (c->void_at_ms < ch->void_at_ms)
			ch->void_at_ms = c->void_at_ms;
	}
}

void changes_propose(struct changes *ch)
{
	if (gate_has_news(ch->gate))
		admit_waiting(ch);
	if (ch->n > 0 && (ch->is_urgent || !waits_for_more(ch)))
		propose_next(ch);
	replicate_waiting(ch);
	void_late_entries(ch);
	tentative_propose(ch->tentative);
}

uint64_t changes_wake_ms(const struct changes *ch)
{
	const uint64_t at_ms = ch->n > 0 ? (ch->propose_at_ns + 999999) / 1000000 : UINT64_MAX;

	return ch->n_open > 0 && ch->void_at_ms < at_ms ? ch->void_at_ms : at_ms;
}

/* ---- proposed entries ---- */

static void explain_refusal(struct changes *ch, const struct change *c, const struct fs_op *op,
                            struct fs_result *res)
{
	if (c->lacks_right) {
		buf_clear(&ch->refusal);
		buf_put(&ch->refusal, c->refusal.data, c->refusal.len);
		res->value = c->refused_step;
		res->data = ch->refusal.data;
		res->data_len = (uint32_t)ch->refusal.len;
	}
	if (res->data_len > 0)
		client_note_refused(c->client, op->kind);
}

bool changes_take_request(struct changes *ch, struct raft_pos pos, const struct fs_op *op,
                          struct replica_client **c, struct wire_reply *reply)
{
	struct change *first = ch->proposed;

	if (first == NULL || first->pos.index != pos.index) {
		rfs_check(first == NULL || first->pos.index > pos.index);
		return false;
	}
	rfs_check(first->pos.term == pos.term);
	rfs_check(ch->n_proposed > 0);
	DL_DELETE(ch->proposed, first);
	ch->n_proposed--;
	ch->applied_ns = core_now_ns(ch->core);
	*c = first->client;
	reply->id = first->request;
	if (reply->result.err == -EACCES && first->client != NULL)
		explain_refusal(ch, first, op, &reply->result);
	gate_release(ch->gate, &first->ticket);
	grants_for_change(ch->grants, first->client, &first->report, op, &first->ticket.footprint,
	                  reply);
	if (first->client != NULL)
		histogram_add(&core_counts(ch->core)->commit,
		              (core_now_ns(ch->core) - first->arrived_ns) / 1000);
	free_change(ch, first);
	return *c != NULL;
}

void changes_fail_all(struct changes *ch, int code)
{
	const struct change *c;

	DL_FOREACH (ch->waiting, c)
		count_waiting(ch, c, -1);
	rfs_check(ch->waiting_bytes == 0);
	refuse_all(ch, &ch->proposed, code);
	refuse_all(ch, &ch->next, RFS_ENOTLEADER);
	refuse_all(ch, &ch->waiting, RFS_ENOTLEADER);
	buf_clear(&ch->bytes);
	ch->n = ch->n_proposed = ch->n_open = 0;
}

/* ---- status ---- */

uint64_t changes_last_ms(const struct changes *ch)
{
	return ch->last_ms;
}

uint64_t changes_proposed(const struct changes *ch)
{
	return ch->n_proposed;
}
