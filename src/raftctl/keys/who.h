/* Prints the host, the user and the program that have caused an event or hold a lock. */
#ifndef RFS_RAFTCTL_KEYS_WHO_H
#define RFS_RAFTCTL_KEYS_WHO_H

#include "../core/output.h"

/* The strings of the result are those of the event. */
struct past_stamp who_of_event(const struct wire_event *e);
/* Append `prefix` and "web1 (deploy) rsync", escaped, or nothing if nothing is known. Does nothing
 * unless standard output is a terminal, because scripts count the columns of earlier releases. */
void who_put_on_terminal(struct buf *b, const char *prefix, const struct past_stamp *who);
/* Set the fields author, uid, user and program, as far as they are known. */
void who_set_json(json_t *o, const struct past_stamp *who);

#endif
