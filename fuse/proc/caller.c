/* Reads the signals, groups and system call of a thread from /proc. */
#include "caller.h"

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
#include "files.h"
#include "threads.h"

/* A thread needs a moment to fall asleep after it has sent a request. */
#define RUNNING_TRIES    200u
#define RUNNING_PAUSE_NS 50000

#define HOST_PID_NAMESPACE_INO 0xeffffffcu /* PROC_PID_INIT_INO of Linux */

static uint64_t signal_bit(int signal_number)
{
	return 1ull << (signal_number - 1);
}

/* An exiting thread gives up its memory before it closes its files. */
bool caller_is_exiting(pid_t tid)
{
	char sizes[8];

	return tid > 0 && proc_read_file(tid, "statm", sizes, sizeof(sizes)) && sizes[0] == '0';
}

enum caller_signals caller_read_signals(pid_t tid)
{
	const uint64_t stop =
	        signal_bit(SIGINT) | signal_bit(SIGQUIT) | signal_bit(SIGTERM) | signal_bit(SIGHUP);
	const char *status = threads_read(tid, THREAD_STATUS);
	uint64_t pending;

	if (status == NULL || strstr(status, "\nSigPnd:") == NULL)
		return CALLER_UNKNOWN;
	/* In these masks of signals, bit n - 1 stands for signal n. */
	pending = (proc_number(status, "\nSigPnd:", 16) | proc_number(status, "\nShdPnd:", 16)) &
	          ~proc_number(status, "\nSigBlk:", 16);
	/* A pending signal that will end the process appears in /proc as SIGKILL. */
	if ((pending & signal_bit(SIGKILL)) != 0)
		return CALLER_KILLED;
	return (pending & stop) != 0 ? CALLER_STOPS : CALLER_CONTINUES;
}

long caller_await_system_call(pid_t tid, uint64_t args[CALLER_ARGS])
{
	const struct timespec pause = {.tv_nsec = RUNNING_PAUSE_NS};
	char text[256], *at;
	long number;

	for (unsigned i = 0; i < RUNNING_TRIES; i++) {
		if (tid <= 0 || !proc_read_file(tid, "syscall", text, sizeof(text)))
			break;
		if (strncmp(text, "running", strlen("running")) == 0) {
			(void)nanosleep(&pause, NULL);
			continue;
		}
		number = strtol(text, &at, 10);
		for (unsigned k = 0; k < CALLER_ARGS; k++)
			args[k] = strtoull(at, &at, 16);
		/* The line ends with the instruction pointer, which is 0 for threads of the kernel. */
		return number >= 0 && strstr(at, " 0x0\n") == NULL ? number : CALLER_OUTSIDE;
	}
	return -1;
}

uint64_t caller_copy_length(pid_t tid)
{
	uint64_t args[CALLER_ARGS] = {0};

	return caller_await_system_call(tid, args) == SYS_copy_file_range ? args[4] : 0;
}

bool caller_tests_writing(pid_t tid)
{
	uint64_t args[CALLER_ARGS] = {0};
	long number = caller_await_system_call(tid, args);

#ifdef SYS_access
	if (number == SYS_access)
		return (args[1] & W_OK) != 0;
#endif
	return (number == SYS_faccessat || number == SYS_faccessat2) && (args[2] & W_OK) != 0;
}

/* The line has the real, effective and saved id, and then the one for files. */
static uint32_t id_for_files(const char *line)
{
	char *at = strchr(line, ':') + 1;
	unsigned long id = 0;

	for (unsigned i = 0; i < 4; i++)
		id = strtoul(at, &at, 10);
	return (uint32_t)id;
}

/* A thread of the kernel, such as its NFS server, shows root while it acts for another user. */
void caller_find_user(pid_t tid, struct requester *who)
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

bool caller_get_groups(pid_t tid, struct buf *gids)
{
	const char *status = threads_read(tid, THREAD_STATUS);
	const char *text = status != NULL ? strstr(status, "\nGroups:") : NULL;

	if (text == NULL)
		return false;
	text += strlen("\nGroups:");
	for (char *end;; text = end) { /* the next line begins with a letter */
		const uint32_t gid = (uint32_t)strtoul(text, &end, 10);

		if (end == text)
			return true;
		buf_put(gids, &gid, sizeof(gid));
	}
}
