/* The agent works in rounds. Each round reads the directory and the board, takes at most one step toward the version that
 * the host should have, and publishes the result. A round that fails is simply repeated. */
#include "agent.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include "../base/minmax.h"
#include "local.h"
#include "member.h"
#include "news.h"
#include "rules.h"

#define RETRY_MS     250u
#define RETRY_MAX_MS 8000u
/* All hosts that wait for a turn together read the board once in this time. The others read it less often. */
#define WAITING_PAUSE_MS 10u
#define IDLE_PAUSE_MS    30u
/* After this many rounds in a row, -EAGAIN from the directory is a problem. */
#define RESTLESS_ROUNDS 5u

struct agent {
	const struct sync_settings *s;
	struct sync_local local;
	struct sync_member member;
	struct sync_news news;
	struct sync_tree head;
	uint64_t order_index; /* of the last order */
	uint64_t lost_id;     /* a version that the history no longer has */
	uint64_t tried_id;    /* a version that has not revived the failed service */
	uint64_t random;
	uint64_t tested_ms; /* when the last test has ended */
	unsigned failed_rounds, restless_rounds;
	bool must_compare;          /* somebody may have changed the local files */
	bool may_repeat;            /* a test that has failed on this host */
	struct rfs_err failed_test; /* the last one of this process */
	/* So that each is logged once: */
	struct rfs_err last_error;
	int report_error;
	uint64_t rejected_id;
};

static bool has_report(const struct sync_settings *s)
{
	return s->mode == SYNC_FOREVER || (s->mode == SYNC_ONCE && s->turns > 0);
}

/* ---- reading and publishing ---- */

/* A cluster that was restored uses its log indexes again. What the host remembers is older than all of them. */
static void forget_future(struct sync_report *r, uint64_t index)
{
	r->good.seen = r->good.seen > index ? 1 : r->good.seen;
	r->settled.seen = r->settled.seen > index ? 1 : r->settled.seen;
	for (size_t i = 0; i < r->n_failures; i++)
		r->failures[i].index = min_u64(r->failures[i].index, index);
}

static int scan_head(struct agent *a, struct rfs_err *err)
{
	const int rc = sync_tree_scan(a->s->cluster, a->s->key, &a->head, err);

	if (rc != 0)
		return rc;
	a->news.must_scan = false;
	if (a->head.order.index != a->order_index) {
		a->must_compare = true;
		a->tried_id = 0;
	}
	a->news.scanned_index = a->head.version.seen;
	a->order_index = a->head.order.index;
	forget_future(&a->local.report, a->head.version.seen);
	return 0;
}

/* A host without turns works on if it cannot report. */
static int excuse_report(struct agent *a, int rc, const struct rfs_err *err)
{
	if (a->s->turns > 0)
		return rc == -EAGAIN ? RFS_EWAITING : rc;
	if (rc != 0 && rc != a->report_error && rc != -EAGAIN && !sync_is_outage(rc))
		sync_log(a->s, rc != -EACCES, "%s", err->msg);
	a->report_error = rc;
	return 0;
}

static int publish_report(struct agent *a, struct rfs_err *err)
{
	if (a->member.self == NULL)
		return 0;
	return excuse_report(a, sync_member_publish(&a->member, &a->local.report, err), err);
}

static int read_board(struct agent *a, struct rfs_err *err)
{
	const struct sync_settings *s = a->s;
	int rc = 0;

	if (has_report(s)) {
		rc = excuse_report(a, sync_member_join(&a->member, &a->local.report, err), err);
		/* The report on the board must not promise more than a crash would leave. */
		rc = rc == 0 ? sync_local_save(&a->local, err) : rc;
		return rc == 0 ? publish_report(a, err) : rc;
	}
	if (s->turns > 0)
		rc = sync_board_read(s->cluster, s->key, NULL, &a->member.board);
	return rc == 0 ? 0
	               : rfs_err_set(err, rc, "cannot read " SYNC_BOARDS "/%s: %s", s->key,
	                             rfs_strerror(rc));
}

/* ---- one step ---- */

static const char *find_own_failure(const struct agent *a, uint64_t id)
{
	const struct sync_failure *f = sync_report_failure(&a->local.report, id);

	return f == NULL || sync_is_forgiven(&a->head.order, id, f->index) ? NULL : f->message;
}

static struct sync_version choose_target(struct agent *a)
{
	const struct sync_board *b = &a->member.board;
	const struct sync_tree *head = &a->head;
	const struct sync_report *r = &a->local.report;
	struct sync_version v;

