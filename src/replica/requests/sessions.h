/* Ends the sessions of silent clients. Only the leader knows when it last heard from each client,
 * so the leader proposes an entry that ends the session on all nodes. A new leader does not know
 * this time, and first waits for a full timeout.
 *
 * The leader proposes that entry only after a quorum has confirmed its term again. A deposed leader could otherwise
 * append it while its successor renews the session, and commit it after a further election.
 *
 * That entry only suspends the session of a client. suspensions.h decides
 * when the session really ends. */
#ifndef RFS_REPLICA_SESSIONS_H
#define RFS_REPLICA_SESSIONS_H

#include "changes.h"

struct sessions;

struct sessions *sessions_new(struct core *core, struct changes *changes);
void sessions_free(struct sessions *ss);

/* This node has become leader: the timeouts of all sessions begin again. */
void sessions_begin(struct sessions *ss);
/* Record that the client of session `id` has sent something: its timeout begins again. */
void sessions_heard(struct sessions *ss, uint64_t id);
/* Call this for each applied change. Adds a session that it opened, removes one that it ended. */
void sessions_applied(struct sessions *ss, const struct store_cmd *cmd,
                      const struct fs_result *res);

/* Record the highest sequence number that this leader has proposed for a session. */
void sessions_note_proposed(struct sessions *ss, uint64_t id, uint64_t seq);
uint64_t sessions_last_proposed(const struct sessions *ss, uint64_t id); /* 0: none */

/* Call this regularly. Returns whether a session has been silent for too long. The caller must then request a read
 * round, and pass its number to sessions_expire_after(). */
bool sessions_find_silent(struct sessions *ss);
void sessions_expire_after(struct sessions *ss, uint64_t round);
/* Propose the end of the silent sessions once their round is confirmed. Call this in every turn. */
void sessions_expire(struct sessions *ss, uint64_t confirmed_round);
bool sessions_can_expire(const struct sessions *ss, uint64_t confirmed_round);
/* See replica_note_waiting_clients(). */
void sessions_note_waiting_clients(struct sessions *ss);

/* Propose the removal of files whose time to live has passed. Call this in every turn. */
void sessions_expire_files(struct sessions *ss);

/* If `op` asks how long an etcd lease has left, put that time into `res`. If it lists the leases, a leader sorts them
 * by that time, and `res` borrows the list until the next call. Call this after the read round. */
void sessions_finish_read(struct sessions *ss, const struct fs_op *op, struct fs_result *res);
/* Answer a read with FS_RETURNS_TIME_LEFT after its round, although entries are not applied yet.
 * `data` gets the bytes of the result. Returns false if the answer could depend on these entries, or is an error. */
bool sessions_answer_early(struct sessions *ss, struct fs_caller caller, const struct fs_op *op,
                           struct buf *data, struct fs_result *res);

#endif
