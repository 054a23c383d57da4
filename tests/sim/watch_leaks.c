/* Checks that replies and watch events reveal nothing to a user about files that it may not read. A reply is checked
 * against the access rules in the state that has produced it. Events, and data that a client gets for its cache, are
 * checked against the node's present state. */
#include <errno.h>
#include "../../src/base/check.h"
#include "../../src/model/etcd.h"
#include "../../src/model/object.h"
#include "../../src/model/op_table.h"
#include "../../src/store/past.h"
#include "node.h"
#include "users.h"

struct viewer {
	struct sim *sim;
	unsigned user;
	const char *what; /* what is being checked, for error messages */
	/* The model's states before and after the operation. They are the same for a read. */
	const struct model_state *before, *after;
	uint64_t point; /* the point of the history that is read; 0: the present */
	/* The steps of a transaction, which may return the values that it has written. */
	struct fs_str sent;
};

static struct viewer view_at(const struct sim_node *v, unsigned user, const char *what,
                             raft_index first, raft_index last)
{
	const struct rights_history *h = &v->sim->users->history;

	return (struct viewer){v->sim,    user, what, past_state(h, first), past_state(h, last),
	                       .point = 0};
}

static struct viewer view_now(const struct sim_node *v, unsigned user, const char *what)
{
	const raft_index index = store_applied(v->store).index;

	return view_at(v, user, what, index, index);
}

static void check_file(const struct viewer *w, uint64_t ino, enum access_level level)
{
	const struct rights_history *h = &w->sim->users->history;

	if (past_file_level(h, w->before, w->user, ino, w->point) < level &&
	    past_file_level(h, w->after, w->user, ino, w->point) < level)
		sim_fail(w->sim, "%s shows %s the closed inode %llu", w->what,
		         model_subjects[w->user], ull(ino));
}

/* The model does not know the directory of a file that no listing has shown. */
static void check_lingering_file(const struct viewer *w, uint64_t ino)
{
	if (!(model_file(w->after, ino).place.is_foreign && EXCUSED(RIGHTS_OF_NAMELESS_FILES)))
		check_file(w, ino, ACCESS_READ);
}

static void check_path(const struct viewer *w, struct fs_str path, enum access_level level)
{
	if (model_path_level(w->after, w->user, path) < level)
		sim_fail(w->sim, "%s shows %s the closed path %.*s", w->what,
		         model_subjects[w->user], (int)path.len, path.p);
}

static bool has_sent_marker(const struct viewer *w, size_t marker)
{
	struct fs_str rest = w->sent;
	size_t sent;

	do
		sent = past_next_marker(&w->sim->users->history, &rest);
	while (sent != 0 && sent != marker);
	return sent != 0;
}

static void check_markers(const struct viewer *w, struct fs_str bytes)
{
	const struct rights_history *h = &w->sim->users->history;
	size_t marker;

	while ((marker = past_next_marker(h, &bytes)) != 0)
		if (!past_shows_marker(h, w->before, w->user, marker, w->point) &&
		    !past_shows_marker(h, w->after, w->user, marker, w->point) &&
		    !has_sent_marker(w, marker))
			sim_fail(w->sim, "%s shows %s the marker @%06zu of a closed file", w->what,
			         model_subjects[w->user], marker);
}

/* ---- replies ---- */

static void check_table(const struct viewer *w, const struct fs_result *res)
{
	struct access_table *t = access_decode(res->data, res->data_len);

	if (t == NULL || res->value != model_subject_id(w->user))
		sim_fail(w->sim, "%s gets a wrong table of rights", model_subjects[w->user]);
	for (size_t i = 0; i < t->n_dirs; i++)
		check_path(w, t->dirs[i].path, ACCESS_STAT);
	for (size_t i = 0; i < t->n_members; i++)
		if (t->members[i].id != res->value)
			sim_fail(w->sim, "%s sees the groups of others", model_subjects[w->user]);
	for (size_t i = 0; i < t->n_rules; i++)
		for (unsigned other = 0; other < MODEL_USERS; other++)
			if (other != w->user && t->rules[i].subject == model_subject_id(other))
				sim_fail(w->sim, "%s sees the rules of others",
				         model_subjects[w->user]);
	access_free(t);
}

/* Check a path in a list of changes between two points of the history. The list may use the path from either point, so
 * the user must be allowed to see each name at one of the two. */
static void check_changed_path(const struct viewer *w, const struct past_change *c,
                               struct fs_str path)
{
	const struct rights_history *h = &w->sim->users->history;
	size_t marker;

