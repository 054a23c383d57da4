/* An account says when its debt will be paid, so it needs no timer. A change that is refused keeps the
 * debt at the limit. So a busy program gets no points until it slows down. */
#include "budget.h"

#include <stdlib.h>
#include <xxhash.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../base/units.h"
#include "../../model/etcd.h"
#include "../../model/op_table.h"
#include "../../model/txn.h"

#define SAMPLE_S      60u
#define EARLY_CHANGES 15u /* of a command; each gets a point after it */

/* Costs in units. A change costs one, up to of_command.units changes. */
#define COMMAND_COST   4u
#define POINT_COST     4u
#define BUSY_FILE_COST 128u
#define UNIT_BYTES     1024u /* in the first change of a command */
#define BYTES_COST_MAX 256u

/* An author that has paused can pay for a small command again, whatever it has done before. */
#define PAUSE_NS    NS_PER_S
#define PAUSE_UNITS 512u

#define PLACES       4u /* an account can be in so many neighbouring places of its table */
#define FILE_PLACES  16384u
#define OTHER_PLACES 1024u

struct tariff {
	uint64_t units;   /* the limit of the debt */
	uint64_t unit_ns; /* the time in which one unit is paid */
	bool ends_at_pause;
	size_t n_places;
};

static const struct tariff of_file = {128, 600 * NS_PER_S, false, FILE_PLACES},
                           of_command = {1024, NS_PER_S, true, OTHER_PLACES},
                           of_job = {4096, NS_PER_S / 4, true, OTHER_PLACES},
                           of_author = {16384, NS_PER_S, false, OTHER_PLACES};

struct account {
	uint64_t key;
	uint64_t paid_ns, used_ns;
	uint64_t note; /* of a file: its last command. Otherwise: when the account was opened. */
};

struct saved_account {
	struct account *at, was;
};

struct budget {
	struct account files[FILE_PLACES];
	struct account commands[OTHER_PLACES], jobs[OTHER_PLACES], authors[OTHER_PLACES];
	struct saved_account *saved; /* those opened since budget_settle() */
	size_t n_saved, cap_saved;
};

struct budget *budget_new(void)
{
	return mem_zalloc(sizeof(struct budget));
}

void budget_free(struct budget *b)
{
	if (b != NULL)
		free(b->saved);
	free(b);
}

/* ---- keys ---- */

static uint64_t hash_number(uint64_t hash, uint64_t number)
{
	hash = (hash ^ number) * 0x9e3779b97f4a7c15u;
	return (hash ^ hash >> 32) * 0x9e3779b97f4a7c15u;
}

static uint64_t hash_text(uint64_t hash, struct fs_str text)
{
	return text.len > 0 ? XXH3_64bits_withSeed(text.p, text.len, hash) : hash + 1;
}

static uint64_t key_of_author(const struct store_origin *o)
{
	return hash_text(
	        hash_text(hash_text(o->source.user[0] == '\0' ? o->uid : 0, fs_str_of(o->author)),
	                  fs_str_of(o->source.user)),
	        fs_str_of(o->source.program));
}

/* Clients before 0.3.0 name no jobs. A session then counts as one. */
static uint64_t key_of_job(const struct store_origin *origin, uint64_t session, uint64_t author)
{
	return hash_number(author, origin->source.job != 0 ? origin->source.job : session);
}

/* Without commands, the removals of a session are one, so that the tree before `rm -r` is kept. */
static uint64_t key_of_command(const struct store_origin *origin, const struct fs_op *op,
                               uint64_t job)
{
	return hash_number(job, origin->source.job != 0 ? origin->source.command
	                                                : fs_op_has(op->kind, FS_REMOVES_NAME));
}

static struct fs_str find_first_key(const struct fs_op *op)
{
	struct reader etcd = reader_of(op->etcd.steps, op->etcd.steps_len),
	              txn = reader_of(op->txn.steps, op->txn.steps_len);
	struct fs_txn_step txn_step;
	struct etcd_step step;

	while (op->kind == FS_OP_ETCD_CHANGE && etcd_step_next(&etcd, &step))
		if (step.kind == ETCD_PUT || step.kind == ETCD_DELETE)
			return step.range.key;
	while (op->kind == FS_OP_TXN && fs_txn_next(&txn, &txn_step))
		if (txn_step.kind == FS_TXN_SET || txn_step.kind == FS_TXN_DELETE)
			return txn_step.key;
	return fs_op_path(op);
}

/* The file as the operation names it. An operation on many files has only its own command. */
static uint64_t key_of_file(const struct fs_op *op, uint64_t command)
{
	const struct fs_str key = find_first_key(op);
	struct fs_place places[FS_OP_PLACES_MAX];
	size_t n;

	if (key.len > 0)
		return hash_text(0, etcd_path_of(key));
	n = fs_op_places(op, places);
	if (n > 0)
		return hash_text(places[n - 1].dir, places[n - 1].name);
	return op->ino != 0 ? hash_number(0, op->ino) : command;
}

/* ---- accounts ---- */

