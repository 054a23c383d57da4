/* Lets `raftctl undo` see through its own earlier runs. Functions that return an int return an exit code, and
 * have printed the error. */
#ifndef RFS_RAFTCTL_PAST_OWN_UNDOS_H
#define RFS_RAFTCTL_PAST_OWN_UNDOS_H

#include "found.h"

/* Find what undos have done since to the names of a job. `out` gets their lines, in which `from` is a
 * point before the job. The lines are sorted by strcmp(), and the last undo of a name is last. */
int past_find_undos_of_job(struct ctl *ctl, const struct past_found *job, struct past_found *out);

/* While a large undo runs, a snapshot has the number of the command that it takes back, and
 * identifies the undo itself. Only the undo of an admin leaves this mark. */
void past_mark_unfinished(struct ctl *ctl, uint64_t number);
/* Remove the marks of all undos of this command, or only that of this process. */
void past_unmark_unfinished(struct ctl *ctl, uint64_t number, bool only_own);
/* The number that an undo with changes at or below `key` has not finished taking back; 0: there is none.
 * *is_newest: no other command has changed them since. */
uint64_t past_find_unfinished(struct ctl *ctl, const char *key, bool *is_newest);

#endif
