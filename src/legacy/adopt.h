/* The operation ADOPT of the first release, which its mount option commit=close used. */
#ifndef RFS_LEGACY_ADOPT_H
#define RFS_LEGACY_ADOPT_H

#include "command.h"

/* Give the bytes of the unnamed file old->ino2 to the file old->ino, and free the former. If the
 * first release refused this, change nothing. */
void adopt_file(struct store *s, const struct old_op *old);

#endif
