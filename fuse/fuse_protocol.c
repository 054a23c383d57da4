/* Agrees with the kernel on the features of a mount, and adds those that libfuse 3.14 does not
 * support. */
#include "fuse_protocol.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fuse.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>
#include "core/handover/messages.h"
#include "core/ops/ops.h"
#include "crash_journal.h"
#include "device.h"
#include "../src/base/files.h"
#include "../src/base/log.h"

/* Since Linux 6.6: files that are open for direct I/O can be mapped shared. */
#ifndef FUSE_DIRECT_IO_ALLOW_MMAP
#define FUSE_DIRECT_IO_ALLOW_MMAP (1ULL << 36)
#endif

/* Since Linux 6.12: idmapped mounts. */
#ifndef FUSE_ALLOW_IDMAP
#define FUSE_ALLOW_IDMAP (1ULL << 40)
#endif

/* Since Linux 6.1. */
#define FUSE_TMPFILE_OPCODE 51u

#define PAGE_LIMIT_FILE "/proc/sys/fs/fuse/max_pages_limit"
#define PAGES_DEFAULT   256u
#define BACKGROUND_MAX  256u
#define CONGESTION_AT   192u

static bool write_page_limit(unsigned limit)
{
	FILE *f = fopen(PAGE_LIMIT_FILE, "we");
	bool ok = f != NULL && fprintf(f, "%u\n", limit) > 0;

	return f != NULL && fclose(f) == 0 && ok; /* fclose() writes the buffered data */
}

void protocol_raise_page_limit(struct fuse_protocol *p)
{
	char text[16];
	const bool has_limit = files_read_start(PAGE_LIMIT_FILE, text, sizeof(text)) > 0;
	const unsigned limit = has_limit ? (unsigned)strtoul(text, NULL, 10) : PAGES_DEFAULT;

	p->pages = limit < PROTOCOL_PAGES_MAX ? limit : PROTOCOL_PAGES_MAX;
	if (!has_limit || limit >= PROTOCOL_PAGES_MAX) /* Before Linux 6.13 it is always 256. */
		return;
	if (write_page_limit(PROTOCOL_PAGES_MAX)) {
		p->pages = PROTOCOL_PAGES_MAX;
		log_info("raised %s from %u to %u, so that every write of up to 1 MiB is atomic",
		         PAGE_LIMIT_FILE, limit, PROTOCOL_PAGES_MAX);
	} else {
		log_info("cannot raise %s from %u: a write of more than %u KiB is atomic only if "
		         "its buffer begins at a page",
		         PAGE_LIMIT_FILE, limit, (limit - 1) * 4);
	}
}

/* Choose the features for -o acl. The kernel must check access control lists, send the umask
 * instead of applying it, and say when to clear the set-group-id bit (since Linux 5.13). */
static unsigned choose_acl_features(struct fuse_protocol *p, const struct fuse_conn_info *conn)
{
	const unsigned needed = FUSE_CAP_POSIX_ACL | FUSE_CAP_DONT_MASK;

	if (!p->acl)
		return 0;
	p->too_old = (conn->capable & needed) != needed || (p->offered & FUSE_SETXATTR_EXT) == 0;
	if (p->too_old)
		log_error("-o acl needs Linux 5.13 or newer");
	return needed;
}

void protocol_on_init(void *userdata, struct fuse_conn_info *conn)
{
	struct linux_mount *m = linux_mount_of(userdata);
	struct fuse_protocol *p = &m->protocol;
	const unsigned wanted = FUSE_CAP_ASYNC_READ | FUSE_CAP_ATOMIC_O_TRUNC |
	                        FUSE_CAP_AUTO_INVAL_DATA | FUSE_CAP_PARALLEL_DIROPS |
	                        FUSE_CAP_EXPORT_SUPPORT | FUSE_CAP_POSIX_LOCKS |
	                        FUSE_CAP_FLOCK_LOCKS;

	/* All other features of FUSE stay off:
	 *   - The writeback cache and cached symbolic links would let the kernel answer from old
	 *     state.
	 *   - Asynchronous direct I/O would split requests.
	 *   - READDIRPLUS sends attributes with a listing. The kernel would still look up each
	 *     file, because the name of a file gets no timeout (core/caches/kernel_cache.h). */
	conn->want = conn->capable & (wanted | choose_acl_features(p, conn));
	conn->max_write = FS_WRITE_BYTES_MAX;
	conn->max_read = FS_READ_BYTES_MAX;
	conn->max_background = BACKGROUND_MAX;
	conn->congestion_threshold = CONGESTION_AT;
	conn->time_gran = 1;
	m->core.kernel_refuses_mappings = (p->offered & FUSE_DIRECT_IO_ALLOW_MMAP) == 0;
	if (p->acl)
		ops_learn_root_acl(&m->core);
}

/* Store the INIT request, and the features that the kernel offers in it. */
static void read_init_request(struct fuse_protocol *p, const void *request, size_t n)
{
	struct fuse_in_header head;
	struct fuse_init_in in = {0};

	p->init_len = (uint32_t)(n < sizeof(p->init) ? n : sizeof(p->init));
	memcpy(p->init, request, p->init_len);
	memcpy(&head, request, sizeof(head));
	n -= sizeof(head);
	memcpy(&in, (const uint8_t *)request + sizeof(head), n < sizeof(in) ? n : sizeof(in));
	p->init_unique = head.unique;
	p->offered = in.flags;
	if ((in.flags & FUSE_INIT_EXT) != 0)
		p->offered |= (uint64_t)in.flags2 << 32;
	p->idmap = p->idmap && (p->offered & FUSE_ALLOW_IDMAP) != 0;
}

