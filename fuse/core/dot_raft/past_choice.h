/* Finds the history point (a past state of all files) that the user means by a time, a log index or a snapshot's name
 * (model/when.h). .raft/history and -o at= use this. The caller sends the operations to the cluster. Messages in `err`
 * do not repeat the user's text. */
#ifndef RFS_FUSE_PAST_CHOICE_H
#define RFS_FUSE_PAST_CHOICE_H

#include "../../../src/base/err.h"
#include "../../../src/model/exact.h"

/* Parse `text` as a time, a log index or the name of a snapshot. `out` borrows `text`. Returns -ENOENT if it is none of
 * these. */
[[nodiscard]] int past_choice_parse(const char *text, int64_t now_ns, struct when *out,
                                    struct rfs_err *err);

/* Decode `res`, the cluster's answer to when_find_op(), into *found. The result is one of these:
 *
 *   0              *found is the wanted history point.
 *   1              The caller must continue with a search (model/exact.h).
 *   -ENOENT        The snapshot or the log index does not exist.
 *
 * RFS_EPROTO and any other error in `res` are returned without a message in `err`. If res->err is RFS_ENOTKEPT, the
 * caller gets the message by sending FS_OP_PAST_LIST, and passing the result to past_choice_explain(). */
[[nodiscard]] int past_choice_take(const struct when *w, const struct fs_result *res,
                                   struct past_point *found, struct rfs_err *err);

/* Write into `err` why the history does not reach back to the wanted time. `list` is the result of FS_OP_PAST_LIST. */
void past_choice_explain(const struct fs_result *list, struct rfs_err *err);

#endif
