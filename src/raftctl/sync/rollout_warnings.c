/* The warnings of `status` and `doctor` about rollouts. These commands must answer soon, however ill the cluster is. */
#include <string.h>
#include "../../base/clock.h"
#include "../../client/health/tolerance.h"
#include "../core/identity.h"
#include "../keys/calls/call.h"
#include "../keys/calls/own_rights.h"
#include "rollout.h"

#define FIRST_ANSWER_MS 700u
#define TURN_MS         20u

struct glance {
	struct ctl *ctl;
	uint64_t deadline_ms, last_deadline_ms; /* the second one applies after the first answer */
};

static void ask_until_deadline(void *glance, struct sync_call *calls, size_t n)
{
	static const struct fs_result late = {.err = RFS_ENOQUORUM};
	struct ctl_call sent[SYNC_CALLS_MAX] = {0};
	struct glance *g = glance;

	for (size_t i = 0; i < n && clock_mono_ms() < g->deadline_ms; i++)
		ctl_start(g->ctl, &sent[i], &calls[i].op);
	for (size_t i = 0; i < n; i++) {
		while (!sent[i].done && clock_mono_ms() < g->deadline_ms && !ctl_interrupted())
			ctl_turn(g->ctl, TURN_MS);
		if (sent[i].done)
			g->deadline_ms = g->last_deadline_ms;
		sync_call_finish(&calls[i], sent[i].done ? &sent[i].result : &late);
		ctl_call_end(&sent[i]);
	}
}

static int find_readable(struct glance *g, const struct sync_cluster *c, struct sync_summaries *all)
{
	struct sync_call get = {.op.kind = FS_OP_ACCESS_GET};
	struct own_rights rights = {0};
	int rc = 0;

	if (ctl_is_limited(g->ctl)) {
		ask_until_deadline(g, &get, 1);
		rc = own_rights_decode(g->ctl, &get.res, &rights);
		sync_calls_free(&get, 1);
	}
	if (rc == 0)
		rc = sync_find_boards(c, rights.view, "", all);
	own_rights_free(&rights);
	return rc;
}

bool rollout_glance(struct ctl *ctl, const struct survey *s, uint64_t timeout_ms,
                    struct sync_summaries *all)
{
	const struct tolerance t = tolerance_of_survey(s);
	const struct survey_node *leader = survey_answer_of(s, t.leader);
	const uint64_t start_ms = clock_mono_ms() + 4 * client_slack_ms(ctl->client);
	struct glance g = {ctl, start_ms + FIRST_ANSWER_MS, start_ms + timeout_ms};
	const struct sync_cluster cluster = {ask_until_deadline, &g, ctl->tls != NULL};
	const int64_t now_ns = leader != NULL ? (int64_t)(leader->status.date_ms * 1000000u) : 0;
	bool is_complete;

	if (!t.has_quorum || !t.reaches_leader || ctl_is_witness(ctl) ||
	    (leader != NULL && leader->status.is_busy))
		return true;
	is_complete = find_readable(&g, &cluster, all) == 0 || all->n == 0;
	for (size_t i = 0; i < all->n; i++) {
		const int rc = sync_summary_read(&cluster, &all->at[i], now_ns);

		is_complete &= ctl_exit_of(rc) != CTL_NO_ANSWER;
	}
	return is_complete;
}

static bool is_concerned(const struct sync_summary *s, const struct sync_host *h,
                         enum rollout_warning what)
{
	if (what == ROLLOUT_WARN_UNHEALTHY)
		return sync_host_is_unhealthy(h);
	return what == ROLLOUT_WARN_BEHIND ? sync_host_is_behind(s, h)
	                                   : s->state == SYNC_STATE_REJECTED &&
	                                             sync_host_result(s, h) == SYNC_HOST_FAILED;
}

const struct sync_host *rollout_put_warning(struct buf *out, const struct sync_summary *s,
                                            enum rollout_warning what)
{
	const struct sync_host *first = NULL;
	size_t n = 0;

	for (size_t i = 0; i < s->board.n; i++)
		if (is_concerned(s, s->board.hosts[i], what) && n++ == 0)
			first = s->board.hosts[i];
	if (first == NULL)
		return NULL;
	if (what == ROLLOUT_WARN_REJECTED) {
		rollout_put_state(out, s);
		buf_printf(out, ": ");
	} else if (what == ROLLOUT_WARN_UNHEALTHY) {
		text_put_escaped(out, s->key, strlen(s->key));
		buf_printf(out, ": %zu %s ", n,
		           n == 1 ? "host is unhealthy:" : "hosts are unhealthy, such as");
	} else {
		text_put_escaped(out, s->key, strlen(s->key));
		buf_printf(out, ": %zu %s ", n,
		           n == 1 ? "host stays behind:" : "hosts stay behind, such as");
	}
	rollout_put_host(out, s, first);
	if (what == ROLLOUT_WARN_UNHEALTHY && s->is_blocked) {
		buf_printf(out, "; ");
		rollout_put_obstacle(out, s);
	}
	return first;
}

bool rollout_put_mixed_turns(struct buf *out, const struct sync_summary *s)
{
	bool has_turns = false;
	size_t n = 0;

	for (size_t i = 0; i < s->board.n; i++)
		has_turns |=
		        sync_host_is_up(s->board.hosts[i]) && s->board.hosts[i]->report.turns > 0;
	for (size_t i = 0; has_turns && i < s->board.n; i++) {
		const struct sync_host *h = s->board.hosts[i];

		if (!h->is_valid || !sync_host_is_up(h) || h->report.turns > 0)
			continue;
		if (n++ == 0)
			text_put_escaped(out, s->key, strlen(s->key));
		buf_printf(out, "%s",
		           n == 1 ? ": some hosts take turns, but at-a-time is not set on " : ", ");
		text_put_escaped(out, h->name, strlen(h->name));
	}
	if (n > 0)
		buf_printf(out, ". A bad version is loaded there at once");
	return n > 0;
}
