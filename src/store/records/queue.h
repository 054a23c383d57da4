/* Queues of work, which are kept as records. */
#ifndef RFS_STORE_RECORDS_QUEUE_H
#define RFS_STORE_RECORDS_QUEUE_H

#include "state.h"

/* A queue of work that many commands do in small steps. Each item is a record. The keys of these
 * records have the same kind and the same first number, and the record with the lowest second
 * number is processed first. */
struct store_queue {
	enum record_kind kind;
	uint64_t first;
	uint64_t n;
	uint64_t lowest; /* the search for the first record begins at this second number */
};

/* Count a record that was just added to a queue of work. `number`: the second number in its key. */
void store_queue_add(struct store_queue *q, uint64_t number);
/* Get the second number in the key of the first record in a queue of work, which is not empty. */
int store_queue_first(struct store *s, struct store_queue *q, uint64_t *number);
int store_queue_load(struct store *s, struct store_queue *q, enum record_kind kind, uint64_t first);

#endif
