/* Finds a user command in the history in two steps: first the log indexes at which it begins and ends, and then its
 * changes. */
#include "found.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include "../../base/mem.h"
#include "../../cluster/explain.h"
#include "author.h"

/* A change from before release 0.3.0 does not record its command, so the end of that command is unknown. The search
 * assumes that the command ends at most this long after the change, and reads backwards from there. */
#define GROUP_NS_MAX (600ll * 1000000000)
#define SEARCH_ENDED 1

void history_found_free(struct history_found *found)
{
	for (size_t i = 0; i < found->n; i++) {
		free((char *)found->lines[i].path);
		free((char *)found->lines[i].old_path);
	}
	free(found->lines);
	free(found->who);
	free(found->host);
	free(found->choice.commands);
	*found = (struct history_found){0};
}

void history_found_set(struct history_found *found, const struct history_group *g)
{
	const struct past_stamp *s = &g->stamp;
	SCOPED(buf_free) struct buf who = {0};

	history_put_host_and_user(&who, s);
	if (s->program.len > 0)
		buf_put_u8(&who, ' ');
	buf_put(&who, s->program.p, s->program.len);
	history_found_free(found);
	*found = (struct history_found){
	        {s->index, s->date_ns, .job = s->job, .command = s->command},
	        mem_strndup((const char *)who.data, who.len),
	        mem_strndup(s->author.len > 0 ? s->author.p : "", s->author.len),
	        s->index,
	        g->first_index,
	        g->from,
	        mem_dup(g->lines, g->n_lines * sizeof(*g->lines)),
	        g->n_lines,
	        .has_inner_changes = g->has_inner_changes};
	(void)snprintf(found->program, sizeof(found->program), "%.*s", (int)s->program.len,
	               s->program.len > 0 ? s->program.p : "");
	(void)snprintf(found->user, sizeof(found->user), "%.*s", (int)s->user.len,
	               s->user.len > 0 ? s->user.p : "");
	for (struct history_line *line = found->lines; line < found->lines + found->n; line++) {
		line->path = mem_strdup(line->path);
		line->old_path = mem_strdup(line->old_path);
		line->other = NULL;
	}
}

static int compare_with_line(const void *path, const void *line)
{
	return history_path_cmp(path, ((const struct history_line *)line)->path);
}

struct history_line *history_found_line(const struct history_found *found, const char *path)
{
	return found->n > 0 ? bsearch(path, found->lines, found->n, sizeof(*found->lines),
	                              compare_with_line)
	                    : NULL;
}

static int take_any_group(const struct history_group *g, void *found)
{
	history_found_set(found, g);
	return SEARCH_ENDED;
}

int history_find_newest(struct cluster *cluster, const struct history_query *q,
                        struct history_found *found, struct failure *f)
{
	int rc;

	history_found_free(found);
	rc = history_read_groups(cluster, q, take_any_group, found);
	return rc >= 0 ? 0 : cluster_explain_history(cluster, q->key, rc, false, f);
}

int history_find_choice(struct cluster *cluster, const struct history_choice *choice,
                        const struct history_span *span, const char *key,
                        struct history_found *found, struct failure *f)
{
	const struct history_query q = {key, span->first - 1, span->last, .choice = choice};
	const int rc = history_find_newest(cluster, &q, found, f);

	found->number = span->last;
	found->span = *span;
	found->choice = *choice;
	found->choice.commands = mem_dup(choice->commands, choice->n * sizeof(uint32_t));
	return rc;
}

int history_find_command(struct cluster *cluster, struct history_spans *spans,
                         const struct past_stamp *change, const char *key, int64_t reach_ns,
                         struct history_found *found, struct failure *f)
{
	uint32_t command = change->command;
	const struct history_choice choice = {change->job, &command, 1};
	struct history_span span;
	int rc = history_spans_find_command(spans, change, reach_ns, reach_ns, &span);

	if (rc != 0)
		return cluster_explain_history(cluster, key, rc, false, f);
	rc = history_find_choice(cluster, &choice, &span, key, found, f);
	return rc;
}

/* ---- finding a command by its number in `raftctl log` ---- */

struct number_search {
	uint64_t index;
	struct history_found *found;
};

static int take_group_without_job(const struct history_group *g, void *ctx)
{
	const struct number_search *search = ctx;

	if (g->stamp.index < search->index)
		return SEARCH_ENDED;
	if (g->stamp.job != 0 || !history_group_has(g, search->index))
		return 0;
	return take_any_group(g, search->found);
}

static int find_without_job(struct cluster *cluster, uint64_t index, struct history_found *found)
{
	struct past_point p;
	int rc = cluster_ask_point(cluster, &(struct when){PAST_BY_INDEX, .value = index}, &p);

	if (rc == 0) {
		const uint64_t date_ns = (uint64_t)MAX(p.stamp.date_ns, p.until_ns) + GROUP_NS_MAX;

		rc = cluster_ask_point(cluster, &(struct when){PAST_BY_DATE, .value = date_ns}, &p);
	}
	if (rc != 0)
		return rc;
	return history_read_groups(cluster,
	                           &(struct history_query){"", .to = MAX(p.stamp.index, index)},
	                           take_group_without_job, &(struct number_search){index, found});
}

int history_find_number(struct cluster *cluster, struct history_spans *spans, uint64_t index,
                        struct history_found *found, struct failure *f)
{
	struct past_stamp change;
	int rc = history_spans_find_change(spans, index, &change);

	if (rc == 0 && change.job != 0)
		return history_find_command(cluster, spans, &change, "", HISTORY_REACH_ALL, found,
		                            f);
	if (rc == 0)
		rc = find_without_job(cluster, index, found);
	return rc >= 0 ? 0 : cluster_explain_point(cluster, shell_number(index).text, rc, f);
}
