/* Follows the suspended sessions in the reference store, and checks which locks their heirs get. */
#include "watch_sessions.h"

#include <stdlib.h>
#include "../../src/base/check.h"
#include "../../src/base/hash.h"
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "../../src/model/object.h"
#include "loads.h"
#include "node.h"
#include "tree_copy.h"

#define LOCK_FORM     (FS_F_LOCK_BYTES | FS_F_LOCK_SHARED)
#define KEEP_FILES_US 50000000u

struct lock_set {
	struct fs_lock *at;
	size_t n, cap;
};

/* A session that is not open any more. */
struct past_session {
	uint64_t id, heir;
	raft_index suspended_at;
	bool is_of_mount;
	bool has_ended;         /* without an heir */
	struct lock_set own;    /* its suspended locks */
	struct lock_set rivals; /* those that other sessions have held during the suspension */
	struct buf spoiled;     /* the inodes of which it loses all locks */
	struct buf broken;      /* the inodes whose locks a break has removed from `own` */
	UT_hash_handle hh;
};

struct sessions_watch {
	struct past_session *by_id;
	struct lock_set held;      /* by all open sessions */
	struct buf locked, mapped; /* the inodes that were ever locked, or mapped under a lock */
	struct buf unfenced;       /* see watch_sessions_had_unfenced_break() */
};

/* ---- sets of inodes and locks ---- */

static bool has_inode(const struct buf *set, uint64_t ino)
{
	for (size_t at = 0; at < set->len; at += sizeof(ino))
		if (get_le64(set->data + at) == ino)
			return true;
	return false;
}

static void add_inode(struct buf *set, uint64_t ino)
{
	if (!has_inode(set, ino))
		buf_put_u64(set, ino);
}

static bool has_lock(const struct lock_set *set, const struct fs_lock *l)
{
	for (size_t i = 0; i < set->n; i++)
		if (set->at[i].ino == l->ino && set->at[i].owner == l->owner &&
		    set->at[i].offset == l->offset && set->at[i].size == l->size &&
		    ((set->at[i].flags ^ l->flags) & LOCK_FORM) == 0)
			return true;
	return false;
}

static void append_lock(struct lock_set *set, const struct fs_lock *l)
{
	set->at = mem_grow(set->at, &set->cap, set->n + 1, sizeof(*l));
	set->at[set->n++] = *l;
}

/* Returns whether the set had a lock of that inode. */
static bool remove_locks_of(struct lock_set *set, uint64_t ino)
{
	const size_t n_before = set->n;

	for (size_t i = set->n; i-- > 0;)
		if (set->at[i].ino == ino)
			set->at[i] = set->at[--set->n];
	return set->n < n_before;
}

static void read_held_locks(struct lock_set *set, const struct fs_result *list)
{
	struct reader r = reader_of(list->data, list->data_len);
	struct fs_lock l;

	set->n = 0;
	while (fs_lock_next(&r, &l))
		if ((l.flags & FS_F_LOCK_WAIT) == 0)
			append_lock(set, &l);
}

static uint64_t end_of(const struct fs_lock *l)
{
	return l->size == 0 ? UINT64_MAX : l->offset + l->size;
}

/* Like the nodes, merge `l` with the neighbouring locks of its owner. */
static void merge_lock(struct lock_set *set, struct fs_lock l)
{
	for (size_t i = set->n; i-- > 0;) {
		const struct fs_lock *old = &set->at[i];
		const uint64_t end = max_u64(end_of(old), end_of(&l));

		if (old->ino != l.ino || old->owner != l.owner ||
		    ((old->flags ^ l.flags) & LOCK_FORM) != 0 || end_of(old) < l.offset ||
		    end_of(&l) < old->offset)
			continue;
		l.offset = min_u64(l.offset, old->offset);
		l.size = end == UINT64_MAX ? 0 : end - l.offset;
		set->at[i] = set->at[--set->n];
	}
	append_lock(set, &l);
}

static bool are_in_conflict(const struct fs_lock *a, const struct fs_lock *b)
{
	return a->ino == b->ino && ((a->flags ^ b->flags) & FS_F_LOCK_BYTES) == 0 &&
	       (a->flags & b->flags & FS_F_LOCK_SHARED) == 0 && a->offset < end_of(b) &&
	       b->offset < end_of(a);
}

