/* The part of 'raftctl export' that 'raftctl extract' uses too. */
#ifndef RFS_RAFTCTL_DELEGATED_RUN_EXPORT_H
#define RFS_RAFTCTL_DELEGATED_RUN_EXPORT_H

struct ctl;

/* Copy the files of the cluster's directory `key` to the local directory or tar file `path`, and print the result.
 * Unless `only` is NULL, just the file with that name is copied. Returns an exit code. */
int export_files(struct ctl *ctl, const char *path, const char *key, const char *only);

#endif
