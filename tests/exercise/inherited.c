/* Tests `script > file`, in which several processes share one descriptor that was opened with O_TRUNC. Other programs
 * must see the file's old contents until the script first writes, or closes the last copy of the descriptor. The order
 * in which the script's processes end must not matter. */
#include <fcntl.h>
#include <poll.h>
#include <sys/pidfd.h>
#include <unistd.h>
#include "children.h"
#include "model.h"
#include "report.h"
#include "scenarios.h"

/* Each of the next three functions forks while the test file is open. One of the two processes closes the file or
 * exits. The function returns only in the other process, which still has the file open. */

static void let_a_child_end(void)
{
	pid_t pid;

	count(INHERITED_CHILD_ENDS);
	if (below(2) == 0) {
		child_run_program((const char *[]){"true", NULL});
		return;
	}
	pid = child_start();
	if (pid == 0)
		_exit(0);
	child_wait(pid);
}

static void close_in_the_parent(int fd)
{
	int closed[2];
	char byte;
	pid_t pid;

	count(INHERITED_PARENT_CLOSES);
	expect("pipe", pipe(closed), 0);
	pid = child_start();
	if (pid != 0) {
		expect("close", close(fd), 0);
		(void)close(closed[1]);
		child_wait(pid);
		_exit(0);
	}
	(void)close(closed[1]);
	expect("waiting for the parent", read(closed[0], &byte, 1), 0);
}

static void let_the_parent_end(void)
{
	struct pollfd parent = {.fd = pidfd_open(getpid(), 0), .events = POLLIN};

	count(INHERITED_PARENT_ENDS);
	expect("pidfd_open", parent.fd < 0 ? -1 : 0, 0);
	if (child_start() != 0)
		_exit(0);
	expect("waiting for the parent", poll(&parent, 1, -1), 1);
}

static void run_redirected(int name)
{
	struct file *f = names[name];
	int m = any_mount(), fd;

	note("open name %d (file %d) mount %d with O_TRUNC", name, file_number(f), m);
	fd = open_name(m, name, O_WRONLY | O_TRUNC);
	for (uint32_t forks = 1 + below(3); forks > 0; forks--) {
		switch (below(3)) {
		case 0: let_a_child_end(); break;
		case 1: close_in_the_parent(fd); break;
		default: let_the_parent_end(); break;
		}
		child_let_observe();
	}
	if (below(2) == 0) {
		count(INHERITED_THEN_WRITE);
		write_some(fd, f, true);
		child_let_observe();
		return;
	}
	count(INHERITED_THEN_CLOSE);
	model_resize(f, 0);
	/* Either close the descriptor, or leave that to the exit of the process. */
	if (below(2) == 0) {
		note("close");
		expect("close", close(fd), 0);
		child_let_observe();
	}
}

void do_inherited(void)
{
	int name = any_name_with_contents();

	if (name >= 0)
		child_run_observed(run_redirected, name);
}
