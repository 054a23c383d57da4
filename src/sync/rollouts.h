/* Rollouts as an administrator sees them: `raftctl rollout`, `deploy --wait`, `status` and `doctor`. summary.h computes
 * the status of one synced directory. This header covers:
 *
 *   rollouts_read.c    finds the synced directories, and reads their status
 *   rollouts_follow.c  waits for rollouts to finish
 *   rollouts_steer.c   retries a version, and removes hosts
 *   rollouts_text.c    the texts of states and warnings */
#ifndef RFS_SYNC_ROLLOUTS_H
#define RFS_SYNC_ROLLOUTS_H

#include "../base/dialog.h"
#include "../client/survey.h"
#include "../model/text_list.h"
#include "summary.h"

/* ---- rollouts_read.c ---- */

struct rollout_search {
	const char *key;  /* covers the synced directories at, above and below this key */
	bool needs_all;   /* fail if the access rules hide any of them */
	const char *what; /* the name of the command, for that failure */
};

/* Find synced directories, and read their rollout status into `all`, which must be empty. `dialog` gets a warning for
 * each status that is incomplete. The caller must free `all`, even after an error. */
[[nodiscard]] int rollout_read(struct cluster *c, const struct rollout_search *search,
                               struct sync_summaries *all, const struct dialog *dialog,
                               struct failure *f);
/* Read the rollout status of each synced directory that the caller's certificate may read. `timeout_ms` is an idle
 * timeout. Does nothing if the nodes' status replies in `s` show that no leader is reachable.
 *
 * Returns an error if the synced directories cannot be listed. If only one directory cannot be read, the error is
 * stored in that directory's entry in `all`. */
[[nodiscard]] int rollout_glance(struct cluster *c, const struct survey *s, uint64_t timeout_ms,
                                 struct sync_summaries *all);
/* Send the first requests of rollout_glance() in advance, to save round trips. */
void rollout_glance_ahead(struct cluster *c, const struct survey *s);
/* An interruption can cancel a read midway. Read `all` again, with a short timeout that ignores interruptions. */
[[nodiscard]] int rollout_read_again(struct cluster *c, struct sync_summaries *all);
/* Ask why the directory `key` has SYNC_STATE_MISSING. Returns a text such as "this path is not a directory". */
const char *rollout_explain_missing(struct cluster *c, const char *key);

/* Add to `names` the hosts that lack the current version because their sync has ended, although their node or a mount
 * runs. */
void rollout_find_running_hosts(struct cluster *c, const struct sync_summary *s,
                                struct text_list *names);

/* ---- rollouts_follow.c ---- */

struct rollout_follower {
	/* The timeout of the whole wait. With 0, the wait ends after SYNC_STALL_S without progress. */
	uint64_t limit_ms;
	/* Called after the first poll, and whenever a synced directory gets a new version. Returns 0, -EAGAIN if the
	 * status must be read again, or an error that aborts the wait. May be NULL. */
	int (*on_version)(void *ctx);
	/* Called for each directory after each successful poll. */
	void (*on_status)(void *ctx, const struct sync_summary *s, bool is_last);
	/* No report has changed for a while. The rollout `s` waits for the `n` `hosts`, perhaps none. */
	void (*on_silence)(void *ctx, const struct sync_summary *s,
	                   const struct sync_host *const *hosts, size_t n);
	void (*on_outage)(void *ctx); /* a poll got no answer, and the wait continues */
	void *ctx;
};

/* Keep `all`, a result of rollout_read(), up to date until a version is rejected or all rollouts have finished. Each
 * successful poll sets *state to the worst state among the directories.
 * Errors: -ETIMEDOUT; -EINTR; and errors from the cluster or from follower->on_version. */
[[nodiscard]] int rollout_follow(struct cluster *c, struct sync_summaries *all,
                                 const struct rollout_follower *follower, enum sync_state *state);

/* ---- rollouts_steer.c ---- */

/* Read the status of the directory s->key for one of the next two functions. `found` is the result of rollout_read() for
 * that key. It may be empty, because a host without write access to SYNC_BOARDS cannot report its status, but still
 * syncs, and obeys orders. The caller frees `s` with sync_summary_clear(). */
[[nodiscard]] int rollout_read_exactly(struct cluster *c, const struct sync_summaries *found,
                                       struct sync_summary *s, struct failure *f);
/* `raftctl rollout retry` or `urgent`, for the version in `s`. */
[[nodiscard]] int rollout_give_order(struct cluster *c, const struct sync_summary *s,
                                     enum sync_order_kind kind, struct failure *f);
/* Remove the reports of `n` hosts that are down, at most SYNC_FORGET_MAX. If the version was rejected only because of
 * these hosts, this first asks for confirmation. Afterwards, s->state is the state without them. */
[[nodiscard]] int rollout_forget(struct cluster *c, struct sync_summary *s,
                                 const char *const *names, size_t n, const struct dialog *dialog,
                                 struct failure *f);

/* ---- rollouts_text.c ----
 *
 * The functions rollout_put_*() escape their text, so that it is safe to print on a terminal. They write a NUL after the
 * text, and do not count that NUL in out->len. */

struct shell_line rollout_command(const char *verb, const char *key);

/* Append a host's result, such as "web1: failed: the health check exited with status 22". */
void rollout_put_host(struct buf *out, const struct sync_summary *s, const struct sync_host *h);
/* Append the rollout's state, such as "nginx: version 17 is rejected". Do not call this for SYNC_STATE_MISSING. */
void rollout_put_state(struct buf *out, const struct sync_summary *s);
/* Append what delays the rollout, such as "the rollout is waiting for web1, the canary". s->obstacle.host must be
 * set. */
void rollout_put_obstacle(struct buf *out, const struct sync_summary *s);
/* Append why listing the synced directories failed with `rc`. */
void rollout_put_search_error(struct buf *out, int rc);
/* Append why the rollout status in `s` is missing or incomplete. */
void rollout_put_unread(struct buf *out, const struct sync_summary *s);

/* If the rollout status in `all` is incomplete, append one warning that says why, and return true. `rc` is the result
 * of rollout_glance(), which filled `all`. */
bool rollout_put_gaps(struct buf *out, const struct sync_summaries *all, int rc);

enum rollout_warning {
	ROLLOUT_WARN_REJECTED,
	ROLLOUT_WARN_UNHEALTHY,
	ROLLOUT_WARN_BEHIND,
	ROLLOUT_WARNINGS
};

/* If the warning `what` applies to the rollout `s`, append the warning's text to `out`, and return the first affected
 * host. Otherwise return NULL. */
const struct sync_host *rollout_put_warning(struct buf *out, const struct sync_summary *s,
                                            enum rollout_warning what);
/* If some running hosts use a rolling update (--at-a-time) and some do not, append a warning that names the hosts that
 * do not, and return true. */
bool rollout_put_mixed_turns(struct buf *out, const struct sync_summary *s);

#endif
