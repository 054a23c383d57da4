/* The agent works in *rounds*. Each reads the directory and the board, takes at most one step toward the version that the
 * host should have, and publishes the result. A round that fails is simply repeated.
 *
 *   agent_board.c   reads and publishes           agent_step.c   takes one step
 *   agent_watch.c   watches the service           agent_pace.c   waits between two rounds
 *   agent_drift.c   watches the local directory   agent.c        runs the rounds */
#ifndef RFS_SYNC_AGENT_PRIV_H
#define RFS_SYNC_AGENT_PRIV_H

#include "join.h"
#include "news.h"
#include "trial.h"
#include "turns.h"

/* Of a round, or of a part of one. From ROUND_REFUSED on, agent.error has the reason. */
enum round_outcome {
	ROUND_OK,      /* of a whole round: the host has the right version */
	ROUND_AGAIN,   /* the next round can begin at once */
	ROUND_WAITING, /* for a turn, for the end of the edits, or for the host's name */
	ROUND_REFUSED, /* the version has failed here, or is rejected */
	ROUND_BLOCKED, /* no turn will be free until a damaged host recovers */
	ROUND_OUTAGE,  /* the cluster does not answer */
	/* The report shows these as the host's problem: */
	ROUND_UNFIT, /* the service does not work, so the host cannot test the version */
	ROUND_FAULT, /* of the disk, the directory or the rights */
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
	uint64_t order_index; /* of the last order */
	unsigned restless_rounds;
	bool must_read_all; /* of the board, in the next round */
	int report_error;   /* of a host without turns */

	/* agent_watch.c */
	struct {
		struct sync_finding finding;
		bool is_new;       /* the report does not have the finding yet */
		bool is_fresh;     /* it is from just before this round */
		bool is_hanging;   /* the last check has failed, and has taken long */
		uint64_t due_ms;   /* of the next check */
		uint64_t since_ms; /* the last reload, or change of health */
		uint64_t age_ms;   /* of the state that the new finding ends */
	} watch;

	/* agent_drift.c */
	struct {
		struct rfs_err finding;
		unsigned repairs; /* since the directory was last left alone for long */
		uint64_t due_ms, repaired_ms;
	} drift;

	/* agent_step.c */
	bool must_compare; /* somebody may have changed the local files */
	bool may_repeat;   /* a test that has failed on this host */
	uint64_t lost_id;  /* a version that the history no longer has */
	uint64_t
	        useless_id; /* one that has passed elsewhere, but whose check fails on this sick host */
	uint64_t rejected_id; /* the last one that was logged */
	struct {
		struct sync_version version;
		enum sync_verdict verdict;
		struct rfs_err why;
		bool was_trusted;
		uint64_t begin_ms, end_ms;
	} last_test;
	struct rfs_err failed_test; /* the last one of this process */

	/* agent_pace.c */
	unsigned failed_rounds;
	uint64_t seen_turn, seen_turn_ms;
	uint64_t
	        own_turn; /* the version of .turn at this host's last turn, until it has looked for the rollout's end */
	uint64_t end_check_ms;
};

/* ---- agent_board.c ---- */

uint64_t agent_random(struct agent *a, uint64_t limit); /* below `limit` */
/* For the result of a call that has read the directory or used the disk, and has set a->error. */
enum round_outcome agent_outcome_of(struct agent *a, int rc);
/* Update a->head and the board, as far as necessary. */
enum round_outcome agent_read(struct agent *a);
/* Save the report, and publish it if the board was read. */
enum round_outcome agent_publish(struct agent *a);
/* Publish that this host tests `v`. */
enum round_outcome agent_claim(struct agent *a, const struct sync_version *v);
enum round_outcome agent_tidy_board(struct agent *a);
void agent_warn(void *agent); /* for struct sync_trial */

/* ---- agent_watch.c ---- */

/* Check the service if that is due. Returns whether the report must change. */
bool agent_check_service(struct agent *a);
/* Put the finding into the report. If a version is to blame, roll it back. */
enum round_outcome agent_judge_service(struct agent *a);
void agent_note_reload(struct agent *a);
/* Let the next round begin with a check. Returns false if that is not worth its time. */
bool agent_order_check(struct agent *a);

/* ---- agent_drift.c ---- */

/* Check the local directory if that is due. Returns whether a round must follow. */
bool agent_check_dir(struct agent *a);
/* If that does not help or is not tried, report.is_edited stays set. */
void agent_repair_dir(struct agent *a);
void agent_note_new_files(struct agent *a);

/* ---- agent_step.c ---- */

enum round_outcome agent_step(struct agent *a);

/* ---- agent_pace.c ---- */

void agent_wait(struct agent *a, enum round_outcome outcome);

#endif
