/* Decides what `raftctl log` lists: which commands, under which numbers, and with which lines. */
#ifndef RFS_HISTORY_READING_LOG_H
#define RFS_HISTORY_READING_LOG_H

#include "../../model/text_list.h"
#include "listing.h"

enum history_log_form {
	/* A command that changed more than a few names gets a summary. A job that overwrites files so often that the
	 * history keeps only some versions is *busy*, and gets one line a minute. */
	HISTORY_LOG_SHORT,
	HISTORY_LOG_LONG, /* a line for each name, except inside a large new or removed directory */
	HISTORY_LOG_ALL,  /* a line for each name, also for the scratch files of editors */
};

#define HISTORY_LOG_MANY SIZE_MAX

struct history_log_summary {
	const struct history_line *example;
	size_t n_names;
	/* All names are files, and were all created or all removed. */
	bool is_uniform;
	size_t dir_len; /* the length of the directory that all paths share, with its final slash */
	bool is_busy;
};

/* The arguments of each callback are valid only during the call. A negative result ends history_log_read(). */
struct history_log {
	struct cluster *cluster;
	const struct dialog *dialog;
	const char *key; /* as in struct history_query */
	enum history_log_form form;
	const char *by;        /* only the changes by this host, user or "uid:N"; NULL: all */
	uint64_t commands_max; /* 0: no limit */
	uint64_t from, to; /* only the changes after `from` and up to `to`, which may be PAST_NOW */
	int64_t since_ns;  /* only the changes from this time on */
	/* For a rename, line->before is the file under its old name, so that a patch shows what else changed. */
	bool compares_renames;

	/* Begins a command. `stamp` has the number and the time of its last change, and stays valid for the command's
	 * lines. A command of a busy job may be omitted, and then has no lines. */
	int (*on_command)(void *ctx, const struct past_stamp *stamp, bool is_omitted);
	/* `n_unlisted` counts the files in a directory that get no lines, or is HISTORY_LOG_MANY. */
	int (*on_line)(void *ctx, const struct history_line *line, bool has_replaced,
	               size_t n_unlisted);
	int (*on_summary)(void *ctx, const struct history_log_summary *summary);
	void *ctx;

	bool is_cut; /* the result: `commands_max` was reached */
	/* The result: the paths whose history was off for a part of the listed time. The caller frees it. */
	struct text_list off_paths;
};

/* Set log->from and log->since_ns, or log->to. `since` may lie before the beginning of the history. Errors: those of
 * cluster_ask_point(). */
[[nodiscard]] int history_log_set_since(struct history_log *log, struct when since);
[[nodiscard]] int history_log_set_until(struct history_log *log, struct when until);
/* Send the first requests of history_log_read() in advance (see cluster_send_ahead()). */
void history_log_read_ahead(struct history_log *log);
/* Pass the commands to the callbacks, the newest first. Errors: -ENOENT if the key exists neither now nor in the
 * history, those of the callbacks, and those of cluster_wait(). */
[[nodiscard]] int history_log_read(struct history_log *log);

#endif
