/* Answers the questions of struct mount_processes from /proc. */
#include "processes.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>
#include "files.h"
#include "flocks.h"
#include "host_shutdown.h"
#include "mappings.h"
#include "threads.h"
#include "../linux_mount.h"
#include "../../src/base/log.h"
#include "../../src/client/uv/local_source.h"

#define ANCESTORS_MAX   64u
#define DESCRIPTORS_MAX 4096u /* in one search */
/* A thread that has used this much CPU time since a reply has certainly processed it. Processing needs about a
 * thousandth of this time. */
#define HANDLING_CPU_NS 5000000u

#define STATM_CODE_FIELD 3u

/* In /proc/PID/stat, these fields are so many after the name. */
#define STAT_GROUP_AFTER_NAME          3u
#define STAT_TERMINAL_GROUP_AFTER_NAME 6u
#define STAT_FLAGS_AFTER_NAME          7u
#define PF_FORKNOEXEC                  0x40u /* the flag for "forked, but no execve(2) since" */

/* The system call numbers of read(2) and readv(2) in 32-bit programs for i386 and arm. */
#define READ_OF_32_BITS  3
#define READV_OF_32_BITS 145

/* /proc shows a thread's system call only once the thread sleeps, which takes a moment after it has sent a request. The
 * mount tries this many times, with this pause in between. */
#define RUNNING_TRIES    200u
#define RUNNING_PAUSE_NS 50000

/* The inode number of the host's PID namespace, which Linux calls PROC_PID_INIT_INO. */
#define HOST_PID_NAMESPACE_INO 0xeffffffcu

/* await_system_call() returns this for a thread that is in no system call, such as a worker of io_uring. */
#define OUTSIDE_CALLS (-2)
/* It also gets the stack pointer, which follows the six arguments. */
#define CALL_STACK 6u
#define CALL_ARGS  7u

/* ---- descriptors ---- */

/* Whether the descriptor `name` of thread `tid` refers to the inode `ino` of this mount, and has these
 * flags. A descriptor in a bind mount also matches. Before Linux 5.14, fdinfo has no line "ino:", so the
 * answer is unknown. */
static enum process_answer matches(const struct mount *m, pid_t tid, const char *name, uint64_t ino,
                                   int flags)
{
	const uint64_t compared = O_ACCMODE | O_APPEND | O_PATH;
	char path[32], text[512];

	(void)snprintf(path, sizeof(path), "fdinfo/%.20s", name);
	if (!proc_read_file(tid, path, text, sizeof(text)))
		return errno == EACCES || errno == EPERM ? PROCESS_UNKNOWN : PROCESS_NO;
	if (strstr(text, "ino:") == NULL)
		return PROCESS_UNKNOWN;
	if (proc_number(text, "ino:", 10) != view_shown_ino(&m->view, ino) ||
	    ((proc_number(text, "flags:", 8) ^ (uint64_t)flags) & compared) != 0)
		return PROCESS_NO;
	return proc_is_same_file_system(tid, proc_number(text, "mnt_id:", 10),
	                                (uint64_t)linux_mount_of(m)->mount_id)
	               ? PROCESS_YES
	               : PROCESS_NO;
}

static enum process_answer has_descriptor(const struct mount *m, pid_t tid, uint64_t ino, int flags)
{
	unsigned budget = DESCRIPTORS_MAX;
	enum process_answer answer = PROCESS_NO;
	const struct dirent *entry;
	const int fd = linux_mount_of(m)->mount_id >= 0 ? proc_open(tid, "fdinfo") : -1;
	DIR *dir;

	/* Try standard output first. This function runs for each `echo x > file`, and listing all descriptors takes
	 * longer than checking one. */
	if (fd >= 0 && matches(m, tid, "1", ino, flags) == PROCESS_YES) {
		(void)close(fd);
		return PROCESS_YES;
	}
	dir = fd >= 0 ? fdopendir(fd) : NULL;
	if (dir == NULL && fd >= 0)
		(void)close(fd);
	if (dir == NULL)
		return proc_has_ended(tid) ? PROCESS_NO : PROCESS_UNKNOWN;
	while (answer == PROCESS_NO && (entry = readdir(dir)) != NULL) {
		if (budget == 0) {
			answer = PROCESS_UNKNOWN;
		} else if (isdigit((unsigned char)entry->d_name[0])) {
			answer = matches(m, tid, entry->d_name, ino, flags);
			budget--;
		}
	}
	(void)closedir(dir);
	return answer;
}

