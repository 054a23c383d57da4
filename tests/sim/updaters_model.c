/* Compares what the updaters read and write with the reference store. */
#include "updaters_model.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include "../../fuse/available/available.h"
#include "../../fuse/available/copy.h"
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "mount_limits.h"
#include "tree_copy.h"
#include "watch_sessions.h"

#define VALUE_BYTES 8u
#define FIRST_VALUE 1u       /* of each file */
#define WAITED_US   1002000u /* a second, as a clock with milliseconds measures it */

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
	bool is_empty; /* a program has opened the file with O_TRUNC, and was slow to write */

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

/* When the file's present value took effect. */
static raft_index find_current(const struct updaters_model *m, enum updated_file file)
{
	return m->values[m->files[file].value].shown_at;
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
	    !(watch_sessions_had_unfenced_break(m->sim, m->files[file].ino) &&
	      EXCUSED(OLD_PROTOCOL_FENCES_LATE)))
		sim_fail(m->sim,
		         "%s: its update under a lock replaces the value %llu, but has read %llu",
		         v->host->name, ull(m->files[file].value), ull(v->base));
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
	if (file == UPDATED_IN_PLACE && read_attr(m, resolve).size == 0) {
		if (!m->values[f->value].is_empty)
			f->value = add_value(
			        m, (struct value){.shown_at = last_index(m), .is_empty = true});
		return;
	}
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

/* ---- system calls ---- */

void update_begin(struct updaters_model *m, struct update *u)
{
	u->was_stale = u->kernel->mount.stale;
	u->seen_at = u->view->newest[u->file];
	u->first_at = find_current(m, u->file);
	u->n_breaks = m->files[u->file].n_breaks;
}

static bool may_read_old_value(const struct update *u)
{
	const enum read_mode read = u->kernel->options.read;

	if (read == READ_LOCAL)
		return !u->has_lock && EXCUSED(STALE_READ_IS_OLD);
	return read == READ_AVAILABLE && u->was_stale && EXCUSED(STALE_READ_IS_OLD);
}

/* All empty values look alike. So this takes the oldest one that `u` may read, or else the newest. */
static uint64_t find_value_read(const struct updaters_model *m, const struct update *u,
                                const struct syscall *call)
{
	const bool may_be_old = u->kernel->options.read == READ_LOCAL || u->was_stale;
	const raft_index oldest = may_be_old ? u->seen_at : max_u64(u->seen_at, u->current_at);
	uint64_t found = 0;

	if (call->result == 0 && u->file == UPDATED_IN_PLACE)
		for (uint64_t n = 0; n < m->n_values; n++)
			if (m->values[n].is_empty &&
			    (found == 0 || m->values[found].shown_at < oldest))
				found = n;
	return found != 0 ? found : parse_value(m, call->bytes, (size_t)call->result);
}

static void end_read(struct updaters_model *m, struct update *u, const struct syscall *call)
{
	const uint64_t base = find_value_read(m, u, call);
	const raft_index shown_at = m->values[base].shown_at;
	const char *host = u->kernel->host->name, *path = updated_paths[u->file];

	if (shown_at == 0 || shown_at < u->seen_at)
		sim_fail(m->sim, "%s reads the value %llu of %s, but has seen a newer one", host,
		         ull(base), path);
	if (shown_at < u->current_at && !may_read_old_value(u))
		sim_fail(m->sim, "%s reads the value %llu of %s, which was replaced before", host,
		         ull(base), path);
	if (u->locked_value != 0 && base != u->locked_value)
		sim_fail(m->sim, "%s sees %s change under its lock", host, path);
	u->locked_value = u->has_lock ? base : 0;
	u->view->newest[u->file] = max_u64(u->view->newest[u->file], shown_at);
	if (!u->kernel->options.ro)
		u->value = add_value(m, (struct value){u->kernel->host, u->file, .base = base});
}