	if (r->turns == 0)
		return head->version;
	/* A new host first gets a version to which it can go back. */
	v = r->good.id == 0 ? sync_newest_passed(b, &head->order) : (struct sync_version){0};
	if (v.id != 0 &&
	    (a->s->mode == SYNC_PREPARE ||
	     (v.id != a->lost_id && (a->may_repeat || find_own_failure(a, v.id) == NULL))))
		return v;
	if (a->may_repeat && !sync_others_reject(b, &head->order, head->version.id, a->member.self))
		return head->version;
	v = sync_target(b, head, &(struct sync_host){.report = *r});
	if (v.id != 0 && v.id != head->version.id && a->rejected_id != head->version.id) {
		sync_log(a->s, true,
		         "version %" PRIu64 " is rejected, so this host uses version %" PRIu64,
		         head->version.number, v.number);
		a->rejected_id = head->version.id;
	}
	/* The settled version is still better than a rejected one. */
	if (v.id == a->lost_id && r->settled.id != 0 && r->good.id != r->settled.id &&
	    sync_is_rejected(b, &head->order, r->good.id))
		return r->settled;
	return v;
}

static int begin_test(struct agent *a, const struct sync_version *v, struct rfs_err *err)
{
	struct sync_member *m = &a->member;
	struct sync_report *r = &a->local.report;
	const bool needs_turn = r->turns > 0 && !sync_is_urgent(&m->board, &a->head.order, v->id);
	int rc;

	if ((a->news.has_changes && !a->news.is_restless) || a->s->shell->must_stop(a->s->ctx) ||
	    (needs_turn && (!sync_has_free_turn(&m->board, m->self) ||
	                    sync_must_yield(&m->board, &a->head.order, v->id, m->self))))
		return RFS_EWAITING;
	r->problem[0] = '\0';
	r->testing = *v;
	r->test_index = a->head.version.seen;
	r->test_session = m->self != NULL ? m->self->alive.owner : 0;
	rc = needs_turn ? excuse_report(a, sync_member_claim(m, r, err), err)
	                : publish_report(a, err);
	if (rc != 0)
		r->testing = (struct sync_version){0};
	return rc;
}

/* Whether the host may load the version even if it cannot test it. */
static bool is_trusted(const struct agent *a, uint64_t id)
{
	const struct sync_board *b = &a->member.board;

	return a->s->turns == 0 || sync_has_passed(b, id) ||
	       (sync_is_urgent(b, &a->head.order, id) && !sync_others_can_test(b, a->member.self));
}

/* If the service has failed on all hosts, the version may be the cure. So each host tries it once. */
static bool may_go_first(const struct agent *a, uint64_t id)
{
	const enum sync_service service = a->s->shell->get_service(a->s->ctx);

	return service == SYNC_SERVICE_RUNS ||
	       (service == SYNC_SERVICE_HAS_FAILED && a->tried_id != id &&
	        !sync_others_can_test(&a->member.board, a->member.self));
}

static int explain_waiting(const struct agent *a, const struct sync_version *v, struct rfs_err *err)
{
	const char *more = "";

	if (a->tried_id == v->id)
		more = ". It has not revived the service here";
	else if (!sync_is_urgent(&a->member.board, &a->head.order, v->id))
		more = ", or be sent with 'raftctl rollout urgent'";
	return rfs_err_set(err, -ESRCH,
	                   "the service does not run, so version %" PRIu64
	                   " must first pass on another host%s",
	                   v->number, more);
}

/* Whether the directory has never had a file, as after mkdir or `raftctl access grant`, while the host has a version. */
static bool is_placeholder(const struct agent *a)
{
	const struct sync_tree *t = &a->head;

	return t->n == 1 && t->files->attr.mtime_ns == t->files->attr.atime_ns &&
	       t->order.id != t->version.id && a->local.report.good.id != 0;
}

static int test_version(struct agent *a, const struct sync_version *v, struct rfs_err *err)
{
	const int result = sync_local_test(&a->local, is_trusted(a, v->id), err);
	int rc = result;

	a->must_compare = a->may_repeat = false;
	a->news.must_erase = true;
	if (result == -ECANCELED) {
		(void)rfs_err_set(&a->failed_test, rc, "version %" PRIu64 " is not loaded: %s",
		                  v->number, err->msg);
		if (a->member.self != NULL)
			sync_member_warn(&a->member, &a->local.report);
	}
	if (result == -ECANCELED || result == -ESRCH)
		rc = sync_local_go_back(&a->local, err);
	if (result == -ESRCH) {
		sync_report_remove_failure(&a->local.report, v->id);
		a->tried_id = v->id;
	}
	a->tested_ms = a->s->shell->now_ms(a->s->ctx);
	return rc != 0 ? rc : -EINPROGRESS;
}

