/* Finds out whether a quorum answers this mount.
 *
 * Known fault: With a short timeout, a read can fail although the saved copy has the file. Elections, slow disks, slow
 * links and handovers can keep the mount from noticing an outage in time. Retry, or raise the mount's timeout. */
#include "quorum.h"

#include <stdlib.h>
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "../../src/client/quorum_signs.h"
#include "../../src/client/survey.h"
#include "../../src/wire/link/quality.h"

#define READ_EVERY_MS   200u
#define READ_TIMEOUT_MS 10000u
#define TICK_MS         50u /* interval of the timer while the cluster has not answered */
/* One tick adds at most this time to silent_ms. If this process was stopped for a while, the answer
 * may already be waiting in the socket. */
#define TICK_MS_MAX 100u
/* The read also fetches the free space, at least this often. */
#define SPACE_EVERY_MS       5000u
#define SPACE_EVERY_CROWD_MS 30000u
/* The monitor notices a late renewal of the cache lease at most this long after it was sent. */
#define NOTICE_MS_MAX 300u

struct quorum_monitor {
	struct buf space; /* the last result of FS_OP_STATFS */
	struct client *client;
	uint64_t patience_ms;
	quorum_cb cb;
	void *ctx;
	struct available_shell shell;
	void *timer;
	uint64_t ticked_ms, answered_ms;

	struct client_req *read; /* the read that tests for a quorum; NULL: none is running */
	bool waiting;            /* the last read has not succeeded */
	uint64_t silent_ms;      /* for how long the cluster has not answered */
	bool lost, has_answered;

	struct survey *survey; /* asks all nodes for their status; NULL: none is running */
	bool surveyed;         /* a survey has finished since the cluster last answered */
	uint64_t election_ms;  /* additional time to wait for the election of a leader */
};

static void end_survey(struct quorum_monitor *q)
{
	if (q->survey != NULL)
		survey_end(q->survey);
	q->survey = NULL;
}

static void report_if_lost(struct quorum_monitor *q)
{
	const uint64_t limit_ms =
	        q->patience_ms + q->election_ms + QUALITY_SLACKS * client_slack_ms(q->client);

	if (q->lost || !q->surveyed || q->silent_ms < limit_ms)
		return;
	q->lost = true;
	q->cb(q->ctx, true);
}

/* Returns the time that the nodes get to elect a leader; 0: too few voters have answered. */
static uint64_t time_for_election_ms(const struct survey *s)
{
	const struct wire_status *st = survey_membership(s);
	size_t voters = 0, answers = 0;

	if (st == NULL)
		return 0;
	for (size_t i = 0; i < st->n_members; i++) {
		if (st->members[i].learner)
			continue;
		voters++;
		answers += survey_answer_of(s, st->members[i].id) != NULL;
	}
	return answers > voters / 2 ? (uint64_t)QUORUM_ELECTIONS * st->election_max_ms : 0;
}

static void on_voters_surveyed(void *ctx)
{
	struct quorum_monitor *q = ctx;

	q->election_ms = time_for_election_ms(q->survey);
	q->surveyed = true;
	end_survey(q);
	report_if_lost(q);
}

/* After half of patience_ms without an answer, ask the nodes for their status. They get the other
 * half to reply. */
static void survey_voters_if_silent(struct quorum_monitor *q)
{
	uint64_t half_ms = q->patience_ms / 2;
	struct client_info info;

	if (q->lost || q->survey != NULL || q->silent_ms < half_ms + client_slack_ms(q->client))
		return;
	client_get_info(q->client, &info);
	q->survey = survey_start(q->client, info.nodes, info.n_nodes, half_ms, half_ms,
	                         on_voters_surveyed, q);
}

void quorum_note_answer(struct quorum_monitor *q)
{
	q->silent_ms = 0;
	q->surveyed = false;
	end_survey(q);
}

void quorum_assume_lost(struct quorum_monitor *q)
{
	if (q->lost || q->has_answered)
		return;
	q->lost = true;
	q->cb(q->ctx, true);
}

