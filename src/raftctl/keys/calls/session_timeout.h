/* The option --session-timeout. */
#ifndef RFS_RAFTCTL_KEYS_SESSION_TIMEOUT_H
#define RFS_RAFTCTL_KEYS_SESSION_TIMEOUT_H

#include "../../core/ctl.h"

#define SESSION_TIMEOUT_MS_MAX 3600000u

/* Set the client's session timeout from --session-timeout, if that is given. Returns 0, or an exit code after printing
 * an error. */
[[nodiscard]] int session_timeout_take(struct ctl *ctl);

#endif
