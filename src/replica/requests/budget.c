/* Limits how many history points (saved states of the tree) the changes of each file, directory and job get. A *job* is
 * what one terminal, script or service does. A *command* is what one of its processes does without a pause.
 *
 * Each file, directory, job and command has an *account*, which is a leaky bucket. The account stores the time at which
 * the bucket will be empty, so it needs no timer. A file or directory with a full bucket is *busy*. Its changes
 * normally get no points, but still keep the bucket full, so it stays busy until the changes slow down. */
#include "budget.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../base/units.h"
#include "../../model/etcd.h"
#include "../../model/op_table.h"
#include "../../model/txn.h"
#include "../../store/past.h"
#include "../../store/places.h"

#define SAMPLE_S 60u
/* The history saves the tree after each of the first EARLY_CHANGES changes of a process. For the later changes, it
 * saves only the versions of files that would otherwise be lost (PAST_KEEP_VERSIONS). */
#define EARLY_CHANGES 15u

/* What changes cost, in the units of the leaky buckets. A user's command, such as one `rm -r`, costs COMMAND_COST. In
 * addition, each of its first of_command.units changes costs 1. */
#define COMMAND_COST 8u
/* A command's first change also costs 1 for each UNIT_BYTES of its size, up to BYTES_COST_MAX. */
#define UNIT_BYTES     1024u
#define BYTES_COST_MAX 256u
#define SMALL_BYTES    8192u

#define NEIGHBOURS  4u /* number of adjacent hash slots that are searched for an account */
#define FILE_SLOTS  16384u
#define OTHER_SLOTS 1024u

struct tariff {
	uint64_t units;   /* the capacity of the bucket */
	uint64_t unit_ns; /* the bucket drains by one unit in this time */
	bool ends_at_pause;
	size_t n_slots;
};

static const struct tariff of_file = {128, 600 * NS_PER_S, false, FILE_SLOTS},
                           of_dir = {12288, NS_PER_S / 16, false, OTHER_SLOTS},
                           of_command = {1024, NS_PER_S, true, OTHER_SLOTS},
                           of_job = {4096, NS_PER_S / 4, true, OTHER_SLOTS};

/* Extra buckets that let a user undo an edit of a file which some program changes all the time. That program keeps the
 * bucket of the file or directory full, so normally no change there would get a history point.
 *
 * A job (terminal or script) that changes such a file or directory is called a *guest*. Each guest has a small bucket
 * of its own, so its first commands still get points. All guests that run the same program on the same file or
 * directory also share one bucket (of_all_guests).
 *
 * New files and large files do not use up the small rewrites that a directory's guest may make. Even when the shared
 * bucket is full, the history keeps the versions that a directory's guest replaces. */
static const struct tariff of_dir_guest = {128, NS_PER_S / 4, true, OTHER_SLOTS},
                           of_file_guest = {32, 60 * NS_PER_S, false, OTHER_SLOTS},
                           of_all_guests = {64, NS_PER_S / 8, false, OTHER_SLOTS};

struct account {
	uint64_t key;
	uint64_t paid_ns, used_ns;
	/* The meaning depends on the table. In `files`, `file_guests` and `dir_guests`: the id of the user's command
	 * that was last charged to this account. In the other tables: the time at which this account was opened. */
	uint64_t note;
	union {
		/* In the account of a file that operations name by its inode: the key of its directory, or 0 if that is
		 * unknown. */
		uint64_t dir;
		/* In `file_guests` and `dir_guests`: how much the history keeps of the last command that was charged to
		 * this account. The command's further changes reuse this choice. */
		enum past_keep most;
	};
};

struct saved_account {
	struct account *at, was;
};

