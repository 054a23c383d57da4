/* Checks what simulated processes read, write and lock through their mounts against the log and the reference store. */
#include "watch_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "../../fuse/core/locks/lost_locks.h"
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "../../src/store/footprint.h"
#include "watch.h"
#include "loads.h"
#include "mount_limits.h"
#include "tree_copy.h"
#include "watch_sessions.h"

#define RECORD_BYTES_MIN 16u
#define OTHER_USER       1000u
/* A mount may commit a truncation without the write after this time, or after the shorter one if another call waits. */
#define SLOW_WRITE_US    400000u
#define AWAITED_WRITE_US 19000u

/* The data of one write(2), identified by a unique number. Record 0 stands for an empty file, and record 1 is the
 * initial contents of every file. */
struct record {
	uint32_t size;
	uint64_t counter;
	uint64_t script; /* script_watch.id */
	/* The writer had lost its lock with its session before the write began. */
	bool has_lost_lock;
	bool is_applied;
	/* If write(2) has failed, its -errno; the data must then never appear in the file. Otherwise 0. */
	int refusal;
};

struct shared_file {
	uint64_t ino;       /* 0 until the file is created */
	uint64_t *versions; /* the file's successive contents, as indexes in files_watch.records */
	size_t n_versions, cap_versions;
	/* A log entry is allowed to empty the file as long as n_versions does not exceed this value. It is raised when
	 * a script opens the file with O_TRUNC, and is slow to write, or closes it first. */
	size_t may_empty_at;
	uint64_t
	        may_empty_below; /* the same for records whose write(2) began before such an open(2) returned */
	uint64_t n_breaks; /* how often an administrator has broken the file's locks */
};

struct owned_file {
	uint64_t ino;
	/* The file is known to be tied to a session, so it must be gone in the end. */
	bool must_vanish;
};

struct files_watch {
	struct record *records; /* the data of all writes so far, indexed by their number */
	size_t n_records, cap_records;
	struct shared_file shared[SHARED_FILES];
	struct owned_file *owned;
	size_t n_owned, cap_owned;
	struct script_watch *scripts; /* a list of the running scripts */
	uint64_t last_script;
	uint64_t n_failed_calls;
};

/* ---- the unique data (record) of each write ---- */

static uint64_t add_record(struct files_watch *w, struct record r)
{
	w->records = mem_grow(w->records, &w->cap_records, w->n_records + 1, sizeof(r));
	w->records[w->n_records] = r;
	return w->n_records++;
}

/* Generate the data of write `number`. It begins with that number, and each later byte depends on it, so that a mixture
 * of two writes is detected. */
static void fill_record(uint8_t *bytes, uint64_t number, uint32_t size)
{
	struct rng r = {number};

	put_le64(bytes, number);
	for (uint32_t i = sizeof(number); i < size; i++)
		bytes[i] = (uint8_t)rng_next(&r);
}

/* Returns whether `bytes` are exactly the data of one write, and sets *number to the number of that write. */
static bool parse_record(const struct files_watch *w, const void *bytes, size_t len,
                         uint64_t *number)
{
	uint8_t expected[SYSCALL_BYTES_MAX];

	*number = len >= sizeof(*number) ? get_le64(bytes) : 0;
	if (*number >= w->n_records || w->records[*number].size != len)
		return false;
	fill_record(expected, *number, (uint32_t)len);
	return len == 0 || memcmp(bytes, expected, len) == 0;
}

static uint64_t newest_record(const struct shared_file *f)
{
	return f->versions[f->n_versions - 1];
}

/* ---- start and end ---- */

struct files_watch *watch_files_new(void)
{
	struct files_watch *w = mem_zalloc(sizeof(*w));

	(void)add_record(w, (struct record){0});
	(void)add_record(w, (struct record){.size = RECORD_BYTES_MIN});
	return w;
}

void watch_files_free(struct files_watch *w)
{
	for (unsigned i = 0; i < SHARED_FILES; i++)
		free(w->shared[i].versions);
	free(w->records);
	free(w->owned);
	free(w);
}