static void report_answer(struct quorum_monitor *q)
{
	quorum_note_answer(q);
	if (q->lost) {
		q->lost = false;
		q->cb(q->ctx, false);
	}
}

static void on_quorum_tick(void *monitor);

static void on_quorum_read(void *ctx, const struct fs_result *res)
{
	struct quorum_monitor *q = ctx;

	q->read = NULL;
	if (res->index == 0) /* no state machine has answered */
		return;
	if (res->err == 0) {
		buf_clear(&q->space);
		buf_put(&q->space, res->data, res->data_len);
	}
	q->waiting = false;
	q->has_answered = true;
	q->answered_ms = q->shell.now_ms(q->shell.ctx);
	q->shell.set_timer(q->timer, READ_EVERY_MS);
	report_answer(q);
}

/* Whether a late renewal is noticed before the survey of the voters is due. */
static bool has_time_for_renewals(const struct quorum_monitor *q)
{
	return q->patience_ms / 2 >= NOTICE_MS_MAX;
}

/* The read that tests for a quorum is due every READ_EVERY_MS. While no program waits and no renewal of the cache lease
 * is late, the mount sends it only every SPACE_EVERY_MS, or every SPACE_EVERY_CROWD_MS in a crowd. Outside a crowd, a
 * mount with patience= below 0.6 skips no read. */
static bool may_skip_read(const struct quorum_monitor *q, uint64_t now_ms)
{
	const uint64_t age_ms = now_ms - q->answered_ms;

	if (q->waiting || !q->has_answered || !client_quorum_signs(q->client).is_undisturbed)
		return false;
	if (client_is_in_crowd(q->client))
		return age_ms < SPACE_EVERY_CROWD_MS;
	return has_time_for_renewals(q) && age_ms < SPACE_EVERY_MS;
}

static void on_quorum_tick(void *monitor)
{
	const struct fs_op op = {.kind = FS_OP_STATFS};
	struct quorum_monitor *q = monitor;
	const uint64_t now_ms = q->shell.now_ms(q->shell.ctx), passed_ms = now_ms - q->ticked_ms;

	q->ticked_ms = now_ms;
	if (may_skip_read(q, now_ms)) {
		q->shell.set_timer(q->timer, READ_EVERY_MS);
		return;
	}
	q->shell.set_timer(q->timer, TICK_MS);
	if (q->waiting)
		q->silent_ms += passed_ms < TICK_MS_MAX ? passed_ms : TICK_MS_MAX;
	else if (has_time_for_renewals(q))
		q->silent_ms = min_u64(client_quorum_signs(q->client).silent_ms, NOTICE_MS_MAX);
	if (client_leader_is_busy(q->client) && q->has_answered)
		report_answer(q);
	else if (client_is_moving(q->client))
		quorum_note_answer(q);
	q->waiting = true;
	if (q->read == NULL)
		q->read = client_submit(q->client, &op, READ_TIMEOUT_MS, on_quorum_read, q);
	report_if_lost(q);
	survey_voters_if_silent(q);
}

struct quorum_monitor *quorum_start(const struct available_shell *shell, struct client *c,
                                    uint64_t patience_ms, quorum_cb cb, void *ctx)
{
	struct quorum_monitor *q = mem_alloc(sizeof(*q));

	*q = (struct quorum_monitor){.client = c, .patience_ms = patience_ms, .cb = cb, .ctx = ctx};
	q->shell = *shell;
	survey_be_sparing(c);
	q->timer = shell->new_timer(shell->ctx, on_quorum_tick, q);
	q->shell.set_timer(q->timer, 0);
	return q;
}

const struct buf *quorum_last_space(const struct quorum_monitor *q)
{
	return &q->space;
}

void quorum_stop(struct quorum_monitor *q)
{
	client_cancel_and_clear(&q->read);
	end_survey(q);
	q->shell.free_timer(q->timer);
	buf_free(&q->space);
	free(q);
}
