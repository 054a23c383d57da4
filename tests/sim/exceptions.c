/* Lists which settings of a plan require other settings, and which settings must not be combined in one run. */
#include <errno.h>
#include <string.h>
#include "../../src/base/check.h"
#include "excuses.h"
#include "plan.h"

#define EXCUSE_ROW(name, ...) extern struct excuse excuse_##name;
#include "excuses.def"

/* Each row forbids combining any setting in `some` with any setting in `others`. */
static const struct exception {
	const char *some, *others;
	struct excuse *excuse;
} exceptions[] = {
        {"anonymous", "certs rights_every_us", &excuse_RIGHTS_NEED_CERTIFICATES},
        {"old_state",
         "certs witness standbys admin disaster transfers rollback fork forge recover clone",
         &excuse_OLD_STATE_HAS_ONLY_FILES},
        {"missing_founder", "change rot wipe spoil", &excuse_MAJORITY_KEEPS_DATA},
        {"transfers", "loads faults history slow_entries", &excuse_TRANSFERS_RUN_ALONE},
        {"disaster", "loads faults transfers slow_entries", &excuse_DISASTERS_RUN_ALONE},
        {"slow_entries", "faults admin errand_every_us raise", &excuse_SLOW_ENTRIES_RUN_ALONE},
        {"admin", "change rot wipe spoil forge recover clone", &excuse_ADMIN_COUNTS_LOSSES},
        {"admin", "move_every_us", &excuse_ADMIN_KNOWS_ALL_ADDRESSES},
        {"rollback fork forge recover clone takeover", "rollback fork forge recover clone takeover",
         &excuse_ONE_KIND_OF_FORK},
        {"standbys", "fork forge recover", &excuse_FORK_NEEDS_FIXED_MEMBERS},
        {"clone", "move_every_us", &excuse_MOVED_CLONE_IS_A_MOVE},
};

/* The settings of `some` have no effect without the setting `needed`. */
static const struct need {
	const char *some, *needed;
} needs[] = {
        {"hog", "editors"},
        {"editors secret_bytes", "history"},
        {"errand_every_us absence skip_time lose_key key_crash switch_off", "certs"},
        {"fork forge recover takeover", "clients"},
        {"takeover", "standbys"},
        {"lose_decision", "mounts"},
        {"lose_decision", "tentative"},
        {"full_witness", "witness"},
        {"missing_founder", "old_state"},
};

/* ---- the same tables, indexed by field number (PLAN_FIELD) ---- */

/* [a][b]: a bit mask of the rows in exceptions[] that forbid combining the settings a and b. */
static unsigned excluding[PLAN_FIELDS][PLAN_FIELDS];
/* [a][b]: a needs b, directly or through another setting. Each setting needs itself. */
static bool implies[PLAN_FIELDS][PLAN_FIELDS];

/* Put the fields that `list` names into `fields`, and return their number. */
static size_t parse_list(const char *list, size_t fields[PLAN_FIELDS])
{
	size_t n = 0;

	while (*list != '\0') {
		const size_t len = strcspn(list, " "), before = n, named = setting_find(list, len);

		for (size_t i = 0; i < PLAN_FIELDS; i++)
			if (i == named || setting_is_in_group(i, list, len))
				fields[n++] = i;
		rfs_check(n > before);
		list += len + (list[len] == ' ');
	}
	return n;
}

static void add_need(const struct need *row)
{
	size_t some[PLAN_FIELDS], needed[PLAN_FIELDS];

	rfs_check(parse_list(row->needed, needed) == 1);
	for (size_t i = parse_list(row->some, some); i-- > 0;)
		for (size_t a = 0; a < PLAN_FIELDS; a++)
			implies[a][needed[0]] |= implies[a][some[i]];
}

/* Record that `a` and `b` exclude each other. The same then holds for all settings that need `a` or `b`. */
static void exclude_pair(size_t a, size_t b, unsigned row_bit)
{
	for (size_t i = 0; a != b && i < PLAN_FIELDS; i++)
		for (size_t k = 0; implies[i][a] && k < PLAN_FIELDS; k++)
			if (implies[k][b])
				excluding[i][k] |= row_bit;
}

