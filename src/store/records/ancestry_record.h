/* Saves and loads a store's ancestry, the list of its earlier states (../ancestry.h). docs/internals/store-format.md
 * describes the records. */
#ifndef RFS_STORE_RECORDS_ANCESTRY_RECORD_H
#define RFS_STORE_RECORDS_ANCESTRY_RECORD_H

#include "../ancestry.h"
#include "state.h"

/* The store's ancestry (../ancestry.h) is divided into parts, numbered from 0. Part N is stored in the record with the
 * key (RECORD_HISTORY, RECORD_ANCESTRY_GROUP, N). */
#define RECORD_ANCESTRY_GROUP 1u

/* The list of earlier states is stored in numbered records. Decode `v`, the value of record number `part`, and append
 * its states to `a`. Returns NULL, or a text that says what is wrong with the record. */
const char *record_get_ancestors(struct engine_bytes v, uint64_t part, struct ancestry *a);

[[nodiscard]] int store_ancestry_load(struct store *s, struct ancestry *a);
/* Write and commit the ancestry records that changed since the last save. The engine must have no uncommitted
 * changes. */
void store_ancestry_save(struct store *s, struct ancestry *a);

#endif