	while ((marker = past_next_marker(h, &path)) != 0)
		if (!past_shows_marker(h, w->after, w->user, marker, c->from) &&
		    !past_shows_marker(h, w->after, w->user, marker, c->to))
			sim_fail(w->sim, "%s shows %s the marker @%06zu of a closed directory",
			         w->what, model_subjects[w->user], marker);
}

static void check_changes(const struct viewer *w, struct reader r)
{
	struct past_change c;

	(void)past_cursor_get(&r);
	while (past_change_next(&r, &c)) {
		struct viewer then = *w;

		check_changed_path(w, &c, c.old_path);
		check_changed_path(w, &c, c.path);
		then.point = c.from;
		if (c.before.ino != 0)
			check_file(&then, c.before.ino, ACCESS_STAT);
		then.point = c.to;
		if (c.after.ino != 0)
			check_file(&then, c.after.ino, ACCESS_STAT);
	}
}

static void check_lists(const struct viewer *w, enum fs_op_kind kind, const struct fs_result *res)
{
	struct reader r = reader_of(res->data, res->data_len);
	struct fs_dirent entry;
	struct fs_quota quota;
	struct fs_lock lock;

	while (kind == FS_OP_READDIR && fs_dirent_next(&r, &entry))
		if (entry.attr.ino != 0)
			check_file(w, entry.attr.ino, ACCESS_STAT);
	if (kind == FS_OP_PAST_CHANGES)
		check_changes(w, r);
	while ((kind == FS_OP_LOCK_LIST || kind == FS_OP_LOCK_TEST) && fs_lock_next(&r, &lock))
		check_file(w, lock.ino, ACCESS_READ);
	while (kind == FS_OP_QUOTA_LIST && fs_quota_next(&r, &quota))
		check_path(w, quota.path, ACCESS_PASS);
	while (kind == FS_OP_ETCD_LEASES && reader_left(&r) > 0)
		if (!model_may_use_lease(w->after, w->user, reader_u64(&r)))
			sim_fail(w->sim, "%s sees the leases of others", model_subjects[w->user]);
	if (kind == FS_OP_IN_USE)
		for ((void)reader_u8(&r); reader_left(&r) > 0; (void)reader_u64(&r))
			check_lingering_file(w, reader_u64(&r));
	if (kind == FS_OP_ACCESS_GET)
		check_table(w, res);
}

/* Check the access level that a node reports in a file's attributes. It must be exact, because a mount uses it to
 * refuse open(2). */
static void check_limit(const struct viewer *w, const struct fs_attr *attr)
{
	enum access_level level = model_file_level(w->after, w->user, attr->ino);

	if (level == ACCESS_WRITE)
		level = w->user == USER_READER ? ACCESS_READ : ACCESS_NONE;
	if (attr->limit != level && !(model_file(w->after, attr->ino).kind != MODEL_NAMED &&
	                              EXCUSED(RIGHTS_OF_NAMELESS_FILES)))
		sim_fail(w->sim, "%s shows %s a wrong level for inode %llu", w->what,
		         model_subjects[w->user], ull(attr->ino));
}

static void check_granted_inode(const struct viewer *w, const struct object_inode *n)
{
	check_file(w, n->attr.ino, ACCESS_STAT);
	if (!(w->point != 0 && EXCUSED(RIGHTS_IN_THE_PAST)))
		check_limit(w, &n->attr);
	if (n->entries != UINT64_MAX)
		check_file(w, n->attr.ino, ACCESS_READ);
}

static void check_grant(const struct viewer *w, const struct fs_op *op, const struct wire_grant *g)
{
	struct reader r = reader_of(g->inodes, g->inodes_len);
	struct object_inode n;
	struct object_entry e;

	while (object_inode_next(&r, &n))
		check_granted_inode(w, &n);
	for (r = reader_of(g->entries, g->entries_len); object_entry_next(&r, &e);) {
		check_granted_inode(w, &e.inode);
		check_markers(w, e.name);
		check_markers(w, e.contents);
	}
	check_markers(w, (struct fs_str){g->xattrs, g->xattrs_len});
	if (g->result && op->kind == FS_OP_UNLOCK)
		check_file(w, op->ino, ACCESS_WRITE);
}

/* Check that a reply with EACCES reveals nothing new: it may contain a marker (a unique text from some file or name)
 * only if the request contained the same one. */
