/* Runs a program of the user, and forwards signals to it. */
#include "program.h"

#include <errno.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../../base/inherited.h"
#include "../../base/subprocess.h"

static const int signums[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGCHLD};
#define N_SIGNUMS (sizeof(signums) / sizeof(signums[0]))

static struct sigaction old_actions[N_SIGNUMS];
/* Global, because a signal handler gets no pointer to data of the program. */
static volatile sig_atomic_t running_pid, running_kind, last_signal;

static void on_signal(int signum, siginfo_t *info, void *context)
{
	bool from_keyboard = info->si_code == SI_KERNEL && (signum == SIGINT || signum == SIGQUIT);
	int old_errno = errno;
	pid_t pid = running_pid;

	(void)context;
	if (signum == SIGCHLD) /* only wakes up ctl_turn() */
		return;
	if (pid != 0 && running_kind == PROGRAM_FOREGROUND) {
		if (!from_keyboard) /* the terminal sends keyboard signals to the program */
			(void)kill(pid, signum);
	} else {
		if (pid != 0 && kill(-pid, signum) != 0) /* no process group yet */
			(void)kill(pid, signum);
		last_signal = signum;
		ctl_interrupt();
	}
	errno = old_errno;
}

void program_catch_signals(void)
{
	const struct sigaction action = {.sa_sigaction = on_signal, .sa_flags = SA_SIGINFO};

	last_signal = 0;
	for (size_t i = 0; i < N_SIGNUMS; i++) {
		(void)sigaction(signums[i], NULL, &old_actions[i]);
		if (signums[i] != SIGHUP || old_actions[i].sa_handler != SIG_IGN) /* nohup(1) */
			(void)sigaction(signums[i], &action, NULL);
	}
}

int program_release_signals(void)
{
	for (size_t i = 0; i < N_SIGNUMS; i++)
		(void)sigaction(signums[i], &old_actions[i], NULL);
	return last_signal;
}

/* In the child process: undo the settings of raftctl. The caller has blocked all signals. */
static void prepare_child(enum program_kind kind, int input)
{
	int early_signal = program_release_signals();

	if (early_signal != 0)
		_exit(128 + early_signal);
	if (kind == PROGRAM_BACKGROUND)
		(void)setsid();
	(void)signal(SIGPIPE, SIG_DFL);
	(void)dup2(input, STDIN_FILENO);
	inherited_restore();
}

_Noreturn void program_execute(char *const argv[])
{
	sigset_t none;
	int rc;

	(void)sigemptyset(&none);
	(void)pthread_sigmask(SIG_SETMASK, &none, NULL);
	rc = subprocess_exec(argv[0], argv, environ);
	text_print(stderr, "raftctl: cannot run %s: %s\n", argv[0], rfs_strerror(rc));
	_exit(rc == -ENOENT ? 127 : 126);
}

pid_t program_fork(enum program_kind kind, int input, int death_signal)
{
	sigset_t all, old;
	pid_t pid;

	(void)fflush(stdout);
	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_BLOCK, &all, &old); /* until on_signal() knows the process */
	pid = subprocess_fork(death_signal);
	if (pid == 0) {
		prepare_child(kind, input);
		return 0;
	}
	running_kind = (sig_atomic_t)kind;
	running_pid = pid > 0 ? pid : 0;
	(void)pthread_sigmask(SIG_SETMASK, &old, NULL);
	return pid;
}

int program_start(enum program_kind kind, char *const argv[], int input)
{
	const pid_t pid = program_fork(kind, input, SIGTERM);

	if (pid == 0)
		program_execute(argv);
	return pid < 0 ? pid : 0;
}

bool program_has_ended(int *status)
{
	pid_t pid;
	int how;

	/* As the first process of a container, raftctl must also collect orphans. */
	while ((pid = waitpid(-1, &how, WNOHANG)) > 0) {
		if (pid == running_pid) {
			running_pid = 0;
			*status = subprocess_exit_code(how);
			return true;
		}
	}
	return false;
}
