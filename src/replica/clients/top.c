/* Collects the samples of the mounts for `raftctl top`. */
#include "top.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "../../activity/tally.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../model/etcd.h"
#include "top_report.h"

/* A connected mount that counts for itself. */
struct top_mount {
	struct replica_client *client;
	uint64_t run, session;
	char hostname[WIRE_AUTHOR_BYTES];
	bool is_asked;                 /* the round waits for its sample */
	struct activity_sample sample; /* of this round; its lists are in the next two */
	struct buf rows, heirs;
	struct top_mount *prev, *next;
};

struct question {
	struct replica_client *client;
	uint64_t request;
	struct question *next;
};

struct top {
	struct core *core;
	bool has_roster;
	struct tally *own; /* NULL: nobody watches */
	struct top_mount *mounts;
	size_t n_mounts;
	struct question *questions;

	bool is_in_round;
	uint64_t round_ms; /* when the latest round began */
	size_t n_asked;
	uint32_t rows_max; /* of each mount in this round */
};

struct top *top_new(struct core *core, bool has_roster)
{
	struct top *t = mem_zalloc(sizeof(*t));

	t->core = core;
	t->has_roster = has_roster;
	return t;
}

/* ---- clients ---- */

static void stop_waiting_for(struct top *t, struct top_mount *m)
{
	t->n_asked -= m->is_asked;
	m->is_asked = false;
}

static void remove_mount(struct top *t, struct top_mount *m)
{
	stop_waiting_for(t, m);
	DL_DELETE(t->mounts, m);
	t->n_mounts--;
	m->client->top_mount = NULL;
	buf_free(&m->rows);
	buf_free(&m->heirs);
	free(m);
}

static void remove_question(struct top *t, struct question *q)
{
	LL_DELETE(t->questions, q);
	free(q);
}

void top_take_mount(struct top *t, struct replica_client *c, const struct wire_mount *report)
{
	if (!report->counts_activity)
		return;
	if (c->top_mount == NULL) {
		c->top_mount = mem_zalloc(sizeof(*c->top_mount));
		c->top_mount->client = c;
		DL_APPEND(t->mounts, c->top_mount);
		t->n_mounts++;
	}
	c->top_mount->run = report->run;
	c->top_mount->session = report->session;
	memcpy(c->top_mount->hostname, report->hostname, sizeof(report->hostname));
}

static void copy_rows(struct buf *to, struct reader from, uint32_t n_max)
{
	struct activity_row row;

	for (uint32_t n = 0; n < n_max && fields_next_item(&from, &activity_row_fields, &row);
	     n++) {
		row.program.host[0] = '\0'; /* a mount speaks only for its own host */
		if (row.file.name.len <= FS_NAME_BYTES_MAX)
			fields_put_item(to, &activity_row_fields, &row);
	}
}

void top_take_sample(struct top *t, struct replica_client *c, const struct wire_top *message)
{
	struct top_mount *m = c->top_mount;
	struct activity_sample got = {0};

	if (m == NULL || !m->is_asked ||
	    fields_get(message->sample, message->sample_len, &activity_sample_fields, &got, NULL) !=
	            0)
		return;
	copy_rows(&m->rows, reader_of(got.rows, got.rows_len), t->rows_max);
	copy_rows(&m->heirs, reader_of(got.heirs, got.heirs_len), ACTIVITY_HEIRS_MAX);
	m->sample = (struct activity_sample){.period_ms = got.period_ms,
	                                     .total = got.total,
	                                     .rows = m->rows.data,
	                                     .rows_len = (uint32_t)m->rows.len,
	                                     .heirs = m->heirs.data,
	                                     .heirs_len = (uint32_t)m->heirs.len};
	stop_waiting_for(t, m);
}

void top_take_question(struct top *t, struct replica_client *c, uint64_t request)
{
	struct question *q;

	LL_SEARCH_SCALAR(t->questions, q, client, c);
	if (q == NULL) {
		q = mem_zalloc(sizeof(*q));
		q->client = c;
		LL_PREPEND(t->questions, q);
	}
	q->request = request;
}

void top_client_lost(struct top *t, struct replica_client *c)
{
	struct question *q;

	LL_SEARCH_SCALAR(t->questions, q, client, c);
	if (q != NULL)
		remove_question(t, q);
	if (c->top_mount != NULL)
		remove_mount(t, c->top_mount);
}

void top_free(struct top *t)
{
	while (t->questions != NULL)
		remove_question(t, t->questions);
	while (t->mounts != NULL)
		remove_mount(t, t->mounts);
	tally_free(&t->own);
	free(t);
}

/* ---- what this node counts ---- */

bool top_is_counting(struct top *t)
{
	return t->own != NULL && tally_is_wanted(&t->own, core_now_ms(t->core));
}

void top_count(struct top *t, const struct activity_program *program,
               const struct activity_file *file, const struct activity_counts *counts)
{
	if (top_is_counting(t))
		tally_add(t->own, program, file, counts);
}

/* Whether the request is the client's housekeeping, or a part of a call of etcd's API. */
static bool is_not_counted(enum fs_op_kind kind)
{
	static const enum fs_op_kind kinds[] = {
	        FS_OP_RENEW,      FS_OP_IN_USE,      FS_OP_LOCK_AWAIT,      FS_OP_ETCD_CHANGE,
	        FS_OP_ETCD_READ,  FS_OP_ETCD_GRANT,  FS_OP_ETCD_REVOKE,     FS_OP_ETCD_COMPACT,
	        FS_OP_ETCD_LEASE, FS_OP_ETCD_LEASES, FS_OP_ETCD_KEEP_ALIVE,
	};

	for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
		if (kinds[i] == kind)
			return true;
	return false;
}

