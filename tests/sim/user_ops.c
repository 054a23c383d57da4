/* Chooses random operations for the simulated users. The table of operations (src/model/op_table.c) says which
 * arguments each one has. Names and inode numbers come from the reference model, so a user also tries files that it has
 * no right to see. */
#include <stdio.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/model/etcd.h"
#include "../../src/model/op_table.h"
#include "../../src/model/txn.h"
#include "../support/any_op.h"
#include "users.h"
#include "watch_past.h"

#define PICK(s, array) (array)[rng_below(&(s)->rng, sizeof(array) / sizeof((array)[0]))]
#define LEASES         4u
#define DEPTH_BYTES    24u /* nothing is created in a directory whose path is longer than this */

/* ---- arguments ---- */

static bool happens(struct sim *s, unsigned permille)
{
	return rng_permille(&s->rng, permille);
}

static struct fs_str join_texts(struct sim *s, const char *first, const char *second,
                                const char *third)
{
	struct sim_users *us = s->users;
	char *text = us->texts[us->n_texts++ % (sizeof(us->texts) / sizeof(us->texts[0]))];

	(void)snprintf(text, sizeof(us->texts[0]), "%s%s%s", first, second, third);
	return fs_str_of(text);
}

static struct fs_str make_marked(struct sim *s, const char *prefix, const char *separator)
{
	char marker[MARKER_BYTES + 1];

	past_new_marker(&s->users->history, marker);
	return join_texts(s, prefix, prefix[0] != '\0' ? separator : "", marker);
}

/* Choose a random file or directory for `user`. Bugs show at the borders between access levels, so first choose a
 * level, and then look for a file for which the user has that level. */
static const struct past_name *guess_name(struct sim *s, unsigned user, bool is_dir)
{
	static const enum access_level levels[] = {ACCESS_WRITE, ACCESS_WRITE, ACCESS_WRITE,
	                                           ACCESS_READ,  ACCESS_READ,  ACCESS_PASS,
	                                           ACCESS_STAT,  ACCESS_NONE};
	const struct rights_history *h = &s->users->history;
	const enum access_level level = PICK(s, levels);
	const struct past_name *found = h->names;

	for (unsigned tries = 0; tries < 16; tries++) {
		const struct past_name *name = &h->names[rng_below(&s->rng, h->n_names)];

		if ((load_is_foreign_path(fs_str_of(name->path)) &&
		     EXCUSED(USERS_SPARE_OTHER_LOADS)) ||
		    (is_dir && (!name->is_dir || strlen(name->path) > DEPTH_BYTES)))
			continue;
		found = name;
		if (user > USER_READER ||
		    model_file_level(past_newest(h), user, name->ino) == level)
			break;
	}
	return found;
}

/* An inode that the model does not know yet may become a file of another load. */
static bool is_own_inode(const struct sim *s, uint64_t ino)
{
	const struct model_file f = model_file(past_newest(&s->users->history), ino);

	for (unsigned i = 0; f.kind == MODEL_UNKNOWN && i < SIM_LOADS; i++)
		if (i != LOAD_USERS && i != LOAD_ARCHIVIST && s->loads[i].kind != NULL)
			return !EXCUSED(USERS_SPARE_OTHER_LOADS);
	return !(f.place.is_foreign && EXCUSED(USERS_SPARE_OTHER_LOADS));
}

static uint64_t guess_inode(struct sim *s, unsigned user, bool is_dir)
{
	const struct model_state *m = past_newest(&s->users->history);
	uint64_t ino = rng_between(&s->rng, FS_ROOT_INO, m->n_files);

	if (!happens(s, is_dir ? 50 : 300))
		return guess_name(s, user, is_dir)->ino;
	for (unsigned tries = 0; tries < 3 && model_file(m, ino).kind == MODEL_NAMED; tries++)
		ino = rng_between(&s->rng, FS_ROOT_INO, m->n_files);
	return is_own_inode(s, ino) ? ino : FS_ROOT_INO;
}

/* Choose a file that is removed when a client session ends. Prefer one of the user's own session, even if the user has
 * since lost the right to write it. Returns `otherwise` if none is chosen. */
static uint64_t guess_owned(struct sim *s, unsigned user, uint64_t otherwise)
{
	const struct model_state *m = past_newest(&s->users->history);
	const uint64_t session = client_session(s->users->all[user].host->client);

	for (uint64_t ino = 0; ino < m->n_files; ino++)
		if (m->files[ino].owner != 0 && is_own_inode(s, ino) &&
		    happens(s, m->files[ino].owner == session ? 700 : 200))
			return ino;
	return otherwise;
}