static bool has_mapping(const struct mount *m, pid_t tid, uint64_t ino)
{
	return mappings_has_shared(tid, (uint64_t)linux_mount_of(m)->mount_id,
	                           view_shown_ino(&m->view, ino));
}

/* ---- parents and descendants ---- */

static bool get_ids(const struct mount *, pid_t tid, pid_t *process, pid_t *parent)
{
	char text[512];

	if (tid <= 0 || !proc_read_file(tid, "status", text, sizeof(text)))
		return false;
	*process = (pid_t)proc_number(text, "\nTgid:", 10);
	*parent = (pid_t)proc_number(text, "\nPPid:", 10);
	return true;
}

/* The ids that an orphan keeps, although it gets a new parent. */
struct lineage {
	pid_t process, parent, group, session;
};

static bool read_lineage(pid_t tid, struct lineage *l)
{
	char text[4096];

	if (tid <= 0 || !proc_read_file(tid, "status", text, sizeof(text)))
		return false;
	*l = (struct lineage){.process = (pid_t)proc_number(text, "\nTgid:", 10),
	                      .parent = (pid_t)proc_number(text, "\nPPid:", 10),
	                      .group = (pid_t)proc_number(text, "\nNSpgid:", 10),
	                      .session = (pid_t)proc_number(text, "\nNSsid:", 10)};
	return true;
}

/* A child begins in its parent's session, so a process whose parent is elsewhere is an orphan. It descends from the leader
 * of its session. Unless it comes from a later command of a pipeline, it also descends from the leader of its group. */
static pid_t origin_of(const struct lineage *l)
{
	struct lineage other;

	if (l->session == l->process || !read_lineage(l->parent, &other) ||
	    other.session == l->session)
		return l->parent;
	if (l->group != l->process && read_lineage(l->group, &other))
		return l->group;
	return read_lineage(l->session, &other) ? l->session : l->parent;
}

static pid_t find_origin(const struct mount *, pid_t process)
{
	struct lineage l;

	return read_lineage(process, &l) ? origin_of(&l) : 0;
}

static enum process_answer descends_from(const struct mount *, pid_t tid, pid_t other)
{
	struct lineage ancestor = {.process = other}, at;

	(void)read_lineage(other, &ancestor);
	for (unsigned i = 0; i < ANCESTORS_MAX && read_lineage(tid, &at); i++) {
		if (at.process == ancestor.process || at.parent == ancestor.process)
			return PROCESS_YES;
		if (at.parent == 0)
			return PROCESS_NO;
		tid = origin_of(&at);
	}
	return PROCESS_UNKNOWN;
}

/* Open a file that shows the id of the newest thread. There are two candidates, because a kernel may
 * lack ns_last_pid, and lxcfs replaces loadavg by that of the host. */
static int open_newest(void)
{
	static const char *const paths[] = {"/proc/sys/kernel/ns_last_pid", "/proc/loadavg"};
	struct statfs fs;

	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
		const int fd = open(paths[i], O_RDONLY | O_CLOEXEC);

		if (fd >= 0 && fstatfs(fd, &fs) == 0 && fs.f_type == PROC_SUPER_MAGIC)
			return fd;
		if (fd >= 0)
			(void)close(fd);
	}
	return -1;
}

/* Returns the id of the newest thread, or 0 if it is unknown. That id is the last number in
 * /proc/sys/kernel/ns_last_pid and in /proc/loadavg. The file in /proc stays open, because `raftctl top` asks often. */
