/* Tests how a mount groups changes into user commands, the units of `raftctl log` and `undo`. Processes and time are
 * simulated, and nothing is sent. */
#include <check.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "../../fuse/core/open_files/commands.h"
#include "../../fuse/core/open_files/handle.h"
#include "../../src/model/op_table.h"

#define DIR      1u
#define TERMINAL 1 /* the pid of the shell from which every other simulated process descends */

static struct mount m;
static uint64_t shell_ms, last_ino;
static unsigned n_questions;

/* ---- processes ---- */

static struct process {
	pid_t pid, parent;
	struct thread_label label;
	bool is_worker;
} threads[4096];
static pid_t last_tid;

static void execute(pid_t tid, const char *name)
{
	(void)snprintf(threads[tid].label.name, SOURCE_PROGRAM_BYTES, "%s", name);
}

static pid_t spawn(pid_t parent, const char *name)
{
	const pid_t tid = ++last_tid;

	threads[tid] = (struct process){tid, parent, .label.job = 77};
	execute(tid, name);
	return tid;
}

static pid_t fork_worker(pid_t parent)
{
	const pid_t tid = spawn(parent, "");

	threads[tid].label = threads[parent].label;
	threads[tid].is_worker = true;
	return tid;
}

static uint64_t now_ms(const struct mount *)
{
	return shell_ms;
}

static bool get_label(const struct mount *, pid_t tid, struct thread_label *label)
{
	n_questions++;
	*label = threads[tid].label;
	return true;
}

static bool get_name(const struct mount *mount, pid_t tid, char name[SOURCE_PROGRAM_BYTES])
{
	struct thread_label label;

	if (!get_label(mount, tid, &label))
		return false;
	memcpy(name, label.name, sizeof(label.name));
	return true;
}

static bool get_ids(const struct mount *, pid_t tid, pid_t *process, pid_t *parent)
{
	n_questions++;
	*process = threads[tid].pid;
	*parent = threads[tid].parent;
	return true;
}

static bool is_worker(const struct mount *, pid_t pid)
{
	return threads[pid].is_worker;
}

static const struct mount_processes process_questions = {
        .get_label = get_label,
        .get_name = get_name,
        .get_ids = get_ids,
        .is_worker = is_worker,
};

static const struct mount_shell shell = {.now_ms = now_ms, .processes = &process_questions};

/* ---- simulated system calls; each returns the number of the user command to which the mount assigns it ---- */

static struct request r; /* the latest request */
static uid_t caller_uid;

static uint32_t change(pid_t tid, struct file *f, struct fs_op op)
{
	r = (struct request){.mount = &m,
	                     .caller = tid,
	                     .uid = caller_uid,
	                     .is_change = true,
	                     .args = {.op = op, .file = f},
	                     .inode = inode_find(&m.inodes, op.ino)};
	commands_note_start(&r);
	commands_note_end(&r);
	return r.command.number;
}

static uint64_t ino_of(const char *name)
{
	return inode_number_of(&m.inodes, DIR, fs_str_of(name));
}

static void set_name(const char *name, uint64_t ino)
{
	inode_add_name(&m.inodes, &(struct fs_attr){.ino = ino}, DIR, fs_str_of(name));
}

static struct file *open_file(pid_t tid, const char *name, int flags)
{
	const bool is_new = ino_of(name) == 0;
	struct file *f;

	if (is_new)
		set_name(name, ++last_ino);
	f = file_new(&m, ino_of(name), flags, tid);
	if (is_new) {
		change(tid, NULL,
		       (struct fs_op){FS_OP_MKNOD,
		                      .create = {.parent = DIR, .name = fs_str_of(name)}});
		commands_note_created(&r, f);
	} else {
		commands_note_open(&m, f);
	}
	return f;
}

static uint32_t write_file(pid_t tid, struct file *f)
{
	return change(tid, f, (struct fs_op){FS_OP_WRITE, .ino = f->inode->ino});
}

static void close_file(struct file *f)
{
	commands_note_release(&m, f);
	DL_DELETE(f->inode->files, f);
	file_free(&m, f);
}

static uint32_t save(pid_t tid, const char *name, int flags)
{
	struct file *f = open_file(tid, name, O_WRONLY | flags);
	const uint32_t number = write_file(tid, f);

	close_file(f);
	return number;
}

static uint32_t change_mode(pid_t tid, const char *name)
{
	return change(
	        tid, NULL,
	        (struct fs_op){FS_OP_SETATTR, .ino = ino_of(name), .attr.valid = FS_SET_MODE});
}

static uint32_t remove_file(pid_t tid, const char *name)
{
	change(tid, NULL,
	       (struct fs_op){FS_OP_UNLINK, .entry = {.parent = DIR, .name = fs_str_of(name)}});
	inode_remove_name(&m.inodes, DIR, fs_str_of(name));
	return r.command.number;
}

