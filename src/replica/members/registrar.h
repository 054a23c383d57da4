/* The *registrar* is the part of the leader that changes the *roster*, the list of the hosts that may connect. It
 * proposes one new roster at a time. Without being asked, it keeps the roster consistent with the members of the
 * cluster. It also replaces the certificate authority if that expires soon, if its key is lost, or if a removed node
 * knows its key. */
#ifndef RFS_REPLICA_REGISTRAR_H
#define RFS_REPLICA_REGISTRAR_H

#include "../requests/changes.h"
#include "members.h"
#include "trust.h"

struct registrar;

struct registrar *registrar_new(struct core *core, struct changes *changes, struct members *members,
                                struct trust *trust);
void registrar_free(struct registrar *rg); /* `rg` may be NULL */

/* Call this after trust_work(). Returns true if it has proposed a change. The event loop must then begin its next turn
 * immediately, to put the change into the log. */
bool registrar_work(struct registrar *rg);

/* Whether this node leads, the list of permitted hosts (the roster) matches the Raft members, and neither is being
 * changed. Only then may a learner become a voter. Otherwise a pending roster could lock the new voter out. */
bool registrar_is_idle(const struct registrar *rg);
/* Check whether this node can handle a request to change the list of permitted hosts now. Returns RFS_ENOTLEADER if it
 * is not the leader. Returns RFS_EBUSYLIMIT if another change is in progress or due, or if this node does not have the
 * key of the certificate authority. */
[[nodiscard]] int registrar_check_ready(const struct registrar *rg, struct rfs_err *err);
/* Propose `next` as the new list of permitted hosts, with a new version number, and return RFS_EBUSYLIMIT so that the
 * client retries. If `next` has no certificate authority, create one first, which can fail as trust_prepare_authority()
 * does.
 *
 * If `next` equals the applied roster, propose nothing and return 0. Otherwise registrar_check_ready() must have
 * succeeded. */
[[nodiscard]] int registrar_propose_if_changed(struct registrar *rg, struct roster *next,
                                               struct rfs_err *err);
/* Set `err` to RFS_EBUSYLIMIT, which makes a host retry its request, and return that code. */
[[nodiscard]] int registrar_report_busy(struct rfs_err *err);

#endif
