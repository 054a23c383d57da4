/* The agent's reads from and writes to the cluster. This file converts their errors to enum round_outcome. */
#include <errno.h>
#include "../../base/check.h"
#include "../../base/minmax.h"
#include "agent_priv.h"

/* Reading the synced directory fails if the directory changes during the read. If that happens in this many consecutive
 * rounds of the agent, the host reports a problem. */
#define RESTLESS_ROUNDS 5u

uint64_t agent_random(struct agent *a, uint64_t limit)
{
	a->random = a->random * 6364136223846793005u + 1; /* Knuth's generator for MMIX */
	return (a->random >> 33) % limit;
}

enum round_outcome agent_outcome_of(struct agent *a, int rc)
{
	if (rc == -EAGAIN) {
		a->news.must_scan = true;
		return ++a->restless_rounds < RESTLESS_ROUNDS ? ROUND_AGAIN : ROUND_FAULT;
	}
	return rc == 0 ? ROUND_OK : sync_is_outage(rc) ? ROUND_OUTAGE : ROUND_FAULT;
}

/* Convert `rc`, the result of reading or writing the hosts' status reports, to an enum round_outcome. Without a rolling
 * update, no other host depends on this host's report. An error then gives ROUND_OK, and is at most logged. */
static enum round_outcome outcome_of_report(struct agent *a, int rc, const struct rfs_err *err)
{
	if (a->s->turns == 0) {
		if (rc != 0 && rc != a->report_error && rc != -EAGAIN && !sync_is_outage(rc))
			sync_log(a->s, rc != -EACCES, "%s", err->msg);
		a->report_error = rc;
		return ROUND_OK;
	}
	if (rc == 0 || rc == -EAGAIN)
		return rc == 0 ? ROUND_OK : ROUND_WAITING;
	a->error = *err;
	return agent_outcome_of(a, rc);
}

/* ---- reading ---- */

/* After the cluster was restored from a backup, this host's report `r` may contain log indexes that are higher than the
 * cluster's current log index, `index`. Lower those indexes. Otherwise, versions and failures from before the restore
 * would seem newer than those after it. */
static void forget_future(struct sync_report *r, uint64_t index)
{
	r->good.seen = r->good.seen > index ? 1 : r->good.seen;
	r->settled.seen = r->settled.seen > index ? 1 : r->settled.seen;
	r->test_index = min_u64(r->test_index, index);
	for (size_t i = 0; i < r->n_failures; i++)
		r->failures[i].index = min_u64(r->failures[i].index, index);
}

static enum round_outcome scan_head(struct agent *a)
{
	const int rc = sync_tree_scan(a->s->cluster, a->s->key, &a->head, &a->error);

	a->news.must_scan = rc != 0;
	if (rc == -EAGAIN && !sync_edits_are_finished(&a->news.edits))
		return ROUND_WAITING;
	if (rc != 0)
		return agent_outcome_of(a, rc);
	if (a->head.order.index != a->order_index) {
		a->must_compare = true;
		a->last_test.version.id = 0;
	}
	if (a->news.scanned_index == 0 && a->head.version.id != a->local.report.good.id)
		sync_edits_suspect(&a->news.edits, a->head.version.seen);
	a->news.scanned_index = a->head.version.seen;
	a->order_index = a->head.order.index;
	forget_future(&a->local.report, a->head.version.seen);
	return ROUND_OK;
}

/* Decide whether to read the reports of all hosts, or only those of the few hosts that currently decide the rollout
 * (shortlist.h). With N running hosts, read all reports with a probability of 1/N. That eventually corrects an outdated
 * shortlist, and keeps the average cost independent of N. */
static enum sync_scope choose_scope(struct agent *a)
{
	const uint64_t running = a->member.board.shortlist.running;

	return a->must_read_all || (running > 0 && agent_random(a, running) == 0)
	               ? SYNC_READ_ALL
	               : SYNC_READ_EXCERPT;
}

static enum round_outcome read_board(struct agent *a)
{
	const struct sync_settings *s = a->s;
	struct sync_member *m = &a->member;
	struct rfs_err err = {0};
	int rc;