static struct fs_str guess_path(struct sim *s, unsigned user, bool creates)
{
	if (happens(s, 100))
		return fs_str_of(model_dirs[rng_between(&s->rng, 1, MODEL_DIRS - 1)]);
	if (creates && happens(s, 600))
		return make_marked(
		        s, happens(s, 700) ? PICK(s, model_dirs) : guess_name(s, user, true)->path,
		        "/");
	return join_texts(s, happens(s, 100) ? "/" : "", guess_name(s, user, false)->path, "");
}

static void guess_place(struct sim *s, unsigned user, struct fs_op *op, const struct fs_arg *dir,
                        bool creates)
{
	static const char *const plain_names[] = {"a", "b", ".."};
	const struct past_name *name = guess_name(s, user, happens(s, 400));
	const char *slash = strrchr(name->path, '/');

	if (name->ino != FS_ROOT_INO && happens(s, fs_op_has(op->kind, FS_GROWS) ? 100
	                                           : creates                     ? 500
	                                                                         : 800)) {
		any_set_number(op, dir, name->dir);
		any_set_string(op, dir + 1,
		               join_texts(s, slash != NULL ? slash + 1 : name->path, "", ""));
		return;
	}
	any_set_number(op, dir, guess_inode(s, user, true));
	any_set_string(op, dir + 1,
	               happens(s, creates ? 800 : 200) ? make_marked(s, "", "")
	                                               : fs_str_of(PICK(s, plain_names)));
}

static uint64_t guess_lease(struct sim *s)
{
	const struct sim_host *other = PICK(s, s->users->all).host;

	return other->client != NULL && happens(s, 150)
	               ? ETCD_SESSION_LEASES + client_session(other->client)
	               : rng_between(&s->rng, 1, LEASES);
}

/* ---- the steps of transactions and etcd requests ---- */

/* The directories of the other loads sort before all names of the users. */
static struct fs_str choose_first_key(void)
{
	return EXCUSED(USERS_SPARE_OTHER_LOADS) ? FS_STR("@") : FS_STR("!");
}

static struct etcd_range guess_range(struct sim *s, unsigned user, bool deletes)
{
	const char *dir = model_dirs[rng_between(&s->rng, 1, MODEL_DIRS - 1)];

	if (happens(s, deletes ? 750 : 300))
		return (struct etcd_range){.key = guess_path(s, user, false)};
	if (happens(s, deletes ? 50 : 400))
		return (struct etcd_range){happens(s, 500) ? choose_first_key()
		                                           : join_texts(s, dir, "/", ""),
		                           .end = {"", 1}};
	return (struct etcd_range){join_texts(s, dir, "/", ""), .end = join_texts(s, dir, "0", "")};
}

static void add_etcd_step(struct sim *s, unsigned user, enum etcd_step_kind kind)
{
	struct etcd_step step = {kind, .prev_kv = kind == ETCD_PUT || kind == ETCD_DELETE};

	if (kind == ETCD_PUT) {
		step.range.key = guess_path(s, user, true);
		step.value = make_marked(s, "", "");
		step.lease = happens(s, 600) ? guess_lease(s) : 0;
	} else if (kind == ETCD_TXN) {
		step.n_compare = step.n_success = 1;
		step.n_failure = 2;
	} else {
		step.range = guess_range(s, user, kind == ETCD_DELETE);
		step.target = kind == ETCD_COMPARE ? ETCD_VERSION : ETCD_KEY;
	}
	etcd_step_put(&s->users->steps, &step);
}

/* Build a random request of etcd's API. */
static void add_etcd_request(struct sim *s, unsigned user, bool changes, unsigned depth)
{
	static const enum etcd_step_kind kinds[] = {ETCD_PUT, ETCD_PUT, ETCD_PUT, ETCD_DELETE};

	if (depth < 2 && happens(s, 250)) {
		add_etcd_step(s, user, ETCD_TXN);
		add_etcd_step(s, user, ETCD_COMPARE);
		add_etcd_step(s, user, ETCD_RANGE);
		add_etcd_request(s, user, changes, depth + 1);
		add_etcd_request(s, user, changes, depth + 1);
	} else {
		add_etcd_step(s, user, changes ? PICK(s, kinds) : ETCD_RANGE);
	}
}

