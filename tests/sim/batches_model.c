/* See batches_model.h. */
#include "batches_model.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include "../../src/base/mem.h"
#include "loads.h"
#include "mount_limits.h"
#include "tree_copy.h"
#include "watch_sessions.h"

constexpr uint64_t WRITE_MARK = 0x6863746162; /* no other load writes these bytes */
constexpr uint32_t WRITE_BYTES = 16;

const char *const batch_lock_paths[BATCH_LOCK_FILES] = {
        BATCHES_DIR "/lock", BATCHES_DIR "/lock-0", BATCHES_DIR "/lock-1", BATCHES_DIR "/lock-2"};

struct batch_change {
	size_t hold;            /* under which it began; 0: none */
	size_t removal;         /* the change that removes the name of this one */
	uint64_t truncated_ino; /* 0: it is no truncation */
	uint64_t position;      /* of its descriptor after an append; 0: it is no append */
	bool follows_refusal;   /* an earlier change under that lock was refused */
	bool is_applied, is_refused, is_undecided;
};

struct lock_file {
	uint64_t ino;
	uint64_t broken_us; /* when its locks were last broken */
	struct buf locks;   /* the result of LOCK_LIST after the latest entry */
};

struct batches_model {
	struct sim *sim;
	uint64_t data_ino;
	struct lock_file files[BATCH_LOCK_FILES];
	/* The first element of both arrays is unused. All holds before `first_open` are released. */
	struct batch_hold *holds;
	size_t n_holds, cap_holds, first_open;
	struct batch_change *changes;
	size_t n_changes, cap_changes;
};

static size_t add_hold(struct batches_model *m, struct batch_hold h)
{
	m->holds = mem_grow(m->holds, &m->cap_holds, m->n_holds + 1, sizeof(h));
	m->holds[m->n_holds] = h;
	return m->n_holds++;
}

static size_t add_change(struct batches_model *m, struct batch_change c)
{
	m->changes = mem_grow(m->changes, &m->cap_changes, m->n_changes + 1, sizeof(c));
	m->changes[m->n_changes] = c;
	return m->n_changes++;
}

struct batches_model *batches_model_new(struct sim *s)
{
	struct batches_model *m = mem_zalloc(sizeof(*m));

	m->sim = s;
	(void)add_hold(m, (struct batch_hold){.state = HOLD_RELEASED});
	(void)add_change(m, (struct batch_change){});
	return m;
}

void batches_model_free(struct batches_model *m)
{
	for (unsigned i = 0; i < BATCH_LOCK_FILES; i++)
		buf_free(&m->files[i].locks);
	free(m->holds);
	free(m->changes);
	free(m);
}

/* Returns the inode of `path`. If there is none, propose `creation`, and return 0. */
static uint64_t find_or_create(struct sim *s, const char *path, const struct fs_op *creation)
{
	const struct fs_result res =
	        tree_read(s, s->newest, &(struct fs_op){FS_OP_RESOLVE, .path = fs_str_of(path)});

	if (res.err == 0)
		return res.attr.ino;
	propose_at_leaders(s, creation);
	return 0;
}

bool batches_model_create(struct batches_model *m)
{
	const uint64_t top = m->sim->loads[LOAD_BATCHES].ino;
	struct fs_op op = {FS_OP_MKNOD, .create = {top, FS_STR(BATCH_DATA_DIR), S_IFDIR | 0755}};
	bool all_exist;

	if (m->data_ino == 0)
		m->data_ino = find_or_create(m->sim, BATCHES_DIR "/" BATCH_DATA_DIR, &op);
	all_exist = m->data_ino != 0;
	op.create.mode = S_IFREG | 0644;
	for (unsigned i = 0; i < BATCH_LOCK_FILES; i++) {
		op.create.name = fs_str_of(batch_lock_paths[i] + sizeof(BATCHES_DIR));
		if (m->files[i].ino == 0)
			m->files[i].ino = find_or_create(m->sim, batch_lock_paths[i], &op);
		all_exist &= m->files[i].ino != 0;
	}
	return all_exist;
}

uint64_t batches_model_lock_ino(const struct batches_model *m, unsigned file)
{
	return m->files[file].ino;
}

/* ---- the loss of a lock ---- */

static void lose_hold(struct batches_model *m, struct batch_hold *h, const char *cause)
{
	h->may_be_lost = true;
	if (h->loss != nullptr || h->state != HOLD_GRANTED)
		return;
	h->loss = cause;
	m->sim->totals.lost_batch_locks++;
	sim_trace(m->sim, "%s: lock %td is lost: %s", h->host->name, h - m->holds, cause);
}

