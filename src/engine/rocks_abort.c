/* Creates a marker file when RocksDB aborts the process. */
#include "rocks_abort.h"

#include <errno.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../base/mem.h"

static thread_local const char *volatile watched_mark;

char *rocks_abort_new_mark(const char *dir)
{
	return mem_printf("%s/ABORTED", dir);
}

int rocks_abort_check(const char *mark, struct rfs_err *err)
{
	if (access(mark, F_OK) != 0)
		return 0;
	return rfs_err_set(
	        err, RFS_ECORRUPT,
	        "the store is damaged: RocksDB aborted while using it (to retry, delete %s)", mark);
}

/* Create the file that marks the database as damaged. Do not create it if another process sent the signal, or if memory
 * ran out, because the database may then be intact. */
static void on_abort(int number, siginfo_t *info, void *)
{
	if (watched_mark != NULL && info->si_pid == getpid() && errno != ENOMEM)
		(void)mknod(watched_mark, S_IFREG | 0600, 0);
	(void)raise(number);
}

void rocks_abort_install(void)
{
	const struct sigaction action = {.sa_sigaction = on_abort,
	                                 .sa_flags = (int)(SA_SIGINFO | SA_RESETHAND)};

	(void)sigaction(SIGABRT, &action, NULL);
}

void rocks_abort_watch(const char *mark)
{
	watched_mark = mark;
}
