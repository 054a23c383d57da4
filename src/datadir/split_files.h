/* Two files that describe where `raftctl recover` has split a cluster. Each is one line of decimal numbers.
 *
 *   recovered   on the recovered node: index and term of its last log entry before, and its applied index
 *   split       on a left-out node: the fields of struct split, for `raftctl doctor`
 *
 * A missing or damaged file reads as all 0. */
#ifndef RFS_DATADIR_SPLIT_FILES_H
#define RFS_DATADIR_SPLIT_FILES_H

#include "../entry/split.h"
#include "../wire/codec.h"

/* Also deletes the file "split", because the node's data is now that of the cluster. */
int split_files_write_recovery(const char *dir, const struct wire_recovery *r, struct rfs_err *err);
struct wire_recovery split_files_read_recovery(const char *dir);

int split_files_write(const char *dir, const struct split *s, struct rfs_err *err);
struct split split_files_read(const char *dir);

#endif
