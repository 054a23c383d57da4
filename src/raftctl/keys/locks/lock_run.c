/* Runs a program under a lock. client/holder.h computes until when the lock is guaranteed to be held, and the runner
 * stops the program before that time. */
#include "lock_run.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../../base/clock.h"
#include "../../../base/minmax.h"
#include "../../../client/holder.h"
#include "../../../client/uv/local_source.h"
#include "../../../cluster/cluster.h"
#include "../../../cluster/dirs.h"
#include "../../../cluster/local/value.h"
#include "../../../process/descendants.h"
#include "../../../tls/managed.h"
#include "../../core/die.h"
#include "../../core/failed.h"
#include "../calls/modes.h"
#include "../calls/session_timeout.h"
#include "../calls/take_key.h"

enum { EXIT_NOT_GOT = 75, EXIT_LOST = 76 };

/* A short --wait also shortens the default timeout of requests, but not below this. */
#define ANSWER_MS_MIN 2000u
/* The shortest session timeout, unless --session-timeout is given. With a shorter one, the lock could expire during an
 * election, which would stop the program. */
#define SESSION_MS_MIN 5000u

struct locked_run {
	struct ctl *ctl;
	const char *key;
	uint32_t flags;
	uint64_t give_up_ms; /* the time at which --wait runs out */
	bool was_queued;
	struct cluster_modes modes;
	struct holder holder;
};

/* ---- getting the lock ---- */

static int find_or_create_file(struct locked_run *r, struct fs_attr *attr)
{
	const struct cluster_condition if_missing = {.is_set = true};
	struct fs_result result;
	int rc = cluster_resolve(r->ctl->cluster, r->key, strlen(r->key), attr);

	if (rc != -ENOENT)
		return rc;
	rc = cluster_change(r->ctl->cluster, cluster_put_op(r->key, &r->modes, "", 0), &if_missing,
	                    &result);
	*attr = result.attr;
	return rc == RFS_EPRECONDITION ? 0 : rc;
}

static int await_lock(struct locked_run *r)
{
	const struct holder *h = &r->holder;

	while (h->state < HOLDER_HOLDING) {
		r->was_queued |= holder_is_queued(h);
		if (holder_is_queued(h) && clock_mono_ms() >= r->give_up_ms)
			return -EAGAIN;
		cluster_turn(r->ctl->cluster, HOLDER_WORK_MS);
		if (interrupts_pending())
			return -EINTR;
	}
	return h->err;
}

/* Create the lock's file if it does not exist, and wait for the lock. Errors: -ELOOP if the key is a symbolic link,
 * -EBADF if it is any other file that is not regular, those in holder.err, and those of cluster_wait(). */
static int try_to_lock(struct locked_run *r)
{
	struct client_req *request;
	struct fs_attr attr;
	int rc = find_or_create_file(r, &attr);

	if (rc != 0)
		return rc;
	/* Refuse other types of file, because a lock on them would not exclude flock(2) in the mounts. flock(2) follows
	 * symbolic links, and its locks on other types of file are local to one host. */
	if (!S_ISREG(attr.mode))
		return S_ISLNK(attr.mode) ? -ELOOP : -EBADF;
	r->holder = (struct holder){.client = r->ctl->cluster->client,
	                            .path = r->key,
	                            .ino = attr.ino,
	                            .flags = r->flags,
	                            .pid = (uint32_t)getpid(),
	                            .timeout_ms = r->ctl->cluster->timeout_ms};
	request = holder_begin(&r->holder);
	client_set_uid(request, getuid());
	client_set_source(request, local_source_of_raftctl());
	if ((rc = await_lock(r)) != 0)
		holder_end(&r->holder);
	return rc;
}

/* Whether to request the lock again after the error `rc`. A timeout is retried only if the request had already been
 * queued for the lock, and only until --wait runs out. */
static bool should_try_again(const struct locked_run *r, int rc)
{
	if (cluster_is_unanswered(rc))
		return r->was_queued && clock_mono_ms() < r->give_up_ms;
	return rc == -ESTALE || rc == -ECANCELED;
}

static int get_lock(struct locked_run *r)
{
	int rc;

	do
		rc = try_to_lock(r);
	while (should_try_again(r, rc));
	if (rc == -EAGAIN) {
		(void)ctl_error(r->ctl, CTL_NO,
		                "%s: the lock is not free, so the command was not started. "
		                "'raftctl lock list' shows who holds it",
		                r->key);
		return EXIT_NOT_GOT;
	}
	if (rc == -EBADF)
		return ctl_error(r->ctl, CTL_NO, "%s: only a regular file can be locked", r->key);
	if (rc == -EACCES && r->ctl->connection->tls != NULL)
		return tls_context_name(r->ctl->connection->tls)->role == CERT_READER ||
		                       cluster_is_witness(r->ctl->cluster)
		               ? ctl_refuse_role(r->ctl, "lock run", CERT_CLIENT)
		               : ctl_refuse_right(r->ctl, "lock run", ACCESS_WRITE, r->key);
	return rc == 0 ? CTL_DONE : ctl_failed(r->ctl, r->key, rc, false);
}

/* ---- holding the lock ---- */

/* Run the program, and keep renewing the lock until the program exits. Prints nothing, because a write to a full pipe
 * would block the renewals. Returns 0 or -errno. */
