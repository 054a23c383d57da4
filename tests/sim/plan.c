/* Chooses the settings of a simulated run from its seed. */
#include "plan.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <xxhash.h>
#include "../../src/store/records/versions.h"
#include "editors.h"
#include "witness.h"

/* Each setting has random numbers of its own, so a new setting leaves the others of each seed as they are. */
static uint64_t draw_value(size_t field, uint64_t seed, bool is_chosen)
{
	const struct setting *t = &sim_settings[field];
	struct rng r = {XXH3_64bits_withSeed(t->name, strlen(t->name), seed)};
	const struct setting_range range = rng_permille(&r, t->odds) || is_chosen ? t->chosen : t->usual;

	return rng_between(&r, range.least, range.most);
}

/* ---- the nodes and versions without which a setting would mean nothing ---- */

static void fit_nodes(struct sim_plan *p)
{
	const bool changes_members = p->weights[FAULT_CHANGE] + p->errand_every_us != 0;

	if (p->rollback + p->fork + p->forge + p->recover + p->clone + p->admin != 0 && p->untuned == 0) /* one node alone notices nothing */
		p->founders = MAX(p->founders, 2);
	if (p->witness + p->absence + p->missing_founder != 0)
		p->founders = MAX(p->founders, SIM_WITNESS);
	if (p->disaster != 0) /* for the other sites */
		p->founders = MIN(p->founders + 1, SIM_NODES_MAX);
	p->nodes = changes_members ? MAX(p->nodes, p->founders) : p->founders;
	if (p->errand_every_us != 0 && p->fork + p->forge + p->recover != 0 &&
	    p->untuned == 0) /* these wait until all nodes vote */
		p->nodes = p->founders;
	if (p->old_state != 0) /* for an empty node */
		p->nodes = MAX(p->nodes, MIN(p->founders + 1, SIM_NODES_MAX));
	if (p->standbys != 0) {
		p->founders = MIN(p->founders, SIM_NODES_MAX - 1 - p->standbys);
		p->nodes = p->founders + p->standbys;
	}
	if (p->clone != 0) /* it needs a place */
		p->nodes = MIN(p->nodes, SIM_NODES_MAX - 1);
}

static void fit_old_state(struct sim_plan *p)
{
	if (p->old_state != 0 && p->old_state < FS_VERSION_0_2) /* no cluster has used version 2 */
		p->old_state = FS_VERSION_FIRST;
	if (p->old_state != 0 && p->history != SIM_HISTORY_NONE)
		p->history = SIM_HISTORY_BY_ADMIN;
}

/* ---- sizes with which a short run reaches more; plans with `untuned` keep the others ---- */

static void tune_mounts(struct sim_plan *p)
{
	if (p->lose_decision != 0) {
		p->mounts = 4;
		p->lease_ms = 200;
		p->lease_quiet_ms = 1;
	}
	/* The kernel caches only under a lease of the real length. */
	if (p->walkers + p->slow_entries != 0)
		p->lease_ms = 1000;
	p->lease_ms -= p->lease_ms % 10;
	p->lease_quiet_ms = MIN(p->lease_quiet_ms, p->lease_ms);
}

static void tune_history(struct sim_plan *p)
{
	static const uint64_t long_keep_s[] = {600, 7200, 3 * 86400};

	if (p->long_pause != 0 && p->keep_s < long_keep_s[0])
		p->keep_s = long_keep_s[p->keep_s % 3];
	if (p->hog + p->pool + p->shrinks + p->full_witness != 0)
		p->history_bytes = PAST_BYTES_MIN;
	if (p->hog != 0)
		p->name_hashes = 0;
	if (p->hog > HOG_ANYTHING) /* or no place would get busy in so short a run */
		p->burst = MAX(p->burst, 11);
	if (p->burst > 10 && p->editors != 0) {
		p->editors = 1;
		p->huge = p->snapshots = 0;
		p->client_think_us = MAX(p->client_think_us, 70000);
	}
}

static void tune_times(struct sim_plan *p)
{
	if (p->links + p->transfers != 0) /* the lines add the delay */
		p->delay_max_us = p->delay_min_us;
	if (p->links + p->slow_entries + p->errand_every_us + p->takeover + p->updates + p->batches != 0)
		p->run_us = MAX(p->run_us, 6000000);
	if (p->admin + p->disaster != 0) {
		p->job_us = MIN(p->job_us, 10000);
		p->chunk_bytes = 65536;
	}
	if (p->transfers != 0) {
		p->anonymous = 1;
		p->certs = 0;
		p->chunk_bytes = 0;
		p->segment_bytes = 65536;
		p->uncommitted_bytes = 8u << 20;
		p->session_ms = 10000;
	}
}

/* ---- sizes that a check cannot judge ---- */

static void avoid_sizes(struct sim_plan *p)
{
	if (p->hog != 0 && (p->keep_s != PAST_KEEP_S_DEFAULT || p->modes != 0) && EXCUSED(ONLY_HOG_REMOVES_VERSIONS)) {
		p->keep_s = PAST_KEEP_S_DEFAULT;
		p->modes = 0;
	}
}