static pid_t find_newest(const struct mount *)
{
	static int fd = -1;
	char text[128] = " ";

	if (fd < 0)
		fd = open_newest();
	return pread(fd, text + 1, sizeof(text) - 2, 0) > 0
	               ? (pid_t)strtol(strrchr(text, ' '), NULL, 10)
	               : 0;
}

/* ---- programs ---- */

static bool get_name(const struct mount *, pid_t tid, char name[SOURCE_PROGRAM_BYTES])
{
	const char *text = threads_read(tid, THREAD_COMM);

	if (text == NULL)
		return false;
	memset(name, 0, SOURCE_PROGRAM_BYTES);
	memcpy(name, text, strnlen(text, SOURCE_PROGRAM_BYTES) - 1); /* drop the final newline */
	return true;
}

static bool get_label(const struct mount *m, pid_t tid, struct thread_label *label)
{
	*label = (struct thread_label){.job = local_source_job(tid)};
	return label->job != 0 && get_name(m, tid, label->name);
}

/* Whether the process may be a shell. This checks the executable, because `comm` shows the name of the
 * script. */
static bool may_be_shell(pid_t pid)
{
	char path[32], exe[PATH_MAX];
	ssize_t n;

	(void)snprintf(path, sizeof(path), "/proc/%d/exe", (int)pid);
	n = readlink(path, exe, sizeof(exe) - 1);
	if (n <= 0)
		return true;
	exe[n] = '\0';
	return fnmatch("@(*sh|*sh[-. 0-9]*|busybox*)", basename(exe), FNM_EXTMATCH) == 0;
}

/* Returns the number that follows `n_fields` spaces in `text`, or 0. */
static long number_after(const char *text, unsigned n_fields)
{
	for (unsigned i = 0; i < n_fields && text != NULL; i++)
		text = strchr(text + 1, ' ');
	return text != NULL ? strtol(text, NULL, 10) : 0;
}

/* Whether the process is a forked worker; see mount_processes.is_worker. Reading `exe` and `stat` in /proc could block
 * during execve(2) (files.h). That cannot happen here, because the process's only thread waits for the mount in another
 * system call. */
static bool is_worker(const struct mount *, pid_t pid)
{
	char text[4096];
	const char *at = threads_read(pid, THREAD_STATUS);

	if (at == NULL || proc_number(at, "\nThreads:", 10) != 1 || may_be_shell(pid) ||
	    !proc_read_file(pid, "stat", text, sizeof(text)))
		return false;
	return (number_after(strrchr(text, ')'), STAT_FLAGS_AFTER_NAME) & PF_FORKNOEXEC) != 0;
}

bool process_has_variable(pid_t pid, const char *name, const char *value)
{
	FILE *f = proc_open_stream(pid, "environ");
	const size_t len = strlen(name);
	char *line = NULL;
	bool found = false;
	size_t size = 0;

	while (!found && f != NULL && getdelim(&line, &size, '\0', f) > 0)
		found = strncmp(line, name, len) == 0 && line[len] == '=' &&
		        strcmp(line + len + 1, value) == 0;
	free(line);
	if (f != NULL)
		(void)fclose(f);
	return found;
}

/* ---- users ---- */

/* Get the id that is used for file access (fsuid or fsgid) from the line "Uid:" or "Gid:" of /proc/PID/status. It is
 * the fourth number, after the real, the effective and the saved id. */
static uint32_t id_for_files(const char *line)
{
	char *at = strchr(line, ':') + 1;
	unsigned long id = 0;

	for (unsigned i = 0; i < 4; i++)
		id = strtoul(at, &at, 10);
	return (uint32_t)id;
}

/* Get the user and the group of `tid`. They stay unknown for a thread of the kernel, such as its NFS
 * server, because /proc shows root while that thread acts for another user. */
static void find_user(const struct mount *, pid_t tid, struct requester *who)
{
	const char *status, *uids, *gids;

	if (threads_ask_user(tid, who) || (status = threads_read(tid, THREAD_STATUS)) == NULL ||
	    strstr(status, "\nKthread:\t1") != NULL)
		return;
	uids = strstr(status, "\nUid:");
	gids = strstr(status, "\nGid:");
	if (uids != NULL && gids != NULL)
		*who = (struct requester){id_for_files(uids), id_for_files(gids)};
}

