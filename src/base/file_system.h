/* The types of file systems, with the names that mount(8) shows. */
#ifndef RFS_BASE_FILE_SYSTEM_H
#define RFS_BASE_FILE_SYSTEM_H

#include <stdbool.h>
#include <stddef.h>

/* Get the type of the file system that contains `path`, or "" if it is not known. */
void file_system_get_type(const char *path, char *type, size_t size);

bool file_system_is_zfs(const char *type);
/* Whether the file system itself, or its server, can make snapshots. A device below any file system may have them too. */
bool file_system_can_snapshot(const char *type);
/* Whether an overwrite may need space, and a deletion may free none. */
bool file_system_may_copy_on_write(const char *type);

#endif