static void fit_plan(struct sim_plan *p)
{
	fit_nodes(p);
	fit_old_state(p);
	if (p->untuned == 0) {
		tune_mounts(p);
		tune_history(p);
		tune_times(p);
	}
	avoid_sizes(p);
}

/* ---- by name ---- */

static bool is_word(const char *text, size_t len, const char *word)
{
	return len == strlen(word) && strncmp(text, word, len) == 0;
}

/* Apply the first `len` bytes of `item`. */
static int change_plan(struct sim_plan *p, bool is_given[PLAN_FIELDS], uint64_t seed, const char *item,
                       size_t len, struct rfs_err *err)
{
	const size_t name_len = strcspn(item, "=,"), field = setting_find(item, name_len);
	const char *value = item + name_len;
	bool is_group = false;

	for (size_t i = 0; i < PLAN_FIELDS; i++) {
		if (!is_word(item, len, "plain") &&
		    !(setting_is_in_group(i, item, name_len) && is_word(value, len - name_len, "=0")))
			continue;
		if (!is_given[i])
			plan_put(p, i, sim_settings[i].usual.most);
		is_group = true;
	}
	if (is_group || len == 0)
		return 0;
	if (field == PLAN_FIELDS)
		return rfs_err_set(err, -EINVAL, "'%.*s' is no setting; tests/sim/plan.h lists them", (int)len, item);
	errno = 0;
	plan_put(p, field, *value == '=' ? strtoull(value + 1, NULL, 10) : draw_value(field, seed, true));
	if (*value == '=' && (errno != 0 || len == name_len + 1 || strspn(value + 1, "0123456789") != len - name_len - 1))
		return rfs_err_set(err, -EINVAL, "'%.*s' does not end with a number", (int)len, item);
	is_given[field] = true;
	return 0;
}

static int check_limits(const struct sim_plan *p, struct rfs_err *err)
{
	const struct {
		size_t field;
		uint64_t least, most;
	} limits[] = {
	        {PLAN_FIELD(founders), 1, SIM_NODES_MAX - (p->clone != 0)},
	        {PLAN_FIELD(nodes), 1, SIM_NODES_MAX},
	        {PLAN_FIELD(old_state), 0, FS_VERSION_MIN - 1},
	        {PLAN_FIELD(clients), 0, SIM_CLIENTS_MAX},
	        {PLAN_FIELD(mounts), 0, SIM_MOUNTS_MAX},
	        {PLAN_FIELD(workstations), 0, SIM_WORKSTATIONS_MAX},
	        {PLAN_FIELD(walkers), 0, SIM_WALKERS_MAX},
	        {PLAN_FIELD(editors), 0, SIM_EDITORS_MAX},
	        {PLAN_FIELD(jobs), 0, SIM_JOBS_MAX},
	        {PLAN_FIELD(hog), 0, HOG_KINDS},
	        {PLAN_FIELD(standbys), 0, 3},
	        {PLAN_FIELD(secret_bytes), 0, SIM_SECRET_BYTES_MAX},
	        {PLAN_FIELD(delay_min_us), 0, p->delay_max_us},
	        {PLAN_FIELD(disk_min_us), 0, p->disk_max_us},
	};

	for (size_t i = 0; i < sizeof(limits) / sizeof(limits[0]); i++) {
		const uint64_t value = plan_get(p, limits[i].field);

		if (value < limits[i].least || value > limits[i].most)
			return rfs_err_set(err, -EINVAL, "%s must be from %llu to %llu", sim_settings[limits[i].field].name,
			                   ull(limits[i].least), ull(limits[i].most));
	}
	return 0;
}

int plan_make(struct sim_plan *p, uint64_t seed, const char *text, struct rfs_err *err)
{
	bool is_given[PLAN_FIELDS] = {false};

	for (size_t i = 0; i < PLAN_FIELDS; i++)
		plan_put(p, i, draw_value(i, seed, false));
	if (p->admin != 0 && seed % 5 < 2) /* both are rare, and much of doctor's advice concerns standbys */
		p->standbys = draw_value(PLAN_FIELD(standbys), seed, true);
	while (*text != '\0') {
		const size_t len = strcspn(text, ",");

		if (change_plan(p, is_given, seed, text, len, err) != 0)
			return -EINVAL;
		text += len + (text[len] == ',');
	}
	if (exceptions_apply(p, is_given, err) != 0)
		return -EINVAL;
	fit_plan(p);
	return check_limits(p, err);
}

void plan_describe(const struct sim_plan *p, char text[PLAN_TEXT_BYTES])
{
	size_t len = (size_t)snprintf(text, PLAN_TEXT_BYTES, "plain");
	struct sim_plan given = *p;

	given.founders -= p->disaster != 0; /* fit_nodes() adds it again */
	for (size_t i = 0; i < PLAN_FIELDS; i++)
		if (plan_get(&given, i) != sim_settings[i].usual.most)
			len += (size_t)snprintf(text + len, PLAN_TEXT_BYTES - len, ",%s=%llu", sim_settings[i].name,
			                        ull(plan_get(&given, i)));
}

uint32_t plan_version(const struct sim_plan *p)
{
	if (p->pinned != 0)
		return FS_VERSION_MIN;
	return p->raise != 0 ? FS_VERSION_TEST : FS_VERSION_MAX;
}
