/* The agent works in *rounds*. Each round reads the synced directory and the hosts' reports, takes at most one step
 * toward the version that this host should have, and publishes the result. A round that fails is simply repeated.
 *
 *   agent_board.c   reads and publishes           agent_step.c   takes one step
 *   agent_watch.c   watches the service           agent_pace.c   waits between two rounds
 *   agent_drift.c   watches the local directory   agent.c        runs the rounds
 *   agent_target.c  chooses the version */
#ifndef RFS_SYNC_AGENT_PRIV_H
#define RFS_SYNC_AGENT_PRIV_H

#include "../join.h"
#include "../news.h"
#include "../trial.h"
#include "../turns.h"

/* The result of a round, or of a part of a round. For ROUND_REFUSED and all later values, agent.error has the
 * reason. */
enum round_outcome {
	/* Success. If a whole round ends with this result, the host has the version that it should have. */
	ROUND_OK,
	ROUND_AGAIN, /* the next round can begin immediately */
	/* The host is waiting for an update slot, for a program to finish writing to the synced directory (edits.h), or
	 * for another session to release this host's name (join.h). */
	ROUND_WAITING,
	ROUND_REFUSED, /* the version failed on this host, or is rejected */
	ROUND_BLOCKED, /* no update slot will be free until a broken or lost host recovers */
	ROUND_OUTAGE,  /* the cluster does not respond */
	/* For the following outcomes, the host publishes agent.error as the `problem` in its status report: */
	ROUND_UNFIT, /* the service does not work, so the host cannot test the version */
	ROUND_FAULT, /* another error, for example from the local disk, the synced directory or an access rule */
};

struct agent {
	const struct sync_settings *s;
	struct sync_local local;
	struct sync_member member;
	struct sync_news news;
	struct sync_tree head;
	struct rfs_err error;
	uint64_t random;

	/* agent_board.c */
	uint64_t order_index; /* the log index of the last `rollout retry` or `rollout urgent` */
	unsigned restless_rounds;
	bool must_read_all; /* the next round must read the reports of all hosts */
	/* The last error from reading or writing this host's status report, kept so that a repeated error is logged
	 * only once. It is used only without a rolling update. */
	int report_error;

	/* agent_watch.c */
	struct {
		struct sync_finding finding;
		bool is_new;       /* `finding` is not yet in this host's status report */
		bool is_fresh;     /* the health check has just run, so `finding` is up to date */
		bool is_hanging;   /* the last health check failed, and took a long time */
		uint64_t due_ms;   /* when the next health check is due */
		uint64_t since_ms; /* the time of the last reload or change of health */
		/* When a health check finds that the service's health has changed, this is set to how long the previous
		 * state of health lasted. Time before the last reload is not counted. */
		uint64_t age_ms;
	} watch;

	/* agent_drift.c */
	struct {
		struct rfs_err finding;
		/* How often the agent has reverted local edits since the last long period without such edits. */
		unsigned repairs;
		bool has_wrong_files;
		uint64_t due_ms, repaired_ms;
	} drift;

	/* agent_target.c and agent_step.c */
	/* Whether the agent must compare the local files with the cluster's, because they may differ even if the
	 * version's id is unchanged. */
	bool must_compare;
	/* This host is allowed to test a version again, even if that version already failed on this host. */
	bool may_repeat;
	/* The log index of the newest version that was missing from the history. Older ones are presumed missing too. */
	uint64_t lost_index;
	/* The id of a version that did not work on this host, but is not to blame for that. */
	uint64_t useless_id;
	uint64_t rejected_id; /* the last version that was logged as rejected */
	struct {
		struct sync_version version;
		enum sync_verdict verdict;
		struct rfs_err why;
		unsigned repeats; /* how often in a row this version was tested again */
		bool was_trusted, has_broken;
		uint64_t begin_ms, end_ms;
	} last_test;
	struct rfs_err failed_test; /* the error of the last test that failed in this process */

	/* agent_pace.c */
	unsigned failed_rounds;
	uint64_t seen_turn, seen_turn_ms;
	/* How many hosts had begun to test the version when this host did (shortlist.h). look_for_end() resets this field
	 * to 0 when it checks whether the rollout has finished. */
	uint64_t own_turn;
	uint64_t end_check_ms;
};

/* ---- agent_board.c ---- */

uint64_t agent_random(struct agent *a, uint64_t limit); /* returns a number below `limit` */
/* Convert the return code `rc` to an enum round_outcome. `rc` must come from a call that read the synced directory or
 * used the local disk. If that call failed, it must have set a->error. */
enum round_outcome agent_outcome_of(struct agent *a, int rc);
/* Read the synced directory into a->head if it may have changed, and read the hosts' reports. */
enum round_outcome agent_read(struct agent *a);
/* Save this host's status report on the local disk. Also publish it in the cluster, if the last read of the hosts'
 * reports succeeded. */
enum round_outcome agent_publish(struct agent *a);
/* Announce in this host's status report that the host is testing the version `v`. In a rolling update, the host thereby
 * acquires an update slot (turns.h). */
enum round_outcome agent_claim(struct agent *a, const struct sync_version *v);
enum round_outcome agent_tidy_board(struct agent *a);
/* Called between a failed test and its rollback, as the `warn` callback of struct sync_trial. */
void agent_warn(void *agent);

/* ---- agent_watch.c ---- */

/* Check the service's health if a check is due. Returns whether this host's status report must be updated with the
 * result. */
bool agent_check_service(struct agent *a);
/* Record the result of the last health check in this host's report. If the service fails because of the loaded version,
 * roll that version back. */
enum round_outcome agent_judge_service(struct agent *a);
void agent_note_reload(struct agent *a);
/* Schedule a health check for the start of the next round. If the last check hung (it failed, and took a long time),
 * schedules nothing and returns false. */
bool agent_order_check(struct agent *a);

/* ---- agent_drift.c ---- */

/* Check the local directory for edits if a check is due. Returns whether the agent must run a round to handle an
 * edit. */
bool agent_check_dir(struct agent *a);
/* Revert local edits. report.is_edited stays set until agent_reload() has succeeded. */
void agent_restore_dir(struct agent *a);
bool agent_owes_reload(const struct agent *a);
/* In a rolling update, the host must have an update slot. */
void agent_reload(struct agent *a);
void agent_note_new_files(struct agent *a);

/* ---- agent_target.c ---- */

/* Returns why the version `id` has failed on this host, or NULL. */
const char *agent_find_own_failure(const struct agent *a, uint64_t id);
bool agent_had_verdict(const struct agent *a, uint64_t id, enum sync_verdict verdict);
bool agent_has_failed_last_good(const struct agent *a);
/* Whether this host must load the last good version before a later one. That does not hold for a broken host, which has
 * the slot. A host that cannot load that version tries the current one once, if no other host can test it. */
bool agent_must_catch_up(const struct agent *a);
/* When the host may test a version again that has failed here; UINT64_MAX: never. */
uint64_t agent_repeat_at_ms(const struct agent *a);
/* Returns id 0 if the host should keep its files. */
struct sync_version agent_choose_target(struct agent *a);
bool agent_is_good_rejected(const struct agent *a);
/* Settle on the host's version if its rollout has finished. */
void agent_review_good_version(struct agent *a);

/* ---- agent_step.c ---- */

enum round_outcome agent_step(struct agent *a);

/* ---- agent_pace.c ---- */

void agent_wait(struct agent *a, enum round_outcome outcome);

#endif
