/* The cluster's access rules and groups (model/access.h), as far as the certificate of raftctl may see them. */
#ifndef RFS_CLUSTER_OWN_RIGHTS_H
#define RFS_CLUSTER_OWN_RIGHTS_H

#include "../base/dialog.h"
#include "../model/access_view.h"
#include "cluster.h"

struct own_rights {
	/* The rules and groups. Only admins and nodes get all of them. */
	struct access_table *table;
	/* What the certificate may do in each directory. NULL if rules do not limit it. */
	struct access_view *view;
	/* The id of raftctl's certificate, or 0 if it has none. */
	uint64_t id;
};

/* Fetch the current access rules. If the cluster's protocol version has no access rules, everyone may write everywhere.
 * Errors: those of cluster_wait(), and RFS_EPROTO. After an error, `r` is all zero. */
[[nodiscard]] int own_rights_get(struct cluster *c, struct own_rights *r);
/* Like own_rights_get(), but from the result of an FS_OP_ACCESS_GET that the caller has sent. */
[[nodiscard]] int own_rights_decode(const struct cluster *c, const struct fs_result *result,
                                    struct own_rights *r);
void own_rights_free(struct own_rights *r);

/* ---- for commands that read all keys with a prefix; "app/" means a directory, and `what` begins the messages ---- */

/* Refuse `prefix` if the certificate may read none of the keys that begin with it. Error: -EACCES. */
[[nodiscard]] int own_rights_check_prefix(const struct cluster *c, const struct own_rights *r,
                                          const char *prefix, const char *what, struct failure *f);
/* Combines own_rights_get() and own_rights_check_prefix(). `r` stays all zero if rules do not limit the certificate.
 * The caller frees `r`, even after an error.  */
[[nodiscard]] int own_rights_get_for_prefix(struct cluster *c, struct own_rights *r,
                                            const char *prefix, const char *what,
                                            struct failure *f);
/* Warn of each directory whose path begins with `prefix` and that the certificate may not read. Returns
 * their number. */
size_t own_rights_report_gaps(const struct cluster *c, const struct own_rights *r,
                              const char *prefix, const char *what, const struct dialog *dialog);
/* Describe in the empty buffer `out` which keys with the prefix are readable. Compare two of these descriptions to
 * detect a change of the access rules. */
void own_rights_put_readable(const struct own_rights *r, const char *prefix, struct buf *out);

#endif