static bool has_lost_as(const struct batches_model *m, const struct batch_hold *h, uint64_t owner)
{
	struct fs_lock l = {m->files[h->file].ino, .session = h->session, .owner = owner};

	if (h->kind == BATCH_DIRECTORY)
		l.ino = m->data_ino;
	if (h->kind == BATCH_FCNTL)
		l.flags |= FS_F_LOCK_BYTES;
	if (h->is_shared)
		l.flags |= FS_F_LOCK_SHARED;
	return watch_sessions_fate(m->sim, &l) == LOCK_IS_LOST;
}

static bool has_lost_with_session(const struct batches_model *m, const struct batch_hold *h)
{
	return has_lost_as(m, h, h->owner);
}

static bool is_of_same_mount(const struct batches_model *m, const struct batch_hold *h,
                             const struct fs_lock *l)
{
	return watch_sessions_heir(m->sim, l->session) == watch_sessions_heir(m->sim, h->session);
}

/* Get the next granted lock of the list that has the file and the kind of `h`. */
static bool next_similar_lock(const struct batches_model *m, const struct batch_hold *h,
                              struct reader *list, struct fs_lock *l)
{
	while (fs_lock_next(list, l) && l->ino == m->files[h->file].ino)
		if ((l->flags & FS_F_LOCK_WAIT) == 0 &&
		    ((l->flags & FS_F_LOCK_BYTES) != 0) == (h->kind == BATCH_FCNTL))
			return true;
	return false;
}

static struct reader list_locks(const struct batches_model *m, const struct batch_hold *h)
{
	return reader_of(m->files[h->file].locks.data, m->files[h->file].locks.len);
}

/* A lock with the owner 0 is a cover or a reservation. No program need have it. */
static void find_rivals(struct batches_model *m, struct batch_hold *h)
{
	struct reader list = list_locks(m, h);
	struct fs_lock l;

	while (next_similar_lock(m, h, &list, &l)) {
		if (is_of_same_mount(m, h, &l)) {
			if (h->kind == BATCH_FLOCK && (l.owner == 0 || l.owner == h->owner))
				h->is_reserved = l.owner == 0;
			continue;
		}
		h->may_be_lost |= h->is_reserved;
		if (h->is_shared && (l.flags & FS_F_LOCK_SHARED) != 0)
			continue;
		h->may_be_lost = true;
		if (l.owner != 0)
			lose_hold(m, h, "another session has got it");
	}
}

/* A break removes only the locks that are in the log. A mount may have granted this one itself. */
static void note_break(struct batches_model *m, struct batch_hold *h)
{
	struct reader list = list_locks(m, h);
	struct fs_lock l;

	h->may_be_lost = true;
	while (next_similar_lock(m, h, &list, &l)) {
		const bool covers_it = l.owner == 0 && h->kind == BATCH_FCNTL && !h->is_shared;

		if (is_of_same_mount(m, h, &l) && (l.owner == h->owner || covers_it))
			lose_hold(m, h, "it was broken");
	}
}

static void read_locks(struct batches_model *m, struct lock_file *f)
{
	const struct fs_op op = {FS_OP_LOCK_LIST, .ino = f->ino, .list.bytes_max = 4096};
	const struct fs_result res = tree_read(m->sim, m->sim->newest, &op);

	f->locks.len = 0;
	if (res.data_len > 0)
		buf_put(&f->locks, res.data, res.data_len);
}

static bool may_move_locks(const struct fs_op *op, uint64_t ino)
{
	return op->ino == ino || op->kind == FS_OP_LOCK_BREAK || op->kind == FS_OP_LOCK_RESERVE ||
	       op->kind == FS_OP_LOCK_CANCEL || op->kind == FS_OP_SESSION_OPEN ||
	       op->kind == FS_OP_SESSION_CLOSE || op->kind == FS_OP_SESSION_EXPIRE;
}

