/* Ends raftctl with the signal that has interrupted a command. */
#ifndef RFS_RAFTCTL_CORE_DIE_H
#define RFS_RAFTCTL_CORE_DIE_H

#include <signal.h>
#include "../../process/runner/runner.h"
#include "ctl.h"

/* Like runner_die_of(), but an interactive `raftctl shell` survives SIGINT and SIGQUIT. */
static inline void ctl_die_of(struct ctl *ctl, int signum)
{
	const bool is_interactive = ctl->shell != NULL && !ctl->reads_script;

	if (!is_interactive || (signum != SIGINT && signum != SIGQUIT))
		runner_die_of(ctl->connection, signum);
}

#endif
