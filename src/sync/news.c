#include "news.h"

#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "../base/minmax.h"
#include "../model/writers.h"
#include "board.h"

#define SCAN_EVERY_MS 60000u
#define OPEN_MS_MAX   60000u /* how long a file that is open for writing delays a version */
#define OPEN_PAUSE_MS 250u
/* Files that keep changing are read after this many quiet times. */
#define QUIET_TIMES_MAX 10u

static uint64_t now_ms(const struct sync_news *n)
{
	return n->s->shell->now_ms(n->s->ctx);
}

static bool is_in_version(const struct sync_news *n, const struct wire_event *e, struct fs_str path)
{
	const char *top = path.p;
	struct fs_str name = {0};

	while (fs_path_next(&path, &name))
		if ((size_t)(name.p - top) > strlen(n->s->key) &&
		    fs_str_cmp(name, FS_STR(SYNC_GIT)) == 0)
			return false;
	return name.len > 0 && (S_ISDIR(e->mode) || !sync_ignores_name(name));
}

static bool has_gap(const struct wire_events *ev, bool *is_confirmed)
{
	const bool is_first = !*is_confirmed;

	*is_confirmed = true;
	return is_first || ev->lost_to != 0 || ev->went_back;
}

static void on_file_events(void *news, const struct wire_events *ev)
{
	struct sync_news *n = news;
	bool is_unknown = has_gap(ev, &n->watches_files);

	if (ev->lost_to != 0 || ev->went_back) {
		n->scanned_index = 0;
		n->rights.index = 0;
	}
	for (size_t i = 0; i < ev->n; i++) {
		const struct wire_event *e = &ev->events[i];

		if (e->kind == STORE_CHANGE_RIGHTS && n->rights.index <= n->scanned_index)
			n->rights = (struct sync_rights_change){e->index, e->session, false};
		if (e->kind == STORE_CHANGE_SCRUB && e->session == n->rights.session)
			n->rights.has_destroyed = true;
		is_unknown |= e->kind == STORE_CHANGE_RIGHTS || e->kind == STORE_CHANGE_SCRUB;
		if (is_in_version(n, e, e->path) || is_in_version(n, e, e->old_path)) {
			n->writes[e->ino % SYNC_WRITES] = (struct sync_write){
			        e->kind != STORE_CHANGE_REMOVE ? e->session : 0, e->ino};
			n->last_ms = now_ms(n);
			n->first_ms = n->has_changes ? n->first_ms : n->last_ms;
			n->has_changes = true;
		} else if (e->path.len == 0) {
			n->scan_ms =
			        min_u64(n->scan_ms, now_ms(n) + QUIET_TIMES_MAX * n->s->quiet_ms);
		}
	}
	if (is_unknown) {
		n->must_erase = true;
		n->scan_ms = 0;
	}
}

bool sync_news_blames_destroy(const struct sync_news *n)
{
	return n->scanned_index != 0 && n->rights.index > n->scanned_index &&
	       n->rights.has_destroyed;
}

static void on_board_events(void *news, const struct wire_events *ev)
{
	struct sync_news *n = news;

	n->has_reports |= has_gap(ev, &n->watches_board) || ev->n > 0;
}

/* Frees `prefix`. */
static struct client_watch *watch_prefix(struct sync_news *n, char *prefix, client_watch_cb cb)
{
	const struct client_watch_opts opts = {
	        fs_str_of(prefix), .with_silent = cb == on_file_events, .is_background = true};
	struct client_watch *w = client_watch(n->s->client, &opts, cb, n);

	free(prefix);
	return w;
}

void sync_news_begin(struct sync_news *n, const struct sync_settings *s, bool with_board)
{
	*n = (struct sync_news){s, .must_scan = true, .must_erase = true};
	n->files = watch_prefix(n, mem_printf("%s/", s->key), on_file_events);
	if (with_board)
		n->board = watch_prefix(
		        n, mem_printf(SYNC_BOARDS "/%s/%s", s->key, s->turns > 0 ? "" : s->name),
		        on_board_events);
}

void sync_news_end(struct sync_news *n)
{
	if (n->files != NULL)
		client_watch_end(n->files);
	if (n->board != NULL)
		client_watch_end(n->board);
}

static bool has_open_file(const struct sync_news *n)
{
	struct buf pairs = {0};
	struct sync_call call = {0};
	bool is_open = false;

	buf_put_u8(&pairs, WRITERS_QUESTION);
	for (size_t i = 0; i < SYNC_WRITES; i++) {
		if (n->writes[i].session == 0)
			continue;
		buf_put_u64(&pairs, n->writes[i].session);
		buf_put_u64(&pairs, n->writes[i].ino);
	}
	call.op = (struct fs_op){FS_OP_IN_USE,
	                         .linger = {.inos = pairs.data, .inos_len = (uint32_t)pairs.len}};
	n->s->cluster->ask(n->s->cluster->ctx, &call, 1);
	for (size_t at = 0; call.res.err == 0 && at < call.data.len; at += WRITERS_ANSWER_BYTES)
		is_open |= call.data.data[at] == WRITER_OPEN;
	sync_calls_free(&call, 1);
	buf_free(&pairs);
	return is_open;
}

void sync_news_wait(struct sync_news *n, uint64_t pause_ms, uint64_t retry_ms)
{
	const struct sync_settings *s = n->s;
	const uint64_t begin_ms = now_ms(n);
	uint64_t ask_ms = 0;

	retry_ms = min_u64(retry_ms, SCAN_EVERY_MS);
	for (uint64_t ms = begin_ms; !s->shell->must_stop(s->ctx); ms = now_ms(n)) {
		const uint64_t due_ms =
		        n->has_changes
		                ? min_u64(n->last_ms + s->quiet_ms,
		                          n->first_ms + QUIET_TIMES_MAX * s->quiet_ms)
		                : min_u64(n->scan_ms,
		                          begin_ms + (n->has_reports ? min_u64(pause_ms, retry_ms)
		                                                     : retry_ms));

		if (ms < max_u64(due_ms, ask_ms))
			s->shell->wait(s->ctx, max_u64(due_ms, ask_ms) - ms);
		else if (n->has_changes && ms < n->first_ms + OPEN_MS_MAX && has_open_file(n))
			ask_ms = now_ms(n) + OPEN_PAUSE_MS;
		else
			break;
	}
	n->is_restless = n->has_changes && now_ms(n) >= n->first_ms + QUIET_TIMES_MAX * s->quiet_ms;
	if (n->has_changes || now_ms(n) >= n->scan_ms) {
		n->must_scan = true;
		n->scan_ms = now_ms(n) + SCAN_EVERY_MS;
	}
	n->has_changes = n->has_reports = false;
	memset(n->writes, 0, sizeof(n->writes));
}
