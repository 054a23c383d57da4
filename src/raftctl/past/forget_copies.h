/* Finds the copies that tools make while they write a file. */
#ifndef RFS_RAFTCTL_PAST_FORGET_COPIES_H
#define RFS_RAFTCTL_PAST_FORGET_COPIES_H

#include "forget_state.h"

/* Set f->copies, f->copy_names and f->suspects from the other members. */
int forget_find_copies(struct forget *f);

#endif