static int run_guarded(struct locked_run *r, struct runner_result *result)
{
	const struct holder_deadlines *d = &r->holder.deadlines;
	char variable[48];
	const struct runner_command command = {.argv = r->ctl->args.program,
	                                       .variables = (char *[]){variable, NULL},
	                                       .stop_ms = max_u64(d->stop_ms, 1),
	                                       .grace_ms = max_u64(d->kill_ms - d->stop_ms, 1),
	                                       .stops_leftovers = true,
	                                       .guard_name = "lock-guard"};
	int rc;

	(void)snprintf(variable, sizeof(variable), "RAFTFS_LOCK_TOKEN=%" PRIu64, r->holder.token);
	if ((rc = runner_start(r->ctl->connection, &command)) != 0)
		return rc;
	while (!runner_has_ended(result)) {
		runner_turn(r->ctl->connection, HOLDER_WORK_MS);
		holder_work(&r->holder);
		runner_set_deadlines(d->stop_ms, d->kill_ms);
	}
	return result->outcome == RUNNER_FAILED ? -result->status : 0;
}

/* Release the lock. If the nodes do not respond in time, stop waiting: the lock is then released when the session
 * expires. */
static void release_lock(struct locked_run *r)
{
	const uint64_t until_ms =
	        min_u64(r->holder.deadlines.stop_ms, clock_mono_ms() + r->ctl->cluster->timeout_ms);

	holder_release(&r->holder);
	while (r->holder.state != HOLDER_ENDED &&
	       cluster_await_event(r->ctl->cluster, HOLDER_WORK_MS, until_ms))
		continue;
	holder_end(&r->holder);
}

/* Returns why the lock was lost, or NULL if it was held until the program exited. */
static const char *explain_loss(const struct holder *h, enum runner_outcome outcome)
{
	if (h->err == -ECANCELED)
		return "it was removed with 'raftctl lock break'";
	if (h->err == -ESTALE)
		return "its file was removed, renamed or replaced";
	if (outcome == RUNNER_GUARD_KILLED)
		return "the lock-guard process was killed";
	if (outcome != RUNNER_EXPIRED)
		return NULL;
	return h->err == RFS_ESESSION ? "the nodes ended the session"
	                              : "it was not renewed in time: no majority of the nodes "
	                                "responded, or raftctl was paused";
}

static int run_and_release(struct locked_run *r)
{
	struct runner_result result = {0};
	const int rc = run_guarded(r, &result);
	const char *loss;

	release_lock(r);
	if (rc != 0)
		return ctl_error(r->ctl, CTL_NO, "cannot run %s: %s", r->ctl->args.program[0],
		                 rfs_strerror(rc));
	if ((loss = explain_loss(&r->holder, result.outcome)) == NULL)
		return result.status;
	(void)ctl_error(r->ctl, CTL_NO,
	                "%s: the lock was lost, because %s. The command has exited, and its work "
	                "may be incomplete",
	                r->key, loss);
	return EXIT_LOST;
}

/* ---- the command line ---- */

static int take_wait_limit(struct locked_run *r)
{
	struct ctl *ctl = r->ctl;
	uint64_t ms = 0;

	if (!ctl_has_option(ctl, OPT_WAIT))
		return CTL_DONE;
	if (ctl_has_option(ctl, OPT_NO_WAIT))
		return ctl_usage_error(ctl, "lock run: use either --wait or --no-wait", NULL);
	if (ctl_take_number(ctl, OPT_WAIT, &ms) != CTL_DONE)
		return CTL_USAGE;
	r->give_up_ms = clock_mono_ms() + ms;
	if (ctl->args.target.timeout_ms == 0)
		ctl->cluster->timeout_ms =
		        min_u64(ctl->cluster->timeout_ms, max_u64(ms, ANSWER_MS_MIN));
	return CTL_DONE;
}

static int take_arguments(struct locked_run *r)
{
	struct ctl *ctl = r->ctl;
	int status;

	if (ctl->args.program == NULL || ctl->args.program[0] == NULL) {
		(void)ctl_usage_error(ctl, "lock run needs KEY, then --, and then COMMAND", NULL);
		return CTL_USAGE;
	}
	r->key = ctl->args.operands[1];
	r->flags = (ctl_has_option(ctl, OPT_SHARED) ? FS_F_LOCK_SHARED : 0) |
	           (ctl_has_option(ctl, OPT_NO_WAIT) ? 0 : FS_F_LOCK_WAIT);
	if (client_get_opts(ctl->cluster->client)->session_timeout_ms < SESSION_MS_MIN)
		(void)client_set_session_timeout(ctl->cluster->client, SESSION_MS_MIN);
	if (take_wait_limit(r) != CTL_DONE || session_timeout_take(ctl) != CTL_DONE ||
	    ctl_modes_take(ctl, &r->modes) != CTL_DONE)
		return CTL_USAGE;
	if ((status = ctl_take_key(ctl, &r->key, CTL_KEY_NEW)) != CTL_DONE ||
	    (status = ctl_check_new_key(ctl, r->key)) != CTL_DONE)
		return status;
	client_prepare_session(ctl->cluster->client);
	cluster_resolve_ahead(ctl->cluster, r->key, strlen(r->key));
	return CTL_DONE;
}

int lock_run_program(struct ctl *ctl)
{
	struct locked_run r = {.ctl = ctl, .give_up_ms = UINT64_MAX};
	int status = take_arguments(&r), signum;

	if (status != CTL_DONE)
		return status;
	if (!descendants_are_visible())
		return ctl_error(ctl, CTL_NO,
		                 "lock run needs /proc to be mounted for its PID namespace, to "
		                 "find the command's child processes");
	runner_catch_signals();
	if ((status = get_lock(&r)) == CTL_DONE)
		status = run_and_release(&r);
	else if (runner_stop_signal() != 0)
		status = 128 + runner_stop_signal();
	signum = runner_release_signals();
	/* re-raise the signal, unless the exit code reports a lost lock. */
	if (status == 128 + signum)
		ctl_die_of(ctl, signum);
	return status;
}
