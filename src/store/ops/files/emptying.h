/* A mount sends the truncation of open(O_TRUNC) later than the program made it: alone (FS_F_DEFERRED), or with the first
 * change (struct fs_emptying). These functions decide what is left to empty by then, because the truncation must not undo
 * what others have done meanwhile. */
#ifndef RFS_STORE_OPS_EMPTYING_H
#define RFS_STORE_OPS_EMPTYING_H

#include "../../records/state.h"

/* What an operation does to a regular file before its own change. */
struct emptying {
	bool happens;
	bool is_overwrite;
	uint64_t
	        size_after; /* so many bytes at the end of the file stay, because they were appended since open(2) */
};

/* `op` is a WRITE, FALLOCATE, COPY or SETATTR of the size of `n`. */
struct emptying store_emptying_of(const struct store *s, const struct fs_op *op,
                                  const struct store_inode *n);
/* Call this after store_value_begin(). It overwrites s->out. */
void store_empty(struct store *s, struct store_inode *n, struct emptying e);

/* Record that the current entry sets the size of `n`. */
void store_note_truncation(const struct store *s, struct store_inode *n);
/* Record that the current entry replaces all contents of `n`. */
void store_note_overwrite(const struct store *s, struct store_inode *n);

#endif
