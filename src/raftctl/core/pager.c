#include "pager.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>
#include "../../base/process/subprocess.h"

static struct {
	pid_t pid;
	int out, err; /* the original descriptors; `err` is -1 unless it is redirected too */
	struct sigaction on_interrupt;
} pager;

/* The options make less exit if the text fits on the screen, and keep colors. */
#define PAGER_SCRIPT "export LESS=\"${LESS-FRX}\"; eval \"exec ${PAGER:-less}\""

void pager_begin(const struct ctl *ctl)
{
	const char *chosen =
	        getenv("PAGER"); // NOLINT(concurrency-mt-unsafe): no thread changes the environment
	int ends[2];

	if (ctl->args.json || !isatty(STDOUT_FILENO) ||
	    (chosen != NULL ? chosen[0] == '\0' : !subprocess_is_in_path("less")) ||
	    fflush(stdout) != 0 || pipe2(ends, O_CLOEXEC) != 0)
		return;
	pager.pid = subprocess_start(&(struct subprocess){
	        (char *[]){"sh", "-c", PAGER_SCRIPT, NULL},
	        .fds = (int[]){ends[0], STDOUT_FILENO, STDERR_FILENO}, .n_fds = 3});
	(void)close(ends[0]);
	if (pager.pid > 0) {
		/* Ctrl-C belongs to the pager. If it ended this process, the shell would take the terminal from the
		 * pager. */
		(void)sigaction(SIGINT, &(struct sigaction){.sa_handler = SIG_IGN},
		                &pager.on_interrupt);
		pager.out = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3);
		pager.err = isatty(STDERR_FILENO) ? fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 3) : -1;
		(void)dup2(ends[1], STDOUT_FILENO);
		if (pager.err >= 0)
			(void)dup2(ends[1], STDERR_FILENO);
	}
	(void)close(ends[1]);
}

bool pager_is_running(void)
{
	return pager.pid > 0;
}

void pager_end(struct ctl *ctl)
{
	if (!pager_is_running())
		return;
	(void)fflush(stdout);
	(void)dup2(pager.out, STDOUT_FILENO);
	(void)close(pager.out);
	if (pager.err >= 0) {
		(void)dup2(pager.err, STDERR_FILENO);
		(void)close(pager.err);
	}
	/* Quitting before the end of the text is no error. A pager that has failed keeps the error. */
	if (subprocess_wait(pager.pid) == 0) {
		clearerr(stdout);
		ctl->stdout_error = 0;
	}
	(void)sigaction(SIGINT, &pager.on_interrupt, NULL);
	pager.pid = 0;
}