static void follow_locks(struct batches_model *m, const struct fs_op *op,
                         const struct fs_result *res)
{
	const bool is_break = op->kind == FS_OP_LOCK_BREAK && res->err == 0;
	struct batch_hold *const end = m->holds + m->n_holds;

	while (m->first_open < m->n_holds && m->holds[m->first_open].state == HOLD_RELEASED)
		m->first_open++;
	for (struct batch_hold *h = m->holds + m->first_open; is_break && h < end; h++)
		if (h->state != HOLD_RELEASED && h->kind != BATCH_DIRECTORY &&
		    res->attr.ino == m->files[h->file].ino)
			note_break(m, h);
	for (struct lock_file *f = m->files; f < m->files + BATCH_LOCK_FILES; f++) {
		if (is_break && res->attr.ino == f->ino)
			f->broken_us = m->sim->now_us;
		if (f->ino != 0 && may_move_locks(op, f->ino))
			read_locks(m, f);
	}
	for (struct batch_hold *h = m->holds + m->first_open; h < end; h++) {
		if (h->state == HOLD_ASKED || h->state == HOLD_RELEASED)
			continue;
		if (h->kind == BATCH_DIRECTORY) { /* the mount takes it later, in any session */
			h->may_be_lost |= has_lost_with_session(m, h);
			continue;
		}
		if (has_lost_with_session(m, h))
			lose_hold(m, h, "its session has expired");
		if (h->kind == BATCH_FCNTL) /* it may depend on a cover */
			h->may_be_lost |= has_lost_as(m, h, 0);
		find_rivals(m, h);
	}
}

static bool are_in_conflict(const struct batch_hold *a, const struct batch_hold *b)
{
	return a != b && a->kind == b->kind && a->file == b->file &&
	       !(a->is_shared && b->is_shared);
}

/* A change under `winner` has taken effect, so no conflicting lock can be valid. This needs no list of locks. */
static void overtake_holds(struct batches_model *m, const struct batch_hold *winner)
{
	for (struct batch_hold *h = m->holds + m->first_open; h < m->holds + m->n_holds; h++)
		if (h->state == HOLD_GRANTED && are_in_conflict(h, winner) &&
		    (h->kind != BATCH_DIRECTORY || h->has_changed))
			lose_hold(m, h, "another holder has made a change");
}

/* ---- changes that take effect ---- */

static size_t parse_name(const struct batches_model *m, struct fs_str name)
{
	size_t number = 0;

	for (size_t i = 0; i < name.len; i++)
		number = 10 * number + (size_t)(name.p[i] - '0');
	if (number >= m->n_changes)
		sim_fail(m->sim, "no batch has used the name \"%.*s\"", (int)name.len, name.p);
	return number;
}

static size_t find_truncation(const struct batches_model *m, uint64_t ino)
{
	size_t number = m->n_changes - 1;

	while (number > 0 && m->changes[number].truncated_ino != ino)
		number--;
	return number;
}

/* Returns the number of the change that `op` makes, or 0 if it belongs to no batch. */
static size_t find_change(const struct batches_model *m, const struct fs_op *op)
{
	const uint8_t *data = op->write.data;

	if (op->kind == FS_OP_WRITE && op->write.data_len == WRITE_BYTES &&
	    get_le64(data) == WRITE_MARK)
		return get_le64(data + 8);
	if (op->kind == FS_OP_WRITE || op->kind == FS_OP_SETATTR)
		return find_truncation(m, op->ino);
	if (op->kind == FS_OP_MKNOD && op->create.parent == m->data_ino)
		return parse_name(m, op->create.name);
	if (op->kind == FS_OP_RENAME && op->entry.parent == m->data_ino)
		return parse_name(m, op->entry.new_name);
	if ((op->kind == FS_OP_UNLINK || op->kind == FS_OP_RMDIR) &&
	    op->entry.parent == m->data_ino)
		return m->changes[parse_name(m, op->entry.name)].removal;
	return 0;
}

/* With the old version, the nodes refuse only the changes of a session that has expired. */
static bool may_pass_old_nodes(const struct batches_model *m, const struct batch_change *c,
                               const struct store_cmd *cmd)
{
	const struct batch_hold *h = &m->holds[c->hold];
	const bool was_broken_or_overtaken =
	        cmd->session == h->session || !has_lost_with_session(m, h);

	return h->has_old_version && h->kind != BATCH_DIRECTORY && !c->follows_refusal &&
	       was_broken_or_overtaken && EXCUSED(OLD_PROTOCOL_FENCES_LATE);
}

static void check_append(struct batches_model *m, const struct batch_change *c, uint64_t size)
{
	const struct batch_hold *own = &m->holds[c->hold];

	if (own->may_be_lost || own->state != HOLD_GRANTED || c->is_undecided) {
		for (struct batch_hold *h = m->holds + m->first_open; h < m->holds + m->n_holds;
		     h++)
			h->may_miss_append = true;
		return;
	}
	if (own->may_miss_append)
		return;
	m->sim->totals.locked_appends++;
	if (c->position != size)
		sim_fail(m->sim,
		         "%s: an append under a lock ends at %llu, but its position is %llu",
		         own->host->name, ull(size), ull(c->position));
}

