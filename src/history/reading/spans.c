/* Reads the points of the history, and records when each user command has made changes.
 *
 * A *step* is the interval between two consecutive points. If a step has only one change, the newer point records the
 * command that made the change. For any other step, the nodes must compare the files at the two points, which costs
 * more.
 *
 * A search for a job or command normally reads only the steps in which that job or command was active. But a long
 * `raftctl log` runs many searches in the same few minutes of the history. It is then cheaper to read all steps of
 * those minutes once. */
#include "spans.h"

#include <stdlib.h>
#include <sys/param.h>
#include "../../base/check.h"
#include "../../base/hash.h"
#include "../../base/mem.h"
#include "listing.h"

/* When a search must read a period of the history that is not cached, it reads this many nanoseconds more than it
 * needs. The next search may then find its period in the cache. */
#define EXTRA_NS 5000000000ll
/* Each search starts from one change, and normally reads only the changes of the user command that made it. If that
 * takes too many requests, searches read the changes of all commands instead. A leaky bucket (history_spans.n_requests)
 * decides when:
 * - Each request adds 1 to the bucket.
 * - Each search compares the timestamp of its starting change with that of the previous search's starting change. It
 *   subtracts 1 from the bucket for each REQUEST_NS of difference. The time that raftctl itself takes does not count.
 * - Once the bucket reaches REQUESTS_MAX, searches read all commands until the bucket is empty again. */
#define REQUESTS_MAX 256u
#define REQUEST_NS   250000000ll
/* Consecutive searches for different commands may each read the same interval between two history points. Each repeated
 * read adds to the leaky bucket described above: 1 for every REQUEST_BYTES that the interval occupies in the
 * history. */
#define REQUEST_BYTES 1024u
/* history_spans_find_neighbours() starts from one command, and looks for the other commands of the same job. It returns
 * HISTORY_HAS_MANY once it has found MANY_COMMANDS such commands, or MANY_CHANGES changes made by them. An editor stays
 * below both limits when it creates and removes its swap file. */
#define MANY_COMMANDS 3u
#define MANY_CHANGES  32u
#define EXPECTED_MAX  128u

struct marks {
	struct history_span *at;
	size_t n, cap;
};

struct command_id {
	uint64_t job, command;
};

struct known_command {
	struct command_id id;
	struct marks marks; /* the periods in which the command made changes */
	UT_hash_handle hh;
};

struct history_spans {
	struct cluster *cluster;
	const struct dialog *dialog;
	struct known_command *commands;
	/* The job or command to which the current search is restricted. Only the changes of that job or command are
	 * recorded in `commands`. If `scope` is all zeros, the search records the changes of every job. */
	struct past_source scope;
	uint64_t n_requests;
	int64_t searched_ns; /* the time of the change that the last search started from */
	uint64_t last_read;  /* the history point at which the most recently read interval begins */
	bool reads_all;
	/* Used only by history_spans_find_neighbours(), which looks for the other commands of one job. `centre` is the
	 * period in which the job is known to have run so far. `own_command` is the command that the search started
	 * from. `n_near` counts the changes that the job's other commands made in or near that period. */
	const struct history_span *centre;
	uint32_t own_command, n_near;
	bool has_period;
	/* The period of the history that has been read into `commands`. */
	int64_t from_ns, to_ns;
	/* The interval that is currently being read. It lies between two history points. */
	struct history_step step;
	/* The last change in `step`. Its index is 0 if that change is not known. */
	struct past_stamp last_change;
	/* history_spans_expect() stores here the last change of each command that will soon be searched for.
	 * request_expected_points() later requests the history points of these commands, and empties the array. */
	struct past_stamp expected[EXPECTED_MAX];
	size_t n_expected;
};

/* ---- the periods in which a command made changes ---- */

static void join_span(struct history_span *all, const struct history_span *part)
{
	*all = (struct history_span){MIN(all->first, part->first), MAX(all->last, part->last),
	                             MIN(all->first_ns, part->first_ns),
	                             MAX(all->last_ns, part->last_ns)};
}

static bool is_near(const struct history_span *a, const struct history_span *b, int64_t gap_ns)
{
	return a->first_ns - b->last_ns < gap_ns && b->first_ns - a->last_ns < gap_ns;
}

