/* The operations ETCD_CHANGE and ETCD_READ: a request of etcd's API, with nested transactions.
 *
 * As in etcd, all comparisons see the state before the request, also those of nested transactions.
 * So the first pass chooses the steps, and the second one executes them. */
#include "../common/op_fn.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>
#include "../../../base/mem.h"
#include "../../../base/spares.h"
#include "../../watch_backlog.h"
#include "../../keys/search.h"
#include "../../lifetime/load.h"
#include "../../names/sorted.h"
#include "../../past/points.h"
#include "etcd_steps.h"
#include "../common/trial.h"

/* The store_search.allowance of a change. It is enough if all ETCD_SEARCHED_MAX names are directories, and their paths
 * have about 250 bytes. */
#define CHANGE_ALLOWANCE (12u * ETCD_SEARCHED_MAX)

struct chosen_step {
	struct etcd_step step;
	uint32_t number; /* among all steps, from 1 */
	bool succeeded;  /* TXN: all its comparisons hold */
};

struct plan {
	struct store_request rq;
	struct reader steps;
	uint32_t number; /* number of the step that is being read or executed */
	struct chosen_step *chosen;
	size_t n, cap;
};

/* ---- choosing ---- */

static int choose_steps(struct store *s, struct plan *p, uint32_t count, bool is_chosen,
                        unsigned depth);

static bool is_change(const struct etcd_step *step)
{
	return step->kind == ETCD_PUT || step->kind == ETCD_DELETE;
}

static bool read_step(struct plan *p, struct etcd_step *step)
{
	if (++p->number > ETCD_STEPS_MAX || !etcd_step_next(&p->steps, step))
		return false;
	if (step->range.dialect > ((p->rq.op->flags & FS_F_ANY_KEY) != 0 ? ETCD_EXACT : ETCD_PATHS))
		return false;
	if (is_change(step))
		return true;
	return step->kind >= ETCD_RANGE && step->kind <= ETCD_COMPARE &&
	       step->target <= ETCD_LEASE && step->relation <= ETCD_NOT_EQUAL;
}

static int choose_branch(struct store *s, struct plan *p, const struct etcd_step *txn,
                         bool is_chosen, unsigned depth)
{
	struct etcd_step compare;
	int holds = is_chosen, rc;

	for (uint32_t i = 0; i < txn->n_compare; i++) {
		if (!read_step(p, &compare) || compare.kind != ETCD_COMPARE)
			return -EINVAL;
		if (holds == 1 && (holds = store_etcd_compare(s, &p->rq, &compare)) < 0)
			return holds;
	}
	if (is_chosen)
		p->chosen[p->n - 1].succeeded = holds == 1;
	rc = choose_steps(s, p, txn->n_success, holds == 1, depth);
	return rc != 0 ? rc : choose_steps(s, p, txn->n_failure, is_chosen && holds == 0, depth);
}

/* Read the next `count` steps. If they are in a chosen branch, add them to the plan. */
static int choose_steps(struct store *s, struct plan *p, uint32_t count, bool is_chosen,
                        unsigned depth)
{
	struct etcd_step step;
	int rc = depth <= ETCD_DEPTH_MAX ? 0 : -EINVAL;

	for (; rc == 0 && count > 0; count--) {
		if (!read_step(p, &step) || step.kind == ETCD_COMPARE)
			return -EINVAL;
		if (is_chosen) {
			p->chosen = mem_grow(p->chosen, &p->cap, p->n + 1, sizeof(*p->chosen));
			p->chosen[p->n++] = (struct chosen_step){step, p->number, false};
		}
		if (step.kind == ETCD_TXN)
			rc = choose_branch(s, p, &step, is_chosen, depth + 1);
	}
	return rc;
}

/* ETCD_READ may have changes only in the branches that were not chosen. Otherwise the error says whether ETCD_CHANGE
 * could execute the plan (-EROFS), or could not, because the plan also reads a given revision (-ESTALE). */
static int check_read_only(const struct plan *p)
{
	bool changes = false, has_revision = false;

	for (size_t i = 0; i < p->n; i++) {
		const struct etcd_step *step = &p->chosen[i].step;

		changes |= is_change(step);
		has_revision |= step->kind == ETCD_RANGE && step->revision > 0;
	}
	if (!changes)
		return 0;
	return has_revision ? -ESTALE : -EROFS;
}

/* ---- executing ---- */

static int execute_step(struct store *s, struct store_request *rq, const struct chosen_step *c)
{
	switch (c->step.kind) {
	case ETCD_RANGE: return store_etcd_range(s, rq, &c->step);
	case ETCD_PUT: return store_etcd_put(s, rq, &c->step);
	case ETCD_DELETE: return store_etcd_delete(s, rq, &c->step);
	case ETCD_TXN:
	case ETCD_COMPARE: break;
	}
	return store_etcd_answer(s, rq, &(struct etcd_result){.succeeded = c->succeeded}, false);
}

