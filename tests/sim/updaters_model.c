/* Compares what the updaters read and write with the reference store. */
#include "updaters_model.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "mount_limits.h"
#include "tree_copy.h"
#include "watch_sessions.h"

#define VALUE_BYTES  8u
#define FIRST_VALUE  1u       /* of each file */
#define WAITED_US    1002000u /* a second, as a clock with milliseconds measures it */
#define BASE_KEPT_US 9998000u /* ten seconds, likewise */

const char *const updated_paths[UPDATED_FILES] = {UPDATERS_DIR "/count", UPDATERS_DIR "/replaced",
                                                  UPDATERS_DIR "/flocked", UPDATERS_DIR "/ranged",
                                                  UPDATERS_DIR "/log"};

/* The times are on the clock of `host`. */
struct value {
	const struct sim_host *host;
	enum updated_file file;
	uint64_t base;       /* the value from which it was computed */
	raft_index shown_at; /* the entry that made it the contents of its file; 0: none */
	bool is_written, is_refused;
	uint64_t n_breaks; /* of its file, when its program began */

	bool has_stale_base;
	uint64_t quorum_us;  /* when the outage of that read has ended; 0: it lasts */
	raft_index known_at; /* the mount can know of the other hosts' changes up to this entry */

	uint64_t ino, began_us; /* of its write(2) */
	bool awaits_log; /* its file had a name then, and the write has not reached the log yet */
	bool has_lost_name; /* while it waited */
};

struct updated {
	uint64_t ino, value;
	uint64_t n_breaks;
};

struct updaters_model {
	struct sim *sim;
	struct updated files[UPDATED_FILES];
	struct value *values; /* by their number */
	size_t n_values, cap_values;
	size_t first_stale; /* all values before this one have a current base, or a `quorum_us` */
};

static uint64_t add_value(struct updaters_model *m, struct value v)
{
	m->values = mem_grow(m->values, &m->cap_values, m->n_values + 1, sizeof(v));
	m->values[m->n_values] = v;
	return m->n_values++;
}

struct updaters_model *updaters_model_new(struct sim *s)
{
	struct updaters_model *m = mem_zalloc(sizeof(*m));

	m->sim = s;
	(void)add_value(m, (struct value){0});
	(void)add_value(m, (struct value){.shown_at = 1, .is_written = true});
	return m;
}

void updaters_model_free(struct updaters_model *m)
{
	free(m->values);
	free(m);
}

bool updaters_model_create(struct updaters_model *m)
{
	uint8_t bytes[VALUE_BYTES];
	bool all_exist = true;

	put_le64(bytes, FIRST_VALUE);
	for (unsigned i = 0; i < UPDATED_FILES; i++) {
		if (m->files[i].ino != 0)
			continue;
		all_exist = false;
		propose_at_leaders(m->sim, &(struct fs_op){FS_OP_PUT, FS_F_IF_VERSION,
		                                           .put = {fs_str_of(updated_paths[i]),
		                                                   bytes, sizeof(bytes)}});
	}
	return all_exist;
}

/* ---- the reference store ---- */

static raft_index last_index(const struct updaters_model *m)
{
	return store_applied(m->sim->newest).index;
}

static struct fs_attr read_attr(const struct updaters_model *m, struct fs_op op)
{
	const struct fs_result res = tree_read(m->sim, m->sim->newest, &op);

	return res.err == 0 ? res.attr : (struct fs_attr){0};
}

static bool has_name(const struct updaters_model *m, uint64_t ino)
{
	return read_attr(m, (struct fs_op){FS_OP_GETATTR, .ino = ino}).nlink > 0;
}

static uint64_t parse_value(const struct updaters_model *m, const void *bytes, size_t len)
{
	const uint64_t number = len == VALUE_BYTES ? get_le64(bytes) : 0;

	if (number == 0 || number >= m->n_values)
		sim_fail(m->sim, "a file of the updaters has %zu bytes that nobody has written",
		         len);
	return number;
}

