#include "member.h"

#include <errno.h>
#include "../base/check.h"
#include "excerpt.h"
#include "forget.h"
#include "turns.h"

#define WARNING_TIMEOUT_MS 10000u

void sync_member_free(struct sync_member *m)
{
	sync_board_free(&m->board);
	buf_free(&m->published);
}

int sync_member_fail(struct sync_member *m, int code, struct rfs_err *err)
{
	const struct sync_settings *s = m->s;

	m->self = NULL;
	m->is_muted |= m->has_joined && code == -EACCES;
	if (code == -EACCES)
		return rfs_err_set(
		        err, code,
		        "this host cannot %s, because it does not have write access to " SYNC_BOARDS
		        "/%s",
		        s->turns > 0 ? "take part in the rolling update"
		                     : "publish its sync status",
		        s->key);
	return rfs_err_set(err, code == RFS_EPRECONDITION ? -EAGAIN : code,
	                   "cannot update this host's status report in " SYNC_BOARDS "/%s: %s",
	                   s->key, rfs_strerror(code));
}

/* ---- transactions ---- */

static void require_version(struct buf *steps, const struct sync_member *m, const char *host,
                            const char *suffix, uint64_t version)
{
	sync_board_put_step(steps, m->s->key, host, suffix,
	                    (struct fs_txn_step){FS_TXN_IF_VERSION, .version = version});
}

static void put_file(struct buf *steps, const struct sync_member *m, const char *host,
                     const char *suffix, const struct buf *text)
{
	sync_board_put_step(steps, m->s->key, host, suffix,
	                    (struct fs_txn_step){FS_TXN_SET, .data = text->data,
	                                         .data_len = (uint32_t)text->len});
}

/* Append a transaction step that rewrites the shared file .turn. A host can take an update slot only if .turn has not
 * changed since the host read the status reports. So this step forces the other hosts to read the reports again before
 * they take a slot. */
static void stop_claims(struct buf *steps, const struct sync_member *m)
{
	put_file(steps, m, "", SYNC_TURN, &(struct buf){0});
}

static void put_report(struct buf *steps, struct sync_member *m, const struct sync_report *r)
{
	m->version = 0;
	buf_clear(&m->published);
	sync_report_put(&m->published, r);
	require_version(steps, m, m->name, SYNC_REPORT, m->self->file.version);
	require_version(steps, m, m->name, SYNC_ALIVE, m->self->alive.version);
	put_file(steps, m, m->name, SYNC_REPORT, &m->published);
}

static void require_same_turns(struct buf *steps, const struct sync_member *m)
{
	require_version(steps, m, "", SYNC_TURN, m->board.turn);
	require_version(steps, m, "", SYNC_SHORTLIST, m->board.shortlist.version);
}

static struct fs_op txn_of(const struct buf *steps)
{
	return (struct fs_op){FS_OP_TXN, .txn = {steps->data, (uint32_t)steps->len}};
}

/* Commit the transaction in `steps`, and free `steps`. On success, *index is set to the transaction's log index, which
 * is also the new version of each file that it wrote. */
static int commit_steps(struct sync_member *m, struct buf *steps, uint64_t *index,
                        struct rfs_err *err)
{
	const struct fs_op op = txn_of(steps);
	struct fs_result res;
	const int rc = cluster_ask(m->s->cluster, &op, &res);

	buf_free(steps);
	if (rc != 0)
		return sync_member_fail(m, rc, err);
	*index = res.index;
	return 0;
}

/* Add two steps to the transaction in `steps`, and commit it. One step writes `list` to the file .shortlist, and the
 * other rewrites the file .turn. Takes ownership of `list`. */
static int commit_with_shortlist(struct sync_member *m, struct buf *steps,
                                 struct sync_shortlist *list, struct rfs_err *err)
{
	SCOPED(buf_free) struct buf text = {0};
	int rc;

