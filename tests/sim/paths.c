/* See paths.h. */
#include "paths.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdio.h>
#include <string.h>
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "kernel.h"

static void start_attempt(struct process *p);
static void start_walk(struct process *p);
static void search_directory(struct process *p);

bool path_call_locks_directory(const struct process *p)
{
	const enum syscall_kind kind = p->call.kind;

	if (kind == SYSCALL_OPEN)
		return (p->call.flags & O_CREAT) != 0;
	return kind == SYSCALL_MKDIR || kind == SYSCALL_RMDIR || kind == SYSCALL_UNLINK ||
	       kind == SYSCALL_RENAME;
}

static const char *last_name_of(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash != NULL ? slash + 1 : path;
}

/* ---- known names ---- */

static struct known_dentry *find_dentry(const struct process *p, const char *name)
{
	struct known_dentry *all = p->kernel->dentries.all;

	for (struct known_dentry *d = all; d < all + KNOWN_NAMES_MAX; d++)
		if (d->ino != 0 && d->dir == p->walk.dir && strcmp(d->name, name) == 0)
			return d;
	return NULL;
}

static struct known_dentry *take_free_dentry(struct known_dentries *t)
{
	for (struct known_dentry *d = t->all; d < t->all + KNOWN_NAMES_MAX; d++)
		if (d->ino == 0)
			return d;
	return &t->all[t->n_evicted++ % KNOWN_NAMES_MAX];
}

/* With `ino` 0, forget the name. */
static void set_dentry(const struct process *p, const char *name, uint64_t ino)
{
	struct known_dentry *d = find_dentry(p, name);

	if (d == NULL && ino == 0)
		return;
	if (d == NULL)
		d = take_free_dentry(&p->kernel->dentries);
	*d = (struct known_dentry){p->walk.dir, .ino = ino};
	strcpy(d->name, name);
}

/* ---- the repetition after ESTALE ---- */

static bool may_repeat_walk(const struct process *p)
{
	return p->walk.stage == PATH_WALKS && !p->walk.has_repeated_walk &&
	       p->call.kind != SYSCALL_OPEN;
}

static bool may_repeat_call(const struct process *p)
{
	const enum syscall_kind kind = p->call.kind;

	if (p->walk.has_repeated_call)
		return false;
	switch (p->walk.stage) {
	case PATH_WALKS: return kind == SYSCALL_OPEN || kind == SYSCALL_TRUNCATE;
	case PATH_LOOKS_UP: return kind != SYSCALL_MKDIR;
	case PATH_COMPLETES: break;
	}
	return true;
}

static void end_attempt(struct process *p, int err)
{
	p->walk.locks_directory = false;
	if (err != -ESTALE || !(may_repeat_walk(p) || may_repeat_call(p))) {
		syscall_end(p, err);
		return;
	}
	sim_trace(p->kernel->host->sim, "%s: process %d resolves its path again",
	          p->kernel->host->name, p->pid);
	if (may_repeat_walk(p)) {
		p->walk.has_repeated_walk = true;
		syscall_continue(p, start_walk);
	} else {
		p->walk.has_repeated_call = true;
		syscall_continue(p, start_attempt);
	}
}

/* ---- permission checks and lookups ---- */

/* Linux ignores attributes if the inode has changed since it asked for them. This file only grows, which makes that test
 * simple. */
static void note_size(struct kernel *k, const struct fuse_attr *attr)
{
	if (attr->ino == k->appended.ino)
		k->appended.size = max_u64(k->appended.size, attr->size);
}

static void on_attributes(struct process *p, int err, const void *body, size_t)
{
	if (err != 0) {
		end_attempt(p, err);
		return;
	}
	note_size(p->kernel, &((const struct fuse_attr_out *)body)->attr);
	syscall_continue(p, p->walk.next);
}

static void check_permission(struct process *p, uint64_t ino, process_step next)
{
	const struct fuse_getattr_in in = {0};

	p->walk.next = next;
	if (p->kernel->options.check_permission)
		syscall_send(p, FUSE_GETATTR, ino, &in, sizeof(in), on_attributes);
	else
		next(p);
}

static void send_name(struct process *p, uint32_t opcode, process_on_reply on_reply)
{
	syscall_send(p, opcode, p->walk.dir, p->walk.name, strlen(p->walk.name) + 1, on_reply);
}

