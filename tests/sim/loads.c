/* Starts each load of a run when the cluster is ready for it, and stops it when it has succeeded after the last fault. */
#include "loads.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/sync/board.h"
#include "admin.h"
#include "api_clients.h"
#include "archivist.h"
#include "availability.h"
#include "batches.h"
#include "certs.h"
#include "copies.h"
#include "deployer.h"
#include "editors.h"
#include "holders.h"
#include "lockers.h"
#include "mappers.h"
#include "mount.h"
#include "programs.h"
#include "rangers.h"
#include "secrets.h"
#include "sharers.h"
#include "slices.h"
#include "syncers.h"
#include "tree_copy.h"
#include "updaters.h"
#include "users.h"
#include "walkers.h"
#include "workstation.h"

#define TICK_US 40000u

const struct load_kind *const load_kinds[SIM_LOADS] = {
        [LOAD_USERS] = &users_load,       [LOAD_EDITORS] = &editors_load,
        [LOAD_MOUNTS] = &mounts_load,     [LOAD_WALKERS] = &walkers_load,
        [LOAD_PROGRAMS] = &programs_load, [LOAD_WORKSTATIONS] = &workstations_load,
        [LOAD_DEPLOYER] = &deployer_load, [LOAD_MAPPERS] = &mappers_load,
        [LOAD_LOCKERS] = &lockers_load,   [LOAD_SHARERS] = &sharers_load,
        [LOAD_HOLDERS] = &holders_load,   [LOAD_SYNCERS] = &syncers_load,
        [LOAD_API] = &api_clients_load,   [LOAD_COPIES] = &copies_load,
        [LOAD_SECRET] = &secret_load,     [LOAD_ARCHIVIST] = &archivist_load,
        [LOAD_ERRANDS] = &errands_load,   [LOAD_SLOW_ENTRIES] = &slow_entries_load,
        [LOAD_ADMIN] = &admin_load,       [LOAD_UPDATERS] = &updaters_load,
        [LOAD_RANGERS] = &rangers_load,   [LOAD_BATCHES] = &batches_load,
};

struct load_path {
	struct load_path *next;
	char text[];
};

/* ---- functions that the loads call ---- */

struct sim_host *load_add_host(struct sim_load *load, const char *kind, unsigned number,
                               uint64_t rate)
{
	struct sim_host *h = host_new(load->sim, kind, number, rate);

	h->load = load;
	availability_interrupt(h, 0);
	if (load->sim->plan.rights_every_us != 0 && EXCUSED(RIGHTS_MODEL_KNOWS_ONLY_USERS))
		h->right = FS_RIGHT_ADMIN;
	return h;
}

void load_note_success(struct sim_load *load)
{
	struct sim *s = load->sim;
	const unsigned bit = 1U << (load - s->loads);

	load->has_recovered |= s->calm;
	if ((s->struck_loads & s->running_loads & bit) == 0 || s->lacks_reference)
		return;
	s->struck_loads &= ~bit;
	for (size_t i = 0; i < PLAN_FIELDS; i++)
		s->met[i] |= s->struck[i] & bit;
}

void load_await_host(const struct sim_host *h)
{
	rfs_check(h->load->n_awaited < LOAD_AWAITED_MAX);
	h->load->awaited[h->load->n_awaited++] = h;
}

void load_note_host_success(const struct sim_host *h)
{
	struct sim_load *load = h->load;

	load_note_success(load);
	for (unsigned i = 0; h->sim->calm && i < load->n_awaited; i++)
		if (load->awaited[i] == h)
			load->awaited[i] = load->awaited[--load->n_awaited];
}

bool load_awaits_host(const struct sim_host *h)
{
	for (unsigned i = 0; i < h->load->n_awaited; i++)
		if (h->load->awaited[i] == h)
			return true;
	return false;
}

struct fs_str load_path(struct sim_load *load, const char *path)
{
	const int slashes = path[0] == '/';
	struct load_path *p = load->paths;
	char text[FS_PATH_BYTES_MAX];

	(void)snprintf(text, sizeof(text), "%.*s%s%s%s", slashes, path, load->dir,
	               load->dir[0] != '\0' ? "/" : "", path + slashes);
	while (p != NULL && strcmp(p->text, text) != 0)
		p = p->next;
	if (p == NULL) {
		p = mem_alloc(sizeof(*p) + strlen(text) + 1);
		memcpy(p->text, text, strlen(text) + 1);
		p->next = load->paths;
		load->paths = p;
	}
	return fs_str_of(p->text);
}

bool load_owns(const struct sim_load *load, const char *path)
{
	const size_t len = strlen(load->dir);

	if (len == 0)
		return path[0] != LOAD_MARK && path[0] != '.';
	return strncmp(path, load->dir, len) == 0 && (path[len] == '\0' || path[len] == '/');
}

