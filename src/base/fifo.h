/* Memory for objects that are freed in the order of their allocation. They follow one another in
 * large blocks. With malloc(), a long queue of events would scatter all other small allocations. */
#ifndef RFS_BASE_FIFO_H
#define RFS_BASE_FIFO_H

#include <stddef.h>

/* Initialize it with zeros. It holds no memory while it has no objects. */
struct fifo {
	struct fifo_block *oldest, *newest;
};

void *fifo_alloc(struct fifo *f, size_t size); /* not zeroed; aligned to 8 bytes */
void fifo_free_oldest(struct fifo *f);

#endif
