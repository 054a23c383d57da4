/* The table of rights (model/access.h) as far as the certificate of raftctl may see it. */
#ifndef RFS_RAFTCTL_KEYS_OWN_RIGHTS_H
#define RFS_RAFTCTL_KEYS_OWN_RIGHTS_H

#include "../../model/access_view.h"
#include "../core/ctl.h"

struct own_rights {
	struct access_table *table; /* complete only for admins and nodes */
	struct access_view *view;   /* NULL: rules do not limit the certificate */
	uint64_t id;                /* of the certificate; 0: there is none */
};

/* Get the present rights. A cluster whose version has no rights lets everyone write everywhere.
 * Errors: those of ctl_wait(), and RFS_EPROTO; then `r` is all zero. */
int own_rights_get(struct ctl *ctl, struct own_rights *r);
/* The same for the result of an FS_OP_ACCESS_GET that the caller has sent. */
int own_rights_decode(const struct ctl *ctl, const struct fs_result *result, struct own_rights *r);
void own_rights_free(struct own_rights *r);

/* ---- for commands that read all keys with a prefix; "app/" means a directory ---- */

/* Refuse a prefix that names a closed key or directory, unless a readable directory begins with it.
 * Prints the error, and returns an exit code. */
int own_rights_check_prefix(const struct ctl *ctl, const struct own_rights *r, const char *prefix);
/* Get the rights and check the prefix. `r` stays all zero if rules do not limit the certificate. The
 * caller frees `r` in any case. Prints errors, and returns an exit code. */
int own_rights_get_for_prefix(struct ctl *ctl, struct own_rights *r, const char *prefix);
/* Print the closed directories with the prefix on standard error. Returns their number. */
size_t own_rights_report_gaps(const struct ctl *ctl, const struct own_rights *r,
                              const char *prefix);
/* Put bytes into the empty buffer `out` that change if other keys with the prefix become readable. */
void own_rights_put_readable(const struct own_rights *r, const char *prefix, struct buf *out);

#endif
