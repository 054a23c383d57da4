/* The shared header of the commands that raftfs runs on behalf of raftctl. Each function run_NAME() is in the file
 * run_NAME.c, and returns an exit code. */
#ifndef RFS_RAFTCTL_DELEGATED_RUN_H
#define RFS_RAFTCTL_DELEGATED_RUN_H

struct ctl;

[[nodiscard]] int run_backup(struct ctl *ctl);
[[nodiscard]] int run_backups(struct ctl *ctl);
[[nodiscard]] int run_check(struct ctl *ctl);
[[nodiscard]] int run_deploy(struct ctl *ctl);
[[nodiscard]] int run_drill(struct ctl *ctl);
[[nodiscard]] int run_export(struct ctl *ctl);
[[nodiscard]] int run_extract(struct ctl *ctl);
[[nodiscard]] int run_import(struct ctl *ctl);
[[nodiscard]] int run_init(struct ctl *ctl);
[[nodiscard]] int run_merge(struct ctl *ctl);
[[nodiscard]] int run_recover(struct ctl *ctl);
[[nodiscard]] int run_restore(struct ctl *ctl);

#endif
