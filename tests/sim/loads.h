/* A *load* is a workload: a group of clients with its own checks. Any loads can run together, because each one uses
 * only its own directory.
 *
 *   users.h        clients with limited access, and an admin who changes the access rules
 *   editors.h      clients that change a tree in every way, for the checks of the history
 *   mount.h        clients with caches and leases
 *   walkers.h      threads that use the names and attributes in the kernel's cache
 *   programs.h     programs that write, lock and read keys; their results must be linearizable
 *   workstation.h  processes that use files through the real core of a mount
 *   deployer.h     a client that deploys a tree repeatedly, and one that reads it
 *   mappers.h      clients that lock and map one file
 *   lockers.h      clients whose locks are compared with a model of Linux
 *   sharers.h      a reader with shared locks, and concurrent writers
 *   rangers.h      processes whose mounts grant byte-range locks themselves
 *   holders.h      clients that hold a lock until a deadline
 *   syncers.h      hosts that load and test the versions of a directory in a rolling update
 *   api_clients.h  clients of etcd's API
 *   copies.h       a mount with a saved copy
 *   updaters.h     programs that read, compute and write across outages, and one host that only reads
 *   batches.h      programs that change other files under a lock, and lose that lock
 *   secrets.h      an admin who writes a secret, and destroys it
 *   archivist.h    an admin who limits the history, and creates snapshots
 *   certs.h        hosts that join and leave
 *   slices.h       a client that must keep its lock while the nodes apply slow entries
 *   admin.h        an administrator who checks that `raftctl status` and `raftctl doctor` are correct */
#ifndef RFS_SIM_LOADS_H
#define RFS_SIM_LOADS_H

#include "host.h"

/* The name of each load's directory begins with this character. One load may work in the root directory instead. That
 * load does not touch such names, and they sort before all of its own names. */
#define LOAD_MARK '+'

#define LOAD_AWAITED_MAX 16

enum sim_load_id {
	LOAD_USERS,
	LOAD_EDITORS,
	LOAD_MOUNTS,
	LOAD_WALKERS,
	LOAD_PROGRAMS,
	LOAD_WORKSTATIONS,
	LOAD_DEPLOYER,
	LOAD_MAPPERS,
	LOAD_LOCKERS,
	LOAD_SHARERS,
	LOAD_RANGERS,
	LOAD_HOLDERS,
	LOAD_SYNCERS,
	LOAD_API,
	LOAD_COPIES,
	LOAD_UPDATERS,
	LOAD_BATCHES,
	LOAD_SECRET,
	LOAD_ARCHIVIST,
	LOAD_ERRANDS,
	LOAD_SLOW_ENTRIES,
	LOAD_ADMIN,
	SIM_LOADS,
};

/* Called when the reference store (sim.newest) has applied an entry. `cmd` is NULL if the entry has no command. */
typedef void load_check_fn(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res);

/* Only `setting` is required. */
struct load_kind {
	size_t setting; /* the field of the plan that enables this load */
	const char *dir;
	/* The first load of a run with this flag works in the root, not in `dir`. */
	bool may_use_root;
	bool needs_inode; /* the simulator creates `dir` before the load starts */
	/* The paths of the files whose locks an operator may break. */
	const char *const *locked;
	size_t n_locked;

	void (*prepare)(struct sim *s); /* called before the first log entry */
	void (*start)(struct sim_load *load);
	/* Called while the load runs. If `prepare` is set, it is also called before the load starts. */
	load_check_fn *check;
	/* Called after the last fault. Returns a description of what the load still waits for, or NULL if it is done.
	 * Without this function, the load waits for one more success. */
	const char *(*find_work)(const struct sim *s);
	/* May be called at any time; the load's hosts are killed afterwards. */
	void (*stop)(struct sim *s);
	void (*free)(struct sim *s); /* called only if the load was prepared or started */
};

extern const struct load_kind *const load_kinds[SIM_LOADS];

struct sim_load {
	struct sim *sim;
	const struct load_kind *kind;
	enum { LOAD_IS_OFF, LOAD_WAITS, LOAD_RUNS } state;
	bool has_memory;
	const char *dir;    /* "" if the load works in the root directory */
	uint64_t ino;       /* the inode of `dir`, if `needs_inode` is set */
	bool has_recovered; /* the load has succeeded at least once since the faults ended */
	/* The hosts that must each still succeed once after the last fault (load_await_host()). */
	const struct sim_host *awaited[LOAD_AWAITED_MAX];
	unsigned n_awaited;
	struct load_path *paths;
};

void loads_prepare(struct sim *s);
void loads_start(struct sim *s);
load_check_fn loads_check;
const struct sim_load *loads_find_unfinished(const struct sim *s);
void load_stop(struct sim_load *load);
void loads_stop(struct sim *s, const struct sim_load *except);
void loads_free(struct sim *s);

/* Add a host that belongs to this load. The other arguments are those of host_new(). */
struct sim_host *load_add_host(struct sim_load *load, const char *kind, unsigned number,
                               uint64_t rate);
/* Call this each time an operation of the load succeeds, for example when a client acquires a lock. */
void load_note_success(struct sim_load *load);
/* The load of `h` does not end until load_note_host_success(h) is called after the last fault. */
void load_await_host(const struct sim_host *h);
void load_note_host_success(const struct sim_host *h); /* also calls load_note_success() */
bool load_awaits_host(const struct sim_host *h);
const char *load_find_work(const struct sim_load *load);
/* Returns `path` below the load's directory, with a leading slash if `path` has one. The result stays valid for the
 * whole run. */
struct fs_str load_path(struct sim_load *load, const char *path);
/* Whether `path` is the load's directory, or one of its files. */
bool load_owns(const struct sim_load *load, const char *path);
/* Whether `path` belongs to another load, so that the load that works in the root directory must not touch it. */
bool load_is_foreign_path(struct fs_str path);
/* Whether the store really executed `cmd`. Returns false for a duplicate, for which the store only repeated the earlier
 * result. */
bool load_is_new_command(const struct sim *s, const struct store_cmd *cmd,
                         const struct fs_result *res);

#endif