static void check_change(struct batches_model *m, size_t number, const struct store_cmd *cmd,
                         const struct fs_result *res)
{
	struct batch_change *c = &m->changes[number];
	struct batch_hold *h = &m->holds[c->hold];

	if (c->is_refused || (c->is_applied && c->truncated_ino == 0))
		sim_fail(m->sim, "change %zu of a batch takes effect %s", number,
		         c->is_refused ? "after ESTALE" : "twice");
	c->is_applied = true;
	if (h->loss != nullptr && !may_pass_old_nodes(m, c, cmd))
		sim_fail(m->sim, "%s: change %zu (%s) takes effect, although its lock is lost: %s",
		         h->host->name, number, fs_op_name(cmd->op->kind), h->loss);
	if (c->position != 0)
		check_append(m, c, res->attr.size);
	if (h->loss != nullptr || h->state != HOLD_GRANTED)
		return;
	h->has_changed = true;
	if (h->kind == BATCH_DIRECTORY)
		h->session = cmd->session;
	m->sim->totals.changes_after_resume += cmd->session != h->session;
	if (!(h->has_old_version && h->may_be_lost))
		overtake_holds(m, h);
}

void batches_model_follow(struct batches_model *m, const struct store_cmd *cmd,
                          const struct fs_result *res)
{
	const size_t number = res->err == 0 && m->data_ino != 0 ? find_change(m, cmd->op) : 0;

	if (number != 0)
		check_change(m, number, cmd, res);
	follow_locks(m, cmd->op, res);
}

/* ---- the beginning of a call ---- */

bool batch_has_lock(const struct batches_model *m, const struct batch_watch *w)
{
	return m->holds[w->hold].state == HOLD_GRANTED;
}

static void begin_conversion(struct batch_hold *h, const struct syscall *call)
{
	/* Linux releases a flock(2) lock before it upgrades it. */
	if (h->kind == BATCH_FLOCK && h->is_shared && call->flags == F_WRLCK && !h->was_refused)
		h->state = HOLD_UPGRADING;
	h->is_shared |= call->flags == F_RDLCK;
}

void batch_begin_lock(struct batches_model *m, struct batch_watch *w, const struct process *p,
                      enum batch_lock kind, unsigned file)
{
	struct batch_hold h = {p->kernel->host, kind, file, .state = HOLD_ASKED};

	if (batch_has_lock(m, w)) {
		begin_conversion(&m->holds[w->hold], &p->call);
		return;
	}
	h.owner = kind == BATCH_FCNTL ? process_lock_owner(p) : p->fds[p->call.fd]->id;
	h.session = client_session(h.host->client);
	h.has_old_version = watch_sessions_lack_fences(m->sim);
	w->hold = add_hold(m, h);
}

void batch_begin_release(struct batches_model *m, const struct batch_watch *w)
{
	m->holds[w->hold].state = HOLD_RELEASED;
	m->holds[w->hold].released_us = m->sim->now_us;
}

static struct batch_change *begin_change(struct batches_model *m, struct batch_watch *w)
{
	const size_t hold = batch_has_lock(m, w) ? w->hold : 0;

	w->change = add_change(
	        m, (struct batch_change){hold, .follows_refusal = m->holds[hold].was_refused});
	return &m->changes[w->change];
}

uint64_t batch_begin_naming(struct batches_model *m, struct batch_watch *w)
{
	(void)begin_change(m, w);
	return w->change;
}

void batch_begin_removal(struct batches_model *m, struct batch_watch *w, uint64_t name)
{
	(void)begin_change(m, w);
	m->changes[name].removal = w->change;
}

void batch_begin_truncation(struct batches_model *m, struct batch_watch *w, uint64_t ino)
{
	begin_change(m, w)->truncated_ino = ino;
	w->may_truncate_late = batch_has_lock(m, w);
}

void batch_begin_write(struct batches_model *m, struct batch_watch *w, struct process *p)
{
	struct batch_change *c = begin_change(m, w);

	p->call.size = WRITE_BYTES;
	put_le64(p->call.bytes, WRITE_MARK);
	put_le64(p->call.bytes + 8, w->change);
	if (p->fds[p->call.fd]->ino == p->kernel->appended.ino)
		c->position = p->kernel->appended.size + WRITE_BYTES;
}

