/* Records each version of the synced directory, and checks what the hosts do with it:
 *
 *   - A host loads only the files that the version had in the cluster.
 *   - At most N hosts test at once, and at most N load a version that fails everywhere.
 *   - No test of a version begins after its first failure, unless hosts have settled on it or a person has given an order. */
#ifndef RFS_SIM_SYNCERS_MODEL_H
#define RFS_SIM_SYNCERS_MODEL_H

#include "../../src/sync/board.h"
#include "../../src/sync/shell.h"
#include "sim.h"

#define SYNCED_DIR   "+sync"
#define SYNCED_FILES 4u
#define SYNCERS_MAX  5u
#define ALL_SYNCERS  0xffu

extern const char *const synced_paths[SYNCED_FILES];

/* What each file contains. The first file decides how the tests end. */
struct synced_value {
	uint16_t serial;  /* 0: the file is missing */
	uint8_t fails_on; /* a mask of hosts */
	uint8_t fails_at; /* enum sync_step */
};

struct synced_files {
	struct synced_value at[SYNCED_FILES];
};

struct synced_version {
	uint64_t id;
	struct synced_files files;
	raft_index began;  /* when the directory has first had it */
	unsigned attempts; /* one for each time that the directory has got it, and for each order */
	unsigned loaders;  /* a mask of hosts */
	bool is_urgent, was_settled, has_failed;
};

struct syncers_model {
	struct sim *sim;
	unsigned turns;
	struct synced_version *versions;
	size_t n, cap;
	struct sync_tree head;
	struct sync_board board;
	struct sync_report reports[SYNCERS_MAX]; /* on the board, before the last entry */
};

void syncers_model_apply(struct syncers_model *m, const struct fs_op *op);
/* Call this when a host that takes turns begins a test. */
void syncers_model_note_test(struct syncers_model *m, unsigned host, uint64_t id);
struct synced_version *syncers_model_find(const struct syncers_model *m, uint64_t id); /* or NULL */
bool synced_are_equal(const struct synced_files *a, const struct synced_files *b);
void syncers_model_free(struct syncers_model *m);

#endif
