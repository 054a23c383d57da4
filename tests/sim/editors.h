/* The workload of simulations in which the history is on. A simulated administrator changes the history's settings, and
 * creates snapshots. In some simulations, *editors* replace the other workloads. An editor is a real client that
 * changes a small tree in every way, between pauses of up to a month. All these clients end when the simulator stops
 * injecting faults.
 *
 *   editors.c     starts and stops the clients; the pauses, and the upgrade of the nodes
 *   editor_ops.c  chooses operations
 *   hogs.c        chooses operations that flood one directory
 *   person.c      makes a few changes that a flood must not displace from the history
 *   secrets.c     the admin writes a secret and destroys it; checks that no disk has it then */
#ifndef RFS_SIM_EDITORS_H
#define RFS_SIM_EDITORS_H

#include "../../src/model/command.h"
#include "host.h"

/* The file in the root that secrets.c writes and then destroys. No other simulated client touches it. */
#define SECRET_NAME "secret"
/* The file whose versions person.c checks. No other simulated client touches it. */
#define PERSON_FILE      "mine"
#define PERSON_EDITS_MAX 6u
#define HOG_DIR          "srv"

/* The ways in which the simulated clients can flood the history with changes. sim_plan.hog selects one. */
enum hog_kind {
	HOG_ANYTHING = 1,
	HOG_BUSY_FILE,
	HOG_NEW_FILES,
	HOG_NEW_DIRS,
	HOG_SHORT_JOBS,
	HOG_KINDS = HOG_SHORT_JOBS
};

struct sim_editor {
	struct sim_host *host;
	unsigned n_unanswered;
};

enum secret_step {
	SECRET_WRITE,
	SECRET_LABEL, /* store the secret in an extended attribute too */
	SECRET_REPLACE,
	SECRET_DELETE,
	SECRET_DRAIN,
	SECRET_DESTROY_CHUNKS,
	SECRET_DESTROY_XATTRS,
	SECRET_DESTROY_INODE,
	SECRET_SCRUB,
	SECRET_DESTROYED,
};

struct watch_entry;

/* The progress of writing a secret file and then erasing it from all disks. Each simulation does this once. */
struct sim_secret {
	enum secret_step step;
	uint64_t ino;
	struct buf numbers;
	struct past_cursor cursor;
	/* A delayed write has created the secret again, so the disks are not checked. */
	bool is_abandoned;
	/* The index of the entry that erases the secret from the disks; 0: none yet. */
	raft_index scrub_at;
	bool is_checked[SIM_NODES_MAX];
	/* For each node, the last entry in its Raft log that contains the secret, or NULL. */
	const struct watch_entry *last_appended[SIM_NODES_MAX];
};

struct sim_editors {
	/* The simulated clients: `admin` changes the settings, `all` edit files, and `owner` writes and destroys the
	 * secret file. */
	struct sim_editor admin, all[SIM_EDITORS_MAX], owner;
	/* While this is set, the clients change only files that are removed when their session ends. */
	bool only_machines;
	struct sim_secret secret;
	struct buf steps;

	struct sim_editor person;
	struct person_edit {
		uint64_t index;
		/* The byte with which the simulated person has filled the file in this edit. */
		unsigned letter;
	} edits[PERSON_EDITS_MAX];
	unsigned n_edits, n_tries;
};

/* editors.c */
void editors_start(struct sim *s);
void editors_end(struct sim *s); /* call this when the simulator stops injecting faults */
void editors_free(struct sim *s);

/* editor_ops.c: the strings in an operation are borrowed until the next call. */
struct fs_op editor_choose_change(struct sim *s);
/* Choose an operation that changes the history's settings, or creates or deletes a snapshot. The simulation of access
 * rights (users.h) calls this too. */
struct fs_op editor_choose_setting(struct sim *s);

/* hogs.c: choose a change that helps to flood the history. Its strings are borrowed until the next call. */
struct fs_op hog_choose_change(struct sim *s);

/* person.c */
void person_edit(void *editor);
void person_check(struct sim *s);

/* secrets.c */
/* Returns the next operation that writes or destroys the secret file, or FS_OP_NONE if there is nothing to do now. */
struct fs_op secret_next_op(struct sim *s);
void secret_take_result(struct sim *s, const struct fs_result *res);
/* Call this when the reference store (sim.newest) has applied `cmd`. */
void secret_applied(struct sim *s, const struct store_cmd *cmd);
/* Call this when node `v` appends `e` to its log. `known` is the simulator's own record of that entry. */
void secret_appended(struct sim_node *v, const struct raft_entry *e,
                     const struct watch_entry *known);
/* Fail the simulation if a running node has finished erasing deleted data from its disk, but the secret is still
 * there. */
void secret_check_node(struct sim_node *v);
/* Returns what the simulation must still wait for on node `v` before it can end, or NULL. */
const char *secret_find_work(const struct sim_node *v);

#endif
