/* Finds the members that keep the cluster from switching to a newer protocol version: those that run an old release,
 * have the setting protocol_version_max, or do not respond. */
#include "old_protocol.h"

#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include "../base/log.h"

#define GRACE_MS 1000u

/* Returns the newest protocol version that a node running `release` is known to support. The node's setting
 * protocol_version_max is ignored. */
static uint32_t version_of_release(const char *release)
{
	static const struct {
		const char *release;
		uint32_t version;
	} since[] = {
	        {RAFTFS_VERSION, FS_VERSION_MAX}, {"1.2", FS_VERSION_1_2}, {"1.1", FS_VERSION_1_1},
	        {"1.0", FS_VERSION_1_0},          {"0.4", FS_VERSION_0_4}, {"0.3", FS_VERSION_0_3},
	        {"0.2", FS_VERSION_0_2},
	};

	for (size_t i = 0; i < sizeof(since) / sizeof(since[0]); i++)
		if (strverscmp(release, since[i].release) >= 0)
			return since[i].version;
	return 0;
}

static void explain_node(const struct wire_status *st, struct buf *out)
{
	const uint32_t supported = version_of_release(st->version);

	if (st->protocol_version_max < supported)
		buf_printf(out,
		           ". Node %llu has protocol_version_max = %u: remove that setting from "
		           "its cluster file, and restart the node",
		           ull(st->node_id), st->protocol_version_max);
	if (supported < FS_VERSION_MAX && st->protocol_version_max < FS_VERSION_MAX)
		buf_printf(out, ". Node %llu runs the older release %s: upgrade it",
		           ull(st->node_id), st->version);
}

void old_protocol_explain(const struct survey *s, struct buf *out)
{
	const struct wire_status *st = survey_membership(s);

	if (st == NULL || st->protocol_version >= FS_VERSION_MAX)
		return;
	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++) {
		const struct survey_node *n = survey_answer_of(s, m->id);

		if (n != NULL)
			explain_node(&n->status, out);
		else
			buf_printf(out,
			           ". Node %llu does not respond, and the protocol version is "
			           "raised only when all members support it",
			           ull(m->id));
	}
}

int old_protocol_fail(struct cluster *c, struct failure *f, const char *fmt, ...)
{
	struct buf text = {0};
	char what[2 * PATH_MAX];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(what, sizeof(what), fmt, ap);
	va_end(ap);
	buf_printf(&text, "%s", what);
	if (c->client != NULL)
		old_protocol_explain(cluster_survey(c, c->timeout_ms, GRACE_MS), &text);
	(void)failure_set(f, -EOPNOTSUPP, "%s", (const char *)text.data);
	buf_free(&text);
	return -EOPNOTSUPP;
}