struct fs_op watch_files_creation(enum script_file file, uint8_t bytes[SYSCALL_BYTES_MAX])
{
	fill_record(bytes, 1, RECORD_BYTES_MIN);
	return (struct fs_op){FS_OP_PUT, FS_F_IF_VERSION,
	                      .put = {fs_str_of(script_file_paths[file]), bytes, RECORD_BYTES_MIN}};
}

bool watch_files_exist(const struct sim *s)
{
	for (unsigned i = 0; i < SHARED_FILES; i++)
		if (s->files->shared[i].ino == 0)
			return false;
	return true;
}

void watch_script_begin(struct script_watch *sw, const struct sim_host *h, enum script_file file)
{
	struct files_watch *w = h->sim->files;

	*sw = (struct script_watch){.sim = h->sim, .host = h, .file = file, .id = ++w->last_script};
	for (struct script_watch *other = w->scripts; other != NULL; other = other->next)
		if (other->host == h)
			other->truncation.has_company = sw->truncation.has_company = true;
	DL_APPEND(w->scripts, sw);
}

static void allow_emptying_if_slow(const struct script_watch *sw);

void watch_script_end(struct script_watch *sw)
{
	allow_emptying_if_slow(sw);
	DL_DELETE(sw->sim->files->scripts, sw);
}

/* ---- reading the reference store (sim.newest) ---- */

static struct fs_result read_reference(struct sim *s, struct fs_op op)
{
	struct fs_result res;

	rfs_check(store_read(s->newest, &op, &res, NULL) == 0);
	return res;
}

/* Whether `session` holds an exclusive lock on the file. If `session` is 0: whether anybody holds or waits for any lock
 * on it. */
static bool has_lock(struct sim *s, uint64_t ino, uint64_t session)
{
	const struct fs_result res =
	        read_reference(s, (struct fs_op){FS_OP_LOCK_LIST, .ino = ino,
	                                         .list.bytes_max = FS_READ_BYTES_MAX});
	struct reader rd = reader_of(res.data, res.data_len);
	struct fs_lock l;

	while (fs_lock_next(&rd, &l) && l.ino == ino)
		if (session == 0 ||
		    (l.session == session && (l.flags & (FS_F_LOCK_SHARED | FS_F_LOCK_WAIT)) == 0))
			return true;
	return false;
}

static bool keeps_lock(struct sim *s, uint64_t ino, uint64_t session)
{
	struct store_staying_lock staying;

	return store_get_staying_lock(s->newest, ino, &staying) && staying.keeper == session;
}

static struct owned_file *find_owned(const struct files_watch *w, uint64_t ino)
{
	for (size_t i = w->n_owned; i-- > 0;)
		if (w->owned[i].ino == ino)
			return &w->owned[i];
	return NULL;
}

const char *watch_files_find_leftover(struct sim *s)
{
	const struct files_watch *w = s->files;

	for (unsigned i = 0; i < SHARED_FILES; i++)
		if (w->shared[i].ino != 0 && has_lock(s, w->shared[i].ino, 0))
			return "a file is still locked, although all processes have ended";
	for (const struct owned_file *o = w->owned; o < w->owned + w->n_owned; o++) {
		const struct fs_result res =
		        read_reference(s, (struct fs_op){FS_OP_GETATTR, .ino = o->ino});

		if (o->must_vanish && res.err == 0 && res.attr.nlink > 0)
			return "an owned file still exists, although its process has ended";
	}
	return NULL;
}

/* ---- checks of applied log entries ---- */

static void add_version(struct shared_file *f, uint64_t number)
{
	f->versions = mem_grow(f->versions, &f->cap_versions, f->n_versions + 1, sizeof(number));
	f->versions[f->n_versions++] = number;
}

