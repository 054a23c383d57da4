/* The command 'raftctl lock run'. */
#ifndef RFS_RAFTCTL_KEYS_LOCK_RUN_H
#define RFS_RAFTCTL_KEYS_LOCK_RUN_H

struct ctl;

[[nodiscard]] int lock_run_program(struct ctl *ctl); /* returns the exit code */

#endif