static uint64_t ino_of_entry(int err, const void *body)
{
	return err == 0 ? ((const struct fuse_entry_out *)body)->nodeid : 0;
}

static void on_looked_up(struct process *p, int err, const void *body, size_t)
{
	if (err != 0 && err != -ENOENT) {
		end_attempt(p, err);
		return;
	}
	if (err == 0)
		note_size(p->kernel, &((const struct fuse_entry_out *)body)->attr);
	p->walk.ino = ino_of_entry(err, body);
	set_dentry(p, p->walk.name, p->walk.ino);
	p->walk.locks_directory = p->walk.stage != PATH_WALKS;
	syscall_continue(p, p->walk.next);
}

static void look_up_unknown_name(struct process *p)
{
	p->walk.locks_directory = true;
	send_name(p, FUSE_LOOKUP, on_looked_up);
}

static void on_revalidated(struct process *p, int err, const void *body, size_t)
{
	if (err == -EINTR || err == -ENOMEM) {
		end_attempt(p, err);
	} else if (ino_of_entry(err, body) == p->walk.ino) {
		note_size(p->kernel, &((const struct fuse_entry_out *)body)->attr);
		syscall_continue(p, p->walk.next);
	} else {
		set_dentry(p, p->walk.name, 0);
		syscall_continue(p, look_up_unknown_name);
	}
}

/* Set walk.ino to the inode of walk.name. */
static void look_up(struct process *p, process_step next)
{
	const struct known_dentry *d = find_dentry(p, p->walk.name);

	p->walk.next = next;
	if (d == NULL) {
		look_up_unknown_name(p);
		return;
	}
	p->walk.ino = d->ino;
	send_name(p, FUSE_LOOKUP, on_revalidated);
}

/* ---- the last request of each call ---- */

static void install_file(struct process *p, const struct fuse_open_out *out)
{
	struct open_file *f = mem_alloc(sizeof(*f));

	*f = (struct open_file){.id = ++p->kernel->last_id,
	                        .ino = p->walk.ino,
	                        .fh = out->fh,
	                        .flags = p->call.flags,
	                        .opener = p->pid,
	                        .needs_flush = (out->open_flags & FOPEN_NOFLUSH) == 0,
	                        .n_descriptors = 1};
	rfs_check(p->fds[p->call.fd] == NULL);
	p->fds[p->call.fd] = f;
}

static void on_completed(struct process *p, int err, const void *body, size_t)
{
	const enum syscall_kind kind = p->call.kind;

	if (err == 0 && kind == SYSCALL_OPEN) {
		install_file(p, body);
	} else if (err == 0 && kind == SYSCALL_MKDIR) {
		set_dentry(p, p->walk.name, ino_of_entry(err, body));
	} else if (err == 0 && (kind == SYSCALL_RMDIR || kind == SYSCALL_UNLINK)) {
		set_dentry(p, p->walk.name, 0);
	} else if (err == 0 && kind == SYSCALL_RENAME) {
		set_dentry(p, last_name_of(p->call.old_name), 0);
		set_dentry(p, p->walk.name, p->walk.old_ino);
	}
	end_attempt(p, err);
}

static void on_created(struct process *p, int err, const void *body, size_t)
{
	const struct fuse_entry_out *entry = body;

	if (err == 0) {
		p->walk.ino = entry->nodeid;
		set_dentry(p, p->walk.name, entry->nodeid);
		install_file(p, (const struct fuse_open_out *)(entry + 1));
	} else if (err == -ESTALE && may_repeat_call(p)) {
		sim_trace(p->kernel->host->sim, "%s: process %d repeats creat(2)",
		          p->kernel->host->name, p->pid);
	}
	end_attempt(p, err);
}

static void send_open(struct process *p)
{
	const struct fuse_open_in in = {.flags = (uint32_t)(p->call.flags & ~O_CREAT)};
	const uint32_t opcode = (p->call.flags & O_DIRECTORY) != 0 ? FUSE_OPENDIR : FUSE_OPEN;

	syscall_send(p, opcode, p->walk.ino, &in, sizeof(in), on_completed);
}

static void send_truncate(struct process *p)
{
	const struct fuse_setattr_in in = {.valid = FATTR_SIZE};

	syscall_send(p, FUSE_SETATTR, p->walk.ino, &in, sizeof(in), on_completed);
}

