/* See syncers_model.h. */
#include "syncers_model.h"

#include <stdlib.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/model/txn.h"
#include "syncers_machine.h"
#include "tree_copy.h"

const char *const synced_paths[SYNCED_FILES] = {SYNCED_DIR "/main", SYNCED_DIR "/b",
                                                SYNCED_DIR "/d/c", SYNCED_DIR "/d/x"};

bool synced_are_equal(const struct synced_files *a, const struct synced_files *b)
{
	return memcmp(a, b, sizeof(*a)) == 0;
}

bool synced_may_outlive_failure(const struct synced_version *v)
{
	return (v->attempts != 1 || v->was_settled) && EXCUSED(ONLY_FIRST_ROLLOUT_MUST_STOP);
}

struct synced_version *syncers_model_find(const struct syncers_model *m, uint64_t id)
{
	for (size_t i = m->n; i-- > 0;)
		if (m->versions[i].id == id)
			return &m->versions[i];
	return NULL;
}

static void ask_reference(void *sim, const struct fs_op *op, struct fs_result *res)
{
	struct sim *s = sim;

	*res = tree_read(s, s->newest, op);
}

static struct synced_files read_files(struct sim *s)
{
	struct synced_files files = {0};

	for (unsigned i = 0; i < SYNCED_FILES; i++) {
		const struct fs_result res =
		        tree_read(s, s->newest,
		                  &(struct fs_op){FS_OP_GET, .path = fs_str_of(synced_paths[i])});

		if (res.data_len == sizeof(files.at[i]))
			memcpy(&files.at[i], res.data, res.data_len);
	}
	return files;
}

static void record_version(struct syncers_model *m, bool is_order)
{
	struct cluster c = cluster_of_answers(ask_reference, m->sim);
	const struct synced_files files = read_files(m->sim);
	const uint64_t before = m->head.version.id;
	const int rc = sync_tree_scan(&c, SYNCED_DIR, &m->head, NULL);
	struct synced_version *v;

	cluster_drop_replies(&c);
	if (rc != 0)
		return;
	v = syncers_model_find(m, m->head.version.id);
	if (v == NULL) {
		m->versions = mem_grow(m->versions, &m->cap, m->n + 1, sizeof(*v));
		v = &m->versions[m->n++];
		*v = (struct synced_version){m->head.version.id, files,
		                             .began = m->head.version.seen};
	}
	if (!synced_are_equal(&files, &v->files))
		sim_fail(m->sim, "two states of the synced directory have the same id");
	v->attempts += v->id != before;
	sim_trace(m->sim, "sync: the directory has version %llu (%04x), with flaw %u on %x%s",
	          ull(m->head.version.number), (uint16_t)v->id, files.at[0].flaw,
	          files.at[0].fails_on, is_order ? "; an order is given" : "");
	if (is_order && (v = syncers_model_find(m, m->head.order.id)) != NULL) {
		v->attempts++;
		v->is_urgent |= m->head.order.kind == SYNC_URGENT;
	}
}

bool syncers_model_is_urgent(const struct syncers_model *m, const struct synced_files *files)
{
	for (size_t i = 0; i < m->n; i++)
		if (m->versions[i].is_urgent &&
		    m->versions[i].files.at[0].serial == files->at[0].serial)
			return true;
	return false;
}

/* ---- the board ---- */

const struct sync_host *syncers_model_find_host(const struct syncers_model *m,
                                                const struct syncer *s)
{
	const uint64_t session = s->host->client != NULL ? client_session(s->host->client) : 0;

	for (size_t i = 0; session != 0 && i < m->board.n; i++)
		if (m->board.hosts[i]->alive.owner == session)
			return m->board.hosts[i];
	return NULL;
}

void syncers_model_forget(struct syncers_model *m, struct synced_name *name)
{
	const struct sync_report *r = &name->report;

	for (size_t i = 0; i < m->n; i++)
		m->versions[i].attempts += r->testing.id == m->versions[i].id ||
		                           sync_report_failure(r, m->versions[i].id) != NULL;
	if (name->writer != NULL && (r->testing.id != 0 || r->health == SYNC_BROKEN))
		name->writer->is_exempt = true;
	name->is_deleted = false;
}

static struct synced_name *enter_name(struct syncers_model *m, const struct sync_host *h)
{
	size_t i = 0;

	while (i < m->n_names && strcmp(m->names[i].name, h->name) != 0)
		i++;
	if (i == m->n_names) {
		m->names = mem_grow(m->names, &m->names_cap, ++m->n_names, sizeof(*m->names));
		m->names[i] = (struct synced_name){0};
		memcpy(m->names[i].name, h->name, sizeof(h->name));
	}
	return &m->names[i];
}