bool caller_is_always_visible(void)
{
	struct stat st;

	return geteuid() == 0 && stat("/proc/self/ns/pid", &st) == 0 &&
	       st.st_ino == HOST_PID_NAMESPACE_INO;
}

static bool get_groups(const struct mount *, pid_t tid, struct buf *gids)
{
	const char *status = threads_read(tid, THREAD_STATUS);
	const char *text = status != NULL ? strstr(status, "\nGroups:") : NULL;

	if (text == NULL)
		return false;
	text += strlen("\nGroups:");
	/* The loop ends when strtoul() finds no number, at the name that begins the next line. */
	for (char *end;; text = end) {
		const uint32_t gid = (uint32_t)strtoul(text, &end, 10);

		if (end == text)
			return true;
		buf_put(gids, &gid, sizeof(gid));
	}
}

static const char *find_user_name(const struct mount *, uid_t uid)
{
	return local_source_user(uid);
}

/* ---- signals ---- */

static uint64_t signal_bit(int signal_number)
{
	return 1ull << (signal_number - 1);
}

/* An exiting thread frees its memory before it closes its files, so `statm` then shows the size 0. */
static bool is_exiting(const struct mount *, pid_t tid)
{
	char sizes[8];

	return tid > 0 && proc_read_file(tid, "statm", sizes, sizeof(sizes)) && sizes[0] == '0';
}

/* Whether a Ctrl-C at its terminal reaches the process. Reading `stat` could block during execve(2) (files.h). Such a
 * process has no code yet, and is about to lose its signal handlers. */
static bool is_in_foreground(pid_t tid)
{
	char text[512];

	if (!proc_read_file(tid, "statm", text, sizeof(text)) ||
	    number_after(text, STATM_CODE_FIELD) == 0)
		return true;
	if (!proc_read_file(tid, "stat", text, sizeof(text)))
		return true;
	return number_after(strrchr(text, ')'), STAT_GROUP_AFTER_NAME) ==
	       number_after(strrchr(text, ')'), STAT_TERMINAL_GROUP_AFTER_NAME);
}

static enum caller_signals read_signals(const struct mount *, pid_t tid)
{
	/* These end no process, even without a handler. */
	const uint64_t harmless = signal_bit(SIGCHLD) | signal_bit(SIGCONT) | signal_bit(SIGURG) |
	                          signal_bit(SIGWINCH) | signal_bit(SIGSTOP) | signal_bit(SIGTSTP) |
	                          signal_bit(SIGTTIN) | signal_bit(SIGTTOU);
	const char *status = threads_read(tid, THREAD_STATUS);
	uint64_t pending, handled;

	if (status == NULL || strstr(status, "\nSigPnd:") == NULL)
		return CALLER_UNKNOWN;
	/* In these masks of signals, bit n - 1 stands for signal n. */
	pending = (proc_number(status, "\nSigPnd:", 16) | proc_number(status, "\nShdPnd:", 16)) &
	          ~proc_number(status, "\nSigBlk:", 16);
	handled = proc_number(status, "\nSigCgt:", 16) | proc_number(status, "\nSigIgn:", 16);
	/* A signal that will terminate the process appears in /proc as SIGKILL, unless it dumps core or another signal
	 * was pending first. */
	if ((pending & signal_bit(SIGKILL)) != 0)
		return CALLER_KILLED;
	if ((pending & ~(handled | harmless)) != 0)
		return CALLER_STOPS;
	if ((pending & (signal_bit(SIGINT) | signal_bit(SIGQUIT))) != 0 && is_in_foreground(tid))
		return CALLER_STOPS;
	return CALLER_CONTINUES;
}

/* ---- system calls ---- */

static bool has_run_since(pid_t tid, uint64_t *cpu_ns)
{
	char text[64];
	uint64_t now_ns =
	        proc_read_file(tid, "schedstat", text, sizeof(text)) ? strtoull(text, NULL, 10) : 0;

	if (*cpu_ns == 0)
		*cpu_ns = now_ns;
	return now_ns >= *cpu_ns + HANDLING_CPU_NS;
}