static void check_write_applied(struct sim *s, const struct fs_op *op)
{
	uint64_t number;
	struct record *r;

	if (!parse_record(s->files, op->write.data, op->write.data_len, &number))
		sim_fail(s, "the log contains a write that no process has made");
	r = &s->files->records[number];
	if (r->is_applied)
		sim_fail(s, "write %llu takes effect twice", ull(number));
	if (r->refusal != 0)
		sim_fail(s, "write %llu takes effect, but has failed with error %d", ull(number),
		         r->refusal);
	if (r->has_lost_lock)
		sim_fail(s, "write %llu takes effect, but relies on a lost lock", ull(number));
	r->is_applied = true;
}

/* Check that a counter file is changed only under its lock, and grows by exactly 1. The same script may also store the
 * same value again, because it repeats a write after ETIMEDOUT. */
static void check_counter(struct sim *s, enum script_file file, uint64_t session, uint64_t number)
{
	const struct shared_file *f = &s->files->shared[file];
	const struct record *old = &s->files->records[newest_record(f)];
	const struct record *new = &s->files->records[number];

	if (watch_sessions_had_unfenced_break(s, f->ino) && EXCUSED(OLD_PROTOCOL_FENCES_LATE))
		return;
	if (!has_lock(s, f->ino, session) && !keeps_lock(s, f->ino, session))
		sim_fail(s, "session %llu changes the file \"%s\" without its lock", ull(session),
		         script_file_name(file));
	if (number != 0 && new->counter != old->counter + 1 &&
	    (new->counter != old->counter || new->script != old->script ||
	     !EXCUSED(TIMED_OUT_CALL_IS_UNDECIDED)))
		sim_fail(s, "the counter in the file \"%s\" goes from %llu to %llu",
		         script_file_name(file), ull(old->counter), ull(new->counter));
}

/* A truncation covers those that other scripts on its host have begun since. */
static void allow_emptying(const struct script_watch *sw)
{
	struct shared_file *f = &sw->sim->files->shared[FILE_CONF];
	const struct script_watch *other;

	DL_FOREACH (sw->sim->files->scripts, other) {
		if (other->host != sw->host)
			continue;
		f->may_empty_at = max_u64(f->may_empty_at, other->truncation.version_after);
		f->may_empty_below = max_u64(f->may_empty_below, other->truncation.n_records);
	}
}

static void allow_emptying_if_slow(const struct script_watch *sw)
{
	const uint64_t age_us = host_now_us(sw->host) - sw->truncation.began_us;

	if (sw->truncation.file_id != 0 &&
	    age_us >= (sw->truncation.has_company ? AWAITED_WRITE_US : SLOW_WRITE_US))
		allow_emptying(sw);
}

static void check_contents(struct sim *s, enum script_file file, uint64_t session)
{
	struct shared_file *f = &s->files->shared[file];
	const struct fs_result res = read_reference(
	        s, (struct fs_op){FS_OP_READ, .ino = f->ino, .range.size = FS_READ_BYTES_MAX});
	uint64_t number;

	if (res.err != 0 || !parse_record(s->files, res.data, res.data_len, &number))
		sim_fail(s, "the file \"%s\" is not one whole record", script_file_name(file));
	if (number == newest_record(f))
		return;
	sim_trace(s, "the file \"%s\" now has record %llu, from session %llu",
	          script_file_name(file), ull(number), ull(session));
	for (const struct script_watch *sw = s->files->scripts; sw != NULL; sw = sw->next)
		allow_emptying_if_slow(sw);
	if (file == FILE_FLOCKED || file == FILE_RANGED)
		check_counter(s, file, session, number);
	else if (number == 0 && f->may_empty_at < f->n_versions &&
	         newest_record(f) >= f->may_empty_below)
		sim_fail(s,
		         "the file \"%s\" becomes empty, but no script has left this version empty",
		         script_file_name(file));
	add_version(f, number);
}

/* A request from before a reboot belongs to the previous owner. */
static void check_owned_removed(struct sim *s, uint64_t ino, uint64_t session)
{
	const struct script_watch *sw;

	DL_FOREACH (s->files->scripts, sw)
		if (sw->owned_ino == ino && client_session(sw->host->client) == session)
			sim_fail(s, "%s removes an owned file that is open there", sw->host->name);
}

