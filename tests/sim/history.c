/* Records the requests of all clients and the answers to them, with one history for each key. Each
 * history must be linearizable (support/linear.h). The log must agree with the answers: it makes a
 * change at most once, and never if the client has returned EROFS, ENOSPC or EDQUOT. */
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/store/store.h"
#include "programs.h"
#include "watch.h"

/* ---- made and refused changes ---- */

/* The fate of the change that writes the number `value`. No two changes write the same number. */
static struct sim_fate *find_fate(struct sim *s, uint64_t value)
{
	s->fates = mem_grow(s->fates, &s->cap_fates, value + 1, sizeof(*s->fates));
	while (s->n_fates <= value)
		s->fates[s->n_fates++] = (struct sim_fate){0};
	return &s->fates[value];
}

static void check_fate(struct sim *s, uint64_t value)
{
	const struct sim_fate *f = find_fate(s, value);

	if (f->made_at != 0 && f->refused != 0)
		sim_fail(s,
		         "entry %llu makes the change with value %llu, which has failed with: %s",
		         ull(f->made_at), ull(value), rfs_strerror(f->refused));
}

static bool is_text(struct fs_str a, const char *b)
{
	return a.len == strlen(b) && memcmp(a.p, b, a.len) == 0;
}

/* The first number that `op` writes to a key; 0: none. */
static uint64_t value_of(const struct sim *s, const struct fs_op *op)
{
	for (unsigned i = 0; i < SIM_KEYS; i++) {
		if (op->kind == FS_OP_WRITE && op->ino != 0 && op->ino == s->keys[i].ino)
			return get_le64(op->write.data);
		if (op->kind == FS_OP_PUT && is_text(op->put.path, sim_key_paths[i]))
			return get_le64(op->put.data);
	}
	return 0;
}

/* The programs learn the inodes of the keys from the log, which saves them the lookups. */
static void note_created(struct sim *s, const struct fs_op *op, uint64_t ino)
{
	if (op->create.parent == FS_ROOT_INO && is_text(op->create.name, SIM_KEY_DIR))
		s->key_dir = ino;
	else if (s->key_dir != 0 && op->create.parent == s->key_dir)
		s->keys[op->create.name.p[0] - '0'].ino = ino;
}

void history_note_created(struct sim *s, const struct store_cmd *cmd, const struct fs_result *r)
{
	/* The entry of a repeated request has no name. */
	if (cmd != NULL && cmd->op->kind == FS_OP_MKNOD && r->err == 0 && cmd->op->create.name.len > 0)
		note_created(s, cmd->op, r->attr.ino);
}

void history_executed(struct sim *s, raft_index index, const struct fs_op *op,
                      const struct fs_result *r)
{
	uint64_t value = r->err == 0 ? value_of(s, op) : 0;
	struct sim_fate *f = find_fate(s, value);

	if (op->kind == FS_OP_MKNOD && r->err == 0)
		note_created(s, op, r->attr.ino);
	if (value == 0)
		return;
	if (f->made_at != 0)
		sim_fail(s, "entries %llu and %llu both make the change with value %llu",
		         ull(f->made_at), ull(index), ull(value));
	f->made_at = index;
	f->made_us = s->now_us;
	f->result = r->value;
	s->watch->committed[index]->changes_key = true;
	check_fate(s, value);
}

void history_refused(struct sim *s, struct sim_worker *c, int err)
{
	uint64_t value = value_of(s, &c->op);

	if (value == 0)
		return;
	s->totals.not_made++;
	find_fate(s, value)->refused = err;
	check_fate(s, value);
}

/* ---- watches ---- */

void history_check_events(void *program, const struct wire_events *ev)
{
	struct sim_program *p = program;
	struct sim *s = p->host->sim;
	raft_index index = p->watched != 0 ? p->watched : ev->next_index;
	size_t i = 0;

	if (s->lacks_reference && EXCUSED(CHECKS_KNOW_ONE_HISTORY))
		return;
	if (ev->lost_to != 0 && EXCUSED(BACKLOG_IS_NOT_MODELLED))
		index = ev->next_index;
	if (ev->next_index > store_applied(s->newest).index + 1)
		sim_fail(s, "%s: its watch is ahead of the log", p->host->name);
	if (ev->n > 0 && ev->events[0].index < p->watched)
		sim_fail(s, "%s: its watch reports entry %llu again", p->host->name,
		         ull(ev->events[0].index));
	for (; index < ev->next_index; index++) {
		while (i < ev->n && ev->events[i].index < index)
			i++;
		if (s->watch->committed[index]->changes_key &&
		    (i == ev->n || ev->events[i].index != index))
			sim_fail(s, "%s: its watch skips the change of entry %llu", p->host->name,
			         ull(index));
	}
	p->watched = ev->next_index;
}

