/* Cleans up the file descriptors, signals and limits that a program inherits from its parent
 * process. */
#include "inherited.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>
#include "../mem.h"

static int *inherited;
static size_t n_inherited;
static struct rlimit inherited_core_limit;
static sigset_t inherited_blocked, inherited_ignored;

static void open_standard_fds(void)
{
	/* All lower file descriptors are open, so open() returns the number `fd` or fails. */
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		if (fcntl(fd, F_GETFD) < 0 && errno == EBADF && open("/dev/null", O_RDWR) != fd)
			_exit(2);
}

/* Mark the inherited descriptors above 2 close-on-exec, and remember them. Descriptors that already
 * are close-on-exec were not inherited: a library has opened them before main(). */
static void mark_inherited_fds(void)
{
	DIR *dir = opendir("/proc/self/fd");
	const struct dirent *entry;

	while (dir != NULL && (entry = readdir(dir)) != NULL) {
		int fd = (int)strtol(entry->d_name, NULL, 10), flags = fcntl(fd, F_GETFD);

		if (fd <= STDERR_FILENO || fd == dirfd(dir) || flags < 0 ||
		    (flags & FD_CLOEXEC) != 0)
			continue;
		(void)fcntl(fd, F_SETFD, flags | FD_CLOEXEC);
		inherited = mem_realloc(inherited, (n_inherited + 1) * sizeof(*inherited));
		inherited[n_inherited++] = fd;
	}
	if (dir != NULL)
		(void)closedir(dir);
}

/* Core dumps are disabled by a size limit of 1 byte. With 0, the kernel would still start the
 * program named in core_pattern. With 1, it does not, and writes no file, because a dump is larger.
 * PR_SET_DUMPABLE would have the same effect, but would also hide /proc/PID/exe from other programs
 * of the user, and raftctl uses that to recognize its nodes. */
static void limit_core_dumps(bool allow)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_CORE, &limit) != 0)
		return;
	limit.rlim_cur = allow || limit.rlim_max == 0 ? limit.rlim_max : 1;
	(void)setrlimit(RLIMIT_CORE, &limit);
}

void inherited_allow_core_dumps(void)
{
	limit_core_dumps(true);
}

static void remember_ignored_signals(void)
{
	struct sigaction action;

	(void)sigemptyset(&inherited_ignored);
	for (int signum = 1; signum < NSIG; signum++)
		if (sigaction(signum, NULL, &action) == 0 && action.sa_handler == SIG_IGN)
			(void)sigaddset(&inherited_ignored, signum);
}

void inherited_prepare(void)
{
	sigset_t none;

	open_standard_fds();
	mark_inherited_fds();
	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, &inherited_blocked);
	remember_ignored_signals();
	(void)signal(SIGCHLD, SIG_DFL);
	(void)getrlimit(RLIMIT_CORE, &inherited_core_limit);
	limit_core_dumps(false);
}

void inherited_restore(void)
{
	for (size_t i = 0; i < n_inherited; i++)
		(void)fcntl(inherited[i], F_SETFD, 0);
	(void)setrlimit(RLIMIT_CORE, &inherited_core_limit);
	for (int signum = 1; signum < NSIG; signum++)
		(void)signal(signum,
		             sigismember(&inherited_ignored, signum) == 1 ? SIG_IGN : SIG_DFL);
	(void)sigprocmask(SIG_SETMASK, &inherited_blocked, NULL);
}

void inherited_close_if(bool (*is_unwanted)(int fd, const void *ctx), const void *ctx)
{
	size_t n_kept = 0;

	for (size_t i = 0; i < n_inherited; i++) {
		if (is_unwanted(inherited[i], ctx))
			(void)close(inherited[i]);
		else
			inherited[n_kept++] = inherited[i];
	}
	n_inherited = n_kept;
}

void inherited_close(void)
{
	for (size_t i = 0; i < n_inherited; i++)
		(void)close(inherited[i]);
	free(inherited);
	inherited = NULL;
	n_inherited = 0;
}