static bool has_vanished(struct sim *s, uint64_t ino)
{
	const struct fs_result res =
	        tree_read(s, s->newest, &(struct fs_op){FS_OP_GETATTR, .ino = ino});

	return res.err == -ESTALE || (res.err == 0 && res.attr.nlink == 0);
}

static void check_shared_file(struct sim *s, enum script_file file, const struct store_cmd *cmd,
                              const struct fs_result *res)
{
	struct shared_file *f = &s->files->shared[file];
	const struct fs_op *op = cmd->op;

	if (op->kind == FS_OP_PUT &&
	    fs_str_cmp(op->put.path, fs_str_of(script_file_paths[file])) == 0) {
		f->ino = res->attr.ino;
		add_version(f, 1);
	}
	if (op->kind == FS_OP_LOCK_BREAK && res->attr.ino == f->ino) {
		f->n_breaks++;
		for (struct script_watch *sw = s->files->scripts; sw != NULL; sw = sw->next)
			sw->may_have_lost |= sw->file == file;
	}
	if (f->ino == 0 || op->ino != f->ino)
		return;
	if (op->kind == FS_OP_WRITE)
		check_write_applied(s, op);
	if (op->kind == FS_OP_WRITE || op->kind == FS_OP_SETATTR)
		check_contents(s, file, cmd->session);
}

void watch_files_applied(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res)
{
	if (res->err != 0)
		return;
	for (unsigned i = 0; i < SHARED_FILES; i++)
		check_shared_file(s, (enum script_file)i, cmd, res);
	if (cmd->op->kind == FS_OP_WRITE && find_owned(s->files, cmd->op->ino) != NULL)
		check_write_applied(s, cmd->op);
	if (cmd->op->kind == FS_OP_REMOVE_OWNED && cmd->op->ino != 0)
		check_owned_removed(s, cmd->op->ino, cmd->session);
}

/* ---- system calls: locks ---- */

static struct shared_file *file_of_script(const struct script_watch *sw)
{
	rfs_check(sw->file < SHARED_FILES);
	return &sw->sim->files->shared[sw->file];
}

void watch_files_appended(const struct raft_entry *e, struct watch_entry *k)
{
	struct store_cmd cmd;
	struct fs_op op;

	if ((e->kind != RAFT_ENTRY_COMMAND && e->kind != RAFT_ENTRY_TENTATIVE) ||
	    wire_get_command(e->data, e->len, &cmd, &op, NULL) != 0)
		return;
	if (op.kind == FS_OP_SESSION_EXPIRE)
		k->expired_session = op.session;
	for (unsigned i = 0; i < SHARED_FILES && op.kind == FS_OP_LOCK_BREAK; i++)
		if (fs_str_cmp(op.path, fs_str_of(script_file_paths[i])) == 0)
			k->broken_files |= 1u << i;
}

/* Whether a node is in the middle of an entry that ends the script's lock. The node may already have granted the
 * lock to a waiter, but the reference store applies the entry only when a node has finished it. */
static bool is_losing_lock(const struct script_watch *sw)
{
	const struct sim *s = sw->sim;
	const raft_index next = store_applied(s->newest).index + 1;

	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (v->up && replica_is_mid_entry(v->replica) && next <= s->watch->n_committed &&
		    store_applied(v->store).index + 1 == next)
			return s->watch->committed[next]->expired_session ==
			               watch_sessions_heir(s, sw->lock.session) ||
			       (s->watch->committed[next]->broken_files & 1u << sw->file) != 0;
	return false;
}

/* Whether the script's session has ended, or another client has taken the lock during a suspension. */
static bool has_lost_lock_with_session(const struct script_watch *sw)
{
	struct fs_lock l = {file_of_script(sw)->ino, .session = sw->lock.session};

	l.flags = sw->lock.pid != 0 ? FS_F_LOCK_BYTES : 0;
	if (!sw->lock.is_exclusive)
		l.flags |= FS_F_LOCK_SHARED;
	return watch_sessions_fate(sw->sim, &l) == LOCK_IS_LOST;
}

