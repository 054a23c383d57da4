/* Disks like those of ZFS and Btrfs. They copy on write, have snapshots, and share a pool with neighbours.
 *
 * These properties hold there, besides all others:
 *   - A full disk neither ends a node (node.c), nor keeps one with a log from starting (boot.c).
 *   - A node that starts without room calls nothing durable that a power cut can still take (watch_log.c).
 *   - A disk that shrinks, but keeps room, costs the history no point (watch_points.c).
 *   - Soon after a neighbour frees the disk, the node no longer reports it as full (pool_check_turn()). */
#ifndef RFS_SIM_POOL_H
#define RFS_SIM_POOL_H

#include "node.h"

/* With the setting `pool`, neighbours often take all of the space. With `shrinks`, they often take most of it, but leave
 * more than the reserve. */
static inline bool pool_is_used(const struct sim_plan *p)
{
	return p->pool + p->shrinks != 0;
}

void pool_measure_disk(const struct sim_node *v, uint64_t *total_bytes, uint64_t *free_bytes);
/* Whether the unflushed part of the history may take all the space that a pool has above the reserve. */
bool pool_may_be_filled_by_history(const struct sim *s);
void pool_check_turn(struct sim_node *v);

#endif
