/* The records in which a store saves its ancestry: docs/internals/store-format.md. */
#ifndef RFS_STORE_RECORDS_ANCESTRY_RECORD_H
#define RFS_STORE_RECORDS_ANCESTRY_RECORD_H

#include "../ancestry.h"
#include "state.h"

#define RECORD_ANCESTRY_GROUP 1u /* the first number in the keys of these Z records */

/* Append the ancestors in record number `part` to `a`. Returns NULL, or what is wrong with the record. */
const char *record_get_ancestors(struct engine_bytes v, uint64_t part, struct ancestry *a);

int store_ancestry_load(struct store *s, struct ancestry *a);
/* Commit the records that have changed. No batch may be open. */
void store_ancestry_save(struct store *s, struct ancestry *a);

#endif
