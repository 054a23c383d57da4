/* A library for LD_PRELOAD. While the file $HOLD_WHILE exists, fdatasync() waits. */
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int fd)
{
	const char *path = getenv("HOLD_WHILE");

	while (path != NULL && access(path, F_OK) == 0)
		(void)usleep(10000);
	return (int)syscall(SYS_fdatasync, fd);
}
