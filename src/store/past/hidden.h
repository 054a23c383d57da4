/* If two commands change a file between two history points, one of the changes can leave no trace in any record: it is
 * *hidden*. So each point records the jobs whose changes after it may be hidden, and `raftctl undo` warns of them. */
#ifndef RFS_STORE_PAST_HIDDEN_H
#define RFS_STORE_PAST_HIDDEN_H

#include "../../model/past_source.h"
#include "points.h"

/* Record the current log entry's change at the newest point. Returns whether the caller must save that point. */
bool store_hidden_note_entry(struct store *s, struct record_point *newest);
/* Call this before a dropped point is removed. It saves `previous` if necessary. */
void store_hidden_pass_on(struct store *s, const struct record_point *dropped,
                          struct record_point *previous);
/* Whether the command or job `a` may have hidden changes. False positives are possible. */
bool store_hidden_find(const struct store *s, const struct past_activity *a);

#endif