static void note_deleted_reports(struct syncers_model *m)
{
	bool is_any_deleted = false;

	for (struct synced_name *n = m->names; n < m->names + m->n_names; n++) {
		const struct sync_host *h = sync_board_find(&m->board, n->name);

		n->is_deleted = h == NULL || !h->is_valid;
		is_any_deleted |= n->is_deleted;
	}
	if (!is_any_deleted)
		m->wiped_us = 0;
	else if (m->board.turn == 0 && m->wiped_us == 0)
		m->wiped_us = m->sim->now_us;
}

/* Call this when the host `claimer` takes an update slot. Decides which deleted reports now count as lost. The host's
 * clock can run 10 % fast or jump, so its wait for the reports may have been shorter than SYNCER_REPAIR_MS. */
static void note_lost_reports(struct syncers_model *m, const struct synced_name *claimer)
{
	const bool has_waited =
	        m->wiped_us != 0 &&
	        (m->sim->now_us >= m->wiped_us + SYNCER_REPAIR_MS * 900ull ||
	         claimer->writer == NULL || claimer->writer->host->jumped_us > HOST_FIRST_US ||
	         !claimer->writer->has_tested);

	for (struct synced_name *n = m->names; n < m->names + m->n_names; n++)
		if (n->is_deleted && (has_waited || (m->wiped_us == 0 && !n->was_needed)) &&
		    EXCUSED(ROLLOUT_LIMIT_HAS_CONDITIONS))
			syncers_model_forget(m, n);
}

static bool lacks_module(const struct syncers_model *m, const struct sync_host *h)
{
	for (const struct syncer *s = m->hosts; s < m->hosts + m->n_hosts; s++)
		if (syncers_model_find_host(m, s) == h)
			return s->service.needs_module != 0 &&
			       sync_is_behind(&m->board, &h->report) &&
			       sync_report_failure(&h->report, m->board.last_good.id) != NULL;
	return false;
}

static void check_claim(const struct syncers_model *m, const struct sync_host *h)
{
	const struct synced_version *v = syncers_model_find(m, h->report.testing.id);
	const bool is_new =
	        h->report.testing.id != h->report.good.id; /* otherwise, an edit is reverted */
	unsigned others = 0;

	if (v == NULL)
		sim_fail(m->sim, "%s tests a version that the directory never had", h->name);
	for (size_t i = 0; i < m->board.n; i++) {
		const struct sync_host *o = m->board.hosts[i];
		const struct synced_version *tested = syncers_model_find(m, o->report.testing.id);
		const bool runs = o->alive.owner == o->report.test_session;

		if (o == h || o->report.turns == 0)
			continue;
		others += tested != NULL && runs &&
		          !(tested->is_urgent && EXCUSED(ROLLOUT_LIMIT_HAS_CONDITIONS));
		if (is_new &&
		    (sync_report_failure(&o->report, v->id) != NULL ||
		     (tested == v && !runs && o->report.good.id != v->id)) &&
		    !synced_may_outlive_failure(v))
			sim_fail(m->sim, "%s takes a turn after the version has failed on %s",
			         h->name, o->name);
	}
	for (const struct synced_name *n = m->names; n < m->names + m->n_names; n++)
		if (is_new && n->is_deleted && n->was_needed &&
		    sync_report_failure(&n->report, v->id) != NULL &&
		    !(h->report.health == SYNC_BROKEN && EXCUSED(ROLLOUT_LIMIT_HAS_CONDITIONS)) &&
		    !synced_may_outlive_failure(v))
			sim_fail(m->sim, "%s takes a turn because the report of %s was deleted",
			         h->name, n->name);
	if (others >= m->turns && !((v->is_urgent || h->report.health == SYNC_BROKEN) &&
	                            EXCUSED(ROLLOUT_LIMIT_HAS_CONDITIONS)))
		sim_fail(m->sim, "%s takes a turn beside %u other hosts", h->name, others);
	m->sim->totals.sync_turns++;
}

/* A host that cannot load the last good version must not reject a later one, unless it goes down during the test. */
static void check_vetoes(const struct syncers_model *m, const struct sync_host *h,
                         const struct sync_report *old)
{
	const struct sync_report *r = &h->report;
	const struct sync_failure *f = sync_report_failure(r, old->testing.id);

	if (f != NULL && sync_report_failure(old, f->id) == NULL && r->health != SYNC_BROKEN &&
	    strcmp(f->message, SYNC_LOST_IN_TEST) != 0 &&
	    !syncers_model_find(m, f->id)->was_settled &&
	    !syncers_model_find(m, f->id)->is_urgent && lacks_module(m, h))
		sim_fail(m->sim, "%s rejects a version although it cannot load the last good one",
		         h->name);
}

