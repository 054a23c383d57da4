/* To undo a user's command, `raftctl undo` needs the versions of the files from just before and just after that
 * command. These functions check whether the history has kept those versions. */
#ifndef RFS_HISTORY_READING_GAPS_H
#define RFS_HISTORY_READING_GAPS_H

#include "found.h"

/* A *gap* is a version of `key` that is missing from the history. A gap arises when two commands change the key in
 * quick succession, with no history point between them. */
struct history_gap {
	char key[FS_PATH_BYTES_MAX + 1];
	/* The history points before and after the gap. `from` is 0 if there is no gap, and `to` may be PAST_NOW. */
	uint64_t from, to;
	/* Whether the command being undone created, changed or removed an editor's swap or lock file. */
	bool changes_scratch;
};

/* Whether `before` and `after` are the same inode, and that file belongs to a session or has a time to live. An undo
 * leaves such a file alone, so it needs none of the file's old versions. */
bool history_is_vanishing(const struct fs_attr *before, const struct fs_attr *after);

/* An undo of `found` needs old versions of the files at or below `key`. Find the oldest such version that is missing
 * from the history, and store it in `gap`. `is_job` says that `found` is a whole job (a script or terminal) instead of
 * one command. Errors: those of cluster_wait(). */
[[nodiscard]] int history_find_gap(struct cluster *cluster, const struct history_found *found,
                                   bool is_job, const char *key, struct history_gap *gap);
/* Prefetch: send the first request of history_find_gap() without waiting for the reply (see cluster_send_ahead()). */
void history_find_gap_ahead(struct cluster *cluster, const struct history_found *found,
                            const char *key);

/* Whether a command has made changes that the history no longer shows at all. */
enum history_loss { HISTORY_LOSS_NONE, HISTORY_LOSS_POSSIBLE, HISTORY_LOSS_CERTAIN };

/* Find out whether some changes of the command or job `found` are missing from the history. Errors: those of
 * cluster_wait(). */
[[nodiscard]] int history_find_loss(struct cluster *cluster, const struct past_status *history,
                                    const struct history_found *found, bool is_job,
                                    enum history_loss *loss);
void history_find_loss_ahead(struct cluster *cluster, const struct past_status *history,
                             const struct history_found *found);

#endif