static uint32_t rename_file(pid_t tid, const char *from, const char *to)
{
	change(tid, NULL,
	       (struct fs_op){FS_OP_RENAME, .entry = {.parent = DIR,
	                                              .name = fs_str_of(from),
	                                              .new_parent = DIR,
	                                              .new_name = fs_str_of(to)}});
	set_name(to, ino_of(from));
	inode_remove_name(&m.inodes, DIR, fs_str_of(from));
	return r.command.number;
}

static void setup(void)
{
	m.shell = &shell;
	m.commands = (struct commands){.last_number = UINT32_MAX - 1};
	shell_ms = 1000000;
	last_ino = 100;
	last_tid = 0;
	caller_uid = 0;
	spawn(0, "bash");
}

static void teardown(void)
{
	struct inode *i, *next;

	HASH_ITER (hh, m.inodes.by_ino, i, next)
		inode_free_if_unused(&m.inodes, i);
	inode_table_free(&m.inodes);
}

#define SAME(a, b)  ck_assert_uint_eq(a, b)
#define OTHER(a, b) ck_assert_uint_ne(a, b)

/* ---- tests ---- */

START_TEST(test_a_command_ends_at_a_pause_at_exec_and_in_a_new_session)
{
	const pid_t p = spawn(TERMINAL, "rm");
	uint32_t n = remove_file(p, "a");

	OTHER(remove_file(spawn(TERMINAL, "rm"), "b"), n);
	ck_assert_uint_ne(r.command.number, 0);
	shell_ms += 1999;
	SAME(remove_file(p, "c"), n);
	shell_ms += 2000;
	OTHER(remove_file(p, "d"), n);
	n = r.command.number;
	execute(p, "cp");
	OTHER(remove_file(p, "e"), n);
	ck_assert_str_eq(r.command.program, "cp");
	threads[p].label.job = 78;
	remove_file(p, "f");
	SAME(r.command.job, 78);
}
END_TEST

START_TEST(test_a_slow_request_and_other_processes_end_no_command)
{
	const pid_t p = spawn(TERMINAL, "rm");
	const uint32_t n = save(p, "f", 0);

	change_mode(p, "f");
	shell_ms += 9000;
	commands_note_end(&r);
	for (unsigned i = 0; i < 500; i++, shell_ms++)
		save(spawn(TERMINAL, "date"), "status", 0);
	SAME(remove_file(p, "b"), n);
	OTHER(save(p, "f", 0), n);
}
END_TEST

static void look_up(pid_t tid, uint64_t takes_ms)
{
	r = (struct request){.mount = &m,
	                     .caller = tid,
	                     .args.op.kind = FS_OP_LOOKUP,
	                     .began_ms = mount_now_ms(&m)};
	commands_note_start(&r);
	shell_ms += takes_ms;
	commands_note_end(&r);
}

START_TEST(test_a_stalled_read_is_no_pause_but_many_quick_ones_are)
{
	const pid_t p = spawn(TERMINAL, "rm");
	const uint32_t n = remove_file(p, "a");

	look_up(p, 9000);
	SAME(remove_file(p, "b"), n);
	for (unsigned i = 0; i < 2000; i++)
		look_up(p, 1);
	look_up(p, 9000);
	OTHER(remove_file(p, "c"), n);
}
END_TEST

START_TEST(test_threads_and_workers_belong_to_their_process)
{
	const pid_t p = spawn(TERMINAL, "python3"), thread = spawn(TERMINAL, "pool-1");
	const uint32_t n = save(fork_worker(fork_worker(p)), "a", 0);

	threads[thread].pid = p;
	SAME(save(thread, "b", 0), n);
	ck_assert_str_eq(r.command.program, "python3");
	SAME(save(p, "c", 0), n);
	OTHER(save(spawn(p, "python3"), "d", 0), n);
}
END_TEST

START_TEST(test_helpers_belong_to_the_program_that_runs_them)
{
	const pid_t find = spawn(TERMINAL, "find");
	const uint32_t n = remove_file(spawn(find, "rm"), "a");

	SAME(save(spawn(spawn(find, "sh"), "cp"), "b", 0), n);
	SAME(save(spawn(spawn(find, "git"), "git"), "b", 0), n);
	OTHER(save(spawn(spawn(find, "deploy"), "cp"), "c", 0), n);
}
END_TEST