static uint64_t read_value(const struct updaters_model *m, uint64_t ino, uint64_t offset)
{
	const struct fs_op op = {FS_OP_READ, .ino = ino, .range = {offset, SYSCALL_BYTES_MAX}};
	const struct fs_result res = tree_read(m->sim, m->sim->newest, &op);

	return parse_value(m, res.data, res.data_len);
}

/* Whether the file got a value after the entry `after` and up to `until`, from any host but `except`. */
static bool has_changed(const struct updaters_model *m, enum updated_file file,
                        const struct sim_host *except, raft_index after, raft_index until)
{
	for (const struct value *v = m->values + FIRST_VALUE + 1; v < m->values + m->n_values; v++)
		if (v->file == file && v->host != except && v->shown_at > after &&
		    v->shown_at <= until)
			return true;
	return false;
}

/* ---- log entries ---- */

static bool is_locked(enum updated_file file)
{
	return file == UPDATED_UNDER_FLOCK || file == UPDATED_UNDER_FCNTL;
}

static void check_update(struct updaters_model *m, enum updated_file file, uint64_t number)
{
	struct value *v = &m->values[number];

	sim_trace(m->sim, "%s gets the value %llu, which was computed from %llu",
	          updated_paths[file], ull(number), ull(v->base));
	if (is_locked(file) && v->base != m->files[file].value &&
	    !(file == UPDATED_UNDER_FCNTL && v->n_breaks != m->files[file].n_breaks &&
	      EXCUSED(BREAK_MAY_HIT_LOCK_CALL)))
		sim_fail(m->sim,
		         "%s: its update under a lock replaces the value %llu, but has read %llu",
		         v->host->name, ull(m->files[file].value), ull(v->base));
	if (v->has_stale_base &&
	    has_changed(m, file, v->host, m->values[v->base].shown_at,
	                v->quorum_us != 0 ? v->known_at : last_index(m)) &&
	    !(v->quorum_us != 0 && host_now_us(v->host) - v->quorum_us >= BASE_KEPT_US &&
	      EXCUSED(STALE_READ_IS_OLD)))
		sim_fail(m->sim, "%s: an update from a stale read of %s overwrites another host's",
		         v->host->name, updated_paths[file]);
	m->sim->totals.stale_updates += v->has_stale_base;
	v->shown_at = last_index(m);
}

static void follow_file(struct updaters_model *m, enum updated_file file)
{
	const struct fs_op resolve = {FS_OP_RESOLVE, .path = fs_str_of(updated_paths[file])};
	struct updated *f = &m->files[file];
	uint64_t number;

	f->ino = read_attr(m, resolve).ino;
	if (f->ino == 0 || file == UPDATED_LOG)
		return;
	number = read_value(m, f->ino, 0);
	if (number != f->value && number != FIRST_VALUE)
		check_update(m, file, number);
	f->value = number;
}

static void follow_write(struct updaters_model *m, const struct fs_op *op,
                         const struct fs_result *res)
{
	const uint64_t number = parse_value(m, op->write.data, op->write.data_len);
	struct value *v = &m->values[number];

	if (v->awaits_log)
		v->has_lost_name =
		        host_now_us(v->host) - v->began_us >= WAITED_US && !has_name(m, op->ino);
	v->awaits_log = false;
	if (res->err != 0)
		return;
	if (v->is_written || v->is_refused)
		sim_fail(m->sim, "%s: its value %llu is written %s", v->host->name, ull(number),
		         v->is_written ? "twice" : "after the call has failed");
	if (v->has_lost_name)
		sim_fail(m->sim,
		         "%s: a write that has waited goes to a file that has lost its name",
		         v->host->name);
	if (v->file == UPDATED_LOG &&
	    read_value(m, op->ino, res->attr.size - VALUE_BYTES) != number)
		sim_fail(m->sim, "%s: its value %llu is not appended", v->host->name, ull(number));
	v->is_written = true;
}

static bool is_of_updater(const struct updaters_model *m, const struct fs_op *op)
{
	const uint64_t number = op->write.data_len == VALUE_BYTES ? get_le64(op->write.data) : 0;

	return number > FIRST_VALUE && number < m->n_values && m->values[number].ino == op->ino;
}

