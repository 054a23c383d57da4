/* Removes the contents from images, to make room. The names and attributes stay. */
#ifndef RFS_STORE_PAST_CONTENTS_H
#define RFS_STORE_PAST_CONTENTS_H

#include "images.h"

/* The bytes of an image that stay without its contents. */
size_t store_image_bare_bytes(struct past_subject of, const struct record_image *image);
/* Remove the contents of an image, unless a snapshot needs them. Returns whether it has lost any. The
 * caller saves the point. */
bool store_image_empty(struct store *s, struct past_subject of, struct record_point *point);
/* The same for the image that a PAST_DROP names, if it still exists. */
void store_image_empty_listed(struct store *s, struct past_cursor at);

#endif
