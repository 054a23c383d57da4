/* Implements timeouts.h. */
#include "timeouts.h"

#include <string.h>
#include <xxhash.h>
#include "../src/base/clock.h"

/* Returns the inode number in the request, or else a hash of its directory and name; 0: neither. */
static uint64_t target_of(const struct request *r)
{
	if (r->args.op.ino != 0 || r->name[0] == '\0')
		return r->args.op.ino;
	return XXH3_64bits_withSeed(r->name, strlen(r->name), r->parent);
}

static struct last_timeout *timeout_slot(const struct request *r)
{
	return &r->mount->timeouts[(unsigned)r->caller % MOUNT_TIMEOUTS];
}

void timeouts_note_end(const struct request *r, int code)
{
	/* Requests that a stale mount ends early have not used up the timeout. */
	if (r->mount->stale && (r->args.has_default || clock_mono_ms() < r->deadline_ms))
		return;
	if (!r->short_deadline && (code == RFS_ENOQUORUM || code == RFS_EUNKNOWN))
		*timeout_slot(r) = (struct last_timeout){r->caller, target_of(r), clock_mono_ms()};
}

void timeouts_shorten_deadline(struct request *r)
{
	struct last_timeout *t = timeout_slot(r);
	uint64_t now = clock_mono_ms();

	r->short_deadline = r->caller != 0 && t->pid == r->caller && t->target != 0 &&
	                    t->target == target_of(r) && now - t->at_ms < REQUEST_RETRY_PERIOD_MS;
	if (r->short_deadline && r->args.op.kind == FS_OP_LOOKUP) {
		r->deadline_ms = now;
		t->pid = 0; /* a third lookup is a new system call */
	} else if (r->short_deadline && r->deadline_ms > now + REQUEST_RETRY_TIMEOUT_MS) {
		r->deadline_ms = now + REQUEST_RETRY_TIMEOUT_MS;
	}
}
