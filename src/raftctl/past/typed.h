/* Tells a command that a person has typed from one in a script, which has only inherited the person's terminal. */
#ifndef RFS_RAFTCTL_PAST_TYPED_H
#define RFS_RAFTCTL_PAST_TYPED_H

#include "../core/ctl.h"

/* Standard input must be a terminal. */
bool ctl_is_typed(const struct ctl *ctl);

#endif
