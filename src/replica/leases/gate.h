/* Decides when the leader may propose a change: only after every mount has dropped the objects that
 * the change touches. From the first attempt until the change is applied, these objects are pinned,
 * and the leader does not grant them.
 *
 * A change that waits does not delay changes of other objects. Changes of the same objects, and
 * changes that one session makes to one file, keep their order. */
#ifndef RFS_REPLICA_GATE_H
#define RFS_REPLICA_GATE_H

#include "../../store/footprint.h"
#include "leases.h"

struct gate;

/* The state of one change, from the first attempt to propose it until gate_release(). The caller
 * zeroes the struct and sets `session`. */
struct gate_ticket {
	uint64_t session; /* the session that makes the change; 0: none */
	struct footprint footprint;
	bool admitted;
	/* The change waits for revocations, and no other change can alter its footprint any more. */
	bool awaits_only_mounts;
	bool unexamined; /* no mount had a lease, so the affected objects were not computed */
};

struct gate *gate_new(struct core *core, struct leases *leases, struct keepers *keepers);
void gate_free(struct gate *g); /* after all tickets were released */

/* Returns true if the change may be proposed. The caller must propose admitted changes in the
 * order of admission. false: the change must wait; the function sends the necessary revocations. */
bool gate_admit(struct gate *g, struct gate_ticket *t, const struct fs_op *op);
/* Whether a waiting change may be able to continue. If so, call gate_begin_pass(), and then
 * gate_admit() again for all waiting changes, in the order of their arrival. */
bool gate_has_news(struct gate *g);
void gate_begin_pass(struct gate *g);
bool gate_is_open(const struct gate *g); /* whether the leases of earlier leaders have ended */
void gate_close(struct gate *g);         /* this node no longer leads */
/* The change is applied, or this leader will never apply it. The caller frees the footprint. */
void gate_release(struct gate *g, struct gate_ticket *t);

/* Whether a change that is not applied yet may touch the object. */
bool gate_is_pinned(const struct gate *g, uint64_t object);
/* Whether another session has changed the object lately. Caching it would then delay that session's
 * next change, and gain little. */
bool gate_is_contended(const struct gate *g, uint64_t object, uint64_t session);
/* Let the object count as contended for all sessions, as if it had just been changed. */
void gate_note_contention(struct gate *g, uint64_t object);
/* Whether a change that ends the session is waiting or proposed. */
bool gate_session_is_ending(const struct gate *g, uint64_t session);

#endif
