#include "recent.h"

#include <string.h>
#include <sys/param.h>
#include "../../base/clock.h"
#include "../../cluster/explain.h"
#include "../../model/writers.h"
#include "../reading/listing.h"

/* The menu of `raftctl undo` shows at most this many commands that one program ran in the same job (script or
 * terminal). Otherwise a busy service could fill the whole menu. */
#define REPEATS_MAX 3u
#define CHANGES_MAX 2000u /* stop reading older commands after this many changes */
/* At most this many files of each command are checked to see whether they are still open. */
#define FILES_MAX 256u
/* A command that made a change within the last WATCH_MS may still be running. To find out, wait another WATCH_MS, and
 * check for new changes. */
#define WATCH_MS 200u

/* ---- detecting whether a command is still running ---- */

/* Returns the client session in which the command `g` ran, or 0 if the session is not known. The history does not
 * record the session of every change. If `g` has no session, use the session of a nearby history point that the same
 * program made in the same job. */
static uint64_t find_session(struct cluster *cluster, const struct history_group *g)
{
	struct history_points page;

	if (g->stamp.session != 0 ||
	    history_read_points_of(cluster, (struct past_source){.job = g->stamp.job}, g->to,
	                           &page) != 0)
		return g->stamp.session;
	for (const struct past_point *p = page.at; p < page.at + page.n; p++)
		if (p->stamp.job == g->stamp.job &&
		    fs_str_cmp(p->stamp.program, g->stamp.program) == 0)
			return p->stamp.session;
	return 0;
}

static void put_question(struct buf *question, struct cluster *cluster, const struct dialog *dialog,
                         const struct history_group *g)
{
	const uint64_t session = find_session(cluster, g);
	struct history_listing files = {0};

	for (const struct history_line *line = g->lines;
	     line < g->lines + g->n_lines && files.n < FILES_MAX; line++)
		if (line->verb == HISTORY_CREATED || line->verb == HISTORY_CHANGED)
			history_listing_add(&files, line);
	(void)history_listing_expand(cluster, &files, FILES_MAX, dialog);
	buf_put_u8(question, WRITERS_QUESTION);
	for (size_t i = 0; i < MIN(files.n, FILES_MAX); i++) {
		buf_put_u64(question, session);
		buf_put_u64(question, files.at[i].after.ino);
	}
	history_listing_free(&files);
}

static bool has_open_file(struct cluster *cluster, const struct recent_command *c)
{
	const struct fs_op op = {FS_OP_IN_USE, .linger = {.inos = c->question.data,
	                                                  .inos_len = (uint32_t)c->question.len}};
	struct reader answer;
	bool is_open = false;

	(void)cluster_ask_data(cluster, &op, &answer);
	while (reader_left(&answer) >= WRITERS_ANSWER_BYTES) {
		const uint8_t state = reader_u8(&answer);

		is_open |= reader_u64(&answer) < c->found.stamp.index && state == WRITER_OPEN;
	}
	return is_open;
}

/* Update c->found.number, the number under which `raftctl log` lists the command. That number is the log index of the
 * command's last change. Set c->is_running if the command has made another change since the previous call. */
static int update_number(struct cluster *cluster, const struct dialog *dialog,
                         struct recent_command *c)
{
	struct history_spans *spans = history_spans_new(cluster, dialog);
	const uint64_t known = c->found.span.last;
	const int rc = history_spans_find_command(spans, &c->found.stamp, 0, HISTORY_REACH_NS,
	                                          &c->found.span);

	c->found.number = c->found.span.last;
	c->is_running |= known != 0 && c->found.number > known;
	history_spans_free(spans);
	return rc;
}

static int watch_commands(struct cluster *cluster, const struct dialog *dialog, struct recent *list)
{
	const int64_t lately_ns = (int64_t)clock_real_ns() - WATCH_MS * 1000000ll;
	const uint64_t end_ms = cluster_now_ms(cluster) + WATCH_MS;
	int rc = 0;

	for (struct recent_command *c = list->at; rc == 0 && c < list->at + list->n; c++) {
		if (c->is_running || c->found.span.last_ns < lately_ns)
			continue;
		while (cluster_await_event(cluster, WATCH_MS / 10, end_ms))
			continue;
		/* Ask again whether the command has a file open, because mounts report their open files to the leader
		 * with a delay. */
		c->is_running = has_open_file(cluster, c);
		rc = update_number(cluster, dialog, c);
	}
	return rc;
}

/* ---- building the list of recent commands ---- */

struct reading {
	struct cluster *cluster;
	const struct dialog *dialog;
	struct recent *list;
	size_t n_changes;
};

static void put_summary(struct buf *b, const struct history_group *g)
{
	size_t n = 0;

	for (const struct history_line *line = g->lines; line < g->lines + g->n_lines; line++) {
		if (line->verb == HISTORY_MOVED_AWAY || n++ > 0)
			continue;
		buf_printf(b, "%s  ", history_verb_name(line->verb));
		history_line_put_path(b, line);
	}
	if (n > 1)
		buf_printf(b, " and %zu more", n - 1);
}

static int take_group(const struct history_group *g, void *reading)
{
	struct reading *r = reading;
	struct recent_command *c = &r->list->at[r->list->n];
	size_t n_alike = 0;
	int rc = 0;

	history_found_set(&c->found, g);
	for (const struct recent_command *newer = r->list->at; newer < c; newer++)
		n_alike += newer->found.stamp.job == g->stamp.job &&
		           strcmp(newer->found.who, c->found.who) == 0;
	if (n_alike >= REPEATS_MAX) {
		c[-1].n_omitted++;
	} else {
		r->list->n++;
		put_summary(&c->summary, g);
		put_question(&c->question, r->cluster, r->dialog, g);
		c->is_running = has_open_file(r->cluster, c);
		rc = g->stamp.job != 0 ? update_number(r->cluster, r->dialog, c) : 0;
	}
	r->n_changes += g->n_indexes;
	return rc != 0 ? rc
	               : r->list->n == RECENT_MAX ||
	                         (r->n_changes > CHANGES_MAX && c > r->list->at);
}

int recent_read(struct cluster *cluster, const char *key, struct recent *out,
                const struct dialog *dialog, struct failure *f)
{
	int rc;

	*out = (struct recent){0};
	rc = history_read_groups(
	        cluster, &(struct history_query){key, .to = PAST_NOW, .hides_reports = true},
	        take_group, &(struct reading){cluster, dialog, .list = out});
	if (rc >= 0)
		rc = watch_commands(cluster, dialog, out);
	return rc == 0 ? 0 : cluster_explain_history(cluster, key, rc, false, f);
}

void recent_free(struct recent *list)
{
	for (size_t i = 0; i < RECENT_MAX; i++) {
		history_found_free(&list->at[i].found);
		buf_free(&list->at[i].summary);
		buf_free(&list->at[i].question);
	}
}