void update_begin_call(struct updaters_model *m, struct update *u, struct process *p)
{
	struct value *v;

	if (p->call.kind == SYSCALL_WRITE && u->file == UPDATED_LOG)
		u->value = add_value(m, (struct value){.host = u->kernel->host, .file = u->file});
	v = &m->values[u->value];
	u->call_began_stale = u->kernel->mount.stale;
	if (p->call.kind == (u->file == UPDATED_BY_RENAME ? SYSCALL_OPEN : SYSCALL_READ))
		u->current_at = find_current(m, u->file);
	if (p->call.kind != SYSCALL_WRITE)
		return;
	v->ino = p->fds[0]->ino;
	v->began_us = host_now_us(v->host);
	v->awaits_log = has_name(m, v->ino);
	put_le64(p->call.bytes, u->value);
	p->call.size = VALUE_BYTES;
}

static void end_write(struct updaters_model *m, const struct update *u, const struct process *p)
{
	struct value *v = &m->values[u->value];
	const int result = p->call.result;

	if ((result == -ETIMEDOUT || (result == -EINTR && p->signal == CALLER_KILLED)) &&
	    EXCUSED(TIMED_OUT_CALL_IS_UNDECIDED))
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
	u->has_lock = call->flags != F_UNLCK;
	u->locked_value = 0;
	if (u->is_exclusive && u->call_began_stale && u->kernel->mount.stale)
		sim_fail(m->sim, "%s gets an exclusive lock without a majority",
		         u->kernel->host->name);
	if (call->flags != F_UNLCK)
		u->lock.session = client_session(u->kernel->host->client);
}

static bool has_lost_lock(struct updaters_model *m, const struct update *u)
{
	return (u->lock.session != 0 && watch_sessions_fate(m->sim, &u->lock) == LOCK_IS_LOST) ||
	       (m->files[u->file].n_breaks != u->n_breaks && EXCUSED(BREAK_MAY_HIT_LOCK_CALL));
}

static bool may_get_estale(struct updaters_model *m, const struct update *u,
                           const struct process *p)
{
	if (p->fds[0] != NULL && !has_name(m, p->fds[0]->ino))
		return true;
	if (has_lost_lock(m, u))
		return true;
	/* A shared lock that the mount has granted itself may keep no writer away. */
	if (u->file != UPDATED_UNDER_FCNTL || u->is_exclusive)
		return false;
	return find_current(m, u->file) > (u->was_stale ? u->seen_at : u->first_at);
}

/* Whether the saved copy may lack the file, or the version that the mount has read. */
static bool may_lack_copy(const struct update *u)
{
	const struct kernel *k = u->kernel;

	return k->mount.stale &&
	       (u->view->newest[u->file] == 0 ||
	        client_seen(k->host->client).pos.index > available_copy(k->available)->index);
}

static void check_error(struct updaters_model *m, const struct update *u, const struct process *p)
{
	const bool is_lock = syscall_locks(&p->call) && p->call.flags != F_UNLCK;
	const int result = p->call.result;

	m->sim->totals.refused_updates += result == -ESTALE;
	if (result == -ESTALE && may_get_estale(m, u, p))
		return;
	if (result == -EAGAIN && is_lock && !p->call.waits && EXCUSED(CONFLICTS_ARE_NOT_PREDICTED))
		return;
	if (result == -ENOLCK && is_lock && has_lost_lock(m, u))
		return;
	if ((result == -EROFS || result == -ETIMEDOUT) && is_lock && p->call.flags == F_WRLCK &&
	    u->kernel->mount.stale)
		return;
	if (result == -ETIMEDOUT && may_lack_copy(u) && EXCUSED(SAVED_COPY_IS_INCOMPLETE))
		return;
	if (result == -ENOENT && u->seen_at == 0 && may_read_old_value(u))
		return;
	mount_check_syscall(p);
}

void update_end_call(struct updaters_model *m, struct update *u, const struct process *p)
{
	const struct syscall *call = &p->call;

	if (call->kind == SYSCALL_WRITE)
		end_write(m, u, p);
	if (call->result < 0)
		check_error(m, u, p);
	else if (call->kind == SYSCALL_READ)
		end_read(m, u, call);
	else if (syscall_locks(call))
		end_lock(m, u, call);
}
