/* Keeps files of /proc/TID open for the latest calling threads. A descriptor refers to one thread, not to its id. So if
 * a new thread has reused the id, reading fails, and the file is opened again. */
#include "threads.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "files.h"

#define KEPT_THREADS 128u
#define KTHREADD_PID 2u /* the parent of the kernel's threads */

/* The layout of struct pidfd_info in <linux/pidfd.h> of Linux 6.13, which older headers lack. */
struct thread_info {
	uint64_t mask, cgroup;
	uint32_t pid, tgid, ppid, ruid, rgid, euid, egid, suid, sgid, fsuid, fsgid, spare;
};
#define THREAD_GET_INFO     _IOWR(0xff, 11, struct thread_info)
#define THREAD_INFO_IDS     3u /* PIDFD_INFO_PID and PIDFD_INFO_CREDS */
#define THREAD_PIDFD_THREAD O_EXCL

static struct kept_file {
	pid_t tid; /* the thread that `fd` belongs to; 0 if it is not open */
	int fd;
} kept[KEPT_THREADS][THREAD_FILES];

/* Returns the cached descriptor of the thread's file `which`, or -1 if there is none. */
static int find_kept(pid_t tid, enum thread_file which)
{
	const struct kept_file *k = &kept[(unsigned)tid % KEPT_THREADS][which];

	return tid != 0 && k->tid == tid ? k->fd : -1;
}

static int open_again(pid_t tid, enum thread_file which)
{
	struct kept_file *k = &kept[(unsigned)tid % KEPT_THREADS][which];

	if (k->tid != 0)
		(void)close(k->fd);
	k->fd = which == THREAD_PIDFD ? (int)syscall(SYS_pidfd_open, tid, THREAD_PIDFD_THREAD)
	                              : proc_open(tid, which == THREAD_STATUS ? "status" : "comm");
	k->tid = k->fd >= 0 ? tid : 0;
	return k->fd;
}

/* Read the whole file with one pread(2), because only that gives a consistent text. If the buffer is too
 * small, start again with a larger one. */
static const char *read_text(int fd)
{
	static struct buf text;
	ssize_t n = 0;

	for (size_t size = 4096; fd >= 0; size *= 4)
		if ((n = pread(fd, buf_reserve(&text, size), size, 0)) < (ssize_t)size)
			break;
	if (n <= 0)
		return NULL;
	text.data[n] = '\0';
	return (const char *)text.data;
}

const char *threads_read(pid_t tid, enum thread_file which)
{
	const char *text = read_text(find_kept(tid, which));

	return text != NULL ? text : read_text(open_again(tid, which));
}

static bool ask_info(int fd, struct thread_info *info)
{
	*info = (struct thread_info){.mask = THREAD_INFO_IDS};
	return fd >= 0 && ioctl(fd, THREAD_GET_INFO, info) == 0 &&
	       (info->mask & THREAD_INFO_IDS) == THREAD_INFO_IDS;
}

bool threads_ask_user(pid_t tid, struct requester *who)
{
	static bool is_unsupported;
	struct thread_info info;

	if (is_unsupported || tid <= 0)
		return false;
	if (!ask_info(find_kept(tid, THREAD_PIDFD), &info) &&
	    !ask_info(open_again(tid, THREAD_PIDFD), &info)) {
		is_unsupported = errno == ENOTTY || errno == EINVAL || errno == ENOSYS;
		return false;
	}
	if (info.ppid == KTHREADD_PID)
		return false;
	*who = (struct requester){info.fsuid, info.fsgid};
	return true;
}