static void send_create(struct process *p)
{
	const struct fuse_create_in in = {.flags = (uint32_t)p->call.flags, .mode = S_IFREG | 0644};
	const struct kernel_request r = {FUSE_CREATE,  p->walk.dir, &in,
	                                 p->walk.name, sizeof(in),  strlen(p->walk.name) + 1};

	kernel_send(p, &r, on_created);
}

static void send_mkdir(struct process *p)
{
	const struct fuse_mkdir_in in = {.mode = 0755};
	const struct kernel_request r = {FUSE_MKDIR,   p->walk.dir, &in,
	                                 p->walk.name, sizeof(in),  strlen(p->walk.name) + 1};

	kernel_send(p, &r, on_completed);
}

static void send_removal(struct process *p)
{
	send_name(p, p->call.kind == SYSCALL_RMDIR ? FUSE_RMDIR : FUSE_UNLINK, on_completed);
}

static void send_rename(struct process *p)
{
	const struct fuse_rename_in in = {.newdir = p->walk.dir};
	char names[2 * PATH_NAME_BYTES];
	const int len = snprintf(names, sizeof(names), "%s%c%s", last_name_of(p->call.old_name), 0,
	                         p->walk.name);
	const struct kernel_request r = {FUSE_RENAME, p->walk.dir, &in,
	                                 names,       sizeof(in),  (size_t)len + 1};

	kernel_send(p, &r, on_completed);
}

static void complete(struct process *p, uint64_t checked_ino, process_step send)
{
	p->walk.stage = PATH_COMPLETES;
	check_permission(p, checked_ino, send);
}

/* ---- the last name ---- */

static void use_file(struct process *p)
{
	p->walk.locks_directory = false;
	complete(p, p->walk.ino, p->call.kind == SYSCALL_OPEN ? send_open : send_truncate);
}

static void move_file(struct process *p)
{
	complete(p, p->walk.dir, send_rename);
}

static void change_directory(struct process *p)
{
	const enum syscall_kind kind = p->call.kind;
	const bool exists = p->walk.ino != 0;

	if (kind == SYSCALL_OPEN && exists) {
		use_file(p);
	} else if (kind == SYSCALL_MKDIR && exists) {
		end_attempt(p, -EEXIST);
	} else if (kind == SYSCALL_OPEN || kind == SYSCALL_MKDIR) {
		complete(p, p->walk.dir, kind == SYSCALL_OPEN ? send_create : send_mkdir);
	} else if (!exists) {
		end_attempt(p, -ENOENT);
	} else if (kind == SYSCALL_RMDIR || kind == SYSCALL_UNLINK) {
		complete(p, p->walk.dir, send_removal);
	} else {
		p->walk.old_ino = p->walk.ino;
		strcpy(p->walk.name, last_name_of(p->call.name));
		look_up(p, move_file);
	}
}

/* ---- the walk ---- */

static void follow_name(struct process *p)
{
	if (p->walk.ino == 0) {
		end_attempt(p, -ENOENT);
	} else if (*p->walk.rest == '\0') {
		use_file(p);
	} else {
		p->walk.dir = p->walk.ino;
		search_directory(p);
	}
}

static void take_next_name(struct process *p)
{
	struct path_walk *w = &p->walk;
	const size_t len = strcspn(w->rest, "/");

	rfs_check(len < sizeof(w->name));
	memcpy(w->name, w->rest, len);
	w->name[len] = '\0';
	w->rest += len + (w->rest[len] == '/');
	if (*w->rest != '\0' || !path_call_locks_directory(p)) {
		look_up(p, follow_name);
		return;
	}
	w->stage = PATH_LOOKS_UP;
	/* From Linux 6.12 on, open(2) revalidates a known name before it takes the lock. */
	w->locks_directory = p->call.kind != SYSCALL_OPEN || !p->kernel->is_linux_6_12;
	look_up(p, change_directory);
}

static void search_directory(struct process *p)
{
	check_permission(p, p->walk.dir, take_next_name);
}

static void start_walk(struct process *p)
{
	p->walk.stage = PATH_WALKS;
	p->walk.dir = FUSE_ROOT_ID;
	p->walk.rest = p->call.kind == SYSCALL_RENAME ? p->call.old_name : p->call.name;
	search_directory(p);
}

static void start_attempt(struct process *p)
{
	p->walk.has_repeated_walk = false;
	start_walk(p);
}

void path_call_start(struct process *p)
{
	rfs_check(!p->kernel->options.ro || !syscall_changes(&p->call));
	start_attempt(p);
}
