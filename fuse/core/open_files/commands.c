/* Groups changes into the commands that `raftctl log` shows, by the rules in commands.h. */
#include "commands.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <utlist.h>
#include "handle.h"
#include "requester.h"
#include "../../../src/model/object.h"
#include "../../../src/model/op_table.h"

#define PAUSE_MS ((uint64_t)SOURCE_PAUSE_NS / 1000000u)
/* A read that takes at least this long is blamed on a slow cluster. Its time then does not count toward PAUSE_MS, the
 * idle time after which a process begins a new command. */
#define STALL_MS      100u
#define ANCESTORS_MAX 8u

/* The hash is never 0, because 0 marks an empty slot. */
static uint64_t hash_number(uint64_t number, uint64_t seed)
{
	return XXH3_64bits_withSeed(&number, sizeof(number), seed) | 1ull << 63;
}

/* ---- the command that each process is running ---- */

static struct current_command *find_current(struct mount *m, uint64_t owner)
{
	struct current_command *row = m->commands.current[owner % COMMAND_ROWS];

	for (size_t i = 0; i < COMMAND_ROW_LEN; i++)
		if (row[i].owner == owner)
			return &row[i];
	return NULL;
}

static struct current_command *find_or_add_current(struct mount *m, uint64_t owner)
{
	struct current_command *row = m->commands.current[owner % COMMAND_ROWS];
	struct current_command *c = find_current(m, owner);

	rfs_check(owner != 0); /* 0 marks an empty slot */
	if (c != NULL)
		return c;
	c = row;
	for (size_t i = 1; i < COMMAND_ROW_LEN; i++)
		if (row[i].last_ms < c->last_ms)
			c = &row[i];
	*c = (struct current_command){.owner = owner};
	return c;
}

/* Returns the table entry of the command `ref`, or NULL if its process has begun another command since. */
static struct current_command *find_command(struct mount *m, const struct command_ref *ref)
{
	struct current_command *c = ref->owner != 0 ? find_current(m, ref->owner) : NULL;

	return c != NULL && c->number == ref->number ? c : NULL;
}

static uint32_t new_number(struct mount *m)
{
	return m->commands.last_number = m->commands.last_number % UINT32_MAX + 1;
}

/* ---- which files a command has written ---- */

enum mark {
	MARK_WRITTEN, /* the command has written and closed this inode */
	/* The command has written and closed this inode, and it is not a temporary file. */
	MARK_LASTING,
	/* The command has written a file under this name, such as f.tmp, and has then renamed it to f. */
	MARK_TEMP_NAME,
};

static uint64_t hash_mark(uint32_t command, enum mark mark, uint64_t object)
{
	return hash_number(object, (uint64_t)command << 8 | mark);
}

static bool has_mark(const struct mount *m, uint32_t command, enum mark mark, uint64_t object)
{
	const uint64_t hash = hash_mark(command, mark, object);

	for (size_t i = 0; i < COMMAND_ROW_LEN; i++)
		if (m->commands.marks[hash % COMMAND_MARK_ROWS][i] == hash)
			return true;
	return false;
}

static void add_mark(struct mount *m, uint64_t hash)
{
	uint64_t *row = m->commands.marks[hash % COMMAND_MARK_ROWS];

	if (row[0] != hash)
		memmove(row + 1, row, (COMMAND_ROW_LEN - 1) * sizeof(*row));
	row[0] = hash;
}

/* ---- finding the process to which a change is attributed ---- */

struct process {
	pid_t pid, parent;
	struct thread_label label;
};

static uint64_t owner_of(const struct process *p)
{
	return hash_number(
	        (uint64_t)p->pid,
	        XXH3_64bits_withSeed(p->label.name, strlen(p->label.name), p->label.job));
}

/* Replace `p` by its parent process. Returns false if /proc hides the parent, or if the parent is in another process
 * session. */
static bool go_to_parent(const struct mount *m, struct process *p)
{
	const struct mount_processes *ask = m->shell->processes;
	struct process up;

	if (p->parent <= 0 || !ask->get_label(m, p->parent, &up.label) ||
	    up.label.job != p->label.job || !ask->get_ids(m, p->parent, &up.pid, &up.parent))
		return false;
	*p = up;
	return true;
}