bool protocol_inherit_init(struct fuse_protocol *p, const void *request, size_t n)
{
	struct fuse_in_header head;

	if (n < sizeof(head) + offsetof(struct fuse_init_in, flags2) || n > sizeof(p->init))
		return false;
	memcpy(&head, request, sizeof(head));
	read_init_request(p, request, n);
	p->repeats_init = true;
	return head.opcode == FUSE_INIT && head.unique != 0;
}

void protocol_repeat_init(struct linux_mount *m)
{
	messages_process(&m->core, m->session, m->protocol.init, m->protocol.init_len);
}

static void change_init_reply(const struct fuse_protocol *p, struct fuse_init_out *out)
{
	/* libfuse 3.14 does not pass this on. Without it, the lookups in a directory wait for each other. */
	out->flags |= (uint32_t)(p->offered & FUSE_PARALLEL_DIROPS);
	if (p->acl)
		out->flags |= FUSE_SETXATTR_EXT;
	if ((p->offered & FUSE_MAX_PAGES) != 0) {
		out->flags |= FUSE_MAX_PAGES;
		out->max_pages = (uint16_t)p->pages;
	}
	out->flags2 |= (uint32_t)((p->offered & FUSE_DIRECT_IO_ALLOW_MMAP) >> 32);
	if (p->idmap)
		out->flags2 |= (uint32_t)(FUSE_ALLOW_IDMAP >> 32);
	if (out->flags2 != 0)
		out->flags |= FUSE_INIT_EXT;
	log_debug("INIT: the kernel offers the features %#llx, and the reply has %#llx",
	          (unsigned long long)p->offered,
	          (unsigned long long)out->flags2 << 32 | out->flags);
}

/* With -o acl, SETXATTR requests have a longer header than libfuse knows. Shorten the header.
 * Returns the new length of the request. */
static size_t shorten_setxattr(struct fuse_in_header *head, size_t n)
{
	const size_t cut = sizeof(struct fuse_setxattr_in) - FUSE_COMPAT_SETXATTR_IN_SIZE;
	struct fuse_setxattr_in *in = (struct fuse_setxattr_in *)(head + 1);

	if (n < sizeof(*head) + sizeof(*in))
		return n;
	in->flags &= ~(uint32_t)PROTOCOL_SETXATTR_KILL_SGID;
	if ((in->setxattr_flags & FUSE_SETXATTR_ACL_KILL_SGID) != 0)
		in->flags |= (uint32_t)PROTOCOL_SETXATTR_KILL_SGID;
	head->len -= (uint32_t)cut;
	memmove((uint8_t *)(in + 1) - cut, in + 1, n - sizeof(*head) - sizeof(*in));
	return n - cut;
}

static ssize_t session_read(int fd, void *buf, size_t size, void *userdata)
{
	struct linux_mount *m = linux_mount_of(userdata);
	struct fuse_protocol *p = &m->protocol;
	struct fuse_in_header *head = buf;
	ssize_t n = crash_journal_read(&m->journal, &m->core, fd, buf, size);

	if (n < (ssize_t)sizeof(*head))
		return n;
	if (head->opcode == FUSE_INIT)
		read_init_request(p, head, (size_t)n);
	else if (head->opcode == FUSE_TMPFILE_OPCODE)
		head->opcode = FUSE_CREATE; /* treat O_TMPFILE as creating a file named "/" */
	else if (head->opcode == FUSE_SETXATTR && p->acl)
		n = (ssize_t)shorten_setxattr(head, (size_t)n);
	return n;
}

/* Reply to INIT with an error, so that the mount fails. */
static ssize_t refuse_init(int fd, struct fuse_out_header *head)
{
	head->error = -EPROTO;
	head->len = sizeof(*head);
	return write(fd, head, sizeof(*head));
}

/* iov[0] is the header of the reply. */
static ssize_t session_writev(int fd, struct iovec *iov, int count, void *userdata)
{
	struct linux_mount *m = linux_mount_of(userdata);
	struct fuse_protocol *p = &m->protocol;
	struct fuse_out_header *head = iov[0].iov_base;

	messages_note_reply(&m->core, head->unique);
	if (p->init_unique == 0 || head->unique != p->init_unique)
		return device_write_reply(m, iov, count);
	p->init_unique = 0;
	if (p->repeats_init)
		return head->len;
	if (p->too_old)
		return refuse_init(fd, head);
	if (head->error == 0 && count == 2 && iov[1].iov_len == sizeof(struct fuse_init_out))
		change_init_reply(p, iov[1].iov_base);
	else if (head->error == 0)
		log_warn("libfuse replied to INIT in an unknown format; writes of 1 MiB may not be "
		         "atomic");
	return writev(fd, iov, count);
}

int protocol_install(struct fuse_session *se, int device)
{
	static const struct fuse_custom_io io = {.writev = session_writev, .read = session_read};

	return fuse_session_custom_io(se, &io, device);
}

/* Linux has done so since 5.8, and offers this unrelated flag since 5.11. */
bool protocol_orders_attributes(const struct fuse_protocol *p)
{
	return (p->offered & FUSE_HANDLE_KILLPRIV_V2) != 0;
}
