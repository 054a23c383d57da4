/* Finds the file and the program of a lost lock, and keeps the latest reports. */
#include "lost_locks.h"

#include <string.h>
#include "handle.h"
#include "locks.h"
#include "../../src/base/log.h"
#include "../../src/base/text.h"

#define KEPT_BYTES_MAX 4096u

static bool put_program(const struct mount *m, pid_t tid, struct buf *b)
{
	const struct mount_processes *processes = m->shell->processes;
	struct thread_label label;

	if (tid <= 0 || processes->get_label == NULL || !processes->get_label(m, tid, &label))
		return false;
	text_put_escaped(b, label.name, strnlen(label.name, sizeof(label.name)));
	buf_printf(b, " (process %d)", (int)tid);
	return true;
}

/* After `flock 9` in a script, only the process that has opened the file still runs. */
static void put_description(const struct mount *m, const struct held_lock *l, struct buf *b)
{
	struct buf path = {0};

	if (!put_program(m, l->pid, b) && !put_program(m, l->file->pid, b))
		buf_printf(b, "process %d", (int)l->pid);
	inode_put_path(&m->inodes, m->options->subdir, l->file->inode->ino, &path);
	buf_printf(b, " has lost its lock of \"");
	text_put_escaped(b, (const char *)path.data, path.len);
	buf_printf(b, "\"");
	buf_free(&path);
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

void lost_locks_report(struct mount *m, struct held_lock *l)
{
	struct buf text = {0};

	if (l->loss_is_reported)
		return;
	l->loss_is_reported = true;
	m->n_lost_locks++;
	put_description(m, l, &text);
	log_warn("%.*s; another program may have the lock now", (int)text.len,
	         (const char *)text.data);
	keep_line(m, &text);
	buf_free(&text);
}

void lost_locks_put_status(const struct mount *m, uid_t reader, struct buf *b)
{
	if (m->n_lost_locks > 0)
		buf_printf(b, "lost_locks: %llu\n", ull(m->n_lost_locks));
	if (mount_is_run_by(m, reader))
		buf_put(b, m->lost_lock_lines.data, m->lost_lock_lines.len);
}
