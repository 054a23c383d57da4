/* Implements processes.h. */
#include "processes.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>
#include "caller.h"
#include "files.h"
#include "threads.h"
#include "../../src/base/mountinfo.h"
#include "../../src/client/uv/local_source.h"

#define ANCESTORS_MAX   64u
#define HANDLING_CPU_NS 5000000u /* a thousand times what the handling of a reply needs */

#define STAT_FLAGS_AFTER_NAME 7u    /* the place of the flags in /proc/PID/stat */
#define PF_FORKNOEXEC         0x40u /* one of these flags */

/* /proc shows these numbers for programs of i386 and arm. */
#define READ_OF_32_BITS  3
#define READV_OF_32_BITS 145

/* ---- descriptors ---- */

/* Get "major:minor" of a mount in the namespace of `tid`. */
static bool find_device(pid_t tid, uint64_t mount_id, char device[32])
{
	FILE *f = proc_open_stream(tid, "mountinfo");
	struct mountinfo table = mountinfo_read(f);
	const struct mountinfo_row *row = mountinfo_find(&table, (int)mount_id);

	if (row != NULL)
		(void)snprintf(device, 32, "%s", row->device);
	mountinfo_free(&table);
	if (f != NULL)
		(void)fclose(f);
	return row != NULL;
}

static bool is_same_file_system(pid_t tid, uint64_t mount_id, uint64_t our_id)
{
	char theirs[32], ours[32];

	return mount_id == our_id ||
	       (find_device(tid, mount_id, theirs) && find_device(getpid(), our_id, ours) &&
	        strcmp(theirs, ours) == 0);
}

/* The line "ino:" exists since Linux 5.14. */
static enum process_answer matches(pid_t tid, const char *name, const struct descriptor *d)
{
	const uint64_t compared = O_ACCMODE | O_APPEND | O_PATH;
	char path[32], text[512];

	(void)snprintf(path, sizeof(path), "fdinfo/%.20s", name);
	if (!proc_read_file(tid, path, text, sizeof(text)))
		return errno == EACCES || errno == EPERM ? PROCESS_UNKNOWN : PROCESS_NO;
	if (strstr(text, "ino:") == NULL)
		return PROCESS_UNKNOWN;
	if (proc_number(text, "ino:", 10) != d->ino ||
	    ((proc_number(text, "flags:", 8) ^ (uint64_t)d->flags) & compared) != 0)
		return PROCESS_NO;
	return is_same_file_system(tid, proc_number(text, "mnt_id:", 10), (uint64_t)d->mount_id)
	               ? PROCESS_YES
	               : PROCESS_NO;
}

enum process_answer process_has_descriptor(pid_t tid, const struct descriptor *d, unsigned *budget)
{
	enum process_answer answer = PROCESS_NO;
	const struct dirent *entry;
	const int fd = d->mount_id >= 0 ? proc_open(tid, "fdinfo") : -1;
	DIR *dir = fd >= 0 ? fdopendir(fd) : NULL;

	if (dir == NULL && fd >= 0)
		(void)close(fd);
	if (dir == NULL)
		return proc_has_ended(tid) ? PROCESS_NO : PROCESS_UNKNOWN;
	while (answer == PROCESS_NO && (entry = readdir(dir)) != NULL) {
		if (*budget == 0) {
			answer = PROCESS_UNKNOWN;
		} else if (isdigit((unsigned char)entry->d_name[0])) {
			answer = matches(tid, entry->d_name, d);
			--*budget;
		}
	}
	(void)closedir(dir);
	return answer;
}

/* ---- relatives ---- */

bool process_get_ids(pid_t tid, pid_t *process, pid_t *parent)
{
	char text[512];

	if (tid <= 0 || !proc_read_file(tid, "status", text, sizeof(text)))
		return false;
	*process = (pid_t)proc_number(text, "\nTgid:", 10);
	*parent = (pid_t)proc_number(text, "\nPPid:", 10);
	return true;
}