bool load_is_foreign_path(struct fs_str path)
{
	return (path.len > 0 && path.p[0] == LOAD_MARK) ||
	       fs_str_has_prefix(path, FS_STR(SYNC_BOARDS));
}

bool load_is_new_command(const struct sim *s, const struct store_cmd *cmd,
                         const struct fs_result *res)
{
	return cmd != NULL && res->index == store_applied(s->newest).index;
}

/* ---- start and end ---- */

void loads_prepare(struct sim *s)
{
	bool is_root_free = true;

	for (unsigned i = 0; i < SIM_LOADS; i++) {
		const struct load_kind *kind = load_kinds[i];
		struct sim_load *load = &s->loads[i];

		if (plan_get(&s->plan, kind->setting) == 0)
			continue;
		*load = (struct sim_load){s, kind, LOAD_WAITS, kind->prepare != NULL,
		                          .dir = kind->dir};
		if (kind->may_use_root && is_root_free) {
			load->dir = "";
			load->ino = FS_ROOT_INO;
			is_root_free = false;
		}
		if (kind->prepare != NULL)
			kind->prepare(s);
	}
}

/* Returns whether the load's directory exists. If not, try to create it. */
static bool find_or_make_dir(struct sim_load *load)
{
	struct sim *s = load->sim;
	const struct fs_str name = fs_str_of(load->dir);
	const struct fs_result res =
	        tree_read(s, s->newest, &(struct fs_op){FS_OP_RESOLVE, .path = name});

	if (res.err == 0)
		load->ino = res.attr.ino;
	else
		propose_at_leaders(s, &(struct fs_op){FS_OP_MKNOD, .create = {FS_ROOT_INO, name,
		                                                              S_IFDIR | 0755}});
	return res.err == 0;
}

static void try_to_start(struct sim_load *load)
{
	struct sim *s = load->sim;

	if (load->kind->needs_inode && load->ino == 0 && !find_or_make_dir(load))
		return;
	load->state = LOAD_RUNS;
	load->has_memory = true;
	s->running_loads |= 1U << (load - s->loads);
	if (load->kind->start != NULL)
		load->kind->start(load);
}

void load_stop(struct sim_load *load)
{
	struct sim *s = load->sim;
	const bool has_run = load->state == LOAD_RUNS;

	load->state = LOAD_IS_OFF;
	if (!has_run)
		return;
	sim_trace(s, "the load '%s' ends", sim_settings[load->kind->setting].name);
	s->running_loads &= ~(1U << (load - s->loads));
	if (load->kind->stop != NULL)
		load->kind->stop(s);
	for (struct sim_host *h = s->hosts; h != NULL; h = h->next)
		if (h->load == load)
			host_switch_off(h);
}

const char *load_find_work(const struct sim_load *load)
{
	if (load->state == LOAD_WAITS)
		return "it cannot start";
	if (load->n_awaited > 0)
		return "one of its hosts has had no success";
	if (load->kind->find_work != NULL)
		return load->kind->find_work(load->sim);
	return load->has_recovered ? NULL : "it has had no success";
}

static void tend_loads(void *sim)
{
	struct sim *s = sim;

	for (struct sim_load *load = s->loads; load < s->loads + SIM_LOADS; load++)
		if (load->state == LOAD_WAITS)
			try_to_start(load);
		else if (load->state == LOAD_RUNS && s->calm && load_find_work(load) == NULL)
			load_stop(load);
	if (loads_find_unfinished(s) != NULL)
		sim_after(s, TICK_US, tend_loads, s);
}

void loads_start(struct sim *s)
{
	tend_loads(s);
}

void loads_check(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res)
{
	for (const struct sim_load *load = s->loads; load < s->loads + SIM_LOADS; load++)
		if (load->state != LOAD_IS_OFF && load->has_memory && load->kind->check != NULL)
			load->kind->check(s, cmd, res);
}

const struct sim_load *loads_find_unfinished(const struct sim *s)
{
	for (const struct sim_load *load = s->loads; load < s->loads + SIM_LOADS; load++)
		if (load->state != LOAD_IS_OFF)
			return load;
	return NULL;
}

void loads_stop(struct sim *s, const struct sim_load *except)
{
	for (struct sim_load *load = s->loads; load < s->loads + SIM_LOADS; load++)
		if (load != except)
			load_stop(load);
}

void loads_free(struct sim *s)
{
	for (struct sim_load *load = s->loads; load < s->loads + SIM_LOADS; load++) {
		rfs_check(load->state == LOAD_IS_OFF);
		if (load->has_memory && load->kind->free != NULL)
			load->kind->free(s);
		while (load->paths != NULL) {
			struct load_path *p = load->paths;

			load->paths = p->next;
			free(p);
		}
	}
	free(s->loads);
}
