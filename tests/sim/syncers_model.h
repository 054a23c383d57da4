/* Records each version of the synced directory, and checks what the hosts do with it. N is the value of --at-a-time.
 * The *board* is the directory in the cluster where the hosts write their reports (src/sync/board.h).
 *
 *   - A host loads only the files that the version had in the cluster.
 *   - At most N hosts test concurrently. At most N healthy hosts load a version that fails immediately on every host.
 *   - No test of a version begins after its first failure, unless hosts have settled on it (sync_report.settled), or an
 *     administrator ordered a retry or an urgent rollout.
 *
 * These checks still count a report that was deleted from the board. In the following cases, the report is *lost*
 * instead, and the versions that it named may be tried again:
 *
 *   - The report's host also lost its disk.
 *   - The host has no machine id and lost its session in a test, and another host with its name replaced the report.
 *   - The shortlist (src/sync/shortlist.h) did not yet mark the report as needed.
 *   - The shortlist was deleted too, and a host takes an update slot. That host must be new, or must have waited for
 *     the others to rewrite their reports. */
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
	raft_index began; /* the log index at which the directory first had this version */
	/* How often the directory changed to this version, plus the retry and urgent orders. */
	unsigned attempts;
	unsigned loaders; /* a bit mask of the hosts that began to test this version */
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
	/* Indexed by the first file's serial: whether it passed a test on some host. */
	bool passed[UINT16_MAX + 1];
	struct sync_tree head;
	struct sync_board board;
	struct synced_name {
		char name[SYNC_NAME_BYTES];
		/* The last report that was seen on the board under this name. */
		struct sync_report report;
		struct syncer *writer;
		bool is_deleted, was_needed;
	} *names;
	size_t n_names, names_cap;
	uint64_t wiped_us; /* when the whole board was first deleted; 0 once no report is missing */
};

void syncers_model_read_board(struct syncers_model *m);
/* Returns the board entry that belongs to the running agent of `s`, or NULL. */
const struct sync_host *syncers_model_find_host(const struct syncers_model *m,
                                                const struct syncer *s);
void syncers_model_apply(struct syncers_model *m, const struct fs_op *op);
/* Call this when a healthy host in a rolling update begins to test the version `id`. */
void syncers_model_note_test(struct syncers_model *m, unsigned host, uint64_t id);
struct synced_version *syncers_model_find(const struct syncers_model *m, uint64_t id); /* or NULL */
bool syncers_model_is_urgent(const struct syncers_model *m, const struct synced_files *files);
/* Call this when an administrator removes a host from the board, or when the host's report is lost. */
void syncers_model_forget(struct syncers_model *m, struct synced_name *name);
/* Whether hosts may use `v` although it has failed on some host. */
bool synced_may_outlive_failure(const struct synced_version *v);
bool synced_are_equal(const struct synced_files *a, const struct synced_files *b);
void syncers_model_free(struct syncers_model *m);

#endif