struct budget {
	struct account files[FILE_SLOTS], dirs[OTHER_SLOTS], commands[OTHER_SLOTS],
	        jobs[OTHER_SLOTS];
	struct account dir_guests[OTHER_SLOTS], rewriting_guests[OTHER_SLOTS];
	struct account file_guests[OTHER_SLOTS], all_guests[OTHER_SLOTS];
	/* The applied index at the time when a user's command last changed something that may be a directory, without
	 * getting a history point after that change. 0 if a point has been saved since. See keep_directory(). */
	uint64_t dir_changed_at;
	/* An undo log: the old values of the accounts that were charged since the last budget_settle(). That function
	 * restores them if Raft has refused the proposal. */
	struct saved_account *saved;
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

/* If a change names no job (terminal or script), its session counts as one. */
static uint64_t key_of_job(const struct store_origin *origin, uint64_t session, uint64_t author)
{
	return hash_number(author, origin->source.job != 0 ? origin->source.job : session);
}

/* Returns the hash key of the user's command that makes the change `op`. A change that names no job names no
 * command either. All such removals in a session count as one command, so that the history keeps the tree from before
 * an `rm -r`. */
static uint64_t key_of_command(const struct store_origin *origin, const struct fs_op *op,
                               uint64_t job)
{
	return hash_number(job, origin->source.job != 0 ? origin->source.command
	                                                : fs_op_has(op->kind, FS_REMOVES_NAME));
}

/* The hash keys of the file and the directory that an operation changes. If it changes several files, that set of
 * files counts as one file with a key of its own. */
struct target {
	uint64_t file, dir; /* `dir` is 0 if the operation names only an inode */
};

static void add_path(struct target *t, struct fs_str key)
{
	const struct fs_str path = etcd_path_of(key);
	const char *slash = path.len > 0 ? memrchr(path.p, '/', path.len) : NULL;

	t->file = hash_text(t->file, path);
	t->dir = hash_text(t->dir,
	                   (struct fs_str){path.p, slash != NULL ? (uint32_t)(slash - path.p) : 0});
}

static struct target find_target(const struct fs_op *op, uint64_t command)
{
	struct reader etcd = reader_of(op->etcd.steps, op->etcd.steps_len),
	              txn = reader_of(op->txn.steps, op->txn.steps_len);
	struct fs_place names[FS_OP_PLACES_MAX];
	struct fs_txn_step txn_step;
	struct etcd_step step;
	struct target t = {0};
	size_t n;

