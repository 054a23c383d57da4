/* Turns the system calls of simulated processes into FUSE requests, as fs/fuse/ in Linux does for a
 * mount with direct I/O, atomic O_TRUNC, and no cached names or attributes. */
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/mem.h"
#include "kernel.h"

#define INIT_PID      1
#define SWITCH_US_MAX 200u /* the longest delay until a process runs again after a reply */
#define LOCKED_BYTES  16u

/* ---- processes ---- */

struct process *process_fork(struct kernel *k, const struct process *parent)
{
	struct process *p = k->processes;

	while (p->pid != 0)
		rfs_check(++p < k->processes + KERNEL_PROCESSES_MAX);
	*p = (struct process){.kernel = k,
	                      .pid = ++k->newest_pid,
	                      .parent = parent != NULL ? parent->pid : INIT_PID,
	                      .signal = CALLER_CONTINUES};
	p->job = parent != NULL ? parent->job
	                        : access_id_of_name(fs_str_of(k->host->name)) << 16 |
	                                  (uint64_t)(p->pid % SIM_JOBS_MAX + 1);
	for (unsigned fd = 0; parent != NULL && fd < PROCESS_FDS; fd++)
		if ((p->fds[fd] = parent->fds[fd]) != NULL)
			p->fds[fd]->n_descriptors++;
	return p;
}

void process_dup(struct process *p, unsigned from, unsigned to)
{
	rfs_check(p->fds[to] == NULL);
	p->fds[to] = p->fds[from];
	p->fds[to]->n_descriptors++;
}

void process_end(struct process *p)
{
	struct process *all = p->kernel->processes;

	for (struct process *child = all; child < all + KERNEL_PROCESSES_MAX; child++)
		if (child->parent == p->pid)
			child->parent = INIT_PID;
	*p = (struct process){0};
}

/* The owner of the fcntl(2) locks of a process. It never equals the id of an open file, which owns flock(2)
 * locks. */
static uint64_t lock_owner_of(const struct process *p)
{
	return (uint64_t)p->pid << 32;
}

/* ---- what all system calls share ---- */

static void end_call(struct process *p, int result)
{
	p->call.result = result;
	p->kernel->has_reached_cluster |= result > 0 && !p->kernel->mount.stale;
	p->on_return(p);
}

static void on_last_reply(struct process *p, int err, const void *body, size_t len)
{
	(void)body;
	(void)len;
	end_call(p, err);
}

static void continue_call(struct process *p, process_step next)
{
	kernel_schedule(p, rng_below(&p->kernel->host->sim->rng, SWITCH_US_MAX), next);
}

static void send_struct(struct process *p, uint32_t opcode, uint64_t ino, const void *in,
                        size_t len, process_on_reply on_reply)
{
	kernel_send(p, &(struct kernel_request){opcode, ino, .head = in, .head_len = len},
	            on_reply);
}

/* ---- system calls that take a path: open(2), truncate(2) and rename(2) ---- */

static void send_lookup(struct process *p);
static void look_up_next_name(struct process *p);

/* After ESTALE, Linux resolves the path once more. */
static void end_named_call(struct process *p, int err)
{
	if (err != -ESTALE || p->is_repeated) {
		end_call(p, err);
		return;
	}
	sim_trace(p->kernel->host->sim, "%s: process %d resolves its path again",
	          p->kernel->host->name, p->pid);
	p->is_repeated = true;
	continue_call(p, send_lookup);
}

static void install_file(struct process *p, const struct fuse_open_out *out)
{
	struct open_file *f = mem_alloc(sizeof(*f));

	*f = (struct open_file){.id = ++p->kernel->last_id,
	                        .ino = p->ino,
	                        .fh = out->fh,
	                        .flags = p->call.flags,
	                        .opener = p->pid,
	                        .needs_flush = (out->open_flags & FOPEN_NOFLUSH) == 0,
	                        .n_descriptors = 1};
	rfs_check(p->fds[p->call.fd] == NULL);
	p->fds[p->call.fd] = f;
}

static void on_opened(struct process *p, int err, const void *body, size_t len)
{
	(void)len;
	if (err == 0)
		install_file(p, body);
	end_named_call(p, err);
}

static void on_created(struct process *p, int err, const void *body, size_t len)
{
	const struct fuse_entry_out *entry = body;

	(void)len;
	if (err == 0) {
		p->ino = entry->nodeid;
		install_file(p, (const struct fuse_open_out *)(entry + 1));
	} else if (err == -ESTALE && !p->is_repeated) {
		sim_trace(p->kernel->host->sim, "%s: process %d repeats creat(2)",
		          p->kernel->host->name, p->pid);
	}
	end_named_call(p, err);
}

static void on_changed_by_name(struct process *p, int err, const void *body, size_t len)
{
	(void)body;
	(void)len;
	end_named_call(p, err);
}

