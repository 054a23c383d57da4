/* Computes the deadlines of requests, by the rules in timeouts.h. */
#include "timeouts.h"

#include <string.h>
#include <xxhash.h>
#include "progress.h"
#include "../../../src/base/minmax.h"

/* A request that comes this long after a timeout is treated as unrelated to it. */
#define PERIOD_MS    500u
#define SAME_CALL_MS 100u
#define LEFT_MS_MAX  (1ull << 40) /* a time that can be added to a clock, and never ends */

/* Identifies what `r` is about. Returns its inode number, or else a hash of its directory and name, or 0 if it has
 * neither. */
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

static bool kernel_ignores_failure(const struct request *r)
{
	const struct fs_op *op = &r->args.op;

	if (op->kind == FS_OP_LOOKUP)
		return r->mount->kernel_drops_names &&
		       inode_number_of(&r->mount->inodes, r->parent, fs_str_of(r->name)) != 0;
	return op->kind == FS_OP_GETXATTR && r->args.size == 0 &&
	       fs_str_cmp(op->xattr.name, FS_STR("security.capability")) == 0;
}

static bool follows_timeout(const struct request *r, const struct last_timeout *t, uint64_t now)
{
	const bool continues_call =
	        t->call_continues && (r->args.op.kind == FS_OP_LOOKUP || t->target == r->parent);

	return r->caller != 0 && t->pid == r->caller && now - t->at_ms < PERIOD_MS &&
	       t->target != 0 && (t->target == target_of(r) || continues_call);
}

/* Returns how long `r` may wait, which is less than `wait_ms` if its thread has just had a timeout. */
static uint64_t shorten_wait(struct request *r, uint64_t wait_ms)
{
	struct last_timeout *t = timeout_slot(r);
	struct progress *p = progress_of(r);

	if (!follows_timeout(r, t, r->began_ms))
		return wait_ms;
	t->pid = 0;
	if (t->call_continues) {
		p->is_second_call = t->was_second_call;
		return min_u64(wait_ms, SAME_CALL_MS);
	}
	p->is_second_call = !t->was_second_call && r->args.op.kind != FS_OP_LOOKUP;
	return p->is_second_call ? wait_ms - wait_ms / 2 : wait_ms;
}

void timeouts_set_deadline(struct request *r)
{
	const struct mount_options *o = r->mount->options;
	struct progress *p = progress_of(r);

	if (r->args.timeout_ms != 0)
		p->deadline_ms = r->began_ms + r->args.timeout_ms;
	else if (options_waits_for_ever(o) || progress_never_times_out(r))
		p->deadline_ms = PROGRESS_NO_DEADLINE;
	else
		p->deadline_ms = r->began_ms + shorten_wait(r, o->timeout_ms);
}

static void note_timeout(const struct request *r, uint64_t target, bool call_continues)
{
	*timeout_slot(r) = (struct last_timeout){.pid = r->caller,
	                                         .target = target,
	                                         .at_ms = mount_now_ms(r->mount),
	                                         .call_continues = call_continues,
	                                         .was_second_call = progress_of(r)->is_second_call};
}

void timeouts_note_end(const struct request *r, int code)
{
	if (code != RFS_ENOQUORUM && code != RFS_EUNKNOWN)
		return;
	/* Some requests fail before their deadline. Do not remember that as a timeout. */
	if (r->args.kind == REQUEST_REMEMBERED ||
	    (r->mount->stale && mount_now_ms(r->mount) < progress_of(r)->deadline_ms))
		return;
	note_timeout(r, target_of(r), kernel_ignores_failure(r));
}

void timeouts_note_answer(const struct request *r, uint64_t ino)
{
	rfs_check(r->args.op.kind == FS_OP_LOOKUP);
	note_timeout(r, ino, true);
}

bool timeouts_has_answered(const struct mount *m, pid_t tid, uint64_t ino)
{
	const struct last_timeout *t = &m->timeouts[(unsigned)tid % MOUNT_TIMEOUTS];

	return t->pid == tid && t->target == ino && t->call_continues &&
	       mount_now_ms(m) - t->at_ms < PERIOD_MS;
}

static uint64_t standstill_ms(const struct request *r, uint64_t now)
{
	const struct progress *p = progress_of(r);

	if (p->check_at_ms == 0 || r->is_change || !mount_reads_available(r->mount))
		return 0;
	return now >= p->check_at_ms + TIMEOUTS_STANDSTILL_MS ? now - p->check_at_ms : 0;
}

void timeouts_skip_standstill(struct request *r)
{
	const uint64_t ms = standstill_ms(r, mount_now_ms(r->mount));

	progress_of(r)->deadline_ms += ms;
	progress_of(r)->check_at_ms += ms;
}

uint64_t timeouts_left_ms(const struct request *r, uint64_t now)
{
	const uint64_t deadline_ms = progress_of(r)->deadline_ms + standstill_ms(r, now);

	return deadline_ms > now ? min_u64(deadline_ms - now, LEFT_MS_MAX) : 1;
}

bool timeouts_is_overdue(struct request *r)
{
	const uint64_t now = mount_now_ms(r->mount), timeout_ms = r->mount->options->timeout_ms;
	struct progress *p = progress_of(r);
	uint64_t silent_ms;

	timeouts_skip_standstill(r);
	if (now < p->deadline_ms)
		return false;
	silent_ms = client_restart_age_ms(r->mount->client);
	if (r->mount->stale || r->args.timeout_ms != 0 || silent_ms >= timeout_ms)
		return true;
	p->deadline_ms = now + timeout_ms - silent_ms;
	return false;
}
