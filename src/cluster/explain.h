/* Says why an operation has failed, and what the user can do. These functions may ask the cluster for details, so call
 * them right after the operation. Each sets `f`, and returns its code. */
#ifndef RFS_CLUSTER_EXPLAIN_H
#define RFS_CLUSTER_EXPLAIN_H

#include "../base/failure.h"
#include "cluster.h"

#define CLUSTER_POINT_DROPPED                                                                      \
	"this point is no longer in the history. 'raftctl log' shows the changes that are still "  \
	"kept"

/* The operation on `key` has failed with `code`. Set `is_change` if the caller modifies the key: after a timeout, the
 * message then says that the change may have happened. An interruption, and a value that keeps changing, get a code
 * for which cluster_is_unanswered() is true. */
[[nodiscard]] int cluster_explain(struct cluster *c, const char *key, int code, bool is_change,
                                  struct failure *f);
/* The same for an operation on the history. It also explains -ESTALE (the point was dropped). */
[[nodiscard]] int cluster_explain_history(struct cluster *c, const char *key, int code,
                                          bool is_change, struct failure *f);

/* The next two need TLS, and return -EACCES. */

/* `what` needs a certificate with a higher role. */
[[nodiscard]] int cluster_refuse_role(const struct cluster *c, const char *what,
                                      enum cert_role needed, struct failure *f);
/* `what` needs access to `key`. */
[[nodiscard]] int cluster_refuse_right(const struct cluster *c, const char *what,
                                       enum access_level needed, const char *key,
                                       struct failure *f);

#endif
