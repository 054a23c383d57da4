/* Finds and classifies file system types. The type names are those that mount(8) shows. */
#ifndef RFS_BASE_FILE_SYSTEM_H
#define RFS_BASE_FILE_SYSTEM_H

#include <stddef.h>

/* Get the type of the file system that contains `path`, or "" if it is not known. */
void file_system_get_type(const char *path, char *type, size_t size);

bool file_system_is_zfs(const char *type);
/* Whether this type of file system supports snapshots. A network file system counts too, because its server may take
 * them. Even if this returns false, the underlying block device may support snapshots. */
bool file_system_can_snapshot(const char *type);
/* Whether this type of file system may use copy-on-write. Overwriting a file may then need free space, and deleting a
 * file may free no space. */
bool file_system_may_copy_on_write(const char *type);

#endif
