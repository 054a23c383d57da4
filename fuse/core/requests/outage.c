/* Decides which calls wait through an outage, and reports them in .raft/status. */
#include "outage.h"

#include <string.h>
#include "../locks/locks.h"
#include "../../../src/base/log.h"
#include "../../../src/base/text.h"

#define DELAYED_MS_MIN   1000u /* no call takes this long in a healthy cluster */
#define STATUS_LINES_MAX 8u

/* ---- the time ---- */

static bool get_program(const struct mount *m, pid_t tid, char name[SOURCE_PROGRAM_BYTES])
{
	return tid > 0 && m->shell->processes->get_name != NULL &&
	       m->shell->processes->get_name(m, tid, name);
}

/* While the service manager waits, nobody can stop a service or shut the host down. */
static bool is_service_manager(const struct mount *m, pid_t tid)
{
	char name[SOURCE_PROGRAM_BYTES];

	return tid == 1 && get_program(m, tid, name) && strncmp(name, "systemd", sizeof(name)) == 0;
}

bool outage_is_refusal(const struct mount *m)
{
	struct client_info info;

	client_get_info(m->client, &info);
	return info.refused != 0 && !info.finds_only_strangers;
}

static uint64_t time_left_ms(const struct mount *m, pid_t tid, uint64_t waited_ms)
{
	const uint64_t lasted_ms = client_outage_ms(m->client, waited_ms);

	if (is_service_manager(m, tid) || outage_is_refusal(m))
		return 0;
	if (m->options->hard)
		return UINT32_MAX;
	if (m->stuck_index != 0 && m->stuck_index == client_seen(m->client).pos.index)
		return 0;
	return lasted_ms < m->options->outage_ms ? m->options->outage_ms - lasted_ms : 0;
}

uint64_t outage_time_left_ms(const struct mount *m, pid_t tid)
{
	return time_left_ms(m, tid, 0);
}

/* If the disks of a majority hang, the leader still answers reads, so the client measures no outage. It is over when
 * the log grows again. */
void outage_note_end(const struct request *r, int code)
{
	struct mount *m = r->mount;

	if (code == RFS_EUNKNOWN && r->is_change &&
	    client_outage_ms(m->client, 0) < m->options->outage_ms &&
	    client_outage_ms(m->client, mount_now_ms(m) - r->began_ms) >= m->options->outage_ms)
		m->stuck_index = client_seen(m->client).pos.index;
}

bool outage_has_delayed(const struct request *r)
{
	return mount_now_ms(r->mount) - r->began_ms >= DELAYED_MS_MIN;
}

/* ---- the patient requests ---- */

bool outage_read_serves_change(const struct request *r)
{
	const struct mount *m = r->mount;
	const enum fs_op_kind kind = r->args.op.kind;
	const bool may_begin_call = kind == FS_OP_LOOKUP || kind == FS_OP_GETATTR ||
	                            kind == FS_OP_GETXATTR || kind == FS_OP_READLINK;

	if (r->own || r->args.has_default || r->args.kind == REQUEST_OPTIMISTIC)
		return false;
	if (locks_token_of_reader(r) != 0)
		return true;
	return may_begin_call && m->shell->processes->is_changing != NULL &&
	       m->shell->processes->is_changing(m, r->caller);
}

/* A shared lock is a read, unless its owner already has a lock. With read=available, the mount can grant it itself,
 * unless the owner has an exclusive one. */
static bool is_patient_lock(const struct request *r)
{
	const struct fs_op *op = &r->args.op;

	if (r->own || r->inode == NULL)
		return false;
	if ((op->flags & FS_F_LOCK_SHARED) == 0 || locks_owner_has_exclusive(r->inode, op))
		return true;
	return !mount_reads_available(r->mount) &&
	       held_lock_find(r->inode, op->lock_owner, lock_op_is_of_bytes(op)) != NULL;
}

bool outage_is_patient(const struct request *r)
{
	if (r->args.op.kind == FS_OP_LOCK)
		return is_patient_lock(r);
	if (r->is_change)
		return r->args.op.kind != FS_OP_UNLOCK;
	/* fsync(2) and close(2) wait for changes. */
	return r->args.awaits_quorum || (request_is_barrier(r) && r->args.pause_ms == 0);
}

uint64_t outage_request_left_ms(struct request *r)
{
	const struct mount *m = r->mount;

	if (!outage_is_patient(r)) {
		/* With read=available, the read waits only until the mount is stale. Then stale_reads.h decides,
		 * because most reads have a stale answer. */
		if (r->is_change || m->stale || !outage_read_serves_change(r))
			return 0;
		r->args.awaits_quorum = !mount_reads_available(m);
	}
	return time_left_ms(m, r->caller, mount_now_ms(m) - r->began_ms);
}

/* ---- .raft/status ---- */

/* A request that waits in the queue of a lock has its answer. */
static bool is_waiting_call(const struct request *r)
{
	const struct mount *m = r->mount;

	return !r->own && outage_has_delayed(r) && outage_is_patient(r) &&
	       (r->args.op.kind != FS_OP_LOCK || m->stale ||
	        client_outage_ms(m->client, 0) >= DELAYED_MS_MIN);
}

static const char *verb_of(const struct request *r)
{
	if (r->args.open_flags != 0 && !r->is_change)
		return "open";
	if (r->begins_change)
		return "make a change in";
	if (r->args.lock.restart != NULL)
		return "lock";
	if (request_is_barrier(r))
		return r->args.kind == REQUEST_FSYNC ? "sync" : "close";
	if (r->args.op.kind == FS_OP_SETATTR || r->args.op.kind == FS_OP_SETXATTR)
		return "change";
	return r->is_change ? fs_op_name(r->args.op.kind) : "read";
}

static void put_path(const struct request *r, struct buf *b)
{
	const struct mount *m = r->mount;
	const uint64_t ino = r->inode != NULL ? r->inode->ino : r->args.ino | r->args.op.ino;
	struct buf path = {0};

	inode_put_path(&m->inodes, m->options->subdir, r->parent != 0 ? r->parent : ino, &path);
	if (r->parent != 0 || path.len == 0)
		buf_printf(&path, "/%s", r->name);
	text_put_escaped(b, (const char *)path.data, path.len);
	buf_free(&path);
}

/* The kernel names no process when it writes pages back. */
static void put_call(const struct request *r, struct buf *b)
{
	const struct mount *m = r->mount;
	char name[SOURCE_PROGRAM_BYTES];
	pid_t process = r->caller, parent;

	if (get_program(m, r->caller, name))
		text_put_escaped(b, name, strnlen(name, sizeof(name)));
	else
		buf_printf(b, "a program");
	if (r->caller > 0 && m->shell->processes->get_ids(m, r->caller, &process, &parent))
		buf_printf(b, " (process %d)", (int)process);
	buf_printf(b, " has waited %llu s to %s \"", ull((mount_now_ms(m) - r->began_ms) / 1000),
	           verb_of(r));
	put_path(r, b);
	buf_printf(b, "\"");
}

void outage_put_status(const struct mount *m, uid_t reader, struct buf *b)
{
	struct buf lines = {0};
	unsigned n = 0;

	for (const struct request *r = m->requests; r != NULL; r = r->next) {
		if (!is_waiting_call(r) || n++ >= STATUS_LINES_MAX || !mount_is_run_by(m, reader))
			continue;
		buf_printf(&lines, "waiting_call: ");
		put_call(r, &lines);
		buf_printf(&lines, "\n");
	}
	if (n > 0)
		buf_printf(b, "waiting_calls: %u\n", n);
	buf_put(b, lines.data, lines.len);
	buf_free(&lines);
}