static bool has_lost_lock(const struct script_watch *sw)
{
	return sw->lock.session != 0 &&
	       ((sw->lock.n_breaks != file_of_script(sw)->n_breaks &&
	         (sw->lock.n_breaks_at_grant != file_of_script(sw)->n_breaks ||
	          EXCUSED(BREAK_MAY_HIT_LOCK_CALL))) ||
	        has_lost_lock_with_session(sw) || is_losing_lock(sw));
}

/* Count the script's lock as released while a lock call runs, because converting a lock may release it first. */
static void begin_lock(struct script_watch *sw, const struct process *p)
{
	bool is_flock = p->call.kind == SYSCALL_FLOCK;

	if (p->call.flags != F_UNLCK && !sw->lock.is_held)
		sw->lock.n_breaks = file_of_script(sw)->n_breaks;
	/* A write that races with the unlock may count as a later one. */
	if (p->call.flags == F_UNLCK)
		sw->sim->files->records[sw->running_write].has_lost_lock = false;
	sw->lock.is_held = false;
	sw->lock.file_id = is_flock ? p->fds[p->call.fd]->id : 0;
	sw->lock.pid = is_flock ? 0 : p->pid;
}

static void end_lock(struct script_watch *sw, const struct process *p)
{
	const struct script_watch *other;

	sw->lock.is_released = p->call.flags == F_UNLCK;
	if (p->call.result != 0 || p->call.flags == F_UNLCK)
		return;
	sw->lock.is_held = true;
	sw->lock.n_breaks_at_grant = file_of_script(sw)->n_breaks;
	sw->lock.is_exclusive = p->call.flags == F_WRLCK;
	sw->lock.session = client_session(sw->host->client);
	DL_FOREACH (has_lost_lock(sw) ? NULL : sw->sim->files->scripts, other)
		if (other != sw && other->file == sw->file && other->lock.is_held &&
		    (other->lock.is_exclusive || sw->lock.is_exclusive) && !has_lost_lock(other))
			sim_fail(sw->sim,
			         "processes on %s and on %s hold conflicting locks of \"%s\"",
			         sw->host->name, other->host->name, script_file_name(sw->file));
}

/* ---- reports of lost locks ---- */

static bool is_reported(const struct kernel *k, uid_t reader, enum script_file file)
{
	struct buf status = {0};
	char wanted[64];
	bool is_found;

	(void)snprintf(wanted, sizeof(wanted), "/%s\", and still has", script_file_name(file));
	lost_locks_put_status(&k->mount, reader, &status);
	is_found =
	        status.len > 0 && memmem(status.data, status.len, wanted, strlen(wanted)) != NULL;
	buf_free(&status);
	return is_found;
}

bool watch_script_awaits_report(const struct script_watch *sw, const struct kernel *k)
{
	return sw->lock.is_held &&
	       (sw->lock.n_breaks_at_grant != file_of_script(sw)->n_breaks ||
	        has_lost_lock_with_session(sw)) &&
	       !is_reported(k, 0, sw->file);
}

static bool may_have_lost_lock(const struct script_watch *sw)
{
	return has_lost_lock(sw) || (sw->may_have_lost && EXCUSED(BREAK_MAY_HIT_LOCK_CALL));
}

void watch_files_check_reports(const struct kernel *k)
{
	struct sim *s = k->host->sim;

	for (enum script_file file = 0; file < SHARED_FILES; file++) {
		const struct script_watch *sw = s->files->scripts;

		if (!is_reported(k, 0, file))
			continue;
		while (sw != NULL &&
		       (sw->host != k->host || sw->file != file || !may_have_lost_lock(sw)))
			sw = sw->next;
		if (sw == NULL)
			sim_fail(s,
			         "%s reports a lost lock of \"%s\", but no running script has lost "
			         "one",
			         k->host->name, script_file_name(file));
		if (is_reported(k, OTHER_USER, file))
			sim_fail(s, "%s shows the name of a locked file to another user",
			         k->host->name);
	}
}

/* ---- system calls: open and close ---- */

