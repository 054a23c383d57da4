/* Starts the bystander, a shell that reports each signal that it receives (bystander.h), and reads those reports. A
 * report is one digit, which is an index into relay_signums[]. */
#include "bystander.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>
#include "../../base/process/subprocess.h"
#include "relay.h"

#define START_MS_MAX 1000

[[noreturn]] static void execute_shell(int fd)
{
	sigset_t none;

	/* This process is about to execute /bin/sh. Ignore signals such as SIGTSTP (Ctrl-Z), so that they do not
	 * disturb that shell. But restore the default action for each signal that the shell must report, because a
	 * shell cannot trap a signal that was ignored when the shell started. */
	for (int signum = 1; signum < NSIG; signum++)
		(void)signal(signum, signum == SIGPIPE ? SIG_DFL : SIG_IGN);
	for (size_t i = 0; i < RELAY_N_SIGNUMS; i++)
		(void)signal(relay_signums[i], SIG_DFL);
	(void)sigemptyset(&none);
	(void)pthread_sigmask(SIG_SETMASK, &none, NULL);
	(void)dup2(fd, STDIN_FILENO);
	(void)dup2(fd, STDOUT_FILENO);
	closefrom(STDERR_FILENO);
	if (chdir("/") == 0)
		(void)subprocess_exec("/bin/sh", (char *[]){"sh", "-s", "signal-bystander", NULL},
		                      (char *[]){NULL});
	_exit(1);
}

pid_t bystander_start(const int ends[2])
{
	struct pollfd ready = {.fd = ends[0], .events = POLLIN};
	pid_t pid;

	for (size_t i = 0; i < RELAY_N_SIGNUMS; i++)
		(void)dprintf(ends[0], "trap 'echo %zu' %d\n", i, relay_signums[i]);
	(void)dprintf(ends[0], "while echo; do read line; done\n");
	if ((pid = subprocess_fork(SIGKILL)) == 0)
		execute_shell(ends[1]);
	(void)close(ends[1]);
	(void)poll(&ready, 1, START_MS_MAX);
	return pid > 0 && (ready.revents & POLLHUP) == 0 ? pid : 0;
}

int bystander_next_signal(int fd)
{
	char c;

	while (recv(fd, &c, 1, MSG_DONTWAIT) == 1)
		if (c >= '0' && c < '0' + RELAY_N_SIGNUMS)
			return relay_signums[c - '0'];
	return 0;
}

void bystander_wake(int fd)
{
	(void)send(fd, "\n", 1, MSG_DONTWAIT | MSG_NOSIGNAL);
}