static bool has_name(const struct process *p, const char *name)
{
	return strcmp(p->label.name, name) == 0;
}

static bool runs_helpers(const struct process *p)
{
	static const char *const patterns[] = {"find", "xargs", "git", "git-*", "rsync", "tar"};

	for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++)
		if (fnmatch(patterns[i], p->label.name, 0) == 0)
			return true;
	return false;
}

/* Changes of a process that find, git or a similar program has started are attributed to that program. If `p` is such a
 * process, replace `p` by that program and return true. One `sh -c` may lie between the two. */
static bool go_to_program_of_helper(const struct mount *m, struct process *p)
{
	struct process up = *p;

	if (!go_to_parent(m, &up) ||
	    ((has_name(&up, "sh") || has_name(&up, "bash")) && !go_to_parent(m, &up)) ||
	    !runs_helpers(&up))
		return false;
	*p = up;
	return true;
}

/* If the process `p` is a worker that a program has forked, replace `p` by that program's process. Ancestors count as
 * the same program if they have the same name. Only `p` is checked with is_worker(), because that call could block in
 * /proc for an ancestor. */
static void go_to_program_of_worker(struct mount *m, struct process *p)
{
	struct process up = *p;

	for (unsigned i = 0; i < ANCESTORS_MAX && go_to_parent(m, &up); i++) {
		if (!has_name(&up, p->label.name) ||
		    (i == 0 && !m->shell->processes->is_worker(m, p->pid)))
			return;
		*p = up;
		if (find_current(m, owner_of(p)) != NULL)
			return;
	}
}

static void find_owner(struct mount *m, struct command_thread *t, bool is_outside_exec)
{
	const struct mount_processes *ask = m->shell->processes;
	struct process p = {.pid = t->tid, .label = t->label};
	pid_t own_pid;

	if (ask->get_ids(m, t->tid, &p.pid, &p.parent) && p.pid != t->tid &&
	    !ask->get_label(m, p.pid, &p.label))
		p.label = t->label;
	memcpy(t->program, p.label.name, sizeof(t->program));
	own_pid = p.pid;
	if (is_outside_exec)
		go_to_program_of_worker(m, &p);
	t->is_worker = p.pid != own_pid && !runs_helpers(&p);
	for (unsigned i = 0; i < ANCESTORS_MAX && go_to_program_of_helper(m, &p); i++)
		continue;
	t->owner = owner_of(&p);
	t->has_passes = runs_helpers(&p) || has_name(&p, "shred");
}

static bool get_label(const struct mount *m, pid_t tid, struct thread_label *label)
{
	return tid > 0 && m->shell->processes->get_label != NULL &&
	       m->shell->processes->get_label(m, tid, label);
}

/* Find the program name of thread `tid`, and the process to which its changes are attributed. The thread must be
 * waiting for a reply. `tid` is 0 if the thread is unknown. The answer is cached until the thread has been idle for
 * PAUSE_MS, or has changed its name (execve(2)) or its process session (setsid(2)).
 *
 * Set `is_outside_exec` only if the request cannot come from execve(2). While that call closes files, it may hold a
 * lock that blocks the readers of /proc/PID. */
static struct command_thread find_thread(struct mount *m, pid_t tid, uid_t uid,
                                         bool is_outside_exec)
{
	struct command_thread *t = &m->commands.threads[(unsigned)tid % COMMAND_THREADS];
	const uint64_t now = mount_now_ms(m), user = hash_number(uid, m->in_use.id);
	struct thread_label label;

	if (!get_label(m, tid, &label))
		return (struct command_thread){.label.job = user, .is_worker = true, .owner = user};
	if (t->tid != tid || now - t->last_ms >= PAUSE_MS || t->label.job != label.job ||
	    strcmp(t->label.name, label.name) != 0) {
		*t = (struct command_thread){.tid = tid, .label = label};
		find_owner(m, t, is_outside_exec);
		/* During execve(2), find_owner() cannot check whether the process is a forked worker. So do not cache
		 * its answer: with last_ms at 0, the thread's next request calls it again. */
		if (!is_outside_exec)
			return *t;
	}
	t->last_ms = now;
	return *t;
}

/* ---- detecting that a program writes the same file again ---- */

static bool contains_name(struct fs_str longer, struct fs_str name)
{
	return longer.len > name.len && memmem(longer.p, longer.len, name.p, name.len) != NULL;
}

