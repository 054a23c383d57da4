/* Reports the calls that wait through an outage. */
#include "waiting_calls.h"

#include <string.h>
#include "outage.h"
#include "progress.h"
#include "../../../src/base/log.h"
#include "../../../src/base/text.h"

#define NAMED_CALLS_MAX 8u

static bool get_program(const struct mount *m, pid_t tid, char name[SOURCE_PROGRAM_BYTES])
{
	return tid > 0 && m->shell->processes->get_name != NULL &&
	       m->shell->processes->get_name(m, tid, name);
}

/* The kernel reads ahead in the background, and does not cancel that when the program exits. */
static bool has_lost_its_caller(const struct request *r)
{
	pid_t process, parent;

	return r->args.kind == REQUEST_PAGES && r->caller > 0 &&
	       !r->mount->shell->processes->get_ids(r->mount, r->caller, &process, &parent);
}

/* The acknowledged write-backs of a file count as one call. */
static bool is_followed_by_more_pages(const struct request *r)
{
	return r->args.is_acknowledged && r->next != NULL && r->next->args.is_acknowledged &&
	       r->next->inode == r->inode;
}

/* A call may also wait for a lock that another host holds. */
static bool is_waiting_call(const struct request *r)
{
	const bool may_wait_for_holder =
	        progress_is_blocking_lock(r) || r->waits_for == WAIT_DIRECTORY_LOCK;

	return !r->own && outage_has_delayed(r) &&
	       (!may_wait_for_holder || outage_lasts(r->mount)) && !has_lost_its_caller(r) &&
	       !is_followed_by_more_pages(r);
}

static const char *verb_of(const struct request *r)
{
	if (r->args.open_flags != 0 && !r->is_change)
		return "open";
	if (r->args.lock.restart != NULL)
		return "lock";
	if (request_is_barrier(r))
		return r->args.kind == REQUEST_FSYNC ? "sync" : "close";
	if (r->args.op.kind == FS_OP_SETATTR || r->args.op.kind == FS_OP_SETXATTR)
		return "change";
	if (r->args.op.kind == FS_OP_LOOKUP)
		return "look up";
	if (r->args.kind == REQUEST_REMEMBERED)
		return "use a name in";
	return r->is_change ? fs_op_name(r->args.op.kind) : "read";
}

static void put_path(const struct request *r, struct buf *b)
{
	const struct mount *m = r->mount;
	const uint64_t ino = r->inode != NULL ? r->inode->ino : r->args.ino | r->args.op.ino;
	SCOPED(buf_free) struct buf path = {0};

	inode_put_path(&m->inodes, m->options->subdir, r->parent != 0 ? r->parent : ino, &path);
	if (r->parent != 0 || path.len == 0)
		buf_printf(&path, "/%s", r->name);
	text_put_escaped(b, (const char *)path.data, path.len);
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

void waiting_calls_put_status(const struct mount *m, uid_t reader, struct buf *b)
{
	SCOPED(buf_free) struct buf lines = {0};
	unsigned n = 0;

	for (const struct request *r = m->requests; r != NULL; r = r->next) {
		if (!is_waiting_call(r) || n++ >= NAMED_CALLS_MAX || !mount_is_run_by(m, reader))
			continue;
		buf_printf(&lines, "waiting_call: ");
		put_call(r, &lines);
		buf_printf(&lines, "\n");
	}
	if (n > 0)
		buf_printf(b, "waiting_calls: %u\n", n);
	buf_put(b, lines.data, lines.len);
}

unsigned waiting_calls_put_programs(const struct mount *m, struct buf *names)
{
	char seen[NAMED_CALLS_MAX][SOURCE_PROGRAM_BYTES];
	unsigned n_calls = 0, n_seen = 0;

	for (const struct request *r = m->requests; r != NULL; r = r->next) {
		unsigned k = 0;

		if (!is_waiting_call(r))
			continue;
		n_calls++;
		if (n_seen == NAMED_CALLS_MAX || !get_program(m, r->caller, seen[n_seen]))
			continue;
		while (strncmp(seen[k], seen[n_seen], SOURCE_PROGRAM_BYTES) != 0)
			k++;
		if (k < n_seen)
			continue;
		buf_printf(names, "%s", n_seen++ > 0 ? ", " : "");
		text_put_escaped(names, seen[k], strnlen(seen[k], SOURCE_PROGRAM_BYTES));
	}
	return n_calls;
}
