/* The part of 'raftctl destroy' that 'raftctl history forget' shares. */
#ifndef RFS_RAFTCTL_PAST_CMD_DESTROY_H
#define RFS_RAFTCTL_PAST_CMD_DESTROY_H

#include "../core/ctl.h"

/* The rows in the options of both commands, which must also have --yes. */
#define CTL_OPTIONS_DESTROY                                                                        \
	{"recursive", NULL, "KEY is a directory: include everything that has ever been in it"},    \
	        {"r", NULL, "the same as --recursive"},                                            \
	{                                                                                          \
		"wait", "SECONDS", "how long the nodes may take to scrub their disks (600)"        \
	}

/* Destroy the old values of the key in operand number `operand`, and with `deletes_key` also the present
 * one. Returns an exit code. */
int ctl_destroy(struct ctl *ctl, size_t operand, bool deletes_key);

#endif