static void check_report(struct syncers_model *m, const struct sync_host *h)
{
	const struct sync_report *r = &h->report;
	struct synced_name *n = enter_name(m, h);
	const struct sync_report *old = &n->report;
	struct synced_version *v = syncers_model_find(m, r->settled.id);
	const struct sync_failure *failure = sync_report_failure(r, r->testing.id);
	struct syncer *writer = n->writer;

	for (struct syncer *s = m->hosts; s < m->hosts + m->n_hosts; s++)
		if (syncers_model_find_host(m, s) == h)
			writer = s;
	if (n->is_deleted && (r->instance != old->instance || writer != n->writer) &&
	    EXCUSED(ROLLOUT_LIMIT_HAS_CONDITIONS))
		syncers_model_forget(m, n);
	else if (r->instance != old->instance && r->n_failures < old->n_failures)
		sim_fail(m->sim, "%s has lost its failures together with its copies", h->name);
	if (writer != n->writer && n->writer != NULL && old->testing.id != 0 && old->machine == 0 &&
	    EXCUSED(ROLLOUT_LIMIT_HAS_CONDITIONS))
		n->writer->is_exempt = true;
	n->writer = writer;
	/* In these cases, the host was not shown as ok so far. */
	if (writer != NULL && (old->testing.id != 0 || old->good.id != r->good.id))
		writer->judged_us = m->sim->now_us;
	if (v != NULL)
		v->was_settled = true;
	for (size_t k = 0; k < r->n_failures; k++)
		syncers_model_find(m, r->failures[k].id)->has_failed = true;
	if (r->testing.id != 0 && r->testing.id != old->testing.id &&
	    (failure == NULL || failure->index != r->test_index)) {
		note_lost_reports(m, n);
		check_claim(m, h);
	}
	m->sim->totals.sync_broken += r->health == SYNC_BROKEN && old->health != SYNC_BROKEN;
	m->sim->totals.sync_late_failures += failure != NULL && r->testing.id == old->good.id;
	m->sim->totals.sync_clones += r->clone != 0 && old->instance == 0;
	check_vetoes(m, h, old);
	n->report = *r;
	n->was_needed = h->is_needed;
}

void syncers_model_read_board(struct syncers_model *m)
{
	struct cluster c = cluster_of_answers(ask_reference, m->sim);

	sync_shortlist_free(&m->board.shortlist);
	rfs_check(sync_board_read(&c, SYNCED_DIR, SYNC_READ_ALL, NULL, &m->board) == 0);
	cluster_drop_replies(&c);
	if (m->board.shortlist.running > 0)
		sim_trace(m->sim, "sync: the board has a shortlist");
	for (size_t i = 0; i < m->board.n; i++)
		if (m->board.hosts[i]->report.turns > 0)
			check_report(m, m->board.hosts[i]);
	note_deleted_reports(m);
}

void syncers_model_apply(struct syncers_model *m, const struct fs_op *op)
{
	struct reader steps = reader_of(op->txn.steps, op->txn.steps_len);
	struct fs_txn_step first;

	if (op->kind == FS_OP_SETXATTR && fs_str_cmp(op->xattr.name, FS_STR(SYNC_ORDER_XATTR)) == 0)
		record_version(m, true);
	if (op->kind == FS_OP_DELETE && fs_str_has_prefix(op->path, FS_STR(SYNC_BOARDS)))
		syncers_model_read_board(m);
	if (op->kind != FS_OP_TXN || !fs_txn_next(&steps, &first))
		return;
	if (fs_str_has_prefix(first.key, FS_STR(SYNCED_DIR)))
		record_version(m, false);
	else if (fs_str_has_prefix(first.key, FS_STR(SYNC_BOARDS)))
		syncers_model_read_board(m);
}

void syncers_model_note_test(struct syncers_model *m, unsigned host, uint64_t id)
{
	struct synced_version *v = syncers_model_find(m, id);
	const unsigned n = (unsigned)__builtin_popcount(v->loaders |= 1U << host);
	const enum synced_flaw flaw = v->files.at[0].flaw;

	if (v->files.at[0].fails_on == ALL_SYNCERS && n > m->turns * v->attempts &&
	    !((flaw == FLAW_VERY_LATE || flaw == FLAW_CUTS) && EXCUSED(CANARY_MISSES_FLAW)) &&
	    !(syncers_model_is_urgent(m, &v->files) && EXCUSED(ROLLOUT_LIMIT_HAS_CONDITIONS)))
		sim_fail(m->sim, "%u hosts have loaded a version that fails, with %u turns", n,
		         m->turns);
}

void syncers_model_free(struct syncers_model *m)
{
	sync_tree_free(&m->head);
	sync_board_free(&m->board);
	free(m->versions);
	free(m->names);
}
