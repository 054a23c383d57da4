/* Converts the directories of release 1.1.0, while the service runs. Its state directory has:
 *
 *   report   the stored report           copy-N   a copy, as a plain tree
 *   lock     becomes the pack            sum-N, key, made, top   *notes*: links whose targets are two numbers
 *
 * In place, each name in DIR is a link to .raftctl-sync-now/NAME, and that is a link to .raftctl-sync-a or -b.
 * The conversion can be repeated after a crash, because `lock` gets its new name last. */
#ifndef RFS_RAFTCTL_SYNC_MIGRATE_H
#define RFS_RAFTCTL_SYNC_MIGRATE_H

#include "view.h"

bool migrate_is_due(const struct state_dir *s);
/* Needs the lock STATE_WRITER. Errors: -errno. */
int migrate_dir(struct view *v);
/* Read the report without a conversion, into v->copies. */
int migrate_read_report(struct view *v);

#endif
