/* The agent's main loop. agent_priv.h describes one iteration, which is called a round. */
#include "../sync.h"

#include <errno.h>
#include <string.h>
#include "../../base/check.h"
#include "agent_priv.h"

static bool is_under_way(enum round_outcome outcome)
{
	return outcome == ROUND_AGAIN || outcome == ROUND_WAITING;
}

static bool is_closed(const struct agent *a)
{
	return cluster_ask(a->s->cluster,
	                   &(struct fs_op){FS_OP_RESOLVE, .path = fs_str_of(a->s->key)},
	                   NULL) == -EACCES;
}

/* After `raftctl destroy` removed files from the cluster, also erase them from this host's local copies of old
 * versions. The host normally asks the cluster which files were destroyed. But `destroy -r` also removes the
 * directory's access rules, so the cluster may refuse to answer. In that case, erase all files of those copies. */
static void erase_destroyed(struct agent *a)
{
	if (!a->news.must_erase)
		return;
	a->news.must_erase = false;
	if (!sync_local_erase(&a->local, a->news.edits.are_pending ? 0 : a->head.version.id,
	                      sync_news_blames_destroy(&a->news) && is_closed(a)))
		a->news.must_erase = true;
}

/* Returns the text for the field `problem` of this host's status report, or "". A reload that is still due is no problem
 * while a new version is waiting to be loaded, or while report.untested explains it. */
static const char *describe_problem(const struct agent *a, enum round_outcome outcome)
{
	const struct sync_report *r = &a->local.report;
	const bool awaits_version = a->local.next_id != 0 && a->local.next_id != r->good.id;

	if (outcome >= ROUND_UNFIT)
		return a->error.msg;
	if (r->is_edited == 0 || awaits_version ||
	    (r->is_edited == SYNC_RELOAD_IS_PENDING && r->untested[0] != '\0'))
		return "";
	return a->drift.finding.msg;
}

/* Check the service and the local files, read the cluster's state, and take one step toward the version that this host
 * should have. The service's health is evaluated even if the cluster is unreachable, because the host can roll back a
 * failing version without the cluster. */
static enum round_outcome read_and_step(struct agent *a)
{
	enum round_outcome read, outcome;

	if (a->local.report.testing.id != 0 && sync_trial_recover(&a->local, &a->error) != 0) {
		const struct rfs_err problem = a->error;

		/* This host can publish the error in its status report only after agent_read() has read the hosts'
		 * reports. */
		(void)agent_read(a);
		a->error = problem;
		return ROUND_FAULT;
	}
	(void)agent_check_service(a);
	/* If the service's health changed, the cause may be an edit of the local files, so check them now. */
	if (a->watch.is_new && a->s->mode == SYNC_FOREVER)
		a->drift.due_ms = 0;
	(void)agent_check_dir(a);
	agent_restore_dir(a);
	if ((a->s->turns == 0 || !a->s->has_reload) && agent_owes_reload(a))
		agent_reload(a);
	read = agent_read(a);
	outcome = agent_judge_service(a);
	if (outcome == ROUND_OK)
		outcome = read;
	if (a->local.report.problem[0] == '\0')
		sync_set_message(a->local.report.problem, describe_problem(a, ROUND_OK));
	if (outcome == ROUND_OK)
		outcome = agent_publish(a);
	return outcome == ROUND_OK ? agent_step(a) : outcome;
}

static void check_invariants(const struct agent *a, enum round_outcome outcome)
{
	const struct sync_local *l = &a->local;

	/* A test of a version never outlasts the round (iteration of the main loop) that began it, unless the local
	 * disk failed. */
	rfs_check(l->report.testing.id == 0 || outcome == ROUND_FAULT);
	rfs_check(l->next_id == 0 || l->next_copy != 0);
	rfs_check(outcome < ROUND_REFUSED || a->error.code != 0);
	rfs_check(!a->watch.is_new);
	rfs_check(l->report.health == sync_phase_health(l->phase));
}

static enum round_outcome run_round(struct agent *a)
{
	struct sync_local *l = &a->local;
	const enum round_outcome outcome = read_and_step(a);
	enum round_outcome last;

