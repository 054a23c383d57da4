/* Asks before sync displaces files that it has not made, unless the user has given --force.
 * Errors: RFS_ECONFIG: there is no terminal; -ECANCELED: the answer was no. */
#ifndef RFS_RAFTCTL_SYNC_CONSENT_H
#define RFS_RAFTCTL_SYNC_CONSENT_H

#include "options.h"
#include "directory/view.h"

struct consent {
	struct ctl *ctl;
	const struct sync_options *options;
	struct view *view;
};

int consent_to_foreign_dir(const struct consent *c, struct rfs_err *err);
int consent_to_other_key(const struct consent *c, struct rfs_err *err);
/* For the names in a shared DIR that `wanted` needs. Only the first version asks; a later one fails with -EEXIST. */
int consent_to_names(const struct consent *c, const struct manifest *wanted, struct rfs_err *err);

#endif
