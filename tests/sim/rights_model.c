/* The reference model of access rights: computes what each simulated user may do from the rules and the path of a
 * file. */
#include "rights_model.h"

#include <string.h>
#include <sys/param.h>
#include "../../src/model/etcd.h"
#include "../../src/model/txn.h"
#include "loads.h"

const char *const model_dirs[MODEL_DIRS] = {"", "a", "a/a", "a/a/a", "a/b", "b", "b/a"};
static const uint8_t parents[MODEL_DIRS] = {0, 0, 1, 2, 1, 0, 5};

const char *const model_subjects[MODEL_SUBJECTS] = {"ann",   "bob", "cy",  "dee", "eve",
                                                    "admin", "api", "web", "db",  ACCESS_EVERYONE};

uint64_t model_subject_id(unsigned subject)
{
	return access_id_of_name(fs_str_of(model_subjects[subject]));
}

static unsigned find_subject(uint64_t id)
{
	unsigned subject = 0;

	while (subject < MODEL_EVERYONE && model_subject_id(subject) != id)
		subject++;
	return subject;
}

/* ---- directories ---- */

static bool is_within(unsigned dir, unsigned top)
{
	while (dir != top && dir != 0)
		dir = parents[dir];
	return dir == top;
}

struct model_place model_place_of(struct fs_str path)
{
	struct model_place place;

	path = etcd_path_of(path);
	if (path.len > 0 && path.p[path.len - 1] == '/')
		path.len--;
	place = (struct model_place){0, path.len == 0, load_is_foreign_path(path)};
	for (uint8_t dir = 1; dir < MODEL_DIRS; dir++) {
		const size_t len = strlen(model_dirs[dir]);

		if (path.len >= len && memcmp(path.p, model_dirs[dir], len) == 0 &&
		    (path.len == len || path.p[len] == '/'))
			place = (struct model_place){dir, path.len == len, false};
	}
	return place;
}

static bool has_rules(const struct model_rules *r, unsigned dir)
{
	for (unsigned subject = 0; subject < MODEL_SUBJECTS; subject++)
		if (r->at[dir][subject].exists)
			return true;
	return false;
}

unsigned model_ruling_dir(const struct model_rules *r, unsigned dir)
{
	while (dir != 0 && !has_rules(r, dir))
		dir = parents[dir];
	return dir;
}

bool model_is_pinned(const struct model_rules *r, unsigned dir)
{
	for (unsigned below = dir; below < MODEL_DIRS; below++)
		if (is_within(below, dir) && has_rules(r, below))
			return true;
	return false;
}

/* ---- changing access rules and groups ---- */

static enum access_level subject_level(const struct model_rules *r, unsigned dir, unsigned subject)
{
	while (dir != 0 && !r->at[dir][subject].exists)
		dir = parents[dir];
	return r->at[dir][subject].exists ? r->at[dir][subject].level : ACCESS_NONE;
}

static void set_rule(struct model_rules *r, unsigned dir, unsigned subject, enum access_level level)
{
	r->at[dir][subject].exists = true;
	r->at[dir][subject].level = (uint8_t)level;
}

static void remove_rule(struct model_rules *r, unsigned dir, unsigned subject)
{
	memset(&r->at[dir][subject], 0, sizeof(r->at[dir][subject]));
}

struct model_rules model_first_rules(void)
{
	struct model_rules r = {0};

	set_rule(&r, 0, MODEL_EVERYONE, ACCESS_WRITE);
	return r;
}

bool model_is_restricted(const struct model_rules *r)
{
	for (unsigned dir = 0; dir < MODEL_DIRS; dir++)
		if (subject_level(r, dir, MODEL_EVERYONE) != ACCESS_WRITE)
			return true;
	return r->has_closed_past;
}

static bool withholds_right(const struct model_rules *r, unsigned dir, unsigned above)
{
	for (unsigned subject = 0; subject < MODEL_SUBJECTS; subject++) {
		const enum access_level level =
		        MAX(subject_level(r, dir, subject), subject_level(r, dir, MODEL_EVERYONE));

		if (level < subject_level(r, above, subject) ||
		    (r->at[dir][subject].exists && r->at[dir][subject].level == ACCESS_NONE))
			return true;
	}
	return false;
}

