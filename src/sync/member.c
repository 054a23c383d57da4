#include "member.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include "../model/txn.h"

#define WARNING_TIMEOUT_MS 10000u

void sync_member_free(struct sync_member *m)
{
	sync_board_free(&m->board);
	buf_free(&m->published);
}

static int explain_error(struct sync_member *m, int code, struct rfs_err *err)
{
	const struct sync_settings *s = m->s;

	m->self = NULL;
	m->is_muted |= m->has_joined && code == -EACCES;
	if (code == -EBUSY)
		return rfs_err_set(err, code,
		                   "another process syncs %s under the name %s. If both are to "
		                   "run, give one of them the option --name",
		                   s->key, s->name);
	if (code == -EACCES)
		return rfs_err_set(
		        err, code,
		        "this host cannot %s, because it lacks the right write for " SYNC_BOARDS
		        "/%s",
		        s->turns > 0 ? "take turns" : "report its results", s->key);
	return rfs_err_set(err, code == RFS_EPRECONDITION ? -EAGAIN : code,
	                   "cannot report in " SYNC_BOARDS "/%s: %s", s->key, rfs_strerror(code));
}

/* ---- joining ---- */

static int read_board(struct sync_member *m)
{
	const struct sync_settings *s = m->s;
	const int rc =
	        sync_board_read(s->cluster, s->key, s->turns == 0 ? s->name : NULL, &m->board);

	m->self = sync_board_find(&m->board, s->name);
	return rc;
}

static bool is_shown_running(const struct sync_member *m)
{
	return m->self != NULL && sync_host_is_up(m->self) &&
	       m->self->alive.owner == client_session(m->s->client);
}

/* The file names the local directory. Only one process can use that, so an earlier owner with the same one has ended. */
static int write_alive_file(const struct sync_settings *s, uint64_t instance)
{
	char *path = sync_board_path(s->key, s->name, SYNC_ALIVE), text[24];
	const int len = snprintf(text, sizeof(text), "%" PRIu64 "\n", instance);
	struct sync_call old = {.op = {FS_OP_GET, .path = fs_str_of(path)}};
	struct fs_op put = {FS_OP_PUT, FS_F_OWNED | FS_F_IF_VERSION,
	                    .put = {fs_str_of(path), text, (uint32_t)len}};
	int rc;

	s->cluster->ask(s->cluster->ctx, &old, 1);
	rc = old.res.err;
	put.version = rc == 0 ? old.res.attr.version : 0;
	if (rc == 0 && old.res.attr.owner != 0 &&
	    fs_str_cmp(fs_str_of_buf(&old.data), fs_str_of(text)) != 0)
		rc = -EBUSY;
	if (rc == 0 || rc == -ENOENT)
		rc = sync_ask(s->cluster, &put, NULL);
	sync_calls_free(&old, 1);
	free(path);
	return rc;
}

static void inherit_failures(struct sync_report *r, const struct sync_report *old)
{
	if (old->testing.id != 0)
		sync_report_add_failure(r, old->testing.id, old->test_index, SYNC_LOST_IN_TEST);
	for (const struct sync_failure *f = old->failures; f < old->failures + old->n_failures; f++)
		if (f->id != old->testing.id || f->index == old->test_index)
			sync_report_add_failure(r, f->id, f->index, f->message);
}

int sync_member_join(struct sync_member *m, struct sync_report *r, struct rfs_err *err)
{
	int rc = read_board(m);

	if (rc == 0 && !is_shown_running(m)) {
		rc = write_alive_file(m->s, r->instance);
		rc = rc == 0 ? read_board(m) : rc;
	}
	if (rc != 0 || !is_shown_running(m))
		return explain_error(m, rc != 0 ? rc : -EAGAIN, err);
	m->has_joined = true;
	if (r->turns > 0 && m->self->report.instance != r->instance)
		inherit_failures(r, &m->self->report);
	return 0;
}

/* ---- the report ---- */

