/* Records the requests of all clients and the answers to them, with one history for each key. Each
 * history must be linearizable (support/linear.h). */
#include "../../src/base/check.h"
#include "sim.h"

void history_asked(struct sim *s, struct sim_client *c, enum linear_kind kind, uint64_t value,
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

void history_answered(struct sim *s, struct sim_client *c, const struct fs_result *r)
{
	struct linear_op *op = &s->keys[c->key].ops[c->history];
	uint64_t seen;

	if (!c->recorded)
		return;
	c->recorded = false;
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
		if (op->ino == s->clients[0].inos[i])
			k->ops[k->n++] = (struct linear_op){.kind = LINEAR_READ,
			                                    .called = called_us,
			                                    .answered = s->now_us,
			                                    .value = fold(s, r)};
	}
}

/* Turn the request into a read without an answer, because history_judge() ignores those. */
void history_forget(struct sim *s, struct sim_client *c)
{
	if (c->recorded)
		s->keys[c->key].ops[c->history].kind = LINEAR_READ;
	c->recorded = false;
}

void history_judge(struct sim *s)
{
	for (unsigned k = 0; k < SIM_KEYS; k++) {
		struct sim_key *key = &s->keys[k];
		size_t n = 0;

		for (size_t i = 0; i < key->n; i++)
			if (key->ops[i].kind != LINEAR_READ || key->ops[i].answered != LINEAR_NEVER)
				key->ops[n++] = key->ops[i];
		if (!linear_check(key->ops, n))
			sim_fail(s, "the history of key %u (%zu operations) is not linearizable", k,
			         n);
	}
}