void model_remove_dir(struct model_rules *r, unsigned top, uint64_t index)
{
	for (unsigned dir = MODEL_DIRS; dir-- > top;) {
		if (!is_within(dir, top) || !has_rules(r, dir))
			continue;
		r->has_closed_past |= withholds_right(r, dir, parents[top]);
		memset(r->at[dir], 0, sizeof(r->at[dir]));
		r->changed_at = index;
	}
}

static void grant_level(struct model_rules *r, unsigned top, unsigned subject,
                        enum access_level level)
{
	const struct model_rules old = *r;

	for (unsigned dir = top + 1; dir < MODEL_DIRS && level == ACCESS_WRITE; dir++)
		if (is_within(dir, top) && old.at[dir][subject].level == ACCESS_READ &&
		    subject_level(&old, parents[dir], subject) != ACCESS_WRITE)
			remove_rule(r, dir, subject);
	set_rule(r, top, subject, level);
}

static void revoke_level(struct model_rules *r, unsigned top, unsigned subject, bool is_recursive)
{
	for (unsigned dir = top; dir < MODEL_DIRS; dir++)
		if ((dir == top || (is_recursive && is_within(dir, top))) &&
		    r->at[dir][subject].level != ACCESS_NONE)
			remove_rule(r, dir, subject);
	if (subject_level(r, top, subject) != ACCESS_NONE)
		set_rule(r, top, subject, ACCESS_NONE);
}

static void set_access(struct model_rules *r, const struct fs_op *op)
{
	const unsigned dir = model_place_of(op->access.path).dir;
	const unsigned subject = find_subject(op->access.subject);

	switch (op->access.how) {
	case FS_ACCESS_GRANT: grant_level(r, dir, subject, op->access.level); break;
	case FS_ACCESS_REVOKE:
		revoke_level(r, dir, subject, (op->flags & FS_F_RECURSIVE) != 0);
		break;
	case FS_ACCESS_RESET:
		memset(r->at[dir], 0, sizeof(r->at[dir]));
		if (dir == 0)
			set_rule(r, 0, MODEL_EVERYONE, ACCESS_WRITE);
		break;
	case FS_ACCESS_HISTORY: break;
	}
}

static void change_groups(struct model_rules *r, struct reader changes)
{
	struct access_change c;

	while (access_change_next(&changes, &c)) {
		const unsigned user = find_subject(c.member.id);

		if (user >= MODEL_USERS) /* a host of certs.h */
			continue;
		if (c.kind != ACCESS_FORGET) {
			r->is_member[user][find_subject(access_id_of_name(c.member.group)) -
			                   MODEL_USERS] = c.kind == ACCESS_JOIN;
			continue;
		}
		memset(r->is_member[user], 0, sizeof(r->is_member[user]));
		for (unsigned dir = 0; dir < MODEL_DIRS; dir++)
			remove_rule(r, dir, user);
	}
}

void model_change_rules(struct model_rules *r, const struct fs_op *op, uint64_t index)
{
	const struct model_rules old = *r;

	if (op->kind == FS_OP_ACCESS_SET)
		set_access(r, op);
	else if (op->kind == FS_OP_GROUPS_SET)
		change_groups(r, reader_of(op->groups.changes, op->groups.changes_len));
	else if (op->kind == FS_OP_ROSTER_SET)
		change_groups(r, reader_of(op->roster.changes, op->roster.changes_len));
	if (memcmp(old.at, r->at, sizeof(r->at)) != 0 ||
	    memcmp(old.is_member, r->is_member, sizeof(r->is_member)) != 0)
		r->changed_at = index;
}

/* ---- computing a user's access level ---- */

/* Returns the access level of `user` for the files in `dir`: the highest that the rules give to the user, to its
 * groups, or to everyone. */
static enum access_level inner_level(const struct model_rules *r, unsigned user, unsigned dir)
{
	enum access_level level =
	        MAX(subject_level(r, dir, user), subject_level(r, dir, MODEL_EVERYONE));

	for (unsigned group = 0; group < MODEL_GROUPS; group++)
		if (r->is_member[user][group])
			level = MAX(level, subject_level(r, dir, MODEL_USERS + group));
	return level;
}

static enum access_level place_level(const struct model_rules *r, unsigned user,
                                     struct model_place place)
{
	const enum access_level level = inner_level(r, user, place.dir);

