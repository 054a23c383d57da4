/* Reads the points of the history, and records when each user command has made changes.
 *
 * A *step* is the interval between two consecutive points. If a step has only one change, the newer point records the
 * command that made it. Only for other steps must the nodes compare the two trees, which costs more. */
#include "spans.h"

#include <stdlib.h>
#include <sys/param.h>
#include "../../base/hash.h"
#include "../../base/mem.h"
#include "../keys/call.h"
#include "../keys/point.h"
#include "listing.h"

/* Whenever more of the history must be read, this much extra time is read and cached too. */
#define EXTRA_NS 5000000000ll

struct marks {
	struct past_span *at;
	size_t n, cap;
};

struct command_id {
	uint64_t job, command;
};

struct known_command {
	struct command_id id;
	struct marks marks; /* the periods in which the command has made changes */
	UT_hash_handle hh;
};

struct past_spans {
	struct ctl *ctl;
	struct known_command *commands;
	bool has_period;
	/* The period of the history that has been read into `commands`. */
	int64_t from_ns, to_ns;
	/* The interval between two history points that is being read. */
	struct past_step step;
	/* The last change in that interval. Its index is 0 if it is not known. */
	struct past_stamp last_change;
};

/* ---- the periods in which a command has made changes ---- */

static void join_span(struct past_span *all, const struct past_span *part)
{
	*all = (struct past_span){MIN(all->first, part->first), MAX(all->last, part->last),
	                          MIN(all->first_ns, part->first_ns),
	                          MAX(all->last_ns, part->last_ns)};
}

static bool is_near(const struct past_span *a, const struct past_span *b, int64_t gap_ns)
{
	return a->first_ns - b->last_ns < gap_ns && b->first_ns - a->last_ns < gap_ns;
}

static void add_mark(struct marks *m, const struct past_span *span)
{
	if (m->n > 0 && is_near(&m->at[m->n - 1], span, SOURCE_PAUSE_NS)) {
		join_span(&m->at[m->n - 1], span);
		return;
	}
	m->at = mem_grow(m->at, &m->cap, m->n + 1, sizeof(*m->at));
	m->at[m->n++] = *span;
}

static int by_first_date(const void *a, const void *b)
{
	const struct past_span *x = a, *y = b;

	return (x->first_ns > y->first_ns) - (x->first_ns < y->first_ns);
}

/* Extend the period `span` to include each period in `m` that is less than `gap_ns` away. The extended period may come
 * near further ones, which are included too. */
static void grow_span(struct past_span *span, struct marks *m, int64_t gap_ns)
{
	if (m->n > 0)
		qsort(m->at, m->n, sizeof(*m->at), by_first_date);
	for (size_t i = 0; i < m->n;) {
		struct past_span run = m->at[i++];

		while (i < m->n && is_near(&run, &m->at[i], gap_ns))
			join_span(&run, &m->at[i++]);
		if (is_near(&run, span, gap_ns))
			join_span(span, &run);
	}
}

static struct marks *marks_of(struct past_spans *s, const struct past_stamp *stamp)
{
	const struct command_id id = {stamp->job, stamp->command};
	struct known_command *c;

	HASH_FIND(hh, s->commands, &id, sizeof(id), c);
	if (c == NULL) {
		c = mem_dup(&(struct known_command){.id = id}, sizeof(*c));
		HASH_ADD(hh, s->commands, id, sizeof(id), c);
	}
	return &c->marks;
}

static struct past_span span_of(const struct past_stamp *stamp)
{
	return (struct past_span){stamp->index, stamp->index, stamp->date_ns, stamp->date_ns};
}

static void forget_commands(struct past_spans *s)
{
	struct known_command *c = s->commands;

	HASH_CLEAR(hh, s->commands);
	for (struct known_command *next; c != NULL; c = next) {
		next = c->hh.next;
		free(c->marks.at);
		free(c);
	}
}

/* ---- the changes between two consecutive history points ---- */

static bool is_moved_here(struct ctl *ctl, const struct past_change *c)
{
	return ctl_ask(ctl, &(struct fs_op){FS_OP_GETATTR, .ino = c->after.ino, .at = c->from},
	               NULL) == 0;
}

/* If `c` creates a directory, extend `span` to the last change inside it. The nodes do not list the changes in a new
 * directory, so list its files, and use the log index of each file's last change. */
static void follow_new_directory(const struct past_spans *s, const struct past_change *c,
                                 struct past_span *span)
{
	const struct past_stamp *last = &s->last_change;
	struct past_listing all = {0};
	char *path;