START_TEST(test_a_second_version_begins_a_command)
{
	uint32_t n = save(TERMINAL, "f", 0);

	SAME(change_mode(TERMINAL, "f"), n);
	OTHER(save(TERMINAL, "f", 0), n);
	n = r.command.number;
	OTHER(remove_file(TERMINAL, "f"), n);
	n = save(TERMINAL, "g", 0);
	SAME(save(TERMINAL, "tmp1", O_EXCL), n);
	OTHER(rename_file(TERMINAL, "tmp1", "g"), n);
	n = save(TERMINAL, "tmp2", O_EXCL);
	OTHER(rename_file(TERMINAL, "tmp2", "g"), n);
}
END_TEST

START_TEST(test_each_save_is_one_command_with_its_temporary_files)
{
	const pid_t p = spawn(TERMINAL, "vim"), q = spawn(TERMINAL, "python3");
	uint32_t n, before = 0;

	save(TERMINAL, "f", 0);
	for (unsigned i = 0; i < 3; i++, before = n) {
		n = rename_file(p, "f", "f~");
		OTHER(n, before);
		SAME(save(p, "f", 0), n);
		SAME(save(p, ".f.swp", O_EXCL), n);
		SAME(remove_file(p, "f~"), n);
		SAME(remove_file(p, ".f.swp"), n);
	}
	for (unsigned i = 0; i < 3; i++, before = n) {
		n = save(q, "f.tmp", 0);
		OTHER(n, before);
		SAME(rename_file(q, "f.tmp", "f"), n);
	}
}
END_TEST

START_TEST(test_writes_belong_to_the_command_that_opened_the_file)
{
	struct file *f = open_file(TERMINAL, "f", O_WRONLY);
	const uint32_t n = r.command.number;
	const pid_t cat = spawn(TERMINAL, "cat");

	shell_ms += COMMAND_FILE_PAUSE_MS - 1;
	SAME(write_file(cat, f), n);
	n_questions = 0;
	SAME(write_file(cat, f), n);
	SAME(write_file(0, f), n);
	SAME(n_questions, 0);
	ck_assert_str_eq(r.command.program, "cat");
	OTHER(save(TERMINAL, "g", 0), n);
	shell_ms += COMMAND_FILE_PAUSE_MS;
	OTHER(write_file(0, f), n);
	SAME(r.command.job, 77);
	close_file(f);
}
END_TEST

START_TEST(test_a_download_that_stalls_is_one_command)
{
	struct file *f = open_file(TERMINAL, "part", O_WRONLY);
	const uint32_t n = r.command.number;

	shell_ms += 10000;
	write_file(TERMINAL, f);
	SAME(change_mode(TERMINAL, "part"), n);
	close_file(f);
	SAME(rename_file(TERMINAL, "part", "f"), n);
}
END_TEST

START_TEST(test_invisible_callers_have_a_job_for_each_user)
{
	const uint32_t n = remove_file(0, "a");
	const uint64_t job = r.command.job;

	ck_assert(job != 0 && r.command.program[0] == '\0');
	SAME(remove_file(0, "b"), n);
	shell_ms += 2000;
	OTHER(remove_file(0, "c"), n);
	SAME(r.command.job, job);
	caller_uid = 1000;
	remove_file(0, "d");
	OTHER(r.command.job, job);
}
END_TEST

START_TEST(test_commands_continue_after_a_handover)
{
	const uint32_t n = save(TERMINAL, "f", 0);
	struct buf saved = {0};

	commands_save(&m, &saved);
	m.commands = (struct commands){0};
	ck_assert(!commands_load(&m, reader_of(saved.data, saved.len - 1)));
	m.commands = (struct commands){0};
	ck_assert(commands_load(&m, reader_of(saved.data, saved.len)));
	SAME(save(TERMINAL, "g", 0), n);
	OTHER(save(TERMINAL, "f", 0), n);
	buf_free(&saved);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse_commands");
	TCase *t = tcase_create("commands");
	SRunner *runner;
	int failed;

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_a_command_ends_at_a_pause_at_exec_and_in_a_new_session);
	tcase_add_test(t, test_a_slow_request_and_other_processes_end_no_command);
	tcase_add_test(t, test_a_stalled_read_is_no_pause_but_many_quick_ones_are);
	tcase_add_test(t, test_threads_and_workers_belong_to_their_process);
	tcase_add_test(t, test_helpers_belong_to_the_program_that_runs_them);
	tcase_add_test(t, test_a_second_version_begins_a_command);
	tcase_add_test(t, test_each_save_is_one_command_with_its_temporary_files);
	tcase_add_test(t, test_writes_belong_to_the_command_that_opened_the_file);
	tcase_add_test(t, test_a_download_that_stalls_is_one_command);
	tcase_add_test(t, test_invisible_callers_have_a_job_for_each_user);
	tcase_add_test(t, test_commands_continue_after_a_handover);
	suite_add_tcase(s, t);
	runner = srunner_create(s);
	srunner_run_all(runner, CK_NORMAL);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