static bool has_named_mark(const struct mount *m, uint32_t command, enum mark mark, uint64_t dir,
                           struct fs_str name)
{
	return has_mark(m, command, mark, inode_number_of(&m->inodes, dir, name));
}

/* Whether `op` begins to replace a file that the command with the number `command` has already written. An editor that
 * saves the file f begins by creating f.tmp or by renaming f to f~, so these steps count too. */
static bool begins_second_version(const struct mount *m, uint32_t command, const struct fs_op *op)
{
	if (op->kind == FS_OP_MKNOD)
		return has_mark(m, command, MARK_TEMP_NAME,
		                object_of_name(op->create.parent, op->create.name));
	if (op->kind == FS_OP_UNLINK)
		return has_named_mark(m, command, MARK_LASTING, op->entry.parent, op->entry.name);
	if (op->kind == FS_OP_RENAME)
		return has_named_mark(m, command, MARK_WRITTEN, op->entry.new_parent,
		                      op->entry.new_name) ||
		       (contains_name(op->entry.new_name, op->entry.name) &&
		        has_named_mark(m, command, MARK_LASTING, op->entry.parent, op->entry.name));
	return fs_op_changes_contents(op) && has_mark(m, command, MARK_WRITTEN, op->ino);
}

/* Handle the rename `op` of a file that `old_command` has written. Record that `command` has written the file under its
 * new name. The two command numbers differ only if the rename itself has begun a new command. */
static void mark_renamed(struct mount *m, uint32_t old_command, uint32_t command,
                         const struct fs_op *op)
{
	const uint64_t ino = inode_number_of(&m->inodes, op->entry.parent, op->entry.name);

	if (!has_mark(m, old_command, MARK_WRITTEN, ino) ||
	    contains_name(op->entry.new_name, op->entry.name))
		return;
	if (command != old_command)
		add_mark(m, hash_mark(command, MARK_WRITTEN, ino));
	add_mark(m, hash_mark(command, MARK_LASTING, ino));
	if (contains_name(op->entry.name, op->entry.new_name))
		add_mark(m, hash_mark(command, MARK_TEMP_NAME,
		                      object_of_name(op->entry.parent, op->entry.name)));
}

/* The number for a further command of a process, or 0 if that needs a new one. The series of numbers must end before it
 * repeats itself. */
static uint32_t continue_number(const struct mount *m, const struct command_thread *t,
                                uint32_t number)
{
	const uint32_t next = number + SOURCE_RESUME_STEP;

	return t->is_worker || next / SOURCE_RESUME_STEP ==
	                               m->commands.last_number / SOURCE_RESUME_STEP
	               ? 0
	               : next;
}

static struct command_ref choose_command(struct mount *m, const struct command_thread *t,
                                         const struct fs_op *op)
{
	struct current_command *c = find_or_add_current(m, t->owner);
	struct command_ref ref = {t->owner, .job = t->label.job};
	const uint64_t now = mount_now_ms(m);
	const uint32_t old_number = c->number;

	if (c->number != 0 && (now - c->last_ms >= PAUSE_MS ||
	                       (!t->has_passes && begins_second_version(m, c->number, op))))
		c->number = continue_number(m, t, c->number);
	if (c->number == 0)
		c->number = new_number(m);
	if (op->kind == FS_OP_RENAME)
		mark_renamed(m, old_number, c->number, op);
	c->last_ms = now;
	rfs_check(c->number != 0);
	ref.number = c->number;
	memcpy(ref.program, t->program, sizeof(ref.program));
	return ref;
}

/* ---- changes through an open file ---- */

static void choose_for_file(struct mount *m, struct file *f, pid_t tid, bool is_outside_exec)
{
	const struct command_thread t = find_thread(m, tid, f->uid, is_outside_exec);

	f->command.ref =
	        choose_command(m, &t, &(struct fs_op){.kind = FS_OP_WRITE, .ino = f->inode->ino});
	f->command.last_ms = mount_now_ms(m);
}

void commands_note_open(struct mount *m, struct file *f)
{
	choose_for_file(m, f, f->pid, true);
}

