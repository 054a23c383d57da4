/* Sessions and their stored replies. A lease of etcd's API is a session without a client. */
#ifndef RFS_STORE_SESSIONS_SESSION_H
#define RFS_STORE_SESSIONS_SESSION_H

#include "../access.h"
#include "../records/state.h"

struct store_sessions {
	struct store_session *by_id;     /* the open sessions */
	struct store_session *suspended; /* by id */
	struct store_session *by_lease;  /* the leases of etcd's API, by the id of the lease */
};

/* Says where the reply to the current command will be stored: in a slot of the client's session. If the client repeats
 * the command, it gets this reply. */
struct store_entry_ticket {
	struct store_session *session; /* NULL if the command belongs to no session */
	uint32_t slot;
	/* The client no longer needs the stored replies to commands with lower sequence numbers than this. */
	uint64_t lowest;
};

/* Call this before a command is executed, to detect a repeated command or an ended session. If it returns 1, execute
 * the command, and then call store_session_leave(), which stores the reply. Otherwise do not execute the command: the
 * return value is its result code, and *res is its reply. */
[[nodiscard]] int store_session_enter(struct store *s, const struct store_cmd *cmd,
                                      struct fs_result *res, struct store_entry_ticket *t);
void store_session_leave(struct store *s, const struct store_cmd *cmd, const struct fs_result *res,
                         const struct store_entry_ticket *t);

/* The certificate that sent the current command. The command's session must belong to this certificate. */
struct fs_caller store_session_user(const struct store *s);

/* Returns the record of an open session, or NULL if there is none. Call store_session_save() after changing it. */
struct record_session *store_session_record(struct store *s, uint64_t id);
void store_session_save(struct store *s, uint64_t id, const struct record_session *r);

void store_session_add(struct store *s, uint64_t id, const struct record_session *r);
/* Remove an open or suspended session with its stored replies. It must hold no locks, and keep no unlinked files open. */
void store_session_remove(struct store *s, uint64_t id);

/* Suspend an open session. It then makes no new change, but still returns its stored replies. */
void store_session_suspend(struct store *s, uint64_t id);
/* Like store_session_record(), for a suspended session. */
struct record_session *store_session_suspended(struct store *s, uint64_t id);
bool store_session_exists(const struct store *s, uint64_t id); /* open or suspended */

/* The id of the lease that etcd's API shows for the keys that this session owns; 0 for session 0. */
uint64_t store_lease_of(struct store *s, uint64_t session);
size_t store_leases_count(const struct store *s);
/* Append the id of each lease that the caller may see to `out` with buf_put_u64(), in any order. */
void store_leases_list(const struct store *s, struct buf *out);

store_record_fn store_session_load, store_reply_load;
void store_session_free_all(struct store *s);

/* Erase the data, which may include old values of keys, from up to `most` stored replies. Begins at the cursor `next`.
 * Returns 1 if no replies are left. Otherwise returns 0, and `next` is where to continue. */
[[nodiscard]] int store_replies_scrub(struct store *s, struct past_cursor *next, uint64_t most);
/* Find the session behind the etcd lease that `op` (FS_OP_ETCD_LEASE or FS_OP_ETCD_KEEP_ALIVE) refers to. Returns 0 if
 * there is none. */
uint64_t store_session_of_lease_read(const struct store *s, const struct fs_op *op);

#endif
