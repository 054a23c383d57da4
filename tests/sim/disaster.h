/* Simulates a split of the cluster, in runs with the setting `disaster`. The links between three sites fail, and each
 * site acts on its own: it takes over, recovers, changes its members, moves hosts, and loses hosts. A *side* is the
 * group of nodes that share an epoch. Clients write to any side that they can reach. Then all links are restored, and
 * the simulated administrator (admin.h) runs only the commands that `raftctl doctor` advises. The checks are:
 *
 *   1. Raft's invariants hold within each epoch (watch.h), and no reply is older than an earlier reply of its epoch.
 *   2. In a split brain, both sides warn once a host that knows both has had a connection to both for DISASTER_NEWS_US.
 *   3. Following the advice leads to one cluster of all hosts, with no open split. The clients switch to that cluster.
 *   4. That cluster has each acknowledged change, unless all disks with the change are lost, or a merge reported a
 *      conflict for its file and the change is in the backup.
 *   5. The deployed directory is one version that somebody deployed.
 *
 *   disaster.c          the events
 *   disaster_writers.c  the clients
 *   disaster_changes.c  removals, renames, modes and deployments
 *   disaster_news.c     check 2 */
#ifndef RFS_SIM_DISASTER_H
#define RFS_SIM_DISASTER_H

#include "admin.h"
#include "host.h"

/* With this value of the setting `disaster`, messages are also lost or delayed, and disks fail or fill up. */
#define DISASTER_WITH_FAULTS 2
/* With this value, the only events after the split are takeovers, recoveries, removals of members and lost hosts. */
#define DISASTER_OF_LOSSES  3
#define DISASTER_SITES      3
#define DISASTER_ITEMS      10u
#define DISASTER_TIMEOUT_MS 1500u
#define DISASTER_NEWS_US    8000000u
/* The system time at the start. The first index of a new epoch is derived from the system time, which must therefore be
 * realistic. */
#define DISASTER_DATE_S 1800000000

enum disaster_change_kind {
	CHANGE_NONE, /* one of the writes of admin_writes.c */
	CHANGE_REMOVE,
	CHANGE_RENAME,
	CHANGE_RENAME_DIR,
	CHANGE_MODE, /* the mode, the user or the group, depending on the site */
	CHANGE_APPEND,
	CHANGE_ADD,
	CHANGE_DEPLOY,
};

struct disaster_change {
	enum disaster_change_kind kind;
	unsigned item, site;
};

struct disaster_writer {
	struct sim_host *host;
	unsigned number; /* identifies the current write */
	uint64_t asked_us, acknowledged_us;
	raft_index epoch; /* the epoch of the last reply that this writer received */
	/* The client detected a rollback of the cluster during the current write. */
	bool has_gone_back;
	unsigned changed_items;      /* a bit mask */
	char name[24], new_name[32]; /* for the current change of an item */
};

struct disaster_answer {
	uint64_t at_us;
	raft_index epoch, index;
};

struct disaster {
	unsigned site_of[SIM_NODES_MAX];
	/* For each site, a bit mask of the sites that it can connect to. */
	unsigned reach[DISASTER_SITES];
	struct disaster_writer writers[DISASTER_SITES];
	uint64_t think_us;
	struct disaster_answer answers[2 * ADMIN_WRITES_MAX];
	size_t n_answers;
	struct disaster_change changes[ADMIN_WRITES_MAX]; /* for each write number */
};

void disaster_run(struct sim *s);

void disaster_start_writers(struct sim *s);
/* Waits until each writer has written to the reunited cluster. */
void disaster_await_writers(struct sim *s);

void disaster_create_items(struct sim *s);
/* Choose the writer's next change of an item, and set `first` to a read whose inode disaster_make_change() needs. Returns
 * false if the writer has already changed the item that it drew. */
bool disaster_draw_change(struct disaster_writer *w, struct fs_op *first);
struct fs_op disaster_make_change(struct disaster_writer *w, uint64_t ino);
void disaster_deploy(struct sim_node *on);
/* Whether `store` has the change `c`, which is the write `number`, or a change that supersedes it. */
bool disaster_has_change(struct store *store, const struct disaster_change *c, unsigned number);
bool disaster_concerns(const struct disaster_change *c, const char *key);
void disaster_check_deployment(struct sim *s);

void disaster_check_news(struct sim *s);

#endif