void commands_note_created(const struct request *r, struct file *f)
{
	rfs_check(r->args.op.kind == FS_OP_MKNOD);
	f->command = (struct file_command){r->command, mount_now_ms(r->mount),
	                                   .is_temporary = (f->flags & O_EXCL) != 0 ||
	                                                   (f->flags & O_ACCMODE) == O_RDWR};
}

/* Attribute the changes through `f` to the program that writes. That may not be the program that opened the file: with
 * `prog > file`, a shell has opened it. Use the name of the process, because threads can have names of their own. */
static void name_after_writer(const struct mount *m, struct file *f, pid_t tid)
{
	const struct mount_processes *ask = m->shell->processes;
	char name[SOURCE_PROGRAM_BYTES] = "";
	pid_t pid, parent;

	f->command.writer = tid;
	if (ask->get_label == NULL || !ask->get_name(m, tid, name) ||
	    strcmp(name, f->command.ref.program) == 0)
		return;
	if (ask->get_ids(m, tid, &pid, &parent) && (pid == tid || ask->get_name(m, pid, name)))
		memcpy(f->command.ref.program, name, sizeof(name));
}

static void use_file(struct request *r, struct file *f)
{
	struct mount *m = r->mount;
	const uint64_t now = mount_now_ms(m);
	const bool changes = fs_op_changes_contents(&r->args.op);
	const pid_t writer = changes ? r->caller : 0;

	rfs_check(f->inode == r->inode);
	/* An open file belongs to no command yet if it was opened only for reading. */
	if (f->command.ref.owner == 0)
		choose_for_file(m, f, writer, false);
	else if (now - f->command.last_ms >= COMMAND_FILE_PAUSE_MS)
		f->command.ref.number = new_number(m);
	if (writer > 0 && writer != f->command.writer)
		name_after_writer(m, f, writer);
	f->command.last_ms = now;
	f->command.has_changed |= changes;
	r->command = f->command.ref;
}

/* Returns the open file through which the process `owner` has just written to the inode of `r`, or NULL. `raftctl log`
 * should show fchmod(2), futimens(2) and fsetxattr(2) together with such writes. But the FUSE requests for these calls
 * do not say which open file they use. */
static struct file *find_written_file(const struct request *r, uint64_t owner)
{
	struct file *f;

	DL_FOREACH (r->inode != NULL && r->parent == 0 ? r->inode->files : NULL, f)
		if (f->command.has_changed && f->command.ref.owner == owner &&
		    mount_now_ms(r->mount) - f->command.last_ms < PAUSE_MS)
			return f;
	return NULL;
}

/* Record that the file was written and closed, so that writing it again begins a new command in `raftctl log`. Also
 * count the process's idle time only from the file's last write. Otherwise a download that stalled in the middle would
 * be split into two commands. */
void commands_note_release(struct mount *m, const struct file *f)
{
	const struct file_command *fc = &f->command;
	struct current_command *c = find_command(m, &fc->ref);

	if (c == NULL || (!fc->has_changed && f->truncation.state != TRUNCATION_PENDING))
		return;
	if (fc->last_ms > c->last_ms)
		c->last_ms = fc->last_ms;
	add_mark(m, hash_mark(c->number, MARK_WRITTEN, f->inode->ino));
	if (!fc->is_temporary)
		add_mark(m, hash_mark(c->number, MARK_LASTING, f->inode->ino));
}

/* ---- the start and the end of a request ---- */

void commands_note_start(struct request *r)
{
	const enum fs_op_kind kind = r->args.op.kind;
	struct file *f = r->inode != NULL ? r->args.file : NULL;
	struct current_command *c;

	rfs_check(r->command.owner == 0);
	if (!r->is_change || fs_op_has(kind, FS_SETS_LOCK) || kind == FS_OP_RELEASE)
		return;
	if (f == NULL) {
		const struct command_thread t =
		        find_thread(r->mount, r->caller, r->uid,
		                    r->args.kind == REQUEST_ORDINARY && r->args.file == NULL);

		f = find_written_file(r, t.owner);
		if (f == NULL)
			r->command = choose_command(r->mount, &t, &r->args.op);
	}
	if (f != NULL)
		use_file(r, f);
	c = find_command(r->mount, &r->command);
	r->extends_command = c != NULL && mount_now_ms(r->mount) - c->last_ms < PAUSE_MS;
}

