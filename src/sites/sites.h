/* Disaster recovery with a second site, whose nodes are standbys (docs/internals/splits.md):
 *
 *   switchover.c    swaps the standbys and the voters while both sites work; nothing is lost
 *   takeover.c      makes the standbys the voters after the main site is lost. That opens a split
 *   recovery.c      checks that the majority is lost, before datadir/recover.h opens a split without standbys
 *   rejoin.c        brings back a host that was left out or revoked; left_changes.h finds the changes that it has saved
 *   split.c         shows a split, and closes it for nodes that will never return
 *   readiness.h     whether a takeover would work; private_copy.h rehearses one
 *
 * The procedures in this header have no clock, file or process of their own, so the simulator runs them too. Those with
 * a struct cluster run on any host. Each survey that they return belongs to the cluster. */
#ifndef RFS_SITES_SITES_H
#define RFS_SITES_SITES_H

#include "../base/dialog.h"
#include "../client/health/standbys.h"
#include "../cluster/admin.h"
#include "../cluster/nodes.h"

/* How the user confirms the risks of a recovery or a takeover. Messages name these options. */
#define RECOVER_YES   "yes-i-may-lose-data"
#define RECOVER_SPLIT "even-if-a-majority-runs"

#define SITES_GRACE_MS 500u /* of a survey */

struct host;

/* ---- switchover ---- */

/* Check that the cluster can switch to the site of the member `id`. If that node votes already, only
 * switchover_finish() is left to do. Otherwise standbys_plan_switchover() builds the request. */
[[nodiscard]] int switchover_check(const struct survey *s, raft_id id, struct failure *f);
/* Errors: -EAGAIN if a standby has stayed unfit for the whole timeout, and those of cluster_admin(). */
[[nodiscard]] int switchover_start(struct cluster *c, const struct wire_admin *ask,
                                   struct failure *f);
/* Wait until the nodes of `ask` vote. Returns the status of all nodes, or NULL after RFS_ENOQUORUM. */
const struct survey *switchover_finish(struct cluster *c, const struct wire_admin *ask,
                                       struct failure *f);

/* ---- takeover ---- */

struct takeover {
	bool is_forced; /* lock out the other site even if it works; the only input */
	struct survey *survey;
	/* The standby that takes over. NULL if no standby can, or if the takeover has already happened. */
	const struct survey_node *chosen;
	struct wire_admin ask;
	bool has_begun; /* this host's site has taken over, so only takeover_finish() is left to do */
	/* The standby has taken over, and now rejects this host, which belongs to the old site. */
	bool locks_out_host;
	bool awaits_voters; /* the cluster works, but some standbys are not voters yet */
};

/* Ask the nodes, and choose the standby. Changes nothing, but ends all earlier surveys. After a refusal because the
 * other site works, t->chosen is still set. */
[[nodiscard]] int takeover_plan(struct cluster *c, struct takeover *t, struct failure *f);
/* Call this after a question to the user, because the main site may have returned. Fails if the choice has changed. */
[[nodiscard]] int takeover_plan_again(struct cluster *c, struct takeover *t, struct failure *f);
/* Returns when the chosen standby leads, or has locked out this host. */
[[nodiscard]] int takeover_start(struct cluster *c, struct takeover *t, struct failure *f);
/* Wait until the other standbys vote, or make no more progress. Returns the status of all nodes. Returns NULL after
 * RFS_ENOQUORUM, and without an error if t->locks_out_host. */
const struct survey *takeover_finish(struct cluster *c, struct takeover *t, struct failure *f);

/* ---- recovery ---- */

#define RECOVERY_ASK_MS 3000u /* the timeout for the other members */

struct survivor_plan;

/* Ask the other members, to which `c` is connected, for their status `s`. Unless `is_forced`, fail with -EBUSY if they
 * may be a majority. After an interruption, the error is -EINTR, and `s` is incomplete. */
[[nodiscard]] int recovery_check_others(struct cluster *c, const struct survivor_plan *plan,
                                        bool is_forced, const struct survey **s, struct failure *f);

/* ---- rejoin ---- */

struct rejoin {
	const char *contact; /* the address of a node of the working cluster */
	const char *token;   /* it chooses the role */
	bool stays_learner;  /* as in struct join */
	bool is_forced;      /* continue even if the unmerged changes cannot be saved */
	/* Called when the host works again, before the rejoin is marked as finished. May be NULL. */
	void (*on_ready)(const struct host *h);
};

/* The host keeps its settings, and gets new keys and a new copy of the data. It keeps its name and its id, unless
 * another host has them. */
[[nodiscard]] int rejoin_host(struct host *h, const struct rejoin *r, struct rfs_err *err);

/* ---- split ---- */

[[nodiscard]] int split_fetch(struct cluster *c, struct wire_split_status *split,
                              struct failure *f);
/* Ask the user, and record that the nodes in `lost`, a WIRE_ADMIN_SPLIT_LOST, are permanently gone. Refuses if they
 * have unmerged changes, unless it `discards` them. `split` comes from split_fetch(), and is updated. */
[[nodiscard]] int split_close(struct cluster *c, const struct dialog *d,
                              const struct wire_admin *lost, bool discards,
                              struct wire_split_status *split, struct failure *f);
/* After split_close(), fail if one of the nodes has contacted the cluster again. */
[[nodiscard]] int split_check_closed(const struct wire_split_status *split,
                                     const struct wire_admin *lost, struct failure *f);

#endif