/* ---- the fate of a lock ---- */

static struct past_session *find_session(const struct sim *s, uint64_t id)
{
	struct past_session *p;

	HASH_FIND(hh, s->sessions->by_id, &id, sizeof(id), p);
	return p;
}

static bool awaits_heir(const struct past_session *p)
{
	return p != NULL && p->heir == 0 && !p->has_ended;
}

bool watch_sessions_lack_fences(const struct sim *s)
{
	return store_version(s->newest) < FS_VERSION_2_0;
}

bool watch_sessions_had_unfenced_break(const struct sim *s, uint64_t ino)
{
	return has_inode(&s->sessions->unfenced, ino);
}

/* Whether an heir cannot get the locks of this file, even if no other session has asked for them. */
static bool is_spoiled(struct sim *s, uint64_t ino, raft_index since)
{
	struct fs_result res;

	rfs_check(store_read(s->newest, &(struct fs_op){FS_OP_GETATTR, .ino = ino}, &res, NULL) ==
	          0);
	return res.err != 0 || (watch_sessions_lack_fences(s) && res.attr.version >= since);
}

static bool is_contested(const struct past_session *p, const struct fs_lock *l)
{
	for (size_t i = 0; i < p->rivals.n; i++)
		if (are_in_conflict(&p->rivals.at[i], l))
			return true;
	return has_inode(&p->spoiled, l->ino);
}

static bool loses_file(const struct past_session *p, uint64_t ino)
{
	for (size_t i = 0; i < p->own.n; i++)
		if (p->own.at[i].ino == ino && is_contested(p, &p->own.at[i]))
			return true;
	return false;
}

static bool loses_lock(const struct past_session *p, const struct fs_lock *l)
{
	for (const struct fs_lock *own = p->own.at; own < p->own.at + p->own.n; own++)
		if (own->ino == l->ino && own->owner == l->owner &&
		    ((own->flags ^ l->flags) & FS_F_LOCK_BYTES) == 0 && is_contested(p, own))
			return true;
	return false;
}

/* A session that has mapped a file keeps out all other byte-range locks. mappers.c checks that. */
static bool has_rival_for_mapping(const struct sim *s, const struct past_session *p, uint64_t ino)
{
	for (size_t i = 0; i < p->rivals.n; i++)
		if (p->rivals.at[i].ino == ino)
			return has_inode(&s->sessions->mapped, ino);
	return false;
}

enum lock_fate watch_sessions_fate(struct sim *s, const struct fs_lock *l)
{
	for (const struct past_session *p = find_session(s, l->session); p != NULL;
	     p = find_session(s, p->heir)) {
		if (p->has_ended || has_inode(&p->broken, l->ino) || is_contested(p, l) ||
		    (l->owner != 0 ? loses_lock(p, l) : loses_file(p, l->ino)))
			return LOCK_IS_LOST;
		if (p->heir == 0)
			return LOCK_IS_SUSPENDED;
	}
	return LOCK_IS_SAFE;
}

bool watch_sessions_is_open(const struct sim *s, uint64_t session)
{
	return find_session(s, session) == NULL;
}

bool watch_sessions_has_ended(const struct sim *s, uint64_t session)
{
	const struct past_session *p = find_session(s, session);

	return p != NULL && p->has_ended;
}

/* Returns the time in which KEEP_FILES_US pass on the slowest clock of a leader. */
static uint64_t stretch_keep_files_us(const struct sim *s)
{
	unsigned rate = 1000;

	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (node_leads(v) && v->clock.rate < rate && EXCUSED(NODES_USE_OWN_CLOCKS))
			rate = v->clock.rate;
	return KEEP_FILES_US * 1000ull / rate;
}

uint64_t watch_sessions_keep_files_us(const struct sim *s)
{
	for (const struct past_session *p = s->sessions->by_id; p != NULL; p = p->hh.next)
		if (awaits_heir(p) && p->is_of_mount)
			return stretch_keep_files_us(s);
	return 0;
}

