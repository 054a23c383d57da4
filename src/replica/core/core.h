/* The Raft algorithm, the log and the state machine together. Every part of a replica uses
 * core_step() to send an event to raft_step(). core_step() carries out the effects: it writes the
 * log, sends the messages, and calls on_step() for the rest. The core also has the time, the options
 * and the functions in struct replica_shell. */
#ifndef RFS_REPLICA_CORE_H
#define RFS_REPLICA_CORE_H

#include "../../base/log.h"
#include "../replica.h"

struct core;
struct fiber;

#define CORE_DIR_MAX 4096 /* maximum size of a data directory's path, with its final 0 */

/* Called by core_step() with the effects that the core does not carry out itself: notices, reads
 * and snapshots. `was` is the role before the step. on_step() must not call core_step(). */
typedef void (*core_step_fn)(void *ctx, const struct raft_out *out, enum raft_role was);

/* ---- start and stop ---- */

/* `opts`, and the `store_opts` for store_open(), are borrowed until core_free(). */
struct core *core_new(const struct replica_opts *opts, const struct replica_shell *shell,
                      const struct store_opts *store_opts, core_step_fn on_step, void *ctx);
/* If `store` is NULL, also close the state machine. Otherwise the caller gets it, still open. */
void core_free(struct core *c, struct store **store);

/* Open or create the log. `rec` returns the range of its entries, and the term and vote. */
[[nodiscard]] int core_open_log(struct core *c, struct wal_recovered *rec, struct rfs_err *err);
/* Start the Raft algorithm. The caller sets `applied`, `commit`, `conf` and `conf_index` of
 * `state`; this function takes the other fields from `rec`. */
[[nodiscard]] int core_start(struct core *c, const struct wal_recovered *rec,
                             struct raft_recovered *state, struct rfs_err *err);

/* A core is inactive after core_fail() or core_stop(), and while it is suspended. Then core_step()
 * does nothing, and the node ignores the messages of other nodes and clients. */
bool core_is_inactive(const struct core *c);
/* The first call logs the error, makes the core inactive, and calls replica_shell.failed(). */
void core_fail(struct core *c, const struct rfs_err *err);
void core_stop(struct core *c); /* also closes the log */
void core_suspend(struct core *c, bool suspended);

/* ---- the state machine ---- */

[[nodiscard]] int core_open_store(struct core *c, struct rfs_err *err);
/* At the start: use an empty state machine in place of one that is damaged and of no use. */
[[nodiscard]] int core_open_placeholder(struct core *c, struct rfs_err *err);
/* Replace the state machine by the received snapshot. If the disk has no room and there is still a store,
 * nothing has changed. After other errors, call core_fail(). */
[[nodiscard]] int core_replace_store(struct core *c, struct rfs_err *err);
/* The only way to the state machine. Asserts that no entry is half applied, so never keep the result beyond the
 * present event. Code that also runs in the middle of an entry uses core_outline(). Thread: loop. */
struct store *core_store(const struct core *c);
const struct outline *core_outline(const struct core *c);
raft_index core_applied(const struct core *c);  /* the last applied entry */
/* Call this before each group of entries is applied. */
void core_freeze_outline(struct core *c);
/* Pause `fiber`, which is applying an entry. The state machine is out of reach until the fiber is resumed. */
void core_pause_entry(struct core *c, struct fiber *fiber);
bool core_is_mid_entry(const struct core *c); /* whether an entry is paused */

/* Reading or writing the state machine has failed. After RFS_ECORRUPT it counts as damaged, until
 * core_replace_store(); repair.h says what follows. Other errors go to core_fail(). */
void core_fail_store(struct core *c, const struct rfs_err *err);
const char *core_damage(const struct core *c); /* the error's text; NULL: no damage */

/* Whether no majority has the same state as this node (comparison.h). */
void core_set_diverged(struct core *c, bool is_diverged);
bool core_is_diverged(const struct core *c);

/* While a job or a snapshot reads the state machine, no received snapshot may replace it. */
void core_hold_store(struct core *c);
void core_release_store(struct core *c);
bool core_store_is_held(const struct core *c);

/* ---- time ---- */