static int load_version(struct agent *a, const struct sync_version *v, struct rfs_err *err)
{
	const struct sync_settings *s = a->s;
	const bool is_fetched = a->local.next_id == v->id;
	int rc = sync_local_fetch(&a->local, &a->head, v, err);

	if (rc == RFS_ENOTKEPT && a->lost_id != v->id) {
		a->lost_id = v->id;
		return -EINPROGRESS;
	}
	if (rc != 0)
		return rc;
	if (!is_fetched && sync_local_adopt(&a->local, v)) {
		a->must_compare = false;
		return -EINPROGRESS;
	}
	if (s->mode == SYNC_PREPARE)
		return sync_local_prepare(&a->local, v, is_trusted(a, v->id), err);
	if (v->id == a->head.version.id && is_placeholder(a))
		return rfs_err_set(err, -ENODATA,
		                   "%s is new and empty, so this host keeps its files", s->key);
	if (!is_trusted(a, v->id) && !may_go_first(a, v->id))
		return explain_waiting(a, v, err);
	rc = begin_test(a, v, err);
	return rc != 0 ? rc : test_version(a, v, err);
}

static void review_good_version(struct agent *a)
{
	const struct sync_board *b = &a->member.board;
	struct sync_report *r = &a->local.report;

	if (r->untested[0] != '\0' && a->s->shell->get_service(a->s->ctx) == SYNC_SERVICE_RUNS)
		r->untested[0] = '\0';
	/* The directory has returned to this version, which is therefore newer than those in between. */
	if (r->good.id == a->head.version.id && sync_has_later_version(b, &r->good))
		r->good = a->head.version;
	if (r->turns == 0 || r->settled.id == r->good.id ||
	    sync_may_settle(b, &a->head.order, r->good.id))
		sync_local_settle(&a->local);
}

/* Returns 0 if the host has the right version; -EINPROGRESS after a step; RFS_EWAITING if it must wait for news. */
static int take_step(struct agent *a, struct rfs_err *err)
{
	const struct sync_version *good = &a->local.report.good, v = choose_target(a);
	const char *failure = find_own_failure(a, v.id != 0 ? v.id : a->head.version.id);

	if (failure != NULL && (!a->may_repeat || v.id == 0))
		return rfs_err_set(err, -ECANCELED, "version %" PRIu64 " is not loaded: %s",
		                   v.id != 0 ? v.number : a->head.version.number, failure);
	if (v.id == 0)
		return rfs_err_set(err, -ECANCELED,
		                   "version %" PRIu64 " is rejected, and no other has passed",
		                   a->head.version.number);
	if (v.id != good->id || (a->must_compare && v.id == a->head.version.id))
		return load_version(a, &v, err);
	return 0;
}

/* ---- the rounds ---- */

static int read_and_step(struct agent *a, struct rfs_err *err)
{
	struct rfs_err unused;
	int rc = a->local.report.testing.id != 0 ? sync_local_go_back(&a->local, err) : 0;

	a->member.self = NULL;
	if (rc == 0 && a->news.must_scan)
		rc = scan_head(a, err);
	if (rc != 0 && !sync_is_outage(rc) && a->s->mode == SYNC_FOREVER)
		(void)read_board(a, &unused); /* to report the problem */
	rc = rc == 0 ? read_board(a, err) : rc;
	if (rc == 0 && sync_head_is_stale(&a->member.board, &a->head))
		rc = scan_head(a, err);
	if (rc == 0 && a->local.report.good.id != 0)
		review_good_version(a);
	return rc == 0 ? take_step(a, err) : rc;
}

static bool is_under_way(int rc)
{
	return rc == -EINPROGRESS || rc == RFS_EWAITING;
}

static bool is_closed(const struct agent *a)
{
	return sync_ask(a->s->cluster, &(struct fs_op){FS_OP_RESOLVE, .path = fs_str_of(a->s->key)},
	                NULL) == -EACCES;
}

/* `destroy -r` removes a directory together with its rights, so the host cannot ask which files were destroyed. */
static void erase_destroyed(struct agent *a)
{
	if (!a->news.must_erase)
		return;
	a->news.must_erase = false;
	if (!sync_local_erase(&a->local, a->head.version.id,
	                      sync_news_blames_destroy(&a->news) && is_closed(a)))
		a->news.must_erase = true;
}

static int run_round(struct agent *a, struct rfs_err *err)
{
	struct sync_local *l = &a->local;
	int rc = read_and_step(a, err), last;
	struct rfs_err later;

	a->restless_rounds = rc == -EAGAIN ? a->restless_rounds + 1 : 0;
	a->news.must_scan |= rc == -EAGAIN;
	if (rc == -EAGAIN && a->restless_rounds < RESTLESS_ROUNDS)
		rc = -EINPROGRESS;
	if (sync_is_outage(rc)) {
		(void)sync_local_save(l, &later);
		return rc;
	}
	if (!is_under_way(rc) && l->report.testing.id == 0) {
		if (rc != -ESRCH)
			sync_local_drop_next(l);
		erase_destroyed(a);
	}
	sync_set_message(l->report.problem,
	                 rc == 0 || rc == -ECANCELED || is_under_way(rc) ? "" : err->msg);
	last = sync_local_save(l, &later);
	if (last == 0) {
		last = publish_report(a, &later);
	} else {
		sync_set_message(l->report.problem, later.msg);
		(void)publish_report(a, err);
	}
	if (last != 0)
		*err = later;
	return last != 0 ? last : rc;
}