static void check_refusal(const struct viewer *w, const struct fs_op *op, struct fs_str bytes)
{
	const struct rights_history *h = &w->sim->users->history;
	const size_t marker = past_next_marker(h, &bytes);

	for (const struct fs_arg *a = fs_op_row(op->kind)->args; a->role != FS_ARG_END; a++)
		for (struct fs_str rest = a->size == 0 ? fs_arg_string(a, op) : FS_STR("");
		     marker != 0 && rest.len > 0;) {
			const size_t asked = past_next_marker(h, &rest);

			if (asked == marker)
				return;
			if (asked == 0)
				break;
		}
	if (marker != 0)
		sim_fail(w->sim, "a refusal shows %s the marker @%06zu", model_subjects[w->user],
		         marker);
}

void watch_reply_leaks(const struct sim_node *v, unsigned user, const struct fs_op *op,
                       const struct wire_reply *reply)
{
	const struct fs_result *res = &reply->result;
	const struct fs_str bytes = {res->data, res->data_len};
	struct viewer granted = view_now(v, user, "a grant");
	struct viewer w = res->index == 0
	                          ? view_now(v, user, fs_op_name(op->kind))
	                          : view_at(v, user, fs_op_name(op->kind),
	                                    res->index - fs_op_is_write(op->kind), res->index);

	w.point = granted.point = op->at;
	w.sent = op->kind == FS_OP_ETCD_CHANGE ? (struct fs_str){op->etcd.steps, op->etcd.steps_len}
	                                       : FS_STR("");
	if (res->err == -EACCES)
		check_refusal(&w, op, bytes);
	else if (op->kind != FS_OP_PAST_CHANGES || res->err != 0)
		check_markers(&w, bytes);
	if (res->has_attr)
		check_file(&w, res->attr.ino, ACCESS_STAT);
	if (res->has_attr && !fs_op_is_write(op->kind) &&
	    !(op->at != 0 && EXCUSED(RIGHTS_IN_THE_PAST)))
		check_limit(&w, &res->attr);
	if (res->err == 0)
		check_lists(&w, op->kind, res);
	check_grant(&granted, op, &reply->grant);
}

/* ---- reads that users rarely send ---- */

static void read_as_each_user(struct sim *s, const struct fs_op *op)
{
	const struct model_state *m = past_newest(&s->users->history);

	for (unsigned user = 0; user <= USER_READER; user++) {
		const struct viewer w = {s, user, fs_op_name(op->kind), m, m, .point = op->at};
		const struct fs_caller caller = {model_subject_id(user), true};
		struct fs_result res;

		rfs_check(store_read_as(s->newest, caller, op, &res, NULL) == 0);
		if (res.err != 0)
			continue;
		if (res.has_attr)
			check_file(&w, res.attr.ino, ACCESS_STAT);
		check_lists(&w, op->kind, &res);
	}
}

/* Read the files that had one of the paths in model_dirs at `point`, and have another path now. */
static void read_renamed_files(struct sim *s, uint64_t point)
{
	const struct model_state *then = past_state(&s->users->history, point);

	for (const struct model_name *n = then->names; n < then->names + then->n_names; n++) {
		const struct model_file now = model_file(past_newest(&s->users->history), n->ino);

		if (model_file(then, n->ino).place.is_exact && now.kind == MODEL_NAMED &&
		    !now.place.is_exact)
			read_as_each_user(
			        s, &(struct fs_op){FS_OP_GETATTR, .ino = n->ino, .at = point});
	}
}

void watch_rare_leaks(struct sim *s)
{
	const struct model_state *m = past_newest(&s->users->history);
	struct store_point p;

	/* A lock can exist longer than its file. */
	for (const struct sim_user *u = s->users->all; u < s->users->all + MODEL_USERS; u++)
		if (model_file(m, u->locked).kind == MODEL_NAMELESS)
			read_as_each_user(s, &(struct fs_op){FS_OP_LOCK_TEST, .ino = u->locked});
	if (m->rules.changed_at != store_applied(s->newest).index)
		return;
	for (size_t i = 0; store_get_point(s->newest, i, &p); i++)
		read_renamed_files(s, p.index);
}

/* ---- watch events ---- */

void watch_event_leaks(const struct sim_node *v, unsigned user, const struct wire_events *ev)
{
	const struct viewer w = view_now(v, user, "an event");

	if (ev->n > 0 && !replica_was_current(v->replica))
		sim_fail(v->sim, "node %u sends events to %s before it knows the present rights",
		         v->at + 1, model_subjects[user]);
	for (const struct wire_event *e = ev->events; e < ev->events + ev->n; e++) {
		if (e->path.len == 0)
			check_file(&w, e->ino, ACCESS_STAT);
		check_path(&w, e->path, ACCESS_STAT);
		check_path(&w, e->old_path, ACCESS_STAT);
	}
	v->sim->totals.events += ev->n;
}