static void add_mark(struct marks *m, const struct history_span *span)
{
	if (m->n > 0 && is_near(&m->at[m->n - 1], span, SOURCE_PAUSE_NS)) {
		join_span(&m->at[m->n - 1], span);
		return;
	}
	m->at = mem_grow(m->at, &m->cap, m->n + 1, sizeof(*m->at));
	m->at[m->n++] = *span;
}

static bool has_mark_near(const struct marks *m, const struct history_span *span, int64_t gap_ns)
{
	for (size_t i = 0; i < m->n; i++)
		if (is_near(&m->at[i], span, gap_ns))
			return true;
	return false;
}

static int by_first_date(const void *a, const void *b)
{
	const struct history_span *x = a, *y = b;

	return (x->first_ns > y->first_ns) - (x->first_ns < y->first_ns);
}

/* Extend the period `span` to include each period in `m` that is less than `gap_ns` away. This is transitive: periods
 * that are near the extended period are included too. */
static void grow_span(struct history_span *span, struct marks *m, int64_t gap_ns)
{
	if (m->n > 0)
		qsort(m->at, m->n, sizeof(*m->at), by_first_date);
	for (size_t i = 0; i < m->n;) {
		struct history_span run = m->at[i++];

		while (i < m->n && is_near(&run, &m->at[i], gap_ns))
			join_span(&run, &m->at[i++]);
		if (is_near(&run, span, gap_ns))
			join_span(span, &run);
	}
}

static struct marks *marks_of(struct history_spans *s, const struct past_stamp *stamp)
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

static struct history_span span_of(const struct past_stamp *stamp)
{
	return (struct history_span){stamp->index, stamp->index, stamp->date_ns, stamp->date_ns};
}

static void forget_commands(struct history_spans *s)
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

static bool is_moved_here(struct cluster *cluster, const struct past_change *c)
{
	return cluster_ask(cluster,
	                   &(struct fs_op){FS_OP_GETATTR, .ino = c->after.ino, .at = c->from},
	                   NULL) == 0;
}

/* If the change `c` creates a directory, extend `span` to the last change inside that directory. The nodes do not
 * report the changes inside a new directory. So this function lists the directory's files, and uses the log index of
 * each file's last change. */
static void follow_new_directory(const struct history_spans *s, const struct past_change *c,
                                 struct history_span *span)
{
	const struct past_stamp *last = &s->last_change;
	struct history_listing all = {0};
	char *path;

	if (!S_ISDIR(c->after.mode) || c->before.ino == c->after.ino || s->step.is_exact ||
	    (last->job == c->stamp.job && last->command == c->stamp.command) ||
	    is_moved_here(s->cluster, c))
		return;
	path = mem_strndup(c->path.p, c->path.len);
	history_listing_add(&all,
	                    &(struct history_line){.path = path, .to = c->to, .after = c->after});
	(void)history_listing_expand(s->cluster, &all, SIZE_MAX, s->dialog);
	for (size_t i = 0; i < all.n; i++) {
		const struct fs_attr *a = &all.at[i].after;

		if (a->version > span->last && a->version != last->index) {
			span->last = a->version;
			span->last_ns = a->ctime_ns;
		}
	}
	history_listing_free(&all);
	free(path);
}

static struct history_span span_of_change(const struct history_spans *s,
                                          const struct past_change *c)
{
	struct history_span span = span_of(&c->stamp);

	span.first = history_change_first_index(c);
	if (S_ISDIR(c->before.mode) && c->after.ino != c->before.ino && s->step.first_ns != 0)
		/* `c` removed a directory. The nodes do not report when the files inside were removed. So assume that
		 * the removal began with the first change after the history point c->from. */
		span.first_ns = s->step.first_ns;
	else if (c->first_ns != 0 && !S_ISDIR(c->before.mode))
		span.first_ns = c->first_ns;
	span.first_ns = MIN(span.first_ns, span.last_ns);
	follow_new_directory(s, c, &span);
	return span;
}

static size_t count_neighbours(const struct history_spans *s)
{
	size_t n = 0;

	for (const struct known_command *c = s->commands; c != NULL; c = c->hh.next)
		n += c->id.command != s->own_command &&
		     has_mark_near(&c->marks, s->centre, SOURCE_PAUSE_NS);
	return n;
}

static int note_span(struct history_spans *s, const struct past_stamp *stamp,
                     struct history_span span)
{
	add_mark(marks_of(s, stamp), &span);
	if (s->centre == NULL || stamp->command == s->own_command ||
	    !is_near(&span, s->centre, SOURCE_PAUSE_NS))
		return 0;
	return ++s->n_near == MANY_CHANGES || count_neighbours(s) >= MANY_COMMANDS
	               ? HISTORY_HAS_MANY
	               : 0;
}

