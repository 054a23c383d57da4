/* When the history is too large, the heaviest authors lose their versions first (docs/internals/past.md,
 * "Dropping").
 *
 * The leader adds up the images and points of each author and job, in small steps. It then takes from one
 * *group* after the other: the large jobs of the heaviest author, the rest of that author, and so on. */
#ifndef RFS_REPLICA_SHARES_H
#define RFS_REPLICA_SHARES_H

#include "../../store/past.h"

/* The arguments of a PAST_DROP. */
struct drop_order {
	struct buf points, images;
	uint64_t lost_ns, lost_bytes;
};

struct fs_op drop_order_to_op(const struct drop_order *order); /* borrows from `order` */
void drop_order_free(struct drop_order *order);

enum shares_outcome {
	SHARES_CHOSEN,    /* the order has something to do */
	SHARES_SEARCHING, /* call again soon */
	SHARES_EXCUSED,   /* the excess is what the heaviest cannot give up: names and attributes */
	SHARES_UNOWNED,   /* only the oldest points can go */
};

struct shares;

struct shares *shares_new(void);
void shares_free(struct shares *sh);
/* Call this while the history has more than `bytes_max` or PAST_POINTS_MAX, and no point is being dropped. */
enum shares_outcome shares_choose(struct shares *sh, struct store *s, uint64_t bytes_max,
                                  struct drop_order *order);

#endif
