/* Asks the nodes for their lists of mounts, and merges them. */
#include "mount_list.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../base/fields.h"
#include "../base/mem.h"
#include "../client/health/tolerance.h"
#include "../status/facts.h"

#define ANSWER_MS 2000u

bool mount_is_heard(const struct wire_mount *m)
{
	return mount_is_running(m) && m->silent_ms < MOUNT_HEARD_MS;
}

/* ---- merging ---- */

static int compare_places(const struct wire_mount *a, const struct wire_mount *b)
{
	int order = strcmp(a->host, b->host);

	order = order != 0 ? order : strcmp(a->mount_point, b->mount_point);
	return order != 0 ? order : strcmp(a->hostname, b->hostname);
}

/* Several nodes may list the same mount. This function ranks their entries: the one with the lowest rank has the best
 * information, and is kept. */
static uint64_t rank_of(const struct wire_mount *m)
{
	/* The node that sent this entry has never heard from the mount, so silent_ms is that node's uptime. These
	 * entries rank last. Among them, prefer the entry from the node that has been running longest. */
	if (m->state == WIRE_MOUNT_UNKNOWN)
		return UINT64_MAX - m->silent_ms;
	/* Prefer the entry of the node that has heard from the mount most recently. In a near tie, prefer a node that
	 * is still connected to the mount. So the state "lost" adds a penalty. */
	return m->silent_ms + (m->state == WIRE_MOUNT_LOST ? WIRE_MOUNT_REPORT_MS : 0);
}

static int compare_entries(const void *a, const void *b)
{
	const int order = compare_places(a, b);

	return order != 0 ? order : (rank_of(a) > rank_of(b)) - (rank_of(a) < rank_of(b));
}

/* Whether `m` is a distinct mount, and not a duplicate of one of the `n` entries in `kept`, which sort before `m`.
 *
 * Cloned machines have the same host name and mount point. Their mounts differ only in `run`, a random id of the
 * mount's process. If the status report of `m` is overdue, `m` is treated as a duplicate even with a different `run`.
 * It is then probably an earlier process that died when its host lost power. */
static bool is_another_mount(const struct wire_mount *kept, size_t n, const struct wire_mount *m)
{
	for (; n > 0 && compare_places(&kept[n - 1], m) == 0; n--)
		if (kept[n - 1].run == m->run || !mount_is_heard(m))
			return false;
	return true;
}

static void drop_older_entries(struct mount_list *list)
{
	size_t kept = 0;

	if (list->n > 0)
		qsort(list->at, list->n, sizeof(*list->at), compare_entries);
	for (size_t i = 0; i < list->n; i++)
		if (is_another_mount(list->at, kept, &list->at[i]))
			list->at[kept++] = list->at[i];
	list->n = kept;
}

/* Returns a priority for the mount's state: 0 for "unknown", 1 for "unmounted", and 2 for all others. Of each host's
 * mounts, mount_list_merge() keeps only those with the highest priority. */
static int level_of(const struct wire_mount *m)
{
	return m->state == WIRE_MOUNT_UNKNOWN ? 0 : m->state == WIRE_MOUNT_UNMOUNTED ? 1 : 2;
}

void mount_list_merge(struct mount_list *list, bool has_roster)
{
	size_t kept = 0, end;

	drop_older_entries(list);
	for (size_t first = 0; first < list->n; first = end) {
		int level = has_roster ? 0 : 2;

		for (end = first;
		     end < list->n && strcmp(list->at[end].host, list->at[first].host) == 0; end++)
			level = level_of(&list->at[end]) > level ? level_of(&list->at[end]) : level;
		for (size_t i = first; i < end; i++)
			if (level_of(&list->at[i]) == level)
				list->at[kept++] = list->at[i];
	}
	list->n = kept;
}

/* ---- fetching the lists of mounts from the nodes ---- */

struct fetch {
	struct mount_list *list;
	/* Receives the nodes' replies, and is cleared after each reply. */
	struct buf answer;
	size_t pending;
};

static void on_answer(void *ctx, int code, const char *)
{
	struct fetch *f = ctx;
	struct mount_list *list = f->list;
	struct reader r = reader_of(f->answer.data, f->answer.len);
	struct wire_mount m;

	while (code == 0 && fields_next_item(&r, &wire_mount_fields, &m)) {
		list->at = mem_grow(list->at, &list->cap, list->n + 1, sizeof(m));
		list->at[list->n++] = m;
	}
	list->is_known |= code == 0 && !r.bad;
	list->has_error |= (code != 0 && code != -EACCES) || r.bad;
	buf_clear(&f->answer);
	f->pending--;
}

bool mount_list_may_miss_reports(const struct survey *s)
{
	const struct tolerance t = tolerance_of_survey(s);

	return !t.reaches_leader && (t.has_quorum || t.is_partial);
}

static void doubt_lost_mounts(const struct survey *s, struct mount_list *list)
{
	if (!mount_list_may_miss_reports(s))
		return;
	for (struct wire_mount *m = list->at; m < list->at + list->n; m++) {
		bool is_beside_node = false;

		for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
			is_beside_node |=
			        n->reachable && strcmp(survey_name_of(s, n->at.id), m->host) == 0;
		if (m->state == WIRE_MOUNT_LOST && !is_beside_node)
			m->state = WIRE_MOUNT_UNKNOWN;
	}
}

void mount_list_fetch_from(struct cluster *c, const struct survey *s, raft_id id,
                           struct mount_list *list)
{
	struct fetch f = {.list = list};
	const uint64_t answer_ms = ANSWER_MS + 2 * client_slack_ms(c->client);
	bool has_roster = false;

	*list = (struct mount_list){0};
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (!n->reachable || n->hidden || n->status.is_witness ||
		    (id != 0 && n->at.id != id))
			continue;
		has_roster |= n->status.members[0].name[0] != '\0';
		f.pending++;
		client_list_mounts(c->client, &n->at, answer_ms, &f.answer, on_answer, &f);
	}
	while (f.pending > 0)
		cluster_turn(c, ANSWER_MS);
	buf_free(&f.answer);
	mount_list_merge(list, has_roster);
	if (list->n > 0)
		doubt_lost_mounts(s, list);
}

void mount_list_fetch(struct cluster *c, const struct survey *s, struct mount_list *list)
{
	mount_list_fetch_from(c, s, 0, list);
}