/* ---- the histories ---- */

void history_asked(struct sim *s, struct sim_worker *c, enum linear_kind kind, uint64_t value,
                   uint64_t more)
{
	struct sim_key *k = &s->keys[c->key];

	rfs_check(k->n < SIM_HISTORY_MAX);
	c->history = k->n;
	c->recorded = true;
	k->ops[k->n++] = (struct linear_op){.kind = kind,
	                                    .client = c->at,
	                                    .called = s->now_us,
	                                    .answered = LINEAR_NEVER,
	                                    .value = value,
	                                    .more = more,
	                                    .expected = c->known[c->key].hash};
}

static uint64_t fold(struct sim *s, const struct fs_result *r)
{
	struct linear_state state = {0, 0};

	if (r->data_len % 8 != 0)
		sim_fail(s, "a client read %u bytes of a key that holds numbers of 8 bytes",
		         r->data_len);
	for (uint32_t i = 0; i < r->data_len; i += 8)
		state = linear_fold(state, get_le64((const uint8_t *)r->data + i));
	return state.hash;
}

void history_answered(struct sim *s, struct sim_worker *c, const struct fs_result *r)
{
	struct linear_op *op = &s->keys[c->key].ops[c->history];
	uint64_t seen;

	if (!c->recorded)
		return;
	op->answered = s->now_us;
	s->totals.answered++;
	if (op->kind == LINEAR_APPEND)
		op->place = r->value / 8;
	if (op->kind == LINEAR_SWAP)
		op->refused = r->err != 0;
	if (op->kind == LINEAR_APPEND || op->refused)
		return;
	if (op->kind == LINEAR_READ)
		seen = op->value = fold(s, r);
	else
		seen = linear_fold_all((struct linear_state){0, 0}, op->value, op->more).hash;
	c->known[c->key].version = r->has_attr ? r->attr.version : 0;
	c->known[c->key].hash = seen;
}

void history_add_read(struct sim *s, const struct fs_op *op, uint64_t called_us,
                      const struct fs_result *r)
{
	for (unsigned i = 0; i < SIM_KEYS && op->kind == FS_OP_READ && r->err == 0; i++) {
		struct sim_key *k = &s->keys[i];

		rfs_check(k->n < SIM_HISTORY_MAX);
		if (op->ino == k->ino)
			k->ops[k->n++] = (struct linear_op){.kind = LINEAR_READ,
			                                    .called = called_us,
			                                    .answered = s->now_us,
			                                    .value = fold(s, r)};
	}
}

/* Give a change without an answer the result that it had in the log. Otherwise the search for a valid
 * order could take minutes. Returns false if the request had no effect. */
static bool complete_from_log(struct sim *s, struct linear_op *op)
{
	const struct sim_fate *f;

	if (op->answered != LINEAR_NEVER)
		return true;
	f = find_fate(s, op->value);
	op->answered = f->made_us;
	op->place = f->result / 8;
	return f->made_at != 0;
}

/* Returns the log entry of a change that has got no answer, or 0. */
static raft_index find_unanswered_entry(struct sim *s, const struct linear_op *op)
{
	return op->answered == LINEAR_NEVER ? find_fate(s, op->value)->made_at : 0;
}

/* After an outage, dozens of changes without an answer overlap. The search must use their order in the log. */
static void number_unanswered(struct sim *s, struct sim_key *key)
{
	for (struct linear_op *op = key->ops; op < key->ops + key->n; op++) {
		const raft_index own = find_unanswered_entry(s, op);

		for (size_t i = 0; own != 0 && i < key->n; i++) {
			const raft_index other = find_unanswered_entry(s, &key->ops[i]);

			op->turn += other != 0 && other <= own;
		}
		if (own != 0)
			sim_trace(s, "entry %llu is unanswered change %llu of its key", ull(own), ull(op->turn));
	}
}

void history_judge(struct sim *s)
{
	for (unsigned k = 0; k < SIM_KEYS; k++) {
		struct sim_key *key = &s->keys[k];
		size_t n = 0;

		number_unanswered(s, key);
		for (size_t i = 0; i < key->n; i++)
			if (complete_from_log(s, &key->ops[i]))
				key->ops[n++] = key->ops[i];
		if (!linear_check(key->ops, n))
			sim_fail(s, "the history of key %u (%zu operations) is not linearizable", k,
			         n);
	}
}
