/* Starts other programs, and waits for their end. */
#include "process.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

void process_find_program(const char *name, char path[PROCESS_PATH_MAX])
{
	ssize_t n = readlink("/proc/self/exe", path, PATH_MAX - 1);
	char *slash;

	path[n > 0 ? n : 0] = '\0';
	slash = strrchr(path, '/');
	if (slash != NULL)
		(void)snprintf(slash + 1, 64, "%s", name);
	if (slash == NULL || access(path, X_OK) != 0)
		(void)snprintf(path, PROCESS_PATH_MAX, "%s", name);
}

int process_spawn(char *const argv[], int output, pid_t *pid, struct rfs_err *err)
{
	posix_spawn_file_actions_t files;
	posix_spawnattr_t attributes;
	int rc;

	(void)posix_spawn_file_actions_init(&files);
	(void)posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
	(void)posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
	(void)posix_spawn_file_actions_adddup2(&files, output, STDERR_FILENO);
	(void)posix_spawn_file_actions_addchdir_np(&files, "/");
	(void)posix_spawnattr_init(&attributes);
	(void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
	rc = -posix_spawnp(pid, argv[0], &files, &attributes, argv, environ);
	(void)posix_spawn_file_actions_destroy(&files);
	(void)posix_spawnattr_destroy(&attributes);
	return rc == 0 ? 0 : rfs_err_set(err, rc, "cannot start %s: %s", argv[0], rfs_strerror(rc));
}

int process_run(char *const argv[], char *output, size_t size, int *code, struct rfs_err *err)
{
	int fd = memfd_create("output", MFD_CLOEXEC), status = 0, rc;
	ssize_t n;
	pid_t pid;

	output[0] = '\0';
	if (fd < 0)
		return rfs_err_set(err, -errno, "cannot start %s: %s", argv[0],
		                   rfs_strerror(-errno));
	rc = process_spawn(argv, fd, &pid, err);
	while (rc == 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
		continue;
	n = pread(fd, output, size - 1, 0);
	(void)close(fd);
	output[n > 0 ? n : 0] = '\0';
	output[strcspn(output, "\n")] = '\0';
	*code = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
	return rc;
}

/* `fd` becomes readable when a process ends. */
static bool ends_in_time(int fd, uint64_t ms)
{
	struct pollfd end = {.fd = fd, .events = POLLIN};
	int n;

	do
		n = poll(&end, 1, (int)ms);
	while (n < 0 && errno == EINTR);
	return n != 0;
}

void process_wait_end(pid_t pid, uint64_t ms)
{
	int pidfd = (int)syscall(SYS_pidfd_open, pid, 0);

	if (pidfd < 0)
		return;
	if (!ends_in_time(pidfd, ms)) {
		(void)kill(pid, SIGKILL);
		(void)ends_in_time(pidfd, PROCESS_STOP_MS);
	}
	(void)close(pidfd);
	(void)waitpid(pid, NULL, WNOHANG); /* otherwise a child would remain as a zombie */
}

int process_call(int (*call)(const char *path), const char *path, uint64_t ms)
{
	int ends[2], status = 0, rc = -ETIMEDOUT;
	pid_t pid;

	if (pipe2(ends, O_CLOEXEC) != 0)
		return -errno;
	pid = fork();
	if (pid == 0) { /* a child that hangs must keep nothing open but the pipe */
		(void)dup2(ends[1], STDIN_FILENO);
		closefrom(STDIN_FILENO + 1);
		_exit(-call(path));
	}
	if (pid < 0)
		rc = -errno;
	(void)close(ends[1]);
	if (pid > 0 && ends_in_time(ends[0], ms)) {
		while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
			continue;
		rc = WIFEXITED(status) ? -WEXITSTATUS(status) : -EINTR;
	} else if (pid > 0) {
		(void)kill(pid, SIGKILL); /* do not wait: the call may not even end then */
	}
	(void)close(ends[0]);
	return rc;
}
