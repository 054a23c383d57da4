/* Watches the directory and its board, and decides when the agent reads them again. No rule depends on an event: a lost
 * one only delays the agent until its next regular scan. */
#ifndef RFS_SYNC_NEWS_H
#define RFS_SYNC_NEWS_H

#include "settings.h"

#define SYNC_WRITES 16u

struct sync_news {
	const struct sync_settings *s;
	struct client_watch *files, *board;
	bool watches_files, watches_board; /* a node has confirmed the watch */

	bool has_changes;           /* of the files, since the last sync_news_wait() */
	uint64_t first_ms, last_ms; /* of these changes */
	bool is_restless;           /* the last wait has ended although the files kept changing */
	/* The last files that were written. Their programs may not have finished. */
	struct sync_write {
		uint64_t session, ino;
	} writes[SYNC_WRITES];
	uint64_t scanned_index; /* of the last successful scan; the agent sets it */
	struct sync_rights_change {
		uint64_t index, session;
		bool has_destroyed; /* the same session, afterwards */
	} rights;                   /* the first one after a scan */
	bool has_reports;
	uint64_t scan_ms; /* of the next regular scan */

	/* The agent clears these when it has done the work. */
	bool must_scan, must_erase;
};

void sync_news_begin(struct sync_news *n, const struct sync_settings *s, bool with_board);
void sync_news_end(struct sync_news *n);
/* Whether `raftctl destroy` has made the first change of rights since the last successful scan. */
bool sync_news_blames_destroy(const struct sync_news *n);
/* Wait until the files have changed, at most for `retry_ms`. After `pause_ms`, a change of the board ends the wait too. In
 * any case, wait until the files are quiet and closed. */
void sync_news_wait(struct sync_news *n, uint64_t pause_ms, uint64_t retry_ms);

#endif
