/* With -o read=available: decides what a read returns while there is no quorum. The source of such reads, the local node
 * or the saved copy, can lag behind this mount. But a program must never get a file in an older state than this mount
 * has read or written, because it may compute its next write from it. So if the source is too old:
 *   - names and attributes come from the states that the mount has seen (seen_files.h);
 *   - contents come from the cache that the mount had before the outage;
 *   - otherwise the read waits for the quorum, like a change.
 * Under a lock, a state must also be at least as new as the lock. If the lock must be checked (FS_F_FENCED), only the local
 * node can answer, because neither the saved copy nor the cache knows the locks. These functions send no requests. */
#ifndef RFS_FUSE_STALE_READS_H
#define RFS_FUSE_STALE_READS_H

#include "../state/mount_state.h"

/* `res` is the source's answer to the read `r`. Replace it by a newer one if necessary; its data is then borrowed until
 * the next use of the client. Returns false if `r` must wait for the quorum. */
bool stale_reads_answer(const struct request *r, struct fs_result *res);

/* Whether the mount's memory has an answer to the read `r`, in case that the source gives none. */
bool stale_reads_has_own_answer(const struct request *r);

/* Call this with the result of each request, stale or not, before its inode numbers are converted. */
void stale_reads_note_end(const struct request *r, const struct fs_result *res);

#endif