/* Whether thread `tid` has certainly processed the mount's latest reply. That is so if the thread has exited, is
 * stopped, is in an interruptible sleep, or has run for a while since the call that set *cpu_ns. None of these can
 * happen between the write of a reply and its processing. */
static bool has_handled_reply(const struct mount *, pid_t tid, uint64_t *cpu_ns)
{
	static const char field[] = "\nState:\t";
	const char *state;
	char text[256];

	/* An unreadable status does not prove that the thread has exited, because /proc may hide it. */
	if (!proc_read_file(tid, "status", text, sizeof(text)))
		return proc_has_ended(tid);
	state = strstr(text, field);
	return (state != NULL && strspn(state + strlen(field), "STtZX") > 0) ||
	       has_run_since(tid, cpu_ns);
}

void process_warn_of_hidden(void)
{
	static bool has_warned;

	if (!has_warned)
		log_warn("raftfs cannot see a program that uses the mount in /proc. "
		         "Its locks of directories exclude no other host. "
		         "Run raftfs as root in the host's PID namespace");
	has_warned = true;
}

/* Wait briefly until thread `tid` sleeps. Returns the number of its system call, and stores the first arguments in
 * `args`. Returns -1 if the call is unknown. */
static long await_system_call(pid_t tid, uint64_t args[CALL_ARGS])
{
	const struct timespec pause = {.tv_nsec = RUNNING_PAUSE_NS};
	char text[256], *at;
	long number;

	for (unsigned i = 0; i < RUNNING_TRIES; i++) {
		if (tid <= 0)
			break;
		if (!proc_read_file(tid, "syscall", text, sizeof(text))) {
			if (errno == EACCES || errno == EPERM)
				process_warn_of_hidden();
			break;
		}
		if (strncmp(text, "running", strlen("running")) == 0) {
			(void)nanosleep(&pause, NULL);
			continue;
		}
		number = strtol(text, &at, 10);
		for (unsigned k = 0; k < CALL_ARGS; k++)
			args[k] = strtoull(at, &at, 16);
		/* The line ends with the instruction pointer. That is 0 for a kernel thread, which is in no system
		 * call. */
		return number >= 0 && strstr(at, " 0x0\n") == NULL ? number : OUTSIDE_CALLS;
	}
	return -1;
}

static uint64_t find_copy_length(const struct mount *, pid_t tid)
{
	uint64_t args[CALL_ARGS] = {0};

	return await_system_call(tid, args) == SYS_copy_file_range ? args[4] : 0;
}

/* The descriptor is checked too, because the request may be that of an earlier, asynchronous write to another file. */
static unsigned find_write_flags(const struct mount *m, pid_t tid, uint64_t ino, int flags)
{
	uint64_t args[CALL_ARGS] = {0};
	char name[16];

	if (await_system_call(tid, args) != SYS_pwritev2 || args[5] == 0)
		return 0;
	(void)snprintf(name, sizeof(name), "%d", (int)args[0]);
	return matches(m, tid, name, ino, flags) == PROCESS_YES ? (unsigned)args[5] : 0;
}

/* Only the place of a wait depends on this. A call that is not known to be repeated after ESTALE is CALL_UNKNOWN: one that
 * is newer than this code, has its flags in memory, or comes from a 32-bit program. */
static enum call_kind find_call_kind(const struct mount *, pid_t tid)
{
	uint64_t args[CALL_ARGS] = {};
	const long number = await_system_call(tid, args);

