/* Explains why a cluster uses an older protocol version than this release supports. */
#ifndef RFS_CLUSTER_OLD_PROTOCOL_H
#define RFS_CLUSTER_OLD_PROTOCOL_H

#include "../base/failure.h"
#include "nodes.h"

/* For each member that keeps the cluster on an old protocol version, append ". " and a sentence that says why. Does no
 * I/O. */
void old_protocol_explain(const struct survey *s, struct buf *out);
/* Set the failure `fmt` for a procedure that needs a newer protocol version. Asks the nodes for their status, and adds
 * which nodes keep the cluster on its old version. Returns -EOPNOTSUPP. */
int old_protocol_fail(struct cluster *c, struct failure *f, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));

#endif
