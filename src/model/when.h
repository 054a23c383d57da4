/* The texts with which users name a point of the history (past.h):
 *
 *   1207                       a log index
 *   now, yesterday, 2h-ago     yesterday is 1d-ago; the units are s, m, h, d and w
 *   2026-12-24                 the beginning of this day
 *   2026-12-24T18:00[:11]      a space may replace the T
 *   12-24 18:00[:11]           as `raftctl log` prints it: the latest such date that is not in the future
 *   before-upgrade             the name of a snapshot
 *
 * A date is in the local time zone, unless it ends with Z. These functions read no clock. Thread: any. */
#ifndef RFS_MODEL_WHEN_H
#define RFS_MODEL_WHEN_H

#include "op.h"

struct when {
	enum past_find_by by;
	uint64_t value;     /* a log index, PAST_NOW, or a date in ns */
	uint64_t span_ns;   /* a time of day with seconds names this whole second; otherwise 0 */
	struct fs_str name; /* for PAST_BY_NAME; points into the text */
};

/* Returns false if `text` is none of the above. A date before 1970 becomes 0. */
bool when_parse(struct fs_str text, int64_t now_ns, struct when *out);
/* Parse a duration such as "90d". */
bool when_parse_duration(struct fs_str text, uint64_t *seconds);
/* Whether a snapshot may have this name: a letter, and then letters, digits, '.', '_' and '-'. The words
 * "now", "today" and "yesterday" are reserved. */
bool when_is_name(struct fs_str text);

/* The FS_OP_PAST_FIND that finds the point. It borrows w->name. */
struct fs_op when_find_op(const struct when *w);
/* Whether `found`, the result of that operation, is the tree that `w` names. That is false for a log
 * index whose tree was not kept. A date names the newest point at or before it. */
bool when_is_exact(const struct when *w, const struct past_point *found);

#endif