	if (!S_ISDIR(c->after.mode) || c->before.ino == c->after.ino || s->step.is_exact ||
	    (last->job == c->stamp.job && last->command == c->stamp.command) ||
	    is_moved_here(s->ctl, c))
		return;
	path = mem_strndup(c->path.p, c->path.len);
	past_listing_add(&all, &(struct past_line){.path = path, .to = c->to, .after = c->after});
	(void)past_listing_expand(s->ctl, &all, SIZE_MAX);
	for (size_t i = 0; i < all.n; i++) {
		const struct fs_attr *a = &all.at[i].after;

		if (a->version > span->last && a->version != last->index) {
			span->last = a->version;
			span->last_ns = a->ctime_ns;
		}
	}
	past_listing_free(&all);
	free(path);
}

static struct past_span span_of_change(const struct past_spans *s, const struct past_change *c)
{
	struct past_span span = span_of(&c->stamp);

	span.first = past_change_first_index(c);
	if (S_ISDIR(c->before.mode) && c->after.ino != c->before.ino && s->step.first_ns != 0)
		/* The nodes do not list the removals inside a removed directory. So assume that they began with the
		 * first change after the older point. */
		span.first_ns = s->step.first_ns;
	else if (c->first_ns != 0 && !S_ISDIR(c->before.mode))
		span.first_ns = c->first_ns;
	span.first_ns = MIN(span.first_ns, span.last_ns);
	follow_new_directory(s, c, &span);
	return span;
}

static int note_change(const struct past_change *c, void *ctx)
{
	struct past_spans *s = ctx;

	if (c->stamp.job != 0) {
		const struct past_span span = span_of_change(s, c);

		add_mark(marks_of(s, &c->stamp), &span);
	}
	return 0;
}

static int read_step(struct past_spans *s, const struct past_point *from, past_change_cb *cb,
                     void *ctx)
{
	const uint64_t index = from->stamp.index;

	return past_read_steps(s->ctl, &(struct past_query){"", index, .to = index + 1}, cb, ctx);
}

/* Make the interval between the history points `from` and `to` the current one. `to` is NULL if the newer point is not
 * known. */
static void enter_step(struct past_spans *s, const struct past_point *from,
                       const struct past_point *to)
{
	s->step = to != NULL ? past_step_of(from, to)
	                     : (struct past_step){.first_ns = from->until_ns};
	s->last_change = to != NULL ? to->stamp : (struct past_stamp){0};
}

static int note_step(struct past_spans *s, const struct past_point *from,
                     const struct past_point *to)
{
	enter_step(s, from, to);
	if (s->last_change.job != 0) {
		const struct past_span span = span_of(&s->last_change);

		add_mark(marks_of(s, &s->last_change), &span);
	}
	return s->step.is_exact && s->last_change.job != 0 ? 0 : read_step(s, from, note_change, s);
}

/* ---- reading a period of the history into the cache ---- */

/* Read the changes between two dates into the cache. Unless `index` is 0, also read as far as that log index. Clocks
 * can jump, so the dates alone may miss it. */
static int read_period(struct past_spans *s, int64_t from_ns, int64_t to_ns, uint64_t index)
{
	const struct when end = {PAST_BY_DATE, .value = (uint64_t)MAX(to_ns, 1)};
	struct past_points page = {.n = PAST_POINTS_PAGE};
	struct past_point top = {0};
	int rc = ctl_ask_point(s->ctl, &end, &top);
	uint64_t newest = MAX(top.stamp.index, index);

	s->from_ns = MIN(s->from_ns, from_ns);
	s->to_ns = MAX(s->to_ns, to_ns);
	if (rc == 0 && top.until_index != 0 && top.until_ns <= to_ns) {
		s->from_ns = MIN(s->from_ns, top.until_ns);
		rc = note_step(s, &top, NULL);
	}
	while (rc == 0 && page.n == PAST_POINTS_PAGE) {
		rc = past_read_points(s->ctl, newest, &page);
		for (size_t i = 1; rc == 0 && i < page.n; i++) {
			const struct past_point *from = &page.at[i], *to = from - 1;

			if (to->stamp.date_ns < from_ns && (index == 0 || to->stamp.index < index))
				return 0;
			s->from_ns = MIN(s->from_ns, from->until_ns);
			newest = from->stamp.index;
			rc = note_step(s, from, to);
		}
	}
	return rc == RFS_ENOTKEPT ? 0 : rc;
}

static int know_period(struct past_spans *s, int64_t from_ns, int64_t to_ns, uint64_t index)
{
	int rc = 0;

	if (!s->has_period || to_ns < s->from_ns || from_ns > s->to_ns) {
		forget_commands(s);
		s->has_period = true;
		s->from_ns = from_ns;
		s->to_ns = to_ns;
		return read_period(s, from_ns, to_ns + EXTRA_NS, index);
	}
	if (from_ns < s->from_ns)
		rc = read_period(s, from_ns - EXTRA_NS, s->from_ns - 1, 0);
	if (rc == 0 && to_ns > s->to_ns)
		rc = read_period(s, s->to_ns, to_ns + EXTRA_NS, 0);
	return rc;
}