/* A process that makes no change for PAUSE_MS begins a new command in `raftctl log`. A slow cluster must not cause
 * that. So if the read `r` has taken long, subtract its duration from the time since the process's last change. */
static void discount_stall(const struct request *r)
{
	struct mount *m = r->mount;
	const struct command_thread *t =
	        &m->commands.threads[(unsigned)r->caller % COMMAND_THREADS];
	const uint64_t waited_ms = mount_now_ms(m) - r->began_ms;
	struct current_command *c;

	if (waited_ms >= STALL_MS && r->caller > 0 && t->tid == r->caller &&
	    (c = find_current(m, t->owner)) != NULL && c->last_ms <= r->began_ms)
		c->last_ms += waited_ms;
}

void commands_note_end(const struct request *r)
{
	struct current_command *c = r->extends_command ? find_command(r->mount, &r->command) : NULL;

	rfs_check(!r->extends_command || r->command.owner != 0);
	if (c != NULL)
		c->last_ms = mount_now_ms(r->mount);
	if (!r->is_change)
		discount_stall(r);
	if (r->args.file != NULL && r->command.owner != 0)
		r->args.file->command.last_ms = mount_now_ms(r->mount);
}

/* Find the program that takes a lock, for `raftctl lock list`. The open file caches the answer, so a
 * program that locks in a loop causes only one search in /proc. */
static struct thread_label find_locker(const struct request *r)
{
	struct file_command unknown = {0},
	                    *fc = r->args.file != NULL ? &r->args.file->command : &unknown;

	if (fc->locker == 0 || fc->locker != r->caller) {
		const struct command_thread t = find_thread(r->mount, r->caller, r->uid, false);

		fc->locker = r->caller;
		fc->lockers_label.job = t.label.job;
		memcpy(fc->lockers_label.name, t.program, sizeof(t.program));
	}
	return fc->lockers_label;
}

bool commands_get_source(const struct request *r, struct change_source *source)
{
	const struct mount_processes *ask = r->mount->shell->processes;

	if (r->args.op.kind == FS_OP_LOCK) {
		const struct thread_label label = find_locker(r);

		*source = (struct change_source){.job = label.job};
		memcpy(source->program, label.name, sizeof(source->program));
	} else if (r->command.owner != 0) {
		*source = (struct change_source){r->command.job, .command = r->command.number};
		memcpy(source->program, r->command.program, sizeof(source->program));
	} else {
		return false;
	}
	if (ask->user_name != NULL && r->uid != REQUESTER_UNKNOWN)
		(void)snprintf(source->user, sizeof(source->user), "%s",
		               ask->user_name(r->mount, r->uid));
	return true;
}

/* ---- saving the tables for the next raftfs process ---- */

/* The format is:
 *   - last_number
 *   - owner, last_ms and number of each entry in `current`
 *   - an owner of 0, which ends that list
 *   - all hashes in `marks` */
void commands_save(const struct mount *m, struct buf *out)
{
	const struct commands *all = &m->commands;

	buf_put_u32(out, all->last_number);
	for (size_t k = 0; k < (size_t)COMMAND_ROWS * COMMAND_ROW_LEN; k++) {
		const struct current_command *c =
		        &all->current[k / COMMAND_ROW_LEN][k % COMMAND_ROW_LEN];

		if (c->owner == 0)
			continue;
		buf_put_u64(out, c->owner);
		buf_put_u64(out, c->last_ms);
		buf_put_u32(out, c->number);
	}
	buf_put_u64(out, 0);
	for (size_t row = 0; row < COMMAND_MARK_ROWS; row++)
		for (size_t i = all->marks[row][0] != 0 ? COMMAND_ROW_LEN : 0; i > 0; i--)
			if (all->marks[row][i - 1] != 0)
				buf_put_u64(out, all->marks[row][i - 1]);
}

bool commands_load(struct mount *m, struct reader in)
{
	uint64_t owner;

	m->commands.last_number = reader_u32(&in);
	while ((owner = reader_u64(&in)) != 0) {
		struct current_command *c = find_or_add_current(m, owner);

		c->last_ms = reader_u64(&in);
		c->number = reader_u32(&in);
	}
	while (!in.bad && reader_left(&in) > 0)
		add_mark(m, reader_u64(&in));
	return !in.bad;
}
