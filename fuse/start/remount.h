/* `mount -o remount`. It accepts unchanged options, and switches between ro and rw. Any other change is an error.
 *
 * mount(8) calls raftfs in one of two ways:
 *   - With a line in fstab, or with -t raftfs, it runs mount.raftfs, and passes all options that the mount shall have.
 *   - Otherwise it finds the type fuse.raftfs in the kernel's table, and runs mount.fuse, which runs raftfs with the
 *     arguments of a helper. The options then come from that table, which lacks those that only raftfs knows.
 *
 * The kernel alone enforces ro. So the process that serves the mount is only asked for its options. The state also
 * outlasts a handover or a restart of that process. */
#ifndef RFS_FUSE_START_REMOUNT_H
#define RFS_FUSE_START_REMOUNT_H

#include "program.h"

/* Whether these are the arguments of a helper of mount(8), with the option remount. */
bool remount_is_asked(int argc, char **argv);
/* Returns an exit code. Unless it is 0, nothing has changed. */
int remount_main(struct program *p, int argc, char **argv);

#endif
