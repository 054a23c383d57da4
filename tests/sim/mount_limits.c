/* See mount_limits.h. */
#include "mount_limits.h"

#include <errno.h>
#include <fcntl.h>
#include "availability.h"
#include "client_errors.h"
#include "disaster.h"
#include "kernel.h"
#include "loads.h"
#include "node.h"

uint64_t mount_draw_clock_rate(struct sim *s)
{
	return rng_between(&s->rng, EXCUSED(CLOCKS_KEEP_PACE) ? 910 : 300, 1200);
}

static bool means_outage(int code)
{
	return code == -ETIMEDOUT || code == -EROFS || code == RFS_ENOQUORUM ||
	       code == RFS_EUNKNOWN || code == RFS_ESESSION;
}

static bool may_lack_space(const struct sim_host *h)
{
	return (h->load == NULL && h->sim->plan.disaster == DISASTER_WITH_FAULTS) ||
	       h->load == &h->sim->loads[LOAD_WORKSTATIONS] || client_errors_allow_no_space(h->sim);
}

static void check_error(const struct failed_call *call, int result)
{
	const struct sim_host *h = call->host;

	if (means_outage(result) && availability_explains(call))
		return;
	if ((result == -ENOSPC || result == -EDQUOT) && may_lack_space(h) &&
	    EXCUSED(CALLS_MAY_LACK_SPACE))
		return;
	sim_fail(h->sim, "%s: a call fails without a cause: %s", h->name, rfs_strerror(result));
}

void mount_check_result(const struct sim_host *h, int result, uint64_t timeout_ms)
{
	if (result < 0)
		check_error(&(struct failed_call){h, .stated_ms = timeout_ms}, result);
}

static bool is_patient(const struct syscall *call, bool holds_lock)
{
	if (call->kind == SYSCALL_FLOCK || call->kind == SYSCALL_SETLK)
		return call->flags == F_WRLCK;
	if (call->kind == SYSCALL_READ)
		return holds_lock;
	return call->kind != SYSCALL_OPEN || syscall_changes(call);
}

void mount_check_syscall(const struct process *p, bool holds_lock)
{
	const struct kernel *k = p->kernel;
	const struct syscall *call = &p->call;
	struct failed_call failed = {k->host, p->timeout_ms, .is_of_mount = true};

	if (call->result >= 0)
		return;
	if ((call->kind == SYSCALL_FLOCK || call->kind == SYSCALL_SETLK) && call->flags == F_UNLCK)
		sim_fail(k->host->sim, "%s: an unlock fails: %s", k->host->name,
		         rfs_strerror(call->result));
	/* After such a signal, the outcome of a change is unknown. */
	if (call->result == -ETIMEDOUT &&
	    (p->signal == CALLER_STOPS || p->signal == CALLER_KILLED || p->is_exiting))
		return;
	if (is_patient(call, holds_lock) && (k->options.hard || k->has_reached_cluster))
		failed.stated_ms = k->options.hard ? UINT32_MAX : p->outage_ms;
	check_error(&failed, call->result);
}

static bool depends_on_tree(int code)
{
	return code == -ENOENT || code == -EEXIST || code == -ESTALE || code == -ENOTDIR ||
	       code == -EISDIR || code == -ENOTEMPTY || code == -EINVAL || code == -ELOOP ||
	       code == -ENODATA || code == -EPERM || code == -EBUSY || code == -EXDEV ||
	       code == -EMLINK || code == RFS_EPRECONDITION || code == RFS_ENOTKEPT;
}

void mount_check_random_change(const struct sim_host *h, int result, uint64_t timeout_ms)
{
	if (!(depends_on_tree(result) && EXCUSED(RANDOM_CHANGES_MAY_FAIL)))
		mount_check_result(h, result, timeout_ms);
}
