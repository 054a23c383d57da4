/* The file in which a node stores what it knows about a *split*. A split is the state after a takeover or recovery,
 * while other nodes may still serve the old data. The file contains an encoded struct split_report, and its CRC32C. */
#ifndef RFS_WAL_SPLIT_REPORT_FILE_H
#define RFS_WAL_SPLIT_REPORT_FILE_H

#include "../roster/split_report.h"
#include "file.h"

#define SPLIT_REPORT_FILE "split-report"

/* Read SPLIT_REPORT_FILE in `dir` into *r. If the file is missing or damaged, *r is zeroed, so the node knows of no
 * split until it learns of one again. */
void split_report_read(const struct file_ops *f, const char *dir, struct split_report *r);
/* Write *r to SPLIT_REPORT_FILE in `dir`, unless the previous call wrote the same bytes. The caller keeps `written`
 * between calls, and this function stores the written bytes in it. Blocks on disk I/O. */
[[nodiscard]] int split_report_write(const struct file_ops *f, const char *dir,
                                     const struct split_report *r, struct buf *written,
                                     struct rfs_err *err);

#endif
