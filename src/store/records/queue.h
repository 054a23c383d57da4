/* Work queues whose items are stored as records in the database. */
#ifndef RFS_STORE_RECORDS_QUEUE_H
#define RFS_STORE_RECORDS_QUEUE_H

#include "state.h"

/* A queue of work that is done in small steps, by many log entries. Each item is a record. A record's key consists of a
 * kind and two numbers. All items have the same kind and first number, and the one with the lowest second number is
 * processed first. */
struct store_queue {
	enum record_kind kind;
	uint64_t first;
	uint64_t n;
	/* The search for the first item of the queue begins at this number. No item's key has a lower second number. */
	uint64_t lowest;
};

/* Call this after writing the record of a new item of the queue. `number` is the second number in the record's key,
 * which orders the queue. */
void store_queue_add(struct store_queue *q, uint64_t number);
/* Find the first item of the queue, which must not be empty. *number gets the second number in the key of its
 * record. */
[[nodiscard]] int store_queue_first(struct store *s, struct store_queue *q, uint64_t *number);
[[nodiscard]] int store_queue_load(struct store *s, struct store_queue *q, enum record_kind kind,
                                   uint64_t first);

#endif