void updaters_model_follow(struct updaters_model *m, const struct store_cmd *cmd,
                           const struct fs_result *res)
{
	const enum fs_op_kind kind = cmd->op->kind;

	if (kind == FS_OP_WRITE && is_of_updater(m, cmd->op))
		follow_write(m, cmd->op, res);
	for (enum updated_file file = 0; file < UPDATED_FILES && res->err == 0; file++) {
		struct updated *f = &m->files[file];

		f->n_breaks += kind == FS_OP_LOCK_BREAK && res->attr.ino == f->ino;
		if (f->ino == 0 || kind == FS_OP_RENAME || cmd->op->ino == f->ino)
			follow_file(m, file);
	}
}

void updaters_model_note_quorum(struct updaters_model *m, const struct sim_host *h)
{
	for (struct value *v = m->values + m->first_stale; v < m->values + m->n_values; v++) {
		if (v->host == h && v->has_stale_base && v->quorum_us == 0) {
			v->quorum_us = host_now_us(h);
			v->known_at = last_index(m);
		}
		if (v == m->values + m->first_stale && (!v->has_stale_base || v->quorum_us != 0))
			m->first_stale++;
	}
}

/* ---- system calls ---- */

void update_note_quorum(const struct updaters_model *m, struct update *u)
{
	if (u->has_stale_name && u->name_known_at == 0)
		u->name_known_at = last_index(m);
}

void update_begin(struct updaters_model *m, struct update *u)
{
	u->oldest = u->view->newest[u->file];
	u->n_breaks = m->files[u->file].n_breaks;
}

/* The program computes its value at once, so that the model notices the end of the outage. */
static void end_read(struct updaters_model *m, struct update *u, const struct syscall *call)
{
	const uint64_t base = parse_value(m, call->bytes, (size_t)call->result);
	const raft_index shown_at = m->values[base].shown_at;
	const bool is_stale = u->kernel->stale_answer_us == m->sim->now_us ||
	                      has_changed(m, u->file, u->kernel->host, shown_at, u->name_known_at);
	raft_index *stale_base = &u->view->stale_base[u->file];

	if (shown_at == 0 || shown_at < u->oldest)
		sim_fail(m->sim, "%s reads the value %llu of %s, but has seen a newer one",
		         u->kernel->host->name, ull(base), updated_paths[u->file]);
	u->view->newest[u->file] = max_u64(u->view->newest[u->file], shown_at);
	if (!is_stale || *stale_base == 0)
		*stale_base = is_stale ? shown_at : 0;
	u->value =
	        add_value(m, (struct value){u->kernel->host, u->file, base, .n_breaks = u->n_breaks,
	                                    .has_stale_base = is_stale});
}

void update_begin_call(struct updaters_model *m, struct update *u, struct process *p)
{
	struct value *v;

	if (p->call.kind == SYSCALL_WRITE && u->file == UPDATED_LOG)
		u->value = add_value(m, (struct value){.host = u->kernel->host, .file = u->file});
	v = &m->values[u->value];
	if (p->call.kind == SYSCALL_WRITE || p->call.kind == SYSCALL_RENAME)
		v->known_at = last_index(m);
	if (p->call.kind != SYSCALL_WRITE)
		return;
	v->ino = p->fds[0]->ino;
	v->began_us = host_now_us(v->host);
	v->awaits_log = has_name(m, v->ino);
	put_le64(p->call.bytes, u->value);
	p->call.size = VALUE_BYTES;
}

/* A mount takes an open(2) for writing for a read, because the program may go by the file's attributes. */
static void end_stale_open(struct update *u, const struct syscall *call)
{
	raft_index *stale_base = &u->view->stale_base[u->file];

	u->has_stale_name |= u->file == UPDATED_BY_RENAME && u->value == 0;
	if (syscall_changes(call) && (call->flags & O_APPEND) == 0 && *stale_base == 0)
		*stale_base = max_u64(u->view->newest[u->file], 1);
}

static void end_write(struct updaters_model *m, const struct update *u, int result)
{
	struct value *v = &m->values[u->value];

	if (result == -ETIMEDOUT && EXCUSED(TIMED_OUT_CALL_IS_UNDECIDED))
		return;
	if (v->is_written != (result > 0))
		sim_fail(m->sim, "%s: the write of its value %llu returns %d, but has %s",
		         v->host->name, ull(u->value), result,
		         v->is_written ? "taken effect" : "not taken effect");
	v->is_refused = result < 0;
}

