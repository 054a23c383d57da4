/* The history can show one command or script as several. This file finds the parts that an undo leaves out. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include "../../base/mem.h"
#include "../../base/units.h"
#include "../../cluster/pipeline.h"
#include "../../model/deploy.h"
#include "../reading/links.h"
#include "undo_priv.h"

/* A script may have waited this long for the cluster between two of its jobs. */
#define STALL_NS (600 * (int64_t)NS_PER_S)

struct part_search {
	const struct undo *u;
	struct past_source source; /* if 0, look for another job of the same host */
	int64_t reach_ns;          /* how far from u->part a change may be */
	uint64_t index;            /* the result, or 0 */
	char *key;
};

static bool is_in_reach(const struct part_search *s, const struct past_stamp *stamp)
{
	const struct history_span *own = &s->u->part.span;

	return stamp->date_ns >= own->first_ns - s->reach_ns &&
	       stamp->date_ns <= own->last_ns + s->reach_ns;
}

static bool is_left_out(const struct part_search *s, const struct past_change *c)
{
	const struct history_found *own = &s->u->part;
	const struct past_stamp *stamp = &c->stamp;
	const bool is_later = stamp->index > own->span.last;

	if (!is_in_reach(s, stamp) || (c->before.ino | c->after.ino) == 0 ||
	    deploy_spares(c->after.ino != 0 ? &c->after : &c->before))
		return false;
	/* The undo of a job includes the earlier undos of its commands. */
	if (is_later && s->u->undos.n > 0 && fs_str_cmp(stamp->program, FS_STR("raftctl")) == 0)
		return false;
	if (s->source.job != 0)
		return past_source_has(s->source, stamp->job, stamp->command) &&
		       (is_later || stamp->index < own->span.first);
	/* Another job of raftctl is often an earlier undo, which the user does not want to reverse. */
	return stamp->job != 0 && stamp->job != own->stamp.job && !c->is_sampled &&
	       fs_str_cmp(stamp->program, FS_STR("raftctl")) != 0 &&
	       fs_str_cmp(stamp->author, fs_str_of(own->host)) == 0;
}

/* The changes arrive from new to old. So the last one after u->part, or else the first other one, is the nearest. */
static int take_part(const struct past_change *c, void *search)
{
	struct part_search *s = search;
	char path[FS_PATH_BYTES_MAX + 1];
	struct past_change named = *c;

	if (!is_left_out(s, c))
		return 0;
	(void)snprintf(path, sizeof(path), "%.*s", (int)c->path.len,
	               c->path.len > 0 ? c->path.p : "");
	named.path = fs_str_of(path);
	if (history_change_is_scratch(&named))
		return 0;
	s->index = c->stamp.index;
	(void)snprintf(s->key, FS_PATH_BYTES_MAX + 1, "%s", path);
	return s->index <= s->u->part.span.last;
}

/* Search the history after the log index `from` and up to `to`, except for the time of u->part itself. */
static int search_around(struct part_search *s, uint64_t from, uint64_t to)
{
	const struct undo *u = s->u;
	const char *key = u->key != NULL ? u->key : "";
	const struct history_query earlier = {key, from, u->part.span.first - 1,
	                                      .source = s->source, .hides_reports = true},
	                           later = {key, u->part.span.last, to, .source = s->source,
	                                    .hides_reports = true};
	int rc;

	history_read_steps_ahead(u->cluster, &earlier);
	history_read_steps_ahead(u->cluster, &later);
	rc = history_read_steps(u->cluster, &earlier, take_part, s);
	if (rc == 0 && s->index == 0)
		rc = history_read_steps(u->cluster, &later, take_part, s);
	return MIN(rc, 0);
}

/* ---- a process with several commands ---- */

struct pause_search {
	struct undo *u;
	struct text_list *keys, created;
	char program[SOURCE_PROGRAM_BYTES];
};

static int take_paused(const struct past_change *c, void *search)
{
	struct pause_search *s = search;
	struct history_span *all = &s->u->paused;
	char path[FS_PATH_BYTES_MAX + 1];
	struct past_change named = *c;

	(void)snprintf(path, sizeof(path), "%.*s", (int)c->path.len,
	               c->path.len > 0 ? c->path.p : "");
	named.path = fs_str_of(path);
	if (c->stamp.job != s->u->part.stamp.job ||
	    !source_is_same_process(c->stamp.command, s->u->part.stamp.command) ||
	    fs_str_cmp(c->stamp.program, fs_str_of(s->program)) != 0 ||
	    history_change_is_scratch(&named) || history_is_vanishing(&c->before, &c->after) ||
	    history_found_line(&s->u->part, path) != NULL)
		return 0;
	text_list_add(s->keys, "%s", path);
	if (c->before.ino == 0)
		text_list_add(&s->created, "%s", path);
	/* The changes arrive from new to old. */
	if (all->last == 0)
		*all = (struct history_span){.last = c->stamp.index, .last_ns = c->stamp.date_ns};
	all->first = history_change_first_index(c);
	all->first_ns = c->stamp.date_ns;
	return 0;
}