static void add_txn_steps(struct sim *s, unsigned user)
{
	const struct fs_txn_step condition = {happens(s, 700) ? FS_TXN_IF_EXISTS : FS_TXN_IF_ABSENT,
	                                      .key = guess_path(s, user, false)};
	struct fs_txn_step change = {FS_TXN_DELETE, .key = guess_path(s, user, true)};

	if (happens(s, 700)) {
		change.kind = FS_TXN_SET;
		change.data = make_marked(s, "", "").p;
		change.data_len = MARKER_BYTES;
	}
	fs_txn_put(&s->users->steps, &condition);
	fs_txn_put(&s->users->steps, &change);
	if (happens(s, 300))
		add_txn_steps(s, user);
}

static struct fs_str make_steps(struct sim *s, unsigned user, enum fs_op_kind kind)
{
	struct buf *steps = &s->users->steps;

	buf_clear(steps);
	if (kind == FS_OP_TXN)
		add_txn_steps(s, user);
	else
		add_etcd_request(s, user, kind == FS_OP_ETCD_CHANGE, 0);
	return (struct fs_str){(const char *)steps->data, (uint32_t)steps->len};
}

/* ---- changes of access rules and groups ---- */

static unsigned guess_subject(struct sim *s, enum fs_access_how how)
{
	const unsigned subject = (unsigned)rng_below(&s->rng, MODEL_SUBJECTS);

	if (happens(s, how == FS_ACCESS_REVOKE ? 400 : 100))
		return MODEL_EVERYONE;
	return subject;
}

/* Make an operation that changes the access rules at random. Two biases make it more useful. If everyone may still
 * write in the root, the operation often revokes that right. And FS_ACCESS_RESET mostly targets a directory that has
 * rules to reset. */
static struct fs_op make_access_set(struct sim *s)
{
	static const enum fs_access_how hows[] = {
	        FS_ACCESS_GRANT,  FS_ACCESS_GRANT,  FS_ACCESS_GRANT, FS_ACCESS_GRANT,
	        FS_ACCESS_REVOKE, FS_ACCESS_REVOKE, FS_ACCESS_RESET};
	const struct model_rules *rules = &past_newest(&s->users->history)->rules;
	unsigned dir = (unsigned)rng_below(&s->rng, MODEL_DIRS), subject;
	struct fs_op op = {FS_OP_ACCESS_SET, .flags = happens(s, 400) ? FS_F_RECURSIVE : 0};

	op.access.how = PICK(s, hows);
	op.access.level = happens(s, 600) ? ACCESS_WRITE : ACCESS_READ;
	subject = guess_subject(s, op.access.how);
	if (rules->at[0][MODEL_EVERYONE].level == ACCESS_WRITE && happens(s, 400)) {
		op.access.how = happens(s, 500) ? FS_ACCESS_GRANT : FS_ACCESS_REVOKE;
		op.access.level = ACCESS_READ;
		subject = MODEL_EVERYONE;
		dir = 0;
	} else if (op.access.how == FS_ACCESS_RESET && model_ruling_dir(rules, dir) != 0) {
		dir = model_ruling_dir(rules, dir);
	}
	op.access.path = join_texts(s, "/", model_dirs[dir], "");
	op.access.subject = model_subject_id(subject);
	op.access.name = fs_str_of(model_subjects[subject]);
	return op;
}

/* Make a random change of a user's groups. With FS_OP_ROSTER_SET, the user is removed from all groups, because a real
 * change of the roster of certificates never adds an existing host to a group. */
static struct fs_op make_groups_change(struct sim *s, enum fs_op_kind kind)
{
	const unsigned user = (unsigned)rng_below(&s->rng, USER_READER + 1);
	const char *group = model_subjects[MODEL_USERS + rng_below(&s->rng, MODEL_GROUPS)];
	struct access_change change = {ACCESS_FORGET,
	                               {model_subject_id(user), fs_str_of(model_subjects[user]),
	                                .group = fs_str_of(group)}};
	struct buf *list = &s->users->steps;

	if (kind == FS_OP_GROUPS_SET)
		change.kind = happens(s, 650) ? ACCESS_JOIN : ACCESS_LEAVE;
	buf_clear(list);
	access_change_put(list, &change);
	if (kind == FS_OP_GROUPS_SET)
		return (struct fs_op){kind, .groups = {list->data, (uint32_t)list->len}};
	return (struct fs_op){
	        kind, .roster = {.changes = list->data, .changes_len = (uint32_t)list->len}};
}