	if (level != ACCESS_NONE || !place.is_exact)
		return level;
	for (unsigned dir = place.dir; dir < MODEL_DIRS; dir++)
		if (place.dir == 0 ||
		    (is_within(dir, place.dir) && inner_level(r, user, dir) != ACCESS_NONE))
			return ACCESS_PASS;
	return inner_level(r, user, parents[place.dir]) != ACCESS_NONE ? ACCESS_STAT : ACCESS_NONE;
}

enum access_level model_path_level(const struct model_state *m, unsigned user, struct fs_str path)
{
	return place_level(&m->rules, user, model_place_of(path));
}

struct model_file model_file(const struct model_state *m, uint64_t ino)
{
	return ino < m->n_files ? m->files[ino] : (struct model_file){MODEL_UNKNOWN};
}

enum access_level model_file_level(const struct model_state *m, unsigned user, uint64_t ino)
{
	const struct model_file f = model_file(m, ino);

	return f.kind != MODEL_UNKNOWN ? place_level(&m->rules, user, f.place) : ACCESS_NONE;
}

/* `name` is a directory entry of the earlier state `then`. Returns the place in the present tree at which that entry
 * would be now. The place follows the entry's directory if that has moved. If the directory was removed, the place
 * follows the nearest of its old ancestors that still exists. */
static struct model_place place_of_old_name(const struct model_state *m,
                                            const struct model_state *then,
                                            const struct model_name *name)
{
	const struct model_file dir = model_file(m, name->dir);
	struct model_place place = dir.place;

	for (size_t i = 0; i < then->n_names && dir.kind != MODEL_NAMED; i++)
		if (then->names[i].ino == name->dir)
			place = place_of_old_name(m, then, &then->names[i]);
	for (uint8_t child = 1; place.is_exact && child < MODEL_DIRS; child++)
		if (parents[child] == place.dir &&
		    model_dirs[child][strlen(model_dirs[child]) - 1] == name->letter)
			return (struct model_place){child, true, false};
	return (struct model_place){place.dir, false, false};
}

enum access_level model_old_name_level(const struct model_state *m, unsigned user,
                                       const struct model_state *then,
                                       const struct model_name *name)
{
	return place_level(&m->rules, user, place_of_old_name(m, then, name));
}

uint64_t model_session_caller(const struct model_state *m, uint64_t session)
{
	for (size_t i = 0; i < m->n_sessions; i++)
		if (m->sessions[i].id == session)
			return m->sessions[i].caller;
	return 0;
}

bool model_may_use_lease(const struct model_state *m, unsigned user, uint64_t lease)
{
	for (size_t i = 0; i < m->n_sessions; i++)
		if (m->sessions[i].lease == lease ||
		    ETCD_SESSION_LEASES + m->sessions[i].id == lease)
			return m->sessions[i].caller == model_subject_id(user) ||
			       !model_is_restricted(&m->rules);
	return true;
}

/* ---- deciding whether a user may execute an operation ---- */

struct trial {
	const struct model_state *m;
	unsigned user;
	enum model_verdict verdict;
};

static void require(struct trial *t, bool holds)
{
	if (!holds)
		t->verdict = MODEL_FORBIDDEN;
}

static void need_path(struct trial *t, struct fs_str path, enum access_level level)
{
	require(t, model_path_level(t->m, t->user, path) >= level);
}

static void need_file(struct trial *t, uint64_t ino, enum access_level level)
{
	const struct model_file f = model_file(t->m, ino);
	const bool has_level = model_file_level(t->m, t->user, ino) >= level;

	if (f.kind == MODEL_NAMED)
		require(t, has_level);
	else if (!has_level)
		t->verdict = MAX(t->verdict,
		                 EXCUSED(RIGHTS_OF_NAMELESS_FILES) ? MODEL_FAILS : MODEL_FORBIDDEN);
	else if (t->m->rules.changed_at >= f.nameless_at && EXCUSED(RIGHTS_OF_NAMELESS_FILES))
		t->verdict = MAX(t->verdict, MODEL_EITHER);
}

/* Looking up a name needs ACCESS_READ for the directory. Without that level, a user can still look up the
 * subdirectories that it may read, or that lead to something that it may read. */