/* Each report wakes all hosts. So that a large fleet does not flood the leader, the pause grows with their number. */
static uint64_t choose_pause_ms(struct agent *a, bool waits)
{
	const struct sync_board *b = &a->member.board;
	uint64_t ms = 0;

	for (size_t i = 0; i < b->n; i++) {
		const struct sync_host *h = b->hosts[i];

		if (sync_host_is_up(h) && !waits)
			ms += IDLE_PAUSE_MS;
		else if (sync_host_is_up(h) && h->report.good.id != a->local.next_id &&
		         !sync_host_is_testing(h))
			ms += WAITING_PAUSE_MS;
	}
	a->random = a->random * 6364136223846793005u + 1; /* Knuth's generator for MMIX */
	return ms / 2 + (a->random >> 33) % (ms + 1);
}

static uint64_t time_to_repeat_ms(const struct agent *a)
{
	const uint64_t passed_ms = a->s->shell->now_ms(a->s->ctx) - a->tested_ms;

	return a->s->repeat_ms - min_u64(passed_ms, a->s->repeat_ms);
}

static void wait_after_round(struct agent *a, int rc, const struct rfs_err *err)
{
	const bool is_error = rc != 0 && rc != -ECANCELED && !is_under_way(rc);
	const bool repeats = rc == -ECANCELED && a->s->repeat_ms != 0;
	uint64_t retry_ms = UINT64_MAX, pause_ms = choose_pause_ms(a, rc == RFS_EWAITING);

	if ((is_error || rc == -ECANCELED) && rc != -EINTR &&
	    strcmp(err->msg, a->last_error.msg) != 0)
		sync_log(a->s, true, "%s", err->msg);
	if (!is_under_way(rc))
		a->last_error = rc != 0 ? *err : (struct rfs_err){0};
	if (is_error || (a->report_error != 0 && a->report_error != -EACCES))
		retry_ms = min_u64((uint64_t)RETRY_MS << min_u64(a->failed_rounds++, 16),
		                   RETRY_MAX_MS);
	else
		a->failed_rounds = 0;
	if (is_error && rc != -ESRCH)
		pause_ms = retry_ms;
	if (is_under_way(rc))
		retry_ms = rc == -EINPROGRESS ? 0 : pause_ms + RETRY_MAX_MS;
	if (repeats)
		retry_ms = min_u64(retry_ms, time_to_repeat_ms(a));
	sync_news_wait(&a->news, pause_ms, retry_ms);
	a->may_repeat |= repeats && time_to_repeat_ms(a) == 0;
}

static bool is_prepared(const struct agent *a)
{
	return a->s->mode == SYNC_PREPARE && a->local.report.good_copy != 0;
}

static int run_rounds(struct agent *a, struct rfs_err *err)
{
	while (!a->s->shell->must_stop(a->s->ctx)) {
		const int rc = run_round(a, err);

		if (a->s->mode == SYNC_ONCE && rc == 0 && a->failed_test.code != 0) {
			*err = a->failed_test;
			return err->code;
		}
		if (a->s->mode != SYNC_FOREVER && !is_under_way(rc))
			return rc;
		if (a->member.is_muted)
			return rfs_err_set(err, -ECONNABORTED,
			                   "this host has lost its right to report");
		wait_after_round(a, rc, err);
	}
	return rfs_err_set(err, -EINTR, "interrupted");
}

int sync_agent_run(const struct sync_settings *s, const struct sync_report *stored,
                   struct rfs_err *err)
{
	struct agent a = {s, .local = {s, *stored, .has_unused_copies = true}, .member.s = s,
	                  .random = s->random, .must_compare = true};
	struct sync_report *r = &a.local.report;
	int rc;

	sync_report_put(&a.local.saved, stored);
	r->instance = r->instance != 0 ? r->instance : s->random;
	r->turns = s->turns;
	a.may_repeat = r->commands != s->commands || r->good.id == 0 || !has_report(s);
	rc = sync_local_go_back(&a.local, err);
	if (rc == 0 && !is_prepared(&a))
		rc = sync_local_save(&a.local, err);
	if (rc == 0 && !is_prepared(&a)) {
		sync_news_begin(&a.news, s, has_report(s));
		rc = run_rounds(&a, err);
		sync_news_end(&a.news);
	}
	sync_member_free(&a.member);
	sync_tree_free(&a.head);
	buf_free(&a.local.saved);
	return rc;
}