void core_set_time(struct core *c, uint64_t mono_ns, uint64_t date_ns);
uint64_t core_now_ms(const struct core *c); /* monotonic */
uint64_t core_now_ns(const struct core *c);
/* The time in ms on the clock of the Raft algorithm, which can be behind core_now_ms(). */
uint64_t core_raft_ms(const struct core *c);
uint64_t core_date_ns(const struct core *c); /* since 1970 */
int64_t core_date_s(const struct core *c);
/* The time on the cluster's steady clock (src/store/records/steady.c), or the date until that clock runs. */
uint64_t core_steady_ns(const struct core *c);
void core_follow_steady_clock(struct core *c); /* call this after each applied command */
/* Send RAFT_EV_TICK to raft_step() if a timeout is due. Call this after all input of the turn. */
void core_tick(struct core *c);
/* End the turn. Returns the latest time at which the next turn must begin. */
uint64_t core_end_turn(struct core *c);

/* ---- steps ---- */

/* Send an event to raft_step(). Returns raft_out.error; RFS_ESHUTDOWN: the core is inactive. */
[[nodiscard]] int core_step(struct core *c, struct raft_event ev);
/* Send a message to another node. What a witness must not get or send is dropped (witness.h). */
void core_send(const struct core *c, raft_id to, const struct wire_message *m);
/* The effects of the last core_step(); borrowed until the next core_step(). */
const struct raft_out *core_out(const struct core *c);
/* Ask the log which entries, term and vote are on disk by now, and report this to raft_step(). */
void core_poll_log(struct core *c, struct wal_done *done);

/* ---- the shell ---- */

/* Fill in `job`, and call replica_shell.start_job(). */
void core_start_job(const struct core *c, struct replica_job *job, enum replica_job_kind kind,
                    void (*work)(struct replica_job *job), void (*done)(struct replica_job *job));
/* The protocol version of the connection to node `id`; 0: there is no connection. */
uint32_t core_version_of(const struct core *c, raft_id id);
/* Whether messages for node `id` wait, because the link is full. */
bool core_has_backlog(const struct core *c, raft_id id);

/* ---- status ---- */

const struct replica_opts *core_opts(const struct core *c);
const struct replica_shell *core_shell(const struct core *c);
struct raft *core_raft(const struct core *c);
struct wal *core_wal(const struct core *c);
raft_id core_id(const struct core *c); /* of this node */
bool core_is_witness(const struct core *c); /* this node */
void core_set_address(struct core *c, const char *address);
/* The "host:port" of a node; "" if it is unknown. Borrowed until the next step. */
const char *core_address_of(const struct core *c, raft_id id);
const char *core_dir(const struct core *c);         /* data directory */
uint64_t core_appended_bytes(const struct core *c); /* written to the log since the start */
struct replica_counts *core_counts(struct core *c); /* the parts add to these counters */
struct raft_status core_status(const struct core *c);
const struct raft_conf *core_conf(const struct core *c); /* the configuration in force */
/* The last entry that may be applied: it is committed, and on this node's disk. */
raft_index core_may_apply(const struct core *c);

/* The last report of another node, for example about its disk, and when it arrived. */
struct node_report {
	raft_id id;
	uint64_t value, heard_ms;
};

/* Find the report of node `id`. If there is none, returns the oldest one, which can be replaced. */
struct node_report *core_find_report(struct node_report reports[RAFT_MEMBERS_MAX], raft_id id);

/* A node with a damaged state machine never counts as leader: it only hands the leadership over. */
bool core_leads(const struct core *c);
/* Whether the store's protocol version is below FS_VERSION_MIN, because the store is new or an old release wrote it. Such
 * a node serves no requests. As the leader, it proposes only its no-op, decisions on tentative entries, the end of a
 * change of members, and the entry that raises the version (members/settings.h). So no other part of the replica needs
 * to know an old version. */
bool core_has_old_protocol(const struct core *c);
/* For a leader: */
bool core_has_applied_earlier_terms(const struct core *c);
bool core_is_up_to_date(const struct core *c); /* it has applied them, and has no old protocol version */
uint64_t core_led_since_ms(const struct core *c);

#endif