/* ---- operations ---- */

static void fill_arg(struct sim *s, unsigned user, struct fs_op *op, const struct fs_arg *a)
{
	const bool creates = fs_op_has(op->kind, FS_GROWS) ||
	                     (op->kind == FS_OP_RENAME && a != fs_op_row(op->kind)->args);
	const bool wants_dir =
	        op->kind == FS_OP_READDIR ||
	        (fs_op_find_arg(op->kind, FS_ARG_XATTR) != NULL && happens(s, 600)) ||
	        (fs_op_has(op->kind, FS_CACHEABLE) && happens(s, 300));

	switch (a->role) {
	case FS_ARG_INODE: any_set_number(op, a, guess_inode(s, user, wants_dir)); break;
	case FS_ARG_DIR: guess_place(s, user, op, a, creates); break;
	case FS_ARG_PATH: any_set_string(op, a, guess_path(s, user, creates)); break;
	case FS_ARG_DATA: any_set_string(op, a, make_marked(s, "", "")); break;
	case FS_ARG_XATTR:
		any_set_string(op, a,
		               op->kind == FS_OP_SETXATTR && happens(s, 400)
		                       ? make_marked(s, "user", ".")
		                       : FS_STR("user.note"));
		break;
	case FS_ARG_TXN_STEPS:
	case FS_ARG_ETCD_STEPS: any_set_string(op, a, make_steps(s, user, op->kind)); break;
	case FS_ARG_LEASE:
	case FS_ARG_NAME:
	case FS_ARG_NUMBER:
	case FS_ARG_INODES:
	case FS_ARG_END: break;
	}
}

static void fill_creation(struct sim *s, struct fs_op *op)
{
	static const uint32_t types[] = {S_IFREG, S_IFREG, S_IFDIR, S_IFLNK};
	const uint32_t type = PICK(s, types);

	op->create.mode = type | 0755;
	op->flags = type == S_IFREG && happens(s, 400) ? FS_F_TMPFILE : 0;
	if (type != S_IFLNK)
		op->create.target = (struct fs_str){0};
	if (op->flags != 0)
		op->create.name = (struct fs_str){0};
}

static void fill_numbers(struct sim *s, struct fs_op *op)
{
	const uint32_t flags = FS_F_EXCHANGE | FS_F_RECURSIVE | FS_F_NAMES | FS_F_OWNED |
	                       FS_F_APPEND | FS_F_TMPFILE;
	const enum fs_op_kind kind = op->kind;

	if (happens(s, kind == FS_OP_ETCD_LEASE ? 900 : 400))
		op->flags = fs_op_row(kind)->flags & flags;
	if (kind == FS_OP_MKNOD)
		fill_creation(s, op);
	if (kind == FS_OP_READ || kind == FS_OP_COPY || kind == FS_OP_FALLOCATE ||
	    kind == FS_OP_CHECKSUM)
		op->range.size = !fs_op_is_write(kind) ? FS_READ_BYTES_MAX : 4 * MARKER_BYTES;
	if (kind == FS_OP_READDIR || kind == FS_OP_LOCK_LIST)
		op->list.bytes_max = FS_READ_BYTES_MAX;
	if (kind == FS_OP_LOCK_LIST)
		op->ino = 0;
	if (kind == FS_OP_SETATTR)
		op->attr.valid = FS_SET_MTIME_NOW;
	if (kind == FS_OP_QUOTA_SET && happens(s, 700)) {
		op->quota.path = join_texts(s, "/", guess_name(s, USER_ADMIN, true)->path, "");
		op->quota.bytes_max = op->quota.path.len == 1 && EXCUSED(USERS_SPARE_OTHER_LOADS)
		                              ? 1ULL << 40
		                              : 1ULL << rng_between(&s->rng, 4, 40);
	}
	if (kind == FS_OP_ETCD_GRANT) {
		op->lease.id = rng_between(&s->rng, 1, LEASES);
		op->lease.ttl_s = rng_between(&s->rng, 1, 5);
	}
	if (kind == FS_OP_ETCD_REVOKE || fs_op_has(kind, FS_RETURNS_TIME_LEFT))
		op->lease.id = guess_lease(s);
	if (kind == FS_OP_IN_USE)
		op->linger.mount = rng_between(&s->rng, 1, MODEL_USERS);
}