static bool is_in_scope(const struct history_spans *s, const struct past_stamp *stamp)
{
	return stamp->job != 0 && past_source_has(s->scope, stamp->job, stamp->command);
}

static int note_change(const struct past_change *c, void *ctx)
{
	struct history_spans *s = ctx;

	return is_in_scope(s, &c->stamp) ? note_span(s, &c->stamp, span_of_change(s, c)) : 0;
}

static int read_steps(struct history_spans *s, uint64_t from, uint64_t to, history_change_cb *cb)
{
	const struct history_query q = {"", from, to, .source = s->scope,
	                                .n_pages = s->reads_all ? NULL : &s->n_requests};

	return history_read_steps(s->cluster, &q, cb, s);
}

/* Record in s->step and s->last_change that the interval between the history points `from` and `to` is being read. `to`
 * is NULL if the newer point is not known. */
static void enter_step(struct history_spans *s, const struct past_point *from,
                       const struct past_point *to)
{
	s->step = to != NULL ? history_step_of(from, to)
	                     : (struct history_step){.first_ns = from->until_ns};
	s->last_change = to != NULL ? to->stamp : (struct past_stamp){0};
}

static int note_step(struct history_spans *s, const struct past_point *from,
                     const struct past_point *to)
{
	enter_step(s, from, to);
	if (is_in_scope(s, &s->last_change) &&
	    note_span(s, &s->last_change, span_of(&s->last_change)) != 0)
		return HISTORY_HAS_MANY;
	if (s->step.is_exact && s->last_change.job != 0)
		return 0;
	if (from->stamp.index == s->last_read && !s->reads_all)
		s->n_requests += from->bytes / REQUEST_BYTES;
	s->last_read = from->stamp.index;
	return read_steps(s, from->stamp.index, from->stamp.index + 1, note_change);
}

/* Like note_change(), but first sets s->step to the interval between history points that contains `c`. That lookup is
 * skipped unless `c` changes a directory, because note_change() needs s->step only for directories. */
static int note_change_and_step(const struct past_change *c, void *ctx)
{
	struct history_spans *s = ctx;
	struct history_points page;
	int rc;

	if (!S_ISDIR(c->before.mode) && !S_ISDIR(c->after.mode))
		return note_change(c, s);
	if ((rc = history_read_points(s->cluster, c->to, &page)) != 0)
		return rc;
	if (page.n >= 2)
		enter_step(s, &page.at[1], &page.at[0]);
	return note_change(c, s);
}

/* ---- prefetching for the next searches ---- */

/* To find the command that made `change`, history_spans_find_command() first reads a period of the history around that
 * change. This function returns the end of that period, so that the caller can prefetch the history point for that
 * time. */
static struct when end_of_search(const struct past_stamp *change)
{
	return (struct when){PAST_BY_DATE,
	                     .value = (uint64_t)(change->date_ns + PAST_COMMAND_GAP_NS + EXTRA_NS)};
}

void history_spans_expect(struct history_spans *s, struct reader page, size_t most)
{
	struct past_change c;

	for (s->n_expected = 0; !s->reads_all && past_change_next(&page, &c);) {
		struct past_stamp *e = s->expected, *end = e + s->n_expected;

		while (e < end && (e->job != c.stamp.job || e->command != c.stamp.command))
			e++;
		if (e == end && c.stamp.job != 0 && s->n_expected < MIN(most, EXPECTED_MAX))
			s->expected[s->n_expected++] = c.stamp;
		else if (e < end && c.stamp.index > e->index)
			*e = c.stamp;
	}
	/* Each expected command will get its own search, which begins with a request for a history point. Send these
	 * requests in reverse order. Nodes reply in order, so when the first search gets its reply, the replies for the
	 * later searches have already arrived. request_expected_points() can then use those replies to prefetch more
	 * data. */
	for (size_t i = s->n_expected; i-- > 0;) {
		const struct when end = end_of_search(&s->expected[i]);

		cluster_ask_point_ahead(s->cluster, &end);
	}
}

