/* Finds the point in the history that a time, a log index or a snapshot names. A *point* is the state of all files after
 * one log entry (model/past.h). */
#ifndef RFS_CLUSTER_POINTS_H
#define RFS_CLUSTER_POINTS_H

#include "../base/dialog.h"
#include "../model/exact.h"
#include "cluster.h"

/* Errors: those of cluster_wait(). */
int cluster_history_status(struct cluster *c, struct past_status *st);
/* Like cluster_history_status(), but fails with RFS_ENOTKEPT if the history is turned off. */
[[nodiscard]] int cluster_need_history(struct cluster *c, struct past_status *st,
                                       struct failure *f);
/* Whether a file of this size is too large for the history to keep its contents. Call cluster_need_history() first. */
static inline bool cluster_is_too_large_to_keep(const struct cluster *c, uint64_t bytes)
{
	return bytes > (c->keeps_large ? PAST_LARGE_BYTES_MAX : PAST_CONTENT_BYTES_MAX);
}

/* Ask for the point that `w` names. The strings of `found` are valid until the next cluster_ask(). Errors: those of
 * cluster_wait(). */
[[nodiscard]] int cluster_ask_point(struct cluster *c, const struct when *w,
                                    struct past_point *found);
void cluster_ask_point_ahead(struct cluster *c, const struct when *w);
/* Say why cluster_ask_point() has failed with `code`. `text` is the point as the user has written it. */
[[nodiscard]] int cluster_explain_point(struct cluster *c, const char *text, int code,
                                        struct failure *f);

/* Send the requests of `s` until it has ended. Returns the last result of exact_search_take(). */
[[nodiscard]] int cluster_search_exactly(struct cluster *c, struct exact_search *s);

/* A moment, and the files that must be exactly as they were then. */
struct cluster_moment {
	struct when when;
	const char *text; /* `when` as the user has written it */
	const char *key;  /* without a leading slash */
	bool is_prefix;
};

/* Find the point for `m`. "now" and future times give PAST_NOW. The wanted version of the key may exist only in the
 * current tree. *point is then a log index with the bit EXACT_BETWEEN set (model/exact.h). If the key has no such
 * point, `dialog` gets the nearest ones. */
[[nodiscard]] int cluster_find_point(struct cluster *c, const struct cluster_moment *m,
                                     uint64_t *point, const struct dialog *dialog,
                                     struct failure *f);

/* Convert a point to a value for fs_op.at or cluster.at, where 0 means the present. */
static inline uint64_t cluster_at(uint64_t point)
{
	return point == PAST_NOW ? 0 : point;
}

/* Lets a procedure that reads many keys skip those whose old values are not in the history. If `code` is such an error,
 * warn of it, increment *skipped, and return 0. Otherwise return `code`. */
[[nodiscard]] int cluster_skip_unkept(const struct dialog *dialog, const char *key, int code,
                                      uint64_t *skipped);

#endif
