/* The rules with which the store itself has chosen the points, up to protocol version 4. Only log entries
 * of those versions reach this folder. It must never change what such an entry does.
 *
 *   former.c       changes without a job: the runs of sessions, and the credit of the cluster
 *   jobs.h         changes with a job: three kinds of accounts
 *   loads.h        counts the images of each job, and removes the contents of a large one
 *   load_limits.h  compares those sums with the limit of bytes
 *
 * inodes/pace.c has the rest: how busy an inode is. */
#ifndef RFS_STORE_PAST_FORMER_H
#define RFS_STORE_PAST_FORMER_H

#include "jobs.h"

/* Call this once for each visible change, before its images are saved. */
struct job_points store_former_choose(struct store *s, const struct fs_op *op);
/* Charge the points, and the `bytes` of the entry's images. */
void store_former_charge(struct store *s, const struct job_points *points, uint64_t bytes);

#endif