/* ---- searches ---- */

struct change_search {
	struct past_spans *spans;
	uint64_t index;
	struct past_stamp *out;
};

static int match_change(const struct past_change *c, void *ctx)
{
	const struct change_search *search = ctx;
	const struct past_stamp *stamp = &c->stamp;

	if (stamp->job == 0 || stamp->index > search->index ||
	    (stamp->index < search->index &&
	     span_of_change(search->spans, c).last != search->index))
		return 0;
	*search->out = *stamp;
	return stamp->index == search->index;
}

int past_spans_find_change(struct past_spans *s, uint64_t index, struct past_stamp *out)
{
	struct past_point p;
	int rc = ctl_ask_point(s->ctl, &(struct when){PAST_BY_INDEX, .value = index}, &p);

	*out = (struct past_stamp){0};
	if (rc != 0)
		return rc;
	if (p.stamp.index == index && p.stamp.job != 0) {
		*out = p.stamp;
		return 0;
	}
	enter_step(s, &p, NULL);
	rc = past_read_steps(s->ctl, &(struct past_query){"", index - 1, .to = index}, match_change,
	                     &(struct change_search){s, index, out});
	return MIN(rc, 0);
}

int past_spans_find_command(struct past_spans *s, const struct past_stamp *change, int64_t back_ns,
                            int64_t ahead_ns, struct past_span *out)
{
	struct past_span known;
	int rc;

	*out = span_of(change);
	do {
		known = *out;
		rc = know_period(
		        s, MAX(out->first_ns - PAST_COMMAND_GAP_NS, change->date_ns - back_ns),
		        MIN(out->last_ns + PAST_COMMAND_GAP_NS, change->date_ns + ahead_ns),
		        change->index);
		grow_span(out, marks_of(s, change), PAST_COMMAND_GAP_NS);
	} while (rc == 0 && (out->first_ns != known.first_ns || out->last_ns != known.last_ns));
	return rc;
}

static void grow_job(const struct past_spans *s, uint64_t job, struct past_span *span)
{
	struct marks all = {0};

	for (const struct known_command *c = s->commands; c != NULL; c = c->hh.next)
		for (size_t i = 0; c->id.job == job && i < c->marks.n; i++)
			add_mark(&all, &c->marks.at[i]);
	grow_span(span, &all, SOURCE_PAUSE_NS);
	free(all.at);
}

/* Add to `choice` each command of choice->job that has made a change during the period `job`. Returns the period that
 * covers these commands completely. It can be longer than `job`, because a command may keep writing to an open file. */
static struct past_span choose_commands(const struct past_spans *s, const struct past_span *job,
                                        struct past_choice *choice)
{
	struct past_span all = *job;

	choice->commands = mem_calloc(HASH_COUNT(s->commands) + 1, sizeof(uint32_t));
	for (struct known_command *c = s->commands; c != NULL; c = c->hh.next) {
		size_t i = 0;
		struct past_span span;

		while (i < c->marks.n && !is_near(&c->marks.at[i], job, 1))
			i++;
		if (c->id.job != choice->job || i == c->marks.n)
			continue;
		span = c->marks.at[i];
		grow_span(&span, &c->marks, PAST_COMMAND_GAP_NS);
		join_span(&all, &span);
		choice->commands[choice->n++] = (uint32_t)c->id.command;
	}
	qsort(choice->commands, choice->n, sizeof(uint32_t), past_command_cmp);
	return all;
}

int past_spans_find_job(struct past_spans *s, const struct past_stamp *change,
                        const struct past_span *command, int64_t reach_ns,
                        struct past_choice *choice, struct past_span *out)
{
	struct past_span job = *command, known;
	int rc;

	*choice = (struct past_choice){.job = change->job};
	do {
		known = job;
		rc = know_period(
		        s, MAX(job.first_ns - PAST_COMMAND_GAP_NS, command->first_ns - reach_ns),
		        MIN(job.last_ns + PAST_COMMAND_GAP_NS, command->last_ns + reach_ns),
		        change->index);
		grow_job(s, change->job, &job);
	} while (rc == 0 && (job.first_ns != known.first_ns || job.last_ns != known.last_ns));
	*out = choose_commands(s, &job, choice);
	return rc;
}

struct past_spans *past_spans_new(struct ctl *ctl)
{
	return mem_dup(&(struct past_spans){.ctl = ctl}, sizeof(struct past_spans));
}

void past_spans_free(struct past_spans *s)
{
	forget_commands(s);
	free(s);
}
