/* The load of the runs with `maps`. Some hosts open one database as LMDB does: they lock a file, map it, and
 * then rely on shared memory. No two of them may get so far at once. */
#ifndef RFS_SIM_MAPPERS_H
#define RFS_SIM_MAPPERS_H

#include "host.h"

void mappers_start(struct sim *s);
void mappers_end(struct sim *s); /* when the faults end */
void mappers_free(struct sim *s);

#endif
