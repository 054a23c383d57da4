/* Tells a command that a person has typed from one in a script, which has only inherited the person's terminal. */
#ifndef RFS_RAFTCTL_CORE_TYPED_H
#define RFS_RAFTCTL_CORE_TYPED_H

#include "ctl.h"

/* Whether an interactive shell runs this command in the foreground, directly or through a program such as sudo. The
 * shell of raftctl counts too. Standard input must be a terminal. */
bool ctl_is_typed(const struct ctl *ctl);
/* Whether reading from the terminal on standard input would stop raftctl. */
bool ctl_is_in_background(void);
/* Whether raftctl is the foreground job of a shell on its standard input. It is not if the terminal was made for this
 * one command, as by `ssh -t HOST COMMAND` or script(1). */
bool ctl_is_foreground_job(void);

#endif
