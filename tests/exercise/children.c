#include "children.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>
#include "model.h"
#include "report.h"

static int observer = -1; /* in a child of child_run_observed(): its socket to the main process */

pid_t child_start(void)
{
	pid_t pid = fork();

	if (pid < 0)
		differs("fork failed: %s", strerror(errno));
	return pid;
}

static void expect_success(int status)
{
	exit_if_failed();
	if (status != 0)
		differs("a child ended with the wait status %#x", (unsigned)status);
}

void child_wait(pid_t pid)
{
	int status = 0;

	expect("waitpid", waitpid(pid, &status, 0), pid);
	expect_success(status);
}

void child_run_program(const char *const *argv)
{
	pid_t pid = child_start();

	if (pid == 0) {
		expect("dup2", dup2(open_path("/dev/null", O_WRONLY), STDOUT_FILENO),
		       STDOUT_FILENO);
		(void)execvp(argv[0], (char *const *)argv);
		perror(argv[0]);
		_exit(127);
	}
	child_wait(pid);
}

void child_run_observed(void (*script)(int name), int name)
{
	int sockets[2], status;
	char byte;

	/* A descendant whose parent has ended becomes a child of this process. */
	expect("prctl", prctl(PR_SET_CHILD_SUBREAPER, 1), 0);
	expect("socketpair", socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets), 0);
	if (child_start() == 0) {
		(void)close(sockets[0]);
		observer = sockets[1];
		script(name);
		_exit(0);
	}
	(void)close(sockets[1]);
	while (read(sockets[0], &byte, 1) == 1) {
		check_name(name);
		expect("write to the child", write(sockets[0], &byte, 1), 1);
	}
	(void)close(sockets[0]);
	while (wait(&status) > 0)
		expect_success(status);
	note("all children have ended");
	check_name(name);
}

void child_let_observe(void)
{
	char byte = 0;

	expect("write to the main process", write(observer, &byte, 1), 1);
	expect("read from the main process", read(observer, &byte, 1), 1);
}
