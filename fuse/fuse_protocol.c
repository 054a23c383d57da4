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
#include "read_only.h"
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

/* Newer requests fail with ENOSYS, and the kernel falls back to older ones. They must not reach libfuse, which may
 * pass them to one of the mount's operations although they need another reply. For example, libfuse 3.18 does so with
 * FUSE_COPY_FILE_RANGE_64. */
#define OPCODE_MAX FUSE_TMPFILE_OPCODE

/* The version of the protocol that the mount's replies follow, that of libfuse 3.14. */
#define MINOR_VERSION 38u

/* All other features of FUSE stay off:
 *   - The writeback cache and cached symbolic links would let the kernel answer from old state.
 *   - Asynchronous direct I/O would split requests. */
#define FEATURES                                                                                   \
	(FUSE_ASYNC_READ | FUSE_ATOMIC_O_TRUNC | FUSE_AUTO_INVAL_DATA | FUSE_BIG_WRITES |          \
	 FUSE_PARALLEL_DIROPS | FUSE_EXPORT_SUPPORT | FUSE_POSIX_LOCKS | FUSE_FLOCK_LOCKS |        \
	 FUSE_MAX_PAGES | FUSE_INIT_EXT | FUSE_DIRECT_IO_ALLOW_MMAP)
/* For -o acl, the kernel must check access control lists, send the umask instead of applying it,
 * and say when to clear the set-group-id bit (since Linux 5.13). */
#define ACL_FEATURES (FUSE_POSIX_ACL | FUSE_DONT_MASK | FUSE_SETXATTR_EXT)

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

/* ---- INIT ---- */

void protocol_on_init(void *, struct fuse_conn_info *conn)
{
	conn->max_read = FS_READ_BYTES_MAX; /* libfuse compares this with the mount option */
}

void protocol_begin(struct linux_mount *m)
{
	m->core.kernel_refuses_mappings = (m->protocol.offered & FUSE_DIRECT_IO_ALLOW_MMAP) == 0;
	if (m->protocol.acl)
		ops_learn_root_acl(&m->core);
}

/* Store the INIT request, and the features that the kernel offers in it. */
static struct fuse_init_in read_init_request(struct fuse_protocol *p, const void *request, size_t n)
{
	struct fuse_init_in in = {0};

	p->init_len = (uint32_t)(n < sizeof(p->init) ? n : sizeof(p->init));
	memcpy(p->init, request, p->init_len);
	n -= sizeof(struct fuse_in_header);
	memcpy(&in, (const uint8_t *)request + sizeof(struct fuse_in_header),
	       n < sizeof(in) ? n : sizeof(in));
	p->offered = in.flags;
	if ((in.flags & FUSE_INIT_EXT) != 0)
		p->offered |= (uint64_t)in.flags2 << 32;
	p->idmap = p->idmap && (p->offered & FUSE_ALLOW_IDMAP) != 0;
	return in;
}

bool protocol_inherit_init(struct fuse_protocol *p, const void *request, size_t n)
{
	struct fuse_in_header head;

	if (n < sizeof(head) + offsetof(struct fuse_init_in, flags2) || n > sizeof(p->init))
		return false;
	memcpy(&head, request, sizeof(head));
	(void)read_init_request(p, request, n);
	return head.opcode == FUSE_INIT && head.unique != 0;
}

static uint64_t choose_features(const struct linux_mount *m)
{
	const struct fuse_protocol *p = &m->protocol;
	uint64_t wanted = FEATURES;

	/* A mount keeps its features in a handover. As long as the cluster can return to a release without READDIRPLUS,
	 * so must the mount. */
	if (client_protocol_version(m->core.client) >= FS_VERSION_2_0)
		wanted |= FUSE_DO_READDIRPLUS | FUSE_READDIRPLUS_AUTO;
	if (p->acl)
		wanted |= ACL_FEATURES;
	if (p->idmap)
		wanted |= FUSE_ALLOW_IDMAP;
	return wanted & p->offered;
}

/* Answer a request that libfuse has not seen. If the write fails, the session has ended, and the next read reports
 * that. */
static void answer_directly(const struct linux_mount *m, uint64_t unique, int errnum, void *body,
                            size_t len)
{
	struct fuse_out_header head = {(uint32_t)(sizeof(head) + len), -errnum, unique};
	const struct iovec iov[] = {{&head, sizeof(head)}, {body, len}};

	(void)!writev(fuse_session_fd(m->session), iov, 2);
}

static void answer_init(struct linux_mount *m, const struct fuse_in_header *request, size_t len)
{
	struct fuse_protocol *p = &m->protocol;
	const struct fuse_init_in in = read_init_request(p, request, len);
	const uint64_t features = choose_features(m);
	struct fuse_init_out out = {.major = FUSE_KERNEL_VERSION,
	                            .minor = MINOR_VERSION,
	                            .max_readahead = in.max_readahead,
	                            .flags = (uint32_t)features,
	                            .max_background = BACKGROUND_MAX,
	                            .congestion_threshold = CONGESTION_AT,
	                            .max_write = FS_WRITE_BYTES_MAX,
	                            .time_gran = 1,
	                            .max_pages = (uint16_t)p->pages,
	                            .flags2 = (uint32_t)(features >> 32)};

	if (p->acl && (features & ACL_FEATURES) != ACL_FEATURES) {
		log_error("-o acl needs Linux 5.13 or newer");
		answer_directly(m, request->unique, EPROTO, NULL, 0); /* the mount then fails */
		return;
	}
	log_debug("INIT: the kernel offers the features %#llx, and the reply has %#llx",
	          ull(p->offered), ull(features));
	protocol_begin(m);
	answer_directly(m, request->unique, 0, &out, sizeof(out));
}

/* ---- other requests ---- */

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

void protocol_process(struct linux_mount *m, struct fuse_in_header *request, size_t len)
{
	if (request->opcode == FUSE_TMPFILE_OPCODE)
		request->opcode = FUSE_CREATE; /* treat O_TMPFILE as creating a file named "/" */
	else if (request->opcode == FUSE_SETXATTR && m->protocol.acl)
		len = shorten_setxattr(request, len);
	if (request->opcode == FUSE_INIT)
		answer_init(m, request, len);
	else if (request->opcode > OPCODE_MAX)
		answer_directly(m, request->unique, ENOSYS, NULL, 0);
	else if (read_only_refuses(m, request, len))
		answer_directly(m, request->unique, EROFS, NULL, 0);
	else
		(void)messages_process(&m->core, m->session, request, len);
}

/* Linux has done so since 5.8, and offers this unrelated flag since 5.11. */
bool protocol_orders_attributes(const struct fuse_protocol *p)
{
	return (p->offered & FUSE_HANDLE_KILLPRIV_V2) != 0;
}
