/* Logs which program has lost its lock on which file, and keeps the latest such lines for .raft/status. */
#include "lost_locks.h"

#include <stdio.h>
#include <string.h>
#include "../open_files/commands.h"
#include "../open_files/handle.h"
#include "held_lock.h"
#include "../../../src/base/log.h"
#include "../../../src/base/text.h"

#define FIRST_TICK_MS  200u
#define KEPT_BYTES_MAX 4096u
#define OPEN_LINES_MAX 8u

void lost_locks_note_grant(const struct request *r, struct held_lock *l)
{
	struct change_source source;

	rfs_check(r->args.op.kind == FS_OP_LOCK && !l->lost);
	l->loss_is_reported = false;
	l->granted_ms = mount_now_ms(r->mount);
	l->check = (struct lock_check){.began_ms = l->granted_ms};
	if (!r->mount->timer_is_set[MOUNT_TIMER_LOCKS])
		mount_set_timer(r->mount, MOUNT_TIMER_LOCKS, FIRST_TICK_MS);
	if (commands_get_source(r, &source))
		memcpy(l->program, source.program, sizeof(l->program));
}

static bool get_label(const struct mount *m, pid_t tid, struct thread_label *label)
{
	return tid > 0 && m->shell->processes->get_label != NULL &&
	       m->shell->processes->get_label(m, tid, label);
}

/* Append the name and the process id of the lock's holder. If the process that took the lock has exited, as after
 * `flock 9` in a script, name the process that opened the file. */
static void put_program(const struct mount *m, const struct held_lock *l, struct buf *b)
{
	struct thread_label label;
	const pid_t pid = get_label(m, l->pid, &label) || !get_label(m, l->file->pid, &label)
	                          ? l->pid
	                          : l->file->pid;
	const char *name = get_label(m, pid, &label) ? label.name : l->program;

	text_put_escaped(b, name, strnlen(name, SOURCE_PROGRAM_BYTES));
	buf_printf(b, "%s (process %d)", name[0] == '\0' ? "a program" : "", (int)pid);
}

static void put_loss(const struct mount *m, const struct held_lock *l, const char *verb,
                     struct buf *b)
{
	SCOPED(buf_free) struct buf path = {0};

	inode_put_path(&m->inodes, m->options->subdir, l->file->inode->ino, &path);
	put_program(m, l, b);
	buf_printf(b, " %s lost its lock of \"", verb);
	text_put_escaped(b, (const char *)path.data, path.len);
	buf_printf(b, "\"");
}

static void keep_line(struct mount *m, const struct buf *description)
{
	const time_t now_s = (time_t)(m->shell->date_ns(m) / 1000000000u);
	struct buf *lines = &m->lost_lock_lines;
	const uint8_t *end;
	char when[32] = "";
	struct tm tm;

	while (lines->len > KEPT_BYTES_MAX && (end = memchr(lines->data, '\n', lines->len)) != NULL)
		buf_consume(lines, (size_t)(end - lines->data) + 1);
	if (gmtime_r(&now_s, &tm) != NULL)
		(void)strftime(when, sizeof(when), "%Y-%m-%dT%H:%M:%SZ", &tm);
	buf_printf(lines, "lost_lock: %s %.*s\n", when, (int)description->len,
	           (const char *)description->data);
}

static void report_once(struct mount *m, struct held_lock *l, const char *verb)
{
	SCOPED(buf_free) struct buf text = {0};

	if (l->loss_is_reported || l->lost)
		return;
	l->loss_is_reported = true;
	m->n_lost_locks++;
	put_loss(m, l, verb, &text);
	log_warn("%.*s; another program may hold the lock now", (int)text.len,
	         (const char *)text.data);
	keep_line(m, &text);
}

void lost_locks_report(struct mount *m, struct held_lock *l)
{
	report_once(m, l, "has");
}

void lost_locks_note_release(struct mount *m, struct held_lock *l)
{
	const uint64_t timeout_ms = client_get_opts(m->client)->session_timeout_ms;
	struct client_info info;

	/* A lock that was granted less than half a session timeout ago cannot have been lost with the session yet. */
	if (mount_now_ms(m) - l->granted_ms <= timeout_ms / 2)
		return;
	client_get_info(m->client, &info);
	if (info.leader_seen_ms > timeout_ms && info.leader_seen_ms != UINT64_MAX)
		report_once(m, l, "may have");
}

/* ---- lost locks whose files are still open ---- */

/* Returns the number of lost locks whose files are still open, and stores the first OPEN_LINES_MAX of them in `first`. */
static uint32_t list_open(const struct mount *m, const struct held_lock *first[OPEN_LINES_MAX])
{
	uint32_t n = 0;

	for (const struct held_lock *l = m->lost_locks; l != NULL; l = l->lost_next)
		if (!l->file->is_released && !held_lock_is_released(l) && n++ < OPEN_LINES_MAX)
			first[n - 1] = l;
	return n;
}

struct wire_lost_locks lost_locks_find_open(const struct mount *m)
{
	const struct held_lock *first[OPEN_LINES_MAX];
	struct wire_lost_locks found = {.n = list_open(m, first)};
	const size_t size = sizeof(found.first);
	SCOPED(buf_free) struct buf text = {0};

	if (found.n == 0)
		return found;
	put_loss(m, first[0], "has", &text);
	if ((size_t)snprintf(found.first, size, "%s", (const char *)text.data) >= size) {
		char *end = found.first + size - sizeof("...");

		/* Do not cut a UTF-8 character in half. */
		while (end > found.first && (*end & 0xc0) == 0x80)
			end--;
		memcpy(end, "...", sizeof("..."));
	}
	return found;
}

static void put_open_locks(const struct mount *m, bool shows_names, struct buf *b)
{
	const struct held_lock *first[OPEN_LINES_MAX];
	const uint32_t n = list_open(m, first);
	const uint32_t lines_max = shows_names ? OPEN_LINES_MAX : 1;

	if (n > 0)
		buf_printf(b, "open_lost_locks: %u\n", n);
	for (uint32_t k = 0; k < n && k < lines_max; k++) {
		buf_printf(b, "open_lost_lock: ");
		if (shows_names)
			put_loss(m, first[k], "has", b);
		else
			buf_printf(b, "a program, whose name root can see, has lost a lock");
		buf_printf(b, ", and still has the file open; restart the program\n");
	}
}

void lost_locks_put_status(const struct mount *m, uid_t reader, struct buf *b)
{
	put_open_locks(m, mount_is_run_by(m, reader), b);
	if (m->n_lost_locks > 0)
		buf_printf(b, "lost_locks: %llu\n", ull(m->n_lost_locks));
	if (mount_is_run_by(m, reader))
		buf_put(b, m->lost_lock_lines.data, m->lost_lock_lines.len);
}