/* Drop repeated keys, and the temporary files that the process has created and removed again. */
static void drop_noise(struct pause_search *s)
{
	SCOPED(text_list_free) struct text_list all = *s->keys;
	size_t k = 0;

	*s->keys = (struct text_list){};
	text_list_sort(&all, NULL);
	text_list_sort(&s->created, NULL);
	for (size_t i = 0; i < all.n; i++) {
		const char *key = all.at[i];

		if (i > 0 && strcmp(key, all.at[i - 1]) == 0)
			continue;
		while (k < s->created.n && strcmp(s->created.at[k], key) < 0)
			k++;
		if (k == s->created.n || strcmp(s->created.at[k], key) != 0 ||
		    s->keys->n > PLAN_LINES_MAX ||
		    cluster_resolve(s->u->cluster, key, strlen(key), &(struct fs_attr){}) !=
		            -ENOENT)
			text_list_add(s->keys, "%s", key);
	}
}

static int take_if_of_process(const struct past_change *c, void *stamp)
{
	const struct past_stamp *own = stamp;

	return c->stamp.job == own->job && source_is_same_process(c->stamp.command, own->command);
}

/* Whether the process has a command directly before or after u->part. That is much cheaper to find out than reading its
 * whole job. Returns 1, 0 or an error. */
static int has_next_command(struct undo *u)
{
	struct past_stamp own = u->part.stamp;
	const struct history_query earlier = {"", .to = PAST_NOW,
	                                      .source = {own.job, (uint32_t)(own.command -
	                                                                     SOURCE_RESUME_STEP)}},
	                           later = {"", .to = PAST_NOW,
	                                    .source = {own.job, (uint32_t)(own.command +
	                                                                   SOURCE_RESUME_STEP)}};
	int rc;

	history_read_steps_ahead(u->cluster, &earlier);
	history_read_steps_ahead(u->cluster, &later);
	rc = history_read_steps(u->cluster, &earlier, take_if_of_process, &own);
	return rc != 0 ? rc : history_read_steps(u->cluster, &later, take_if_of_process, &own);
}

int undo_find_paused(struct undo *u, const char *key, struct text_list *keys)
{
	const struct past_stamp *own = &u->part.stamp;
	const struct history_query q = {key, .to = PAST_NOW, .source.job = own->job,
	                                .hides_reports = true};
	struct pause_search s = {u, .keys = keys};
	int rc;

	(void)snprintf(s.program, sizeof(s.program), "%s", u->part.program);
	if (own->job == 0 || strcmp(s.program, "raftctl") == 0 || u->options.is_running == NULL ||
	    u->options.is_running(own->job, s.program))
		return 0;
	/* A limited caller may not see the next command. */
	if (!cluster_is_limited(u->cluster) && (rc = has_next_command(u)) <= 0)
		return rc;
	rc = history_read_steps(u->cluster, &q, take_paused, &s);
	drop_noise(&s);
	text_list_free(&s.created);
	return rc;
}

static int warn_of_pauses(struct undo *u)
{
	SCOPED(text_list_free) struct text_list keys = {0};
	SCOPED(buf_free) struct buf names = {0};
	const int rc = undo_find_paused(u, u->key != NULL ? u->key : "", &keys);

	if (rc != 0)
		return cluster_explain_history(u->cluster, "history", rc, false, &u->failure);
	if (keys.n == 0)
		return 0;
	for (size_t i = 0; i < MIN(keys.n, PLAN_LINES_MAX); i++)
		buf_printf(&names, "%s%s", i > 0 ? ", " : "", keys.at[i]);
	if (keys.n > PLAN_LINES_MAX)
		buf_printf(&names, " and %zu more", keys.n - PLAN_LINES_MAX);
	(void)progress_end(u->plan.user.progress);
	plan_warn(&u->plan,
	          "this process paused or wrote a file twice, so undo covers only a part of its "
	          "changes. It also "
	          "changed %s",
	          (const char *)names.data);
	u->is_partial = true;
	return 0;
}

