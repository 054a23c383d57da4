/* The *registrar* is the part of the leader that changes the roster. It proposes one new roster at a time. Without
 * being asked, it keeps the roster consistent with the members of the cluster. It also replaces the certificate
 * authority if that expires soon, if its key is lost, or if a removed node knows its key. */
#ifndef RFS_REPLICA_REGISTRAR_H
#define RFS_REPLICA_REGISTRAR_H

#include "../requests/changes.h"
#include "members.h"
#include "trust.h"

struct registrar;

struct registrar *registrar_new(struct core *core, struct changes *changes, struct members *members,
                                struct trust *trust);
void registrar_free(struct registrar *rg); /* `rg` may be NULL */

/* Call this after trust_work(). Returns true if it has proposed something: then the next turn must
 * begin at once. */
bool registrar_work(struct registrar *rg);

/* Whether this node leads, the roster agrees with the members, and neither is being changed. Only
 * then may a learner become a voter: otherwise the roster might lock the new voter out. */
bool registrar_is_idle(const struct registrar *rg);
/* Whether this node may change the roster on request now. Errors: RFS_ENOTLEADER; RFS_EBUSYLIMIT:
 * a change is in progress or due, or this node lacks the authority's key. */
int registrar_check_ready(const struct registrar *rg, struct rfs_err *err);
/* Returns 0 if `next` equals the applied roster. Otherwise gives `next` a new version, and an authority if it has
 * none, proposes it, and returns RFS_EBUSYLIMIT. Call registrar_check_ready() before. Further errors: those of
 * trust_prepare_authority(). */
int registrar_propose_if_changed(struct registrar *rg, struct roster *next, struct rfs_err *err);
/* Set `err` to the RFS_EBUSYLIMIT after which a host repeats its request, and return that. */
int registrar_report_busy(struct rfs_err *err);

#endif
