/* The steps that export, extract, import and deploy share when they copy files into or out of the cluster. */
#ifndef RFS_RAFTCTL_DELEGATED_COPY_FILES_H
#define RFS_RAFTCTL_DELEGATED_COPY_FILES_H

struct copying;

/* Prepare `x` for copying the cluster's directory `key`, call `copy`, and clean up. `copy` may change the working
 * directory, which is restored afterwards. Returns an exit code. */
int copy_files(struct copying *x, const char *key, int (*copy)(struct copying *));
/* Print how many files and bytes were copied, as text or as JSON. */
void copy_print_counts(const struct copying *x);

#endif
