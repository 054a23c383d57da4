/* Turns the system calls of simulated processes into FUSE requests, as fs/fuse/ in Linux does for a
 * mount with direct I/O, atomic O_TRUNC, and no cached names or attributes. */
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/minmax.h"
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

uint64_t process_lock_owner(const struct process *p)
{
	return (uint64_t)p->pid << 32;
}

/* ---- what all system calls share ---- */

void syscall_end(struct process *p, int result)
{
	p->call.result = result;
	p->is_in_call = false;
	p->on_return(p);
}

static void on_last_reply(struct process *p, int err, const void *, size_t)
{
	syscall_end(p, err);
}

void syscall_continue(struct process *p, process_step next)
{
	kernel_schedule(p, rng_below(&p->kernel->host->sim->rng, SWITCH_US_MAX), next);
}

void syscall_send(struct process *p, uint32_t opcode, uint64_t ino, const void *in, size_t len,
                  process_on_reply on_reply)
{
	kernel_send(p, &(struct kernel_request){opcode, ino, .head = in, .head_len = len},
	            on_reply);
}

/* ---- open files ---- */

static void on_read(struct process *p, int err, const void *body, size_t len)
{
	rfs_check(len <= p->call.size);
	if (len > 0)
		memcpy(p->call.bytes, body, len);
	syscall_end(p, err != 0 ? err : (int)len);
}

static void send_read(struct process *p, const struct open_file *f)
{
	const struct fuse_read_in in = {.fh = f->fh,
	                                .offset = p->call.offset,
	                                .size = p->call.size,
	                                .read_flags = FUSE_READ_LOCKOWNER,
	                                .lock_owner = process_lock_owner(p),
	                                .flags = (uint32_t)f->flags};

	syscall_send(p, FUSE_READ, f->ino, &in, sizeof(in), on_read);
}

static void on_written(struct process *p, int err, const void *body, size_t)
{
	struct kernel *k = p->kernel;

	if (err == 0 && p->fds[p->call.fd]->ino == k->appended.ino)
		k->appended.size = max_u64(k->appended.size, p->call.offset + p->call.size);
	syscall_end(p, err != 0 ? err : (int)((const struct fuse_write_out *)body)->size);
}

static void send_write(struct process *p, const struct open_file *f)
{
	const struct fuse_write_in in = {.fh = f->fh,
	                                 .offset = p->call.offset,
	                                 .size = p->call.size,
	                                 .write_flags = FUSE_WRITE_LOCKOWNER,
	                                 .lock_owner = process_lock_owner(p),
	                                 .flags = (uint32_t)f->flags};
	const struct kernel_request r = {FUSE_WRITE,    f->ino,     &in,
	                                 p->call.bytes, sizeof(in), p->call.size};

	kernel_send(p, &r, on_written);
}

static void send_fsync(struct process *p, const struct open_file *f)
{
	const struct fuse_fsync_in in = {.fh = f->fh};

	syscall_send(p, FUSE_FSYNC, f->ino, &in, sizeof(in), on_last_reply);
}

static void on_lock_tested(struct process *p, int err, const void *body, size_t)
{
	syscall_end(p, err != 0 ? err : (int)((const struct fuse_lk_out *)body)->lk.type);
}

static void send_lock(struct process *p, const struct open_file *f)
{
	bool is_flock = p->call.kind == SYSCALL_FLOCK;
	const uint64_t size = p->call.has_range ? p->call.size : LOCKED_BYTES;
	const uint64_t start = p->call.has_range ? p->call.offset : 0;
	const struct fuse_lk_in in = {.fh = f->fh,
	                              .owner = is_flock ? f->id : process_lock_owner(p),
	                              .lk = {.start = start,
	                                     .end = is_flock ? INT64_MAX : start + size - 1,
	                                     .type = (uint32_t)p->call.flags,
	                                     .pid = (uint32_t)p->pid},
	                              .lk_flags = is_flock ? FUSE_LK_FLOCK : 0};

	if (p->call.kind == SYSCALL_GETLK)
		syscall_send(p, FUSE_GETLK, f->ino, &in, sizeof(in), on_lock_tested);
	else
		syscall_send(p, p->call.waits ? FUSE_SETLKW : FUSE_SETLK, f->ino, &in, sizeof(in),
		             on_last_reply);
}

