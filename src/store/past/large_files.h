/* Lets a user's snapshot keep files of any size. Such a snapshot is *whole*.
 *
 * The history saves only the first chunks of a file. Each chunk after PAST_LARGE_BYTES_MAX is *late*. When a late chunk
 * first changes after a whole snapshot, its image is saved at that snapshot, and not at the newest point. These images
 * have their own journal and their own size. So they do not count against the history's limit, and the searches of the
 * history do not read them. */
#ifndef RFS_STORE_PAST_LARGE_FILES_H
#define RFS_STORE_PAST_LARGE_FILES_H

#include "images.h"

/* The newest whole snapshot at or before the log index `index`, or NULL. */
struct record_point *store_whole_snapshot_at(const struct store *s, uint64_t index);
/* Make the point a whole snapshot, or end that. */
void store_point_set_whole(struct store *s, struct record_point *p, bool is_whole);
/* Pass the late images of deleted snapshots to the previous snapshot, or delete them, until *steps reaches the limit for
 * one log entry. Returns whether none is left. */
bool store_late_images_release(struct store *s, uint64_t *steps);

#endif