static void add_exception(const struct exception *row)
{
	size_t some[PLAN_FIELDS], others[PLAN_FIELDS];
	const size_t n_others = parse_list(row->others, others);

	for (size_t i = parse_list(row->some, some); i-- > 0;)
		for (size_t k = 0; k < n_others; k++)
			exclude_pair(some[i], others[k], 1U << (row - exceptions));
}

static void parse_tables(void)
{
	if (implies[0][0])
		return;
	for (size_t i = 0; i < PLAN_FIELDS; i++)
		implies[i][i] = true;
	for (size_t i = 0; i < sizeof(needs) / sizeof(needs[0]); i++)
		add_need(&needs[i]);
	for (size_t i = 0; i < sizeof(exceptions) / sizeof(exceptions[0]); i++)
		add_exception(&exceptions[i]);
}

const char *exceptions_find(size_t a, size_t b)
{
	parse_tables();
	for (unsigned rows = excluding[a][b] | excluding[b][a], i = 0; rows != 0; rows >>= 1, i++)
		if ((rows & 1) != 0 && excuse_use(exceptions[i].excuse))
			return exceptions[i].excuse->reason;
	return NULL;
}

/* ---- applying the tables to a plan ---- */

/* Returns a final field of `p` that prevents turning `field` on: either it is on and excludes `field`, or it is off and
 * `field` needs it. Returns PLAN_FIELDS if there is none. */
static size_t find_obstacle(const struct sim_plan *p, const bool is_final[PLAN_FIELDS],
                            size_t field)
{
	for (size_t i = 0; i < PLAN_FIELDS; i++)
		if (is_final[i] &&
		    (plan_get(p, i) != 0 ? exceptions_find(field, i) != NULL : implies[field][i]))
			return i;
	return PLAN_FIELDS;
}

static void keep_setting(struct sim_plan *p, bool is_final[PLAN_FIELDS], size_t field)
{
	for (size_t i = 0; i < PLAN_FIELDS; i++) {
		if (implies[field][i] && plan_get(p, i) == 0)
			plan_put(p, i, sim_settings[i].chosen.least);
		is_final[i] |= implies[field][i];
	}
}

static size_t find_rarest(const struct sim_plan *p, const bool is_final[PLAN_FIELDS])
{
	size_t rarest = PLAN_FIELDS;

	for (size_t i = 0; i < PLAN_FIELDS; i++)
		if (!is_final[i] && plan_get(p, i) != 0 &&
		    (rarest == PLAN_FIELDS || sim_settings[i].odds < sim_settings[rarest].odds))
			rarest = i;
	return rarest;
}

int exceptions_apply(struct sim_plan *p, const bool is_given[PLAN_FIELDS], struct rfs_err *err)
{
	bool is_final[PLAN_FIELDS];
	size_t i, other;

	parse_tables();
	memcpy(is_final, is_given, sizeof(is_final));
	for (i = 0; i < PLAN_FIELDS; i++) {
		if (!is_given[i] || plan_get(p, i) == 0)
			continue;
		other = find_obstacle(p, is_final, i);
		if (other != PLAN_FIELDS && implies[i][other])
			return rfs_err_set(err, -EINVAL, "%s needs %s", sim_settings[i].name,
			                   sim_settings[other].name);
		if (other != PLAN_FIELDS)
			return rfs_err_set(err, -EINVAL, "%s excludes %s: %s", sim_settings[i].name,
			                   sim_settings[other].name, exceptions_find(i, other));
		keep_setting(p, is_final, i);
	}
	while ((i = find_rarest(p, is_final)) != PLAN_FIELDS)
		if (find_obstacle(p, is_final, i) == PLAN_FIELDS)
			keep_setting(p, is_final, i);
		else
			plan_put(p, i, 0);
	return 0;
}