static void request_expected_points(struct history_spans *s)
{
	for (; s->n_expected > 0; s->n_expected--) {
		const struct past_stamp *e = &s->expected[s->n_expected - 1];
		const struct when end = end_of_search(e);
		const struct fs_op find = when_find_op(&end);
		const struct cluster_call *call = cluster_peek_ahead(s->cluster, &find);
		struct past_point top;
		struct reader r;

		if (call == NULL || !call->done || call->result.err != 0)
			continue;
		r = reader_of(call->data.data, call->data.len);
		if (past_point_next(&r, &top))
			history_read_points_ahead(s->cluster,
			                          (struct past_source){e->job, e->command},
			                          MAX(top.stamp.index, e->index));
	}
}

/* ---- reading a period of the history into the cache ---- */

/* A fallback for read_period() if access rules forbid the user to see who made the history points. Reads the changes
 * instead of the points, from the history point `newest` back to the time `from_ns`. */
static int read_without_points(struct history_spans *s, int64_t from_ns, uint64_t newest,
                               uint64_t index)
{
	const struct when begin = {PAST_BY_DATE, .value = (uint64_t)MAX(from_ns - 1, 1)};
	struct past_point p;
	const int rc = cluster_ask_point(s->cluster, &begin, &p);
	const uint64_t from = rc == 0 ? p.stamp.index : 0;

	if (rc != 0 && rc != RFS_ENOTKEPT)
		return rc;
	return read_steps(s, index != 0 ? MIN(from, index - 1) : from, newest,
	                  note_change_and_step);
}

/* Read the changes from the time `from_ns` to the time `to_ns` into the cache `s`. Unless `index` is 0, extend that
 * period as needed to include the change with the log index `index`. Clocks can jump, so that change may lie outside
 * the two times. */
