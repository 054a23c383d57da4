/* Checks whether the mount answers, without blocking raftfs if it does not. */
#include "probe.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../src/base/check.h"
#include "../src/base/mem.h"
#include "../src/base/process/subprocess.h"

struct probe {
	uv_poll_t poll;
	int answer; /* becomes readable when the child ends */
	pid_t child;
	void (*done)(void *ctx, int result);
	void *ctx;
};

static void on_closed(uv_handle_t *h)
{
	struct probe *p = h->data;

	(void)close(p->answer);
	free(p);
}

static void on_answer(uv_poll_t *poll, int, int)
{
	struct probe *p = poll->data;
	int code = subprocess_wait(p->child);

	uv_close((uv_handle_t *)&p->poll, on_closed);
	p->done(p->ctx, code >= 0 && code <= 128 ? -code : -EIO);
}

/* Runs in the child. Returns an errno. The lookup may fail, because the top directory can be closed to this user. */
static int examine_mount(const char *mountpoint, const char *status_path)
{
	if (stat(mountpoint, &(struct stat){0}) != 0)
		return errno;
	(void)stat(status_path, &(struct stat){0});
	return 0;
}

struct probe *probe_start(uv_loop_t *loop, const char *mountpoint,
                          void (*done)(void *ctx, int result), void *ctx, struct rfs_err *err)
{
	struct probe *p;
	int answer = -1;
	SCOPED(mem_free_text) char *status_path = mem_printf("%s/.raft/status", mountpoint);
	pid_t child = subprocess_fork_helper(&answer);

	/* If the child kept /dev/fuse open, the mount would hang after a crash instead of failing. */
	if (child == 0)
		_exit(examine_mount(mountpoint, status_path));
	if (child < 0) {
		(void)rfs_err_set(err, child, "cannot start a process that checks the mount: %s",
		                  strerror(-child));
		return NULL;
	}
	p = mem_alloc(sizeof(*p));
	*p = (struct probe){.answer = answer, .child = child, .done = done, .ctx = ctx};
	p->poll.data = p;
	rfs_check(uv_poll_init(loop, &p->poll, p->answer) == 0);
	rfs_check(uv_poll_start(&p->poll, UV_READABLE | UV_DISCONNECT, on_answer) == 0);
	return p;
}

void probe_stat(const char *path)
{
	int answer = -1;
	const pid_t child = subprocess_fork_helper(&answer);

	if (child == 0)
		_exit(lstat(path, &(struct stat){}) != 0);
	if (child < 0)
		return;
	(void)subprocess_wait(child);
	(void)close(answer);
}

/* Do not wait for the end of the child process: its stat(2) may hang until the mount ends. */
void probe_end(struct probe *p)
{
	(void)kill(p->child, SIGKILL);
	(void)waitpid(p->child, NULL, WNOHANG);
	uv_close((uv_handle_t *)&p->poll, on_closed);
}
