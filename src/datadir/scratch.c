/* Creates temporary directories that are removed even if the process is killed. */
#include "scratch.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>
#include "../base/fsdir.h"
#include "../base/process/subprocess.h"

[[noreturn]] static void remove_after_parent(const char *path)
{
	char byte;

	(void)setsid(); /* a SIGKILL for the parent's process group must not reach this process */
	while (read(STDIN_FILENO, &byte, 1) > 0)
		continue;
	_exit(fsdir_remove_tree(path) == 0 ? 0 : 1);
}

static int start_remover(struct scratch *s)
{
	sigset_t all, old;

	(void)sigfillset(&all);
	/* Block all signals before the fork, so that they stay blocked in the child that removes the directory. */
	(void)pthread_sigmask(SIG_SETMASK, &all, &old);
	s->remover = subprocess_fork_helper(&s->alive);
	if (s->remover == 0)
		remove_after_parent(s->path);
	(void)pthread_sigmask(SIG_SETMASK, &old, NULL);
	return s->remover > 0 ? 0 : s->remover;
}

int scratch_create(struct scratch *s, bool is_secret, struct rfs_err *err)
{
	int rc;

	*s = (struct scratch){.path = "/dev/shm/raftctl-XXXXXX"};
	if (!is_secret || getenv("TMPDIR") != NULL)
		rc = fsdir_make_temporary("raftctl", s->path, err);
	else if ((rc = mkdtemp(s->path) != NULL ? 0 : -errno) != 0)
		(void)rfs_err_set(err, rc, "/dev/shm: %s. Set TMPDIR to another directory",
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
	(void)subprocess_wait(s->remover);
	s->path[0] = '\0';
}
