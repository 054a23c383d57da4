/* Judges the system calls of the rangers by what each process has been told. The file consists of a few *cells*.
 *
 *   - No process gets or writes a cell that another one holds in a conflicting mode, and F_GETLK finds every such holder.
 *   - A holder sees no change of its cells, except its own.
 *   - While all mounts have their cache leases, a lock fails only because of a conflicting one. */
#ifndef RFS_SIM_RANGERS_MODEL_H
#define RFS_SIM_RANGERS_MODEL_H

#include "kernel.h"

#define RANGERS_MAX 6u
#define CELLS       4u
#define CELL_BYTES  8u

enum cell_mode { CELL_FREE, CELL_SHARED, CELL_EXCLUSIVE, CELL_MODES };

struct ranger_cell {
	enum cell_mode held;     /* the process relies on this much */
	enum cell_mode before;   /* `held` before its latest request for a lock */
	enum cell_mode possible; /* the mount may hold this much for it */
	uint64_t possible_until_us[CELL_MODES];
	uint64_t held_since_us;
	bool has_value;
	uint64_t value; /* that the process has read or written under its present lock */
};

/* One process. The members after `cells` describe the time since it last had no lock. */
struct ranger_state {
	struct kernel *kernel;
	uint64_t call_us; /* when its latest call began */
	struct ranger_cell cells[CELLS];
	uint64_t session;
	uint64_t began_true_us, lease_until_ms;
	bool is_broken;
	/* It got a shared lock in an outage, or as one began. Such a lock need not block writers. */
	bool may_be_overtaken;
};

struct rangers_model {
	struct sim *sim;
	uint64_t ino;
	uint64_t created_us; /* when a process first opened the file; 0: none has */
	uint64_t n_writes;
	/* A mount has lacked its cache lease or an answer, so the log may have locks that no process knows of. */
	bool was_disturbed;
	struct ranger_state all[RANGERS_MAX];
};

bool ranger_holds_any(const struct ranger_state *r);
/* Call these two around each system call. The first one chooses the bytes of a write. */
void rangers_begin_call(struct rangers_model *m, struct ranger_state *r, struct syscall *call);
void rangers_end_call(struct rangers_model *m, struct ranger_state *r, const struct process *p);
void rangers_follow_command(struct rangers_model *m, const struct store_cmd *cmd,
                            const struct fs_result *res);

#endif