static void need_name(struct trial *t, uint64_t dir, struct fs_str name)
{
	const struct model_place place = model_file(t->m, dir).place;

	if (fs_str_cmp(name, FS_STR("..")) == 0) {
		need_file(t, dir, ACCESS_STAT);
		return;
	}
	for (uint8_t child = 1; place.is_exact && child < MODEL_DIRS; child++) {
		const char *path = model_dirs[child];

		if (parents[child] == place.dir &&
		    fs_str_cmp(name, fs_str_of(path + strlen(path) - 1)) == 0 &&
		    place_level(&t->m->rules, t->user, (struct model_place){child, true, false}) >=
		            ACCESS_PASS &&
		    model_is_pinned(&t->m->rules, child))
			return;
	}
	need_file(t, dir, ACCESS_READ);
}

static void need_range(struct trial *t, const struct etcd_range *range, enum access_level level)
{
	const struct fs_str top = range->end.len > 0 ? etcd_range_directory(range) : range->key;

	need_path(t, top, level);
	for (unsigned dir = 1; range->end.len > 0 && dir < MODEL_DIRS; dir++) {
		char prefix[16] = {0};
		const size_t len = strlen(model_dirs[dir]);

		memcpy(prefix, model_dirs[dir], len);
		prefix[len] = '/';
		if (len > top.len && etcd_range_overlaps(range, fs_str_of(prefix)))
			need_path(t, fs_str_of(prefix), level);
	}
}

static void need_txn(struct trial *t, struct reader steps)
{
	struct fs_txn_step step;

	while (fs_txn_next(&steps, &step))
		need_path(t, step.key, step.kind >= FS_TXN_SET ? ACCESS_WRITE : ACCESS_READ);
}

static void need_etcd(struct trial *t, struct reader steps)
{
	struct etcd_step step;

	while (etcd_step_next(&steps, &step)) {
		if (step.kind == ETCD_RANGE)
			need_path(t, step.range.key, ACCESS_READ);
		else if (step.kind != ETCD_TXN)
			need_range(t, &step.range,
			           step.kind == ETCD_COMPARE ? ACCESS_READ : ACCESS_WRITE);
		require(t, model_may_use_lease(t->m, t->user, step.lease));
	}
}

/* Judge a request that lists the changes between two points of the history. If the access rules have changed since the
 * older point, they may hide a change of a path that the user may read. The request then fails with EACCES. So accept
 * any result after a change of the rules. */
static void need_comparison(struct trial *t, const struct fs_op *op)
{
	if ((op->flags & FS_F_EACH) == 0 && t->m->rules.changed_at > op->past.from &&
	    EXCUSED(RIGHTS_IN_THE_PAST))
		t->verdict = MODEL_EITHER;
	need_path(t, op->past.path, ACCESS_PASS);
}

/* The switch has no default, so the compiler reports a new operation whose rights are missing here. */
enum model_verdict model_judge(const struct model_state *m, unsigned user, const struct fs_op *op)
{
	struct trial trial = {m, user, MODEL_ALLOWED}, *t = &trial;

