/* Lingering files: files without a name that are kept for a while before they are freed. */
#ifndef RFS_STORE_LIFETIME_LINGER_H
#define RFS_STORE_LIFETIME_LINGER_H

#include "../records/state.h"

struct store_linger_queue {
	struct store_lingering *files; /* the oldest is first */
	struct store_lingering *by_ino;
	uint64_t n, bytes;
};

/* Call this when the inode `n` has no name, and no session needs it. It becomes a lingering
 * file: it is freed later, as programs may use it. `n` must not be a directory. */
void store_linger(struct store *s, struct store_inode *n);
/* Whether the oldest lingering file must be freed at the time `now_ns`, because it has lingered for
 * `age_ns` nanoseconds, or because there are too many lingering files. */
bool store_linger_is_due(const struct store *s, int64_t now_ns, uint64_t age_ns);
/* Free up to `most` lingering files that are older than `age_ns`, or any if there are too many. */
void store_linger_trim(struct store *s, uint64_t age_ns, unsigned most);
void store_linger_free(struct store *s, uint64_t ino); /* does nothing unless `ino` lingers */
/* The number of files that have lingered since the log entry `upto`, or longer. */
uint64_t store_linger_count(const struct store *s, uint64_t upto);
/* Shorten the list of lingering files in memory to its `n` oldest files, to undo a trial run of a
 * transaction or to free the list. */
void store_linger_undo(struct store *s, uint64_t n);
store_record_fn store_linger_load;

#endif
