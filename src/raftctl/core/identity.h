/* The certificate with which raftctl connects, and the messages for operations that the nodes refuse to it. */
#ifndef RFS_RAFTCTL_CORE_IDENTITY_H
#define RFS_RAFTCTL_CORE_IDENTITY_H

#include "ctl.h"

bool ctl_is_limited(const struct ctl *ctl); /* rules apply to it: it is no admin and no node */
bool ctl_is_witness(const struct ctl *ctl); /* it has the certificate of a witness */
/* The functions below need ctl->tls, except ctl_note_result(). */
const char *ctl_cert_name(const struct ctl *ctl); /* valid until the event loop runs */

/* Print that `what` needs a higher role, or a right for `key`. They return CTL_REFUSED. */
int ctl_refuse_role(const struct ctl *ctl, const char *what, enum cert_role needed);
int ctl_refuse_right(const struct ctl *ctl, const char *what, enum access_level needed,
                     const char *key);
/* Set ctl->refusal if the result is one. */
void ctl_note_result(struct ctl *ctl, const struct fs_result *r);
/* Print ctl->refusal, which an operation on `key` has caused. `change`: the command changes `key`, so
 * it needs the right write, even if a read was refused first. Returns CTL_REFUSED. */
int ctl_explain_refusal(const struct ctl *ctl, const char *key, bool change);

#endif
