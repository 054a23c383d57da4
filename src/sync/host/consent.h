/* Asks for confirmation before sync replaces files that it did not create, unless the user passed --force.
 * Errors: RFS_ECONFIG: the caller cannot ask; -ECANCELED: the user declined. */
#ifndef RFS_SYNC_HOST_CONSENT_H
#define RFS_SYNC_HOST_CONSENT_H

#include "../directory/view.h"
#include "request.h"

struct consent {
	const struct sync_caller *caller;
	const struct sync_request *request;
	struct view *view;
};

[[nodiscard]] int consent_to_foreign_dir(const struct consent *c, struct rfs_err *err);
[[nodiscard]] int consent_to_other_key(const struct consent *c, struct rfs_err *err);
/* For --in-place: check whether the files in `wanted` would replace files that other programs have put into the local
 * directory. If they would, ask the user for permission. But if sync has already installed a version in that directory,
 * fail with -EEXIST instead of asking. */
[[nodiscard]] int consent_to_names(const struct consent *c, const struct manifest *wanted,
                                   struct rfs_err *err);

#endif