static void send_open(struct process *p)
{
	const struct fuse_open_in in = {.flags = (uint32_t)(p->call.flags & ~O_CREAT)};

	send_struct(p, FUSE_OPEN, p->ino, &in, sizeof(in), on_opened);
}

static void send_create(struct process *p)
{
	const struct fuse_create_in in = {.flags = (uint32_t)p->call.flags, .mode = S_IFREG | 0644};
	const struct kernel_request r = {FUSE_CREATE,  FUSE_ROOT_ID, &in,
	                                 p->call.name, sizeof(in),   strlen(p->call.name) + 1};

	kernel_send(p, &r, on_created);
}

static void send_truncate(struct process *p)
{
	const struct fuse_setattr_in in = {.valid = FATTR_SIZE};

	send_struct(p, FUSE_SETATTR, p->ino, &in, sizeof(in), on_changed_by_name);
}

static void send_rename(struct process *p)
{
	const struct fuse_rename_in in = {.newdir = FUSE_ROOT_ID};
	char names[2 * SYSCALL_BYTES_MAX];
	const int len = snprintf(names, sizeof(names), "%s%c%s", p->call.old_name, 0, p->call.name);
	const struct kernel_request r = {FUSE_RENAME, FUSE_ROOT_ID, &in,
	                                 names,       sizeof(in),   (size_t)len + 1};

	kernel_send(p, &r, on_changed_by_name);
}

static void on_target_found(struct process *p, int err, const void *body, size_t len)
{
	(void)body;
	(void)len;
	if (err == 0 || err == -ENOENT)
		continue_call(p, send_rename);
	else
		end_named_call(p, err);
}

static void look_up_target(struct process *p)
{
	send_struct(p, FUSE_LOOKUP, FUSE_ROOT_ID, p->call.name, strlen(p->call.name) + 1,
	            on_target_found);
}

static void on_looked_up(struct process *p, int err, const void *body, size_t len)
{
	(void)len;
	if (err == 0) {
		p->ino = ((const struct fuse_entry_out *)body)->nodeid;
		if (*p->unresolved != '\0')
			continue_call(p, look_up_next_name);
		else if (p->call.kind == SYSCALL_RENAME)
			continue_call(p, look_up_target);
		else
			continue_call(p, p->call.kind == SYSCALL_OPEN ? send_open : send_truncate);
	} else if (err == -ENOENT && (p->call.flags & O_CREAT) != 0) {
		continue_call(p, send_create);
	} else {
		end_named_call(p, err);
	}
}

static void look_up_next_name(struct process *p)
{
	const size_t len = strcspn(p->unresolved, "/");
	const struct kernel_request r = {FUSE_LOOKUP, p->ino, p->unresolved, "", len, 1};

	p->unresolved += len + (p->unresolved[len] == '/');
	kernel_send(p, &r, on_looked_up);
}

static void send_lookup(struct process *p)
{
	p->ino = FUSE_ROOT_ID;
	p->unresolved = p->call.kind == SYSCALL_RENAME ? p->call.old_name : p->call.name;
	look_up_next_name(p);
}

/* ---- open files ---- */

static void on_read(struct process *p, int err, const void *body, size_t len)
{
	rfs_check(len <= p->call.size);
	if (len > 0)
		memcpy(p->call.bytes, body, len);
	end_call(p, err != 0 ? err : (int)len);
}

static void send_read(struct process *p, const struct open_file *f)
{
	const struct fuse_read_in in = {.fh = f->fh,
	                                .offset = p->call.offset,
	                                .size = p->call.size,
	                                .read_flags = FUSE_READ_LOCKOWNER,
	                                .lock_owner = lock_owner_of(p),
	                                .flags = (uint32_t)f->flags};

	send_struct(p, FUSE_READ, f->ino, &in, sizeof(in), on_read);
}

static void on_written(struct process *p, int err, const void *body, size_t len)
{
	(void)len;
	end_call(p, err != 0 ? err : (int)((const struct fuse_write_out *)body)->size);
}

static void send_write(struct process *p, const struct open_file *f)
{
	const struct fuse_write_in in = {.fh = f->fh,
	                                 .offset = p->call.offset,
	                                 .size = p->call.size,
	                                 .write_flags = FUSE_WRITE_LOCKOWNER,
	                                 .lock_owner = lock_owner_of(p),
	                                 .flags = (uint32_t)f->flags};
	const struct kernel_request r = {FUSE_WRITE,    f->ino,     &in,
	                                 p->call.bytes, sizeof(in), p->call.size};

	kernel_send(p, &r, on_written);
}

static void send_fsync(struct process *p, const struct open_file *f)
{
	const struct fuse_fsync_in in = {.fh = f->fh};

	send_struct(p, FUSE_FSYNC, f->ino, &in, sizeof(in), on_last_reply);
}

