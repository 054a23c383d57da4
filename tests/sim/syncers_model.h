/* Records each version of the synced directory, and checks what the hosts do with it:
 *
 *   - A host loads only the files that the version had in the cluster.
 *   - At most N hosts test at once, and at most N healthy ones load a version that fails everywhere at once.
 *   - No test of a version begins after its first failure, unless hosts have settled on it or a person has given an order.
 *
 * A deleted report still counts. It is *lost*, and each version then gets a new attempt, in three cases: its host has lost its
 * disk too; the shortlist did not need it yet; or the shortlist was deleted too, and a host takes a turn that is new, or has
 * given the others their time to write their reports again. */
#ifndef RFS_SIM_SYNCERS_MODEL_H
#define RFS_SIM_SYNCERS_MODEL_H

#include "../../src/sync/board.h"
#include "../../src/sync/shell.h"
#include "syncers_service.h"

#define SYNCED_DIR       "+sync"
#define SYNCERS_MAX      5u
#define SYNCER_REPAIR_MS 300u

extern const char *const synced_paths[SYNCED_FILES];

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
	uint32_t canary_ms, few_hosts;
	struct syncer *hosts;
	unsigned n_hosts;
	struct synced_version *versions;
	size_t n, cap;
	bool passed[UINT16_MAX +
	            1]; /* by the serial of the first file: some service has worked with it */
	struct sync_tree head;
	struct sync_board board;
	struct synced_name {
		char name[SYNC_NAME_BYTES];
		struct sync_report report; /* the last one on the board */
		struct syncer *writer;
		bool is_deleted, was_needed;
	} * names;
	size_t n_names, names_cap;
	uint64_t
	        wiped_us; /* when the whole board was first deleted, while a report is still missing */
};

void syncers_model_read_board(struct syncers_model *m);
/* The entry on the board under which the agent runs, or NULL. */
const struct sync_host *syncers_model_find_host(const struct syncers_model *m,
                                                const struct syncer *s);
void syncers_model_apply(struct syncers_model *m, const struct fs_op *op);
/* Call this when a healthy host that takes turns begins a test. */
void syncers_model_note_test(struct syncers_model *m, unsigned host, uint64_t id);
struct synced_version *syncers_model_find(const struct syncers_model *m, uint64_t id); /* or NULL */
bool syncers_model_is_urgent(const struct syncers_model *m, const struct synced_files *files);
/* Call this when a person gives a host up, or its report is lost. */
void syncers_model_forget(struct syncers_model *m, struct synced_name *name);
/* Whether hosts may use `v` although it has failed on some host. */
bool synced_may_outlive_failure(const struct synced_version *v);
bool synced_are_equal(const struct synced_files *a, const struct synced_files *b);
void syncers_model_free(struct syncers_model *m);

#endif
