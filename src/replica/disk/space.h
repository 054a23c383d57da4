/* What a node does when its disk fills up.
 *
 * Deleting files needs some disk space too: for entries in the log, for the flush, and for the
 * compaction of the database. So a part of the disk, the reserve, is kept free for changes that add
 * no data. Each node measures its own disk, and informs the others when less than
 * the reserve is free. The leader rejects other changes with ENOSPC unless a quorum has enough
 * space. So a cluster of three still works with one full disk. A leader whose own disk is full
 * transfers the leadership.
 *
 * With the history, deleting a file copies it. So while space is short, the leader marks its commands with
 * store_origin.lacks_room. Only named points then get copies, in small steps.
 *
 * If other programs use up the reserve as well, the log waits for space (see also ballast.h), and
 * the state machine keeps its changes in memory. Reads still work. Writing resumes when there is
 * space. */
#ifndef RFS_REPLICA_SPACE_H
#define RFS_REPLICA_SPACE_H

#include "../requests/sessions.h"
#include "reclaiming.h"

struct space;

/* Replaces sizes of 0 in `opts` by values that fit the disk. */
struct space *space_new(struct core *core, struct changes *changes, const struct sessions *sessions,
                        struct reclaiming *reclaiming, struct replica_opts *opts);
void space_free(struct space *s);

/* How many bytes of the log to keep for followers that are a little behind, and how many more for
 * nodes that are receiving a snapshot. */
uint64_t space_keep_bytes(const struct space *s);
uint64_t space_hold_bytes(const struct space *s);

/* Whether the leader may propose a client's change. Returns 0, RFS_EBUSYLIMIT or -ENOSPC.
 * After -ENOSPC the change has not been made, and this node never makes it (refusals.h).
 * Before a refusal, `expects_room` is asked whether the client should rather send the change again. */
[[nodiscard]] int space_check_change(struct space *s, const struct wire_request *r,
                                     bool (*expects_room)(void *ctx), void *ctx);

/* Add this node's id and room to `r`, and send it to the other members. */
void space_send_report(const struct space *s, struct wire_room r);
void space_send_report_to(const struct space *s, raft_id id, struct wire_room r);
/* Handle another node's report of how much disk space it has. */
void space_receive_room(struct space *s, raft_id from, const struct wire_room *r);
/* Call this for each applied change. After a deletion, disk space can be freed. */
void space_note_applied(struct space *s, const struct fs_op *op);
/* Record whether the log waits for disk space: `space` is wal_done.space. */
void space_note_log(struct space *s, int space);
/* Record whether a probe had room to overwrite its block. A copy-on-write file system or a thin volume can refuse that,
 * although it reports free space. */
void space_note_probe(struct space *s, bool had_room);
/* Record whether a Raft snapshot fits. While it does not, the disk counts as full. */
void space_note_snapshot(struct space *s, bool has_room);

void space_note_flush(struct space *s, bool had_room); /* a flush of the state machine has ended */
/* Whether to flush early, because space is short, and deletions free it only after a flush. */
bool space_wants_flush(const struct space *s);

/* In each turn: measure the disk, inform the other nodes, and free space. */
void space_work(struct space *s);
uint64_t space_wake_ms(const struct space *s);

/* Whether node `id` has recently reported that it has no room for new data. */
bool space_is_full_at(struct space *s, raft_id id);
uint32_t space_room(const struct space *s); /* as in struct wire_room */
void space_get_status(const struct space *s, struct wire_status *st);

/* Whether this node's disk is nearly full, or changes are rejected while that of another voter with data is full. */
bool space_is_needed(struct space *s);
/* Whether full disks make the leader reject changes, and freeing so much data would give a quorum room. */
bool space_can_be_made(struct space *s, uint64_t freed_bytes);
/* Whether a quorum is connected, but cannot store any entry. */
bool space_blocks_the_log(struct space *s);
/* Whether each quorum needs the full witness, on which deleting data frees nothing. */
bool space_waits_for_witness(struct space *s);

/* How many bytes of removed files the leader may free with its next entry.
 *
 * The result is 0 while there are snapshots and less than half of the reserve is free. */
uint64_t space_freeing_bytes_max(const struct space *s);

uint64_t space_reserve_bytes(const struct space *s);
struct disk_level space_level(const struct space *s);
uint64_t space_stable_bytes(const struct space *s); /* the disk's size: see disk_size.h */

#endif
