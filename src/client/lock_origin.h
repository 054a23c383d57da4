/* A mount can grant a lock by itself, and the client enters it into the log later (lease.h). */
#ifndef RFS_CLIENT_LOCK_ORIGIN_H
#define RFS_CLIENT_LOCK_ORIGIN_H

#include "../model/source.h"

struct client;

/* Name the user and the program of a lock that client_answer_cached() has just granted. */
void client_set_lock_origin(struct client *c, uint64_t ino, uint32_t uid,
                            const struct change_source *source);

#endif
