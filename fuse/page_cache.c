/* Writes notifications to /dev/fuse. Other threads than that of the event loop call this too, so it does not use
 * device.c. */
#include "page_cache.h"

#include <linux/fuse.h>
#include <pthread.h>
#include <sys/uio.h>
#include <unistd.h>
#include <uv.h>
#include "proc/processes.h"

/* The value of FUSE_NOTIFY_PRUNE, and the layout of struct fuse_notify_prune_out. Headers before Linux 6.18 lack
 * them. */
#define NOTIFY_PRUNE_CODE 9
struct prune_header {
	uint32_t count, padding;
	uint64_t spare;
};

static bool notify(int fd, int code, void *body, size_t len, void *data, size_t data_len)
{
	struct fuse_out_header head = {.len = (uint32_t)(sizeof(head) + len + data_len),
	                               .error = code};
	const struct iovec iov[] = {{&head, sizeof(head)}, {body, len}, {data, data_len}};

	return writev(fd, iov, 3) >= 0;
}

bool page_cache_prune(int fd, const struct buf *inos)
{
	struct prune_header prune = {.count = (uint32_t)(inos->len / sizeof(uint64_t))};

	return notify(fd, NOTIFY_PRUNE_CODE, &prune, sizeof(prune), inos->data, inos->len);
}

void page_cache_remove(int fd, uint64_t ino, uint64_t offset, uint64_t len)
{
	struct fuse_notify_inval_inode_out inval = {ino, (int64_t)offset, (int64_t)len};

	(void)notify(fd, FUSE_NOTIFY_INVAL_INODE, &inval, sizeof(inval), NULL, 0);
}

bool page_cache_expire_attributes(int fd, uint64_t ino)
{
	struct fuse_notify_inval_inode_out inval = {.ino = ino, .off = -1};

	return notify(fd, FUSE_NOTIFY_INVAL_INODE, &inval, sizeof(inval), NULL, 0);
}

struct growth {
	int fd;
	struct fuse_notify_store_out last_byte;
	pid_t tid;
	uv_sem_t started;
};

/* FUSE has no message that sets the size of a file, so this sends FUSE_NOTIFY_STORE for the last byte.
 * The kernel first extends the file, then waits for the page, and then copies the byte. Only the first
 * step is wanted, so the byte's address is NULL and the copy fails. */
static void *store_last_byte(void *arg)
{
	struct growth *g = arg;
	struct fuse_notify_store_out last_byte = g->last_byte;
	int fd = g->fd;

	g->tid = gettid();
	uv_sem_post(&g->started);
	(void)notify(fd, FUSE_NOTIFY_STORE, &last_byte, sizeof(last_byte), NULL, 1);
	return NULL;
}

void page_cache_grow(int fd, uint64_t ino, uint64_t size)
{
	struct growth g = {.fd = fd, .last_byte = {.nodeid = ino, .offset = size - 1, .size = 1}};
	pthread_t thread;

	if (uv_sem_init(&g.started, 0) != 0)
		return;
	if (pthread_create(&thread, NULL, store_last_byte, &g) == 0) {
		(void)pthread_detach(thread);
		uv_sem_wait(&g.started);
		process_await_sleep(g.tid);
	}
	uv_sem_destroy(&g.started);
}