static void begin_open_of_conf(struct script_watch *sw)
{
	sw->truncation.version_before = file_of_script(sw)->n_versions;
	sw->truncation.began_us = host_now_us(sw->host);
}

static void end_open(struct script_watch *sw, const struct process *p)
{
	const struct open_file *opened = p->fds[p->call.fd];
	struct files_watch *w = sw->sim->files;

	if (p->call.result != 0)
		return;
	if (sw->file == FILE_CONF && (opened->flags & O_TRUNC) != 0) {
		sw->truncation.file_id = opened->id;
		sw->truncation.n_records = w->n_records;
		sw->truncation.has_old_protocol =
		        client_protocol_version(sw->host->client) < FS_VERSION_2_0;
		sw->truncation.version_after = file_of_script(sw)->n_versions;
	}
	if (sw->file != FILE_OWNED)
		return;
	sw->owned_ino = opened->ino;
	if (find_owned(w, opened->ino) == NULL) {
		w->owned = mem_grow(w->owned, &w->cap_owned, w->n_owned + 1, sizeof(*w->owned));
		w->owned[w->n_owned++] = (struct owned_file){.ino = opened->ino};
	}
}

/* `p` is about to close a descriptor. Returns whether /proc shows another descriptor of the same open file description,
 * as dup(2) and fork(2) make them. */
static bool shows_other_descriptor(const struct process *p)
{
	const struct open_file *closed = p->fds[p->call.fd];
	const struct process *all = p->kernel->processes;

	for (const struct process *q = all; q < all + KERNEL_PROCESSES_MAX; q++) {
		for (unsigned fd = 0; !q->is_exiting && fd < PROCESS_FDS; fd++) {
			const struct open_file *f = q == p && fd == p->call.fd ? NULL : q->fds[fd];

			if (f == closed)
				return true;
		}
	}
	return false;
}

/* A script has opened a file with O_TRUNC, and closes a descriptor without a write. The mount looks only at this process and
 * at the opener, which is this one or its parent. After the last close(2), the file must be empty, unless a second open
 * file hides that. */
static void begin_early_close(struct script_watch *sw, const struct process *p, bool is_last)
{
	const struct open_file *closed = p->fds[p->call.fd];
	const struct process *parent = kernel_find(p->kernel, p->parent);
	bool is_kept = false;

	for (unsigned fd = 0; fd < PROCESS_FDS; fd++) {
		is_kept |= !p->is_exiting && fd != p->call.fd && p->fds[fd] == closed;
		is_kept |= parent != NULL && !parent->is_exiting && parent->fds[fd] == closed;
	}
	if (is_kept)
		return;
	allow_emptying(sw);
	if (is_last && !sw->truncation.has_failed && closed->n_descriptors == 1 &&
	    p->fds[SIMILAR_FD] == NULL && (parent == NULL || parent->fds[SIMILAR_FD] == NULL))
		sw->truncation.due_pid = p->pid;
}

static void begin_close(struct script_watch *sw, const struct process *p)
{
	const struct open_file *closed = p->fds[p->call.fd];
	bool is_last = !shows_other_descriptor(p);

	if (sw->lock.pid == p->pid || (sw->lock.file_id == closed->id && is_last))
		sw->lock.is_held = false;
	if (is_last)
		sw->owned_ino = 0;
	if (closed->id == sw->truncation.file_id)
		begin_early_close(sw, p, is_last);
}

static void end_close(struct script_watch *sw, const struct process *p)
{
	if (sw->truncation.due_pid == p->pid && p->call.result == 0 &&
	    file_of_script(sw)->n_versions == sw->truncation.version_before &&
	    newest_record(file_of_script(sw)) != 0)
		sim_fail(sw->sim,
		         "%s: a file that was opened with O_TRUNC is unchanged after close(2)",
		         sw->host->name);
	if (sw->truncation.due_pid == p->pid)
		sw->truncation.due_pid = 0;
	sw->truncation.has_failed |= p->call.result != 0;
}

/* ---- system calls: read and write ---- */

