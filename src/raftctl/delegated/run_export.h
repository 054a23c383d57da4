/* The part of 'raftctl export' that 'raftctl extract' uses too. */
#ifndef RFS_RAFTCTL_DELEGATED_RUN_EXPORT_H
#define RFS_RAFTCTL_DELEGATED_RUN_EXPORT_H

struct ctl;

/* Copy the files of the directory `key` to the directory or tar file `path`, and print the result.
 * `only`: see struct copying. Returns an exit code. */
int export_files(struct ctl *ctl, const char *path, const char *key, const char *only);

#endif
