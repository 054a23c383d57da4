/* The option of `raftctl export` that `raftctl extract` has, too. */
#ifndef RFS_RAFTCTL_DATA_CMD_EXPORT_H
#define RFS_RAFTCTL_DATA_CMD_EXPORT_H

// clang-format off
#define EXPORT_OPTION_PRIVILEGES \
	{"privileges", NULL, "also copy set-user-ID/set-group-ID bits, capabilities and devices"}
// clang-format on

#endif
