/* Starts other programs, and waits for them to exit. */
#include "process.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../base/files.h"
#include "../base/process/subprocess.h"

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
	const int fds[] = {-1, output, output};
	const pid_t rc = subprocess_start(&(struct subprocess){
	        .argv = argv, .dir = "/", .fds = fds, .n_fds = 3, .is_detached = true});

	if (rc < 0)
		return rfs_err_set(err, rc, "cannot start %s: %s", argv[0], rfs_strerror(rc));
	*pid = rc;
	return 0;
}

int process_run(char *const argv[], char *output, size_t size, int *code, struct rfs_err *err)
{
	int fd = memfd_create("output", MFD_CLOEXEC), rc;
	ssize_t n;
	pid_t pid = -1;

	output[0] = '\0';
	if (fd < 0)
		return rfs_err_set(err, -errno, "cannot start %s: %s", argv[0],
		                   rfs_strerror(-errno));
	rc = process_spawn(argv, fd, &pid, err);
	*code = rc == 0 ? subprocess_wait(pid) : 0;
	n = pread(fd, output, size - 1, 0);
	(void)close(fd);
	output[n > 0 ? n : 0] = '\0';
	output[strcspn(output, "\n")] = '\0';
	return rc;
}

/* Wait up to `ms` milliseconds for the process behind the pidfd `fd` to exit. Returns false after a timeout. */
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
	/* If the process is a child of this one, reap it, so that it does not remain a zombie. */
	(void)waitpid(pid, NULL, WNOHANG);
}

bool process_get_name(pid_t pid, char name[PROCESS_NAME_BYTES])
{
	char path[64];
	ssize_t n;

	(void)snprintf(path, sizeof(path), "/proc/%ld/comm", (long)pid);
	n = files_read_start(path, name, PROCESS_NAME_BYTES);
	if (n > 0)
		name[n - 1] = '\0'; /* /proc ends the name with a newline */
	return n > 0;
}