	sync_shortlist_put(&text, list);
	put_file(steps, m, "", SYNC_SHORTLIST, &text);
	stop_claims(steps, m);
	rc = commit_steps(m, steps, &list->version, err);
	if (rc != 0) {
		sync_shortlist_free(list);
		return rc;
	}
	list->ino = m->board.shortlist.ino;
	sync_shortlist_free(&m->board.shortlist);
	m->board.shortlist = *list;
	m->board.turn = list->version;
	return 0;
}

/* ---- this host's status report ---- */

static bool concerns_turns(const struct sync_report *r, const struct sync_host *self)
{
	for (size_t i = 0; i < r->n_failures; i++) {
		const struct sync_failure *known =
		        sync_report_failure(&self->report, r->failures[i].id);

		if (known == NULL || known->index != r->failures[i].index)
			return true;
	}
	return !sync_host_uses_turn(self) && (r->testing.id != 0 || r->health == SYNC_BROKEN);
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
		return rfs_err_set(err, -EPERM,
		                   "this host's status report is ignored, because it was written "
		                   "with the certificate %s, which does not match the host name %s",
		                   m->self->forger, m->name);
	if (is_there)
		return 0;
	put_report(&steps, m, r);
	if (r->turns > 0 && concerns_turns(r, m->self))
		stop_claims(&steps, m);
	if (commit_steps(m, &steps, &m->version, err) != 0)
		return err->code;
	m->self->file.version = m->version;
	m->self->is_valid = true;
	m->self->report = *r;
	return 0;
}

int sync_member_claim(struct sync_member *m, const struct sync_report *r, struct rfs_err *err)
{
	struct sync_host *self = m->self;
	struct sync_shortlist list;
	struct buf steps = {0};
	size_t n_testing = 0;

	/* The transaction below must fail if the shared file .turn has changed. That check works only if the file
	 * exists: a missing file has version 0, and has version 0 again after it was created and deleted. */
	rfs_check(r->turns > 0 && r->testing.id != 0 && m->board.turn != 0);
	require_same_turns(&steps, m);
	for (size_t i = 0; i < m->board.n && n_testing < SYNC_TURNS_MAX; i++) {
		const struct sync_host *h = m->board.hosts[i];

		if (sync_host_takes_turns(h) && sync_host_is_testing(h)) {
			require_version(&steps, m, h->name, SYNC_ALIVE, h->alive.version);
			n_testing++;
		}
	}
	put_report(&steps, m, r);
	self->report = *r;
	list = sync_choose_shortlist(&m->board, m->s->few_hosts);
	list.begun = list.id == r->testing.id ? list.begun + 1 : 1;
	list.id = r->testing.id;
	self->is_valid = commit_with_shortlist(m, &steps, &list, err) == 0;
	if (!self->is_valid)
		return err->code;
	self->file.version = m->version = m->board.turn;
	return 0;
}

static void ignore_answer(void *, const struct fs_result *)
{
}

void sync_member_warn(struct sync_member *m, const struct sync_report *r)
{
	SCOPED(buf_free) struct buf steps = {0};
	struct fs_op op;

	if (m->self == NULL)
		return;
	put_report(&steps, m, r);
	if (r->turns > 0)
		stop_claims(&steps, m);
	op = txn_of(&steps);
	(void)client_submit(m->s->cluster->client, &op, WARNING_TIMEOUT_MS, ignore_answer, NULL);
	m->self = NULL;
}

/* ---- the files .turn and .shortlist, which all hosts share ---- */

int sync_member_tidy(struct sync_member *m, struct rfs_err *err)
{
	const struct sync_board *b = &m->board;
	struct sync_shortlist list;
	struct buf steps = {0};

	if (b->is_excerpt || (sync_board_has_shortlist(b) && sync_is_anybody_testing(b)))
		return 0;
	sync_forget_oldest(m->s->cluster, m->s->key, b);
	list = sync_choose_shortlist(b, m->s->few_hosts);
	if (sync_board_has_shortlist(b) && sync_shortlists_are_equal(&list, &b->shortlist)) {
		sync_shortlist_free(&list);
		return 0;
	}
	require_same_turns(&steps, m);
	return commit_with_shortlist(m, &steps, &list, err);
}
