/* Decides which requests stop waiting in an outage, and where the others wait. */
#include "outage.h"

#include <errno.h>
#include <string.h>
#include "progress.h"

#define SERVICE_MANAGER_WAITS_MS 3000u /* longer than an election */
#define LOCAL_NODE_WAIT_MS       250u

bool outage_is_refusal(const struct mount *m)
{
	struct client_info info;

	client_get_info(m->client, &info);
	return info.refused != 0 && !info.finds_only_strangers;
}

bool outage_has_delayed(const struct request *r)
{
	return mount_now_ms(r->mount) - r->began_ms >= OUTAGE_MS_MIN;
}

/* With read=local, the leader may never have been asked. */
static bool is_leader_silent_for(const struct mount *m, uint64_t ms)
{
	return m->options->read != READ_LOCAL &&
	       client_outage_ms(m->client) >= ms + client_slack_ms(m->client);
}

bool outage_lasts(const struct mount *m)
{
	return m->stale || is_leader_silent_for(m, OUTAGE_MS_MIN);
}

/* The time belongs to the outage, so that a program with many calls waits only once. If the disks of a majority hang,
 * the leader still answers, and only the age of the request shows the outage. */
static bool has_lasted(const struct request *r, uint64_t ms)
{
	const struct mount *m = r->mount;

	return is_leader_silent_for(m, ms) ||
	       mount_now_ms(m) - r->began_ms >= ms + client_slack_ms(m->client);
}

/* A waiting service manager can neither stop a service nor shut the host down. */
static bool is_service_manager(const struct mount *m, pid_t tid)
{
	const struct mount_processes *ask = m->shell->processes;
	char name[SOURCE_PROGRAM_BYTES];

	return tid == 1 && ask->get_name != NULL && ask->get_name(m, tid, name) &&
	       strncmp(name, "systemd", sizeof(name)) == 0;
}

/* A service that handles SIGTERM would hold the shutdown up until systemd kills it. */
static bool is_host_stopping(const struct mount *m)
{
	return m->shell->processes->is_host_stopping != NULL &&
	       m->shell->processes->is_host_stopping();
}

/* ---- waiting where the kernel holds no lock ---- */

static enum call_kind find_movable_call(const struct request *r)
{
	const struct mount *m = r->mount;

	if (!options_waits_for_ever(m->options) || !m->options->check_permission ||
	    m->shell->processes->call_kind == NULL || is_service_manager(m, r->caller))
		return CALL_UNKNOWN;
	return m->shell->processes->call_kind(m, r->caller);
}

static bool stays_at_top_directory(const struct request *r)
{
	const struct repeated_call *call =
	        repeated_calls_find(&r->mount->repeated_calls, r->caller);

	if (r->args.op.ino != FS_ROOT_INO)
		return false;
	return (call != NULL && call->awaits_step) || find_movable_call(r) == CALL_LOCKS_DIRECTORY;
}

/* The kernel checks a name that it has without a lock. After an error there, older kernels would unmount what is
 * mounted at that name. */
static bool can_repeat_call(const struct request *r)
{
	struct mount *m = r->mount;

	if (r->args.op.kind != FS_OP_LOOKUP || strcmp(r->name, "..") == 0 ||
	    inode_number_of(&m->inodes, r->parent, fs_str_of(r->name)) != 0 ||
	    repeated_calls_find(&m->repeated_calls, r->caller) != NULL)
		return false;
	return find_movable_call(r) == CALL_WALKS &&
	       !(m->kernel_drops_names && m->shell->kernel.has_submounts(m, r->parent, r->name));
}

static enum outage_verdict choose_place(struct request *r)
{
	if (r->args.kind == REQUEST_REMEMBERED && !stays_at_top_directory(r))
		return OUTAGE_GIVE_UP;
	return can_repeat_call(r) ? OUTAGE_REPEAT_CALL : OUTAGE_WAIT;
}

/* A stale mount asks the node on this host, which may be down too. */
static enum outage_verdict judge_available(const struct request *r)
{
	const struct mount *m = r->mount;
	const uint64_t waited_ms = mount_now_ms(m) - r->began_ms;

	if (!m->stale)
		return OUTAGE_WAIT;
	if (r->args.kind == REQUEST_REMEMBERED)
		return waited_ms >= LOCAL_NODE_WAIT_MS ? OUTAGE_GIVE_UP : OUTAGE_WAIT;
	if (waited_ms >= SERVICE_MANAGER_WAITS_MS && is_service_manager(m, r->caller))
		return OUTAGE_GIVE_UP;
	return OUTAGE_WAIT;
}

enum outage_verdict outage_judge(struct request *r)
{
	struct mount *m = r->mount;
	struct progress *p = progress_of(r);

	if (r->own)
		return OUTAGE_WAIT;
	if (mount_reads_available(m))
		return judge_available(r);
	if (!has_lasted(r, OUTAGE_MS_MIN))
		return OUTAGE_WAIT;
	repeated_calls_note_wait(&m->repeated_calls, r->began_ms, mount_now_ms(m));
	if (!p->has_its_place) {
		p->has_its_place = true;
		return choose_place(r);
	}
	if (has_lasted(r, SERVICE_MANAGER_WAITS_MS) &&
	    (is_service_manager(m, r->caller) || is_host_stopping(m)))
		return OUTAGE_GIVE_UP;
	return OUTAGE_WAIT;
}

void outage_note_end(const struct request *r, int code)
{
	struct repeated_calls *all = &r->mount->repeated_calls;
	struct repeated_call *call = repeated_calls_find(all, r->caller);

	if (call != NULL &&
	    outage_has_delayed(r)) /* the host may have been suspended since the last check */
		all->last_wait_ms = mount_now_ms(r->mount);
	if (code == -ERESTART)
		repeated_calls_add(all, r->caller, mount_now_ms(r->mount))->awaits_step = true;
	else if (code == -EINTR)
		repeated_calls_remove(all, r->caller);
	else if (call != NULL)
		call->awaits_step = false;
}
