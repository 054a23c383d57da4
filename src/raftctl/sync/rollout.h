/* Prints the status of rollouts (sync/rollouts.h), for `raftctl rollout` and `raftctl deploy --wait`. */
#ifndef RFS_RAFTCTL_SYNC_ROLLOUT_H
#define RFS_RAFTCTL_SYNC_ROLLOUT_H

#include "../../sync/rollouts.h"
#include "../core/output.h"
#include "../core/terminal.h"

/* The exit code if a new version is stored in the cluster, but raftctl cannot confirm that all running hosts have
 * it. */
#define ROLLOUT_UNFINISHED 6

#define ROLLOUT_OPTION_TIMEOUT                                                                     \
	OPTION_TIME(OPT_WAIT_TIMEOUT, "TIME", 1, 30 * OPTION_DAY_MS,                               \
	            "stop waiting for the hosts after this long")

/* ---- rollout.c ---- */

/* Call rollout_read(), and print its messages. Returns an exit code. */
[[nodiscard]] int rollout_find(struct ctl *ctl, const char *key, bool needs_all,
                               struct sync_summaries *all);
/* Print the error that no running host syncs `key`. Returns the exit code CTL_NO. */
[[nodiscard]] int rollout_fail_without_hosts(const struct ctl *ctl, const char *key);
/* If the rollout is waiting for a host, print which host, and what the administrator can do about it. */
void rollout_print_obstacle(struct ctl *ctl, const struct terminal *t, const struct sync_summary *s,
                            FILE *to);
/* Print the rollout's state as one line. Unlike rollout_put_state(), this also handles SYNC_STATE_MISSING. */
void rollout_print_state(struct ctl *ctl, const struct terminal *t, const struct sync_summary *s);
/* Print `text`, which must be escaped, as a line in the colour of `tone`, and free it. */
void rollout_print_line(FILE *to, const struct terminal *t, enum tone tone, struct buf *text);
enum tone rollout_tone_of(enum sync_result result);
/* Returns a JSON array with the rollout status of each synced directory in `all`. */
json_t *rollout_json(const struct sync_summaries *all);

/* ---- rollout_wait.c ---- */

struct rollout_wait {
	struct ctl *ctl;
	struct terminal terminal;
	struct sync_summaries all;
	uint64_t limit_ms; /* the value of --wait-timeout, or 0 */
	/* Set after a deployment was undone, while raftctl waits for the hosts to load the restored files. During that
	 * wait, raftctl prints only problems. */
	bool is_after_undo;
	int (*on_version)(void *ctx); /* see struct rollout_follower */
	void *ctx;
	json_t *printed; /* during the wait: the lines already printed, as the keys of an object */
	enum sync_state state;        /* the result: the worst state among the directories */
	char failed[SYNC_NAME_BYTES]; /* the name of the first host that failed, or "" */
};

/* Initialize `w`, and read --wait-timeout. The output is that for a script. Returns an exit code. */
[[nodiscard]] int rollout_wait_begin(struct rollout_wait *w, struct ctl *ctl);
/* Make SIGTERM and SIGHUP interrupt rollout_wait(), as Ctrl-C does. In `raftctl shell` this function does nothing, so
 * that these signals still terminate the shell. */
void rollout_catch_signals(struct ctl *ctl);
/* Call rollout_follow(), and print the hosts' results as they arrive. Returns its result. */
[[nodiscard]] int rollout_wait(struct rollout_wait *w);
/* Call this after rollout_wait() has returned `rc`. Returns whether the rollout status in `all` is complete enough to
 * print. A signal can cancel a read midway, so if `rc` is -EINTR, this function first reads the status again. */
bool rollout_complete_results(struct ctl *ctl, struct sync_summaries *all, int rc);
/* Print the outcome of rollout_wait(), which returned `rc`: either that error, or the state of each directory's
 * rollout. Returns the exit code. */
[[nodiscard]] int rollout_print_end(const struct rollout_wait *w, int rc);
/* If the version failed on a host, print a hint on stderr to read that host's sync log. */
void rollout_point_to_log(const struct rollout_wait *w);

#endif
