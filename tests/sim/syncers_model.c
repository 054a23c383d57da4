/* See syncers_model.h. */
#include "syncers_model.h"

#include <stdlib.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/model/txn.h"
#include "tree_copy.h"

const char *const synced_paths[SYNCED_FILES] = {SYNCED_DIR "/main", SYNCED_DIR "/b",
                                                SYNCED_DIR "/d/c", SYNCED_DIR "/d/x"};

bool synced_are_equal(const struct synced_files *a, const struct synced_files *b)
{
	return memcmp(a, b, sizeof(*a)) == 0;
}

struct synced_version *syncers_model_find(const struct syncers_model *m, uint64_t id)
{
	for (size_t i = m->n; i-- > 0;)
		if (m->versions[i].id == id)
			return &m->versions[i];
	return NULL;
}

static void ask_reference(void *sim, struct sync_call *calls, size_t n)
{
	struct sim *s = sim;

	for (size_t i = 0; i < n; i++) {
		const struct fs_result res = tree_read(s, s->newest, &calls[i].op);

		sync_call_finish(&calls[i], &res);
	}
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

static void record_version(struct syncers_model *m, const struct sync_cluster *c, bool is_order)
{
	const struct synced_files files = read_files(m->sim);
	const uint64_t before = m->head.version.id;
	struct synced_version *v;

	if (sync_tree_scan(c, SYNCED_DIR, &m->head, NULL) != 0)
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
	sim_trace(m->sim, "sync: the directory has version %llu (%04x), which fails on %x%s",
	          ull(m->head.version.number), (uint16_t)v->id, files.at[0].fails_on,
	          is_order ? "; an order is given" : "");
	if (is_order && (v = syncers_model_find(m, m->head.order.id)) != NULL) {
		v->attempts++;
		v->is_urgent |= m->head.order.kind == SYNC_URGENT;
	}
}

static void check_claim(const struct syncers_model *m, const struct sync_host *h)
{
	const struct synced_version *v = syncers_model_find(m, h->report.testing.id);
	unsigned others = 0;

	if (v == NULL)
		sim_fail(m->sim, "%s tests a version that the directory never had", h->name);
	for (size_t i = 0; i < m->board.n; i++) {
		const struct sync_host *o = m->board.hosts[i];
		const struct synced_version *tested = syncers_model_find(m, o->report.testing.id);
		const bool runs = o->alive.owner == o->report.test_session;

		if (o == h || o->report.turns == 0)
			continue;
		others += tested != NULL && runs && !tested->is_urgent;
		if (v->attempts == 1 && !v->was_settled &&
		    (sync_report_failure(&o->report, v->id) != NULL || (tested == v && !runs)))
			sim_fail(m->sim, "%s takes a turn after the version has failed on %s",
			         h->name, o->name);
	}
	if (others >= m->turns && !v->is_urgent)
		sim_fail(m->sim, "%s takes a turn beside %u other hosts", h->name, others);
	m->sim->totals.sync_turns++;
}

static void check_board(struct syncers_model *m, const struct sync_cluster *c)
{
	rfs_check(sync_board_read(c, SYNCED_DIR, NULL, &m->board) == 0);
	for (size_t i = 0; i < m->board.n; i++) {
		const struct sync_host *h = m->board.hosts[i];
		const struct sync_report *r = &h->report;
		struct sync_report *old = &m->reports[h->name[strlen(h->name) - 1] - '0'];
		struct synced_version *v = syncers_model_find(m, r->settled.id);

		if (r->turns == 0)
			continue;
		if (v != NULL)
			v->was_settled = true;
		for (size_t k = 0; k < r->n_failures; k++)
			syncers_model_find(m, r->failures[k].id)->has_failed = true;
		if (r->testing.id != 0 && r->testing.id != old->testing.id &&
		    sync_report_failure(r, r->testing.id) == NULL)
			check_claim(m, h);
		if (r->instance != old->instance && r->n_failures < old->n_failures)
			sim_fail(m->sim, "%s has lost its failures together with its copies",
			         h->name);
		*old = *r;
	}
}

void syncers_model_apply(struct syncers_model *m, const struct fs_op *op)
{
	const struct sync_cluster c = {ask_reference, m->sim, false};
	struct reader steps = reader_of(op->txn.steps, op->txn.steps_len);
	struct fs_txn_step first;

	if (op->kind == FS_OP_SETXATTR && fs_str_cmp(op->xattr.name, FS_STR(SYNC_ORDER_XATTR)) == 0)
		record_version(m, &c, true);
	if (op->kind != FS_OP_TXN || !fs_txn_next(&steps, &first))
		return;
	if (fs_str_has_prefix(first.key, FS_STR(SYNCED_DIR)))
		record_version(m, &c, false);
	else if (fs_str_has_prefix(first.key, FS_STR(SYNC_BOARDS)))
		check_board(m, &c);
}

void syncers_model_note_test(struct syncers_model *m, unsigned host, uint64_t id)
{
	struct synced_version *v = syncers_model_find(m, id);
	const unsigned n = (unsigned)__builtin_popcount(v->loaders |= 1U << host);

	if (v->files.at[0].fails_on == ALL_SYNCERS && !v->is_urgent && n > m->turns * v->attempts)
		sim_fail(m->sim, "%u hosts have loaded a version that fails, with %u turns", n,
		         m->turns);
}

void syncers_model_free(struct syncers_model *m)
{
	sync_tree_free(&m->head);
	sync_board_free(&m->board);
	free(m->versions);
}