static void end_lock(const struct updaters_model *m, struct update *u, const struct syscall *call)
{
	u->lock = (struct fs_lock){m->files[u->file].ino,
	                           .flags = call->kind == SYSCALL_SETLK ? FS_F_LOCK_BYTES : 0};
	u->is_exclusive = call->flags == F_WRLCK;
	if (call->flags != F_UNLCK)
		u->lock.session = client_session(u->kernel->host->client);
}

static bool has_lost_lock(struct updaters_model *m, const struct update *u)
{
	return (u->lock.session != 0 && watch_sessions_fate(m->sim, &u->lock) == LOCK_IS_LOST) ||
	       (m->files[u->file].n_breaks != u->n_breaks && EXCUSED(BREAK_MAY_HIT_LOCK_CALL));
}

static bool overwrites(const struct syscall *call)
{
	return call->kind == SYSCALL_WRITE || call->kind == SYSCALL_RENAME ||
	       (call->kind == SYSCALL_OPEN && (call->flags & O_TRUNC) != 0);
}

static bool may_be_stale(struct updaters_model *m, const struct update *u, const struct process *p)
{
	raft_index stale_base = u->view->stale_base[u->file];

	if (stale_base == 0 && u->has_stale_name)
		stale_base = m->values[m->values[u->value].base].shown_at;
	if (p->fds[0] != NULL && !has_name(m, p->fds[0]->ino))
		return true;
	if (has_lost_lock(m, u))
		return true;
	/* A shared lock can be an optimistic one, which keeps no writer away. */
	if (u->file == UPDATED_UNDER_FCNTL && !u->is_exclusive)
		return has_changed(m, u->file, NULL, u->oldest, last_index(m));
	return !is_locked(u->file) && stale_base != 0 && overwrites(&p->call) &&
	       has_changed(m, u->file, NULL, stale_base, last_index(m));
}

static void check_error(struct updaters_model *m, const struct update *u, const struct process *p)
{
	const bool is_lock = p->call.kind == SYSCALL_FLOCK || p->call.kind == SYSCALL_SETLK;
	const int result = p->call.result;

	m->sim->totals.refused_updates += result == -ESTALE;
	if (result == -ESTALE && may_be_stale(m, u, p))
		return;
	if (result == -EAGAIN && is_lock && !p->call.waits && EXCUSED(CONFLICTS_ARE_NOT_PREDICTED))
		return;
	if ((result == -EROFS || result == -ETIMEDOUT || result == -ENOLCK) && has_lost_lock(m, u))
		return;
	/* A read fails at once if the saved copy has never had its file. */
	if (result == -ETIMEDOUT && u->kernel->mount.stale && !syscall_changes(&p->call) &&
	    u->view->newest[u->file] == 0 && EXCUSED(SAVED_COPY_IS_INCOMPLETE))
		return;
	if (result == -ENOENT && u->kernel->mount.stale && u->view->newest[u->file] == 0 &&
	    EXCUSED(STALE_READ_IS_OLD))
		return;
	mount_check_syscall(p, u->is_exclusive);
}

void update_end_call(struct updaters_model *m, struct update *u, const struct process *p)
{
	const struct syscall *call = &p->call;

	if (call->kind == SYSCALL_WRITE)
		end_write(m, u, call->result);
	if (call->result < 0)
		check_error(m, u, p);
	else if (call->kind == SYSCALL_OPEN && u->kernel->mount.stale)
		end_stale_open(u, call);
	else if (call->kind == SYSCALL_READ)
		end_read(m, u, call);
	else if (call->kind == SYSCALL_FLOCK || call->kind == SYSCALL_SETLK)
		end_lock(m, u, call);
	else if (call->kind == SYSCALL_WRITE || call->kind == SYSCALL_RENAME)
		u->view->newest[u->file] =
		        max_u64(u->view->newest[u->file], m->values[u->value].shown_at);
}