	check_invariants(a, outcome);
	if (outcome == ROUND_OUTAGE) {
		(void)sync_local_save(l, &(struct rfs_err){0});
		return outcome;
	}
	if (outcome != ROUND_AGAIN && outcome != ROUND_FAULT)
		a->restless_rounds = 0;
	if (!is_under_way(outcome) && l->report.testing.id == 0) {
		if (outcome != ROUND_UNFIT && outcome != ROUND_BLOCKED)
			sync_local_drop_next(l);
		erase_destroyed(a);
	}
	/* Update the field `problem` of this host's status report. But keep the old text if this round ended early
	 * because the agent must first read the reports of all hosts. */
	if (outcome != ROUND_AGAIN || !a->must_read_all)
		sync_set_message(l->report.problem, describe_problem(a, outcome));
	sync_set_message(l->report.awaited, a->news.edits.awaited);
	last = agent_publish(a);
	if (last == ROUND_OK && outcome != ROUND_AGAIN)
		last = agent_tidy_board(a);
	return last == ROUND_OK || (last == ROUND_WAITING && outcome == ROUND_AGAIN) ? outcome
	                                                                             : last;
}

/* If the agent is about to exit right after testing a version, publish the result first. Otherwise the other hosts
 * would keep waiting for that test. */
static void publish_last_result(struct agent *a)
{
	if (a->member.has_joined && a->member.self == NULL && agent_read(a) == ROUND_OK)
		(void)agent_publish(a);
}

static enum sync_end run_rounds(struct agent *a)
{
	enum round_outcome outcome = ROUND_OK;
	struct rfs_err logged = {0};

	while (!a->s->shell->must_stop(a->s->ctx)) {
		outcome = run_round(a);
		if (a->s->mode == SYNC_ONCE && outcome == ROUND_OK && a->failed_test.code != 0) {
			a->error = a->failed_test;
			return SYNC_END_ERROR;
		}
		if (a->s->mode != SYNC_FOREVER && !is_under_way(outcome))
			return outcome == ROUND_OK ? SYNC_END_DONE : SYNC_END_ERROR;
		if (a->member.is_muted)
			return SYNC_END_MUTED;
		if (outcome >= ROUND_REFUSED && strcmp(a->error.msg, logged.msg) != 0 &&
		    !a->s->shell->must_stop(a->s->ctx))
			sync_log(a->s, true, "%s", a->error.msg);
		if (!is_under_way(outcome))
			logged = outcome != ROUND_OK ? a->error : (struct rfs_err){0};
		agent_wait(a, outcome);
	}
	if (outcome == ROUND_AGAIN)
		publish_last_result(a);
	(void)rfs_err_set(&a->error, -EINTR, "interrupted");
	return SYNC_END_ERROR;
}

static enum sync_end start_agent(struct agent *a)
{
	const struct sync_settings *s = a->s;
	const struct sync_report *r = &a->local.report;
	enum sync_end end;

	if (sync_trial_recover(&a->local, &a->error) != 0)
		return SYNC_END_ERROR;
	if (s->mode == SYNC_PREPARE && r->good_copy != 0)
		return SYNC_END_DONE;
	if (sync_local_save(&a->local, &a->error) != 0)
		return SYNC_END_ERROR;
	/* With --once, skip the periodic health check, so that no user command runs unless there is a new version. But
	 * do run it if this host last reported an unhealthy service, because other hosts may be waiting for the service
	 * to recover. */
	a->watch.since_ms = a->last_test.end_ms = sync_now_ms(s);
	if (s->mode != SYNC_FOREVER && (!sync_has_report(s) || r->health == SYNC_HEALTHY))
		a->watch.due_ms = UINT64_MAX;
	else if (s->turns == 0 && r->good_copy == 0)
		/* The host has no files yet, so delay the health check until it has had time to load them. */
		a->watch.due_ms = a->watch.since_ms + s->health_every_ms;
	agent_note_new_files(a);
	sync_news_begin(&a->news, s);
	end = run_rounds(a);
	sync_news_end(&a->news);
	return end;
}

enum sync_end sync_agent_run(const struct sync_settings *s, const struct sync_report *stored,
                             struct rfs_err *err)
{
	struct agent a = {
	        s, .local = {s, *stored, sync_phase_of_report(stored), .has_unused_copies = true},
	        .member.s = s, .random = s->random, .must_compare = true};
	struct sync_report *r = &a.local.report;
	enum sync_end end;

	rfs_check(s->random != 0 && s->health_pause_ms > 0 && (s->canary_ms == 0 || s->turns > 0));
	sync_report_put(&a.local.saved, stored);
	r->instance = r->instance != 0 ? r->instance : s->random;
	r->turns = s->turns;
	r->keeps_turn = s->turns > 0;
	r->machine = s->machine;
	r->canary_ms = s->canary_ms;
	a.may_repeat = r->commands != s->commands || r->good.id == 0 || !sync_has_report(s);
	end = start_agent(&a);
	*err = a.error;
	sync_member_free(&a.member);
	sync_tree_free(&a.head);
	buf_free(&a.local.saved);
	return end;
}
