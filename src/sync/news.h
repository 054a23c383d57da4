/* Watches the directory and its board, and decides when the agent reads them again. No rule depends on an event: a lost
 * one only delays the agent until its next regular scan. */
#ifndef RFS_SYNC_NEWS_H
#define RFS_SYNC_NEWS_H

#include "edits.h"
#include "shortlist.h"

struct sync_news {
	const struct sync_settings *s;
	struct client_watch *files, *board;
	bool watches_files, watches_board; /* a node has confirmed the watch */
	char host[SYNC_NAME_BYTES];        /* of sync_news_watch_board() */

	struct sync_edits edits;
	uint64_t scanned_index; /* of the last successful scan; the agent sets it */
	struct sync_rights_change {
		uint64_t index, session;
		bool has_destroyed; /* the same session, afterwards */
	} rights;                   /* the first one after a scan */
	uint64_t scan_ms;           /* of the next regular scan */

	/* The agent clears these when it has done the work. */
	bool must_scan, must_erase, has_reports;
};

void sync_news_begin(struct sync_news *n, const struct sync_settings *s);
/* From now on, watch the files of this host on the board; "": of all hosts. */
void sync_news_watch_board(struct sync_news *n, const char *host);
void sync_news_end(struct sync_news *n);
/* Whether `raftctl destroy` has made the first change of rights since the last successful scan. */
bool sync_news_blames_destroy(const struct sync_news *n);
/* Wait for finished edits or the regular scan, and from `pause_end_ms` on also for a change of the board.
 * Returns false if `end_ms` comes first. */
bool sync_news_wait(struct sync_news *n, uint64_t pause_end_ms, uint64_t end_ms);

#endif
