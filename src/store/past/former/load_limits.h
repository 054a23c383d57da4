/* Compares the loads (loads.h) with the limit of bytes. This reads no records. */
#ifndef RFS_STORE_PAST_LOAD_LIMITS_H
#define RFS_STORE_PAST_LOAD_LIMITS_H

#include "../../records/state.h"

#define LOAD_SMALL_PART 16u /* a load below this part of the limit displaces old points at once */

bool store_time_is_within(uint64_t then_ns, uint64_t span_ns, uint64_t now_ns);
/* Whether the load has needed most of the limit. A higher limit gives it a new chance. */
bool store_load_is_large(const struct store *s, const struct record_load *l);
/* Whether the contents of its removed files may still arrive. */
bool store_load_is_recent(const struct record_load *l, uint64_t now_ns);
/* The place of the newest large load that has contents; RECORD_LOADS: none. */
size_t store_loads_find_sheddable(const struct store *s);

/* The bytes that must not stop new points: store_past_spared_bytes(), and those that can be shed. */
uint64_t store_loads_excused_bytes(const struct store *s);
/* Set st->lost_ns and st->lost_bytes. */
void store_loads_report(const struct store *s, struct past_status *st);

#endif
