/* Keeps the kernel's latest lookups in shared memory, so that the next raftfs can answer them after a crash. */
#include "crash_journal.h"

#include <errno.h>
#include <linux/fuse.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include "core/handover/messages.h"

#define SLOTS 1024u
/* The offset of the log index that crash_journal_note_notified() stores. It follows the slots. */
#define NOTIFIED_AT   (SLOTS * sizeof(struct journal_slot))
#define JOURNAL_BYTES (NOTIFIED_AT + sizeof(uint64_t))

/* A slot has the first bytes of a request, enough for a whole lookup. It is not cleared when the request is answered.
 * Later releases read this format. */
struct journal_slot {
	struct fuse_in_header head;
	char name[FS_NAME_BYTES_MAX + 1];
};

static bool is_lookup(const struct journal_slot *s)
{
	return s->head.opcode == FUSE_LOOKUP && s->head.len > sizeof(s->head) &&
	       s->head.len <= sizeof(*s);
}

/* Choose the journal slot for the next request, after a request was read into the slot j->next. Only lookups are kept.
 * After a lookup, j->next moves on to a slot whose request has been answered. After any other request, j->next stays,
 * so the slot is overwritten. */
static void choose_next_slot(struct crash_journal *j, const struct mount *m)
{
	if (!is_lookup(&j->slots[j->next]))
		return;
	for (unsigned i = 1; i < SLOTS; i++) {
		j->next = (j->next + 1) % SLOTS;
		if (messages_find(m, j->slots[j->next].head.unique) == NULL)
			break;
	}
}

int crash_journal_start(const struct mount *m)
{
	struct crash_journal *j = &linux_mount_of(m)->journal;
	void *memory = MAP_FAILED;
	int rc;

	if (j->slots != NULL)
		return j->fd;
	j->fd = memfd_create("raftfs-journal", MFD_CLOEXEC);
	if (j->fd >= 0 && ftruncate(j->fd, JOURNAL_BYTES) == 0)
		memory = mmap(NULL, JOURNAL_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, j->fd, 0);
	if (memory == MAP_FAILED) {
		rc = -errno;
		if (j->fd >= 0)
			(void)close(j->fd);
		return rc;
	}
	j->slots = memory;
	crash_journal_note_notified(j, m->notify_counts.last_index);
	for (const struct kernel_message *k = m->messages.unanswered; k != NULL; k = k->hh.next) {
		memcpy(&j->slots[j->next], k->bytes,
		       k->len < sizeof(*j->slots) ? k->len : sizeof(*j->slots));
		choose_next_slot(j, m);
	}
	return j->fd;
}

void crash_journal_free(struct crash_journal *j)
{
	if (j->n_old > 0)
		(void)close(j->old_device);
	if (j->slots == NULL)
		return;
	(void)munmap(j->slots, JOURNAL_BYTES);
	(void)close(j->fd);
}

/* Read the request directly into the journal. A SIGKILL takes effect as soon as read(2) returns, so the process could
 * die before it has copied the request there. */
ssize_t crash_journal_read(struct crash_journal *j, const struct mount *m, int device,
                           void *request, size_t size)
{
	const size_t first = sizeof(*j->slots);
	struct journal_slot *s;
	ssize_t n;

	if (j->slots == NULL)
		return read(device, request, size);
	s = &j->slots[j->next];
	n = readv(device, (struct iovec[]){{s, first}, {(char *)request + first, size - first}}, 2);
	if (n > 0) {
		memcpy(request, s, (size_t)n < first ? (size_t)n : first);
		choose_next_slot(j, m);
	}
	return n;
}

void crash_journal_note_notified(struct crash_journal *j, uint64_t index)
{
	if (j->slots != NULL)
		memcpy(j->slots + SLOTS, &index, sizeof(index));
}

/* ---- after a crash ---- */

uint64_t crash_journal_notified(int old_journal)
{
	uint64_t index;

	return pread(old_journal, &index, sizeof(index), NOTIFIED_AT) == sizeof(index) ? index : 0;
}

static void end_old_lookup(struct crash_journal *j)
{
	if (--j->n_old == 0)
		(void)close(j->old_device);
}

ssize_t crash_journal_write(struct crash_journal *j, int device, const struct iovec *iov, int count)
{
	ssize_t n = count == 1 ? write(device, iov->iov_base, iov->iov_len)
	                       : writev(device, iov, count);

	if (n >= 0 || errno != ENOENT || j->n_old == 0)
		return n;
	n = writev(j->old_device, iov, count);
	if (n >= 0 || errno != ENOENT)
		end_old_lookup(j);
	return n;
}

/* Whether the kernel still waits for a reply to the request `unique`. The id `unique | 1` belongs to the
 * request's INTERRUPT. An empty reply to that id has no effect, but fails if the request has ended. */
static bool is_unanswered(int device, uint64_t unique)
{
	const struct fuse_out_header reply = {.len = sizeof(reply), .unique = unique | 1};

	return write(device, &reply, sizeof(reply)) >= 0;
}

void crash_journal_resume(struct mount *m, int old_journal, int old_device)
{
	struct crash_journal *j = &linux_mount_of(m)->journal;
	struct journal_slot s;

	j->old_device = old_device;
	/* `old_device` is closed when n_old drops to 0. The extra 1 keeps it open until this loop has ended. */
	j->n_old = 1;
	for (off_t at = 0; pread(old_journal, &s, sizeof(s), at) == sizeof(s);
	     at += (off_t)sizeof(s)) {
		if (!is_lookup(&s) || !is_unanswered(old_device, s.head.unique))
			continue;
		j->n_old++;
		(void)messages_process(m, linux_mount_of(m)->session, &s, s.head.len);
	}
	(void)close(old_journal);
	end_old_lookup(j);
}
