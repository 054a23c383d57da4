/* Delete the chunks of removed and truncated files, a few with each log entry. */
#ifndef RFS_STORE_LIFETIME_OLD_CHUNKS_H
#define RFS_STORE_LIFETIME_OLD_CHUNKS_H

#include "../records/state.h"

/* Delete up to `most` file chunks that no file uses any more, but not more than a single command is
 * allowed to delete. */
void store_content_free_some(struct store *s, uint64_t most);
/* Delete up to `most` of the queued chunks that have the content number `content`, and so belong to one file. If none
 * is left, remove the content from the queue. */
void store_content_free_part(struct store *s, uint64_t content, uint64_t most);

#endif
