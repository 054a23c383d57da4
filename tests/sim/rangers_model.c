/* See rangers_model.h. */
#include "rangers_model.h"

#include <errno.h>
#include <fcntl.h>
#include "../../src/model/object.h"
#include "availability.h"
#include "mount_limits.h"
#include "watch_sessions.h"

#define WRITER_SHIFT 56 /* a written value begins with the number of its process */

static enum cell_mode mode_of(const struct syscall *call)
{
	if (call->kind == SYSCALL_CLOSE || call->flags == F_UNLCK)
		return CELL_FREE;
	return call->flags == F_RDLCK ? CELL_SHARED : CELL_EXCLUSIVE;
}

static bool concerns_cell(const struct syscall *call, unsigned cell)
{
	return call->kind == SYSCALL_CLOSE || cell * CELL_BYTES - call->offset < call->size;
}

static bool are_in_conflict(enum cell_mode a, enum cell_mode b)
{
	return a != CELL_FREE && b != CELL_FREE && (a == CELL_EXCLUSIVE || b == CELL_EXCLUSIVE);
}

bool ranger_holds_any(const struct ranger_state *r)
{
	for (unsigned i = 0; i < CELLS; i++)
		if (r->cells[i].held != CELL_FREE)
			return true;
	return false;
}

static int number_of(const struct rangers_model *m, const struct ranger_state *r)
{
	return (int)(r - m->all);
}

/* ---- locks that no longer protect their holder ---- */

static bool has_lost_locks(const struct rangers_model *m, const struct ranger_state *r)
{
	const struct fs_lock all = {m->ino, .session = r->session, .flags = FS_F_LOCK_BYTES};

	return r->is_broken || watch_sessions_fate(m->sim, &all) == LOCK_IS_LOST;
}

static bool may_be_unfenced(const struct rangers_model *m)
{
	return watch_sessions_had_unfenced_break(m->sim, m->ino) &&
	       EXCUSED(OLD_PROTOCOL_FENCES_LATE);
}

/* A writer may pass the shared locks of `r` if their cache lease has ended before their host was served. */
static void note_passing_writer(struct ranger_state *r)
{
	if (r->kernel == NULL)
		return;
	r->may_be_overtaken |= host_now_us(r->kernel->host) / 1000 >= r->lease_until_ms &&
	                       !availability_was_served(r->kernel->host, r->began_true_us);
}

static bool is_protected(const struct rangers_model *m, const struct ranger_state *r,
                         enum cell_mode mode)
{
	return !has_lost_locks(m, r) && !(mode == CELL_SHARED && r->may_be_overtaken);
}

/* Fail if a process other than `r` has relied on a lock since `since_us` that conflicts with `mode`. */
static void check_no_holder(struct rangers_model *m, const struct ranger_state *r, unsigned cell,
                            enum cell_mode mode, uint64_t since_us, const char *deed)
{
	for (const struct ranger_state *other = m->all; other < m->all + RANGERS_MAX; other++) {
		const struct ranger_cell *c = &other->cells[cell];

		/* A suspended lock blocks nobody, so F_GETLK does not find it. */
		if (since_us < m->sim->now_us && !watch_sessions_is_open(m->sim, other->session))
			continue;
		if (other != r && are_in_conflict(c->held, mode) && c->held_since_us <= since_us &&
		    is_protected(m, other, c->held))
			sim_fail(m->sim, "ranger %d %s cell %u, which ranger %d has locked",
			         number_of(m, r), deed, cell, number_of(m, other));
	}
}

void rangers_follow_command(struct rangers_model *m, const struct store_cmd *cmd,
                            const struct fs_result *res)
{
	const struct fs_op *op = cmd->op;
	const bool locks_to_write = op->kind == FS_OP_LOCK && (op->flags & FS_F_LOCK_SHARED) == 0;

	for (struct ranger_state *r = m->all; r < m->all + RANGERS_MAX; r++) {
		r->is_broken |=
		        op->kind == FS_OP_LOCK_BREAK && res->err == 0 && res->attr.ino == m->ino;
		if (locks_to_write && op->ino == m->ino)
			note_passing_writer(r);
	}
	if (op->ino != m->ino || res->err != 0)
		return;
	m->sim->totals.covers += object_op_takes_cover(op);
	m->sim->totals.claimed_ranges += op->kind == FS_OP_LOCK && object_op_is_claim(op);
	if (op->kind == FS_OP_WRITE && op->write.data_len == CELL_BYTES && !may_be_unfenced(m))
		check_no_holder(m, &m->all[get_le64(op->write.data) >> WRITER_SHIFT],
		                (unsigned)op->write.offset / CELL_BYTES, CELL_EXCLUSIVE,
		                m->sim->now_us, "writes");
}

/* ---- the beginning of a call ---- */

static void begin_holding(const struct rangers_model *m, struct ranger_state *r)
{
	const struct client *client = r->kernel->host->client;

	r->session = client_session(client);
	r->began_true_us = sim_true_us(m->sim);
	r->lease_until_ms = client_lease_until_ms(client);
	r->is_broken = false;
	r->may_be_overtaken = r->kernel->mount.stale;
}

