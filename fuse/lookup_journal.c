/* Implements lookup_journal.h. */
#include "lookup_journal.h"

#include <errno.h>
#include <linux/fuse.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>
#include "core/messages.h"

#define SLOTS 4096u

struct request_start { /* of struct fuse_in_header */
	uint32_t len, opcode;
	uint64_t unique;
};

/* Later releases read this format. Most listed lookups were answered; the kernel refuses a second reply. */
struct journal_memory {
	struct request_start
	        latest; /* the kernel writes it, because SIGKILL can strike when read(2) returns */
	uint64_t lookups[SLOTS];
};

static void list_request(struct lookup_journal *j, const struct mount *m, const void *request)
{
	struct request_start start;

	memcpy(&start, request, sizeof(start));
	if (start.opcode != FUSE_LOOKUP)
		return;
	for (unsigned i = 0; i < SLOTS; i++) {
		j->next = (j->next + 1) % SLOTS;
		if (messages_find(m, j->memory->lookups[j->next]) == NULL)
			break;
	}
	j->memory->lookups[j->next] = start.unique;
}

int lookup_journal_start(struct lookup_journal *j, const struct mount *m)
{
	void *memory = MAP_FAILED;
	int fd, rc;

	if (j->memory != NULL)
		return j->fd;
	fd = memfd_create("raftfs-lookups", MFD_CLOEXEC);
	if (fd >= 0 && ftruncate(fd, sizeof(*j->memory)) == 0)
		memory = mmap(NULL, sizeof(*j->memory), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (memory == MAP_FAILED) {
		rc = -errno;
		if (fd >= 0)
			(void)close(fd);
		return rc;
	}
	*j = (struct lookup_journal){.memory = memory, .fd = fd};
	for (const struct kernel_message *k = m->messages.unanswered; k != NULL; k = k->hh.next)
		list_request(j, m, k->bytes);
	return fd;
}

void lookup_journal_free(struct lookup_journal *j)
{
	if (j->memory == NULL)
		return;
	(void)munmap(j->memory, sizeof(*j->memory));
	(void)close(j->fd);
}

ssize_t lookup_journal_read(struct lookup_journal *j, const struct mount *m, int device,
                            void *request, size_t size)
{
	const size_t start = sizeof(struct request_start);
	ssize_t n;

	if (j->memory == NULL)
		return read(device, request, size);
	n = readv(device,
	          (struct iovec[]){{&j->memory->latest, start},
	                           {(char *)request + start, size - start}},
	          2);
	if (n >= (ssize_t)start) {
		memcpy(request, &j->memory->latest, start);
		list_request(j, m, request);
	}
	return n;
}

static void interrupt_lookup(int device, uint64_t unique)
{
	const struct fuse_out_header reply = {
	        .len = sizeof(reply), .error = -EINTR, .unique = unique};

	if (unique != 0)
		(void)!write(device, &reply, sizeof(reply));
}

void lookup_journal_interrupt(int journal, int device)
{
	struct journal_memory memory;

	if (pread(journal, &memory, sizeof(memory), 0) != (ssize_t)sizeof(memory))
		return;
	if (memory.latest.opcode == FUSE_LOOKUP)
		interrupt_lookup(device, memory.latest.unique);
	for (unsigned i = 0; i < SLOTS; i++)
		interrupt_lookup(device, memory.lookups[i]);
}