	while (op->kind == FS_OP_ETCD_CHANGE && etcd_step_next(&etcd, &step))
		if (step.kind == ETCD_PUT || step.kind == ETCD_DELETE)
			add_path(&t, step.range.key);
	while (op->kind == FS_OP_TXN && fs_txn_next(&txn, &txn_step))
		if (txn_step.kind == FS_TXN_SET || txn_step.kind == FS_TXN_DELETE)
			add_path(&t, txn_step.key);
	if (t.file == 0 && fs_op_path(op).len > 0)
		add_path(&t, fs_op_path(op));
	if (t.file != 0)
		return t;
	n = fs_op_places(op, names);
	if (n > 0)
		return (struct target){hash_text(names[n - 1].dir, names[n - 1].name),
		                       hash_number(0, names[n - 1].dir)};
	return op->ino != 0 ? (struct target){hash_number(0, op->ino), 0}
	                    : (struct target){command, command};
}

/* ---- accounts ---- */

/* Find or create the account for `key`. A new account replaces the emptiest one of its NEIGHBOURS slots. */
static struct account *open_account(struct budget *b, struct account *table, const struct tariff *t,
                                    uint64_t key, uint64_t now_ns)
{
	struct account *const first = &table[key >> 40 & (t->n_slots - NEIGHBOURS)], *a = first;

	for (struct account *at = first; at < first + NEIGHBOURS && a->key != key; at++)
		if (at->key == key || at->paid_ns < a->paid_ns)
			a = at;
	b->saved = mem_grow(b->saved, &b->cap_saved, b->n_saved + 1, sizeof(*b->saved));
	b->saved[b->n_saved++] = (struct saved_account){a, *a};
	if (a->key != key || (t->ends_at_pause && now_ns - a->used_ns > SOURCE_PAUSE_NS))
		*a = (struct account){key, .note = now_ns};
	a->used_ns = now_ns;
	return a;
}

static bool has_credit(const struct account *a, const struct tariff *t, uint64_t units)
{
	return a->paid_ns < a->used_ns + units * t->unit_ns;
}

/* Add `cost` to the leaky bucket `a`. Returns whether the bucket had room, that is, held less than `units` before. */
static bool spend(struct account *a, const struct tariff *t, uint64_t cost, uint64_t units)
{
	const bool had_credit = has_credit(a, t, units);
	const uint64_t from_ns =
	        had_credit ? max_u64(a->paid_ns, a->used_ns) : a->used_ns + units * t->unit_ns;

	a->paid_ns = max_u64(a->paid_ns, from_ns + cost * t->unit_ns);
	return had_credit;
}

/* ---- changes ---- */

/* Whether `op` changes files in a way that the history keeps. Operations on locks and sessions do not. At most they
 * remove temporary files that belong to a session or have a time to live. */
static bool edits_files(const struct fs_op *op)
{
	return fs_op_by(op->kind) == FS_BY_SESSION && op->kind != FS_OP_RELEASE &&
	       !fs_op_has(op->kind, FS_TIDIES | FS_SETS_LOCK | FS_URGENT | FS_RETURNS_SESSION);
}

static uint64_t id_of(const struct account *command)
{
	return command->key + command->note;
}

/* Find or create the account of a user's command (a series of changes by one process). A change that names no job does
 * not say where a command ends. So this function applies the rule of mounts itself: a new command begins when the same
 * file is changed a second time. */
static struct account *open_command(struct budget *b, const struct store_origin *origin,
                                    uint64_t key, const struct account *file)
{
	struct account *command = open_account(b, b->commands, &of_command, key, file->used_ns);

	if (origin->source.job == 0 && file->note == id_of(command))
		*command =
		        (struct account){key, .used_ns = file->used_ns, .note = command->note + 1};
	return command;
}

/* The facts about one change that decide which accounts pay for it, and which history points it gets. */
struct charge {
	struct account *job;
	uint64_t author, command;
	struct target target;
	/* The file was last changed by a different command, such as an earlier run of an editor. */
	bool follows_other;
	/* The change is below SMALL_BYTES, and several commands have changed the same file lately. */
	bool is_small_rewrite;
	bool is_file_busy;
};

/* Charge `guest`, the extra bucket of a job (terminal or script) for a file or directory whose own bucket is full.
 * Returns whether there was room.
 *
 * In a directory, the job has a second bucket only for small changes of often rewritten files. So these changes still
 * get history points after new or large files have filled the first bucket. */
static bool charge_guest(struct budget *b, const struct charge *c, struct account *guest,
                         uint64_t cost)
{
	const struct tariff *t = &of_dir_guest;
	bool is_paid;

	if (c->is_file_busy)
		return spend(guest, &of_file_guest, 1, of_file_guest.units);
	is_paid = spend(guest, t, cost, t->units);
	if (c->is_small_rewrite)
		is_paid |=
		        spend(open_account(b, b->rewriting_guests, t, guest->key, guest->used_ns),
		              t, cost, t->units);
	return is_paid;
}

/* Choose the history points for a change in a file or directory whose own bucket is full.
 *
 * All jobs that run the same program there share one bucket (of_all_guests), and many short jobs can fill it. If the
 * file's own bucket still has room, the history then keeps at least the versions that the change replaces. Without that
 * rule, these jobs would make the other files in the directory lose versions. */
static enum past_keep admit_guest(struct budget *b, const struct charge *c, uint64_t cost)
{
	const struct tariff *t = c->is_file_busy ? &of_file_guest : &of_dir_guest;
	const uint64_t now_ns = c->job->used_ns,
	               place = c->is_file_busy ? c->target.file : c->target.dir;
	struct account *all,
	        *guest = open_account(b, c->is_file_busy ? b->file_guests : b->dir_guests, t,
	                              hash_number(c->job->key, c->target.dir), now_ns);
	const bool asks_again =
	        c->follows_other &&
	        (c->is_file_busy || (c->is_small_rewrite && guest->most == PAST_KEEP_NOTHING));

	if (guest->note == c->command && !asks_again)
		return guest->most;
	guest->note = c->command;
	guest->most = PAST_KEEP_NOTHING;
	if (!charge_guest(b, c, guest, cost))
		return guest->most;
	all = open_account(b, b->all_guests, &of_all_guests, hash_number(c->author, place), now_ns);
	if (spend(all, &of_all_guests, 1, of_all_guests.units))
		guest->most = PAST_KEEP_CHANGE;
	else if (!c->is_file_busy)
		guest->most = PAST_KEEP_VERSIONS;
	return guest->most;
}

/* Charge `cost` to the change's directory and to its job (the user's terminal or script). Returns how much the history
 * keeps of the change. If only the job's bucket is full, the history keeps the file versions that the job replaces, but
 * does not save the tree after each change. */
static enum past_keep pay(struct budget *b, const struct charge *c, uint64_t cost)
{
	if (c->is_file_busy ||
	    !spend(open_account(b, b->dirs, &of_dir, c->target.dir, c->job->used_ns), &of_dir, cost,
	           of_dir.units))
		return admit_guest(b, c, cost);
	return spend(c->job, &of_job, cost, of_job.units) ? PAST_KEEP_CHANGE : PAST_KEEP_VERSIONS;
}

static enum past_keep choose_keep(struct budget *b, struct store *s,
                                  const struct store_origin *origin, const struct fs_op *op,
                                  struct charge *c)
{
	const uint64_t key = key_of_command(origin, op, c->job->key);
	const struct target target = find_target(op, key);
	struct account *file = open_account(b, b->files, &of_file, target.file, c->job->used_ns);
	struct account *command = open_command(b, origin, key, file);
	const bool is_first = command->paid_ns == 0;
	const bool is_early = has_credit(command, &of_command, EARLY_CHANGES);
	uint64_t cost = spend(command, &of_command, 1, of_command.units);
	enum past_keep most;