	if (number < 0 || number > SYS_faccessat2 || args[CALL_STACK] <= UINT32_MAX)
		return CALL_UNKNOWN;
	switch (number) {
#ifdef SYS_open
	case SYS_open: return (args[1] & O_CREAT) != 0 ? CALL_LOCKS_DIRECTORY : CALL_WALKS;
	case SYS_creat:
	case SYS_mkdir:
	case SYS_mknod:
	case SYS_symlink:
	case SYS_link:
	case SYS_unlink:
	case SYS_rmdir:
	case SYS_rename:
#endif
	case SYS_mkdirat:
	case SYS_mknodat:
	case SYS_symlinkat:
	case SYS_linkat:
	case SYS_bind:
	case SYS_unlinkat:
	case SYS_renameat:
	case SYS_renameat2: return CALL_LOCKS_DIRECTORY;
	case SYS_openat: return (args[2] & O_CREAT) != 0 ? CALL_LOCKS_DIRECTORY : CALL_WALKS;
	case SYS_openat2:
	case SYS_open_by_handle_at:
	case SYS_io_uring_enter: return CALL_UNKNOWN;
	default: return CALL_WALKS;
	}
}

static bool tests_writing(const struct mount *, pid_t tid)
{
	uint64_t args[CALL_ARGS] = {0};
	long number = await_system_call(tid, args);

#ifdef SYS_access
	if (number == SYS_access)
		return (args[1] & W_OK) != 0;
#endif
	return (number == SYS_faccessat || number == SYS_faccessat2) && (args[2] & W_OK) != 0;
}

void process_await_sleep(pid_t tid)
{
	uint64_t args[CALL_ARGS];

	(void)await_system_call(tid, args);
}

/* If this system call reads from a descriptor at its current file position, returns that descriptor. Otherwise returns
 * -1. */
static int64_t find_read_descriptor(long number, const uint64_t args[CALL_ARGS])
{
	switch (number) {
	case SYS_read:
	case SYS_readv:
	case READ_OF_32_BITS:
	case READV_OF_32_BITS: return (int32_t)args[0];
	case SYS_splice:
	case SYS_copy_file_range: return args[1] == 0 ? (int32_t)args[0] : -1;
	case SYS_sendfile: return args[2] == 0 ? (int32_t)args[1] : -1;
	default: return -1;
	}
}

/* Implements mount_processes.reads_at_offset. It is not enough that the thread is in read(2): it may
 * have begun an asynchronous read, and now read another file. So this also checks the inode of the
 * descriptor. */
static enum process_answer reads_at_offset(const struct mount *m, pid_t tid, uint64_t ino)
{
	uint64_t args[CALL_ARGS] = {0};
	const long number = await_system_call(tid, args);
	const int64_t fd = find_read_descriptor(number, args);
	char name[32], text[512];

	if (number < 0)
		return number == OUTSIDE_CALLS ? PROCESS_YES : PROCESS_UNKNOWN;
	(void)snprintf(name, sizeof(name), "fdinfo/%d", (int)fd);
	if (fd < 0 || !proc_read_file(tid, name, text, sizeof(text)))
		return PROCESS_YES;
	return strstr(text, "\nino:") == NULL ||
	                       proc_number(text, "\nino:", 10) == view_shown_ino(&m->view, ino)
	               ? PROCESS_NO
	               : PROCESS_YES;
}

static bool opens_by_handle(const struct mount *, pid_t tid)
{
	char text[16];

	return proc_read_file(tid, "syscall", text, sizeof(text)) &&
	       strtol(text, NULL, 10) == SYS_open_by_handle_at;
}

const struct mount_processes linux_processes = {
        .has_descriptor = has_descriptor,
        .find_flock = flocks_find,
        .descends_from = descends_from,
        .find_origin = find_origin,
        .newest = find_newest,
        .has_handled_reply = has_handled_reply,
        .get_ids = get_ids,
        .signals = read_signals,
        .is_exiting = is_exiting,
        .reads_at_offset = reads_at_offset,
        .opens_by_handle = opens_by_handle,
        .copy_length = find_copy_length,
        .has_mapping = has_mapping,
        .write_flags = find_write_flags,
        .find_user = find_user,
        .call_kind = find_call_kind,
        .is_host_stopping = host_is_shutting_down,
        .tests_writing = tests_writing,
        .get_groups = get_groups,
        .get_label = get_label,
        .get_name = get_name,
        .is_worker = is_worker,
        .user_name = find_user_name,
};
