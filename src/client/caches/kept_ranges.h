/* Grants fcntl(2) locks without asking the leader (docs/internals/leases.md, "Kept byte-range locks").
 *
 * With the *right* to a file's ranges, and within its cache lease, the client grants shared locks at once. For exclusive
 * locks it first takes a *cover* (FS_F_COVER). A *recall* ends all that: the client claims the locks that processes hold,
 * and then releases the cover. It confirms no revocation meanwhile.
 *
 * The locks of one owner on a file are either all in the log, or all in the file's table. */
#ifndef RFS_CLIENT_KEPT_RANGES_H
#define RFS_CLIENT_KEPT_RANGES_H

#include "../links/request.h"
#include "range_table.h"

struct cache;
struct kept_file;

/* What the cache lease allows at this moment. */
struct kept_terms {
	struct cache *cache; /* it has the rights */
	uint64_t now_ms, until_ms;
	uint64_t session;
};

struct kept_ranges {
	struct requests *requests;
	struct kept_file *files;
	uint64_t index;       /* the highest log index in a reply of this session */
	uint64_t n_abandoned; /* requests.n_abandoned at the last check */
	struct buf answer;
};

/* Forget everything, because the session has ended. */
void kept_ranges_clear(struct kept_ranges *k);

/* client_answer_ranges() */
bool kept_ranges_answer(struct kept_ranges *k, const struct kept_terms *t, const struct fs_op *op,
                        const struct client_locker *who, struct fs_result *res);
/* Whether `op` may be sent now. If not, a later turn allows it. */
bool kept_ranges_may_send(struct kept_ranges *k, const struct kept_terms *t,
                          const struct fs_op *op);
/* Whether a writer may have got the file `ino`, although a process here believes that it has a shared lock. */
bool kept_ranges_doubt(const struct kept_ranges *k, const struct kept_terms *t, uint64_t ino);
/* client_put_shared_marks() */
void kept_ranges_put_marks(const struct kept_ranges *k, struct buf *fence);

/* The cache has dropped `object`, which may be OBJECT_ALL. */
void kept_ranges_note_drop(struct kept_ranges *k, const struct kept_terms *t, uint64_t object);
bool kept_ranges_are_recalling(const struct kept_ranges *k);
/* Handle the result of a request for bytes with the owner REQ_CLAIMS_LOCK. */
void kept_ranges_take_result(struct kept_ranges *k, const struct kept_terms *t,
                             const struct fs_op *op, int err);

void kept_ranges_work(struct kept_ranges *k, const struct kept_terms *t);
uint64_t kept_ranges_due_ms(const struct kept_ranges *k,
                            const struct kept_terms *t); /* on the clock of `t` */

/* For a handover: describe the state as a list of LOCK operations. The next client passes each of them to
 * kept_ranges_inherit(), and recalls all files. */
void kept_ranges_save(const struct kept_ranges *k, range_table_fn each, void *ctx);
void kept_ranges_inherit(struct kept_ranges *k, const struct fs_op *lock,
                         const struct store_origin *origin);

#endif
