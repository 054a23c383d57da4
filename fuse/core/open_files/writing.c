/* Reports to the leader which files are open for writing on this mount. */
#include "writing.h"

#include <fcntl.h>
#include <utlist.h>
#include "../state/lost_inodes.h"
#include "../../../src/model/op_table.h"
#include "../../../src/model/writers.h"

#define REPORTS_APART_MS  20u
#define REPEAT_MS         1000u
#define REPORT_TIMEOUT_MS 60000u

static bool is_writer(const struct file *f)
{
	return (f->flags & O_ACCMODE) != O_RDONLY;
}

/* Whether the inode is open for writing, apart from the open file `except`. */
static bool has_writer(const struct inode *i, const struct file *except)
{
	const struct file *f;

	DL_FOREACH (i->files, f)
		if (f != except && is_writer(f))
			return true;
	return false;
}

static void schedule_report(struct mount *m)
{
	const struct writing *w = &m->writing;
	const uint64_t now = mount_now_ms(m);
	const uint64_t at = w->sent_ms + (w->has_news ? REPORTS_APART_MS : REPEAT_MS);

	if (w->sent == NULL && !m->closing && (w->has_news || w->has_files))
		mount_set_timer(m, MOUNT_TIMER_WRITING, at > now ? at - now : 0);
}

static void note_news(struct mount *m)
{
	if (m->writing.has_news)
		return;
	m->writing.has_news = true;
	schedule_report(m);
}

static void on_report_answered(void *ctx, const struct fs_result *res)
{
	struct mount *m = mount_of_session(ctx);
	struct writing *w = &m->writing;

	rfs_check(w->sent != NULL);
	w->sent = NULL;
	if (res->err == 0 && res->value > w->index) {
		/* A report says that files were closed up to the log index w->index. Right after a handover, that index
		 * is 0, so the first report announced no close(2). Report again, with the index from this reply. */
		w->has_news = w->has_news || w->index == 0;
		w->index = res->value;
	}
	schedule_report(m);
}

void writing_report(struct mount *m)
{
	struct writing *w = &m->writing;
	struct fs_op op = {.kind = FS_OP_IN_USE,
	                   .linger = {.mount = client_session(m->client), .seen = w->index}};
	SCOPED(buf_free) struct buf list = {0};
	size_t n = 0;

	rfs_check(w->sent == NULL);
	buf_put_u8(&list, WRITERS_REPORT);
	for (const struct inode *i = m->inodes.by_ino; i != NULL; i = i->hh.next) {
		if (has_writer(i, NULL) && !lost_inodes_has(m, i->ino) && n++ < WRITERS_PAIRS_MAX) {
			buf_put_u64(&list, without_alias(i->ino));
			buf_put_u64(&list, i->closed_index);
		}
	}
	op.linger.inos = list.data;
	op.linger.inos_len = (uint32_t)list.len;
	w->has_files = n > 0;
	w->has_news = false;
	w->sent_ms = mount_now_ms(m);
	if (op.linger.mount != 0)
		w->sent = client_submit(m->client, &op, REPORT_TIMEOUT_MS, on_report_answered, m);
	schedule_report(m);
}

/* After a handover, send a report soon. The previous process may have left open files, or a close(2) that it did not
 * report. */
void writing_start(struct mount *m)
{
	if (client_session(m->client) != 0)
		note_news(m);
}

void writing_note_end(const struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;

	if (!r->is_change || fs_op_has(r->args.op.kind, FS_SETS_LOCK))
		return;
	if (res->index > m->writing.index)
		m->writing.index = res->index;
	note_news(m);
}

void writing_note_open(struct mount *m, const struct file *f)
{
	rfs_check(f->inode->files != NULL);
	if (!is_writer(f) || has_writer(f->inode, f))
		return;
	f->inode->closed_index = m->writing.index;
	note_news(m);
}

void writing_note_release(struct mount *m, const struct file *f)
{
	rfs_check(f->inode->files != f);
	if (!is_writer(f))
		return;
	f->inode->closed_index = m->writing.index;
	note_news(m);
}
