/* With -o ro,read=available: decides what a read returns while there is no quorum. The source of such reads, the local
 * node or the saved copy, can lag behind this mount. But a program must not get a file in an older state than it has
 * read before, or a revoked key would be valid again. So if the source is too old:
 *   - names and attributes come from the states that the mount has seen (seen_files.h);
 *   - contents come from the cache that the mount had before the outage;
 *   - otherwise the read fails.
 * Under a lock, a state must also be at least as new as the lock. If the lock must be checked (FS_F_FENCED), only the local
 * node can answer, because neither the saved copy nor the cache knows the locks. These functions send no requests. */
#ifndef RFS_FUSE_STALE_READS_H
#define RFS_FUSE_STALE_READS_H

#include "../state/mount_state.h"

/* Where `r` belongs now. */
enum available_route stale_reads_route(const struct request *r);
/* How long the stale read `r` may wait for its source. */
uint64_t stale_reads_timeout_ms(const struct request *r);

/* `res` is the source's answer to the read `r`, or RFS_ENOQUORUM. Returns what the caller gets, whose data is borrowed
 * until the next use of the client. */
struct fs_result stale_reads_answer(const struct request *r, const struct fs_result *res);
/* Whether the mount's memory has an answer to the read `r`, in case that the source gives none. */
bool stale_reads_has_own_answer(const struct request *r);

/* Call this with the result of each request, stale or not, before its inode numbers are converted. */
void stale_reads_note_end(const struct request *r, const struct fs_result *res);

#endif