static struct activity_file file_of(const struct fs_op *op)
{
	struct fs_place places[FS_OP_PLACES_MAX];

	if (fs_op_places(op, places) > 0)
		return (struct activity_file){places[0].dir, .name = places[0].name};
	if (fs_op_path(op).len > 0)
		return (struct activity_file){.name = etcd_path_of(fs_op_path(op))};
	return (struct activity_file){.ino = op->ino};
}

void top_count_request(struct top *t, const struct replica_client *c, const struct wire_request *q)
{
	struct activity_program program = {.way = ACTIVITY_BY_CLIENT};
	struct activity_counts counts = {0};
	struct activity_file file;

	if (!top_is_counting(t) || c->top_mount != NULL || is_not_counted(q->op.kind))
		return;
	memcpy(program.host, c->author, sizeof(program.host));
	memcpy(program.name, q->origin.source.program, sizeof(program.name));
	memcpy(program.user, q->origin.source.user, sizeof(program.user));
	if (fs_op_is_write(q->op.kind)) {
		counts.of[ACTIVITY_COMMITS] = 1;
		counts.of[ACTIVITY_BYTES_WRITTEN] =
		        (uint64_t)q->op.write.data_len + q->op.put.data_len + q->op.txn.steps_len;
	} else {
		counts.of[ACTIVITY_READS] = counts.of[ACTIVITY_UNCACHED] = 1;
	}
	file = file_of(&q->op);
	tally_add(t->own, &program, file.ino != 0 || file.name.len > 0 ? &file : NULL, &counts);
}

/* ---- rounds ---- */

static void begin_round(struct top *t)
{
	const uint64_t now_ms = core_now_ms(t->core);
	const struct wire_top ask = {
	        .rows_max = (uint32_t)clamp_u64(2, TOP_ROWS_MAX / (t->n_mounts + 1),
	                                        ACTIVITY_ROWS_MAX)};

	t->is_in_round = true;
	t->round_ms = now_ms;
	t->rows_max = ask.rows_max;
	t->n_asked = t->n_mounts;
	if (tally_renew(&t->own, now_ms))
		tally_end_period(t->own, now_ms, ACTIVITY_ROWS_MAX);
	for (struct top_mount *m = t->mounts; m != NULL; m = m->next) {
		m->is_asked = true;
		client_send(m->client, &(struct wire_message){.type = FRAME_TOP, .top = &ask});
	}
}

static int compare_authors(const struct top_mount *a, const struct top_mount *b)
{
	return strcmp(a->client->author, b->client->author);
}

/* Whether the certificate of `first` names one host. The mounts must be sorted by their authors. */
static bool names_one_host(const struct top *t, const struct top_mount *first)
{
	for (const struct top_mount *m = first; m != NULL && compare_authors(m, first) == 0;
	     m = m->next)
		if (strcmp(m->hostname, first->hostname) != 0)
			return false;
	return t->has_roster;
}

static void put_report(struct top *t, const struct replica_client *asker, struct buf *out)
{
	struct top_source *sources = mem_calloc(t->n_mounts + 1, sizeof(*sources)), *s = sources;
	bool is_host = false;

	if (t->own != NULL)
		s->sample = tally_sample(t->own);
	s->sample.id = core_id(t->core);
	/* cppcheck-suppress nullPointer ; the macro checks for an empty list */
	DL_SORT(t->mounts, compare_authors);
	for (const struct top_mount *m = t->mounts; m != NULL; m = m->next) {
		if (m == t->mounts || compare_authors(m, m->prev) != 0)
			is_host = names_one_host(t, m);
		*++s = (struct top_source){m->sample, m->session};
		s->sample.id = m->run;
		s->sample.is_mount = true;
		s->sample.is_missing = m->is_asked;
		memcpy(s->sample.host, is_host ? m->client->author : m->hostname,
		       ACTIVITY_HOST_BYTES);
	}
	top_report_put(core_store(t->core), client_view(asker), sources, t->n_mounts + 1,
	               core_applied(t->core), out);
	free(sources);
}

static void answer_question(struct top *t, const struct question *q, bool may_read)
{
	struct wire_admin_reply reply = {.id = q->request, .code = may_read ? 0 : -EAGAIN};
	SCOPED(buf_free) struct buf report = {0};

	if (may_read)
		put_report(t, q->client, &report);
	reply.roster = report.data;
	reply.roster_len = (uint32_t)report.len;
	client_send(q->client,
	            &(struct wire_message){.type = FRAME_ADMIN_REPLY, .admin_reply = &reply});
}

static void end_round(struct top *t, bool may_read)
{
	while (t->questions != NULL) {
		answer_question(t, t->questions, may_read);
		remove_question(t, t->questions);
	}
	for (struct top_mount *m = t->mounts; m != NULL; m = m->next) {
		stop_waiting_for(t, m);
		m->sample = (struct activity_sample){0};
		buf_free(&m->rows);
		buf_free(&m->heirs);
	}
	t->is_in_round = false;
}

uint64_t top_work(struct top *t, bool may_read)
{
	const uint64_t now_ms = core_now_ms(t->core);

	if (!t->is_in_round && t->questions == NULL)
		return UINT64_MAX;
	if (!t->is_in_round && now_ms < t->round_ms + TOP_ROUND_MS_MIN)
		return t->round_ms + TOP_ROUND_MS_MIN;
	if (!t->is_in_round)
		begin_round(t);
	if (t->n_asked > 0 && now_ms < t->round_ms + ACTIVITY_ANSWER_MS)
		return t->round_ms + ACTIVITY_ANSWER_MS;
	end_round(t, may_read);
	return UINT64_MAX;
}
