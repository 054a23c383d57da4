/* A load is a group of clients with its own checks. Any loads can run together, because each keeps to its own directory.
 *
 *   users.h        clients with limited rights, and an admin who changes these
 *   editors.h      clients that change a tree in every way, for the checks of the history
 *   mount.h        clients with caches and leases
 *   walkers.h      threads that use the names and attributes in the kernel's cache
 *   programs.h     programs that write, lock and read keys, whose answers must be linearizable
 *   workstation.h  processes that use files through the real core of a mount
 *   deployer.h     a client that deploys a tree again and again, and one that reads it
 *   mappers.h      clients that lock and map one file
 *   lockers.h      clients whose locks are compared with a model of Linux
 *   sharers.h      a reader with shared locks, beside writers
 *   holders.h      clients that hold a lock until a deadline
 *   syncers.h      hosts that load and test the versions of a directory in turns
 *   api_clients.h  clients of etcd's API
 *   copies.h       a mount with a saved copy
 *   secrets.h      an admin who writes a secret, and destroys it
 *   archivist.h    an admin who limits the history, and makes snapshots
 *   certs.h        hosts that join and leave
 *   slices.h       a client that must keep its lock beside slow entries
 *   admin.h        an administrator who tests whether status and doctor tell the truth */
#ifndef RFS_SIM_LOADS_H
#define RFS_SIM_LOADS_H

#include "host.h"

/* The directory of each load begins with this character. The load in the root leaves such names alone, and they sort
 * before all of its own. */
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
	LOAD_HOLDERS,
	LOAD_SYNCERS,
	LOAD_API,
	LOAD_COPIES,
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
	size_t setting; /* the field of the plan that turns it on */
	const char *dir;
	bool may_use_root; /* the first such load of a run works in the root instead */
	bool needs_inode;  /* the simulator creates `dir` before the load starts */
	uint32_t version;  /* the load starts when the cluster has this protocol version */
	/* The paths of the files whose locks an operator may break. */
	const char *const *locked;
	size_t n_locked;

	void (*prepare)(struct sim *s); /* before the first entry */
	void (*start)(struct sim_load *load);
	load_check_fn *check; /* while the load runs; with `prepare`, also before */
	/* After the last fault: what the load still waits for, or NULL. By default, that is one more success. */
	const char *(*find_work)(const struct sim *s);
	void (*stop)(struct sim *s); /* at any moment; its hosts are killed afterwards */
	void (*free)(struct sim *s); /* only after `prepare` or `start` */
};

extern const struct load_kind *const load_kinds[SIM_LOADS];

struct sim_load {
	struct sim *sim;
	const struct load_kind *kind;
	enum { LOAD_IS_OFF, LOAD_WAITS, LOAD_RUNS } state;
	bool has_memory;
	const char *dir;    /* "": the root */
	uint64_t ino;       /* of `dir`, with `needs_inode` */
	bool has_recovered; /* it has had a success after the last fault */
	/* The hosts that still need a success of their own after the last fault. */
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

/* As host_new(). */
struct sim_host *load_add_host(struct sim_load *load, const char *kind, unsigned number,
                               uint64_t rate);
/* Call this when the load has reached its goal once, for example a lock. */
void load_note_success(struct sim_load *load);
/* The load of `h` does not end until load_note_host_success(h) is called after the last fault. */
void load_await_host(const struct sim_host *h);
void load_note_host_success(const struct sim_host *h); /* includes load_note_success() */
bool load_awaits_host(const struct sim_host *h);
const char *load_find_work(const struct sim_load *load);
/* Returns `path` below the load's directory, with a leading slash if `path` has one. It is valid for the whole run. */
struct fs_str load_path(struct sim_load *load, const char *path);
/* Whether `path` is the load's directory, or one of its files. */
bool load_owns(const struct sim_load *load, const char *path);
/* Whether the load in the root must leave `path` alone. */
bool load_is_foreign_path(struct fs_str path);
/* Whether the store has executed `cmd`, and has not only repeated an earlier result. */
bool load_is_new_command(const struct sim *s, const struct store_cmd *cmd,
                         const struct fs_result *res);

#endif
