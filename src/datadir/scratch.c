/* Creates temporary directories that no killed process leaves behind. */
#include "scratch.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../base/fsdir.h"

static _Noreturn void remove_after_parent(const char *path, const int ends[2])
{
	sigset_t all;
	char byte;

	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, NULL);
	(void)setsid(); /* a SIGKILL for the parent's process group must not reach this process */
	(void)dup2(ends[0], STDIN_FILENO);
	closefrom(STDOUT_FILENO);
	while (read(STDIN_FILENO, &byte, 1) > 0)
		continue;
	_exit(fsdir_remove_tree(path) == 0 ? 0 : 1);
}

static int start_remover(struct scratch *s)
{
	int ends[2], rc;

	if (pipe2(ends, O_CLOEXEC) != 0)
		return -errno;
	s->remover = fork();
	if (s->remover == 0)
		remove_after_parent(s->path, ends);
	rc = s->remover > 0 ? 0 : -errno;
	s->alive = ends[1];
	(void)close(ends[0]);
	if (rc != 0)
		(void)close(ends[1]);
	return rc;
}

int scratch_create(struct scratch *s, bool is_secret, struct rfs_err *err)
{
	int rc;

	*s = (struct scratch){.path = "/dev/shm/raftctl-XXXXXX"};
	if (!is_secret || getenv("TMPDIR") != NULL)
		rc = fsdir_make_temporary("raftctl", s->path, err);
	else if ((rc = mkdtemp(s->path) != NULL ? 0 : -errno) != 0)
		(void)rfs_err_set(err, rc, "/dev/shm: %s. Name another directory in TMPDIR",
		                  rfs_strerror(rc));
	if (rc == 0 && (rc = start_remover(s)) != 0) {
		(void)rmdir(s->path);
		(void)rfs_err_set(err, rc, "cannot start a process: %s", rfs_strerror(rc));
	}
	if (rc != 0)
		s->path[0] = '\0';
	return rc;
}

void scratch_remove(struct scratch *s)
{
	if (s->path[0] == '\0')
		return;
	(void)close(s->alive);
	while (waitpid(s->remover, NULL, 0) < 0 && errno == EINTR)
		continue;
	s->path[0] = '\0';
}