static void on_lock_tested(struct process *p, int err, const void *body, size_t len)
{
	(void)len;
	end_call(p, err != 0 ? err : (int)((const struct fuse_lk_out *)body)->lk.type);
}

static void send_lock(struct process *p, const struct open_file *f)
{
	bool is_flock = p->call.kind == SYSCALL_FLOCK;
	const uint64_t size = p->call.has_range ? p->call.size : LOCKED_BYTES;
	const uint64_t start = p->call.has_range ? p->call.offset : 0;
	const struct fuse_lk_in in = {.fh = f->fh,
	                              .owner = is_flock ? f->id : lock_owner_of(p),
	                              .lk = {.start = start,
	                                     .end = is_flock ? INT64_MAX : start + size - 1,
	                                     .type = (uint32_t)p->call.flags,
	                                     .pid = (uint32_t)p->pid},
	                              .lk_flags = is_flock ? FUSE_LK_FLOCK : 0};

	if (p->call.kind == SYSCALL_GETLK)
		send_struct(p, FUSE_GETLK, f->ino, &in, sizeof(in), on_lock_tested);
	else
		send_struct(p, p->call.waits ? FUSE_SETLKW : FUSE_SETLK, f->ino, &in, sizeof(in),
		            on_last_reply);
}

static void send_set_owner(struct process *p, const struct open_file *f)
{
	static const char name_and_value[] = FS_XATTR_OWNER "\0open";
	const struct fuse_setxattr_in in = {.size = sizeof("open") - 1};
	const struct kernel_request r = {FUSE_SETXATTR,
	                                 f->ino,
	                                 &in,
	                                 name_and_value,
	                                 FUSE_COMPAT_SETXATTR_IN_SIZE,
	                                 sizeof(name_and_value) - 1};

	kernel_send(p, &r, on_last_reply);
}

/* ---- close(2) ---- */

/* Linux does not wait for the reply to FUSE_RELEASE. The simulated close(2) does, which is harmless because the mount
 * replies at once. */
static void on_released(struct process *p, int err, const void *body, size_t len)
{
	(void)body;
	(void)len;
	rfs_check(err == 0);
	end_call(p, p->call.result);
}

static void drop_closed_file(struct process *p)
{
	struct open_file *f = p->closing;
	const struct fuse_release_in in = {.fh = f->fh, .flags = (uint32_t)f->flags};
	uint64_t ino = f->ino;

	p->closing = NULL;
	if (--f->n_descriptors > 0) {
		end_call(p, p->call.result);
		return;
	}
	free(f);
	send_struct(p, FUSE_RELEASE, ino, &in, sizeof(in), on_released);
}

static void on_flushed(struct process *p, int err, const void *body, size_t len)
{
	(void)body;
	(void)len;
	p->call.result = err;
	continue_call(p, drop_closed_file);
}

static void close_descriptor(struct process *p, struct open_file *f)
{
	const struct fuse_flush_in in = {.fh = f->fh, .lock_owner = lock_owner_of(p)};

	p->fds[p->call.fd] = NULL;
	p->closing = f;
	if (f->needs_flush)
		send_struct(p, FUSE_FLUSH, f->ino, &in, sizeof(in), on_flushed);
	else
		drop_closed_file(p);
}

bool syscall_changes(const struct syscall *call)
{
	if (call->kind == SYSCALL_OPEN)
		return (call->flags & (O_WRONLY | O_RDWR | O_CREAT | O_TRUNC)) != 0;
	return call->kind == SYSCALL_TRUNCATE || call->kind == SYSCALL_WRITE ||
	       call->kind == SYSCALL_SET_OWNER || call->kind == SYSCALL_RENAME;
}

void syscall_start(struct process *p, process_step on_return)
{
	struct open_file *f = p->fds[p->call.fd];

	p->on_return = on_return;
	p->is_repeated = p->was_interrupted = false;
	p->call.result = 0;
	p->timeout_ms = p->kernel->options.timeout_ms;
	p->outage_ms = p->kernel->options.outage_ms;
	switch (p->call.kind) {
	case SYSCALL_OPEN:
	case SYSCALL_RENAME:
	case SYSCALL_TRUNCATE: send_lookup(p); break;
	case SYSCALL_READ: send_read(p, f); break;
	case SYSCALL_WRITE: send_write(p, f); break;
	case SYSCALL_FSYNC: send_fsync(p, f); break;
	case SYSCALL_FLOCK:
	case SYSCALL_GETLK:
	case SYSCALL_SETLK: send_lock(p, f); break;
	case SYSCALL_SET_OWNER: send_set_owner(p, f); break;
	case SYSCALL_CLOSE: close_descriptor(p, f); break;
	}
}