static bool is_directory(const struct open_file *f)
{
	return (f->flags & O_DIRECTORY) != 0;
}

/* Linux does not ask the mount. */
static void lock_directory(struct process *p, struct open_file *f)
{
	rfs_check(p->call.flags == F_WRLCK);
	f->locker = p->pid;
	syscall_end(p, 0);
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
static void on_released(struct process *p, int err, const void *, size_t)
{
	rfs_check(err == 0);
	syscall_end(p, p->call.result);
}

static void drop_closed_file(struct process *p)
{
	struct open_file *f = p->closing;
	const struct fuse_release_in in = {.fh = f->fh, .flags = (uint32_t)f->flags};
	const uint32_t opcode = is_directory(f) ? FUSE_RELEASEDIR : FUSE_RELEASE;
	uint64_t ino = f->ino;

	p->closing = NULL;
	if (--f->n_descriptors > 0) {
		syscall_end(p, p->call.result);
		return;
	}
	free(f);
	syscall_send(p, opcode, ino, &in, sizeof(in), on_released);
}

static void on_flushed(struct process *p, int err, const void *, size_t)
{
	p->call.result = err;
	syscall_continue(p, drop_closed_file);
}

static void close_descriptor(struct process *p, struct open_file *f)
{
	const struct fuse_flush_in in = {.fh = f->fh, .lock_owner = process_lock_owner(p)};

	p->fds[p->call.fd] = NULL;
	p->closing = f;
	if (f->needs_flush && !is_directory(f))
		syscall_send(p, FUSE_FLUSH, f->ino, &in, sizeof(in), on_flushed);
	else
		drop_closed_file(p);
}

bool syscall_changes(const struct syscall *call)
{
	if (call->kind == SYSCALL_OPEN)
		return (call->flags & (O_WRONLY | O_RDWR | O_CREAT | O_TRUNC)) != 0;
	return call->kind == SYSCALL_TRUNCATE || call->kind == SYSCALL_WRITE ||
	       call->kind == SYSCALL_SET_OWNER || call->kind == SYSCALL_RENAME ||
	       call->kind == SYSCALL_MKDIR || call->kind == SYSCALL_RMDIR ||
	       call->kind == SYSCALL_UNLINK;
}

bool syscall_locks(const struct syscall *call)
{
	return call->kind == SYSCALL_FLOCK || call->kind == SYSCALL_SETLK;
}

void syscall_start(struct process *p, process_step on_return)
{
	struct open_file *f = p->fds[p->call.fd];

	p->on_return = on_return;
	p->call.result = 0;
	p->call.has_truncating_file = f != NULL && (f->flags & O_TRUNC) != 0;
	kernel_enter(p);
	switch (p->call.kind) {
	case SYSCALL_OPEN:
	case SYSCALL_MKDIR:
	case SYSCALL_RMDIR:
	case SYSCALL_UNLINK:
	case SYSCALL_RENAME:
	case SYSCALL_TRUNCATE: path_call_start(p); break;
	case SYSCALL_READ: send_read(p, f); break;
	case SYSCALL_WRITE:
		if (f->ino == p->kernel->appended.ino && (f->flags & O_APPEND) != 0)
			p->call.offset = (uint32_t)p->kernel->appended.size;
		send_write(p, f);
		break;
	case SYSCALL_FSYNC: send_fsync(p, f); break;
	case SYSCALL_FLOCK:
		if (is_directory(f))
			lock_directory(p, f);
		else
			send_lock(p, f);
		break;
	case SYSCALL_GETLK:
	case SYSCALL_SETLK: send_lock(p, f); break;
	case SYSCALL_SET_OWNER: send_set_owner(p, f); break;
	case SYSCALL_CLOSE: close_descriptor(p, f); break;
	}
}