static void begin_read(struct script_watch *sw, const struct process *p)
{
	const struct shared_file *f = file_of_script(sw);
	const struct script_watch *other;

	sw->read.first_version = f->n_versions - 1;
	sw->read.after_truncation = 0;
	/* With timeout=, a truncation can fail before any call shows that. */
	if (newest_record(f) == 0 || !options_waits_for_ever(&p->kernel->options))
		return;
	DL_FOREACH (sw->sim->files->scripts, other)
		if (other->host == sw->host && other->file == sw->file &&
		    other->truncation.file_id != 0 && !other->truncation.has_failed &&
		    other->truncation.version_before == f->n_versions)
			sw->read.after_truncation = sw->sim->files->n_failed_calls + 1;
}

static void end_read(struct script_watch *sw, const struct syscall *call)
{
	const struct shared_file *f = file_of_script(sw);
	size_t version = sw->read.first_version;
	uint64_t number;

	if (call->result < 0)
		return;
	if (call->offset + (size_t)call->result <= sizeof(sw->read.bytes))
		memcpy(sw->read.bytes + call->offset, call->bytes, (size_t)call->result);
	if (call->result > 0 && call->offset <= SYSCALL_BYTES_MAX)
		return;
	if (!parse_record(sw->sim->files, sw->read.bytes, call->offset, &number))
		sim_fail(sw->sim, "%s: a process reads a mixture of versions of \"%s\"",
		         sw->host->name, script_file_name(sw->file));
	while (version < f->n_versions && f->versions[version] != number)
		version++;
	if (version == f->n_versions)
		sim_fail(sw->sim, "%s: a process reads record %llu, which \"%s\" had not meanwhile",
		         sw->host->name, ull(number), script_file_name(sw->file));
	if (version == sw->read.first_version &&
	    sw->read.after_truncation == sw->sim->files->n_failed_calls + 1)
		sim_fail(sw->sim, "%s: a process reads what another one there had truncated before",
		         sw->host->name);
	sw->read.counter = sw->sim->files->records[number].counter;
}

/* Generate the data for a write(2). Its size varies only for FILE_CONF, because the other files are overwritten in
 * place without truncation. */
static void begin_write(struct script_watch *sw, struct syscall *call)
{
	struct record r = {
	        .size = RECORD_BYTES_MIN, .counter = sw->read.counter + 1, .script = sw->id};

	if (sw->file == FILE_CONF)
		r.size = (uint32_t)rng_between(&sw->sim->rng, RECORD_BYTES_MIN, SYSCALL_BYTES_MAX);
	if (sw->file == FILE_CONF && sw->truncation.has_old_protocol &&
	    EXCUSED(OLD_PROTOCOL_MIXES_OVERWRITES))
		r.size = SYSCALL_BYTES_MAX;
	if (sw->lock.is_held && has_lost_lock_with_session(sw))
		r.has_lost_lock = true;
	call->size = r.size;
	sw->running_write = add_record(sw->sim->files, r);
	fill_record(call->bytes, sw->running_write, r.size);
	allow_emptying_if_slow(sw);
	sw->truncation.file_id = 0;
}

/* Whether the script's file has vanished with a session of its mount. */
static bool has_lost_owned_file(const struct script_watch *sw)
{
	return sw->owned_ino != 0 && has_vanished(sw->sim, sw->owned_ino);
}

static void end_write(struct script_watch *sw, const struct process *p)
{
	uint64_t number = get_le64(p->call.bytes);
	struct record *r = &sw->sim->files->records[number];
	int result = p->call.result;

	sw->running_write = 0;
	if ((result == -ETIMEDOUT || (result == -EINTR && p->signal == CALLER_KILLED)) &&
	    EXCUSED(TIMED_OUT_CALL_IS_UNDECIDED))
		return;
	if (r->is_applied ? result != (int)r->size : result >= 0)
		sim_fail(sw->sim, "%s: write %llu returns %d, but has %s", sw->host->name,
		         ull(number), result, r->is_applied ? "taken effect" : "not taken effect");
	if (result == -ESTALE && !has_lost_lock(sw) && !has_lost_owned_file(sw))
		sim_fail(sw->sim,
		         "%s: write %llu fails with ESTALE, but its script has lost no lock",
		         sw->host->name, ull(number));
	r->refusal = result < 0 ? result : 0;
}

