/* Reads the next small files of a directory together, so that an export does not wait for each one. */
#ifndef RFS_RAFTCTL_DATA_READ_AHEAD_H
#define RFS_RAFTCTL_DATA_READ_AHEAD_H

#include "../keys/tree_walk.h"
#include "../keys/value.h"

struct read_ahead *read_ahead_new(void);
void read_ahead_free(struct read_ahead *r);
/* Get the current file of a walk. 1: the caller takes `v`, and the file has no extended attributes and no
 * spelling. 0: the caller must read the file itself. Errors: those of ctl_wait() that mean no answer. */
int read_ahead_take(struct read_ahead *r, struct ctl *ctl, const struct tree_walk *w,
                    struct ctl_value *v);

#endif
