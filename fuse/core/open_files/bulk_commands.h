/* Reports the bulk commands on this mount to the leader (src/model/bulk.h), so that `raftctl sync` does not load half of
 * a copy.
 *
 * A running process proves unfinished work only if its program exits when it is done. Editors, shells and daemons do not,
 * so the mount knows the bulk programs by name.
 *
 * A change only updates a table. A timer checks which processes still exist, and sends the report. No system call waits
 * for that. The table is not handed over to a new raftfs process, which learns of a command at its next change. */
#ifndef RFS_FUSE_BULK_COMMANDS_H
#define RFS_FUSE_BULK_COMMANDS_H

#include "../state/mount_state.h"

bool bulk_commands_has_program(const char *name);
/* Call this for each request after its reply. */
void bulk_commands_note_end(const struct request *r, const struct fs_result *res);
/* Call this when MOUNT_TIMER_BULK expires. */
void bulk_commands_report(struct mount *m);

#endif