/* ---- entry points for all system calls ---- */

static void check_result(struct script_watch *sw, const struct process *p)
{
	const bool is_lock = syscall_locks(&p->call);
	const bool waits = is_lock && p->call.waits;
	const int result = p->call.result;

	if (result == -EINTR) {
		mount_check_syscall(p);
		return;
	}
	if (result == -ESTALE && sw->lock.session != 0 && !(is_lock && sw->lock.is_released) &&
	    may_have_lost_lock(sw))
		return;
	if (result == -ESTALE && p->call.kind == SYSCALL_OPEN && sw->file == FILE_OWNED &&
	    EXCUSED(OWNED_FILE_VANISHES_TWICE))
		return;
	if (result == -ESTALE && syscall_changes(&p->call) && has_lost_owned_file(sw))
		return;
	/* The lock was granted and broken while the mount had no connection. */
	if (result == -ENOLCK && waits && p->call.kind == SYSCALL_SETLK && sw->may_have_lost &&
	    EXCUSED(BREAK_MAY_HIT_LOCK_CALL))
		return;
	if (result == -EAGAIN && is_lock && !waits && EXCUSED(CONFLICTS_ARE_NOT_PREDICTED))
		return;
	if (result == -EDEADLK && waits && EXCUSED(DEADLOCKS_ARE_NOT_PREDICTED))
		return;
	mount_check_syscall(p);
	sw->has_failed |= result < 0;
	if (p->call.kind == SYSCALL_CLOSE && !sw->has_failed)
		load_note_host_success(sw->host);
}

void watch_syscall_begin(struct script_watch *sw, struct process *p)
{
	switch (p->call.kind) {
	case SYSCALL_OPEN:
		if (sw->file == FILE_CONF)
			begin_open_of_conf(sw);
		break;
	case SYSCALL_READ:
		if (p->call.offset == 0)
			begin_read(sw, p);
		break;
	case SYSCALL_WRITE: begin_write(sw, &p->call); break;
	case SYSCALL_FLOCK:
	case SYSCALL_SETLK: begin_lock(sw, p); break;
	case SYSCALL_SET_OWNER:
		find_owned(sw->sim->files, sw->owned_ino)->must_vanish = false;
		break;
	case SYSCALL_CLOSE: begin_close(sw, p); break;
	case SYSCALL_GETLK:
	case SYSCALL_MKDIR:
	case SYSCALL_RMDIR:
	case SYSCALL_UNLINK:
	case SYSCALL_RENAME:
	case SYSCALL_TRUNCATE:
	case SYSCALL_FSYNC: break;
	}
}

void watch_syscall_end(struct script_watch *sw, const struct process *p)
{
	check_result(sw, p);
	sw->sim->files->n_failed_calls += p->call.result < 0;
	switch (p->call.kind) {
	case SYSCALL_OPEN: end_open(sw, p); break;
	case SYSCALL_READ: end_read(sw, &p->call); break;
	case SYSCALL_WRITE: end_write(sw, p); break;
	case SYSCALL_FLOCK:
	case SYSCALL_SETLK: end_lock(sw, p); break;
	case SYSCALL_SET_OWNER:
		find_owned(sw->sim->files, sw->owned_ino)->must_vanish =
		        p->call.result == 0 ||
		        (p->call.result == -ETIMEDOUT && !EXCUSED(TIMED_OUT_CALL_IS_UNDECIDED));
		break;
	case SYSCALL_CLOSE: end_close(sw, p); break;
	case SYSCALL_GETLK:
	case SYSCALL_MKDIR:
	case SYSCALL_RMDIR:
	case SYSCALL_UNLINK:
	case SYSCALL_RENAME:
	case SYSCALL_TRUNCATE:
	case SYSCALL_FSYNC: break;
	}
}
