/* A cluster with standbys at a second site, in runs with the setting `standbys`. The nodes after the founders join as
 * standbys. An administrator uses the real client, and the decisions of raftctl (client/health/standbys.h), to switch
 * over and to name preferred leaders. With the setting `takeover`, the main site is cut off once, and the administrator
 * takes over. The old site then returns as standbys, and the administrator switches back.
 *
 * All other checks go on during a switchover, so it loses no write and no lock. After a takeover, the loads
 * go on at the old site until it returns, or the faults end. These checks are added:
 *
 *   1. A standby has all changes that are older than the age that it reports, and a takeover loses no older one.
 *   2. Once the two sites reach each other after a takeover, the old one soon has no leader. If it has revoked
 *      the standbys, it warns instead.
 *   3. After the last fault, a switchover ends, and a preferred node becomes the leader and stays it.
 *
 *   sites.c        the administrator
 *   takeovers.c    the loss of the main site, and its return
 *   watch_ages.c   check 1 */
#ifndef RFS_SIM_SITES_H
#define RFS_SIM_SITES_H

#include "../../src/client/health/standbys.h"
#include "host.h"
#include "node.h"

#define SITES_PATIENCE_MS 200u /* replica_opts.patience_ms */

struct sim_takeover {
	enum { TAKEOVER_NONE, TAKEOVER_WANTED, TAKEOVER_DONE, TAKEOVER_OVER } state;
	unsigned old_site; /* a mask of nodes */
	uint64_t asked_us; /* the start of the last survey */
	uint64_t safe_us
	        [SIM_NODES_MAX]; /* the age that was shown has promised all changes before this time */
	struct raft_conf members;
	raft_term term_step;
	raft_term epoch_term; /* the first term after the takeover */
};

struct sim_sites {
	struct sim *sim;
	struct rng rng;
	struct sim_host *host;
	struct survey *survey;
	unsigned unadded;            /* a mask of the nodes that must still join as standbys */
	struct wire_admin switching; /* the switchover that is not finished; kind 0: none */
	enum { FINALE_SWITCH, FINALE_PREFER, FINALE_LEAD, FINALE_DONE } finale;
	raft_term preferred_term; /* in which a preferred node was first seen to lead */
	uint64_t preferred_us;
	struct sim_takeover takeover;
	uint64_t *applied_us; /* by index: when the first node has applied the entry */
	size_t n_applied, cap_applied;
};

/* sites.c; all functions also work in a run without standbys. */
void sites_prepare(struct sim *s); /* before the first entry */
void sites_start(struct sim *s);
void sites_stop(struct sim *s);
void sites_free(struct sim *s);
/* Give `h` the certificate of the first node, so that its mount is that of a standby after a switchover. */
void sites_place_host(struct sim_host *h);
/* What the administrator still waits for after the last fault, or NULL. */
const char *sites_find_work(const struct sim *s);
/* Whether a standby may get a vote at any moment, so that it must not lose its disk. */
bool sites_may_promote(const struct sim *s);
/* Send a request to node `to`, or to the leader if that is NULL. The administrator looks again after the answer. */
void sites_send(struct sim_sites *all, const struct sim_node *to, const struct wire_admin *ask);

/* takeovers.c */
/* Cut the main site off. Returns false if that is not possible now. */
bool takeovers_cause(struct sim *s);
/* Act on the survey during a takeover. Returns whether a request was sent. */
bool takeovers_decide(struct sim_sites *all);
void takeovers_begin(void *node, const struct raft_conf *members,
                     raft_term term_step); /* replica_shell.take_over */
/* Call this regularly. */
void takeovers_work(struct sim *s);
/* Whether the main site is cut off, and the administrator wants to take over. */
bool takeovers_have_cut(const struct sim *s);
bool takeovers_have_split(const struct sim *s); /* the old site has not returned yet */

/* watch_ages.c */
void watch_ages_applied(struct sim *s, raft_index index);
void watch_ages_turn(struct sim_node *v);
/* The time before which a standby with this age, measured at `asked_us` or later, must have all changes. */
uint64_t watch_ages_promise_us(const struct sim *s, uint64_t asked_us, uint64_t age_ms);
void watch_ages_check(const struct sim_node *v, uint64_t safe_us, const char *when);

#endif