uint64_t watch_sessions_heir(const struct sim *s, uint64_t session)
{
	const struct past_session *p;

	while ((p = find_session(s, session)) != NULL && p->heir != 0)
		session = p->heir;
	return session;
}

/* ---- the life of a session ---- */

static struct past_session *add_session(struct sim *s, uint64_t id)
{
	struct past_session *p = mem_zalloc(sizeof(*p));

	p->id = id;
	p->suspended_at = store_applied(s->newest).index;
	HASH_ADD(hh, s->sessions->by_id, id, sizeof(p->id), p);
	return p;
}

static void end_session(struct sim *s, uint64_t id)
{
	struct past_session *p = find_session(s, id);

	if (p == NULL)
		p = add_session(s, id);
	p->has_ended = p->heir == 0;
}

/* See FS_OP_LOCK_RESERVE. The flock(2) locks of all clients that resume have an owner. */
static bool is_reservation(const struct fs_lock *l)
{
	return l->owner == 0 && (l->flags & FS_F_LOCK_BYTES) == 0;
}

/* See FS_F_COVER. It is not inherited, but the locks under it are lost if it is contested. */
static bool is_cover(const struct fs_lock *l)
{
	return l->owner == 0 && (l->flags & FS_F_LOCK_BYTES) != 0;
}

static void suspend_session(struct sim *s, uint64_t id, bool is_of_mount)
{
	const struct lock_set *held = &s->sessions->held;
	struct past_session *p;

	if (find_session(s, id) != NULL)
		return;
	p = add_session(s, id);
	p->is_of_mount = is_of_mount;
	for (size_t i = 0; i < held->n; i++)
		if (held->at[i].session == id && !is_reservation(&held->at[i]))
			append_lock(&p->own, &held->at[i]);
}

static void check_inherited(struct sim *s, const struct past_session *p, const struct lock_set *got)
{
	for (size_t i = 0; i < got->n; i++)
		if (!has_lock(&p->own, &got->at[i]) || is_cover(&got->at[i]) ||
		    loses_lock(p, &got->at[i]))
			sim_fail(s,
			         "the heir of session %llu gets a lock of inode %llu that it has "
			         "lost",
			         ull(p->id), ull(got->at[i].ino));
	for (size_t i = 0; i < p->own.n; i++) {
		const struct fs_lock *l = &p->own.at[i];

		if (!has_lock(got, l) && !is_cover(l) && !loses_lock(p, l) &&
		    !has_rival_for_mapping(s, p, l->ino))
			sim_fail(s,
			         "session %llu loses a lock of inode %llu that nobody has wanted",
			         ull(p->id), ull(l->ino));
	}
	s->totals.locks_inherited += got->n;
	s->totals.locks_contested += p->own.n - got->n;
}

static void resume_session(struct sim *s, struct past_session *p, const struct fs_result *res)
{
	const struct buf *locked = &s->sessions->locked;
	struct lock_set got = {0};

	read_held_locks(&got, res);
	for (size_t at = 0; at < locked->len; at += sizeof(uint64_t))
		if (is_spoiled(s, get_le64(locked->data + at), p->suspended_at))
			add_inode(&p->spoiled, get_le64(locked->data + at));
	p->heir = res->value;
	sim_trace(s, "session %llu inherits %zu of the %zu locks of session %llu", ull(p->heir),
	          got.n, p->own.n, ull(p->id));
	check_inherited(s, p, &got);
	free(got.at);
}

static void open_session(struct sim *s, const struct fs_op *op, const struct fs_result *res)
{
	struct past_session *p = find_session(s, op->lock_session);

	if ((op->flags & FS_F_SUSPEND) != 0 && awaits_heir(p))
		resume_session(s, p, res);
}

/* ---- locks ---- */

static void note_lock(struct sim *s, const struct store_cmd *cmd)
{
	const struct fs_op *op = cmd->op;
	struct past_session *p = find_session(s, cmd->session);

	add_inode(&s->sessions->locked, op->ino);
	if (op->kind == FS_OP_LOCK_MAP || (op->flags & FS_F_MAPPED) != 0)
		add_inode(&s->sessions->mapped, op->ino);
	if (p == NULL)
		return;
	if (!object_op_is_claim(op))
		sim_fail(s, "session %llu gets a lock, although it is not open", ull(p->id));
	merge_lock(&p->own,
	           (struct fs_lock){op->ino, .owner = op->lock_owner, .offset = op->lock.offset,
	                            .size = op->lock.size, .flags = op->flags & LOCK_FORM});
}

