#include "edits.h"

#include <string.h>
#include "../base/minmax.h"
#include "../model/writers.h"

#define OPEN_MS_MAX   60000u /* how long a file that is open for writing delays a version */
#define OPEN_PAUSE_MS 250u

static bool is_in_version(const struct sync_edits *d, const struct wire_event *e,
                          struct fs_str path)
{
	const char *top = path.p;
	struct fs_str name = {0};

	while (fs_path_next(&path, &name))
		if ((size_t)(name.p - top) > strlen(d->s->key) &&
		    fs_str_cmp(name, FS_STR(SYNC_GIT)) == 0)
			return false;
	return name.len > 0 && (S_ISDIR(e->mode) || !sync_ignores_name(name));
}

bool sync_edits_note(struct sync_edits *d, const struct wire_event *e)
{
	const uint64_t now_ms = sync_now_ms(d->s);

	if (!is_in_version(d, e, e->path) && !is_in_version(d, e, e->old_path))
		return false;
	d->writes[e->ino % SYNC_WRITES] =
	        (struct sync_write){e->kind != STORE_CHANGE_REMOVE ? e->session : 0, e->ino};
	if (!d->are_pending) {
		d->is_restless &= now_ms <= d->last_ms + d->s->quiet_ms;
		d->first_ms = now_ms;
	}
	d->last_ms = now_ms;
	d->are_pending = true;
	return true;
}

static bool has_open_file(const struct sync_edits *d)
{
	struct buf pairs = {0};
	struct sync_call call = {0};
	bool is_open = false;

	buf_put_u8(&pairs, WRITERS_QUESTION);
	for (size_t i = 0; i < SYNC_WRITES; i++) {
		if (d->writes[i].session == 0)
			continue;
		buf_put_u64(&pairs, d->writes[i].session);
		buf_put_u64(&pairs, d->writes[i].ino);
	}
	call.op = (struct fs_op){FS_OP_IN_USE,
	                         .linger = {.inos = pairs.data, .inos_len = (uint32_t)pairs.len}};
	d->s->cluster->ask(d->s->cluster->ctx, &call, 1);
	for (size_t at = 0; call.res.err == 0 && at < call.data.len; at += WRITERS_ANSWER_BYTES)
		is_open |= call.data.data[at] == WRITER_OPEN;
	sync_calls_free(&call, 1);
	buf_free(&pairs);
	return is_open;
}

uint64_t sync_edits_due_ms(const struct sync_edits *d)
{
	return max_u64(d->ask_ms, min_u64(d->last_ms + d->s->quiet_ms,
	                                  d->first_ms + SYNC_QUIET_TIMES_MAX * d->s->quiet_ms));
}

void sync_edits_review(struct sync_edits *d)
{
	if (sync_now_ms(d->s) < d->first_ms + OPEN_MS_MAX && has_open_file(d)) {
		d->ask_ms = sync_now_ms(d->s) + OPEN_PAUSE_MS;
		sync_set_message(d->awaited, "a file is still open for writing");
		return;
	}
	d->is_restless = sync_now_ms(d->s) >= d->first_ms + SYNC_QUIET_TIMES_MAX * d->s->quiet_ms;
	d->are_pending = false;
	d->awaited[0] = '\0';
	memset(d->writes, 0, sizeof(d->writes));
}

bool sync_edits_are_finished(struct sync_edits *d, const struct sync_tree *head)
{
	(void)head;
	return !d->are_pending || d->is_restless;
}
