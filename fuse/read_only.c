/* Recognizes the requests that a read-only mount refuses. */
#include "read_only.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include "notify/notify.h"

/* Returns the first member of the request's body: the flags of OPEN, or the mask of ACCESS. */
static uint32_t read_first_argument(const struct fuse_in_header *request, size_t len)
{
	uint32_t value = 0;

	if (len >= sizeof(*request) + sizeof(value))
		memcpy(&value, request + 1, sizeof(value));
	return value;
}

static bool asks_to_write(const struct fuse_in_header *request, size_t len)
{
	switch (request->opcode) {
	case FUSE_OPEN: return (read_first_argument(request, len) & (O_ACCMODE | O_TRUNC)) != 0;
	case FUSE_ACCESS: return (read_first_argument(request, len) & W_OK) != 0;
	case FUSE_COPY_FILE_RANGE:
	case FUSE_CREATE:
	case FUSE_FALLOCATE:
	case FUSE_LINK:
	case FUSE_MKDIR:
	case FUSE_MKNOD:
	case FUSE_REMOVEXATTR:
	case FUSE_RENAME:
	case FUSE_RENAME2:
	case FUSE_RMDIR:
	case FUSE_SETATTR:
	case FUSE_SETXATTR:
	case FUSE_SYMLINK:
	case FUSE_UNLINK:
	case FUSE_WRITE: return true;
	default: return false;
	}
}

bool read_only_refuses(const struct linux_mount *m, const struct fuse_in_header *request,
                       size_t len)
{
	const struct mount_options *o = m->core.options;

	/* `mount -o remount,rw` may have made any other mount with -o ro writable. */
	if (!o->ro || (!o->notify && o->read == READ_LINEARIZABLE))
		return false;
	return asks_to_write(request, len) && !notify_is_notifier(m->notify, (pid_t)request->pid);
}
