/* Drops points in small steps. */
#ifndef RFS_STORE_PAST_DROP_H
#define RFS_STORE_PAST_DROP_H

#include "points.h"

/* Make a point unreadable. Its images stay until store_past_drop_some() has reached them. */
void store_point_drop(struct store *s, struct record_point *p);
void store_past_drop_some(struct store *s);

#endif
