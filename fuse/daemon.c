/* Runs raftfs in the background; the command returns as soon as it is known whether the mount
 * works. */
#include "daemon.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../src/base/process/inherited.h"
#include "../src/base/log.h"
#include "../src/base/process/service_manager.h"
#include "../src/base/process/subprocess.h"

static int to_parent = -1; /* pipe to the waiting parent process; -1: none */

/* The child adds this flag to the exit code that it sends, if it continues to run. */
#define CHILD_CONTINUES 0x80u

/* Returns the exit code that the child sends, or 32 if the child ends without sending one. */
static int wait_for_child(int fd, pid_t pid)
{
	uint8_t code;
	ssize_t n;

	do {
		n = read(fd, &code, 1);
	} while (n < 0 && errno == EINTR);
	if (n == 1 && (code & CHILD_CONTINUES) != 0)
		return (int)(code & ~CHILD_CONTINUES);
	(void)subprocess_wait(pid);
	if (n == 1)
		return code;
	log_error("the background process ended before the mount was ready");
	return 32;
}

int daemon_fork(struct rfs_err *err)
{
	int ends[2];
	pid_t pid;

	if (pipe2(ends, O_CLOEXEC) != 0)
		return rfs_err_set(err, -errno, "cannot create a pipe: %s", strerror(errno));
	pid = subprocess_fork(0);
	if (pid < 0) {
		(void)close(ends[0]);
		(void)close(ends[1]);
		return rfs_err_set(err, pid, "cannot start a background process: %s",
		                   strerror(-pid));
	}
	if (pid > 0) {
		(void)close(ends[1]);
		_exit(wait_for_child(ends[0], pid));
	}
	(void)close(ends[0]);
	to_parent = ends[1];
	/* Become an orphan at once: systemd does not wait for the end of a main process that was
	 * not its child when it got that role, and would kill it in a restart. */
	if (service_manager_can_store() && subprocess_fork(0) > 0)
		_exit(0);
	return 0;
}

bool daemon_is_abandoned(void)
{
	struct pollfd parent = {.fd = to_parent};

	return poll(&parent, 1, 0) > 0; /* POLLERR: the pipe has no reader */
}

static bool send_to_parent(uint8_t code)
{
	bool sent = write(to_parent, &code, 1) == 1;

	(void)close(to_parent);
	to_parent = -1;
	return sent;
}

static void redirect_output(const char *logfile)
{
	int null = open("/dev/null", O_RDWR | O_CLOEXEC);
	int log = logfile != NULL ? open(logfile, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600)
	                          : null;

	if (log < 0) {
		log_warn("cannot open the log file %s: %s", logfile, strerror(errno));
		log = null;
	}
	if (null >= 0) {
		(void)dup2(null, STDIN_FILENO);
		(void)dup2(null, STDOUT_FILENO);
	}
	if (log >= 0)
		(void)dup2(log, STDERR_FILENO);
	if (log > STDERR_FILENO && log != null)
		(void)close(log);
	if (null > STDERR_FILENO)
		(void)close(null);
}

bool daemon_detach(int code, const char *logfile)
{
	if (to_parent < 0)
		return true;
	/* Redirect before chdir(): `logfile` can be a relative path. A service keeps its journal. */
	if (!service_manager_can_store())
		redirect_output(logfile);
	inherited_close();
	(void)setsid();
	if (chdir("/") != 0)
		log_warn("cannot change to the directory /: %s", strerror(errno));
	return send_to_parent((uint8_t)((unsigned)code | CHILD_CONTINUES));
}

void daemon_fail(int code)
{
	if (to_parent >= 0)
		(void)send_to_parent((uint8_t)code);
}
