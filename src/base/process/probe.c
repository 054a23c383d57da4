/* Runs a function in a child process, with a time limit. */
#include "probe.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>
#include "../clock.h"
#include "subprocess.h"

#define POLL_MS   2u
#define KILLED_MS 100u /* how long to wait for the end of the child after SIGKILL */

/* Returns the negated exit code of the child, or -ETIMEDOUT. */
static int wait_for_probe(pid_t pid, uint64_t timeout_ms)
{
	uint64_t deadline_ms = clock_mono_ms() + timeout_ms;
	int status = 0;

	while (waitpid(pid, &status, WNOHANG) == 0) {
		if (clock_mono_ms() >= deadline_ms)
			return -ETIMEDOUT;
		uv_sleep(POLL_MS);
	}
	return WIFEXITED(status) ? -WEXITSTATUS(status) : -EINTR;
}

int probe_run(const void *subject, void *result, size_t size, uint64_t timeout_ms, probe_fn probe)
{
	void *shared = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	pid_t pid;
	int rc;

	if (shared == MAP_FAILED)
		return -errno;
	memcpy(shared, result, size);
	pid = subprocess_fork(0);
	if (pid == 0) {
		/* A child that hangs must not keep the pipe of `raftctl doctor | less` open. */
		closefrom(0);
		_exit(-probe(subject, shared));
	}
	rc = pid < 0 ? pid : wait_for_probe(pid, timeout_ms);
	if (pid > 0 && waitpid(pid, NULL, WNOHANG) == 0) {
		(void)kill(pid, SIGKILL);
		(void)wait_for_probe(pid, KILLED_MS);
	}
	memcpy(result, shared, size);
	(void)munmap(shared, size);
	return rc;
}
