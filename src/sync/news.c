#include "news.h"

#include <stdlib.h>
#include "../base/mem.h"
#include "../base/minmax.h"
#include "board.h"

#define SCAN_EVERY_MS 60000u
/* Files that keep changing are read after this many quiet times. */
#define QUIET_TIMES_MAX 10u

static uint64_t now_ms(const struct sync_news *n)
{
	return n->s->shell->now_ms(n->s->ctx);
}

static bool is_in_version(const struct wire_event *e, struct fs_str path)
{
	return path.len > 0 && !fs_str_has_prefix(path, FS_STR(SYNC_BOARDS "/")) &&
	       (S_ISDIR(e->mode) || !sync_ignores_name(fs_path_last_name(path)));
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

	for (size_t i = 0; i < ev->n; i++) {
		const struct wire_event *e = &ev->events[i];

		is_unknown |= e->kind == STORE_CHANGE_RIGHTS || e->kind == STORE_CHANGE_SCRUB;
		if (is_in_version(e, e->path) || is_in_version(e, e->old_path)) {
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

static void on_board_events(void *news, const struct wire_events *ev)
{
	struct sync_news *n = news;

	n->has_reports |= has_gap(ev, &n->watches_board) || ev->n > 0;
}

/* Frees `prefix`. */
static struct client_watch *watch_prefix(struct sync_news *n, char *prefix, client_watch_cb cb)
{
	const struct client_watch_opts opts = {fs_str_of(prefix),
	                                       .with_silent = cb == on_file_events};
	struct client_watch *w = client_watch(n->s->client, &opts, cb, n);

	free(prefix);
	return w;
}

void sync_news_begin(struct sync_news *n, const struct sync_settings *s, bool with_board)
{
	const char *slash = s->key[0] != '\0' ? "/" : "";

	*n = (struct sync_news){s, .must_scan = true, .must_erase = true};
	n->files = watch_prefix(n, mem_printf("%s%s", s->key, slash), on_file_events);
	if (with_board)
		n->board = watch_prefix(n,
		                        mem_printf(SYNC_BOARDS "/%s%s%s", s->key, slash,
		                                   s->turns > 0 ? "" : s->name),
		                        on_board_events);
}

void sync_news_end(struct sync_news *n)
{
	if (n->files != NULL)
		client_watch_end(n->files);
	if (n->board != NULL)
		client_watch_end(n->board);
}

void sync_news_wait(struct sync_news *n, uint64_t pause_ms, uint64_t retry_ms)
{
	const struct sync_settings *s = n->s;
	const uint64_t begin_ms = now_ms(n);

	retry_ms = min_u64(retry_ms, SCAN_EVERY_MS);
	for (uint64_t ms = begin_ms; !s->shell->must_stop(s->ctx); ms = now_ms(n)) {
		const uint64_t due_ms =
		        n->has_changes
		                ? min_u64(n->last_ms + s->quiet_ms,
		                          n->first_ms + QUIET_TIMES_MAX * s->quiet_ms)
		                : min_u64(n->scan_ms,
		                          begin_ms + (n->has_reports ? min_u64(pause_ms, retry_ms)
		                                                     : retry_ms));

		if (ms >= due_ms)
			break;
		s->shell->wait(s->ctx, due_ms - ms);
	}
	n->is_restless = n->has_changes && now_ms(n) >= n->first_ms + QUIET_TIMES_MAX * s->quiet_ms;
	if (n->has_changes || now_ms(n) >= n->scan_ms) {
		n->must_scan = true;
		n->scan_ms = now_ms(n) + SCAN_EVERY_MS;
	}
	n->has_changes = n->has_reports = false;
}
