/* Divides the space of the history fairly among the files and directories (docs/internals/past.md, "Dropping").
 *
 * A *place* is a file or a directory. The root has the whole limit as its share. A directory divides its share equally
 * among the places in it, and what one of them does not use goes to the others.
 *
 * All short-lived names in a directory (those removed within a day) together get a single share. That share is divided
 * among their *sorts*, which are classes by type and lifetime (store/places.h), and then among the names of each sort.
 * So the files of a busy queue cannot push out the history of a new file in the same directory that was removed by
 * mistake. */
#ifndef RFS_REPLICA_SHARES_H
#define RFS_REPLICA_SHARES_H

#include "../../store/places.h"

/* A file or directory that uses more than its share of the history is cut to 1/32 below that share, so that the history
 * need not be measured again right away. */
#define SHARES_SLACK_PART 32u

struct shares;
/* The history that one file or directory uses, without what is below it. It is freed with its struct shares. */
struct share;

struct shares *shares_new(void);
void shares_free(struct shares *all); /* `all` may be NULL */

/* Count an old version of the file or directory `place`. `weight` is how much of the history it uses, normally in
 * bytes. `version` is the index of the history point that holds it, or 0.
 *
 * After the last shares_add(), call shares_divide() once. It divides `limit`, the permitted size of the history, among
 * the files and directories. */
void shares_add(struct shares *all, struct store *s, const struct store_place *place,
                uint64_t weight, uint64_t version);
void shares_divide(struct shares *all, uint64_t limit);

/* Returns how much of the history all files and directories use together. */
uint64_t shares_weight(const struct shares *all);
unsigned shares_depth(const struct shares *all); /* the depth of the deepest file or directory */

/* Find the file or directory `place`. Returns NULL if shares_add() was not called for it. */
struct share *shares_find(struct shares *all, struct store *s, const struct store_place *place);
/* Whether the file or directory `sh`, and each directory above it, use more of the history than their shares. Levels of
 * the tree deeper than `depth` are ignored. */
bool share_is_exceeded(const struct share *sh, unsigned depth);
/* Returns the share of the directory that contains the file `sh`. For a short-lived file, that is the share of its
 * sort. */
uint64_t share_of_parent(const struct share *sh);
uint64_t share_last_version(const struct share *sh);
void share_subtract(struct share *sh, uint64_t weight);

#endif
