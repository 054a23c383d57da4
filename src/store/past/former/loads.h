/* Counts the images that each job causes, so that a job that needs most of the history loses its own
 * contents, and other jobs lose nothing. */
#ifndef RFS_STORE_PAST_LOADS_H
#define RFS_STORE_PAST_LOADS_H

#include "../../records/notes.h"
#include "../images.h"

/* Call this once for each visible change, before its images are saved. */
void store_loads_note_change(struct store *s, const struct fs_op *op);
/* The load that has caused the change of a noted record; NULL: not known. This reads records. */
struct record_load *store_loads_find(struct store *s, const struct store_note *note);
/* Make a new image part of a load, before it is added. */
void store_loads_assign(struct store *s, struct record_load *l, struct past_subject of,
                        struct record_image *image);
/* Remove some contents from the images of a large load, if store_past_must_shed(). */
void store_loads_shed(struct store *s);

#endif
