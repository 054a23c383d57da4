/* The functions that run the delegated commands. Each returns an exit code. */
#ifndef RFS_RAFTCTL_DELEGATED_RUN_H
#define RFS_RAFTCTL_DELEGATED_RUN_H

struct copying;
struct ctl;

int run_backup(struct ctl *ctl);
int run_backups(struct ctl *ctl);
int run_check(struct ctl *ctl);
int run_deploy(struct ctl *ctl);
int run_export(struct ctl *ctl);
int run_extract(struct ctl *ctl);
int run_import(struct ctl *ctl);
int run_init(struct ctl *ctl);
int run_recover(struct ctl *ctl);
int run_restore(struct ctl *ctl);

/* Prepare `x` for the directory `key`, and call `copy`, which may change the working directory. */
int copy_files(struct copying *x, const char *key, int (*copy)(struct copying *));
/* Copy the files of the directory `key` to the directory or tar file `path`, and print the result.
 * `only`: see struct copying. Returns an exit code. */
int export_files(struct ctl *ctl, const char *path, const char *key, const char *only);

#endif