int undo_warn_of_other_parts(struct undo *u)
{
	const struct past_stamp *own = &u->part.stamp;
	char key[FS_PATH_BYTES_MAX + 1];
	struct part_search s = {u, {own->job, own->command}, HISTORY_REACH_ALL, .key = key};
	int rc;

	if (u->cut_index != 0) {
		(void)progress_end(u->plan.user.progress);
		plan_warn(&u->plan,
		          "another command changed the same files while this one was running, so "
		          "undo covers only the changes after index %" PRIu64,
		          u->cut_index);
		return 0;
	}
	if (u->is_job || own->job == 0 || own->command == 0)
		return 0;
	if (warn_of_pauses(u) != 0)
		return u->failure.code;
	if ((rc = search_around(&s, 0, PAST_NOW)) != 0)
		return cluster_explain_history(u->cluster, "history", rc, false, &u->failure);
	u->other_part = s.index;
	if (s.index == 0)
		return 0;
	(void)progress_end(u->plan.user.progress);
	plan_warn(&u->plan,
	          "the history shows this command in several parts, and undo covers only one. "
	          "Another part changed %s at index %" PRIu64 ". Undo that index too",
	          key, s.index);
	return 0;
}

static int take_if_named(void *is_named, struct cluster_call *call)
{
	const int rc = call->result.err;

	*(bool *)is_named = rc == 0 && call->result.attr.nlink > 0;
	return cluster_is_unanswered(rc) || rc == -EINTR ? rc : 0;
}

static bool is_new_and_missing(const struct undo *u, const struct history_line *line)
{
	return line->verb == HISTORY_CREATED && !deploy_spares(&line->after) &&
	       (S_ISDIR(line->after.mode) || line->after.nlink == 1) &&
	       trees_find_path(u->trees.present.root, fs_str_of(line->path)) == NULL;
}

int undo_warn_of_moved_files(struct undo *u)
{
	const struct history_found *g = &u->part;
	bool *is_named = mem_calloc(g->n + 1, sizeof(bool));
	struct pipeline p = {.cluster = u->cluster};
	size_t n = 0, example = 0;

	for (size_t i = 0; i < g->n; i++)
		if (is_new_and_missing(u, &g->lines[i]))
			(void)pipeline_send(
			        &p, &(struct fs_op){FS_OP_GETATTR, .ino = g->lines[i].after.ino},
			        take_if_named, &is_named[i]);
	(void)pipeline_drain(&p);
	for (size_t i = 0; i < g->n; i++)
		if (is_named[i] && n++ == 0)
			example = i;
	free(is_named);
	if (p.rc != 0)
		return cluster_explain_history(u->cluster, "history", p.rc, false, &u->failure);
	if (n == 0)
		return 0;
	(void)progress_end(u->plan.user.progress);
	plan_warn(&u->plan,
	          "undo does not remove new files that another command has moved (%zu), such as "
	          "the former %s",
	          n, g->lines[example].path);
	u->is_partial = true;
	return 0;
}

/* Returns the last history point at or before `date_ns`, or 0. */
static uint64_t find_point_at(struct cluster *cluster, int64_t date_ns)
{
	const struct when w = {PAST_BY_DATE, .value = (uint64_t)MAX(date_ns, 1)};
	struct past_point p;

	return cluster_ask_point(cluster, &w, &p) == 0 ? p.stamp.index : 0;
}

uint64_t undo_find_adjacent(const struct undo *u, char key[FS_PATH_BYTES_MAX + 1])
{
	const struct history_span *own = &u->part.span;
	struct part_search s = {u, {.job = u->part.stamp.job}, STALL_NS, .key = key};
	struct history_query near = {"", .hides_reports = true};

	if (u->part.n == 0)
		return 0;
	(void)search_around(&s, find_point_at(u->cluster, own->first_ns - s.reach_ns),
	                    find_point_at(u->cluster, own->last_ns + s.reach_ns) + 1);
	if (s.index != 0)
		return s.index;
	s = (struct part_search){u, .reach_ns = SOURCE_PAUSE_NS, .key = key};
	near.from = find_point_at(u->cluster, own->first_ns - s.reach_ns);
	near.to = find_point_at(u->cluster, own->last_ns + s.reach_ns) + 1;
	(void)history_read_steps(u->cluster, &near, take_part, &s);
	return s.index;
}