static int read_period(struct history_spans *s, int64_t from_ns, int64_t to_ns, uint64_t index)
{
	const struct when end = {PAST_BY_DATE, .value = (uint64_t)MAX(to_ns, 1)};
	struct history_points page = {.n = HISTORY_POINTS_PAGE};
	struct past_point top = {0};
	int rc = cluster_ask_point(s->cluster, &end, &top);
	uint64_t newest = MAX(top.stamp.index, index);

	request_expected_points(s);
	s->from_ns = MIN(s->from_ns, from_ns);
	s->to_ns = MAX(s->to_ns, to_ns);
	if (rc == 0 && top.until_index != 0 && top.until_ns <= to_ns) {
		s->from_ns = MIN(s->from_ns, top.until_ns);
		rc = note_step(s, &top, NULL);
	}
	/* If the timestamp of the change at `index` is from before the start of the history, the leader's clock was
	 * behind. Such a timestamp does not tell when the change's job or command ran, so search the whole history. */
	if (rc == RFS_ENOTKEPT && index != 0 && s->scope.job != 0) {
		rc = 0;
		from_ns = 0;
		newest = PAST_NOW;
	}
	while (rc == 0 && page.n == HISTORY_POINTS_PAGE) {
		rc = history_read_points_of(s->cluster, s->scope, newest, &page);
		if (rc == 0 && page.listed == PAST_LISTED_NONE)
			return read_without_points(s, from_ns, newest, index);
		s->n_requests += !s->reads_all;
		for (size_t i = 1; rc == 0 && i < page.n;
		     i += page.listed == PAST_LISTED_PAIRS ? 2 : 1) {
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

static int know_period(struct history_spans *s, int64_t from_ns, int64_t to_ns, uint64_t index)
{
	const int64_t extra_ns = s->centre == NULL ? EXTRA_NS : 0;
	int rc = 0;

	if (!s->has_period || to_ns < s->from_ns || from_ns > s->to_ns) {
		forget_commands(s);
		s->has_period = true;
		s->from_ns = from_ns;
		s->to_ns = to_ns;
		return read_period(s, from_ns, to_ns + extra_ns, index);
	}
	if (from_ns < s->from_ns)
		rc = read_period(s, from_ns - extra_ns, s->from_ns - 1, 0);
	if (rc == 0 && to_ns > s->to_ns)
		rc = read_period(s, s->to_ns, to_ns + extra_ns, 0);
	return rc;
}

static void set_scope(struct history_spans *s, struct past_source scope)
{
	s->has_period &= scope.job == s->scope.job && scope.command == s->scope.command;
	s->scope = scope;
}

static void choose_scope(struct history_spans *s, const struct past_stamp *change)
{
	const uint64_t leaked =
	        (uint64_t)llabs(change->date_ns / REQUEST_NS - s->searched_ns / REQUEST_NS);

	s->searched_ns = change->date_ns;
	s->n_requests -= MIN(s->n_requests, leaked);
	s->reads_all = s->n_requests >= (s->reads_all ? 1 : REQUESTS_MAX);
	s->n_requests = MIN(s->n_requests + 1, REQUESTS_MAX);
	if (s->reads_all)
		set_scope(s, (struct past_source){0});
	else
		set_scope(s, (struct past_source){change->job, change->command});
}

/* ---- searches ---- */

struct change_search {
	struct history_spans *spans;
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

int history_spans_find_change(struct history_spans *s, uint64_t index, struct past_stamp *out)
{
	struct past_point p;
	int rc = cluster_ask_point(s->cluster, &(struct when){PAST_BY_INDEX, .value = index}, &p);

	*out = (struct past_stamp){0};
	if (rc != 0)
		return rc;
	if (p.stamp.index == index && p.stamp.job != 0) {
		*out = p.stamp;
		return 0;
	}
	enter_step(s, &p, NULL);
	rc = history_read_steps(s->cluster, &(struct history_query){"", index - 1, .to = index},
	                        match_change, &(struct change_search){s, index, out});
	return MIN(rc, 0);
}

int history_spans_find_command(struct history_spans *s, const struct past_stamp *change,
                               int64_t back_ns, int64_t ahead_ns, struct history_span *out)
{
	struct history_span known;
	int rc;

	rfs_check(change->job != 0);
	*out = span_of(change);
	choose_scope(s, change);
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

static void grow_job(const struct history_spans *s, uint64_t job, struct history_span *span)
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
static struct history_span choose_commands(const struct history_spans *s,
                                           const struct history_span *job,
                                           struct history_choice *choice)
{
	struct history_span all = *job;

	choice->commands = mem_calloc(HASH_COUNT(s->commands) + 1, sizeof(uint32_t));
	for (struct known_command *c = s->commands; c != NULL; c = c->hh.next) {
		size_t i = 0;
		struct history_span span;

		while (i < c->marks.n && !is_near(&c->marks.at[i], job, 1))
			i++;
		if (c->id.job != choice->job || i == c->marks.n)
			continue;
		span = c->marks.at[i];
		grow_span(&span, &c->marks, PAST_COMMAND_GAP_NS);
		join_span(&all, &span);
		choice->commands[choice->n++] = (uint32_t)c->id.command;
	}
	qsort(choice->commands, choice->n, sizeof(uint32_t), history_command_cmp);
	return all;
}

/* Find the job (script or terminal) that made `change`, and store its commands in `choice`. `job` is the period in
 * which the job is known to have run. This function reads the history for `margin_ns` before and after that period,
 * extends the period by the job's changes found there, and repeats until the period stops growing. */
static int find_job(struct history_spans *s, const struct past_stamp *change,
                    struct history_span *job, int64_t margin_ns, struct history_choice *choice)
{
	struct history_span known;
	int rc;

	*choice = (struct history_choice){.job = change->job};
	set_scope(s, (struct past_source){.job = change->job});
	do {
		known = *job;
		rc = know_period(s, job->first_ns - margin_ns, job->last_ns + margin_ns,
		                 change->index);
		grow_job(s, change->job, job);
	} while (rc == 0 && (job->first_ns != known.first_ns || job->last_ns != known.last_ns));
	*job = choose_commands(s, job, choice);
	return rc;
}

int history_spans_find_job(struct history_spans *s, const struct past_stamp *change,
                           const struct history_span *command, struct history_choice *choice,
                           struct history_span *out)
{
	*out = *command;
	return find_job(s, change, out, PAST_COMMAND_GAP_NS, choice);
}

int history_spans_find_neighbours(struct history_spans *s, const struct past_stamp *change,
                                  const struct history_span *command, struct history_choice *choice,
                                  struct history_span *out)
{
	int rc;

	*out = *command;
	s->centre = out;
	s->own_command = change->command;
	s->n_near = 0;
	rc = find_job(s, change, out, SOURCE_PAUSE_NS, choice);
	s->centre = NULL;
	s->has_period = false;
	return rc == 0 && choice->n > MANY_COMMANDS ? HISTORY_HAS_MANY : rc;
}

struct history_spans *history_spans_new(struct cluster *cluster, const struct dialog *dialog)
{
	return mem_dup(&(struct history_spans){cluster, .dialog = dialog},
	               sizeof(struct history_spans));
}

void history_spans_free(struct history_spans *s)
{
	forget_commands(s);
	free(s);
}
