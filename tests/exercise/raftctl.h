/* Runs raftctl for what a program cannot do through a mount. Each command must succeed. */
#ifndef RFS_EXERCISE_RAFTCTL_H
#define RFS_EXERCISE_RAFTCTL_H

#include <stdint.h>

/* The usual quota of the test directory. Only writes that are meant to fail with EDQUOT reach it. */
#define QUOTA_BYTES ((int64_t)1 << 30)

/* The path of raftctl, and the test directory's path within raftfs. Both are NULL if that directory is on another file
 * system. */
extern const char *raftctl_program, *raftctl_key;

void raftctl_set_quota(int64_t bytes);
void raftctl_break_lock(int name);

#endif
