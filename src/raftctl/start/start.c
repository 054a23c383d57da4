/* Starts the tool raftctl: reads its command line, runs the command, and returns its exit code. */
#include "start.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include "../../base/log.h"
#include "../../base/mem.h"
#include "../../base/process/inherited.h"
#include "../../base/process/subprocess.h"
#include "../../base/shell_line.h"
#include "../../base/time_zone.h"
#include "../../process/process.h"
#include "../core/command.h"
#include "../core/ctl.h"
#include "../core/parser.h"

/* Flush standard output. Returns `status`, or an error if the output is incomplete. */
static int flush_stdout(const struct ctl *ctl, int status)
{
	struct pollfd out = {.fd = STDOUT_FILENO};

	errno = EIO;
	if (fflush(stdout) == 0 && ferror(stdout) == 0)
		return status;
	if (ctl->stdout_error != 0)
		errno = ctl->stdout_error;
	else if (errno == EIO && poll(&out, 1, 0) == 1 && (out.revents & POLLERR) != 0)
		errno = EPIPE; /* the reader has closed the pipe */
	if (errno == EPIPE)    /* normal for `raftctl show | head`, so print no message */
		return status != CTL_DONE ? status : CTL_NO;
	return ctl_error(ctl, CTL_NO, "cannot write to standard output: %s", rfs_strerror(-errno));
}

/* Replace this process by raftfs. Returns only if that fails. */
static void execute_raftfs(int argc, char **argv, struct rfs_err *err)
{
	char **words = mem_calloc((size_t)argc + 3, sizeof(*words));
	char path[PROCESS_PATH_MAX];

	words[0] = "raftctl";
	words[1] = CTL_DELEGATE_OPTION;
	for (int i = 1; i < argc; i++)
		words[i + 1] = argv[i];
	process_find_program("raftfs", path);
	(void)subprocess_exec(path, words, environ);
	(void)rfs_err_set(err, -errno, "cannot start %s: %s", path, rfs_strerror(-errno));
	free(words);
}

int ctl_main(int argc, char **argv, const struct ctl_delegated *delegated)
{
	static struct ctl ctl;
	struct rfs_err err = {0};
	const int rc = ctl_args_parse(&ctl.args, argc, argv, &err);
	int status;

	/* This comes first, so that raftfs inherits what this process has inherited. The shell may
	 * get a delegated command later. Without raftfs it still runs all other commands. */
	ctl_init(&ctl);
	ctl.delegated = delegated;
	if (rc == 0 && delegated == NULL && !ctl.args.help && !ctl.args.version &&
	    (ctl.args.command == ctl_default_command || ctl_is_delegated(&ctl.args)))
		execute_raftfs(argc, argv, &ctl.not_delegated);
	inherited_prepare();
	time_zone_init();
	(void)signal(SIGPIPE, SIG_IGN);
	log_set_name("raftctl");
	log_set_level(LOG_LEVEL_ERROR);
	if (rc != 0) {
		const struct ctl_command *c = ctl.args.command;

		return ctl_error(&ctl, CTL_USAGE, "%s\nTry '%s'.", err.msg,
		                 c != NULL ? SHELL_LINE("raftctl", c->name, "--help").text
		                           : "raftctl -h");
	}
	if (ctl.args.help) {
		if (ctl.args.brief_help && ctl.args.command == NULL)
			ctl_help_briefly();
		else
			ctl_help(ctl.args.command);
		if (ferror(stdout) != 0) /* the text can be longer than the buffer of stdout */
			ctl_note_stdout_error(&ctl);
		return flush_stdout(&ctl, CTL_DONE);
	}
	if (ctl.args.version) {
		(void)puts("raftctl " RAFTFS_VERSION);
		return flush_stdout(&ctl, CTL_DONE);
	}
	status = flush_stdout(&ctl, ctl_run(&ctl));
	if (connection_left_lookup())
		_exit(status);
	return status;
}
