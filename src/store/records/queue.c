/* Queues of work. Only the number of items and a starting point are in memory. */
#include "queue.h"

void store_queue_add(struct store_queue *q, uint64_t number)
{
	q->n++;
	if (number < q->lowest)
		q->lowest = number;
}

int store_queue_first(struct store *s, struct store_queue *q, uint64_t *number)
{
	struct store_walk w;
	int rc;

	store_walk_range(s, &w, q->kind, q->first, q->lowest);
	rc = store_walk_next(s, &w);
	store_walk_close(&w);
	if (rc == 0)
		return store_fail(s, RFS_ECORRUPT, "the store lacks a record of kind %c", q->kind);
	*number = q->lowest = rc > 0 ? w.key.second : 0;
	return rc < 0 ? rc : 0;
}

static const char *count_queued(struct store *s, const struct store_walk *w, void *ctx)
{
	(void)s;
	(void)w;
	((struct store_queue *)ctx)->n++;
	return NULL;
}

int store_queue_load(struct store *s, struct store_queue *q, enum record_kind kind, uint64_t first)
{
	struct record_key prefix = record_prefix_of(kind, first);

	*q = (struct store_queue){.kind = kind, .first = first};
	return store_each_record(s, &prefix, count_queued, q);
}
