/* See pool.h. */
#include "pool.h"

#include "../../src/model/past.h"

#define OWN_BYTES (16u << 10)
#define SHRUNK_BYTES                                                                               \
	(528u << 10) /* so little is free that a sixteenth is less than the history's limit */
#define SHRUNK_US 1500000u

/* A node can know the size of its pool only if it has once seen it. */
static bool is_shrunk(const struct sim_node *v)
{
	return v->sim->plan.shrinks != 0 && v->sim->now_us / SHRUNK_US % 3 != 0 &&
	       memfs_exists(v->disk, "/node/disk-size");
}

/* As on ZFS, the size is the node's own data plus the free space. */
void pool_measure_disk(const struct sim_node *v, uint64_t *total_bytes, uint64_t *free_bytes)
{
	*free_bytes = v->full ? 0 : is_shrunk(v) ? SHRUNK_BYTES : SIM_SMALL_DISK_BYTES - OWN_BYTES;
	*total_bytes = *free_bytes + OWN_BYTES;
	if (is_shrunk(v))
		sim_note_fault(v->sim, &v->sim->plan.shrinks);
	v->sim->totals.shrunk_disks += *total_bytes < SIM_SMALL_DISK_BYTES;
}
