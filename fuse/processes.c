/* Reads /proc. It avoids /proc/PID/stat of arbitrary processes: some kernels lock that file while the process closes its
 * descriptors in execve(2), where it waits for this mount. */
#include "processes.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "caller.h"
#include "threads.h"
#include "../src/client/uv/local_source.h"

#define ANCESTORS_MAX   64u
#define HANDLING_CPU_NS 5000000u /* a thousand times what the handling of a reply needs */

#define STAT_FLAGS_AFTER_NAME 7u    /* the place of the flags in /proc/PID/stat */
#define PF_FORKNOEXEC         0x40u /* one of these flags */

/* ---- descriptors ---- */

/* Get "major:minor" of a mount in the namespace of `tid`. */
static bool find_device(pid_t tid, uint64_t mount_id, char device[32])
{
	char path[48], *line = NULL, *rest;
	bool found = false;
	size_t cap = 0;
	FILE *f;

	(void)snprintf(path, sizeof(path), "/proc/%d/mountinfo", (int)tid);
	f = fopen(path, "re");
	if (f == NULL)
		return false;
	while (!found && getline(&line, &cap, f) > 0)
		found = strtoull(line, &rest, 10) == mount_id &&
		        sscanf(rest, "%*s %31s", device) == 1;
	free(line);
	(void)fclose(f);
	return found;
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
	char path[48];
	DIR *dir;

	if (tid <= 0 || d->mount_id < 0)
		return PROCESS_UNKNOWN;
	(void)snprintf(path, sizeof(path), "/proc/%d/fdinfo", (int)tid);
	dir = opendir(path);
	if (dir == NULL)
		return errno == ENOENT || errno == ESRCH ? PROCESS_NO : PROCESS_UNKNOWN;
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

/* Each open(2) with O_TRUNC calls this, so the file stays open. */
pid_t process_newest(void)
{
	static int fd = -1;
	char text[128] = "";
	const char *last;

	if (fd < 0)
		fd = open("/proc/loadavg", O_RDONLY | O_CLOEXEC);
	last = pread(fd, text, sizeof(text) - 1, 0) > 0 ? strrchr(text, ' ') : NULL;
	return last != NULL ? (pid_t)strtol(last, NULL, 10) : 0;
}

/* ---- programs ---- */

bool process_get_label(pid_t tid, struct thread_label *label)
{
	char text[sizeof(label->name) + 1];

	*label = (struct thread_label){.job = local_source_job(tid)};
	if (label->job == 0 || !threads_read(tid, THREAD_COMM, text, sizeof(text)))
		return false;
	memcpy(label->name, text, strlen(text) - 1); /* without the newline */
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
	const char *at;

	if (!proc_read_file(pid, "status", text, sizeof(text)) ||
	    proc_number(text, "\nThreads:", 10) != 1 || may_be_shell(pid) ||
	    !proc_read_file(pid, "stat", text, sizeof(text)))
		return false;
	at = strrchr(text, ')');
	for (unsigned i = 0; i < STAT_FLAGS_AFTER_NAME && at != NULL; i++)
		at = strchr(at + 1, ' ');
	return at != NULL && (strtoul(at, NULL, 10) & PF_FORKNOEXEC) != 0;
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
		return kill(tid, 0) != 0 && errno == ESRCH;
	state = strstr(text, field);
	return (state != NULL && strspn(state + strlen(field), "STtZX") > 0) ||
	       has_run_since(tid, cpu_ns);
}

long process_await_sleep(pid_t tid)
{
	uint64_t args[CALLER_ARGS];

	return caller_await_system_call(tid, args);
}

enum process_answer process_reads_at_offset(pid_t tid)
{
	long number = process_await_sleep(tid);

	if (number == SYS_pread64 || number == SYS_preadv || number == SYS_preadv2)
		return PROCESS_YES;
	return number < 0 ? PROCESS_UNKNOWN : PROCESS_NO;
}

bool process_opens_by_handle(pid_t tid)
{
	char text[16];

	return proc_read_file(tid, "syscall", text, sizeof(text)) &&
	       strtol(text, NULL, 10) == SYS_open_by_handle_at;
}
