/* The copies on one host. A crash may come after any step: the stored report then names a
 * whole copy that has passed, and says whether the service may have loaded another one. */
#ifndef RFS_SYNC_LOCAL_H
#define RFS_SYNC_LOCAL_H

#include "report.h"
#include "settings.h"

struct sync_local {
	const struct sync_settings *s;
	struct sync_report report;
	struct buf saved;            /* the report on the disk */
	uint64_t next_id, next_copy; /* the version that is ready for its test, or 0 */
	bool has_unused_copies;
	/* After a late failure: how long the service must work before it counts as recovered. */
	uint64_t probation_ms;
	bool is_cut_off; /* since a test, and its rollback has not helped */
};

void sync_log(const struct sync_settings *s, bool is_error, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));

/* Save the report if it has changed, and then remove the copies that are no longer needed. */
int sync_local_save(struct sync_local *l, struct rfs_err *err);

/* Make `v` the next version. It comes from `head`, from the settled copy, or from the history. */
int sync_local_fetch(struct sync_local *l, const struct sync_tree *head,
                     const struct sync_version *v, struct rfs_err *err);
void sync_local_drop_next(struct sync_local *l);
/* If the next version has the same files as the good one, accept it without a test. */
bool sync_local_adopt(struct sync_local *l, const struct sync_version *v);
/* Make `v` the good version, and end its test. */
void sync_local_accept(struct sync_local *l, struct sync_version v, uint64_t copy);
/* Give up the way back from the good version. */
void sync_local_settle(struct sync_local *l);

/* Remove the destroyed files, or all files, from the copies of other versions than `head_id`. False: the cluster has not answered. */
bool sync_local_erase(struct sync_local *l, uint64_t head_id, bool erases_all);

#endif
