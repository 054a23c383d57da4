/* The file "left-out" lists the voters that the last `raftctl recover` has removed, as lines "ID
 * HOST:PORT". The line of a witness ends with " witness".
 *
 * No node contacts these voters any more. `raftctl doctor` needs their addresses to detect that one of
 * them still runs, as a second cluster. */
#ifndef RFS_DATADIR_LEFT_OUT_H
#define RFS_DATADIR_LEFT_OUT_H

#include "../config/config.h"

struct left_out {
	struct config_node nodes[CONFIG_NODES_MAX];
	size_t n;
};

[[nodiscard]] int left_out_write(const char *dir, const struct left_out *list, struct rfs_err *err);
/* The list is empty if the file cannot be read. Damaged lines are skipped. */
void left_out_read(const char *dir, struct left_out *list);

#endif