/* A break removes the locks that are in the log. It does not affect a lock that a mount claims later. */
static void note_break(struct sim *s, uint64_t ino, uint64_t n_removed)
{
	if (n_removed > 0 && watch_sessions_lack_fences(s))
		add_inode(&s->sessions->unfenced, ino);
	for (struct past_session *p = s->sessions->by_id; p != NULL; p = p->hh.next)
		if (awaits_heir(p) && remove_locks_of(&p->own, ino))
			add_inode(&p->broken, ino);
}

static void add_rival(const struct sim *s, struct past_session *p, const struct fs_lock *l)
{
	append_lock(&p->rivals, l);
	if (watch_sessions_lack_fences(s) && loses_file(p, l->ino))
		add_inode(&p->spoiled, l->ino);
}

static void note_rivals(struct sim *s)
{
	const struct fs_op op = {FS_OP_LOCK_LIST, .list.bytes_max = FS_READ_BYTES_MAX};
	const struct fs_result list = tree_read(s, s->newest, &op);
	struct lock_set *held = &s->sessions->held;

	read_held_locks(held, &list);
	for (size_t i = 0; i < held->n; i++) {
		if (find_session(s, held->at[i].session) != NULL)
			sim_fail(s, "session %llu holds a lock, although it is not open",
			         ull(held->at[i].session));
		for (struct past_session *p = s->sessions->by_id; p != NULL; p = p->hh.next)
			if (awaits_heir(p) && !has_lock(&p->rivals, &held->at[i]))
				add_rival(s, p, &held->at[i]);
	}
}

static bool may_move_locks(enum fs_op_kind kind)
{
	return kind == FS_OP_LOCK || kind == FS_OP_UNLOCK || kind == FS_OP_LOCK_CANCEL ||
	       kind == FS_OP_LOCK_BREAK || kind == FS_OP_LOCK_RESERVE ||
	       kind == FS_OP_SESSION_OPEN || kind == FS_OP_SESSION_CLOSE ||
	       kind == FS_OP_SESSION_EXPIRE;
}

static void follow_command(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res)
{
	const struct fs_op *op = cmd->op;

	if (op->kind == FS_OP_LOCK || op->kind == FS_OP_LOCK_MAP)
		note_lock(s, cmd);
	else if (op->kind == FS_OP_LOCK_BREAK)
		note_break(s, res->attr.ino, res->value);
	else if (op->kind == FS_OP_SESSION_OPEN)
		open_session(s, op, res);
	else if (op->kind == FS_OP_SESSION_CLOSE)
		end_session(s, cmd->session);
	else if (op->kind == FS_OP_SESSION_EXPIRE && (op->flags & FS_F_SUSPEND) != 0)
		suspend_session(s, op->session, (op->flags & FS_F_TMPFILE) != 0);
	else if (op->kind == FS_OP_SESSION_EXPIRE)
		end_session(s, op->session);
}

void watch_sessions_applied(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res)
{
	if (!load_is_new_command(s, cmd, res))
		return;
	if (res->err == 0 || res->err == RFS_EWAITING)
		follow_command(s, cmd, res);
	if (!may_move_locks(cmd->op->kind) || s->sessions->locked.len == 0)
		return;
	note_rivals(s);
}

struct sessions_watch *watch_sessions_new(void)
{
	return mem_zalloc(sizeof(struct sessions_watch));
}

void watch_sessions_free(struct sessions_watch *w)
{
	struct past_session *p = w->by_id, *next;

	HASH_CLEAR(hh, w->by_id);
	for (; p != NULL; p = next) {
		next = p->hh.next;
		free(p->own.at);
		free(p->rivals.at);
		buf_free(&p->spoiled);
		buf_free(&p->broken);
		free(p);
	}
	free(w->held.at);
	buf_free(&w->locked);
	buf_free(&w->mapped);
	buf_free(&w->unfenced);
	free(w);
}