static int execute_plan(struct store *s, void *plan)
{
	struct plan *p = plan;
	const uint64_t budget = p->rq.search.budget, allowance = p->rq.search.allowance;
	int rc = 0;

	buf_clear(&s->out);
	p->rq.deleted = 0;
	for (size_t i = 0; rc == 0 && i < p->n; i++) {
		p->number = p->chosen[i].number;
		rc = execute_step(s, &p->rq, &p->chosen[i]);
	}
	p->rq.search.budget = budget; /* this may have been a trial */
	p->rq.search.allowance = allowance;
	return rc;
}

/* Whether the plan can fail after it has changed something. A step that fails has changed nothing. */
static bool needs_trial(const struct plan *p)
{
	for (size_t i = 0; i + 1 < p->n; i++)
		if (is_change(&p->chosen[i].step))
			return true;
	return false;
}

/* An empty transaction does not: a check of the node's health sends one. */
static bool concerns_keys(const struct plan *p)
{
	return p->number > 1 || (p->n == 1 && p->chosen[0].step.kind != ETCD_TXN);
}

/* Sort the directory that has made a change expensive, unless the change has removed it. If the
 * change has failed for its cost, the client sends it again until the directory is sorted. */
static int sort_searched_dir(struct store *s, uint64_t ino, int rc)
{
	struct store_inode dir;

	if (ino == 0 || !store_has(s, FEATURE_SORTED) ||
	    store_inode_load(s, ino, -ENOENT, &dir) != 0)
		return rc;
	store_sorted_request(s, ino);
	return rc == -E2BIG ? RFS_EBUSYLIMIT : rc;
}

static int execute_request(struct store *s, struct store_request rq, struct fs_result *res)
{
	struct plan p = {rq, .steps = reader_of(rq.op->etcd.steps, rq.op->etcd.steps_len)};
	int rc;

	p.rq.search.view = s->view;
	rc = choose_steps(s, &p, 1, true, 0);
	if (concerns_keys(&p))
		store_history_enlarge(s);
	if (rc == 0 && reader_left(&p.steps) > 0)
		rc = -EINVAL;
	if (rc == 0 && rq.op->kind == FS_OP_ETCD_READ)
		rc = check_read_only(&p);
	p.rq.has_trial = needs_trial(&p);
	if (rc == 0 && p.rq.has_trial)
		rc = store_try(s, execute_plan, &p);
	if (rc == 0)
		rc = execute_plan(s, &p);
	for (size_t i = 0; rc == 0 && i < p.n; i++)
		if (p.chosen[i].step.kind == ETCD_PUT && !p.chosen[i].step.ignore_value)
			store_past_note_value(s, p.chosen[i].step.value.len);
	if (rq.search.can_wait)
		rc = sort_searched_dir(s, p.rq.search.unsorted, rc);
	if (rc == 0 || rc == -EACCES) {
		res->data = s->out.data;
		res->data_len = (uint32_t)s->out.len;
	}
	res->value = rc == 0 ? p.rq.deferred_bytes : p.number;
	store_search_free(&p.rq.search);
	spares_free(p.chosen);
	return rc;
}

int store_op_etcd_change(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_request rq = {op, .search = {ETCD_SEARCHED_MAX, .can_wait = true},
	                           .bytes_max = ETCD_RESULT_BYTES_MAX};

	if (store_has(s, FEATURE_SEARCH_ALLOWANCE))
		rq.search.allowance = CHANGE_ALLOWANCE;
	if (op->etcd.is_large != 0)
		rq.bytes_max = ETCD_LARGE_RESULT_BYTES_MAX;
	if (store_has(s, FEATURE_RESULT_LIMIT) && op->etcd.bytes_max != 0)
		rq.bytes_max = MIN(rq.bytes_max, op->etcd.bytes_max);
	return execute_request(s, rq, res);
}

int store_op_etcd_read(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	uint32_t bytes_max = op->etcd.bytes_max != 0 ? op->etcd.bytes_max : ETCD_RESULT_BYTES_MAX;

	if (bytes_max > ETCD_LARGE_RESULT_BYTES_MAX)
		return -EINVAL;
	return execute_request(
	        s,
	        (struct store_request){
	                op, .search.budget = s->limits.read_budget, .bytes_max = bytes_max,
	                .defers_values = s->is_reader && bytes_max > ETCD_RESULT_BYTES_MAX},
	        res);
}