	if (is_first)
		cost += COMMAND_COST + min_u64(fs_op_size(op) / UNIT_BYTES, BYTES_COST_MAX);
	c->command = id_of(command);
	c->follows_other = file->note != c->command;
	c->is_file_busy = !spend(file, &of_file, c->follows_other, of_file.units);
	c->is_small_rewrite =
	        fs_op_size(op) < SMALL_BYTES && file->paid_ns > file->used_ns + of_file.unit_ns;
	file->note = c->command;
	if (target.dir == 0 && (file->dir == 0 || (c->follows_other && !c->is_file_busy)))
		file->dir = hash_number(0, store_find_parent(s, op->ino));
	c->target = (struct target){target.file, target.dir != 0 ? target.dir : file->dir};
	most = pay(b, c, cost);
	return most == PAST_KEEP_CHANGE && !is_early ? PAST_KEEP_VERSIONS : most;
}

/* Decide whether to save a history point before `op` removes files automatically, because their time to live, session
 * or lease has ended. The removal modifies the parent directory. If a user's command has just created that directory or
 * set its attributes, the command could then no longer be undone. So the tree is saved first, at most once for each
 * such command's change. */
static enum past_keep keep_directory(struct budget *b, const struct store *s,
                                     const struct fs_op *op)
{
	const uint64_t n = b->dir_changed_at != 0 ? store_past_status(s).n_points : 0;
	struct store_point p;

	if (n == 0 || (op->kind != FS_OP_REMOVE_EXPIRED && op->kind != FS_OP_REMOVE_OWNED &&
	               op->kind != FS_OP_SESSION_EXPIRE && op->kind != FS_OP_SESSION_CLOSE &&
	               op->kind != FS_OP_ETCD_REVOKE))
		return PAST_KEEP_NOTHING;
	for (size_t i = n - 1; store_get_point(s, i, &p); i++)
		if (p.index > b->dir_changed_at)
			b->dir_changed_at = 0;
	return b->dir_changed_at != 0 ? PAST_KEEP_VERSIONS : PAST_KEEP_NOTHING;
}

static bool may_change_directory(const struct fs_op *op)
{
	return op->kind == FS_OP_SETATTR || op->kind == FS_OP_SETXATTR ||
	       op->kind == FS_OP_REMOVEXATTR || op->kind == FS_OP_RENAME ||
	       op->kind == FS_OP_IMPORT || (op->kind == FS_OP_MKNOD && S_ISDIR(op->create.mode));
}

struct point_policy budget_choose(struct budget *b, struct store *s,
                                  const struct store_origin *origin, uint64_t session,
                                  const struct fs_op *op, uint64_t now_ns)
{
	const uint64_t author = key_of_author(origin);
	struct charge c = {
	        open_account(b, b->jobs, &of_job, key_of_job(origin, session, author), now_ns),
	        .author = author};
	const enum past_keep keep =
	        edits_files(op) ? choose_keep(b, s, origin, op, &c) : keep_directory(b, s, op);

	if (keep == PAST_KEEP_VERSIONS && origin->source.job != 0 && may_change_directory(op))
		b->dir_changed_at = store_applied(s).index;
	return (struct point_policy){keep, SAMPLE_S,
	                             past_owner_of(author, hash_number(c.job->key, c.job->note))};
}

void budget_settle(struct budget *b, bool is_in_log)
{
	for (size_t i = b->n_saved; !is_in_log && i-- > 0;)
		*b->saved[i].at = b->saved[i].was;
	b->n_saved = 0;
}