pid_t process_parent(pid_t tid)
{
	pid_t process, parent;

	return process_get_ids(tid, &process, &parent) ? parent : 0;
}

enum process_answer process_descends_from(pid_t tid, pid_t other)
{
	pid_t ancestor = other, process, parent;

	if (tid <= 0)
		return PROCESS_UNKNOWN;
	(void)process_get_ids(other, &ancestor, &parent);
	for (unsigned i = 0; i < ANCESTORS_MAX && process_get_ids(tid, &process, &parent); i++) {
		if (process == ancestor)
			return PROCESS_YES;
		if (parent == 0)
			return PROCESS_NO;
		tid = parent;
	}
	return PROCESS_UNKNOWN;
}

/* lxcfs replaces loadavg by the host's, and a kernel may lack ns_last_pid. */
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

/* Each open(2) with O_TRUNC calls this, so the file stays open. Both files end with the id. */
pid_t process_newest(void)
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

bool process_get_label(pid_t tid, struct thread_label *label)
{
	const char *text;

	*label = (struct thread_label){.job = local_source_job(tid)};
	if (label->job == 0 || (text = threads_read(tid, THREAD_COMM)) == NULL)
		return false;
	(void)snprintf(label->name, sizeof(label->name), "%.*s", (int)strlen(text) - 1,
	               text); /* without the newline */
	return true;
}

/* A script has its own name in `comm`, so only the executable shows a shell. */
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

/* The only thread of the process waits for the mount outside execve(2), so no file in /proc blocks. */
bool process_is_worker(pid_t pid)
{
	char text[4096];
	const char *at = threads_read(pid, THREAD_STATUS);

	if (at == NULL || proc_number(at, "\nThreads:", 10) != 1 || may_be_shell(pid) ||
	    !proc_read_file(pid, "stat", text, sizeof(text)))
		return false;
	at = strrchr(text, ')');
	for (unsigned i = 0; i < STAT_FLAGS_AFTER_NAME && at != NULL; i++)
		at = strchr(at + 1, ' ');
	return at != NULL && (strtoul(at, NULL, 10) & PF_FORKNOEXEC) != 0;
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

bool process_has_handled_reply(pid_t tid, uint64_t *cpu_ns)
{
	static const char field[] = "\nState:\t";
	const char *state;
	char text[256];

	if (!proc_read_file(tid, "status", text, sizeof(text))) /* /proc may also hide the thread */
		return proc_has_ended(tid);
	state = strstr(text, field);
	return (state != NULL && strspn(state + strlen(field), "STtZX") > 0) ||
	       has_run_since(tid, cpu_ns);
}

long process_await_sleep(pid_t tid)
{
	uint64_t args[CALLER_ARGS];

	return caller_await_system_call(tid, args);
}

/* The descriptor that a system call reads at its current position; -1: the call does not do that. */
static int64_t find_read_descriptor(long number, const uint64_t args[CALLER_ARGS])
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

/* After an asynchronous read has begun, its thread may wait in read(2) for something else. */
enum process_answer process_reads_at_offset(pid_t tid, uint64_t ino)
{
	uint64_t args[CALLER_ARGS] = {0};
	const long number = caller_await_system_call(tid, args);
	const int64_t fd = find_read_descriptor(number, args);
	char name[32], text[512];

	if (number < 0)
		return number == CALLER_OUTSIDE ? PROCESS_YES : PROCESS_UNKNOWN;
	(void)snprintf(name, sizeof(name), "fdinfo/%d", (int)fd);
	if (fd < 0 || !proc_read_file(tid, name, text, sizeof(text)))
		return PROCESS_YES;
	return strstr(text, "\nino:") == NULL || proc_number(text, "\nino:", 10) == ino
	               ? PROCESS_NO
	               : PROCESS_YES;
}

bool process_opens_by_handle(pid_t tid)
{
	char text[16];

	return proc_read_file(tid, "syscall", text, sizeof(text)) &&
	       strtol(text, NULL, 10) == SYS_open_by_handle_at;
}