/* A new account replaces the one with the least debt. */
static struct account *open_account(struct budget *b, struct account *table, const struct tariff *t,
                                    uint64_t key, uint64_t now_ns)
{
	struct account *const first = &table[key >> 40 & (t->n_places - PLACES)], *a = first;

	for (struct account *at = first; at < first + PLACES && a->key != key; at++)
		if (at->key == key || at->paid_ns < a->paid_ns)
			a = at;
	b->saved = mem_grow(b->saved, &b->cap_saved, b->n_saved + 1, sizeof(*b->saved));
	b->saved[b->n_saved++] = (struct saved_account){a, *a};
	if (a->key != key || (t->ends_at_pause && now_ns - a->used_ns > SOURCE_PAUSE_NS))
		*a = (struct account){key, .note = now_ns};
	else if (t == &of_author && now_ns - a->used_ns >= PAUSE_NS)
		a->paid_ns = min_u64(a->paid_ns, now_ns + (t->units - PAUSE_UNITS) * t->unit_ns);
	a->used_ns = now_ns;
	return a;
}

static bool has_credit(const struct account *a, const struct tariff *t, uint64_t units)
{
	return a->paid_ns < a->used_ns + units * t->unit_ns;
}

/* Returns whether the debt was below `units`. */
static bool spend(struct account *a, const struct tariff *t, uint64_t cost, uint64_t units)
{
	const bool had_credit = has_credit(a, t, units);
	const uint64_t from_ns =
	        had_credit ? max_u64(a->paid_ns, a->used_ns) : a->used_ns + units * t->unit_ns;

	a->paid_ns = max_u64(a->paid_ns, from_ns + cost * t->unit_ns);
	return had_credit;
}

/* ---- changes ---- */

/* Locks and sessions change no file, except those that vanish by themselves. */
static bool edits_files(const struct fs_op *op)
{
	return fs_op_by(op->kind) == FS_BY_SESSION && op->kind != FS_OP_RELEASE &&
	       !fs_op_has(op->kind, FS_TIDIES | FS_SETS_LOCK | FS_URGENT | FS_RETURNS_SESSION);
}

static uint64_t id_of(const struct account *command)
{
	return command->key + command->note;
}

/* Like a mount of today, begin a new command of an older client before its second version of a file. */
static struct account *open_command(struct budget *b, const struct store_origin *origin,
                                    uint64_t key, const struct account *file)
{
	struct account *command = open_account(b, b->commands, &of_command, key, file->used_ns);

	if (origin->source.job == 0 && file->note == id_of(command))
		*command =
		        (struct account){key, .used_ns = file->used_ns, .note = command->note + 1};
	return command;
}

/* Returns whether few commands have changed the file lately. */
static bool count_for_file(struct account *file, const struct account *command)
{
	const bool is_same = file->note == id_of(command);

	file->note = id_of(command);
	return spend(file, &of_file, !is_same, of_file.units);
}

static enum past_keep choose_keep(struct budget *b, const struct store_origin *origin,
                                  const struct fs_op *op, struct account *job,
                                  struct account *author)
{
	const uint64_t key = key_of_command(origin, op, job->key);
	struct account *file =
	        open_account(b, b->files, &of_file, key_of_file(op, key), job->used_ns);
	struct account *command = open_command(b, origin, key, file);
	const bool is_first = command->paid_ns == 0;
	const bool is_early = has_credit(command, &of_command, EARLY_CHANGES);
	const bool is_counted = spend(command, &of_command, 1, of_command.units);
	const bool is_calm = count_for_file(file, command);
	const bool has_plenty = has_credit(job, &of_job, of_job.units * 3 / 4) &&
	                        has_credit(author, &of_author, of_author.units * 3 / 4);
	const uint64_t part = is_calm ? 1 : 2;
	uint64_t cost = is_calm ? is_counted : BUSY_FILE_COST;

	if (is_first)
		cost += COMMAND_COST + min_u64(fs_op_size(op) / UNIT_BYTES, BYTES_COST_MAX);
	if (!spend(job, &of_job, cost, of_job.units / part) ||
	    !spend(author, &of_author, cost, of_author.units / part))
		return PAST_KEEP_NOTHING;
	if (is_early && has_plenty)
		return PAST_KEEP_CHANGE;
	return is_first ? PAST_KEEP_TREE : PAST_KEEP_VERSIONS;
}

struct past_wish budget_choose(struct budget *b, const struct store_origin *origin,
                               uint64_t session, const struct fs_op *op, uint64_t now_ns)
{
	const uint64_t key = key_of_author(origin);
	struct account *author = open_account(b, b->authors, &of_author, key, now_ns),
	               *job = open_account(b, b->jobs, &of_job, key_of_job(origin, session, key),
	                                   now_ns);

	return (struct past_wish){edits_files(op) ? choose_keep(b, origin, op, job, author)
	                                          : PAST_KEEP_NOTHING,
	                          SAMPLE_S, past_owner_of(key, hash_number(job->key, job->note))};
}

void budget_settle(struct budget *b, bool is_in_log)
{
	for (size_t i = b->n_saved; !is_in_log && i-- > 0;)
		*b->saved[i].at = b->saved[i].was;
	b->n_saved = 0;
}

void budget_note_point(struct budget *b, const struct store_origin *origin, uint64_t session,
                       uint64_t now_ns)
{
	const uint64_t key = key_of_author(origin);

	(void)spend(open_account(b, b->authors, &of_author, key, now_ns), &of_author, POINT_COST,
	            of_author.units);
	(void)spend(open_account(b, b->jobs, &of_job, key_of_job(origin, session, key), now_ns),
	            &of_job, POINT_COST, of_job.units);
}
