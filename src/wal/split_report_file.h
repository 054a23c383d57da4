/* The file in which a node keeps its own report about a split: the encoded report, and its CRC32C. */
#ifndef RFS_WAL_SPLIT_REPORT_FILE_H
#define RFS_WAL_SPLIT_REPORT_FILE_H

#include "../roster/split_report.h"
#include "file.h"

#define SPLIT_REPORT_FILE "split-report"

/* `r` is all 0 if the file is missing or damaged. The node then learns of the split again. */
void split_report_read(const struct file_ops *f, const char *dir, struct split_report *r);
/* Write the file, unless it would equal `written`, which has its contents afterwards. Blocks. */
int split_report_write(const struct file_ops *f, const char *dir, const struct split_report *r,
                       struct buf *written, struct rfs_err *err);

#endif
