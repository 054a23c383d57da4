/* Explains why a cluster uses an older protocol version than this program supports. */
#ifndef RFS_RAFTCTL_CORE_OLD_PROTOCOL_H
#define RFS_RAFTCTL_CORE_OLD_PROTOCOL_H

#include "survey.h"

/* Append ". " and a sentence for each member that keeps the version from rising. Does no I/O. */
void old_protocol_explain(const struct survey *s, struct buf *out);
/* Ask the nodes, and print the error with those sentences. Returns CTL_NO. */
int old_protocol_error(struct ctl *ctl, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

#endif