static void put_step(struct buf *steps, const struct sync_member *m, const char *host,
                     const char *suffix, struct fs_txn_step step)
{
	char *path = sync_board_path(m->s->key, host, suffix);

	step.key = fs_str_of(path);
	fs_txn_put(steps, &step);
	free(path);
}

static void require_version(struct buf *steps, const struct sync_member *m, const char *host,
                            const char *suffix, uint64_t version)
{
	put_step(steps, m, host, suffix,
	         (struct fs_txn_step){FS_TXN_IF_VERSION, .version = version});
}

/* Complete `steps` to a transaction that writes the report. With `stops_claims`, claims that others have prepared fail. */
static struct fs_op make_write(struct buf *steps, struct sync_member *m,
                               const struct sync_report *r, bool stops_claims)
{
	const char *name = m->s->name;

	m->version = 0;
	buf_clear(&m->published);
	sync_report_put(&m->published, r);
	require_version(steps, m, name, SYNC_REPORT, m->self->file.version);
	require_version(steps, m, name, SYNC_ALIVE, m->self->alive.version);
	put_step(steps, m, name, SYNC_REPORT,
	         (struct fs_txn_step){FS_TXN_SET, .data = m->published.data,
	                              .data_len = (uint32_t)m->published.len});
	if (stops_claims && r->turns > 0)
		put_step(steps, m, "", SYNC_TURN, (struct fs_txn_step){.kind = FS_TXN_SET});
	return (struct fs_op){FS_OP_TXN, .txn = {steps->data, (uint32_t)steps->len}};
}

/* Frees `steps`. */
static int write_report(struct buf *steps, struct sync_member *m, const struct sync_report *r,
                        bool stops_claims, struct rfs_err *err)
{
	const struct fs_op op = make_write(steps, m, r, stops_claims);
	struct fs_result res;
	const int rc = sync_ask(m->s->cluster, &op, &res);

	buf_free(steps);
	if (rc != 0)
		return explain_error(m, rc, err);
	m->self->file.version = m->version = res.index;
	m->self->is_valid = true;
	m->self->report = *r;
	return 0;
}

static bool has_new_failure(const struct sync_report *r, const struct sync_report *old)
{
	for (size_t i = 0; i < r->n_failures; i++) {
		const struct sync_failure *known = sync_report_failure(old, r->failures[i].id);

		if (known == NULL || known->index != r->failures[i].index)
			return true;
	}
	return false;
}

int sync_member_publish(struct sync_member *m, const struct sync_report *r, struct rfs_err *err)
{
	struct buf text = {0}, steps = {0};
	bool is_there;

	sync_report_put(&text, r);
	is_there = m->version != 0 && m->version == m->self->file.version &&
	           fs_str_cmp(fs_str_of_buf(&text), fs_str_of_buf(&m->published)) == 0;
	buf_free(&text);
	if (is_there && !m->self->is_valid)
		return rfs_err_set(err, -EPERM, "the nodes know this host as %s, and not as %s",
		                   m->self->forger, m->s->name);
	return is_there ? 0 : write_report(&steps, m, r, has_new_failure(r, &m->self->report), err);
}

int sync_member_claim(struct sync_member *m, const struct sync_report *r, struct rfs_err *err)
{
	struct buf steps = {0};

	require_version(&steps, m, "", SYNC_TURN, m->board.turn);
	for (size_t i = 0; i < m->board.n; i++) {
		const struct sync_host *h = m->board.hosts[i];

		if (h->report.turns > 0 && sync_host_is_testing(h))
			require_version(&steps, m, h->name, SYNC_ALIVE, h->alive.version);
	}
	return write_report(&steps, m, r, true, err);
}

static void ignore_answer(void *ctx, const struct fs_result *res)
{
	(void)ctx;
	(void)res;
}

void sync_member_warn(struct sync_member *m, const struct sync_report *r)
{
	struct buf steps = {0};
	const struct fs_op op = make_write(&steps, m, r, true);

	(void)client_submit(m->s->client, &op, WARNING_TIMEOUT_MS, ignore_answer, NULL);
	buf_free(&steps);
}
