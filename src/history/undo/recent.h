/* Lists the most recent commands that changed a key, for the interactive menu of `raftctl undo KEY`. */
#ifndef RFS_HISTORY_UNDO_RECENT_H
#define RFS_HISTORY_UNDO_RECENT_H

#include "../reading/found.h"

#define RECENT_MAX 6u

struct recent_command {
	/* The command's number in `raftctl log`, and the changes that the command made at or below KEY. KEY is the
	 * operand of `raftctl undo KEY`. */
	struct history_found found;
	struct buf summary;
	/* The encoded request that asks the leader whether the files written by the command are still open
	 * (src/model/writers.h). */
	struct buf question;
	/* The command is still making changes, or a file that it wrote is still open. */
	bool is_running;
	/* How many commands the menu omits between this entry and the next older entry. A command is omitted if the
	 * menu already has several commands of the same program and job. */
	size_t n_omitted;
};

struct recent {
	struct recent_command at[RECENT_MAX]; /* newest first */
	size_t n;
};

/* Fill `out` with the most recent commands that changed `key` or a key below it. Call recent_free() even after a
 * failure. */
[[nodiscard]] int recent_read(struct cluster *cluster, const char *key, struct recent *out,
                              const struct dialog *dialog, struct failure *f);
void recent_free(struct recent *list);

#endif
