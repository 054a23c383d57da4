/* Reads small files, opens temporary ones, and manages the limit of open files of this process (RLIMIT_NOFILE). */
#ifndef RFS_BASE_FILES_H
#define RFS_BASE_FILES_H

#include <sys/types.h>
#include "mem.h"

/* For SCOPED(): close *fd unless it is negative. errno stays as it is. */
void files_close(const int *fd);

/* Read the first `size` - 1 bytes of a file into `text`, and append a NUL. Returns the number of
 * bytes, or -errno; then `text` is "". */
ssize_t files_read_start(const char *path, char *text, size_t size);

/* Open a temporary file without a name in $TMPDIR, or else in `default_dir`. Returns -1 and sets errno on failure. */
[[nodiscard]] int files_open_temporary(const char *default_dir);

/* Raise the soft limit of open files to the hard limit, and return it. On most systems the soft
 * limit is only 1,024, for programs that use select(2). This program does not use it. */
unsigned files_raise_limit(void);

/* How many files the RocksDB database of a store may keep open: an eighth of the limit of open
 * files, but at least 20 and at most 256. */
unsigned files_of_store(void);

/* Give a child process the soft limit of open files that this process had at its start. */
void files_restore_limit(pid_t child);

/* To be called after opening a file has failed with `error`. If the cause is a lack of file
 * descriptors (EMFILE, ENFILE), the function waits for 10 ms and returns true: try again. Thread:
 * any; it blocks. */
bool files_wait(int error);

#endif
