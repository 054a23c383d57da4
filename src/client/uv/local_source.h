/* Finds out which user, program and job (a terminal, script or service) on this host makes a change, for struct
 * change_source. These functions are not thread-safe. */
#ifndef RFS_CLIENT_LOCAL_SOURCE_H
#define RFS_CLIENT_LOCAL_SOURCE_H

#include <sys/types.h>
#include "../../model/source.h"

/* Returns the number that identifies the process session (getsid(2)) of thread `tid`, for change_source.job. Mounts and
 * raftctl compute the same number. Returns 0 if there is no such thread. */
uint64_t local_source_job(pid_t tid);
/* Whether a process of `job` with the name `program` runs on this host. */
bool local_source_is_running(uint64_t job, const char *program);

/* Returns the name of a user in /etc/passwd, or "" if there is none or it is too long. A mount would deadlock if it
 * read one of its own files, so this uses no NSS, follows no symbolic link, and reads no file of raftfs. Names are
 * cached for 10 s. */
const char *local_source_user(uid_t uid);

/* Returns the user, program and job that the history records for raftctl's own changes. All changes until
 * local_source_end_command() count as one command. */
const struct change_source *local_source_of_raftctl(void);
void local_source_end_command(void);

#endif