void rangers_begin_call(struct rangers_model *m, struct ranger_state *r, struct syscall *call)
{
	const enum cell_mode mode = mode_of(call);

	r->call_us = m->sim->now_us;
	if (call->kind == SYSCALL_WRITE)
		put_le64(call->bytes, (uint64_t)number_of(m, r) << WRITER_SHIFT | ++m->n_writes);
	if (call->kind != SYSCALL_SETLK && call->kind != SYSCALL_CLOSE)
		return;
	if (mode != CELL_FREE && !ranger_holds_any(r))
		begin_holding(m, r);
	for (unsigned i = 0; i < CELLS; i++) {
		struct ranger_cell *c = &r->cells[i];

		if (!concerns_cell(call, i))
			continue;
		c->before = c->held;
		if (c->held > mode)
			c->held = mode;
		if (c->possible < mode)
			c->possible = mode;
		c->has_value &= c->held != CELL_FREE;
	}
}

/* ---- the end of a call ---- */

static bool may_have_met_lock(const struct rangers_model *m, const struct ranger_state *r,
                              const struct syscall *call)
{
	for (const struct ranger_state *other = m->all; other < m->all + RANGERS_MAX; other++)
		for (unsigned i = 0; i < CELLS && other != r; i++)
			for (enum cell_mode mode = CELL_SHARED; mode < CELL_MODES; mode++)
				if (concerns_cell(call, i) &&
				    are_in_conflict(mode, mode_of(call)) &&
				    (other->cells[i].possible >= mode ||
				     other->cells[i].possible_until_us[mode] >= r->call_us))
					return true;
	return false;
}

static void check_conflict(struct rangers_model *m, const struct ranger_state *r,
                           const struct syscall *call)
{
	if (!may_have_met_lock(m, r, call) &&
	    !(m->was_disturbed && EXCUSED(CONFLICTS_ARE_NOT_PREDICTED)))
		sim_fail(m->sim, "ranger %d meets a lock that nobody has", number_of(m, r));
}

static void end_lock(struct rangers_model *m, struct ranger_state *r, const struct syscall *call)
{
	const enum cell_mode mode = mode_of(call);

	if (mode != CELL_FREE && !ranger_holds_any(r))
		r->session = client_session(r->kernel->host->client);
	for (unsigned i = 0; i < CELLS; i++) {
		struct ranger_cell *c = &r->cells[i];

		if (!concerns_cell(call, i))
			continue;
		if (call->result == -EAGAIN && c->held != c->before) {
			c->held = c->before;
			c->held_since_us = m->sim->now_us;
		} else if (call->result == 0 && c->held < mode) {
			c->held = mode;
			c->held_since_us = m->sim->now_us;
			if (is_protected(m, r, mode))
				check_no_holder(m, r, i, mode, m->sim->now_us, "locks");
		}
		for (; c->possible > c->held; c->possible--)
			c->possible_until_us[c->possible] = m->sim->now_us;
	}
}

static void end_test(struct rangers_model *m, const struct ranger_state *r,
                     const struct syscall *call)
{
	if (call->result != F_UNLCK) {
		check_conflict(m, r, call);
		return;
	}
	if (r->may_be_overtaken && ranger_holds_any(r)) /* it may get a stale answer */
		return;
	for (struct ranger_state *other = m->all; other < m->all + RANGERS_MAX; other++)
		note_passing_writer(other);
	for (unsigned i = 0; i < CELLS; i++)
		if (concerns_cell(call, i))
			check_no_holder(m, r, i, mode_of(call), r->call_us - 1, "finds no lock of");
}

static void end_access(struct rangers_model *m, struct ranger_state *r, const struct syscall *call)
{
	struct ranger_cell *c = &r->cells[call->offset / CELL_BYTES];
	const uint64_t value = call->result == CELL_BYTES ? get_le64(call->bytes) : 0;

	if (call->kind == SYSCALL_READ && c->has_value && value != c->value && !may_be_unfenced(m))
		sim_fail(m->sim, "ranger %d sees its locked cell change from %llx to %llx",
		         number_of(m, r), ull(c->value), ull(value));
	c->value = value;
	c->has_value = true;
}

static bool is_failure_of_lock(const struct rangers_model *m, const struct ranger_state *r,
                               int result)
{
	return (result == -ESTALE || result == -ENOLCK || result == -EDEADLK) &&
	       (has_lost_locks(m, r) || r->may_be_overtaken);
}

/* A read-only mount cannot create the file. updaters_model.c checks which reads a stale mount must answer. */
static bool lacks_file(const struct rangers_model *m, const struct process *p)
{
	const bool is_stale = p->kernel->mount.stale;

	if (p->call.result == -ENOENT && p->kernel->options.ro)
		return m->created_us == 0 || m->created_us >= p->called_us ||
		       (is_stale && EXCUSED(STALE_READ_IS_OLD));
	return p->call.result == -ETIMEDOUT && is_stale && EXCUSED(SAVED_COPY_IS_INCOMPLETE);
}

void rangers_end_call(struct rangers_model *m, struct ranger_state *r, const struct process *p)
{
	const struct syscall *call = &p->call;

	if (call->kind == SYSCALL_OPEN && call->result == 0 && m->created_us == 0)
		m->created_us = m->sim->now_us;
	r->may_be_overtaken |= call->kind == SYSCALL_SETLK && r->kernel->mount.stale;
	if (call->result == -EAGAIN)
		check_conflict(m, r, call);
	else if (call->result < 0)
		m->was_disturbed = true;
	if (call->result != -EAGAIN && !is_failure_of_lock(m, r, call->result) && !lacks_file(m, p))
		mount_check_syscall(p);
	if (call->kind == SYSCALL_SETLK || call->kind == SYSCALL_CLOSE)
		end_lock(m, r, call);
	else if (call->kind == SYSCALL_GETLK && call->result >= 0)
		end_test(m, r, call);
	else if (call->kind != SYSCALL_OPEN && call->result >= 0)
		end_access(m, r, call);
}
