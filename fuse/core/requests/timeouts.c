/* Shortens the deadline of a request whose thread has just had a timeout, by the rules in timeouts.h. */
#include "timeouts.h"

#include <string.h>
#include <xxhash.h>
#include "outage.h"

/* A request that comes this long after a timeout is treated as unrelated to it. */
#define PERIOD_MS    500u
#define SAME_CALL_MS 100u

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

void timeouts_shorten_deadline(struct request *r)
{
	struct last_timeout *t = timeout_slot(r);
	uint64_t now = mount_now_ms(r->mount), wait_ms = r->mount->options->timeout_ms;

	if (follows_timeout(r, t, now)) {
		if (t->call_continues) {
			r->is_second_call = t->was_second_call;
			wait_ms = wait_ms < SAME_CALL_MS ? wait_ms : SAME_CALL_MS;
		} else if (!t->was_second_call && r->args.op.kind != FS_OP_LOOKUP) {
			r->is_second_call = true;
			wait_ms -= wait_ms / 2;
		}
		r->deadline_ms = now + wait_ms;
		t->pid = 0;
	}
	r->failure_is_ignored = kernel_ignores_failure(r);
}

static void note_timeout(const struct request *r, uint64_t target, bool call_continues)
{
	*timeout_slot(r) = (struct last_timeout){.pid = r->caller,
	                                         .target = target,
	                                         .at_ms = mount_now_ms(r->mount),
	                                         .call_continues = call_continues,
	                                         .was_second_call = r->is_second_call};
}

void timeouts_note_end(const struct request *r, int code)
{
	if (code != RFS_ENOQUORUM && code != RFS_EUNKNOWN)
		return;
	/* While the mount serves stale reads, some requests fail before the time of -o timeout= has passed. Do not
	 * remember such an early failure as a timeout. */
	if (r->mount->stale && (r->args.has_default || mount_now_ms(r->mount) < r->deadline_ms))
		return;
	note_timeout(r, target_of(r), r->failure_is_ignored);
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
	if (r->check_at_ms == 0 || r->is_change || !mount_reads_available(r->mount))
		return 0;
	return now >= r->check_at_ms + TIMEOUTS_STANDSTILL_MS ? now - r->check_at_ms : 0;
}

void timeouts_skip_standstill(struct request *r)
{
	const uint64_t ms = standstill_ms(r, mount_now_ms(r->mount));

	r->deadline_ms += ms;
	r->check_at_ms += ms;
}

uint64_t timeouts_left_ms(const struct request *r, uint64_t now)
{
	const uint64_t deadline_ms = r->deadline_ms + standstill_ms(r, now);

	return deadline_ms > now ? deadline_ms - now : 1;
}

bool timeouts_is_overdue(struct request *r)
{
	const uint64_t now = mount_now_ms(r->mount), timeout_ms = r->mount->options->timeout_ms;
	uint64_t silent_ms, more_ms;

	timeouts_skip_standstill(r);
	if (now < r->deadline_ms)
		return false;
	silent_ms = client_restart_age_ms(r->mount->client);
	if (r->mount->stale || r->args.timeout_ms != 0 || silent_ms >= timeout_ms)
		more_ms = outage_request_left_ms(r);
	else
		more_ms = timeout_ms - silent_ms;
	if (more_ms != 0)
		r->deadline_ms = now + more_ms;
	return more_ms == 0;
}