	/* Accept any result for a read of the history, because the file may have been in another directory then.
	 * watch_leaks.c still checks that the reply reveals nothing forbidden. */
	if (op->at != 0 && EXCUSED(RIGHTS_IN_THE_PAST))
		return MODEL_EITHER;
	switch (op->kind) {
	case FS_OP_LOOKUP: need_name(t, op->entry.parent, op->entry.name); break;
	case FS_OP_GETATTR:
	case FS_OP_GETXATTR:
	case FS_OP_LISTXATTR: need_file(t, op->ino, ACCESS_STAT); break;
	case FS_OP_READDIR: need_file(t, op->ino, ACCESS_PASS); break;
	case FS_OP_READ:
	case FS_OP_CHECKSUM:
	case FS_OP_READLINK:
	case FS_OP_SEEK:
	case FS_OP_LOCK_TEST: need_file(t, op->ino, ACCESS_READ); break;
	case FS_OP_SETATTR:
	case FS_OP_SETXATTR:
	case FS_OP_REMOVEXATTR:
	case FS_OP_WRITE:
	case FS_OP_FALLOCATE:
	case FS_OP_LOCK_MAP:
	case FS_OP_LOCK: need_file(t, op->ino, ACCESS_WRITE); break;
	case FS_OP_COPY:
		need_file(t, op->ino, ACCESS_WRITE);
		need_file(t, op->range.from_ino, ACCESS_READ);
		break;
	case FS_OP_MKNOD: need_file(t, op->create.parent, ACCESS_WRITE); break;
	case FS_OP_UNLINK:
	case FS_OP_RMDIR: need_file(t, op->entry.parent, ACCESS_WRITE); break;
	case FS_OP_LINK:
		need_file(t, op->ino, ACCESS_WRITE);
		need_file(t, op->entry.parent, ACCESS_WRITE);
		break;
	case FS_OP_RENAME:
		need_file(t, op->entry.parent, ACCESS_WRITE);
		need_file(t, op->entry.new_parent, ACCESS_WRITE);
		break;
	case FS_OP_RESOLVE: need_path(t, op->path, ACCESS_STAT); break;
	case FS_OP_PAST_CHANGES: need_comparison(t, op); break;
	case FS_OP_RESTORE:
	/* RESTORE and PAST_COMPARE read old versions of files. The model cannot judge those, so it accepts any
	 * result. */
	case FS_OP_PAST_COMPARE: return EXCUSED(RIGHTS_IN_THE_PAST) ? MODEL_EITHER : MODEL_ALLOWED;
	case FS_OP_GET: need_path(t, op->path, ACCESS_READ); break;
	case FS_OP_DELETE: need_path(t, op->path, ACCESS_WRITE); break;
	case FS_OP_PUT: need_path(t, op->put.path, ACCESS_WRITE); break;
	/* No simulated user sends this operation; test_store_deploy.c tests its rights. */
	case FS_OP_DEPLOY:
		return EXCUSED(USERS_LACK_SOME_OPERATIONS) ? MODEL_EITHER : MODEL_ALLOWED;
	case FS_OP_IMPORT:
	case FS_OP_STAGE:
	case FS_OP_TXN: need_txn(t, reader_of(op->txn.steps, op->txn.steps_len)); break;
	case FS_OP_ETCD_READ:
	case FS_OP_ETCD_CHANGE: need_etcd(t, reader_of(op->etcd.steps, op->etcd.steps_len)); break;
	case FS_OP_ETCD_REVOKE:
	case FS_OP_ETCD_LEASE:
	case FS_OP_ETCD_KEEP_ALIVE: require(t, model_may_use_lease(m, user, op->lease.id)); break;
	/* These operations need no right: they affect only what the caller owns, or return only what the caller may
	 * see. */
	case FS_OP_SESSION_OPEN:
	case FS_OP_SESSION_CLOSE:
	case FS_OP_RENEW:
	case FS_OP_UNLOCK:
	case FS_OP_LOCK_CANCEL:
	case FS_OP_LOCK_AWAIT:
	case FS_OP_LOCK_LIST:
	case FS_OP_REMOVE_OWNED:
	case FS_OP_RELEASE:
	case FS_OP_IN_USE:
	case FS_OP_STATFS:
	case FS_OP_QUOTA_LIST:
	case FS_OP_ACCESS_GET:
	case FS_OP_PAST_LIST:
	case FS_OP_PAST_FIND:
	case FS_OP_PAST_USAGE:
	case FS_OP_ETCD_GRANT:
	case FS_OP_ETCD_COMPACT:
	case FS_OP_ETCD_LEASES: break;
	/* Only an admin or the leader may make these changes. */
	case FS_OP_LOCK_BREAK:
	case FS_OP_QUOTA_SET:
	case FS_OP_ACCESS_SET:
	case FS_OP_GROUPS_SET:
	case FS_OP_BACKUP_POLICY_SET:
	case FS_OP_BACKUP_POLICY_GET:
	case FS_OP_PAST_SET:
	case FS_OP_PAST_NAME:
	case FS_OP_PAST_UNNAME:
	case FS_OP_PAST_DROP:
	case FS_OP_PAST_DRAIN:
	case FS_OP_PAST_DESTROY:
	case FS_OP_PAST_TRACE:
	case FS_OP_SCRUB:
	case FS_OP_NONE:
	case FS_OP_SESSION_EXPIRE:
	case FS_OP_LOCK_RESERVE:
	case FS_OP_REMOVE_EXPIRED:
	case FS_OP_FREE:
	case FS_OP_TRIM:
	case FS_OP_ROSTER_SET: return MODEL_FORBIDDEN;
	}
	return t->verdict;
}
