/* Simulates a cluster with standbys at a second site, in runs with the setting `standbys`. All nodes other than the
 * founders join as standbys. A simulated administrator performs switchovers and sets preferred leaders, using the real
 * client and the procedures of raftctl (src/sites/sites.h). With the setting `takeover`, the main site is cut off
 * once, and the administrator makes the standbys take over. The nodes of the old site then rejoin as standbys, and the
 * administrator fails back.
 *
 * All other checks continue during a switchover, which proves that it loses no write and no lock. After a takeover, the
 * loads continue at the old site until that site is reachable again, or the faults end. These checks are added:
 *
 *   1. A standby has every change that is older than its reported *age*, the time by which it lags. A takeover loses
 *      none of these changes.
 *   2. Once the two sites reach each other after a takeover, the old site soon has no leader. If the old site has
 *      revoked the standbys, it only warns.
 *   3. After the last fault, a switchover completes, and a preferred node becomes and remains the leader.
 *
 *   sites.c       the administrator
 *   takeovers.c   the loss of the main site, and its return
 *   watch_ages.c  check 1 */
#ifndef RFS_SIM_SITES_H
#define RFS_SIM_SITES_H

#include "../../src/sites/sites.h"
#include "blocking.h"
#include "node.h"

#define SITES_PATIENCE_MS 200u /* replica_opts.patience_ms */

struct sim_takeover {
	enum { TAKEOVER_NONE, TAKEOVER_WANTED, TAKEOVER_DONE, TAKEOVER_OVER } state;
	unsigned old_site; /* a bit mask of the nodes at the original main site */

	/* By its reported age, each standby has all changes from before this time. */
	uint64_t safe_us[SIM_NODES_MAX];
	struct raft_conf members;
	raft_term term_step;
	raft_term epoch_term; /* the first term after the takeover */
};

struct sim_sites {
	struct sim *sim;
	struct rng rng;
	struct sim_host *host;
	struct blocking raftctl;
	struct survey *survey;
	unsigned unadded;            /* a mask of the nodes that must still join as standbys */
	struct wire_admin switching; /* the request of the switchover in progress; kind 0: none */
	enum { FINALE_SWITCH, FINALE_PREFER, FINALE_LEAD, FINALE_DONE } finale;
	/* The term in which a preferred node was first seen as the leader. */
	raft_term preferred_term;
	uint64_t preferred_us;
	struct sim_takeover takeover;
	uint64_t *applied_us; /* for each log index, when the first node applied that entry */
	size_t n_applied, cap_applied;
};

/* sites.c; all functions also work in a run without standbys. */
void sites_prepare(struct sim *s); /* call this before the first log entry */
void sites_start(struct sim *s);
void sites_stop(struct sim *s);
void sites_free(struct sim *s);
/* Give `h` the certificate of the first node. If a switchover makes that node a standby, `h` then acts as a mount on a
 * standby's host. */
void sites_place_host(struct sim_host *h);
/* What the administrator still waits for after the last fault, or NULL. */
const char *sites_find_work(const struct sim *s);
/* Whether a standby could be promoted to voter at any moment. The simulator must not destroy a standby's disk then. */
bool sites_may_promote(const struct sim *s);

/* takeovers.c */
/* Cut the main site off. Returns false if that is not possible now. */
bool takeovers_cause(struct sim *s);
/* Run `raftctl takeover`, unless the main site has returned. */
void takeovers_run(struct sim_sites *all);
void takeovers_begin(void *node, const struct raft_conf *members,
                     raft_term term_step); /* implements replica_shell.take_over */
/* Call this regularly after a takeover. It checks that the old site stops leading. */
void takeovers_work(struct sim *s);
/* Once the old site must have stopped, run `raftctl rejoin` on its hosts. Must not be called from an event. */
void takeovers_rejoin(struct sim *s);
/* Whether the main site is cut off, and the administrator wants to take over. */
bool takeovers_have_cut(const struct sim *s);
/* A takeover is done, and the old site has not rejoined yet. */
bool takeovers_have_split(const struct sim *s);

/* watch_ages.c */
void watch_ages_applied(struct sim *s, raft_index index);
void watch_ages_turn(struct sim_node *v);
/* Returns the time before which a standby must have all changes, if it reported the age `age_ms` at `asked_us` or
 * later. */
uint64_t watch_ages_promise_us(const struct sim *s, uint64_t asked_us, uint64_t age_ms);
void watch_ages_check(const struct sim_node *v, uint64_t safe_us, const char *when);

#endif
