/* What the leader must know about the jobs that fill the history before FS_VERSION_0_4
 * (older/loads.c). `now_ns` is on the cluster's steady clock. Thread: the store's owner. */
#ifndef RFS_STORE_LARGE_JOBS_H
#define RFS_STORE_LARGE_JOBS_H

#include "store.h"

/* Whether the history is too large, and a PAST_DROP would remove contents of the job that has caused it. */
bool store_past_must_shed(const struct store *s, uint64_t now_ns);
/* The history may exceed its limit by so many bytes before points are dropped. */
uint64_t store_past_spared_bytes(const struct store *s, uint64_t now_ns);

#endif
