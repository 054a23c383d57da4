#include "news.h"

#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "../base/minmax.h"
#include "board.h"

#define SCAN_EVERY_MS 60000u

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
		if (!sync_edits_note(&n->edits, e) && e->path.len == 0)
			n->scan_ms =
			        min_u64(n->scan_ms,
			                sync_now_ms(n->s) + SYNC_QUIET_TIMES_MAX * n->s->quiet_ms);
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
	struct client_watch *w = client_watch(n->s->cluster->client, &opts, cb, n);

	free(prefix);
	return w;
}

void sync_news_begin(struct sync_news *n, const struct sync_settings *s)
{
	*n = (struct sync_news){s, .edits.s = s, .must_scan = true, .must_erase = true};
	n->files = watch_prefix(n, mem_printf("%s/", s->key), on_file_events);
}

void sync_news_watch_board(struct sync_news *n, const char *host)
{
	if (n->board != NULL && strcmp(n->host, host) == 0)
		return;
	if (n->board != NULL)
		client_watch_end(n->board);
	memcpy(n->host, host, strlen(host) + 1);
	n->watches_board = false;
	n->board = watch_prefix(
	        n, mem_printf(SYNC_BOARDS "/%s/%s%s", n->s->key, host, host[0] != '\0' ? "." : ""),
	        on_board_events);
}

void sync_news_end(struct sync_news *n)
{
	if (n->files != NULL)
		client_watch_end(n->files);
	if (n->board != NULL)
		client_watch_end(n->board);
}

/* Call sync_edits_review(). Returns true if the agent has work to do: either the edits are finished, or the agent must
 * publish that it has started or stopped waiting for a writer. */
static bool review_edits(struct sync_news *n)
{
	const bool was_shown = n->edits.awaited[0] != '\0';

	sync_edits_review(&n->edits);
	if (!n->edits.are_pending)
		n->scan_ms = 0;
	return !n->edits.are_pending || was_shown != (n->edits.awaited[0] != '\0');
}

bool sync_news_wait(struct sync_news *n, uint64_t pause_end_ms, uint64_t end_ms)
{
	const struct sync_settings *s = n->s;

	while (!s->shell->must_stop(s->ctx)) {
		const uint64_t ms = sync_now_ms(s);
		const uint64_t files_ms = n->edits.are_pending ? n->edits.due_ms : n->scan_ms;
		const uint64_t board_ms = n->has_reports ? pause_end_ms : UINT64_MAX;

		if ((ms >= files_ms && (!n->edits.are_pending || review_edits(n))) ||
		    ms >= board_ms)
			break;
		if (ms >= end_ms)
			return false;
		if (ms < files_ms)
			s->shell->wait(s->ctx, min_u64(end_ms, min_u64(files_ms, board_ms)) - ms);
	}
	if (!n->edits.are_pending && sync_now_ms(s) >= n->scan_ms) {
		n->must_scan = true;
		n->scan_ms = sync_now_ms(s) + SCAN_EVERY_MS;
	}
	return true;
}
