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

/* The stored result of a change ends with its session. */
static bool may_lack_result(const struct process *p)
{
	const struct syscall *call = &p->call;
	const bool may_change =
	        syscall_changes(call) || call->kind == SYSCALL_FSYNC || call->kind == SYSCALL_CLOSE;

	return call->result == -ETIMEDOUT && may_change &&
	       availability_session_has_ended(p->kernel->host, p->called_host_us) &&
	       EXCUSED(ENDED_SESSION_HIDES_OUTCOME);
}

static bool may_report_truncation(const struct process *p)
{
	const struct syscall *call = &p->call;

	return (call->kind == SYSCALL_CLOSE || call->kind == SYSCALL_FSYNC) &&
	       call->has_truncating_file && means_outage(call->result) &&
	       !options_waits_for_ever(&p->kernel->options) && EXCUSED(TRUNCATION_FAILS_UNSEEN);
}

void mount_check_syscall(const struct process *p)
{
	const struct kernel *k = p->kernel;
	const struct syscall *call = &p->call;
	const bool is_stopped = p->signal != CALLER_CONTINUES;

	if (call->result >= 0)
		return;
	if (syscall_locks(call) && call->flags == F_UNLCK)
		sim_fail(k->host->sim, "%s: an unlock fails: %s", k->host->name,
		         rfs_strerror(call->result));
	/* Programs limit the wait for a lock with alarm(2). */
	if (call->result == -EINTR &&
	    (is_stopped || (call->waits && p->was_interrupted && syscall_locks(call))))
		return;
	/* The outcome of a change is unknown if its program does not wait for it. */
	if (call->result == -ETIMEDOUT && (is_stopped || p->is_exiting))
		return;
	if (may_report_truncation(p))
		return;
	if (!options_waits_for_ever(&k->options) || !means_outage(call->result))
		check_error(&(struct failed_call){k->host, p->timeout_ms, .is_of_mount = true},
		            call->result);
	else if (!may_lack_result(p))
		sim_fail(k->host->sim, "%s: a call fails instead of waiting: %s", k->host->name,
		         rfs_strerror(call->result));
}

static bool depends_on_tree(int code)
{
	return code == -ENOENT || code == -EEXIST || code == -ESTALE || code == -ENOTDIR ||
	       code == -EISDIR || code == -ENOTEMPTY || code == -EINVAL || code == -ELOOP ||
	       code == -ENODATA || code == -EPERM || code == -EBUSY || code == -EXDEV ||
	       code == -EMLINK || code == -EFBIG || code == RFS_EPRECONDITION ||
	       code == RFS_ENOTKEPT;
}

void mount_check_random_change(const struct sim_host *h, int result, uint64_t timeout_ms)
{
	if (!(depends_on_tree(result) && EXCUSED(RANDOM_CHANGES_MAY_FAIL)))
		mount_check_result(h, result, timeout_ms);
}
