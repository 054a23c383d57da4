/* Makes room in the history: drops points in small steps, or removes only the contents from images. */
#ifndef RFS_STORE_PAST_DROP_H
#define RFS_STORE_PAST_DROP_H

#include "images.h"

/* Make a point unreadable. Its images stay until store_past_drop_some() has reached them. */
void store_point_drop(struct store *s, struct record_point *p);
void store_past_drop_some(struct store *s);

/* The bytes of an image that stay without its contents. */
size_t store_image_bare_bytes(struct past_subject of, const struct record_image *image);
/* Remove the contents of an image, unless a snapshot needs them. Returns whether it has lost any. The
 * caller saves the point. */
bool store_image_empty(struct store *s, struct past_subject of, struct record_point *point);
/* The same for the image that a PAST_DROP names, if it still exists. */
void store_image_empty_listed(struct store *s, struct past_cursor at);

#endif