/* ---- the end of a call ---- */

static void end_lock(struct batches_model *m, struct batch_watch *w, const struct process *p)
{
	struct batch_hold *h = &m->holds[w->hold];

	if (p->call.result != 0) {
		if (h->state != HOLD_GRANTED)
			h->state = HOLD_RELEASED;
		/* As in Linux, a flock(2) lock need not survive a conversion that fails. */
		h->may_be_lost |= h->kind == BATCH_FLOCK;
		return;
	}
	if (h->state == HOLD_UPGRADING) { /* the earlier changes keep the fate of the old lock */
		h->state = HOLD_RELEASED;
		w->hold = add_hold(m, *h);
		h = &m->holds[w->hold];
		h->loss = nullptr;
	}
	h->state = HOLD_GRANTED;
	h->is_shared = p->call.flags == F_RDLCK;
	/* The grant may come from the session in which the call began, and arrive only after its end. */
	h->may_be_lost |= has_lost_with_session(m, h);
	if (h->loss == nullptr)
		h->session = client_session(h->host->client);
}

static void end_change(struct batches_model *m, size_t number, const struct process *p)
{
	struct batch_change *c = &m->changes[number];
	const int result = p->call.result;

	c->is_undecided = result < 0;
	if (c->position != 0 && result < 0)
		m->holds[c->hold].may_miss_append = true;
	if (c->truncated_ino != 0) /* it may be delayed, or needless */
		return;
	c->is_refused = result == -ESTALE && !c->is_applied;
	/* After creat(2), the mount may refuse to open the new file. */
	if (c->is_applied ? result == -ESTALE && p->call.kind != SYSCALL_OPEN : result >= 0)
		sim_fail(m->sim, "%s: change %zu of a batch returns %d, but has %s",
		         p->kernel->host->name, number, result,
		         c->is_applied ? "taken effect" : "not taken effect");
}

static void check_refusal(struct batches_model *m, const struct batch_watch *w,
                          const struct process *p)
{
	struct batch_hold *h = &m->holds[w->hold];
	const bool ends_truncation = p->call.kind == SYSCALL_CLOSE && w->may_truncate_late;

	/* The mount may have taken the lock of a directory in a session that the model has not seen. */
	if (h->kind == BATCH_DIRECTORY && !h->has_changed)
		h->may_be_lost |= h->session != client_session(h->host->client);
	/* The lock can be lost while its release is under way. */
	if (ends_truncation && h->state == HOLD_RELEASED)
		h->may_be_lost |=
		        has_lost_as(m, h, 0) || m->files[h->file].broken_us >= h->released_us;
	if (!h->may_be_lost || (h->state == HOLD_RELEASED && !ends_truncation))
		sim_fail(m->sim, "%s: process %d gets ESTALE, but has lost no lock",
		         p->kernel->host->name, p->pid);
	m->sim->totals.fenced_calls++;
	lose_hold(m, h, "its holder has got ESTALE");
	h->was_refused |= p->call.kind != SYSCALL_READ; /* a refused read marks no lock */
}

static bool is_conflict(const struct batch_hold *h, const struct syscall *call)
{
	if (call->result == -ENOLCK && h->kind == BATCH_DIRECTORY)
		return h->state == HOLD_GRANTED && EXCUSED(CONFLICTS_ARE_NOT_PREDICTED);
	if (!syscall_locks(call) || call->flags == F_UNLCK)
		return false;
	/* The lock was granted and broken while the mount had no connection. */
	if (call->result == -ENOLCK)
		return call->waits && h->may_be_lost && EXCUSED(BREAK_MAY_HIT_LOCK_CALL);
	return call->result == -EAGAIN && !call->waits && EXCUSED(CONFLICTS_ARE_NOT_PREDICTED);
}

void batch_end_call(struct batches_model *m, struct batch_watch *w, const struct process *p)
{
	const struct syscall *call = &p->call;

	if (call->result == -ESTALE)
		check_refusal(m, w, p);
	else if (!is_conflict(&m->holds[w->hold], call))
		mount_check_syscall(p);
	m->sim->totals.refused_directory_locks +=
	        call->result == -ENOLCK && m->holds[w->hold].kind == BATCH_DIRECTORY;
	if (syscall_locks(call) && call->flags != F_UNLCK)
		end_lock(m, w, p);
	if (w->change != 0)
		end_change(m, w->change, p);
	w->change = 0;
}