/* Keep an administrator from renaming the directories "a" and "b". The real rules would move with the directory, but
 * the reference model knows rules only at fixed paths. */
static void keep_rules_in_place(struct fs_op *op)
{
	if (op->entry.name.len == 1 && op->entry.name.p[0] <= 'b')
		op->entry.name = FS_STR("c");
	if (op->entry.new_name.len == 1 && op->entry.new_name.p[0] <= 'b')
		op->flags &= ~(uint32_t)FS_F_EXCHANGE;
}

struct fs_op user_make_op(struct sim *s, unsigned user, enum fs_op_kind kind)
{
	struct fs_op op = {.kind = kind};

	if (kind == FS_OP_ACCESS_SET)
		return make_access_set(s);
	if (kind == FS_OP_GROUPS_SET || kind == FS_OP_ROSTER_SET)
		return make_groups_change(s, kind);
	for (const struct fs_arg *a = fs_op_row(kind)->args; a->role != FS_ARG_END; a++)
		fill_arg(s, user, &op, a);
	fill_numbers(s, &op);
	if (kind == FS_OP_RENAME && user == USER_ADMIN && EXCUSED(RULES_HAVE_FIXED_PATHS))
		keep_rules_in_place(&op);
	if (kind == FS_OP_REMOVE_OWNED)
		op.ino = guess_owned(s, user, op.ino);
	return op;
}

/* This file cannot fill the arguments of these operations. Both ranges are closed, so that users send each new one. */
static bool needs_special_args(enum fs_op_kind kind)
{
	return (kind >= FS_OP_PAST_SET && kind <= FS_OP_LOCK_MAP) ||
	       (kind >= FS_OP_PAST_LIST && kind <= FS_OP_BACKUP_POLICY_GET &&
	        kind != FS_OP_CHECKSUM);
}

/* Whether a simulated user may send this operation. Those for sessions and cache leases are excluded, because the
 * client library sends them itself. */
static bool is_choosable(enum fs_op_kind kind, bool changes)
{
	return fs_op_is_known(kind) && fs_op_is_write(kind) == changes &&
	       fs_op_by(kind) != FS_BY_SERVER && kind != FS_OP_SESSION_OPEN &&
	       kind != FS_OP_SESSION_CLOSE && kind != FS_OP_RENEW && kind != FS_OP_LOCK_AWAIT &&
	       !(needs_special_args(kind) && EXCUSED(USERS_LACK_SOME_OPERATIONS));
}

static struct fs_op make_past_read(struct sim *s, unsigned user, uint64_t point)
{
	enum fs_op_kind kind = happens(s, 250) ? FS_OP_PAST_CHANGES : FS_OP_NONE;
	struct fs_op op;

	while (kind != FS_OP_PAST_CHANGES &&
	       !(fs_op_is_known(kind) && fs_op_has(kind, FS_READS_PAST)))
		kind = (enum fs_op_kind)rng_below(&s->rng, FS_OP_KINDS_END);
	op = user_make_op(s, user, kind);
	if (kind != FS_OP_PAST_CHANGES) {
		op.at = point;
		return op;
	}
	op.flags = happens(s, 500) ? FS_F_EACH : 0;
	op.past.path = fs_str_of(happens(s, 500) ? "" : PICK(s, model_dirs));
	op.past.from = point;
	op.past.to = happens(s, 500) ? PAST_NOW : watch_past_any_point(s, &s->rng);
	return op;
}

struct fs_op user_choose_op(struct sim *s, unsigned user, bool changes)
{
	static const enum fs_op_kind frequent[] = {FS_OP_PUT,    FS_OP_MKNOD, FS_OP_ETCD_CHANGE,
	                                           FS_OP_RENAME, FS_OP_LINK,  FS_OP_SETXATTR};
	enum fs_op_kind kind = changes && happens(s, 300) ? PICK(s, frequent) : FS_OP_NONE;
	const uint64_t point = watch_past_any_point(s, &s->rng);

	if (!changes && point != 0 && happens(s, 500))
		return make_past_read(s, user, point);
	while (!is_choosable(kind, changes))
		kind = (enum fs_op_kind)rng_below(&s->rng, FS_OP_KINDS_END);
	return user_make_op(s, user, kind);
}
