/* Sends administrative requests to the cluster, such as adding a member or revoking a certificate. An interruption
 * cannot cancel such a request, so these functions wait for its answer or its timeout. */
#ifndef RFS_CLUSTER_ADMIN_H
#define RFS_CLUSTER_ADMIN_H

#include "../base/failure.h"
#include "../roster/roster.h"
#include "cluster.h"

/* Send a request to `node`, or to the leader if `node` is NULL. Returns the code of client_admin_cb, and copies the
 * reply's message to `text`. */
[[nodiscard]] int cluster_admin(struct cluster *c, const struct config_node *node,
                                const struct wire_admin *what, char text[WIRE_TEXT_MAX]);
/* Say why cluster_admin() has failed with `code` and `text`. Returns `code`. */
[[nodiscard]] int cluster_explain_admin(const struct cluster *c, int code, const char *text,
                                        struct failure *f);

/* Send a request that reads or changes the roster, which lists the certificates that may connect. On success, `r` is
 * the resulting roster, and the caller frees it with roster_free(). */
[[nodiscard]] int cluster_admin_roster(struct cluster *c, const struct wire_admin *what,
                                       struct roster *r, struct failure *f);
/* Fetch the roster from the leader. If the request fails, `r` is empty. */
void cluster_try_roster(struct cluster *c, uint64_t timeout_ms, struct roster *r);

#endif
