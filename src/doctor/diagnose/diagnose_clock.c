/* Compares the clock of this host with those of the nodes. Raft does not need synchronized clocks, but certificates,
 * tokens and file times do. Only a proven offset counts, so a slow reply never causes a finding. */
#include "../../base/log.h"
#include "advice.h"

/* A larger offset to any node is a problem. */
#define PROBLEM_MS 2000
/* Files get their times from the leader's clock, and programs compare these times with this host's clock. A larger offset
 * to a possible leader causes a warning. Hosts that use the same time server stay well below it. */
#define WARNING_MS 20

#define ENABLE_NTP SHELL_LITERAL("timedatectl set-ntp true")

static struct clock_offset offset_of(const struct diagnosis *d, const struct survey_node *n)
{
	struct clock_offset offset = d->facts->clocks[n - d->survey->nodes];

	if (!offset.is_known)
		clock_offset_add_reply(&offset, n);
	return offset;
}

static bool differs_by_more(const struct diagnosis *d, const struct survey_node *n,
                            int64_t limit_ms)
{
	const struct clock_offset offset = offset_of(d, n);

	return clock_offset_proven_ms(&offset) > limit_ms;
}

static bool is_leader(const struct diagnosis *d, const struct survey_node *n)
{
	struct survey_leader leader;

	survey_get_leader(d->survey, &leader);
	return leader.known && leader.id == n->at.id;
}

/* Whether the node can become leader without an administrator's command. */
static bool may_lead(const struct diagnosis *d, const struct survey_node *n)
{
	const struct wire_member *m = survey_member_of(survey_membership(d->survey), n->at.id);

	return m != NULL && !m->is_witness && (!m->learner || m->promote);
}

/* Whether `n` deserves a warning. The host of a witness has no mount, so file times do not matter there. */
static bool skews_file_times(const struct diagnosis *d, const struct survey_node *n)
{
	const bool is_on_witness = d->facts->has_record && d->facts->host.is_witness;

	return !is_on_witness && may_lead(d, n) && differs_by_more(d, n, WARNING_MS) &&
	       !differs_by_more(d, n, PROBLEM_MS);
}

/* Append the offset of `n` to a list. */
static void put_offset(const struct diagnosis *d, const struct survey_node *n, struct buf *list)
{
	const struct clock_offset offset = offset_of(d, n);

	buf_printf(list, "%snode %llu%s ", list->len > 0 ? "; " : "", ull(n->at.id),
	           is_leader(d, n) ? ", the leader," : "");
	clock_offset_describe(&offset, list);
}

static void report_wrong_date(struct diagnosis *d, const struct survey_node *n, bool wrong_here)
{
	const struct clock_offset offset = offset_of(d, n);

	report_add(d->report, FINDING_PROBLEM,
	           "the clock of this host is %.0f s %s that of node %llu",
	           (double)clock_offset_proven_ms(&offset) / 1000,
	           offset.max_ms < 0 ? "ahead of" : "behind", ull(n->at.id));
	report_elsewhere(d->report, STEP_FIX, ENABLE_NTP, "on %s%s",
	                 wrong_here ? "this host, then on " : "", n->at.host);
}

/* Add one warning for all nodes that skew file times. Returns false if there is no such node. */
static bool report_skewed_file_times(struct diagnosis *d)
{
	struct buf offsets = {0}, hosts = {0};
	bool is_skewed_now = false;

	for (size_t i = 0; i < d->n_sorted; i++) {
		const struct survey_node *n = d->sorted[i];

		if (!skews_file_times(d, n))
			continue;
		is_skewed_now |= is_leader(d, n);
		put_offset(d, n, &offsets);
		buf_printf(&hosts, "%s%s", hosts.len > 0 ? " and " : "", n->at.host);
	}
	if (offsets.len == 0)
		return false;
	report_add(d->report, FINDING_WARNING,
	           "file times %s the clock of this host, which misleads build tools and "
	           "incremental backups: %s",
	           is_skewed_now ? "do not match" : "after a change of leader may not match",
	           (const char *)offsets.data);
	report_elsewhere(d->report, STEP_FIX, ENABLE_NTP, "on this host, then on %s",
	                 (const char *)hosts.data);
	report_task(d->report, STEP_FIX,
	            "if the offset stays, let these hosts use the same time server");
	buf_free(&offsets);
	buf_free(&hosts);
	return true;
}

static void report_harmless_offsets(struct diagnosis *d)
{
	SCOPED(buf_free) struct buf offsets = {0};
	bool do_all_match = true;

	for (size_t i = 0; i < d->n_sorted; i++) {
		if (d->sorted[i]->reachable)
			put_offset(d, d->sorted[i], &offsets);
		do_all_match &= !differs_by_more(d, d->sorted[i], WARNING_MS);
	}
	report_add(d->report, FINDING_OK, "%s: %s",
	           do_all_match ? "the clock of this host matches those of all responding nodes"
	                        : "no clock offset affects file times on this host",
	           (const char *)offsets.data);
}

void diagnose_clock(struct diagnosis *d)
{
	size_t n_known = 0, n_wrong = 0;

	for (size_t i = 0; i < d->n_sorted; i++) {
		n_known += offset_of(d, d->sorted[i]).is_known;
		n_wrong += differs_by_more(d, d->sorted[i], PROBLEM_MS);
	}
	if (n_known == 0) {
		report_add(d->report, FINDING_SKIPPED,
		           "cannot compare the clocks: no node has sent its time");
		return;
	}
	for (size_t i = 0; i < d->n_sorted; i++)
		if (differs_by_more(d, d->sorted[i], PROBLEM_MS))
			report_wrong_date(d, d->sorted[i], 2 * n_wrong >= n_known);
	if (!report_skewed_file_times(d) && n_wrong == 0)
		report_harmless_offsets(d);
}