	a->news.has_reports = false;
	if (sync_has_report(s)) {
		rc = sync_join(m, &a->local, choose_scope(a), &err);
		a->must_read_all &= rc != 0;
		sync_news_watch_board(
		        &a->news, s->turns > 0 && m->board.shortlist.running == 0 ? "" : m->name);
		return outcome_of_report(a, rc, &err);
	}
	rc = s->turns > 0
	             ? sync_board_read(s->cluster, s->key, SYNC_READ_EXCERPT, s->name, &m->board)
	             : 0;
	if (rc != 0)
		(void)rfs_err_set(&a->error, rc, "cannot read " SYNC_BOARDS "/%s: %s", s->key,
		                  rfs_strerror(rc));
	return agent_outcome_of(a, rc);
}

enum round_outcome agent_read(struct agent *a)
{
	enum round_outcome outcome;

	a->member.self = NULL;
	outcome = a->news.must_scan ? scan_head(a) : ROUND_OK;
	if ((outcome == ROUND_FAULT || outcome == ROUND_WAITING) && a->s->mode == SYNC_FOREVER) {
		const struct rfs_err problem = a->error;

		/* Read the hosts' status reports although the scan did not succeed. Without them, this host could not
		 * publish its own report, which tells users about the problem. */
		(void)read_board(a);
		a->error = problem;
	}
	if (outcome == ROUND_OK)
		outcome = read_board(a);
	if (outcome == ROUND_OK && sync_head_is_stale(&a->member.board, &a->head))
		outcome = scan_head(a);
	return outcome;
}

/* ---- writing ---- */

static enum round_outcome write_report(struct agent *a)
{
	struct rfs_err err = {0};

	if (a->member.self == NULL)
		return ROUND_OK;
	return outcome_of_report(a, sync_member_publish(&a->member, &a->local.report, &err), &err);
}

/* Save this host's status report on disk before publishing it, so that other hosts never rely on a state that a crash
 * could lose. If saving fails, publish the report anyway, with the disk error in the field `problem`. */
enum round_outcome agent_publish(struct agent *a)
{
	struct rfs_err err = {0};

	if (sync_local_save(&a->local, &err) == 0)
		return write_report(a);
	sync_set_message(a->local.report.problem, err.msg);
	(void)write_report(a);
	a->error = err;
	return ROUND_FAULT;
}

enum round_outcome agent_tidy_board(struct agent *a)
{
	struct rfs_err err = {0};

	if (a->member.self == NULL || a->s->turns == 0)
		return ROUND_OK;
	return outcome_of_report(a, sync_member_tidy(&a->member, &err), &err);
}

enum round_outcome agent_claim(struct agent *a, const struct sync_version *v)
{
	struct sync_member *m = &a->member;
	struct sync_report *r = &a->local.report;
	enum round_outcome outcome = m->board.turn == 0 ? agent_tidy_board(a) : ROUND_OK;
	struct rfs_err err = {0};

	rfs_check(r->testing.id == 0);
	r->test_index = a->head.version.seen;
	/* Save test_index on disk before it is published. If the published test_index is higher than the saved one,
	 * join.c concludes that a clone of this host wrote it. */
	if (outcome == ROUND_OK && r->turns > 0)
		outcome = agent_outcome_of(a, sync_local_save(&a->local, &a->error));
	if (outcome != ROUND_OK)
		return outcome;
	r->problem[0] = r->awaited[0] = '\0';
	r->testing = *v;
	r->test_session = m->self != NULL ? m->self->alive.owner : 0;
	if (r->turns > 0 && !sync_skips_turn(&m->board, &a->head.order, v->id, m->self))
		outcome = outcome_of_report(a, sync_member_claim(m, r, &err), &err);
	else
		outcome = write_report(a);
	if (outcome != ROUND_OK)
		r->testing = (struct sync_version){0};
	return outcome;
}

void agent_warn(void *agent)
{
	struct agent *a = agent;

	if (a->member.self != NULL)
		a->local.report.test_session = a->member.self->alive.owner;
	sync_member_warn(&a->member, &a->local.report);
}
