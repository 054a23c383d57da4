/* Replaces the table of rights, and creates or ends the zones whose rules have begun or ended. */
#ifndef RFS_STORE_OPS_REZONE_H
#define RFS_STORE_OPS_REZONE_H

#include "../../model/access.h"
#include "../records/state.h"

/* The directory that an operation names. Only this one may have its first rules in the draft. */
struct store_rezoning {
	struct fs_str path; /* without a slash in front */
	uint32_t uid, gid;  /* of the directories of `path` that must be created */
	bool sets_history;
	enum past_mode history;
};

/* Make a table with the rules and members of `draft`, whose lists this function sorts. *changed: 1,
 * or 0 if the table stays as it is. Errors: those of FS_OP_ACCESS_SET. */
int store_rezone(struct store *s, struct access_table *draft, const struct store_rezoning *at,
                 uint64_t *changed);

#endif
