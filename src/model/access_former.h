/* Records the access levels that a directory had before it was removed or moved (struct access_former), because they
 * still protect its files in the history. Also compares the access levels of two directories. */
#ifndef RFS_MODEL_ACCESS_FORMER_H
#define RFS_MODEL_ACCESS_FORMER_H

#include "access.h"

#define ACCESS_FORMER_BYTES_MAX (256u << 10)

/* Append a list of the certificates and groups that have access to `dir`, each with its level. */
void access_levels_put(struct buf *b, const struct access_dir *dir);
/* Returns the access level of the certificate `id` according to `levels`, a list from access_levels_put(). Only the
 * grants before the log index `before` count. */
enum access_level access_levels_get(const struct access_table *t, struct fs_str levels, uint64_t id,
                                    uint64_t before);
/* Whether any certificate or group has a higher access level in `dir` than in `levels`, a list from
 * access_levels_put(). */
bool access_exceeds_levels(const struct access_table *t, const struct access_dir *dir,
                           struct fs_str levels);
/* Whether any certificate or group has a higher access level in `dir` than in `other`. */
bool access_exceeds_dir(const struct access_table *t, const struct access_dir *dir,
                        const struct access_dir *other);
/* Whether `dir` is stricter than its ancestor `above`. There are two cases:
 * - A certificate or group has a lower access level in `dir` than in `above`.
 * - `dir`, or a directory between the two, has a rule with the level ACCESS_NONE. That rule would also block
 *   access that is granted in `above` later. */
bool access_closes(const struct access_table *t, const struct access_dir *dir,
                   const struct access_dir *above);

/* Append `f` to an encoded list of former zones. */
void access_former_put(struct buf *list, const struct access_former *f);
/* If the encoded list exceeds ACCESS_FORMER_BYTES_MAX, drop its oldest entries. Afterwards, only admins and nodes may
 * read the history of the directories that these entries described. */
void access_former_trim(struct buf *list);

#endif
